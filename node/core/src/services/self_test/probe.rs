//! Presents one record to the code that serves lanes: the reading of the request, the search, the filter and the verdict.
//! It leaves out admission, history, notices and the audit event, so nothing is recorded or shown to anybody.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::time::Duration;

use model::audit::event::EventPayload;
use model::base::ids::{GroupId, RecordId, RequestId};
use model::base::time::UnixMillis;
use model::records::lookout::Lookout;
use model::records::record::{RecordKind, RecordState, StoredRecord};
use model::records::travel_document::{DocumentStatus, TravelDocument, key_of};
use model::screening::policy::Policies;
use model::screening::primary::{Advice, Cause, shorten_both};
use model::screening::screen::Hit;
use raft::routing::{Routing, Share};
use tokio::time::Instant;

use super::SelfTest;
use super::cases::{self, Case};
use super::finding::Finding;
use crate::records::lane_queries::is_active_document;
use crate::records::local_copy;
use crate::runtime::error::ApiError;
use crate::screening::query::{Rules, ScreeningQuery};
use crate::screening::replica::{Replica, ask_together};
use crate::services::documents::is_reported;
use crate::services::primary::answer::{LookedUp, answer_of};
use crate::services::primary::checks::report::Report;
use crate::services::primary::lane::Party;
use crate::services::verdict::Instructions;

/// The time limit of one search.
const SEARCH_MAX: Duration = Duration::from_secs(4);

/// Which of a lookout's names are presented.
#[derive(Clone, Copy)]
pub(super) enum Names {
    All,
    /// One name, rotating with each pass.
    InTurn(usize),
}

/// The result for a record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Tested {
    /// It is gone, or lanes are not meant to find it.
    Skipped,
    Lookout(Option<Finding>),
    Document(Option<Finding>),
}

impl Tested {
    pub fn finding(self) -> Option<Finding> {
        match self {
            Self::Skipped => None,
            Self::Lookout(finding) | Self::Document(finding) => finding,
        }
    }
}

/// Why a test has no result.
enum Interrupted {
    /// The node is catching up or moving data. The test is repeated later.
    Busy,
    Failed(ApiError),
}

impl From<ApiError> for Interrupted {
    fn from(error: ApiError) -> Self {
        Self::Failed(error)
    }
}

/// A lane at this node, for one step of the self-test.
pub(super) struct Lane<'a> {
    test: &'a SelfTest,
    pub routing: Arc<Routing>,
    groups: Vec<(Replica, Share)>,
    pub rules: Rules,
    at: UnixMillis,
}

impl<'a> Lane<'a> {
    /// None while the node lacks a slot or an index.
    pub fn open(test: &'a SelfTest) -> Option<Self> {
        let routing = test.groups.routing().ok().filter(|routing| routing.whole().is_ok())?;
        let with_replica = |share: &Share| Some((test.replicas.get(share.id()).ok()?, share.clone()));
        let groups: Vec<_> = routing.shares().map(with_replica).collect::<Option<_>>()?;
        let (rules, at) = (test.rules().ok()?, test.groups.router().clock().now());
        groups.iter().all(|(replica, _)| replica.answers()).then_some(Self { test, routing, groups, rules, at })
    }

    /// Tests the current version of a record, and says which group has it. None if the test must be retried later.
    pub fn test_id(&self, id: RecordId, names: Names) -> Option<(Tested, GroupId)> {
        let group = self.routing.holder(id.slot()).ok()?.id();
        let tested = self.read(id)?.map_or(Some(Tested::Skipped), |record| self.test(&record, names))?;
        Some((tested, group))
    }

    /// Tests a version that was just read. None if the node is busy or the record changed, so the test must be retried
    /// later.
    pub fn test(&self, record: &StoredRecord, names: Names) -> Option<Tested> {
        let tested = self.test_once(record, names)?;
        if !tested.finding().is_some_and(Finding::is_retested) {
            return Some(tested);
        }
        // The record may have changed or moved during the search, so a failure must repeat with nothing changed.
        let is_unchanged = || {
            self.read(record.header.id).flatten().is_some_and(|now| now.header == record.header)
                && self.test.groups.routing().is_ok_and(|now| Arc::ptr_eq(&now, &self.routing))
                && self.groups.iter().all(|(replica, share)| replica.answers() && share.is_unchanged())
        };
        is_unchanged().then(|| self.test_once(record, names))?.filter(|_| is_unchanged())
    }

    fn read(&self, id: RecordId) -> Option<Option<StoredRecord>> {
        local_copy::record(self.routing.holder(id.slot()).ok()?, id).ok()
    }

    fn test_once(&self, record: &StoredRecord, names: Names) -> Option<Tested> {
        let header = &record.header;
        let is_lookout = header.kind == RecordKind::Lookout
            && header.state == RecordState::Active
            && header.life.presence(self.at).on_primary;
        let run = || match is_lookout {
            true => {
                Ok(Tested::Lookout(self.test_lookout(record, &self.test.records.decrypt_lookout(record)?, names)?))
            }
            false if is_active_document(record) => self.test_document(record, &self.test.records.decrypt_as(record)?),
            false => Ok(Tested::Skipped),
        };
        let panicked = |_| Err(ApiError::Internal("a search panicked".into()).into());
        match catch_unwind(AssertUnwindSafe(run)).unwrap_or_else(panicked) {
            Ok(tested) => Some(tested),
            Err(Interrupted::Busy) => None,
            Err(Interrupted::Failed(error)) => {
                // Log only the error's code, because its text may name the record.
                tracing::debug!(code = error.code(), "the self-test could not test a record");
                let untested = Some(Finding::Untested);
                Some(if is_lookout { Tested::Lookout(untested) } else { Tested::Document(untested) })
            }
        }
    }

    fn test_lookout(
        &self,
        record: &StoredRecord,
        lookout: &Lookout,
        names: Names,
    ) -> Result<Option<Finding>, Interrupted> {
        let (mut by_name, mut results) = (cases::of_names(lookout), Vec::new());
        if let Names::InTurn(turn) = names {
            let first = turn.checked_rem(by_name.len()).unwrap_or(0);
            by_name.rotate_left(first);
        }
        for case in &by_name {
            let result = self.present(record, lookout, case)?;
            // An alias may be too vague to match and still be worth listing, so only a miss is reported for it.
            if !case.is_alias || result.is_none_or(Finding::is_fault) {
                results.push(result);
            }
            if matches!(names, Names::InTurn(_)) && results.iter().any(|it| *it != Some(Finding::Unmatchable)) {
                break;
            }
        }
        for case in &cases::of_numbers(lookout) {
            results.push(self.present(record, lookout, case)?);
        }
        // Imported lists have many numbers that cannot be presented at a lane. That matters only if no other identifier
        // finds the lookout.
        results.retain(|result| *result != Some(Finding::Unmatchable));
        Ok(results.into_iter().max().unwrap_or(Some(Finding::Unmatchable)))
    }

    /// Presents one identifier. If the lane has no hit, the record is scored directly, to tell why.
    fn present(&self, record: &StoredRecord, lookout: &Lookout, case: &Case) -> Result<Option<Finding>, Interrupted> {
        let SelfTest { tables, visibility, .. } = self.test;
        let Ok(party) = Party::read(&case.request, self.at, tables) else { return Ok(Some(Finding::Unmatchable)) };
        let Some(input) = party.all().next() else { return Ok(Some(Finding::Unmatchable)) };
        let query =
            |rules| input.screening_query(self.at, rules, visibility, tables).with_possible().on_primary().unmeasured();
        let (id, cause) = (record.header.id, Cause::of(lookout.action, false));
        let holding_group =
            self.groups.iter().find(|(_, share)| share.slots().contains(id.slot())).ok_or(Interrupted::Busy)?;

        let (mut hits, is_shortened) = self.search(holding_group, query(&self.rules))?;
        if is_shortened && hits.iter().all(|hit| hit.id != id) {
            // The lookout is one of many namesakes, and the lane shows others with the same advice.
            if hits.iter().any(|hit| !hit.is_possible() && hit.overridden.is_none() && hit.action == lookout.action) {
                return Ok(None);
            }
            hits = self.search(holding_group, query(&self.rules).unlimited())?.0;
        }
        hits.retain(|hit| hit.id == id);
        let is_found = match hits.first() {
            Some(hit) if hit.overridden.is_some() => return Ok(Some(Finding::Overridden)),
            Some(hit) if !hit.is_possible() => {
                let has_advice = hit.action == lookout.action
                    && (cause.rule().referral.is_none() || refers(&party, LookedUp { hits, ..LookedUp::default() }));
                return Ok((!has_advice).then_some(Finding::Missed));
            }
            possible => possible.is_some(),
        };

        let by_default = Rules { policies: Policies::default(), ..self.rules.clone() };
        let directly = |rules| holding_group.0.match_directly(record, &query(rules), Instant::now() + SEARCH_MAX);
        let is_hit = |hit: Option<Hit>| hit.is_some_and(|hit| !hit.is_possible());
        Ok(match directly(&self.rules)? {
            Some(expected) if !is_found || !expected.is_possible() => Some(Finding::Missed),
            Some(_) => None,
            None if !is_hit(directly(&by_default)?) => Some(Finding::Unmatchable),
            None => Some(Finding::BelowPolicy),
        })
    }

    /// The matches that a lane would be shown, and whether some were left out.
    fn search(&self, holding_group: &(Replica, Share), query: ScreeningQuery) -> Result<(Vec<Hit>, bool), Interrupted> {
        let ((replica, share), limit, queries) = (holding_group, query.limit, [query]);
        let mut found = ask_together(&self.groups, &queries, Instant::now() + SEARCH_MAX);
        if found.positions.iter().all(|(group, _)| *group != share.id()) {
            // A search of this replica alone would score every change that is not indexed yet.
            if replica.behind() > 0 {
                return Err(Interrupted::Busy);
            }
            found = replica.ask(share, &queries, Instant::now() + SEARCH_MAX)?;
        }
        let mut hits = found.hits.pop().unwrap_or_default();
        let (more_hits, more_possible) = shorten_both(&mut hits, limit);
        Ok((hits, more_hits || more_possible))
    }

    fn test_document(&self, record: &StoredRecord, document: &TravelDocument) -> Result<Tested, Interrupted> {
        if document.status == DocumentStatus::Valid {
            return Ok(Tested::Skipped);
        }
        let SelfTest { tables, visibility, documents, .. } = self.test;
        let unmatchable = Ok(Tested::Document(Some(Finding::Unmatchable)));
        let Ok(party) = Party::read(&cases::of_document(document), self.at, tables) else { return unmatchable };
        let mut shown = party.travellers.iter().flat_map(|it| &it.presented.documents);
        let Some(shown) = shown.find(|it| key_of(&it.number).ok() == key_of(&document.number).ok()) else {
            return unmatchable;
        };
        let (standing, found) = documents.local_standing(visibility, shown, self.at)?;
        let is_found = found.iter().any(|it| it.header.id == record.header.id);
        if is_found && !is_reported(&standing) {
            return unmatchable;
        }
        let has_advice = is_found && refers(&party, LookedUp { standing: Some(standing), ..LookedUp::default() });
        Ok(Tested::Document((!has_advice).then_some(Finding::Missed)))
    }
}

/// Whether a lane refers a party of one for what was found.
fn refers(party: &Party, found: LookedUp) -> bool {
    let report = Report { members: vec![found], ..Report::default() };
    answer_of(RequestId::default(), party, report, &Instructions::default(), &EventPayload::default()).body.advice
        == Advice::Refer.code()
}
