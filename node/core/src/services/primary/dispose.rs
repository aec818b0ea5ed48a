//! Records the officer's decision: a crossing for each traveller, a secondary inspection for each referral, and an I-94
//! for each nonimmigrant admission. All are one log entry, so a retry finds all of them or none.

use std::sync::Arc;
use std::time::Duration;

use model::access::reference::TableName;
use model::base::error::Invalid;
use model::base::ids::{AgencyId, GroupId, PortId, RecordId, RequestId};
use model::base::known_bugs::{KnownBug, planted};
use model::base::limits::TRAVELLERS_MAX;
use model::base::time::UnixMillis;
use model::cluster::feature::Feature;
use model::cluster::island::{AnnexedDecision, LaneDecision};
use model::command::Outcome;
use model::command::island::delivery::connected;
use model::command::write_records::WriteRecords;
use model::identity::licence;
use model::records::admission::{ClassFault, missing_for_i94};
use model::records::case::i94::{AdmitUntil, I94};
use model::records::case::secondary::{LANE, Secondary};
use model::records::case::{Case, Details, Person};
use model::records::checkpoint::Stop;
use model::records::crossing::{Crossing, DocumentUsed};
use model::records::disposition::Disposition;
use model::records::lookout::number;
use model::records::record::{AccessLevel, Draft};
use proto::v1 as message;
use raft::error::GroupError;
use raft::group::Group;
use raft::groups::Groups;
use raft::routing::Share;

use crate::audit::Released;
use crate::gate::{Admitted, Gate};
use crate::records::store::RecordStore;
use crate::records::{CROSSINGS, Heading, Records};
use crate::runtime::error::ApiError;
use crate::services::cases::stays::warning;
use crate::services::cases::visibility::CaseReader;
use crate::services::cases::write::CaseWriter;
use crate::services::crossings::CrossingReader;
use crate::services::offline::OfflineDecisions;
use crate::services::pointers::Pointers;
use crate::services::primary::DISPOSE;
use crate::services::primary::crossings::encounter_of;
use crate::services::primary::inspect::Inspector;
use crate::services::primary::lane;
use crate::services::primary::lane::{Lane, check_count, check_typed, field_of};
use crate::services::reading::RecordReader;
use crate::services::reference::{Codes, SharedTables};
use crate::services::requests::fields::{given, within};
use crate::services::requests::terms::redress_number;
use crate::services::requests::{Requests, request_id};
use crate::services::shards::Shards;
use crate::services::shards::reach::LANE_WAIT;
use crate::services::stays::StayReader;
use crate::services::writing::RecordWriter;

/// The error for admitting a visitor on a driver's licence. An I-94 issued under a licence would not be found by the
/// passport, and an overstay would go unseen.
const NEEDS_A_PASSPORT: &str = "an I-94 needs a passport, not a licence: check the traveller again with the passport's \
                                zone, or give the nationality of a visitor who needs no I-94";

const NEEDS_A_PERSON: &str = "is missing: an I-94 needs the name, date of birth, nationality and document. Check the \
                              traveller again with these";

/// What happens to a decision that lacks a class, a reason, or what an I-94 needs.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Incomplete {
    Refuse,
    Warn,
}

/// A decision as the officer sent it.
#[derive(Clone, Copy)]
pub(super) struct Submitted<'a> {
    pub id: RequestId,
    pub request: &'a message::DisposeRequest,
    pub incomplete: Incomplete,
}

/// What all travellers of one decision share.
struct SharedDecision<'a> {
    request: RequestId,
    encounter: RequestId,
    port: PortId,
    lane: Lane,
    plate: Option<&'a str>,
    conveyance: Option<&'a str>,
}

/// Records and corrects what officers decide at the lane.
#[derive(Clone)]
pub struct Dispositions {
    pub(crate) gate: Arc<Gate>,
    pub(crate) groups: Groups,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) tables: Arc<search::Tables>,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) reader: Arc<RecordReader>,
    pub(crate) writer: Arc<RecordWriter>,
    pub(crate) crossings: Arc<CrossingReader>,
    pub(crate) case_reader: Arc<CaseReader>,
    pub(crate) case_writer: Arc<CaseWriter>,
    pub(crate) pending: Arc<OfflineDecisions>,
    pub(crate) inspector: Arc<Inspector>,
    pub(crate) stays: Arc<StayReader>,
    pub(crate) pointers: Arc<Pointers>,
    pub(crate) reference: Arc<SharedTables>,
}

impl Dispositions {
    pub async fn dispose(
        &self,
        admitted: &Admitted,
        request: message::DisposeRequest,
    ) -> Result<Released<message::DisposeResponse>, ApiError> {
        self.record_decision(admitted, &request, Incomplete::Warn).await
    }

    pub(super) async fn decide_at_the_lane(
        &self,
        admitted: &Admitted,
        request: message::DisposeRequest,
    ) -> Result<Released<message::DisposeResponse>, ApiError> {
        let mut incomplete = Incomplete::Refuse;
        loop {
            let answer = self.record_decision(admitted, &request, incomplete).await;
            // The retry of a recorded decision must succeed, although the advice or the node's release may have changed.
            let is_refused = incomplete == Incomplete::Refuse && matches!(answer, Err(ApiError::Invalid(_)));
            if !is_refused || !Box::pin(self.was_recorded(admitted, request_id(&request.request_id)?)).await? {
                return answer;
            }
            incomplete = Incomplete::Warn;
        }
    }

    async fn record_decision(
        &self,
        admitted: &Admitted,
        request: &message::DisposeRequest,
        incomplete: Incomplete,
    ) -> Result<Released<message::DisposeResponse>, ApiError> {
        let mut id = request_id(&request.request_id)?;
        if planted(KnownBug::RetryCrossesAgain) {
            id = self.gate.request_id();
        }
        let (submitted, mut warnings) = (Submitted { id, request, incomplete }, Vec::new());
        let mut decision = self.prepare_disposition(admitted, submitted, &mut warnings).await?;
        // Get the advice before the checks below. If another node made the inspection, this also fetches the visas that
        // were scanned there.
        let advised = Box::pin(self.advice_for(admitted, request, &decision.decision)).await?;
        let mut marks =
            Box::pin(self.compare_with_advice(admitted, submitted, &decision.decision, &advised, &mut warnings))
                .await?;
        let objections =
            Box::pin(self.check_admissions(admitted, submitted, &mut decision.decision, &advised, &mut warnings))
                .await?;
        marks.extend(objections);
        // The marks are added to the audit event as terms. Drop them below this feature level, because a node of an
        // earlier release would show them to readers of the audit log.
        if !marks.is_empty() && !self.has(Feature::FlaggedDecisions)? {
            marks.clear();
        }
        let flagged = (!marks.is_empty()).then(|| {
            let mut flagged = Box::new(admitted.clone());
            flagged.terms.extend(marks);
            flagged
        });
        let admitted = flagged.as_deref().unwrap_or(admitted);
        // Called once the decision is durable.
        let response = |decision: &AnnexedDecision| {
            for (_, crossing) in &decision.crossings {
                self.requests.metrics.lanes.decided(&crossing.port, crossing.decided());
            }
            response(decision, warnings.clone())
        };
        let (first, reach) = (RecordId::of_request(id), self.shards.reach(admitted, LANE_WAIT * 2)?);
        let is_down = reach.routing.holder(first.slot()).is_ok_and(|share| reach.missing.contains(&share.id()));
        // A final decision from secondary is deferred while any group is down, because its referral may still await
        // delivery to that group.
        let must_wait = request.lane == LANE && !reach.missing.is_empty();
        if admitted.on_island || is_down || must_wait {
            return Ok(Released::pending(response(
                &Box::pin(self.pending.defer_decision(admitted, id, decision)).await?,
            )));
        }
        let records = self.decision_records(&decision, &admitted.caller.agency, admitted.at, admitted.left()?).await?;
        let event = self.writer.change_event(admitted, DISPOSE.kind, id)?;
        let (command, _) = connected(WriteRecords { records, content: decision.content, event });
        let outcome = match reach.within(Box::pin(self.writer.propose_about(first, admitted, id, command))).await {
            // Defer the decision. If the proposal commits after all, the later delivery finds its records and writes
            // nothing.
            Err(ApiError::Deadline | ApiError::Group(GroupError::Unavailable { .. } | GroupError::Unknown { .. }))
                if reach.is_sharded() =>
            {
                let group = reach.routing.holder(first.slot()).map_or(GroupId::Directory, Share::id);
                return match Box::pin(self.pending.defer_decision(admitted, id, decision)).await {
                    Ok(decision) => Ok(Released::pending(response(&decision))),
                    Err(error) => Err(GroupError::Unknown { group, reason: error.as_cause() }.into()),
                };
            }
            outcome => outcome?,
        };
        match outcome {
            Outcome::Changed(changed) => {
                self.case_writer.close_stays(admitted, ending_a_stay(&decision));
                let flagging = raising_a_flag(&decision);
                if !flagging.is_empty() {
                    Box::pin(self.publish_pointers(admitted, &flagging)).await;
                }
                Ok(Released::crossings(&changed, response(&decision)))
            }
            Outcome::Refused(refusal) => Err(refusal.into()),
            other => Err(ApiError::Internal(format!("a disposition was answered with {}", other.name()))),
        }
    }

    /// Stores the pointers to these crossings at once, so that the next lane finds them without delay. If that fails,
    /// the background task stores them within seconds.
    async fn publish_pointers(&self, admitted: &Admitted, crossings: &[RecordId]) {
        let (_parked, wait) = (admitted.park(), LANE_WAIT.min(admitted.left().unwrap_or_default() / 2));
        let stored = tokio::time::timeout(wait, self.pointers.store_now(crossings)).await;
        if let Err(error) = stored.unwrap_or(Err(ApiError::Deadline)) {
            tracing::debug!(code = error.code(), "the pointers of a referral or refusal are stored later");
        }
    }

    /// Checks a disposition and builds its records. It succeeds without any other node.
    async fn prepare_disposition(
        &self,
        admitted: &Admitted,
        Submitted { id, request, incomplete }: Submitted<'_>,
        warnings: &mut Vec<message::Warning>,
    ) -> Result<AnnexedDecision, ApiError> {
        let shared = SharedDecision {
            request: id,
            encounter: encounter_of(&request.encounter)?,
            port: admitted.caller.port.clone(),
            lane: Lane::read(&request.lane, &request.direction, &request.mode)?,
            plate: given(&request.plate),
            conveyance: given(&request.conveyance),
        };
        shared.plate.map_or(Ok(()), |plate| number("plate", plate))?;
        check_typed("conveyance", &request.conveyance)?;
        check_count(request.travellers.len())?;
        let (mut crossings, mut stays) = (Vec::new(), Vec::new());
        let mut codes = Codes::new(&self.groups, &self.gate).sharing(&self.reference);
        for (index, decided) in (0_u16..).zip(&request.travellers) {
            let field = field_of(index.into());
            let crossing = self.decided(&shared, index, decided, &mut codes).and_then(|mut crossing| {
                let crossing_id = RecordId::of_request_at(id, index);
                let (i94, entry_warnings) =
                    self.entry(&mut codes, &mut crossing, &decided.admit_until, crossing_id, admitted.at, incomplete)?;
                if incomplete == Incomplete::Refuse && i94.is_some() && shows_a_licence(decided) {
                    return Err(Invalid::new("mrz", NEEDS_A_PASSPORT.into()).into());
                }
                if let Some(field) =
                    missing_for_i94(&crossing).filter(|_| incomplete == Incomplete::Refuse && i94.is_some())
                {
                    return Err(Invalid::new(field, NEEDS_A_PERSON.into()).into());
                }
                warnings
                    .extend(entry_warnings.into_iter().map(|it| warning(&format!("{field}.{}", it.field), it.text)));
                stays.push(i94);
                Ok(crossing)
            });
            crossings.push(crossing.map_err(|error| within(error, &field))?);
        }
        if crossings.is_empty() {
            return Err(Invalid::new("travellers", "is empty: give at least one traveller".into()).into());
        }
        self.writer.may_make(admitted, CROSSINGS, AccessLevel::One, &[])?;
        let has_cases = self.records_cases(admitted, RecordId::of_request(id)).await?;
        let mut decision = LaneDecision {
            crossings: Vec::new(),
            cases: Vec::new(),
            content: self.case_writer.request_digest(request),
        };
        for ((index, crossing), decided) in (0_u16..).zip(crossings).zip(&request.travellers) {
            let case = match has_cases {
                true => Ok(Self::case_of_crossing(id, index, &crossing, decided, stays[usize::from(index)].take())),
                false if given(&decided.admit_until).is_none() => Ok(None),
                false => {
                    Err(Invalid::new("admit_until", format!("needs feature level {}", Feature::Cases.level())).into())
                }
            };
            decision.cases.extend(case.map_err(|error| within(error, &field_of(index.into())))?);
            decision.crossings.push((RecordId::of_request_at(id, index), crossing));
        }
        Box::pin(self.inspector.screen_referrals(admitted, request, decision)).await
    }

    /// Whether the feature level allows cases beside this crossing. Only an up-to-date replica is trusted when it says
    /// that it does not: one that has not caught up shows a level that is too low, and a referral would lose its
    /// inspection.
    async fn records_cases(&self, admitted: &Admitted, crossing: RecordId) -> Result<bool, ApiError> {
        let has_level = |group: &Group| group.machine().level().has(Feature::Cases);
        // An offline port records decisions only after it has checked the feature level.
        if admitted.on_island {
            return Ok(true);
        }
        if !has_level(self.groups.get(GroupId::Directory)?) {
            return Ok(false);
        }
        let routing = self.shards.routing()?;
        let holder = routing.holder(crossing.slot()).ok().map(Share::group);
        let Some(group) = holder.filter(|group| !has_level(group)) else { return Ok(true) };
        // An upgrade raises the directory's level before the group's, so catch up with the group before saying no.
        let (_parked, wait) = (admitted.park(), LANE_WAIT.min(admitted.left()? / 3));
        Ok(Box::pin(group.linearize(wait)).await.is_err() || has_level(group))
    }

    /// Validates and normalises a crossing's class of admission, and returns its I-94 with the warnings about both.
    fn entry(
        &self,
        codes: &mut Codes<'_>,
        crossing: &mut Crossing,
        admit_until: &str,
        id: RecordId,
        at: UnixMillis,
        incomplete: Incomplete,
    ) -> Result<(Option<I94>, Vec<message::Warning>), ApiError> {
        let (until, fault) = (AdmitUntil::read(admit_until)?, self.case_reader.home()?.settle_class(crossing));
        if let Some(fault) = fault.filter(|_| incomplete == Incomplete::Refuse) {
            return Err(fault.error().into());
        }
        // If the class was dropped because the traveller is a citizen, drop its term too.
        let until = until.filter(|_| fault != Some(ClassFault::NotForCitizens));
        let (i94, mut warnings) = self.case_reader.stay_of(codes, id, &*crossing, until, at)?;
        warnings.extend(fault.map(|fault| warning("class_of_admission", fault.warning())));
        Ok((i94, warnings))
    }

    fn has(&self, feature: Feature) -> Result<bool, ApiError> {
        Ok(self.groups.get(GroupId::Directory)?.read(|state| state.level())?.has(feature))
    }

    /// The I-94 or secondary inspection that a crossing opens. It is a consequence of the crossing, so the officer
    /// needs no further permission.
    fn case_of_crossing(
        request: RequestId,
        index: u16,
        crossing: &Crossing,
        decided: &message::Disposition,
        i94: Option<I94>,
    ) -> Option<(RecordId, Case)> {
        let [crossing_id, id] = [index, index + TRAVELLERS_MAX as u16].map(|at| RecordId::of_request_at(request, at));
        let details = if let Some(i94) = i94 {
            Details::I94(i94)
        } else if crossing.is_referred() {
            let (traveller, mut referral) =
                (decided.traveller.clone().unwrap_or_default(), Secondary::new(crossing_id, crossing.clone()));
            referral.redress_number = redress_number(&traveller.redress_number);
            Details::Secondary(referral)
        } else {
            return None;
        };
        let mut case = Case::new(id, crossing.port.clone(), vec![Person::of(crossing)], details);
        case.encounter = Some(crossing.encounter);
        Some((id, case))
    }

    /// Encrypts a decision's crossings, and then its cases, as new records.
    pub async fn decision_records(
        &self,
        decision: &AnnexedDecision,
        owner: &AgencyId,
        at: UnixMillis,
        within: Duration,
    ) -> Result<Vec<(Draft, Option<u64>)>, ApiError> {
        let (records, mut drafts) = (&self.records, Vec::new());
        records.keys().ready_for(CROSSINGS, within).await?;
        for (id, crossing) in &decision.crossings {
            drafts.push((records.crossing_draft_at(at, *id, crossing, owner.clone())?, None));
        }
        for (id, case) in &decision.cases {
            let heading = Heading::new(*id, case, owner.clone());
            records.keys().ready_for(heading.dataset, within).await?;
            drafts.push((records.encrypt_file(heading, &decision.file(*id, case))?, None));
        }
        Ok(drafts)
    }

    /// A crossing that another system recorded, and when it took place. Each such crossing gets its own encounter id.
    pub fn past_crossing(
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
        let shared = SharedDecision {
            request: encounter,
            encounter,
            port: PortId::new(&past.port)?,
            lane: Lane::read(&past.lane, &past.direction, &past.mode)?,
            plate: given(&past.plate),
            conveyance: given(&past.conveyance),
        };
        Ok((at, self.decided(&shared, 0, &past.decided.clone().unwrap_or_default(), codes)?))
    }

    /// One traveller's crossing. It does not depend on the current time, so a retry gives the same result: the
    /// machine-readable zone is read as of the request.
    fn decided(
        &self,
        shared: &SharedDecision<'_>,
        index: u16,
        decided: &message::Disposition,
        codes: &mut Codes<'_>,
    ) -> Result<Crossing, ApiError> {
        let traveller = decided.traveller.clone().unwrap_or_default();
        let presented = lane::traveller(&traveller, shared.request.time(), &self.tables)?.strict()?.presented;
        let (query, document) = (presented.main.query, presented.documents.into_iter().next());
        let mut code =
            |field: &str, table, text: &str| given(text).map(|code| codes.in_force(field, table, code)).transpose();
        let disposition = match Stop::from_code(&decided.disposition) {
            Some(stop) if self.has(Feature::CheckpointStops)? => stop.to_string(),
            Some(_) => {
                let reason = format!("needs feature level {}", Feature::CheckpointStops.level());
                return Err(Invalid::new("disposition", reason).into());
            }
            None => code("disposition", TableName::Dispositions, &decided.disposition)?.unwrap_or_default(),
        };
        let crossing = Crossing {
            encounter: shared.encounter,
            place: index + 1,
            port: shared.port.clone(),
            lane: shared.lane.lane.clone(),
            direction: shared.lane.direction,
            mode: shared.lane.mode,
            name: query.name,
            birth_date: query.birth_date,
            nationality: query.nationality,
            document: document.map(|shown| DocumentUsed {
                number: shown.number,
                kind: shown.kind.map(licence::stored_kind),
                country: shown.country,
            }),
            plate: shared.plate.map(str::to_string),
            conveyance: shared.conveyance.map(str::to_string),
            disposition,
            class_of_admission: code("class_of_admission", TableName::ClassesOfAdmission, &decided.class_of_admission)?,
            referral: code("referral", TableName::Referrals, &decided.referral)?,
            comment: given(&decided.comment).map(str::to_string),
        };
        crossing.validate()?;
        Ok(crossing)
    }
}

/// Whether a traveller was identified by the barcode of an ordinary licence, which is not a travel document.
fn shows_a_licence(decided: &message::Disposition) -> bool {
    decided.traveller.as_ref().is_some_and(|it| licence::is_barcode(&it.mrz) && !licence::is_enhanced_barcode(&it.mrz))
}

/// The crossings that change the advice at the traveller's next lane.
fn raising_a_flag(decision: &LaneDecision) -> Vec<RecordId> {
    let flagging = decision
        .crossings
        .iter()
        .filter(|(_, it)| matches!(it.decided(), Disposition::Referred | Disposition::Refused));
    flagging.map(|(id, _)| *id).collect()
}

/// The crossings that end an earlier stay: a departure, or an admission with a new I-94.
fn ending_a_stay(decision: &LaneDecision) -> Vec<(RecordId, Crossing)> {
    let has_i94 = |id: RecordId| {
        decision.cases.iter().any(|(_, case)| matches!(&case.details, Details::I94(it) if it.crossing == Some(id)))
    };
    decision
        .crossings
        .iter()
        .filter(|(id, it)| it.decided() == Disposition::Departed || has_i94(*id))
        .cloned()
        .collect()
}

fn response(decision: &LaneDecision, warnings: Vec<message::Warning>) -> message::DisposeResponse {
    let mut response = message::DisposeResponse { warnings, ..Default::default() };
    for (index, (crossing, _)) in decision.crossings.iter().enumerate() {
        response.crossings.push(crossing.to_string());
        for (id, case) in &decision.cases {
            let until = match &case.details {
                Details::Secondary(referral) if referral.crossing_id == *crossing => None,
                Details::I94(i94) if i94.crossing == Some(*crossing) => i94.until,
                _ => continue,
            };
            response.cases.push(message::OpenedCase {
                traveller: index as u32 + 1,
                kind: case.details.kind().to_string(),
                id: id.to_string(),
                number: case.number.clone(),
                admit_until: until.map(|until| until.to_string()).unwrap_or_default(),
            });
        }
    }
    response
}
