//! Checks whether a traveller's document is reported, and compares it with its issuer's record.

use std::sync::Arc;

use model::base::date::BirthDate;
use model::base::ids::RecordId;
use model::records::crossing::is_enhanced;
use model::records::travel_document::{DocumentStatus, ShownDocument};
use model::screening::entry::Notice;
use model::screening::primary::of_document;
use model::screening::verdict::Flag;
use proto::v1 as message;
use search::entity::Alternatives;
use search::presented::Presented;

use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::services::documents::{
    DocumentLookup, Earlier, FoundPaper, LocalDocuments, Papers, holders_of, is_reported,
};
use crate::services::primary::answer::{is_unchecked, unchecked_standing};
use crate::services::primary::checks::report::{Finding, Gap, Report};
use crate::services::primary::checks::{Check, Inspection, Stage};
use crate::services::primary::round::{Round, RoundReader};
use crate::services::requests::shown::Fetched;
use crate::services::search::input::QueryInput;
use crate::services::shards::Shards;
use crate::services::shards::reach::LANE_WAIT;
use crate::services::stays::{Arrival, EntryAdvice, EntryAdviser, documents_of};

/// Finds the status of documents, for inspections and for single queries.
pub struct DocumentCheck {
    pub(crate) lookup: Arc<DocumentLookup>,
    pub(crate) shards: Arc<Shards>,
    pub(crate) rounds: Arc<RoundReader>,
    pub(crate) adviser: Arc<EntryAdviser>,
}

/// What a query learns from issuers' records.
#[derive(Default)]
pub(crate) struct QueryDocuments {
    pub standing: Option<message::DocumentStanding>,
    pub is_status_unknown: bool,
    /// The flag for the traveller's revoked paper (a visa or travel authorisation), or else the flag from the entry
    /// rules.
    pub flag: Option<Flag>,
    pub entry: Option<Notice>,
    /// The records of the papers that `flag` and `entry` are based on, if the caller may read them.
    pub papers: Vec<RecordId>,
    pub fetched: Fetched,
}

/// The status of a traveller's document.
struct Status {
    standing: message::DocumentStanding,
    /// The document's record, if it was read on this node and cannot be a paper.
    non_paper: Option<RecordId>,
}

#[tonic::async_trait]
impl Check for DocumentCheck {
    async fn run(&self, inspection: &Inspection<'_>, _earlier: &Report) -> Vec<(u16, Finding)> {
        let &Inspection { admitted, stage, party, round, .. } = inspection;
        let count = if matches!(stage, Stage::Recheck) { party.travellers.len() } else { usize::MAX };
        let mut findings = Vec::with_capacity(2 * party.travellers.len());
        for (query, member) in party.all().take(count).enumerate() {
            let position = party.whom(query);
            match self.document_status(admitted, round, &member.presented, &[]) {
                Ok(Some(Status { standing, non_paper })) => {
                    if is_unchecked(&standing) {
                        findings.push((position, Finding::Unchecked(Gap::IssuerRecord)));
                    }
                    findings.push((position, Finding::Document(standing)));
                    findings.extend(non_paper.map(|id| (position, Finding::NonPaper(id))));
                }
                Ok(None) => {}
                Err(error) => {
                    tracing::debug!(code = error.code(), "cannot read a document's status");
                    findings.push((position, Finding::Unchecked(Gap::Document)));
                }
            }
        }
        findings
    }
}

impl DocumentCheck {
    /// What a query learns from issuers' records.
    pub(crate) async fn for_query(
        &self,
        admitted: &Admitted,
        input: &QueryInput,
        read: &[LocalDocuments],
    ) -> Result<QueryDocuments, ApiError> {
        let (presented, visibility) = (&input.presented, &admitted.visibility);
        if presented.documents.is_empty() && !self.lookup.may_be_barred(visibility, presented, admitted.at) {
            return Ok(QueryDocuments::default());
        }
        let round = self.rounds.read_documents(admitted, self.shards.reach(admitted, LANE_WAIT)?, input).await;
        let papers = self.lookup.papers_of(visibility, &holders_of(presented), &round.documents);
        let zone = presented.documents.first().filter(|it| it.has_passport_number());
        let shown =
            zone.and_then(|zone| papers.of_zone(zone)).filter(|it| it.paper.document.status != DocumentStatus::Valid);
        let barring = shown.or(papers.barring(admitted.at));
        let standing = self.status_for_query(admitted, input, &round, read);
        let is_status_unknown = papers.lacks_reports || (standing.is_none() && !presented.documents.is_empty());
        let mut fetched: Fetched = round.into_records().collect();
        // If the revoked paper is hidden from the caller, give no entry advice. The audit event would name the paper
        // that the advice used, and its readers would mistake that paper for the revoked one.
        let is_hidden = barring.is_some_and(|it| it.record.is_none());
        let advice = if is_hidden { None } else { self.entry_advice(admitted, input, standing.as_ref(), &papers)? };
        let is_referred = presented.expired
            || standing.as_ref().is_some_and(|it| !of_document(1, &it.state, it.holder_differs).is_empty());
        let flag = barring.map(FoundPaper::flag).or(advice.as_ref().and_then(|it| it.flag).filter(|_| !is_referred));
        let entry = advice.as_ref().map(|it| it.notice(1));
        let mut records = Vec::from_iter(barring.and_then(|it| it.record.clone()));
        records.extend(advice.and_then(|it| it.record));
        records.dedup_by_key(|it| it.header.id);
        let papers = Vec::from_iter(records.iter().map(|it| it.header.id));
        fetched.extend(records.into_iter().map(|it| (it.header.id, Some(it))));
        Ok(QueryDocuments { standing, is_status_unknown, flag, entry, papers, fetched })
    }

    /// What a query learns if its document is already known to be reported.
    pub(crate) fn for_reported(
        &self,
        admitted: &Admitted,
        input: &QueryInput,
        standing: message::DocumentStanding,
    ) -> QueryDocuments {
        // The report decides the verdict, so neither papers nor the rules are needed for it.
        let unread = Papers { has_gap: true, ..Papers::default() };
        let advice = self.entry_advice(admitted, input, Some(&standing), &unread).ok().flatten();
        QueryDocuments { standing: Some(standing), entry: advice.map(|it| it.notice(1)), ..QueryDocuments::default() }
    }

    /// The advice of the entry rules. None if the query is not about a traveller. Also None for an enhanced document,
    /// which is restricted to primary inspection and which the advice would reveal (R19).
    fn entry_advice(
        &self,
        admitted: &Admitted,
        input: &QueryInput,
        standing: Option<&message::DocumentStanding>,
        papers: &Papers,
    ) -> Result<Option<EntryAdvice>, ApiError> {
        if !input.is_traveller() || standing.is_some_and(|it| is_enhanced(&it.kind)) {
            return Ok(None);
        }
        let (nationality, documents) = (input.written_nationality(), documents_of(&input.presented, standing));
        let arrival = Arrival { day: None, mode: None, nationality, documents, papers, history: None, is_told: true };
        self.adviser.advise(admitted, arrival)
    }

    /// The status of a query's document, as a lane would see it. None where [`Self::document_status`] gives none, and
    /// also if the issuer's record is unreachable, because only a lane rechecks that later. If the query has several
    /// documents, the worst status is returned.
    fn status_for_query(
        &self,
        admitted: &Admitted,
        input: &QueryInput,
        round: &Round,
        read: &[LocalDocuments],
    ) -> Option<message::DocumentStanding> {
        let each = input.by_document().into_iter().map(|presented| {
            let status = self.document_status(admitted, round, presented, read).ok().flatten();
            let mut standing = status.filter(|it| !is_unchecked(&it.standing))?.standing;
            if standing.holder_differs && !is_reported(&standing) {
                standing.holder_differs = !self.may_hold(admitted, round, presented, &input.alternatives);
            }
            Some(standing)
        });
        let mildness = |standing: &Option<message::DocumentStanding>| match standing {
            Some(it) if !of_document(1, &it.state, it.holder_differs).is_empty() => 0,
            None => 1,
            Some(_) => 2,
        };
        each.min_by_key(mildness).flatten()
    }

    /// Whether one of an entity's names and one of its dates fit the holder of a document. False for any other query.
    fn may_hold(&self, admitted: &Admitted, round: &Round, presented: &Presented, entity: &Alternatives) -> bool {
        let Some(shown) = presented.documents.first() else { return false };
        let Ok(known) = self.lookup.known_documents(&shown.number, Some(admitted), &round.documents) else {
            return false;
        };
        let fits = |holder: Option<&String>, birth_date| {
            let shown = ShownDocument { holder: holder.cloned(), birth_date, ..shown.clone() };
            self.lookup.standing_for(admitted, &shown, &known).is_ok_and(|standing| !standing.holder_differs)
        };
        let Alternatives { names, birth_dates, .. } = entity;
        let exact = |date: &BirthDate| (!date.circa && date.to.is_none()).then_some(date.from);
        (names.len() > 1 || birth_dates.len() > 1)
            && (names.is_empty() || names.iter().any(|name| fits(Some(name), None)))
            && (birth_dates.is_empty() || birth_dates.iter().any(|date| fits(None, exact(date))))
    }

    /// None if no document was presented, or if the number may have been misread and another reading of it is reported.
    /// `read` has the documents that the request has already found unreported.
    fn document_status(
        &self,
        admitted: &Admitted,
        round: &Round,
        presented: &Presented,
        read: &[LocalDocuments],
    ) -> Result<Option<Status>, ApiError> {
        let Some((shown, others)) = presented.documents.split_first() else { return Ok(None) };
        let earlier = Earlier { fresh: round.reach.fresh.as_ref(), read };
        let known = self.lookup.known_documents_after(&shown.number, Some(admitted), &round.documents, earlier)?;
        let known = if round.reach.may_defer { known } else { known.strict() };
        let mut standing = self.lookup.standing_for(admitted, shown, &known)?;
        // Another node may have returned an older version than this node's copy has.
        let non_paper = known.non_paper(&standing).filter(|_| round.documents.groups.is_empty());
        if is_reported(&standing) {
            return Ok(Some(Status { standing, non_paper }));
        }
        let are_unreported = others.iter().all(|other| read.iter().any(|it| it.number == other.number));
        if !are_unreported && let Some(reported) = self.lookup.first_reported(admitted, others)? {
            return Ok(Some(Status { standing: reported, non_paper }));
        }
        // A problem that was found is returned even if a group was not read. Otherwise that gap makes the status
        // `unchecked`.
        if known.unchecked.is_some() && of_document(0, &standing.state, standing.holder_differs).is_empty() {
            standing = unchecked_standing();
        }
        let may_be_misread = self.lookup.first_reported(admitted, &presented.doubtful_documents)?.is_some();
        Ok((!may_be_misread).then_some(Status { standing, non_paper }))
    }
}
