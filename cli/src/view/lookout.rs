//! The content of a lookout as JSON, both printed and read (`lookout create --from FILE`), and as text.

use std::fmt::Write;

use client::v1;
use model::identity::wallet;
use model::records::addresses;
use serde::{Deserialize, Serialize};

/// A lookout's content, as the public API has it.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Lookout {
    pub subject: String,
    pub names: Vec<Name>,
    pub sex: String,
    pub birth_dates: Vec<String>,
    pub birth_places: Vec<String>,
    pub countries: Vec<Country>,
    pub documents: Vec<Document>,
    pub plates: Vec<Plate>,
    pub registrations: Vec<Registration>,
    pub action: String,
    pub reason: String,
    pub programs: Vec<String>,
    pub remarks: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub justification: Option<Justification>,
    /// Never shown. An update that omits it keeps the stored value.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub notify_on_query: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub notify_on_encounter: Option<bool>,
}

/// Declares a struct with the fields of a message as plain values. Fields without a type are strings.
macro_rules! part {
    ($(#[$meta:meta])* $name:ident { $($field:ident),+ }) => { part!($(#[$meta])* $name { $($field: String),+ }); };
    ($(#[$meta:meta])* $name:ident { $($field:ident: $type:ty),+ $(,)? }) => {
        $(#[$meta])*
        #[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
        #[serde(deny_unknown_fields, default)]
        pub struct $name { $(pub $field: $type),+ }

        impl From<v1::$name> for $name {
            fn from(message: v1::$name) -> Self {
                let v1::$name { $($field),+ } = message;
                Self { $($field),+ }
            }
        }

        impl From<$name> for v1::$name {
            fn from(part: $name) -> Self {
                let $name { $($field),+ } = part;
                Self { $($field),+ }
            }
        }
    };
}

pub(super) use part;

part!(
    /// A name.
    Name { kind, full, family, given, original }
);
part!(
    /// A country and what ties the subject to it.
    Country { role, code }
);
part!(
    /// An identity document.
    Document { kind, number, country, state }
);
part!(
    /// The justification for a lookout.
    Justification { category, basis, authority, stated_by, verified_by }
);
part!(
    /// A plate.
    Plate { number, jurisdiction }
);
part!(
    /// A registration of a conveyance.
    Registration { kind, number }
);

pub(super) fn all<A, B: From<A>>(parts: Vec<A>) -> Vec<B> {
    parts.into_iter().map(B::from).collect()
}

macro_rules! content {
    ($from:ty => $to:ty) => {
        impl From<$from> for $to {
            fn from(content: $from) -> Self {
                Self {
                    subject: content.subject,
                    names: all(content.names),
                    sex: content.sex,
                    birth_dates: content.birth_dates,
                    birth_places: content.birth_places,
                    countries: all(content.countries),
                    documents: all(content.documents),
                    plates: all(content.plates),
                    registrations: all(content.registrations),
                    action: content.action,
                    reason: content.reason,
                    programs: content.programs,
                    remarks: content.remarks,
                    justification: content.justification.map(Into::into),
                    notify_on_query: content.notify_on_query,
                    notify_on_encounter: content.notify_on_encounter,
                }
            }
        }
    };
}

content!(v1::Lookout => Lookout);
content!(Lookout => v1::Lookout);

impl Lookout {
    /// The name to show.
    pub fn display_name(&self) -> &str {
        display_name(&self.names)
    }

    /// The content line by line.
    pub fn to_text(&self) -> String {
        let mut text = String::new();
        line(&mut text, "Action", &self.action.replace('-', " ").to_uppercase());
        line(&mut text, "Reason", &self.reason);
        if let Some(it) = &self.justification {
            line(&mut text, "Category", &it.category);
            line(&mut text, "Basis", &it.basis);
            line(&mut text, "Authority", &it.authority);
            line(&mut text, "Stated by", &it.stated_by);
            line(&mut text, "Verified by", &it.verified_by);
        }
        line(&mut text, "Subject", &self.subject);
        names_text(&mut text, &self.names);
        line(&mut text, "Sex", &self.sex);
        line(&mut text, "Born", &self.birth_dates.join("; "));
        line(&mut text, "Born in", &self.birth_places.join("; "));
        countries_text(&mut text, &self.countries);
        numbers_text(&mut text, &self.documents, &self.plates, &self.registrations);
        line(&mut text, "Programs", &self.programs.join(", "));
        addresses::in_remarks(&self.remarks).for_each(|address| line(&mut text, "Address", address));
        line(&mut text, "Remarks", &addresses::other_remarks(&self.remarks));
        text
    }
}

/// The name to show among several.
pub(super) fn display_name(names: &[Name]) -> &str {
    let primary = names.iter().find(|name| name.kind == "primary");
    primary.or(names.first()).map_or("(no name)", |name| name.full.as_str())
}

/// Writes a labelled value, unless it is empty.
pub(super) fn line(text: &mut String, label: &str, value: &str) {
    if !value.trim().is_empty() {
        let _ = writeln!(text, "  {label:<14} {}", super::continued(17, value));
    }
}

pub(super) fn names_text(text: &mut String, names: &[Name]) {
    for name in names {
        let original = if name.original.is_empty() { String::new() } else { format!(" ({})", name.original) };
        line(text, &format!("Name, {}", name.kind), &format!("{}{original}", name.full));
    }
}

pub(super) fn countries_text(text: &mut String, countries: &[Country]) {
    for country in countries {
        let name =
            model::identity::country::name_of(&country.code).map(|name| format!(" ({name})")).unwrap_or_default();
        line(text, &country.role, &format!("{}{name}", country.code));
    }
}

pub(super) fn numbers_text(
    text: &mut String,
    documents: &[Document],
    plates: &[Plate],
    registrations: &[Registration],
) {
    for document in documents {
        let reported = if document.state.is_empty() { String::new() } else { "REPORTED ".to_string() };
        let reported = format!("{reported}{}", document.state.to_uppercase());
        let parts = [&document.number, &document.country, &reported].map(String::as_str);
        let is_wallet = document.kind == "other" && wallet::is_address(&document.number);
        line(text, if is_wallet { "Wallet" } else { document.kind.as_str() }, parts.join(" ").trim_end());
    }
    for plate in plates {
        line(text, "Plate", &format!("{} {}", plate.number, plate.jurisdiction));
    }
    for registration in registrations {
        line(text, &registration.kind, &registration.number);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn content_round_trips_through_json_and_message_and_unknown_fields_are_named() {
        let json = r#"{"subject":"person","names":[{"kind":"primary","full":"A B"}],"action":"refer","reason":"r"}"#;
        let lookout: Lookout = serde_json::from_str(json).expect("parses");
        assert_eq!(lookout.display_name(), "A B");
        let message = v1::Lookout::from(lookout.clone());
        assert_eq!(Lookout::from(message), lookout);
        let again: Lookout = serde_json::from_str(&cli_base::output::json(&lookout).expect("encodes")).expect("parses");
        assert_eq!(again, lookout);
        let error = serde_json::from_str::<Lookout>(r#"{"colour":"red"}"#).expect_err("unknown").to_string();
        assert!(error.contains("unknown field `colour`"), "{error}");
    }
}
