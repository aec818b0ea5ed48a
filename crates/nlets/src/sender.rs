//! Who sends the messages, and to whom.

use std::collections::BTreeMap;

use crate::error::{Error, invalid};

/// The destination that passes a query to every state that takes it.
pub(crate) const ALL_STATES: &str = "NL";
const SETTINGS: [&str; 6] = ["ori", "agency", "phone", "warrants", "histories", "valid-status"];

/// The settings of one interface.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Sender {
    pub(crate) ori: String,
    pub(crate) agency: String,
    pub(crate) phone: String,
    pub(crate) warrants: Vec<String>,
    pub(crate) histories: Vec<String>,
    /// The statuses of a registration or licence that is in order.
    pub(crate) valid: Vec<String>,
}

/// Whether this is an originating agency identifier.
pub(crate) fn is_ori(text: &str) -> bool {
    text.len() == 9 && text.bytes().all(|byte| byte.is_ascii_uppercase() || byte.is_ascii_digit())
}

impl Sender {
    /// Reads lines of `setting = value`. `#` starts a comment line.
    pub fn parse(text: &str) -> Result<Self, Error> {
        let mut values = BTreeMap::new();
        for (number, line) in (1..).zip(text.trim_start_matches('\u{feff}').lines().map(str::trim)) {
            if line.is_empty() || line.starts_with('#') {
                continue;
            }
            let (name, value) = line.split_once('=').ok_or(Error::Line(number))?;
            let name = SETTINGS.into_iter().find(|it| it.eq_ignore_ascii_case(name.trim()));
            if values.insert(name.ok_or(Error::Line(number))?, value.trim().to_uppercase()).is_some() {
                return Err(Error::Line(number));
            }
        }
        let value = |name| values.get(name).filter(|it| !it.is_empty()).cloned().ok_or(invalid(name, "is missing"));
        let list = |text: String| text.split(',').map(|it| it.trim().to_string()).collect::<Vec<_>>();
        let destinations = |name| {
            let codes = list(value(name).unwrap_or_else(|_| ALL_STATES.into()));
            let are_codes = codes.iter().all(|it| matches!(it.as_bytes(), [b'A'..=b'Z', b'A'..=b'Z']));
            are_codes.then_some(codes).ok_or(invalid(name, "must be codes of two letters, separated by commas"))
        };
        Ok(Self {
            ori: Some(value("ori")?)
                .filter(|it| is_ori(it))
                .ok_or(invalid("ori", "must be nine letters and digits"))?,
            agency: value("agency")?,
            phone: value("phone")?,
            warrants: destinations("warrants")?,
            histories: destinations("histories")?,
            valid: value("valid-status").map(list).unwrap_or_default(),
        })
    }
}
