//! Decides whether a visa that the traveller did not present belongs to them, and whether its revocation still counts
//! (decision 148).

use super::same_name::is_one_name;
use super::{DocumentStatus, TravelDocument};
use crate::base::date::{BirthDate, PartialDate};
use crate::base::time::UnixMillis;
use crate::identity::country;
use crate::records::case::Person;

impl TravelDocument {
    /// Whether this document has the person's name and full date of birth, and does not state a different nationality.
    #[doc(hidden)]
    pub fn is_issued_to(&self, person: &Person) -> bool {
        let born = self.birth_date.filter(|date| date.day().is_some()).map(BirthDate::exact);
        let nationalities = self.nationality.as_deref().zip(person.nationality.as_deref());
        born.is_some()
            && born == person.birth_date
            && nationalities.is_none_or(|(one, other)| one == other || country::may_be_one_issuer(one, other))
            && self.names.iter().any(|name| is_one_name(name, &person.name))
    }

    /// Whether everyone to whom an earlier version was issued is still found as its holder.
    pub(crate) fn keeps_holder_of(&self, before: &Self) -> bool {
        let (birth_date, nationality) = (before.birth_date.map(BirthDate::exact), before.nationality.clone());
        let holder = Person { birth_date, nationality, ..Person::default() };
        let mut holders = before.names.iter().map(|name| Person { name: name.clone(), ..holder.clone() });
        holders.all(|it| self.is_issued_to(&it) || !before.is_issued_to(&it))
    }

    /// Whether this document is in force, and was issued by the same country after `revoked` was revoked. If the date
    /// of the revocation is unknown, it is enough that this document is the newer of the two.
    #[doc(hidden)]
    pub fn supersedes(&self, revoked: &Self, now: UnixMillis) -> bool {
        let is_after = |this: Option<PartialDate>, other: Option<PartialDate>| Some(other?.is_over(this?));
        let is_later = match revoked.status_since {
            Some(since) => self.issued.is_some_and(|issued| since.last_day() <= issued.first_day()),
            None => is_after(self.issued, revoked.issued).or(is_after(self.expires, revoked.expires)) == Some(true),
        };
        let has_expired = self.expires.is_some_and(|last| now.day().is_none_or(|today| last.is_over(today)));
        is_later
            && self.country == revoked.country
            && self.status == DocumentStatus::Valid
            && !has_expired
            && !self.is_not_yet_valid(now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::source::Harm;
    use crate::records::travel_document::TravelDocumentKind;

    fn date(text: &str) -> Option<PartialDate> {
        text.parse().ok()
    }

    fn visa(issued: &str, expires: &str) -> TravelDocument {
        TravelDocument {
            names: vec!["Arjun Mehta".into()],
            birth_date: date("1985-05-05"),
            nationality: Some("IND".into()),
            issued: date(issued),
            expires: date(expires),
            ..TravelDocument::new(TravelDocumentKind::Visa, "R7730999", "USA")
        }
    }

    #[test]
    fn a_visa_is_not_a_namesakes_or_a_twins() {
        for (name, born, nationality, expected) in [
            ("ARJUN KUMAR MEHTA", "1985-05-05", Some("IND"), true),
            ("ARJUN MEHTA", "1985-05-05", None, true),
            ("ARJUN MEHTA", "1985-05-06", Some("IND"), false),
            ("ARJUN MEHTA", "1985", Some("IND"), false),
            ("ARJUN MEHTA", "1985-05-05", Some("CAN"), false),
            ("ARJUNA MEHTA", "1985-05-05", Some("IND"), false),
        ] {
            let (birth_date, nationality) = (date(born).map(BirthDate::exact), nationality.map(String::from));
            let person = Person { name: name.into(), birth_date, nationality, ..Person::default() };
            assert_eq!(visa("", "").is_issued_to(&person), expected, "{person:?}");
        }
    }

    #[test]
    fn another_holder_lifts_a_revocation_but_another_spelling_does_not() {
        let before = TravelDocument { status: DocumentStatus::Revoked, ..visa("", "") };
        let lifts = |after: TravelDocument| Harm::to_document(&before, Some(&after)).lifted;
        assert!(!lifts(TravelDocument { names: vec!["Arjun Kumar Mehta".into()], ..before.clone() }));
        assert!(lifts(TravelDocument { names: vec!["Ravi Mehta".into()], ..before.clone() }));
        assert!(lifts(TravelDocument { birth_date: None, ..before.clone() }));
    }

    #[test]
    fn only_a_later_visa_in_force_supersedes_a_revoked_one() {
        let now = UnixMillis::of_day("2026-06-01").expect("a day");
        for (since, later, expected) in [
            ("2022-03-01", visa("2022-03-01", "2032-01-01"), true),
            ("2022-03-01", visa("2021-01-01", "2032-01-01"), false),
            ("", visa("2021-01-01", "2029-01-01"), true),
            ("", visa("2019-01-01", "2032-01-01"), false),
            ("", visa("", "2032-01-01"), true),
            ("", visa("", ""), false),
            ("", visa("2021-01-01", "2026-05-31"), false),
            ("", visa("2026-07-01", "2032-01-01"), false),
            ("", TravelDocument { country: "FRA".into(), ..visa("2021-01-01", "") }, false),
            ("", TravelDocument { status: DocumentStatus::Lost, ..visa("2021-01-01", "") }, false),
        ] {
            let (status, status_since) = (DocumentStatus::Revoked, date(since));
            let revoked = TravelDocument { status, status_since, ..visa("2020-01-01", "2030-01-01") };
            assert_eq!(later.supersedes(&revoked, now), expected, "{since} {later:?}");
        }
    }
}
