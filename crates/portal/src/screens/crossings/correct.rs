//! Corrects or voids a crossing.

use client::rpc::{primary, reference};
use client::v1;
use model::access::function::Function;
use model::records::admission::passes;
use model::records::disposition::Disposition;
use serde::Serialize;

use super::id;
use crate::screens::lane::classes;
use crate::screens::records::rename_field;
use crate::web::wording::plain;
use crate::web::{Cx, Error, Reply};

const PAGE: &str = "crossings/correct.html";

#[derive(Serialize)]
struct View {
    #[serde(flatten)]
    history: v1::CrossingVersionsResponse,
    dispositions: Vec<String>,
    classes: Vec<(String, String)>,
}

async fn load(cx: &Cx) -> Result<View, Error> {
    let history = cx.send(primary::CROSSING_VERSIONS, v1::GetCrossingRequest { id: id(cx)?.to_string() }).await?;
    let request = v1::GetTableRequest { table: "dispositions".into(), ..Default::default() };
    let table = cx.send(reference::GET, request).await?;
    // The present values stay on offer, even if their codes have lapsed.
    let v1::CrossingRecord { disposition, class_of_admission: class, .. } =
        history.versions.first().and_then(|it| it.crossing.clone()).unwrap_or_default();
    let others = table.entries.into_iter().map(|entry| entry.code);
    let mut dispositions =
        Vec::from_iter(others.filter(|code| *code != disposition && Disposition::of(code) != Disposition::Referred));
    dispositions.insert(0, disposition);
    let mut classes = classes::options(cx);
    if !class.is_empty() && classes.iter().all(|(code, _)| *code != class) {
        classes.push((class.clone(), class));
    }
    Ok(View { history, dispositions, classes })
}

pub async fn show(cx: Cx) -> Reply {
    cx.page(PAGE, load(&cx).await?)
}

/// Sends only the fields that differ from the version that the form showed, which may have masked or left out a document.
pub async fn correct(cx: Cx) -> Reply {
    if !cx.may(Function::QueryHistory) {
        return Err(Error::not_found());
    }
    let (values, form) = (load(&cx).await?, cx.form());
    let version = form.number("version")?;
    let shown = values.history.versions.iter().find(|it| it.version == version).ok_or_else(Error::not_found)?;
    let shown = shown.crossing.clone().unwrap_or_default();
    let changed = |field: &str, old: &str| Some(form.get(field).replace("\r\n", "\n")).filter(|new| new != old);
    let mut request = v1::CorrectCrossingRequest {
        reason: form.get("reason").into(),
        admit_until: form.get("admit_until").into(),
        disposition: changed("disposition", &shown.disposition),
        class_of_admission: changed("class_of_admission", &shown.class_of_admission),
        direction: changed("direction", &shown.direction),
        mode: changed("mode", &shown.mode),
        name: changed("name", &shown.name),
        birth_date: changed("birth_date", &shown.birth_date),
        nationality: changed("nationality", &shown.nationality),
        document: changed("document", &shown.document),
        plate: changed("plate", &shown.plate),
        conveyance: changed("conveyance", &shown.conveyance),
        comment: changed("comment", &shown.comment),
        ..Default::default()
    };
    if request.disposition.is_some() && passes(form.get("disposition")) {
        request.class_of_admission = Some(form.get("class_of_admission").into());
    }
    match send(&cx, request).await {
        Ok(answer) => {
            let notes: String = answer.warnings.iter().map(|it| [" Note: ", it.text.as_str(), "."].concat()).collect();
            cx.done(&format!("/crossings/{}", id(&cx)?), format!("The crossing was corrected.{}", plain(&notes)))
        }
        Err(error) => cx.page_with_error(PAGE, values, error),
    }
}

pub async fn void(cx: Cx) -> Reply {
    let reason = cx.form().get("void_reason").to_owned();
    match send(&cx, v1::CorrectCrossingRequest { void: true, reason, ..Default::default() }).await {
        Ok(_) => cx.done(&format!("/crossings/{}", id(&cx)?), "The crossing was voided."),
        Err(error) if error.interrupts() || !cx.may(Function::QueryHistory) => Err(error),
        Err(error) => {
            let error = rename_field(error, |field| if field == "reason" { "void_reason" } else { field }.into());
            cx.page_with_error(PAGE, load(&cx).await?, error)
        }
    }
}

async fn send(cx: &Cx, mut request: v1::CorrectCrossingRequest) -> Result<v1::ChangeResponse, Error> {
    (request.id, request.expected_version) = (id(cx)?.to_string(), cx.form().number("version")?);
    cx.send(primary::CORRECT_CROSSING, request).await
}
