//! Reads the fields of requests.

use model::base::error::Invalid;
use model::base::time::UnixMillis;

use crate::runtime::error::ApiError;

/// The trimmed text, unless it is empty.
pub fn given(text: &str) -> Option<&str> {
    Some(text.trim()).filter(|text| !text.is_empty())
}

/// Parses an optional time in a request.
pub fn time(field: &str, text: &str) -> Result<Option<UnixMillis>, Invalid> {
    given(text).map(|text| UnixMillis::read(field, text)).transpose()
}

/// Prefixes an error's field with the name of the enclosing field.
pub fn within(error: ApiError, outer: &str) -> ApiError {
    match error {
        ApiError::Invalid(invalid) => invalid.within(outer).into(),
        other => other,
    }
}
