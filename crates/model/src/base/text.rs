//! Bounds on text that users enter.

use crate::base::error::Invalid;
use crate::base::limits::*;

/// The maximum length to which an error text is cut.
const ERROR_CHARS_MAX: usize = 500;

/// An error text as one line of bounded length.
#[doc(hidden)]
pub fn one_line(text: &str) -> String {
    let mut chars = text.chars().map(|c| if c.is_control() { ' ' } else { c });
    let line: String = chars.by_ref().take(ERROR_CHARS_MAX).collect();
    if chars.next().is_some() { format!("{line}... ({} bytes)", text.len()) } else { line }
}

/// Checks how many entries a list has.
pub fn bounded(field: &str, count: usize, max: usize) -> Result<(), Invalid> {
    if count > max {
        return Err(Invalid::new(field, format!("has {count} entries, at most {max} are allowed")));
    }
    Ok(())
}

/// Checks a list of texts of one line each.
pub fn texts(field: &str, values: &[String], max: usize) -> Result<(), Invalid> {
    bounded(field, values.len(), IDENTIFIERS_MAX)?;
    let mut each = values.iter().enumerate();
    each.try_for_each(|(at, value)| text(&format!("{field}[{at}]"), value, max, true))
}

/// Checks that a text is neither empty nor too long, and has no control characters except line breaks and tabs when
/// `one_line` is false.
pub fn text(field: &str, value: &str, max: usize, one_line: bool) -> Result<(), Invalid> {
    if value.trim().is_empty() {
        return Err(Invalid::new(field, "is empty".into()));
    }
    let count = value.chars().count();
    if count > max {
        return Err(Invalid::new(field, format!("has {count} characters, at most {max} are allowed")));
    }
    match value.chars().find(|c| c.is_control() && (one_line || !matches!(c, '\n' | '\t'))) {
        Some(c) => Err(Invalid::new(field, format!("holds the control character U+{:04X}", c as u32))),
        None => Ok(()),
    }
}
