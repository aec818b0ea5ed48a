//! How the administration screens read forms and answers.

use model::access::people::signing::key_name;
use model::audit::note::VerifierKey;
use model::base::ids::UserId;
use serde_json::{Value, json};

use crate::web::{Cx, Error};

/// A string of an answer; empty if it is absent.
pub fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// A list of an answer; empty if it is absent.
pub fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Codes separated by commas or spaces.
pub fn codes(list: &str) -> Vec<&str> {
    list.split(|letter: char| letter == ',' || letter.is_whitespace()).filter(|code| !code.is_empty()).collect()
}

/// A code as a segment of a path.
pub fn encoded(code: &str) -> String {
    form_urlencoded::byte_serialize(code.as_bytes()).collect()
}

/// The form's public signing key, if it is this user's.
pub fn public_key(cx: &Cx, user: &str) -> Result<[u8; 32], Error> {
    let key = VerifierKey::parse(cx.form().get("key")).map_err(|error| Error::invalid("key", error.to_string()))?;
    if key.name() != key_name(cx.portal.settings.cluster, &UserId::new(user)?) {
        return Err(Error::invalid("key", "belongs to another user or cluster"));
    }
    Ok(key.bytes())
}

/// Moves an error from a nested field of a request, such as `terms.systems[0].system`, to the form's field.
pub fn in_form(error: Error) -> Error {
    let view = error.view();
    let mut names = text(&view["field"]).split(['.', '[']);
    match (names.next(), names.next()) {
        (Some("terms" | "personal" | "agency" | "standing" | "superiors"), Some(field)) => {
            Error::invalid(field, text(&view["text"]))
        }
        _ => error,
    }
}

/// The answer for one section of a page, or `{error}`, so that the other sections still appear.
pub fn section(answer: Result<Value, Error>) -> Result<Value, Error> {
    match answer {
        Err(error) if !error.interrupts() => Ok(json!({ "error": error.view() })),
        other => other,
    }
}
