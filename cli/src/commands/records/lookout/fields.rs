//! The content flags of a lookout, shared by `create` and `update`. A given flag replaces all values of its field.

use std::path::PathBuf;

use cli_base::error::CliError;
use cli_base::files::read_json;
use model::base::error::Invalid;

use crate::commands::records::identifying::{Birth, Identified, Identifying, put};
use crate::view::lookout::{Justification, Lookout};

/// Flags about content.
#[derive(Debug, Clone, Default, clap::Args)]
pub struct Fields {
    #[command(flatten)]
    pub identifying: Identifying,
    /// Reason for the lookout.
    #[arg(long, value_name = "R")]
    pub reason: Option<String>,
    /// What the officer does: refer, refer-to-customs, refer-to-immigration, refer-to-agriculture, armed-and-dangerous,
    /// verify-visa or information-only.
    #[arg(long, value_name = "A")]
    pub action: Option<String>,
    /// person, business, vehicle, vessel, aircraft or cargo [default: person].
    #[arg(long, value_name = "KIND")]
    pub subject: Option<String>,
    #[command(flatten)]
    pub birth: Birth,
    #[command(flatten)]
    pub grounds: Grounds,
    /// Additional remarks.
    #[arg(long, value_name = "TEXT")]
    pub remarks: Option<String>,
    /// Notify you of the time and place when another user's query matches (`portcullis lookout notice`).
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub notify_on_query: Option<bool>,
    /// Notify you of hits at an inspection lane.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    pub notify_on_encounter: Option<bool>,
    /// The whole content from a JSON file, in the form that `lookout get --output json` shows under "lookout"; flags given
    /// beside it replace its fields.
    #[arg(long, value_name = "FILE")]
    pub from: Option<PathBuf>,
}

/// Flags about the grounds for a lookout.
#[derive(Debug, Clone, Default, clap::Args)]
pub struct Grounds {
    /// law-enforcement, counter-terrorism, document-fraud, public-health or other.
    #[arg(long, value_name = "C")]
    pub category: Option<String>,
    /// past-violation, suspicion or business-or-occupation.
    #[arg(long, value_name = "B")]
    pub basis: Option<String>,
    /// The statute, warrant or order that allows it.
    #[arg(long, value_name = "TEXT")]
    pub authority: Option<String>,
    /// The source whose statement it rests on; needs --verified-by.
    #[arg(long, value_name = "TEXT")]
    pub stated_by: Option<String>,
    /// How that statement was verified.
    #[arg(long, value_name = "TEXT")]
    pub verified_by: Option<String>,
}

impl Grounds {
    fn apply(self, justification: &mut Option<Justification>) {
        let mut all = justification.take().unwrap_or_default();
        put(&mut all.category, self.category);
        put(&mut all.basis, self.basis);
        put(&mut all.authority, self.authority);
        put(&mut all.stated_by, self.stated_by);
        put(&mut all.verified_by, self.verified_by);
        *justification = Some(all).filter(|all| *all != Justification::default());
    }
}

impl Fields {
    /// The content from `--from`, where it is given.
    pub fn file(&self) -> Result<Option<Lookout>, CliError> {
        self.from.as_deref().map(read_json).transpose()
    }

    /// Applies the given flags.
    pub fn apply(self, lookout: &mut Lookout) -> Result<(), Invalid> {
        let Self {
            identifying,
            reason,
            action,
            subject,
            birth,
            grounds,
            remarks,
            notify_on_query,
            notify_on_encounter,
            from: _,
        } = self;
        lookout.notify_on_query = notify_on_query.or(lookout.notify_on_query);
        lookout.notify_on_encounter = notify_on_encounter.or(lookout.notify_on_encounter);
        put(&mut lookout.reason, reason);
        put(&mut lookout.action, action);
        put(&mut lookout.subject, subject);
        put(&mut lookout.remarks, remarks);
        grounds.apply(&mut lookout.justification);
        birth.apply(&mut lookout.sex, &mut lookout.birth_dates, &mut lookout.birth_places);
        identifying.apply(Identified {
            names: &mut lookout.names,
            countries: &mut lookout.countries,
            documents: &mut lookout.documents,
            plates: &mut lookout.plates,
            registrations: &mut lookout.registrations,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn one(text: &str) -> Vec<String> {
        vec![text.to_string()]
    }

    #[test]
    fn a_flag_replaces_only_its_own_field() {
        let mut lookout = Lookout::default();
        let identifying = Identifying {
            name: Some("A".into()),
            alias: vec!["B".into(), "C".into()],
            nationality: one("RU"),
            ..Identifying::default()
        };
        let birth = Birth { dob: one("1970"), ..Birth::default() };
        let first = Fields { identifying, birth, reason: Some("r".into()), ..Fields::default() };
        first.apply(&mut lookout).expect("valid");
        let kinds: Vec<&str> = lookout.names.iter().map(|name| name.kind.as_str()).collect();
        assert_eq!(kinds, ["primary", "alias", "alias"]);
        let identifying = Identifying { alias: one("D"), nationality: one("DE"), ..Identifying::default() };
        let change = Fields { identifying, ..Fields::default() };
        change.apply(&mut lookout).expect("valid");
        let names: Vec<&str> = lookout.names.iter().map(|name| name.full.as_str()).collect();
        assert_eq!(names, ["A", "D"]);
        assert_eq!(lookout.display_name(), "A");
        assert_eq!((lookout.countries.len(), lookout.countries[0].code.as_str()), (1, "DEU"));
        assert_eq!((lookout.reason.as_str(), lookout.birth_dates.len()), ("r", 1));
    }
}
