//! Converts an account holder's personal data to the model type, and to its displayed form.

use model::access::people::{Clearance, Personal, Relation, RelationKind};
use model::base::date::BirthDate;
use model::base::error::Invalid;
use model::identity::ssn::{self, Ssn};

use super::people::present;
use super::{date_from, optional};
use crate::v1;

/// Parses and validates an account holder's personal data.
pub fn personal_from(message: Option<v1::Personal>) -> Result<Personal, Invalid> {
    let message = present("personal", message)?;
    let personal = || -> Result<Personal, Invalid> {
        let personal = Personal {
            name: message.name,
            contact: optional(message.contact),
            badge: optional(message.badge),
            birth_date: date_from("birth_date", &message.birth_date)?,
            numbers: message.numbers,
            relations: message.relations.into_iter().map(relation_from).collect::<Result<_, _>>()?,
            family: optional(message.family),
            given: optional(message.given),
            middle: optional(message.middle),
            home_address: optional(message.home_address),
            work_address: optional(message.work_address),
            telephones: message.telephones,
            occupation: optional(message.occupation),
            clearance: match optional(message.clearance) {
                Some(clearance) => Some(coded!(Clearance, "clearance", clearance)?),
                None => None,
            },
            social_security: social_security(&message.social_security)?,
            federal_id: optional(message.federal_id),
        };
        personal.validate()?;
        Ok(personal)
    };
    personal().map_err(|error| error.within("personal"))
}

/// Parses edited personal data. A masked number whose last four digits match the stored number means that number.
pub fn personal_changed(message: Option<v1::Personal>, stored_ssn: Option<Ssn>) -> Result<Personal, Invalid> {
    let mut message = present("personal", message)?;
    let Some(stored_ssn) = stored_ssn.filter(|stored_ssn| stored_ssn.masked() == message.social_security.trim()) else {
        return personal_from(Some(message));
    };
    message.social_security.clear();
    Ok(Personal { social_security: Some(stored_ssn), ..personal_from(Some(message))? })
}

fn social_security(number: &str) -> Result<Option<Ssn>, Invalid> {
    if number.is_empty() {
        return Ok(None);
    }
    ssn::check("social_security", number)?;
    Ok(Ssn::read(number))
}

fn relation_from(message: v1::Relation) -> Result<Relation, Invalid> {
    let v1::Relation { kind, name, birth_date, document } = message;
    let (kind, birth_date) = (coded!(RelationKind, "relations", kind)?, date_from("relations", &birth_date)?);
    Ok(Relation { kind, name, birth_date, document: optional(document) })
}

/// An account holder's personal data for display, with only the last four digits of the Social Security number.
pub(super) fn personal_to(personal: &Personal) -> v1::Personal {
    let text = |value: &Option<String>| value.clone().unwrap_or_default();
    v1::Personal {
        name: personal.name.clone(),
        contact: text(&personal.contact),
        badge: text(&personal.badge),
        birth_date: date_to(&personal.birth_date),
        numbers: personal.numbers.clone(),
        relations: personal.relations.iter().map(relation_to).collect(),
        family: text(&personal.family),
        given: text(&personal.given),
        middle: text(&personal.middle),
        home_address: text(&personal.home_address),
        work_address: text(&personal.work_address),
        telephones: personal.telephones.clone(),
        occupation: text(&personal.occupation),
        clearance: personal.clearance.map(|clearance| clearance.to_string()).unwrap_or_default(),
        social_security: personal.social_security.as_ref().map(Ssn::masked).unwrap_or_default(),
        federal_id: text(&personal.federal_id),
    }
}

fn date_to(date: &Option<BirthDate>) -> String {
    date.map(|date| date.to_string()).unwrap_or_default()
}

fn relation_to(relation: &Relation) -> v1::Relation {
    let Relation { kind, name, birth_date, document } = relation;
    let (birth_date, document) = (date_to(birth_date), document.clone().unwrap_or_default());
    v1::Relation { kind: kind.to_string(), name: name.clone(), birth_date, document }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn whole() -> v1::Personal {
        let relation = |kind: &str, birth_date: &str| v1::Relation {
            kind: kind.into(),
            name: "Tom Lee".into(),
            birth_date: birth_date.into(),
            document: "X12".into(),
        };
        v1::Personal {
            name: "Ann Marie Lee".into(),
            contact: "ann@example".into(),
            badge: "17".into(),
            birth_date: "1980-03-04".into(),
            numbers: vec!["P123".into()],
            relations: vec![relation("spouse", "1979"), relation("neighbour", "")],
            family: "Lee".into(),
            given: "Ann".into(),
            middle: "M.".into(),
            home_address: "1 Main Street, Anytown".into(),
            work_address: "Port of Anytown".into(),
            telephones: vec!["+1 202 555 0117".into()],
            occupation: "inspector".into(),
            clearance: "top-secret".into(),
            social_security: "123-45-6789".into(),
            federal_id: "F-4711".into(),
        }
    }

    #[test]
    fn personal_data_round_trips_except_for_the_ssn() {
        let read = personal_from(Some(whole())).expect("reads");
        let shown = personal_to(&read);
        assert_eq!(shown, v1::Personal { social_security: "***-**-6789".into(), ..whole() });
        let name_only = v1::Personal { name: "Ann Lee".into(), ..Default::default() };
        assert_eq!(personal_to(&personal_from(Some(name_only.clone())).expect("reads")), name_only);
    }

    #[test]
    fn a_masked_ssn_resolves_only_to_the_stored_number() {
        let stored_ssn = || Ssn::read("123-45-6789");
        let changed = |number: &str, stored_ssn| {
            let message = v1::Personal { social_security: number.into(), ..whole() };
            personal_changed(Some(message), stored_ssn)
                .map(|personal| personal.social_security)
                .map_err(|error| error.field)
        };
        assert_eq!(changed("***-**-6789", stored_ssn()), Ok(stored_ssn()));
        assert_eq!(changed("987-65-4321", stored_ssn()), Ok(Ssn::read("987-65-4321")));
        assert_eq!(changed("", stored_ssn()), Ok(None));
        for (number, stored_ssn) in [("***-**-4321", stored_ssn()), ("***-**-6789", None)] {
            assert_eq!(changed(number, stored_ssn), Err("personal.social_security".to_string()));
        }
    }

    #[test]
    fn errors_in_personal_data_name_their_field() {
        let wrong = |change: fn(&mut v1::Personal)| {
            let mut changed = whole();
            change(&mut changed);
            personal_from(Some(changed)).expect_err("wrong").field
        };
        assert_eq!(wrong(|it| it.name = String::new()), "personal.name");
        assert_eq!(wrong(|it| it.birth_date = "soon".into()), "personal.birth_date");
        assert_eq!(wrong(|it| it.relations[0].kind = "cousin".into()), "personal.relations");
        assert_eq!(wrong(|it| it.relations[0].birth_date = "x".into()), "personal.relations");
        assert_eq!(wrong(|it| it.clearance = "cosmic".into()), "personal.clearance");
        assert_eq!(wrong(|it| it.social_security = "***-**-6789".into()), "personal.social_security");
        assert_eq!(wrong(|it| it.social_security = "12345".into()), "personal.social_security");
        assert_eq!(personal_from(None).expect_err("missing").field, "personal");
    }
}
