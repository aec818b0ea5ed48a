//! A lookout's newest image, loaded after the verdict.

use client::rpc::images;
use client::v1;
use serde::Serialize;

use crate::web::{Cx, Error, Reply};

#[derive(Default, Serialize)]
struct View {
    #[serde(flatten)]
    newest: Option<v1::GetImageResponse>,
    older: usize,
    needs_step_up: bool,
    needs_passkey: bool,
}

pub async fn photograph(cx: Cx) -> Reply {
    let view = match newest(&cx).await {
        // Re-authenticating here would take the verdict off the screen.
        Err(Error::StepUp) => View { needs_step_up: true, ..View::default() },
        Err(Error::Passkey) => View { needs_passkey: true, ..View::default() },
        other => other?,
    };
    cx.page("lane/photograph.html", view)
}

async fn newest(cx: &Cx) -> Result<View, Error> {
    let record = cx.param("id").to_owned();
    let mut images = cx.send(images::LIST, v1::ListImagesRequest { record: record.clone() }).await?.images;
    let Some(image) = images.pop() else { return Ok(View::default()) };
    let newest = cx.send(images::GET, v1::GetImageRequest { record, image: image.id }).await?;
    Ok(View { newest: Some(newest), older: images.len(), ..View::default() })
}
