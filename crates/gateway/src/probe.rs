//! Single calls for `portcullis partner test`, made as a gateway makes them.

use std::path::Path;
use std::time::Duration;

use client::v1;

pub use crate::fault::Fault;
use crate::federation;
use crate::https::Endpoint;
use crate::secrets::Secrets;

const TIMEOUT: Duration = Duration::from_secs(30);

/// Posts with a bearer token, and returns the status and the body. `authorities` is a PEM file.
pub async fn post(
    url: &str,
    authorities: &Path,
    token: &str,
    content_type: &str,
    body: Vec<u8>,
) -> Result<(u16, String), Fault> {
    let endpoint = Endpoint::new(url, authorities, Some(token.to_string()))?;
    let reply = endpoint.post("", &[("content-type", content_type)], body, TIMEOUT).await?;
    Ok((reply.status, String::from_utf8_lossy(&reply.body).into_owned()))
}

/// Puts a query to a federated partner, with the interface's secrets from a directory.
pub async fn ask(
    declaration: &v1::Interface,
    secrets: &Path,
    authorities: &Path,
    task: &v1::PartnerTask,
) -> Result<v1::PartnerAnswer, Fault> {
    let secrets = Secrets::read(secrets, &declaration.name)?;
    let authorities = secrets.authorities.as_ref().map_or(authorities, |(path, _)| path.as_path());
    let endpoint = secrets.endpoint(&declaration.address, authorities)?;
    let partner = federation::Partner::new(declaration, endpoint).sending_as(secrets.nlets.clone());
    Ok(partner.answer(task).await.unwrap_or_default())
}
