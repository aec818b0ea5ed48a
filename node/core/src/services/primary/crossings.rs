//! Lists the crossings of all groups, newest first. Ordering by time and id keeps pages stable while crossings are
//! added.

use model::audit::event::EventPayload;
use model::base::date::BirthDate;
use model::base::error::Invalid;
use model::base::ids::{PortId, RecordId, RequestId};
use model::base::time::UnixMillis;
use model::identity::ssn;
use model::records::crossing::{Crossing, Wanted, Way};
use model::records::record::Stamp;
use model::storage::view::Timed;
use proto::convert::date_from;
use proto::v1 as message;

use crate::audit::{Released, Unreleased};
use crate::gate::Admitted;
use crate::records::CROSSINGS;
use crate::runtime::error::ApiError;
use crate::services::crossings::VisibleCrossing;
use crate::services::primary::{CROSSING_LIST, PrimaryService};
use crate::services::reading::audit_reference;
use crate::services::requests::fields::{given, time};
use crate::services::requests::page_size;

/// The position at which crossings older than `time` begin.
pub(super) fn before(time: UnixMillis) -> Timed {
    Timed { at: time, dataset: CROSSINGS, id: RecordId([u8::MAX; 16]) }
}

/// The search criteria. A name needs a date of birth, because a name alone matches too many people.
fn wanted(request: &message::CrossingsRequest) -> Result<Wanted, Invalid> {
    let birth_date = date_from::<BirthDate>("birth_date", &request.birth_date)?;
    let person = match (given(&request.name), birth_date) {
        (Some(name), Some(date)) if Way::person(name, date).is_some() => Some((name.to_string(), date)),
        (Some(_), Some(_)) => return Err(Invalid::new("name", "has neither letters nor digits".into())),
        (Some(_), None) => {
            return Err(Invalid::new("birth_date", "is missing: a search by name also needs a date of birth".into()));
        }
        (None, Some(_)) => {
            return Err(Invalid::new("name", "is missing: a search by date of birth also needs a name".into()));
        }
        (None, None) => None,
    };
    let encounter = given(&request.encounter).map(encounter_of).transpose()?;
    let wanted = Wanted {
        document: given(&request.document).map(str::to_string),
        plate: given(&request.plate).map(str::to_string),
        person,
        port: given(&request.port).map(PortId::new).transpose()?,
        encounter,
    };
    if wanted.ways().is_empty() {
        let reason = "is missing, and so are plate, name with date of birth, port and encounter: one is needed";
        return Err(Invalid::new("document", reason.into()));
    }
    Ok(wanted)
}

/// The encounter of a request.
pub(super) fn encounter_of(text: &str) -> Result<RequestId, Invalid> {
    text.parse().map_err(|_| {
        Invalid::new("encounter", "expected 32 hexadecimal digits: the encounter ID of an inspection".into())
    })
}

/// Decodes a page position.
fn decode_position(bytes: &[u8]) -> Option<Timed> {
    let (at, id) = bytes.split_first_chunk::<8>()?;
    let (at, id) = (UnixMillis(u64::from_be_bytes(*at)), RecordId(id.try_into().ok()?));
    Some(Timed { at, dataset: CROSSINGS, id })
}

impl PrimaryService {
    pub(super) async fn list_crossings(
        &self,
        admitted: &Admitted,
        request: message::CrossingsRequest,
    ) -> Result<Released<message::CrossingsResponse>, ApiError> {
        let (size, wanted) = (page_size(request.page_size)?, wanted(&request)?);
        let (from, to) = (time("from", &request.from)?, time("to", &request.to)?);
        let after = match request.page_token.as_str() {
            "" => to.map(before),
            token => {
                let position = self.records.decrypt_page_token(token).and_then(|position| decode_position(&position));
                Some(position.ok_or_else(|| Invalid::new("page_token", "is not a token from this list".into()))?)
            }
        };
        self.shards.current(admitted).await?;
        let (found, next) = self.crossings.crossings_after(admitted, &wanted, (from, after), size).await?;
        let next = next.map(|Timed { at, id, .. }| [&at.0.to_be_bytes()[..], &id.0].concat());
        let next_page_token =
            next.map(|position| self.records.encrypt_page_token(&position)).transpose()?.unwrap_or_default();
        let results = found.iter().map(|one| audit_reference(one.header.id, one.header.version)).collect();
        let payload = EventPayload { results, ..admitted.payload() };
        let crossings = found.into_iter().map(crossing_message).collect();
        let body = message::CrossingsResponse { crossings, next_page_token, audit: None };
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(CROSSING_LIST.kind), payload)).await
    }
}

/// A crossing as the API gives it.
pub fn crossing_message(VisibleCrossing { header, crossing, .. }: VisibleCrossing) -> message::CrossingRecord {
    crossing_record(header.id, &header.created, crossing)
}

/// Like [`crossing_message`], for a crossing that may not be stored yet.
pub fn crossing_record(id: RecordId, created: &Stamp, crossing: Crossing) -> message::CrossingRecord {
    // No `..`, so that a new field must be handled here.
    let Crossing {
        encounter,
        place: _,
        port,
        lane,
        direction,
        mode,
        name,
        birth_date,
        nationality,
        document,
        plate,
        conveyance,
        disposition,
        class_of_admission,
        referral,
        comment,
    } = crossing;
    message::CrossingRecord {
        id: id.to_string(),
        encounter: encounter.to_string(),
        at: created.at.rfc3339_seconds(),
        port: port.to_string(),
        lane,
        direction: direction.to_string(),
        mode: mode.to_string(),
        officer: created.by.to_string(),
        name: name.unwrap_or_default(),
        birth_date: birth_date.map(|date| date.to_string()).unwrap_or_default(),
        nationality: nationality.unwrap_or_default(),
        document: document.map(|document| ssn::guarded(&document.number)).unwrap_or_default(),
        plate: plate.unwrap_or_default(),
        conveyance: conveyance.unwrap_or_default(),
        disposition,
        class_of_admission: class_of_admission.unwrap_or_default(),
        referral: referral.unwrap_or_default(),
        comment: comment.unwrap_or_default(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn insufficient_search_criteria_are_rejected_with_the_missing_field() {
        let criteria = |name: &str, birth_date: &str, port: &str| {
            let (name, birth_date, port) = (name.into(), birth_date.into(), port.into());
            wanted(&message::CrossingsRequest { name, birth_date, port, ..Default::default() })
        };
        assert!(criteria("Ann Lee", "1970-01-02", "").is_ok() && criteria("", "", "2404").is_ok());
        for (name, birth_date, port, field) in [
            ("Ann Lee", "", "2404", "birth_date"),
            ("", "1970", "", "name"),
            (" - ", "1970", "", "name"),
            ("Ann Lee", "soon", "", "birth_date"),
            ("", "", "two words", "port"),
            ("", "", "", "document"),
        ] {
            assert_eq!(criteria(name, birth_date, port).expect_err(field).field, field);
        }
    }

    #[test]
    fn a_page_position_round_trips_and_another_lists_is_rejected() {
        let position = before(UnixMillis(7));
        assert_eq!(decode_position(&[&position.at.0.to_be_bytes()[..], &position.id.0].concat()), Some(position));
        assert_eq!((decode_position(&[0; 21]), decode_position(&[0; 8]), decode_position(&[])), (None, None, None));
    }
}
