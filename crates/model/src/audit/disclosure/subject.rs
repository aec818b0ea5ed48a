//! What a data subject may learn from the accounting (5 U.S.C. 552a(c)(3); F68): when, what, why, and to which agency.
//! Staff decide for each request whether to answer it at all.

use crate::audit::disclosure::{Condition, DisclosedRecord, Disclosure, Origin, Recipient};
use crate::records::record::AccessLevel;

/// Redacts an accounting entry to what the data subject may be told about one record. Returns `None` if even its
/// existence must be withheld.
///
/// - The Act exempts written requests by the head of a law enforcement agency, 552a(b)(7).
/// - There is no accounting of access within the department, (b)(1), or of public releases, (b)(2).
/// - Level 4 records, which are for grand juries, are never reported.
/// - If an officer looked the record up directly, only the officer's agency is named.
pub fn told(disclosure: &Disclosure, record: &DisclosedRecord) -> Option<Disclosure> {
    use Condition::{Foia, LawEnforcement, NeedToKnow};
    let excepted = match disclosure.basis.condition() {
        // A condition from a newer software version may be an exempt one.
        None | Some(LawEnforcement | NeedToKnow | Foia) => true,
        Some(_) => false,
    };
    let secret = !matches!(AccessLevel::from_number(record.level), Some(level) if level != AccessLevel::Four);
    if excepted || secret {
        return None;
    }
    let to = match Origin::from_number(disclosure.origin) {
        Some(Origin::ByHand | Origin::Case) => disclosure.to.clone(),
        _ => Recipient { agency: disclosure.to.agency.clone(), ..Recipient::default() },
    };
    Some(Disclosure { to, given_by: String::new(), records: vec![record.clone()], ..disclosure.clone() })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::audit::disclosure::{Basis, Inquiry};

    fn record(level: AccessLevel) -> DisclosedRecord {
        let (component, subject) = ("CBP".to_string(), "Ivan Petrov".to_string());
        DisclosedRecord { id: [1; 16], version: 1, dataset: 1, component, level: level.number(), subject }
    }

    fn disclosure(origin: Origin, condition: Condition) -> Disclosure {
        Disclosure {
            origin: origin.number(),
            inquiry: Inquiry::Online.number(),
            at_ms: 1,
            to: Recipient { name: "Ann Lee".into(), agency: "FBI".into(), address: "ann@example".into() },
            given_by: "officer".into(),
            purpose: "investigation".into(),
            nature: "a record".into(),
            basis: Basis::new(condition, "moa"),
            records: vec![record(AccessLevel::One), record(AccessLevel::Four)],
        }
    }

    #[test]
    fn the_subject_learns_agencies_but_not_officers_other_records_or_exempt_entries() {
        let seen = disclosure(Origin::Automatic, Condition::RoutineUse);
        let redacted = told(&seen, &record(AccessLevel::One)).expect("told");
        assert_eq!(redacted.to, Recipient { agency: "FBI".into(), ..Recipient::default() });
        assert_eq!((redacted.given_by.as_str(), redacted.records.len()), ("", 1));
        assert_eq!(told(&seen, &record(AccessLevel::Four)), None);
        let letter = disclosure(Origin::Case, Condition::CourtOrder);
        assert_eq!(told(&letter, &record(AccessLevel::Three)).expect("told").to, letter.to);
        for excepted in [Condition::LawEnforcement, Condition::NeedToKnow, Condition::Foia] {
            assert_eq!(told(&disclosure(Origin::Case, excepted), &record(AccessLevel::One)), None, "{excepted}");
        }
    }

    #[test]
    fn an_entry_with_an_unknown_code_is_withheld() {
        let mut unknown = disclosure(Origin::Case, Condition::Consent);
        unknown.basis.condition = 99;
        assert_eq!(told(&unknown, &record(AccessLevel::One)), None);
        let level = DisclosedRecord { level: 99, ..record(AccessLevel::One) };
        assert_eq!(told(&disclosure(Origin::Case, Condition::Consent), &level), None);
    }
}
