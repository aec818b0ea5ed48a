//! An observed discrepancy with a record (F10). It is a note for the record's owner, who alone can change the record
//! (R20).

use serde::{Deserialize, Serialize};

use crate::base::codec::Stored;
use crate::base::error::Invalid;
use crate::base::ids::{AgencyId, RecordId};
use crate::base::limits::{NAME_CHARS_MAX, REASON_CHARS_MAX};
use crate::base::text::text;

/// The content of a note. The header holds its author and time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Discrepancy {
    pub record: RecordId,
    /// The record version that the observation was compared with.
    pub version: u64,
    /// The subject's name in that version.
    pub name: String,
    /// What differs, such as `date of birth`.
    pub field: String,
    /// `None` if the record has no value for the field.
    pub on_record: Option<String>,
    pub seen: String,
    /// The observer's agency.
    pub agency: AgencyId,
}

impl Stored for Discrepancy {
    const TAG: u16 = 141;
    const VERSION: u8 = 1;
}

impl Discrepancy {
    /// Checks every field against its bounds.
    pub fn validate(&self) -> Result<(), Invalid> {
        text("field", &self.field, NAME_CHARS_MAX, true)?;
        if let Some(on_record) = &self.on_record {
            text("on_record", on_record, REASON_CHARS_MAX, false)?;
        }
        text("seen", &self.seen, REASON_CHARS_MAX, false)?;
        if self.on_record.as_deref().map(str::trim) == Some(self.seen.trim()) {
            return Err(Invalid::new("seen", "is the same as the value on record".into()));
        }
        Ok(())
    }

    /// Whether an agency that can see the record may read the note. The owner reads all notes; other agencies read only
    /// their own.
    pub fn is_told_to(&self, agency: &AgencyId, owner: &AgencyId) -> bool {
        agency == owner || *agency == self.agency
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::testing::*;
    use crate::records::record::{AccessLevel, Dataset, RecordHeader};
    use crate::storage::view::View;

    fn agency(code: &str) -> AgencyId {
        AgencyId::new(code).expect("a code")
    }

    fn note() -> Discrepancy {
        Discrepancy {
            record: RecordId([1; 16]),
            version: 1,
            name: "Ivan Petrov".into(),
            field: "eyes".into(),
            on_record: Some("BLU".into()),
            seen: "BRO".into(),
            agency: agency("IRS"),
        }
    }

    #[test]
    fn f10_an_unchanged_or_overlong_value_is_refused_by_field() {
        assert_eq!(note().validate(), Ok(()));
        assert_eq!(Discrepancy { on_record: None, ..note() }.validate(), Ok(()));
        let long = "x".repeat(REASON_CHARS_MAX + 1);
        for (wrong, field) in [
            (Discrepancy { field: " ".into(), ..note() }, "field"),
            (Discrepancy { on_record: Some(long.clone()), ..note() }, "on_record"),
            (Discrepancy { seen: long, ..note() }, "seen"),
            (Discrepancy { seen: " BLU".into(), ..note() }, "seen"),
        ] {
            assert_eq!(wrong.validate().expect_err(field).field, field);
        }
    }

    #[test]
    fn f10_the_owner_sees_all_notes_and_others_see_their_own() {
        let may_read = |code: &str| note().is_told_to(&agency(code), &agency("CBP"));
        assert_eq!((may_read("CBP"), may_read("IRS"), may_read("FBI")), (true, true, false));
    }

    #[test]
    fn r18_the_creator_of_a_level_4_record_sees_its_notes() {
        let mut world = World::default();
        let id = world.created("one");
        let header = |level, labels: &[&str]| RecordHeader {
            level,
            labels: labels.iter().map(|label| label.to_string()).collect(),
            ..world.record(Dataset::Tecs, id).expect("reads").expect("there").header
        };
        assert_eq!(header(AccessLevel::Three, &["C:CBP/gangs"]).labels_beside(), ["C:CBP/gangs"]);
        assert_eq!(header(AccessLevel::Four, &["U:smith"]).labels_beside(), ["U:officer", "U:smith"]);
        assert_eq!(header(AccessLevel::Four, &["U:officer"]).labels_beside(), ["U:officer"]);
    }
}
