//! Inspect: checks everything presented at a lane in one call, and advises whether to refer. Like a single query it
//! costs one round to the groups and one audit event, which is also its row in the primary query history (F19.4, F28).

use std::sync::Arc;

use crate::screening::question::Rules;
use futures_util::future::join;
use model::audit::beside::Beside;
use model::audit::event::{EventHeader, EventPayload, Term};
use model::base::date::BirthDate;
use model::base::ids::{GroupId, Purpose};
use model::cluster::feature::Feature;
use model::cluster::island::DEFERRED;
use model::records::crossing::Direction;
use model::records::travel_document::ShownDocument;
use model::screening::primary::of_document;
use model::screening::screen::Hit;
use proto::v1 as message;
use raft::groups::Groups;
use search::entity::Alternatives;
use search::presented::Presented;

use crate::audit::{Released, Unreleased};
use crate::gate::{Admitted, Gate, PRIMARY};
use crate::records::notices::Notices;
use crate::records::store::RecordStore;
use crate::records::{Records, notices};
use crate::runtime::env::Work;
use crate::runtime::error::ApiError;
use crate::services::audit_events::visibility::AuditRedactor;
use crate::services::cases::write::CaseWriter;
use crate::services::crossings::CrossingReader;
use crate::services::documents::{DocumentLookup, Earlier, LocalDocuments, is_reported};
use crate::services::manifests::ManifestReader;
use crate::services::manifests::lane::Announced;
use crate::services::monitoring::Metrics;
use crate::services::offline::OfflineDecisions;
use crate::services::partners::consult::Consultations;
use crate::services::pointers::Pointers;
use crate::services::primary::INSPECT;
use crate::services::primary::advice::RecentAdvice;
use crate::services::primary::against::RecentParties;
use crate::services::primary::answer::{
    Answer, HISTORY_CHECK, ISSUER_CHECK, ISSUER_UNCHECKED, LookedUp, MISSING, WITH_ENHANCED, answer_of,
};
use crate::services::primary::evidence::{Evidence, evidence_flags};
use crate::services::primary::history::{Histories, Round};
use crate::services::primary::lane::{Lane, Party, check_count, check_device};
use crate::services::primary::recall::RecentExaminations;
use crate::services::requests::Requests;
use crate::services::requests::shown::Fetched;
use crate::services::search::bands::only_possible;
use crate::services::search::input::{Freshness, QueryInput};
use crate::services::search::messages::results;
use crate::services::search::{GroupResults, Searcher};
use crate::services::shards::Shards;
use crate::services::shards::reach::{LANE_WAIT, Reach};
use crate::services::stays::Occasion;
use crate::services::trust::TrustCache;

/// Screens a party at the lane.
#[derive(Clone)]
pub struct Inspector {
    pub(crate) gate: Arc<Gate>,
    pub(crate) groups: Groups,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) metrics: Arc<Metrics>,
    pub(crate) tables: Arc<search::Tables>,
    pub(crate) notices: Notices,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) documents: Arc<DocumentLookup>,
    pub(crate) consultations: Arc<Consultations>,
    pub(crate) searcher: Arc<Searcher>,
    pub(crate) crossings: Arc<CrossingReader>,
    pub(crate) redactor: Arc<AuditRedactor>,
    pub(crate) case_writer: Arc<CaseWriter>,
    pub(crate) manifests: Arc<ManifestReader>,
    pub stays: Arc<crate::services::stays::StayReader>,
    pub(crate) pending: Arc<OfflineDecisions>,
    pub advice: Arc<RecentAdvice>,
    pub(crate) parties: Arc<RecentParties>,
    pub(crate) examinations: Arc<RecentExaminations>,
    pub(crate) trust: Arc<TrustCache>,
    pub(crate) work: Work,
    pub(crate) pointers: Arc<Pointers>,
}

/// What the groups returned for a party.
pub(super) struct Searched {
    /// Its hits have been charged to the officer's quota.
    answered: GroupResults,
    round: Round,
    histories: Histories,
    /// One for each traveller.
    manifests: Vec<Announced>,
}

/// What is known about each member of a party, and the records behind it.
struct Findings {
    members: Vec<LookedUp>,
    fetched: Fetched,
    reach: Reach,
    /// Whether some crossings or stays were not read.
    lacks_history: bool,
}

impl Inspector {
    pub async fn inspect(
        &self,
        admitted: &Admitted,
        request: message::InspectRequest,
    ) -> Result<Released<message::InspectResponse>, ApiError> {
        let (lane, party) = self.read_party(admitted, &request)?;
        let rules = self.searcher.rules(Purpose::new(PRIMARY)?)?;
        let searched = self.search_party(admitted, &party, &rules, (&lane, &request.conveyance)).await?;
        self.conclude(admitted, (request, lane.direction), (&party, &rules), (searched, Vec::new())).await
    }

    /// Steps 3 to 5. An examination gives what it found about each traveller's chip and seals.
    pub(super) async fn conclude(
        &self,
        admitted: &Admitted,
        (request, direction): (message::InspectRequest, Direction),
        (party, rules): (&Party, &Rules),
        (searched, evidence): (Searched, Vec<Evidence>),
    ) -> Result<Released<message::InspectResponse>, ApiError> {
        self.remember_party(admitted.request, &request);
        let GroupResults { hits, positions, age, .. } = &searched.answered;
        let as_of = self.searcher.as_of(admitted, positions, *age);
        let notices = hits.iter().flat_map(|hits| notices::requested(admitted, hits, true)).collect();
        let overridden = hits.iter().flatten().filter(|hit| hit.overridden.is_some()).count();
        let mut payload = search_event(admitted, rules, &searched);

        let findings = self.look_up_documents(admitted, (party, direction), searched, evidence).await;
        let header = self.record_findings(admitted, &findings, &mut payload);
        let released = self.release_verdict(admitted, request, (party, findings), (as_of, header, payload)).await?;
        self.metrics.overridden(overridden);
        self.notices.send(&admitted.caller.user, notices);
        Ok(released)
    }

    /// Step 1: checks the request, and reads what each member presented.
    pub(super) fn read_party(
        &self,
        admitted: &Admitted,
        request: &message::InspectRequest,
    ) -> Result<(Lane, Party), ApiError> {
        let lane = Lane::read(&request.lane, &request.direction, &request.mode)?;
        check_device(&request.device)?;
        check_count(request.travellers.len())?;
        let party = Party::read(request, admitted.at, &self.tables)?;
        Ok((lane, party))
    }

    /// Step 2: searches lookouts, history and manifests in one round.
    pub(super) async fn search_party(
        &self,
        admitted: &Admitted,
        party: &Party,
        rules: &Rules,
        (lane, conveyance): (&Lane, &str),
    ) -> Result<Searched, ApiError> {
        self.searcher.require_current_lists(admitted)?;
        let journey = (lane.mode, conveyance);
        let queries = party.all().map(|member| member.question(admitted.at, rules, &admitted.visibility, &self.tables));
        let queries = Arc::new(queries.map(|query| query.with_possible().on_primary().auditing_denied()).collect());
        let reach = self.shards.reach(admitted, LANE_WAIT)?;
        let (is_sharded, fresh, mut parked) = (reach.is_sharded(), reach.fresh.clone(), None);
        let search = async {
            let answered = self.searcher.search_knowing(admitted, &queries, Freshness::Local, fresh.as_ref()).await;
            parked = is_sharded.then(|| admitted.park());
            answered
        };
        let history = Box::pin(self.party_history_with(admitted, reach, (party, true), &party.visas));
        let (answered, (mut round, mut histories)) = join(Box::pin(search), history).await;
        // Slots moved during the read, so ask their new group. Otherwise a referral or an overstay could be missed.
        if answered.is_ok() && histories.has_gap() && !Arc::ptr_eq(&round.reach.routing, &self.shards.routing()?) {
            let reach = self.shards.reach(admitted, LANE_WAIT)?;
            (round, histories) = Box::pin(self.party_history_with(admitted, reach, (party, true), &party.visas)).await;
        }
        drop(parked);
        let mut manifests = Vec::new();
        for (member, entries) in party.travellers.iter().zip(&round.manifests) {
            let traveller = (&member.presented, entries.as_ref());
            manifests.push(self.manifests.match_manifest(admitted, traveller, journey, &mut histories.missing));
        }
        let mut answered = answered?;
        answered.hits = self.charged_together(admitted, answered.hits)?;
        Ok(Searched { answered, round, histories, manifests })
    }

    /// Step 3: adds the status of each member's document, visa and stays to their hits, crossings and manifest entry.
    async fn look_up_documents(
        &self,
        admitted: &Admitted,
        (party, direction): (&Party, Direction),
        searched: Searched,
        evidence: Vec<Evidence>,
    ) -> Findings {
        let Searched { answered, round, histories, manifests } = searched;
        // An island shows no crossings, even from a whole replica.
        let mut lacks_history = admitted.on_island || histories.has_gap();
        let (mut members, mut fetched) = (Vec::new(), Fetched::new());
        for ((member, hits), crossings) in party.all().zip(answered.hits).zip(histories.crossings) {
            // A failure is reported as unchecked, and keeps the hits.
            let standing = self.document_status(admitted, &round, &member.presented, &[]).unwrap_or_else(|error| {
                tracing::debug!(code = error.code(), "cannot read a document's status");
                None
            });
            fetched.extend(crossings.iter().flatten().map(|seen| (seen.header.id, Some(seen.stored.clone()))));
            members.push(LookedUp { hits, standing, crossings, ..LookedUp::default() });
        }
        for (member, Announced { found, meetings, records }) in members.iter_mut().zip(manifests) {
            (member.manifest, member.meetings) = (found, meetings);
            fetched.extend(records.into_iter().map(|record| (record.header.id, Some(record))));
        }
        members.iter_mut().zip(evidence).for_each(|(member, evidence)| member.evidence = evidence);
        let occasion = Occasion { encounter: admitted.request, direction };
        let stays = self.party_stays(admitted, &round, (party, &members), occasion).await;
        for (member, found) in members.iter_mut().zip(stays) {
            lacks_history |= found.has_failed;
            fetched.extend(member.evidence.add_stay(found).into_iter().map(|record| (record.header.id, Some(record))));
        }
        fetched.extend(round.documents.into_records().map(|record| (record.header.id, Some(record))));
        Findings { members, fetched, reach: round.reach, lacks_history }
    }

    /// Step 4: completes the audit event with what the officer will see, and with the checks that must be repeated.
    fn record_findings(&self, admitted: &Admitted, findings: &Findings, payload: &mut EventPayload) -> EventHeader {
        let members = &findings.members;
        payload.beside = Beside::of(members.iter().flat_map(LookedUp::shown_ids).collect(), Vec::new());
        payload.inspected = Some(LookedUp::all_kept(members));
        let mut header = admitted.event(INSPECT.kind);
        let lacks_issuer = members.iter().filter_map(|it| it.standing.as_ref()).any(|it| it.state == ISSUER_UNCHECKED);
        let lacks_history = findings.lacks_history && self.rechecks_history();
        for check in
            [lacks_issuer.then_some(ISSUER_CHECK), lacks_history.then_some(HISTORY_CHECK)].into_iter().flatten()
        {
            let sees_enhanced = self.crossings.sees_enhanced_documents(admitted);
            let scope = if sees_enhanced { WITH_ENHANCED } else { "without-enhanced" };
            payload.terms.push(Term { field: check.into(), value: scope.into() });
            header.code = Some(DEFERRED.into());
        }
        header
    }

    /// Whether every node can repeat the check of crossings and stays, and knows who may read its results.
    pub fn rechecks_history(&self) -> bool {
        self.groups
            .get(GroupId::Directory)
            .is_ok_and(|directory| directory.machine().level().has(Feature::HistoryRechecks))
    }

    /// Step 5: decides with the flags of cases and partners, and releases the answer once it is audited.
    async fn release_verdict(
        &self,
        admitted: &Admitted,
        message::InspectRequest { travellers, plate, .. }: message::InspectRequest,
        (party, Findings { members, fetched, reach, .. }): (&Party, Findings),
        (mut as_of, header, mut payload): (message::AsOf, EventHeader, EventPayload),
    ) -> Result<Released<message::InspectResponse>, ApiError> {
        let mut flags = self.party_flags(admitted, &reach, (party, &members)).await;
        flags.raised.extend(evidence_flags(&members));
        let for_partners = message::AskPartnersRequest { travellers, plate, ..Default::default() };
        let chip_zones = Vec::from_iter(party.also_shown.iter().map(|it| it.chip_zone.clone()));
        let asked = (&for_partners, chip_zones.as_slice());
        flags.extend(Box::pin(self.consultations.partner_flags(admitted, asked, INSPECT.kind)).await);
        let instructions = self.searcher.instructions(members.iter().flat_map(|member| &member.hits));
        let is_partial = payload.partial.is_some();
        let Answer { body, terms, local, .. } =
            answer_of(admitted.request, (party, members), (&flags, &instructions), is_partial, &payload);
        payload.terms.extend(terms);
        self.consultations.offer_follow(admitted, &mut as_of, (for_partners, chip_zones), (&local, &flags));
        if let Some(verdict) = &body.verdict {
            self.advice.remember(admitted.request, verdict, body.travellers.iter().flat_map(|it| &it.verdict));
        }
        self.requests.release_with(admitted, Unreleased::new(body, Some(as_of), header, payload), &fetched).await
    }

    /// Each query's hits as the officer may see them. One answer shows them, so they are charged together.
    fn charged_together(&self, admitted: &Admitted, hits: Vec<Vec<Hit>>) -> Result<Vec<Vec<Hit>>, ApiError> {
        let counts: Vec<usize> = hits.iter().map(Vec::len).collect();
        let mut charged = self.requests.charge_hits(admitted, hits.into_iter().flatten().collect())?.into_iter();
        Ok(counts.into_iter().map(|count| charged.by_ref().take(count).collect()).collect())
    }

    /// The status of one query's document as a lane would see it, and its records. None in the same cases as for a
    /// lane, and also if the issuer's record is unreachable, because only a lane rechecks that later. The worst of
    /// several counts.
    pub(crate) async fn standing_for_query(
        &self,
        admitted: &Admitted,
        input: &QueryInput,
        read: &[LocalDocuments],
    ) -> Result<(Option<message::DocumentStanding>, Fetched), ApiError> {
        let round = self.fetch_round(admitted, self.shards.reach(admitted, LANE_WAIT)?, input.by_document()).await;
        let each = input.by_document().into_iter().map(|presented| {
            let standing = self.document_status(admitted, &round, presented, read).ok().flatten();
            let mut standing = standing.filter(|it| it.state != ISSUER_UNCHECKED)?;
            if standing.holder_differs && !is_reported(&standing) {
                standing.holder_differs = !self.may_hold(admitted, &round, presented, &input.alternatives);
            }
            Some(standing)
        });
        let mildness = |standing: &Option<message::DocumentStanding>| match standing {
            Some(it) if !of_document(1, &it.state, it.holder_differs).is_empty() => 0,
            None => 1,
            Some(_) => 2,
        };
        let standing = each.min_by_key(mildness).flatten();
        Ok((standing, round.documents.into_records().map(|record| (record.header.id, Some(record))).collect()))
    }

    /// Whether one of an entity's names and one of its dates fit the holder of a document. False for any other query.
    fn may_hold(&self, admitted: &Admitted, round: &Round, presented: &Presented, entity: &Alternatives) -> bool {
        let Some(shown) = presented.documents.first() else { return false };
        let Ok(known) = self.documents.known_documents(&shown.number, Some(admitted), &round.documents) else {
            return false;
        };
        let fits = |holder: Option<&String>, birth_date| {
            let shown = ShownDocument { holder: holder.cloned(), birth_date, ..shown.clone() };
            self.documents.standing_for(admitted, &shown, &known).is_ok_and(|standing| !standing.holder_differs)
        };
        let Alternatives { names, birth_dates, .. } = entity;
        let exact = |date: &BirthDate| (!date.circa && date.to.is_none()).then_some(date.from);
        (names.len() > 1 || birth_dates.len() > 1)
            && (names.is_empty() || names.iter().any(|name| fits(Some(name), None)))
            && (birth_dates.is_empty() || birth_dates.iter().any(|date| fits(None, exact(date))))
    }

    /// None if no document was presented, or if a reader error may conceal one that is reported. `read` has the
    /// documents that the request has already found unreported.
    pub(super) fn document_status(
        &self,
        admitted: &Admitted,
        round: &Round,
        presented: &Presented,
        read: &[LocalDocuments],
    ) -> Result<Option<message::DocumentStanding>, ApiError> {
        let Some((shown, others)) = presented.documents.split_first() else { return Ok(None) };
        let earlier = Earlier { fresh: round.reach.fresh.as_ref(), read };
        let known = self.documents.known_documents_after(&shown.number, Some(admitted), &round.documents, earlier)?;
        let known = if round.reach.may_defer { known } else { known.strict() };
        let mut standing = self.documents.standing_for(admitted, shown, &known)?;
        if is_reported(&standing) {
            return Ok(Some(standing));
        }
        let are_unreported = others.iter().all(|other| read.iter().any(|it| it.number == other.number));
        if !are_unreported && let Some(reported) = self.documents.first_reported(admitted, others)? {
            return Ok(Some(reported));
        }
        // A finding stands even if another group is missing.
        if known.unchecked.is_some() && of_document(0, &standing.state, standing.holder_differs).is_empty() {
            standing = message::DocumentStanding { state: ISSUER_UNCHECKED.into(), ..Default::default() };
        }
        Ok(self.documents.first_reported(admitted, &presented.doubtful_documents)?.is_none().then_some(standing))
    }
}

/// What the audit event keeps of the search.
fn search_event(admitted: &Admitted, rules: &Rules, Searched { answered, histories, .. }: &Searched) -> EventPayload {
    let mut payload = EventPayload {
        results: answered.hits.iter().flat_map(|hits| results(hits)).collect(),
        as_of: answered.positions.clone(),
        policies: Some(rules.policies.version),
        list_size: rules.list_size.map(|size| size.0),
        possible: only_possible(answered.hits.iter().flatten()),
        more_possible: answered.more_possible.clone(),
        denied: answered.denied.clone(),
        shortened: answered.shortened.clone(),
        partial: answered.partial.then_some(true),
        ..admitted.payload()
    };
    payload.terms.extend(histories.missing.iter().map(|value| Term { field: MISSING.into(), value: value.clone() }));
    payload
}
