//! Lists the travellers waiting in secondary, from the groups that this node can reach. An offline port (an island)
//! cannot know of revoked access, so the list holds only what the port's own lanes saw and entered, and only for the
//! agency that referred.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use access::{Act, Object};
use futures_util::future::{join, join_all};
use model::access::labels::Labels;
use model::audit::beside::Beside;
use model::audit::event::EventPayload;
use model::base::ids::RecordId;
use model::base::limits::{PAGE_BYTES_MAX, PAGE_MAX};
use model::cluster::island::decides_referral;
use model::identity::ssn;
use model::records::case::secondary::Secondary;
use model::records::case::{Annex, Case, CaseFile, CaseKey, Details, MatchVerdict};
use model::records::crossing::{Crossing, DocumentUsed};
use model::records::record::{AccessLevel, RecordKind, Stamp, StoredRecord};
use prost::Message;
use proto::v1 as message;

use crate::audit::Unreleased;
use crate::gate::Admitted;
use crate::records::DATASET;
use crate::records::lane_queries::{OpenReferrals, bytes_max};
use crate::runtime::error::ApiError;
use crate::services::documents::IssuerRecords;
use crate::services::offline::PendingKey;
use crate::services::primary::crossings::crossing_record;
use crate::services::primary::{PrimaryService, REFERRALS};
use crate::services::reading::audit_reference;
use crate::services::requests::shown::Fetched;
use crate::services::shards::reach::{LANE_WAIT, Reach};
use crate::services::writing::handlers::Reply;

/// The partners without a complete answer, as `NAME: STATUS`.
pub fn unchecked_partners(annex: &Annex) -> Vec<String> {
    annex.unchecked.iter().flatten().map(|(partner, status)| format!("{partner}: {status}")).collect()
}

/// The most referrals that are looked at, newest first. The limit applies separately to pending and to stored ones.
const SCANNED_MAX: usize = 5_000;
/// The referrals whose pending decisions and documents are read in parallel.
const READ_TOGETHER: usize = 64;

struct Referred {
    id: RecordId,
    created: Stamp,
    case: Case,
    annex: Annex,
    /// None while the referral awaits delivery to its records group.
    stored: Option<StoredRecord>,
}

impl PrimaryService {
    pub(super) async fn list_referrals(
        &self,
        admitted: &Admitted,
        _: message::ReferralsRequest,
    ) -> Reply<message::ReferralsResponse> {
        let (caller, level) = (&admitted.caller, AccessLevel::One);
        let (labels, creator) = (Labels::new(DATASET, &caller.agency, level, &[], &caller.user), caller.user.clone());
        self.gate.may(
            admitted,
            Act::Read,
            Object { labels, level, creator, enhanced_document: false, owner_approves: false },
        )?;
        let (known, more) = self.known_referrals(admitted).await?;
        let (reach, mut fetched) = (self.shards.reach(admitted, LANE_WAIT * 3)?, Fetched::new());
        let mut body = message::ReferralsResponse { more, offline: admitted.on_island, ..Default::default() };
        let (mut results, mut decisions, mut bytes) = (Vec::new(), BTreeSet::new(), 0);
        let mut quoted = Vec::new();
        let undecided = Vec::from_iter(known.iter().filter_map(|referred| match &referred.case.details {
            Details::Secondary(referral @ Secondary { outcome: None, .. }) => Some((referred, referral)),
            _ => None,
        }));
        'page: for part in undecided.chunks(READ_TOGETHER) {
            admitted.left()?;
            let mut reads = Vec::new();
            for &(referred, referral) in part {
                let ending = self.final_decisions(admitted, &reach, referred, &referral.crossing);
                reads.push(join(ending, self.open_referral(admitted, &reach, referred, referral)));
            }
            let answers = join_all(reads).await;
            for (&(referred, _), (ending, mut row)) in part.iter().zip(answers) {
                let (ending, is_incomplete) = ending?;
                body.more |= is_incomplete;
                // Each decision ends one referral, even among namesakes.
                if ending.into_iter().any(|id| decisions.insert(id)) {
                    continue;
                }
                if results.len() == PAGE_MAX || bytes > PAGE_BYTES_MAX {
                    body.more = true;
                    break 'page;
                }
                for found in
                    referred.case.matches.iter().filter(|it| it.hit.is_some() && it.verdict != MatchVerdict::Rejected)
                {
                    let instructions = self.case_reader.instructions_for(admitted, found)?;
                    quoted.extend((!instructions.is_empty()).then_some(found.lookout));
                    row.instructions.extend(instructions);
                }
                fetched.insert(referred.id, referred.stored.clone());
                bytes += row.encoded_len();
                results.push(audit_reference(referred.id, 0));
                body.referrals.push(row);
            }
        }
        let payload = EventPayload { results, beside: Beside::of(quoted, Vec::new()), ..admitted.payload() };
        self.requests
            .release_with(admitted, Unreleased::new(body, None, admitted.event(REFERRALS.kind), payload), &fetched)
            .await
    }

    /// The port's pending and open cases, oldest first, and whether some may be missing.
    async fn known_referrals(&self, admitted: &Admitted) -> Result<(Vec<Referred>, bool), ApiError> {
        let (port, agency, mut known) = (&admitted.caller.port, &admitted.caller.agency, BTreeMap::new());
        let token = self.records.case_token(&CaseKey::list(RecordKind::Secondary, Some(port), true));
        let (reach, mut calls, mut stored) = (self.shards.reach(admitted, LANE_WAIT)?, Vec::new(), Vec::new());
        for share in reach.routing.shares() {
            let query = OpenReferrals { token, limit: SCANNED_MAX, bytes: bytes_max(share.group()) };
            calls.push(reach.query(share, query));
        }
        let pending =
            self.pending.pending_decisions(admitted, &reach, PendingKey::Port { port, refers: true }, SCANNED_MAX);
        let (pending, answers) = join(pending, join_all(calls)).await;
        let (pending, mut more) = pending?;
        for answer in answers {
            let (records, is_incomplete) =
                if reach.is_sharded() { answer.unwrap_or((Vec::new(), true)) } else { answer? };
            stored.extend(records);
            more |= is_incomplete;
        }
        more |= pending.len().max(stored.len()) >= SCANNED_MAX || reach.routing.whole().is_err();
        stored.sort_by_key(|record: &StoredRecord| Reverse(record.header.created.at));
        for pending in pending.into_iter().filter(|it| it.header.agency == agency.as_str()) {
            for (id, case) in &pending.decision.cases {
                let (id, CaseFile { case, annex, .. }) = (*id, pending.decision.file(*id, case));
                known.insert(id, Referred { id, created: pending.decided.clone(), case, annex, stored: None });
            }
        }
        for record in stored.into_iter().take(SCANNED_MAX) {
            if (&record.header.owner, record.header.level) == (agency, AccessLevel::One) {
                let (id, created) = (record.header.id, record.header.created.clone());
                let CaseFile { case, annex, .. } = self.records.decrypt_as(&record)?;
                known.insert(id, Referred { id, created, case, annex, stored: Some(record) });
            }
        }
        let mut known = Vec::from_iter(known.into_values());
        known.sort_by_key(|it| it.created.at);
        Ok((known, more))
    }

    /// The pending crossings that would end a referral, and whether some may be missing.
    async fn final_decisions(
        &self,
        admitted: &Admitted,
        reach: &Reach,
        referred: &Referred,
        referral: &Crossing,
    ) -> Result<(Vec<RecordId>, bool), ApiError> {
        let key = PendingKey::Encounter(referral.encounter);
        let (all, is_incomplete) = self.pending.pending_decisions(admitted, reach, key, PAGE_MAX).await?;
        let later = all
            .into_iter()
            .filter(|it| it.decided.at >= referred.created.at && it.header.agency == admitted.caller.agency.as_str());
        let crossings = later.flat_map(|it| it.decision.decision.crossings);
        Ok((
            crossings.filter(|(_, crossing)| decides_referral(crossing, referral)).map(|(id, _)| id).collect(),
            is_incomplete,
        ))
    }

    async fn open_referral(
        &self,
        admitted: &Admitted,
        reach: &Reach,
        referred: &Referred,
        referral: &Secondary,
    ) -> message::OpenReferral {
        let mut crossing = referral.crossing.clone().without_enhanced_document();
        if let Some(DocumentUsed { number, .. }) = &crossing.document
            && (ssn::guarded(number) != *number
                || self.inspector.rounds.is_enhanced_within(reach, &IssuerRecords::new(), number).await.unwrap_or(true))
        {
            crossing.document = None;
        }
        let (kind, country) = crossing.document.clone().map(|it| (it.kind, it.country)).unwrap_or_default();
        let crossing = crossing_record(referral.crossing_id, &referred.created, crossing);
        let traveller = message::Traveller {
            mrz: String::new(),
            name: crossing.name.clone(),
            birth_date: crossing.birth_date.clone(),
            nationality: crossing.nationality.clone(),
            document: crossing.document.clone(),
            document_kind: kind.unwrap_or_default(),
            document_country: country.unwrap_or_default(),
            redress_number: referral.redress_number.clone(),
        };
        message::OpenReferral {
            id: referred.id.to_string(),
            number: referred.case.number.clone(),
            crossing: Some(crossing),
            traveller: Some(traveller),
            reason: referral.reason.clone(),
            safety: referral.safety.clone(),
            screening_incomplete: referral.screening_incomplete,
            pending: referred.stored.is_none(),
            waiting_seconds: admitted.at.since(referred.created.at) / 1_000,
            instructions: Vec::new(),
            unchecked_partners: unchecked_partners(&referred.annex),
        }
    }
}
