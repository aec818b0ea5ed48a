//! Records the officer's decision: a crossing for each traveller, a secondary inspection for each referral, and an I-94 for
//! each nonimmigrant admission. All are one log entry, so a retry finds all of them or none.

use model::access::function::Function;
use model::audit::event::EventKind;
use model::cluster::level::Level;
use model::command::record_crossings::RecordCrossings;
use model::command::write_records::WriteRecords;
use model::command::{Command, Outcome};
use model::crossing::{Crossing, DocumentUsed};
use model::error::Invalid;
use model::ids::{PortId, RecordId, RequestId};
use model::known_bugs::{KnownBug, planted};
use model::limits::{NUMBER_CHARS_MAX, TRAVELLERS_MAX};
use model::lookout::number;
use model::record::AccessLevel;
use model::record::Draft;
use model::records::case::i94::{AdmitUntil, I94};
use model::records::case::secondary::{REFERRED, Secondary};
use model::records::case::{Case, Day, Details, Person};
use model::reference::TableName;
use model::ssn;
use model::time::UnixMillis;
use proto::v1 as message;

use super::crossings::{encounter_of, given};
use super::lane::{self, Lane, check_count, check_typed, field_of, within};
use crate::audit::Released;
use crate::gate::{Admitted, Need};
use crate::records::{CROSSINGS, Heading};
use crate::runtime::error::ApiError;
use crate::services::cases::missing_term;
use crate::services::reference::Codes;
use crate::services::{Api, Call, request_id};

pub(super) const DISPOSE: Call =
    Call { name: "dispose", kind: EventKind::Dispose, need: Need::Function(Function::CrossingRecord) };

/// What holds for all who are decided on together.
struct Together<'a> {
    request: RequestId,
    encounter: RequestId,
    port: PortId,
    lane: Lane,
    plate: Option<&'a str>,
    conveyance: Option<&'a str>,
}

/// The records of a disposition, and the answer once they are stored.
pub(super) struct Prepared {
    /// The crossings, then the cases.
    pub drafts: Vec<Draft>,
    pub response: message::DisposeResponse,
    /// Travellers whose earlier stay has ended.
    pub stays_ended: Vec<Person>,
}

impl Api {
    pub(super) async fn dispose(
        &self,
        admitted: &Admitted,
        request: message::DisposeRequest,
    ) -> Result<Released<message::DisposeResponse>, ApiError> {
        let mut id = request_id(&request.request_id)?;
        if planted(KnownBug::RetryCrossesAgain) {
            id = self.0.gate.request_id();
        }
        let Prepared { drafts, response, stays_ended } = self.prepare_disposition(admitted, id, &request).await?;
        let (first, event) = (RecordId::of_request(id), self.change_event(admitted, DISPOSE.kind, id)?);
        let command = if response.cases.is_empty() {
            Command::RecordCrossings(RecordCrossings { drafts, event })
        } else {
            let records = drafts.into_iter().map(|draft| (draft, None)).collect();
            Command::WriteRecords(WriteRecords { records, content: self.request_digest(&request), event })
        };
        match self.propose_about(first, admitted, id, command).await? {
            Outcome::Changed(changed) => {
                self.close_stays(admitted, first, stays_ended);
                Ok(Released::crossings(&changed, response))
            }
            Outcome::Refused(refusal) => Err(refusal.into()),
            other => Err(ApiError::Internal(format!("a disposition was answered with {}", other.name()))),
        }
    }

    /// Checks a disposition and encrypts its records, from this node's replicas alone.
    pub(super) async fn prepare_disposition(
        &self,
        admitted: &Admitted,
        id: RequestId,
        request: &message::DisposeRequest,
    ) -> Result<Prepared, ApiError> {
        let together = Together {
            request: id,
            encounter: encounter_of(&request.encounter)?,
            port: admitted.caller.port.clone(),
            lane: Lane::read(&request.lane, &request.direction, &request.mode)?,
            plate: given(&request.plate),
            conveyance: given(&request.conveyance),
        };
        together.plate.map_or(Ok(()), |plate| number("plate", plate))?;
        check_typed("conveyance", &request.conveyance)?;
        check_count(request.travellers.len())?;
        let (mut crossings, mut codes) = (Vec::new(), Codes::new(self));
        for (place, decided) in (0_u16..).zip(&request.travellers) {
            let crossing = self.decided(&together, (place, decided), &mut codes);
            crossings.push(crossing.map_err(|error| within(error, &field_of(place.into())))?);
        }
        if crossings.is_empty() {
            return Err(Invalid::new("travellers", "is empty: give at least one traveller".into()).into());
        }
        let caller = &admitted.caller;
        self.may_make(admitted, CROSSINGS, AccessLevel::One, &[])?;
        self.0.records.keys().ready_for(CROSSINGS, admitted.left()?).await?;
        let ids: Vec<RecordId> = (0..).take(crossings.len()).map(|place| RecordId::of_request_at(id, place)).collect();
        let drafts = ids.iter().zip(&crossings);
        let drafts = drafts.map(|(id, crossing)| self.0.records.crossing_draft(*id, crossing, caller.agency.clone()));
        let drafts = drafts.collect::<Result<Vec<_>, _>>()?;
        let response =
            message::DisposeResponse { crossings: ids.iter().map(RecordId::to_string).collect(), ..Default::default() };
        let mut prepared = Prepared { drafts, response, stays_ended: Vec::new() };
        let mut has_cases = true;
        for share in self.routing()?.shares() {
            has_cases &= share.group().read(|state| state.level())? >= Level::CASES;
        }
        for ((place, crossing), decided) in (0_u16..).zip(crossings).zip(&request.travellers) {
            let added = match has_cases {
                true => self.add_case(admitted, (id, place), (crossing, decided), &mut prepared).await,
                false if given(&decided.admit_until).is_none() => Ok(()),
                false => Err(Invalid::new("admit_until", format!("needs feature level {}", Level::CASES)).into()),
            };
            added.map_err(|error| within(error, &field_of(place.into())))?;
        }
        Ok(prepared)
    }

    /// Adds the case that a crossing calls for. It follows from the crossing, so the officer needs no further permission.
    async fn add_case(
        &self,
        admitted: &Admitted,
        (request, place): (RequestId, u16),
        (crossing, decided): (Crossing, &message::Disposition),
        prepared: &mut Prepared,
    ) -> Result<(), ApiError> {
        let [crossing_id, id] = [place, place + TRAVELLERS_MAX as u16].map(|at| RecordId::of_request_at(request, at));
        let (person, encounter, port) = (Person::of(&crossing), Some(crossing.encounter), crossing.port.clone());
        let i94 = I94::of(crossing_id, &crossing, AdmitUntil::read(&decided.admit_until)?, Day::of(admitted.at))?;
        if i94.is_some() || crossing.disposition == "departed" {
            prepared.stays_ended.push(person.clone());
        }
        let admit_until = i94.as_ref().and_then(|it| it.until).map(|until| until.to_string()).unwrap_or_default();
        let (details, matches) = if let Some(i94) = i94 {
            prepared.response.warnings.extend(missing_term(&format!("{}.admit_until", field_of(place.into())), &i94));
            (Details::I94(i94), Vec::new())
        } else if crossing.disposition == REFERRED {
            let (traveller, mut referral) =
                (decided.traveller.clone().unwrap_or_default(), Secondary::new(crossing_id, crossing));
            let quoted = traveller.redress_number.trim().chars().filter(|it| !it.is_control()).take(NUMBER_CHARS_MAX);
            referral.redress_number = ssn::guarded(&String::from_iter(quoted));
            let matches = self.screen_referral(admitted, &traveller, &mut referral).await.unwrap_or_default();
            (Details::Secondary(referral), matches)
        } else {
            return Ok(());
        };
        let mut case = Case { encounter, ..Case::new(id, port, vec![person], details) };
        matches.into_iter().try_for_each(|found| case.link(found))?;
        prepared
            .drafts
            .push(self.case_draft(admitted, Heading::new(id, &case, admitted.caller.agency.clone()), &case).await?);
        let (traveller, kind) = (u32::from(place) + 1, case.details.kind().to_string());
        prepared.response.cases.push(message::OpenedCase {
            traveller,
            kind,
            id: id.to_string(),
            number: case.number,
            admit_until,
        });
        Ok(())
    }

    /// A crossing that another system recorded, and when it took place. It is an encounter of its own.
    pub(in crate::services) fn past_crossing(
        &self,
        admitted: &Admitted,
        id: RecordId,
        past: &message::PastCrossing,
        codes: &mut Codes<'_>,
    ) -> Result<(UnixMillis, Crossing), ApiError> {
        let at = UnixMillis::read("at", &past.at)?;
        if at > admitted.at {
            return Err(Invalid::new("at", "lies in the future".into()).into());
        }
        let encounter = RequestId::new(at, id.0);
        let together = Together {
            request: encounter,
            encounter,
            port: PortId::new(&past.port)?,
            lane: Lane::read(&past.lane, &past.direction, &past.mode)?,
            plate: given(&past.plate),
            conveyance: given(&past.conveyance),
        };
        Ok((at, self.decided(&together, (0, &past.decided.clone().unwrap_or_default()), codes)?))
    }

    /// The crossing of one of them. Nothing in it depends on the moment, so that a retry says the same: his zone is
    /// read as of the request.
    fn decided(
        &self,
        together: &Together<'_>,
        (place, decided): (u16, &message::Disposition),
        codes: &mut Codes<'_>,
    ) -> Result<Crossing, ApiError> {
        let traveller = decided.traveller.clone().unwrap_or_default();
        let presented = lane::traveller(&traveller, together.request.time(), &self.0.tables)?.strict()?.presented;
        let (query, document) = (presented.main.query, presented.documents.into_iter().next());
        let mut code =
            |field: &str, table, text: &str| given(text).map(|code| codes.in_force(field, table, code)).transpose();
        let crossing = Crossing {
            encounter: together.encounter,
            place: place + 1,
            port: together.port.clone(),
            lane: together.lane.lane.clone(),
            direction: together.lane.direction,
            mode: together.lane.mode,
            name: query.name,
            birth_date: query.birth_date,
            nationality: query.nationality,
            document: document.map(|shown| DocumentUsed {
                number: shown.number,
                kind: shown.kind,
                country: shown.country,
            }),
            plate: together.plate.map(str::to_string),
            conveyance: together.conveyance.map(str::to_string),
            disposition: code("disposition", TableName::Dispositions, &decided.disposition)?.unwrap_or_default(),
            class_of_admission: code("class_of_admission", TableName::ClassesOfAdmission, &decided.class_of_admission)?,
            referral: code("referral", TableName::Referrals, &decided.referral)?,
            comment: given(&decided.comment).map(str::to_string),
        };
        crossing.validate()?;
        Ok(crossing)
    }
}
