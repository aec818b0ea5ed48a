//! The images of a record or case.

use axum::http::header;
use axum::response::IntoResponse;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use client::rpc;
use model::base::limits::IMAGE_BYTES_MAX;
use serde_json::{Value, json};

use super::{Target, page, rename_field, require, text};
use crate::web::{Cx, Error, Reply};

const PAGE: &str = "records/images.html";

pub async fn list(cx: &Cx, id: &str) -> Result<Value, Error> {
    Ok(cx.call(rpc::images::LIST, json!({ "record": id })).await?["images"].take())
}

async fn load(cx: &Cx, record: &Target) -> Result<Value, Error> {
    let mut values = record.frame(cx).await?;
    values["images"] = list(cx, record.id()).await?;
    Ok(values)
}

pub async fn show(cx: Cx) -> Reply {
    cx.page(PAGE, load(&cx, &Target::of(&cx)?).await?)
}

pub async fn content(cx: Cx) -> Reply {
    content_of(&cx, Target::of(&cx)?.id()).await
}

/// The bytes of the image that the URL names.
pub async fn content_of(cx: &Cx, id: &str) -> Reply {
    let request = json!({ "record": id, "image": cx.param("image") });
    let answer = cx.call(rpc::images::GET, request).await?;
    let media_type = if answer["image"]["media_type"] == "image/png" { "image/png" } else { "image/jpeg" };
    let bytes = STANDARD.decode(text(&answer["content"])).map_err(Error::internal)?;
    Ok(([(header::CONTENT_TYPE, media_type)], bytes).into_response())
}

/// Attaches the uploaded file to a record of any kind.
pub async fn attach_to(cx: &Cx, id: &str) -> Result<Value, Error> {
    let attached = match cx.form().files.as_slice() {
        [file] if file.content.len() <= IMAGE_BYTES_MAX => {
            let request =
                json!({ "record": id, "caption": cx.form().get("caption"), "content": STANDARD.encode(&file.content) });
            cx.call(rpc::images::ATTACH, request).await
        }
        _ => Err(Error::invalid(
            "image",
            format!("choose one JPEG or PNG file of at most {} KiB", IMAGE_BYTES_MAX / 1024),
        )),
    };
    attached.map_err(|error| rename_field(error, |field| field.replace("content", "image")))
}

pub async fn attach(cx: Cx) -> Reply {
    let record = Target::of(&cx)?;
    require(&cx, record.to_update())?;
    match attach_to(&cx, record.id()).await {
        Ok(_) => cx.done(&format!("{}/images", record.url()), "The image was attached."),
        Err(error) => page::failed(&cx, PAGE, load(&cx, &record), error).await,
    }
}

pub async fn detach(cx: Cx) -> Reply {
    let record = Target::of(&cx)?;
    require(&cx, record.to_update())?;
    match cx.call(rpc::images::DETACH, json!({ "record": record.id(), "image": cx.param("image") })).await {
        Ok(_) => cx.done(&format!("{}/images", record.url()), "The image was detached."),
        Err(error) => page::failed(&cx, PAGE, load(&cx, &record), error).await,
    }
}
