//! Collects the notices' details into a file, and lists their pictures.

use std::fmt::Display;

use model::base::ids::check_code;
use model::base::limits::IMPORT_ENTRY_BYTES_MAX;
use serde_json::{Value, json};

use super::search::search;
use super::{Fetch, Gap, Service, notice, object};
use crate::published::json_lines::text;

const FILE_BYTES_MAX: usize = 256 << 20;
/// Leaves room for the images that officers attach.
const PICTURES_MAX: usize = 10;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Picture {
    pub id: String,
    pub url: String,
}

/// The pictures of a notice.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Album {
    pub reference: String,
    pub pictures: Result<Vec<Picture>, Gap>,
}

#[derive(Debug)]
pub struct Crawl {
    /// The list to import: a header, then one notice a line. The header has the gap, so that the import removes nothing.
    pub file: Vec<u8>,
    /// One for each notice that can become a lookout.
    pub albums: Vec<Album>,
    /// Why notices may be missing.
    pub gap: Option<Gap>,
}

/// Reads all notices of a service. `fetch` is only given URLs on the service's server. Fails if the first query does.
pub fn crawl<E: Display>(service: &Service, mut fetch: impl FnMut(&str) -> Result<Vec<u8>, E>) -> Result<Crawl, Gap> {
    let fetch: &mut Fetch<'_> = &mut |url: &str| fetch(url).map_err(|error| error.to_string());
    let (found, mut gap) = search(service, fetch)?;
    let (mut lines, mut albums) = (String::new(), Vec::new());
    for (reference, summary) in found {
        if lines.len() > FILE_BYTES_MAX {
            gap = gap.or(Some(Gap::Limit));
            break;
        }
        // The summary alone is never imported, because it would strip the stored lookout of its other fields.
        let line = match summary.link.and_then(|link| line(fetch, &reference, &link)) {
            Ok(line) => line,
            Err(cause) => {
                gap = gap.or(Some(cause));
                continue;
            }
        };
        lines.push_str(&format!("{line}\n"));
        if notice::is_usable(service.kind, &line) {
            albums.push(Album { reference, pictures: pictures(service, fetch, &line["notice"]) });
        }
    }
    let incomplete = json!(gap.as_ref().map(Gap::to_string));
    let file = format!("{},\"incomplete\":{incomplete}}}\n{lines}", service.kind.signature());
    Ok(Crawl { file: file.into_bytes(), albums, gap })
}

/// A notice's line of the file.
fn line(fetch: &mut Fetch<'_>, reference: &str, link: &str) -> Result<Value, Gap> {
    let notice = object(fetch, link)?;
    let line = json!({ "id": reference, "is_entity": link.contains("/un/entities/"), "notice": notice }).to_string();
    // A line that is too long or too deep for the reader would be rejected without its reference, and so be removed.
    serde_json::from_str::<Value>(&line).ok().filter(|_| line.len() < IMPORT_ENTRY_BYTES_MAX / 2).ok_or(Gap::Reply)
}

fn pictures(service: &Service, fetch: &mut Fetch<'_>, notice: &Value) -> Result<Vec<Picture>, Gap> {
    if notice["_links"]["images"].is_null() {
        return Ok(Vec::new());
    }
    let reply = object(fetch, &service.link(notice, "images")?)?;
    let picture = |image: &Value| -> Result<Picture, Gap> {
        let id = text(&image["picture_id"]);
        check_code("picture_id", &id).map_err(|_| Gap::Reply)?;
        Ok(Picture { id, url: service.link(image, "self")? })
    };
    reply["_embedded"]["images"].as_array().ok_or(Gap::Reply)?.iter().take(PICTURES_MAX).map(picture).collect()
}
