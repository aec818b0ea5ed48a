//! Dispose: what the officer decided, a crossing for each traveller. All of them are one entry of one log, so a retry
//! finds them all or none.

use model::access::function::Function;
use model::audit::event::EventKind;
use model::command::record_crossings::RecordCrossings;
use model::command::{Command, Outcome};
use model::crossing::{Crossing, DocumentUsed};
use model::error::Invalid;
use model::ids::{PortId, RecordId, RequestId};
use model::known_bugs::{KnownBug, planted};
use model::lookout::number;
use model::record::AccessLevel;
use model::reference::TableName;
use model::time::UnixMillis;
use proto::v1 as message;

use super::crossings::{encounter_of, given};
use super::lane::{self, Lane, check_count, check_typed, field_of, within};
use crate::audit::Released;
use crate::gate::{Admitted, Need};
use crate::records::CROSSINGS;
use crate::runtime::error::ApiError;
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
        let event = self.change_event(admitted, DISPOSE.kind, id)?;
        let command = Command::RecordCrossings(RecordCrossings { drafts, event });
        match self.propose_about(ids[0], admitted, id, command).await? {
            Outcome::Changed(changed) => {
                let crossings = ids.iter().map(RecordId::to_string).collect();
                Ok(Released::crossings(&changed, message::DisposeResponse { crossings }))
            }
            Outcome::Refused(refusal) => Err(refusal.into()),
            other => Err(ApiError::Internal(format!("a disposition was answered with {}", other.name()))),
        }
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
