//! Query strings, forms and uploads, within limits.

use std::collections::BTreeMap;
use std::time::Duration;

use axum::body::Body;
use axum::http::{HeaderMap, StatusCode, header};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use table::OutputFormat;

use super::Error;

const FIELDS_MAX: usize = 6_000;
const BODY_TIMEOUT: Duration = Duration::from_secs(60);

/// The values of a page's inputs. In a view they replace the request's fields, so that a link cannot fill in the form.
#[derive(Default, Serialize)]
pub struct Inputs {
    pub form: BTreeMap<&'static str, String>,
    pub form_lists: BTreeMap<&'static str, Vec<String>>,
}

/// The fields of a POST, or the query of a GET.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Form {
    pub fields: Vec<(String, String)>,
    #[serde(skip)]
    pub files: Vec<Upload>,
}

#[derive(Clone)]
pub struct Upload {
    pub field: String,
    pub name: String,
    pub content: Bytes,
}

fn unreadable(reason: impl std::fmt::Display) -> Error {
    Error::Http(StatusCode::BAD_REQUEST, format!("The form could not be read: {reason}."))
}

impl Form {
    /// The first value of a field, exactly as sent; empty if there is none.
    pub fn raw(&self, name: &str) -> &str {
        self.fields.iter().find(|(field, _)| field == name).map_or("", |(_, value)| value)
    }

    /// The first value of a field, trimmed.
    pub fn get(&self, name: &str) -> &str {
        self.raw(name).trim()
    }

    /// All values of a field, trimmed, including empty ones.
    pub fn all(&self, name: &str) -> Vec<&str> {
        self.fields.iter().filter(|(field, _)| field == name).map(|(_, value)| value.trim()).collect()
    }

    /// As [`Self::all`], for a request's repeated field.
    pub fn strings(&self, name: &str) -> Vec<String> {
        self.all(name).into_iter().map(String::from).collect()
    }

    /// A whole number; 0 if the field is empty.
    pub fn number(&self, name: &str) -> Result<u64, Error> {
        match self.get(name) {
            "" => Ok(0),
            text => text.parse().map_err(|_| Error::invalid(name, "must be a whole number")),
        }
    }

    /// As [`Self::number`], for a 32-bit field.
    pub fn small_number(&self, name: &str) -> Result<u32, Error> {
        self.number(name)?.try_into().map_err(|_| Error::invalid(name, "is too large"))
    }

    /// The file format that the field `format` names, and its media type.
    pub fn download_format(&self) -> Result<(OutputFormat, &'static str), Error> {
        match self.get("format") {
            "csv" => Ok((OutputFormat::Csv, "text/csv; charset=utf-8")),
            "xlsx" => Ok((OutputFormat::Xlsx, "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet")),
            _ => Err(Error::invalid("format", "must be xlsx or csv")),
        }
    }

    pub(super) fn parse(encoded: &[u8]) -> Result<Self, Error> {
        let mut form = Self::default();
        form_urlencoded::parse(encoded).try_for_each(|(name, value)| form.push(&name, &value))?;
        Ok(form)
    }

    fn push(&mut self, name: &str, value: &str) -> Result<(), Error> {
        self.fields.push((name.into(), value.replace("\r\n", "\n")));
        if self.fields.len() > FIELDS_MAX { Err(unreadable("it has too many fields")) } else { Ok(()) }
    }

    pub(super) async fn read(headers: &HeaderMap, body: Body, bytes_max: usize) -> Result<Self, Error> {
        let bytes = tokio::time::timeout(BODY_TIMEOUT, axum::body::to_bytes(body, bytes_max)).await;
        let bytes = bytes.map_err(|_| unreadable("it did not arrive within a minute"))?.map_err(|_| {
            let text =
                format!("The request is larger than {} kB, or was interrupted. Nothing was saved.", bytes_max / 1000);
            Error::Http(StatusCode::PAYLOAD_TOO_LARGE, text)
        })?;
        let boundary = headers.get(header::CONTENT_TYPE).and_then(|it| multer::parse_boundary(it.to_str().ok()?).ok());
        let Some(boundary) = boundary else { return Self::parse(&bytes) };
        let (mut form, mut parts) =
            (Self::default(), multer::Multipart::new(Body::from(bytes).into_data_stream(), boundary));
        while let Some(part) = parts.next_field().await.map_err(unreadable)? {
            let field = part.name().unwrap_or_default().to_owned();
            match part.file_name().map(str::to_owned) {
                None => form.push(&field, &part.text().await.map_err(unreadable)?)?,
                // A file input that was left empty.
                Some(name) if name.is_empty() => {}
                Some(name) => {
                    form.push(&field, &name)?;
                    form.files.push(Upload { field, name, content: part.bytes().await.map_err(unreadable)? });
                }
            }
        }
        Ok(form)
    }
}
