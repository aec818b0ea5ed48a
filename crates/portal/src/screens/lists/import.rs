//! Checks, previews and imports a list. The browser keeps the file and sends it with each step, so nothing is stored.

use axum::body::Body;
use axum::response::{Html, IntoResponse, Response};
use bytes::Bytes;
use futures_util::{StreamExt, stream};
use model::base::ids::{check_code, to_hex};
use model::records::source::ImportChange;
use model::records::travel_document::source_of;
use serde::Serialize;
use serde_json::json;
use sha2::{Digest, Sha256};
use tokio::sync::watch;

use super::check_function;
use crate::files::{ImportMode, Imported, Layout, List, ListDescription};
use crate::screens::batch::reading::{self, with_files};
use crate::web::{Cx, Error, ErrorView, Reply};

const PAGE: &str = "lists/import.html";

/// Each step of an import fills in more fields.
#[derive(Default, Serialize)]
struct View {
    #[serde(skip_serializing_if = "Option::is_none")]
    list: Option<ListDescription>,
    #[serde(skip_serializing_if = "Option::is_none")]
    layout: Option<Layout>,
    #[serde(skip_serializing_if = "Option::is_none")]
    preview: Option<Imported>,
    /// The counts of created, updated and removed entries that the preview showed, encrypted so that the browser can
    /// send them back unaltered with the import step.
    #[serde(skip_serializing_if = "Option::is_none")]
    previewed: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    imported: Option<Imported>,
    #[serde(skip_serializing_if = "Option::is_none")]
    stopped: Option<ErrorView>,
}

pub async fn form(cx: Cx) -> Reply {
    check_function(&cx, cx.form().get("kind") == "feed")?;
    cx.page(PAGE, View::default())
}

pub async fn submit(cx: Cx) -> Reply {
    let mut values = View::default();
    advance(&cx, &mut values).await.or_else(|error| cx.page_with_error(PAGE, values, error))
}

fn uploaded(cx: &Cx) -> Result<List, Error> {
    let form = cx.form();
    let (is_feed, is_set) = (form.get("kind") == "feed", |name: &str| !form.get(name).is_empty());
    check_function(cx, is_feed)?;
    if form.files.is_empty() {
        return Err(Error::invalid("file", "choose the file"));
    }
    Ok(List {
        files: form.files.iter().map(|file| (file.name.clone(), file.content.clone())).collect(),
        is_feed,
        source: form.get("source").into(),
        format: form.get("format").into(),
        layout: reading::layout(form),
        derive_refs: is_set("derive_refs"),
        remove_missing: is_set("remove_missing"),
        assume_complete: is_set("assume_complete"),
        partial: is_feed && is_set("partial"),
    })
}

/// Binds a preview to its files and settings.
fn purpose(list: &List) -> String {
    let files: Vec<_> = list.files.iter().map(|(name, content)| (name, to_hex(&Sha256::digest(content)))).collect();
    format!("import {}", json!([list, files]))
}

/// Checks the list, and then previews or imports it if the form's `step` asks for that. Each result is added to the
/// page's `values`.
async fn advance(cx: &Cx, values: &mut View) -> Reply {
    let (list, step) = (uploaded(cx)?, cx.form().get("step"));
    let (described, purpose, list) =
        with_files(cx, move |files| Ok((files.describe_list(&list)?, purpose(&list), list))).await?;
    let has_problem = described.problem.is_some();
    (values.list, values.layout) = (Some(described), Some(list.layout.clone()));
    if has_problem || !matches!(step, "preview" | "import") || !reading::shows_chosen_sheet(cx.form()) {
        return cx.page(PAGE, std::mem::take(values));
    }
    check_code("source", &list.source)?;
    if list.is_feed {
        source_of(&list.source)?;
    }
    if step == "import"
        && let Ok(previewed_change) = cx.unseal(&purpose, cx.form().get("previewed"))
    {
        return Ok(run(cx.clone(), list, previewed_change, std::mem::take(values)));
    }
    let client = cx.client()?;
    let preview = with_files(cx, move |files| files.import(client, &list, ImportMode::Preview, &|_| {})).await?;
    if preview.failure.is_none() {
        values.previewed = Some(cx.seal(&purpose, &preview.harm)?);
    }
    values.preview = Some(preview);
    cx.page(PAGE, std::mem::take(values))
}

/// Imports in a task that outlives the connection. The response streams an HTML comment for each percentage of
/// progress, and then the page.
fn run(cx: Cx, list: List, previewed_change: ImportChange, mut values: View) -> Response {
    let (sender, receiver) = watch::channel(0);
    let task = tokio::spawn(async move {
        // The request's upload permit is released when the response begins, so this task takes its own.
        let _permit = cx.portal.uploads.acquire().await.map_err(Error::internal)?;
        let (client, progress) = (cx.client()?, move |percent| sender.send_modify(|shown| *shown = percent));
        match with_files(&cx, move |files| files.import(client, &list, ImportMode::Apply(previewed_change), &progress))
            .await
        {
            Ok(imported) => values.imported = Some(imported),
            Err(error) => values.stopped = Some(error.view()),
        }
        cx.page(PAGE, values)
    });
    let progress = stream::unfold(receiver, |mut receiver| async move {
        receiver.changed().await.ok()?;
        let comment = format!("<!--{}%-->", *receiver.borrow_and_update());
        Some((Ok(Bytes::from(comment)), receiver))
    });
    let page = stream::once(task).flat_map(|ended| {
        let page = ended.ok().and_then(Result::ok).map(Response::into_body);
        page.unwrap_or_else(|| "The result of the import is not known. Check the list of sources.".into())
            .into_data_stream()
    });
    // The header keeps nginx from holding the progress back.
    ([("x-accel-buffering", "no")], Html(Body::from_stream(progress.chain(page)))).into_response()
}
