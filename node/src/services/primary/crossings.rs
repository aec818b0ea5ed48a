//! Lists the crossings of all groups, newest first. Ordering by time and id keeps pages stable while crossings are
//! added.

use std::sync::LazyLock;

use model::access::function::Function;
use model::audit::event::{EventKind, EventPayload};
use model::base::date::BirthDate;
use model::base::error::Invalid;
use model::base::ids::{PortId, RecordId, RequestId, Token};
use model::base::limits::{LIST_LOOKED_AT_MAX, PAGE_BYTES_MAX};
use model::base::time::UnixMillis;
use model::identity::ssn;
use model::records::crossing::{Crossing, Wanted, Way};
use model::records::record::{RecordHeader, RecordKind, RecordState, Stamp, StoredRecord};
use model::storage::view::Timed;
use proto::convert::date_from;
use proto::v1 as message;

use crate::audit::{Released, Unreleased};
use crate::gate::{Admitted, Need};
use crate::records::CROSSINGS;
use crate::runtime::error::ApiError;
use crate::services::people::result_of;
use crate::services::writing::sighted_as;
use crate::services::{Api, Call, page_size};

pub(super) const CROSSING_LIST: Call =
    Call { name: "crossing_list", kind: EventKind::CrossingList, need: Need::Function(Function::QueryHistory) };

/// Maximum rows per read.
const ROWS: usize = 100;

/// A crossing that the caller sees.
pub(in crate::services) struct Seen {
    pub header: RecordHeader,
    pub crossing: Crossing,
    pub stored: StoredRecord,
}

/// The trimmed text, unless it is empty.
pub(in crate::services) fn given(text: &str) -> Option<&str> {
    Some(text.trim()).filter(|text| !text.is_empty())
}

/// Parses an optional time in a request.
pub(in crate::services) fn time(field: &str, text: &str) -> Result<Option<UnixMillis>, Invalid> {
    given(text).map(|text| UnixMillis::read(field, text)).transpose()
}

/// The position at which crossings older than `time` begin.
fn before(time: UnixMillis) -> Timed {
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
fn place_of(bytes: &[u8]) -> Option<Timed> {
    let (at, id) = bytes.split_first_chunk::<8>()?;
    let (at, id) = (UnixMillis(u64::from_be_bytes(*at)), RecordId(id.try_into().ok()?));
    Some(Timed { at, dataset: CROSSINGS, id })
}

impl Api {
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
                let place = self.0.records.place_of(token).and_then(|place| place_of(&place));
                Some(place.ok_or_else(|| Invalid::new("page_token", "is not a token from this list".into()))?)
            }
        };
        self.current(admitted).await?;
        let (found, next) = self.crossings_after(admitted, &wanted, (from, after), size).await?;
        let next = next.map(|Timed { at, id, .. }| [&at.0.to_be_bytes()[..], &id.0].concat());
        let next_page_token = next.map(|place| self.0.records.place_token(&place)).transpose()?.unwrap_or_default();
        let results = found.iter().map(|one| result_of(one.header.id, one.header.version)).collect();
        let payload = EventPayload { results, ..admitted.payload() };
        let crossings = found.into_iter().map(crossing_message).collect();
        let body = message::CrossingsResponse { crossings, next_page_token, audit: None };
        self.release(admitted, Unreleased::new(body, None, admitted.event(CROSSING_LIST.kind), payload)).await
    }

    /// The newest matching crossings on this node; none for empty criteria.
    pub(super) async fn newest_crossings(
        &self,
        admitted: &Admitted,
        wanted: &Wanted,
        limit: usize,
    ) -> Result<Vec<Seen>, ApiError> {
        Ok(self.crossings_after(admitted, wanted, (None, None), limit).await?.0)
    }

    /// A page of matching crossings after a position and no older than a time, and the next position. It ends when it
    /// is full and another crossing follows, or at the scan limit.
    pub(super) async fn crossings_after(
        &self,
        admitted: &Admitted,
        wanted: &Wanted,
        range: (Option<UnixMillis>, Option<Timed>),
        size: usize,
    ) -> Result<(Vec<Seen>, Option<Timed>), ApiError> {
        self.crossings_by(admitted, (&wanted.ways(), &|crossing: &Crossing| wanted.is(crossing)), range, size).await
    }

    /// The same for crossings that match one of these keys and pass the filter in their visible form.
    pub(super) async fn crossings_by(
        &self,
        admitted: &Admitted,
        (ways, is_wanted): (&[Way], &(impl Fn(&Crossing) -> bool + Sync)),
        (from, mut after): (Option<UnixMillis>, Option<Timed>),
        size: usize,
    ) -> Result<(Vec<Seen>, Option<Timed>), ApiError> {
        let ring = self.0.records.keys().ring();
        let tokens: Vec<Token> = ways.iter().map(|way| ring.crossing(way)).collect();
        let (mut found, mut looked_at, mut bytes) = (Vec::new(), 0, 0);
        if tokens.is_empty() {
            return Ok((found, None));
        }
        let (chunk, with_enhanced) = (ROWS.min(size + 1), LazyLock::new(|| self.sees_enhanced_documents(admitted)));
        loop {
            admitted.left()?;
            let rows = self.0.store.timeline(&tokens, after, chunk).await?;
            let is_last = rows.len() < chunk;
            let wanted = Vec::from_iter(rows.iter().map(|place| (CROSSINGS, place.id, None)));
            let records = self.0.store.get_many(&wanted).await?;
            for (place, record) in rows.into_iter().zip(records) {
                if from.is_some_and(|from| place.at < from) {
                    return Ok((found, None));
                }
                if looked_at == LIST_LOOKED_AT_MAX {
                    return Ok((found, after));
                }
                looked_at += 1;
                let seen = self.open_crossing(admitted, record, *with_enhanced).await?;
                if let Some(one) = seen.filter(|one| is_wanted(&one.crossing)) {
                    bytes += one.stored.sealed.ciphertext.len();
                    if found.len() == size || (bytes > PAGE_BYTES_MAX && !found.is_empty()) {
                        return Ok((found, after));
                    }
                    found.push(one);
                }
                after = Some(place);
            }
            if is_last {
                return Ok((found, None));
            }
        }
    }

    /// A visible crossing. A document restricted to primary is removed unless the caller may see it (R19).
    pub(in crate::services) async fn seen_crossing(
        &self,
        admitted: &Admitted,
        id: RecordId,
        with_enhanced: bool,
    ) -> Result<Option<Seen>, ApiError> {
        self.open_crossing(admitted, self.0.store.get(CROSSINGS, id).await?, with_enhanced).await
    }

    /// The same for a record that has been fetched.
    pub(super) async fn open_crossing(
        &self,
        admitted: &Admitted,
        record: Option<StoredRecord>,
        with_enhanced: bool,
    ) -> Result<Option<Seen>, ApiError> {
        self.open_any_crossing(admitted, record.filter(|it| it.header.state == RecordState::Active), with_enhanced)
            .await
    }

    /// The same for any version, even a void one.
    pub(super) async fn open_any_crossing(
        &self,
        admitted: &Admitted,
        record: Option<StoredRecord>,
        with_enhanced: bool,
    ) -> Result<Option<Seen>, ApiError> {
        let Ok(record) = sighted_as(&admitted.cut, RecordKind::Crossing, record) else { return Ok(None) };
        let record = record.into_inner();
        let mut crossing = self.0.records.open_as::<Crossing>(&record)?;
        if !with_enhanced {
            crossing = crossing.without_enhanced_document();
            // The issuer's record may restrict the document, whatever kind the officer entered.
            if let Some(document) = &crossing.document
                && self.is_for_the_lane_alone(&document.number).await?
            {
                crossing.document = None;
            }
        }
        Ok(Some(Seen { header: record.header.clone(), crossing, stored: record }))
    }
}

/// A crossing as the API gives it.
pub(in crate::services) fn crossing_message(Seen { header, crossing, .. }: Seen) -> message::CrossingRecord {
    crossing_record(header.id, &header.created, crossing)
}

/// The same for a crossing that may not be stored yet.
pub(in crate::services) fn crossing_record(
    id: RecordId,
    created: &Stamp,
    crossing: Crossing,
) -> message::CrossingRecord {
    // Without `..`: a new field must be decided on here.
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
    fn what_is_asked_for_is_enough_or_it_is_said_what_is_missing() {
        let asked = |name: &str, birth_date: &str, port: &str| {
            let (name, birth_date, port) = (name.into(), birth_date.into(), port.into());
            wanted(&message::CrossingsRequest { name, birth_date, port, ..Default::default() })
        };
        assert!(asked("Ann Lee", "1970-01-02", "").is_ok() && asked("", "", "2404").is_ok());
        for (name, birth_date, port, field) in [
            ("Ann Lee", "", "2404", "birth_date"),
            ("", "1970", "", "name"),
            (" - ", "1970", "", "name"),
            ("Ann Lee", "soon", "", "birth_date"),
            ("", "", "two words", "port"),
            ("", "", "", "document"),
        ] {
            assert_eq!(asked(name, birth_date, port).expect_err(field).field, field);
        }
    }

    #[test]
    fn a_place_is_read_as_it_is_written_and_that_of_another_list_is_none() {
        let place = before(UnixMillis(7));
        assert_eq!(place_of(&[&place.at.0.to_be_bytes()[..], &place.id.0].concat()), Some(place));
        assert_eq!((place_of(&[0; 21]), place_of(&[0; 8]), place_of(&[])), (None, None, None));
    }
}
