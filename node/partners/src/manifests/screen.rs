//! Screens manifest entries by the rules of a lane, against every lookout that is on primary (shown at lanes). The
//! sender's own visibility is irrelevant.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::{StreamExt, stream};
use model::access::function::Function;
use model::access::grants::Grants;
use model::base::date::PartialDate;
use model::base::ids::Purpose;
use model::base::limits::HITS_MAX;
use model::base::time::UnixMillis;
use model::records::case::Person;
use model::records::travel_document::{ShownDocument, StandingState};
use model::screening::entry::{Gap, Outcome};
use model::screening::manifest::{Document, Finding, Passenger, Screening, Traveller};
use model::screening::primary::{Cause, of_document, of_hits};
use model::screening::screen::Hit;
use model::screening::stays::VisaState;
use node_core::audit::Pipeline;
use node_core::gate::cut::Visibility;
use node_core::gate::{Admitted, Gate, PRIMARY};
use node_core::records::Records;
use node_core::records::notices::Notices;
use node_core::records::store::RecordStore;
use node_core::runtime::env::Work;
use node_core::runtime::error::{ApiError, Result};
use node_core::screening::query::{Rules, ScreeningQuery};
use node_core::services::documents::{DocumentLookup, IssuerRecords, Papers, holders_of};
use node_core::services::manifests::ManifestReader;
use node_core::services::monitoring::Metrics;
use node_core::services::partners::consult::Consultations;
use node_core::services::search::Searcher;
use node_core::services::search::input::{Freshness, QueryInput};
use node_core::services::shards::Shards;
use node_core::services::stays::{Arrival, EntryAdvice, EntryAdviser};
use node_core::services::writing::RecordWriter;
use raft::groups::Groups;
use search::presented::{Input, Presented};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::manifests::entry::{Standings, arrival_of};

/// Travellers in one search. Lanes get their turn between two searches.
const TRAVELLERS_PER_SEARCH: usize = 8;
/// With two, one search is prepared while the other runs.
const SEARCHES_AT_ONCE: usize = 2;
/// When entries are searched one by one, no further search starts after this time, so that each has its full deadline
/// and results are stored soon.
const SEPARATELY_FOR: Duration = Duration::from_secs(1);

/// What is looked up for one traveller.
pub(crate) struct Lookups {
    /// One for each name, and one for each further document.
    pub queries: Vec<ScreeningQuery>,
    pub documents: Vec<ShownDocument>,
    pub holders: Vec<Person>,
    problems: Vec<String>,
}

/// A screening with the hits behind its findings.
pub(crate) struct Screened {
    pub screening: Screening,
    pub hits: Vec<Hit>,
    /// Whether the whole watch set was searched, even if the screening is incomplete for another reason.
    pub is_searched: bool,
    /// Whether a damaged or undecryptable record may hold a report on one of the traveller's documents.
    pub has_unreadable: bool,
}

/// What the searches of one screening share.
struct Round<'a> {
    admitted: &'a Admitted,
    rules: Rules,
    visibility: Visibility,
    until: Instant,
    /// Whether the watch set has every write that was acknowledged before.
    is_current: bool,
}

/// The visibility of a primary query by a user without any grants. Every lane sees at least these records.
pub(super) fn any_lane(admitted: &Admitted) -> Visibility {
    let grants = Arc::new(Grants::none(admitted.caller.user.clone(), admitted.caller.agency.clone()));
    Visibility::Gated { grants, function: Function::PrimaryQuery, second: None }
}

fn is_safety_warning(hit: &Hit) -> bool {
    of_hits(1, std::slice::from_ref(hit)).iter().any(|ground| ground.cause.rule().safety.is_some())
}

fn input_of(document: &Document) -> Input<'_> {
    Input {
        document: &document.number,
        document_kind: &document.kind,
        document_country: &document.country,
        ..Input::default()
    }
}

/// Screens the travellers of a flight, and stores the results.
#[derive(Clone)]
pub struct ManifestScreening {
    pub(crate) gate: Arc<Gate>,
    pub(crate) groups: Groups,
    pub(crate) pipeline: Pipeline,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) metrics: Arc<Metrics>,
    pub(crate) tables: Arc<search::Tables>,
    pub(crate) notices: Notices,
    pub(crate) work: Work,
    pub(crate) stopping: CancellationToken,
    pub(crate) shards: Arc<Shards>,
    pub(crate) writer: Arc<RecordWriter>,
    pub(crate) documents: Arc<DocumentLookup>,
    pub(crate) adviser: Arc<EntryAdviser>,
    pub(crate) consultations: Arc<Consultations>,
    pub(crate) searcher: Arc<Searcher>,
    pub(crate) manifests: Arc<ManifestReader>,
}

impl ManifestScreening {
    pub(super) fn boarding_rules(&self) -> Result<Rules> {
        self.searcher.rules(Purpose::new(PRIMARY)?)
    }

    pub(super) fn lookups_for(
        &self,
        traveller: &Traveller,
        at: UnixMillis,
        rules: &Rules,
        visibility: &Visibility,
    ) -> Lookups {
        let problems = traveller.problems.clone();
        let mut lookups = Lookups { queries: Vec::new(), documents: Vec::new(), holders: Vec::new(), problems };
        lookups.problems.extend(traveller.missing().iter().map(|field| format!("{field}: is missing")));
        let (name, first) = (traveller.name(), traveller.documents.first().map(input_of).unwrap_or_default());
        let first = Input { birth_date: &traveller.birth_date, nationality: &traveller.nationality, ..first };
        let named = std::iter::once(&name).chain(&traveller.other_names).map(|name| Input { name, ..first });
        for input in named.chain(traveller.documents.iter().skip(1).map(input_of)) {
            let mut presented = match Presented::read(input, at, &self.tables) {
                Ok(presented) => presented,
                Err(error) => {
                    lookups.problems.push(error.to_string());
                    continue;
                }
            };
            presented.expect_person();
            presented.main.query.limit = HITS_MAX;
            for problem in presented.checklist.unchecked().map(|part| part.to_string()) {
                if !lookups.problems.contains(&problem) {
                    lookups.problems.push(problem);
                }
            }
            lookups.holders.extend(holders_of(&presented));
            lookups.documents.append(&mut presented.documents);
            lookups.documents.append(&mut presented.doubtful_documents);
            if !presented.is_empty() {
                let mut input = QueryInput::from(presented);
                // An unreadable sex contradicts nothing.
                if let Ok(sex) = search::Particulars::read_sex(&traveller.sex) {
                    input.particulars.add_sex(sex);
                }
                let query = input.screening_query(at, rules, visibility, &self.tables);
                lookups.queries.push(query.with_possible().on_primary());
            }
        }
        lookups
    }

    /// Screens entries against every write that was acknowledged before. What fails, or is not reached by `until`, is
    /// returned as incomplete.
    ///
    /// With `separately`, each entry has its own search, and the result may cover only the first entries, at least one.
    pub(super) async fn screen_entries(
        &self,
        admitted: &Admitted,
        entries: &[&Passenger],
        until: Instant,
        separately: bool,
    ) -> Result<Vec<Screened>> {
        let left = || until.saturating_duration_since(Instant::now());
        // A stale replica clears no traveller, but its hits count.
        let is_current = !entries.is_empty() && !left().is_zero() && self.catch_up_watch_set(left() / 2).await;
        let round =
            Round { admitted, rules: self.boarding_rules()?, visibility: any_lane(admitted), until, is_current };
        let (per_search, at_once) = if separately { (1, 1) } else { (TRAVELLERS_PER_SEARCH, SEARCHES_AT_ONCE) };
        let parts = Vec::from_iter(entries.chunks(per_search).map(|part| self.screen_together(&round, part)));
        let (mut parts, mut all, begun) = (stream::iter(parts).buffered(at_once), Vec::new(), Instant::now());
        while let Some(screened) = parts.next().await {
            all.extend(screened);
            if separately && begun.elapsed() >= SEPARATELY_FOR {
                break;
            }
            tokio::task::yield_now().await;
        }
        let travellers = entries.iter().take(all.len()).map(|entry| (entry.flight, entry.traveller())).collect();
        let answers = Box::pin(self.partner_answers(&admitted.with_deadline(left()), travellers, until)).await;
        all.iter_mut().zip(answers).for_each(|(it, answer)| self.note_partners(&mut it.screening, answer));
        Ok(all)
    }

    /// Screens entries with one search, and one query for their documents.
    fn screen_together<'a>(
        &'a self,
        round: &'a Round<'a>,
        entries: &'a [&'a Passenger],
    ) -> BoxFuture<'a, Vec<Screened>> {
        Box::pin(async move {
            let Round { admitted, rules, visibility, until, is_current } = round;
            let (mut queries, mut travellers) = (Vec::new(), Vec::new());
            for entry in entries {
                let traveller = entry.traveller();
                let mut lookups = self.lookups_for(&traveller, admitted.at, rules, visibility);
                let count = lookups.queries.len();
                queries.extend(lookups.queries.drain(..).map(ScreeningQuery::for_boarding));
                travellers.push((traveller, lookups, count));
            }
            let in_time = admitted.with_deadline(until.saturating_duration_since(Instant::now()));
            let results = Box::pin(self.searcher.search(&in_time, &Arc::new(queries), Freshness::Local)).await.ok();
            let has_lists = self.searcher.require_current_lists(admitted).is_ok();
            let is_searched = *is_current && has_lists && results.as_ref().is_some_and(|results| !results.partial);
            let (mut numbers, mut holders) = (Vec::new(), Vec::new());
            for (_, lookups, _) in &travellers {
                numbers.extend(lookups.documents.iter().map(|document| document.number.as_str()));
                holders.extend_from_slice(&lookups.holders);
            }
            let issuer_records = Box::pin(self.documents.issuer_records_with(&numbers, &holders)).await.ok();
            let mut found = results.map(|results| results.hits).unwrap_or_default().into_iter();
            let mut all = Vec::with_capacity(entries.len());
            for (entry, (traveller, Lookups { documents, holders, problems, .. }, count)) in
                entries.iter().zip(travellers)
            {
                let screening = Screening { problems, identity: traveller.identity(), ..Screening::default() };
                let hits = found.by_ref().take(count).flatten().collect();
                let mut screened = Screened { screening, hits, is_searched, has_unreadable: false };
                // A possible match matters before boarding only for its safety warning.
                screened.hits.retain(|hit| !hit.is_possible() || is_safety_warning(hit));
                self.note_expiry(&mut screened.screening, entry, &traveller);
                let has_hits_noted = self.note_hits(&mut screened).is_ok();
                let has_documents_noted = issuer_records.as_ref().is_some_and(|issuer_records| {
                    let (screening, papers) =
                        (&mut screened.screening, self.documents.papers_of(visibility, &holders, issuer_records));
                    let has_papers = self.note_papers(screening, round, &papers);
                    let standings = self.note_documents(screening, round, entry, &documents, issuer_records);
                    screened.has_unreadable = (!has_papers || standings.is_err())
                        && self.documents.has_unreadable_among(visibility, &documents, &papers, issuer_records);
                    let Ok(standings) = standings else { return false };
                    self.note_entry(screening, round, arrival_of(entry, &traveller, &papers, &standings)) && has_papers
                });
                screened.screening.is_complete = is_searched && has_hits_noted && has_documents_noted;
                all.push(screened);
            }
            all
        })
    }

    fn document_finding(&self, cause: Cause, number: &str) -> Finding {
        Finding { cause, lookout: None, content: self.records.keys().ring().content(number.as_bytes()) }
    }

    /// Adds a finding if the first document's stated expiry has passed at departure, as a lane does for a scanned
    /// document.
    fn note_expiry(&self, screening: &mut Screening, entry: &Passenger, traveller: &Traveller) {
        let Some(document) = traveller.documents.first().filter(|it| !it.expires.is_empty()) else { return };
        match document.expires.parse::<PartialDate>() {
            Ok(expires) if entry.journey.first_day().start().day().is_some_and(|day| expires.is_over(day)) => {
                screening.findings.insert(self.document_finding(Cause::DocumentExpired, &document.number));
            }
            Ok(_) => {}
            Err(error) => screening.problems.push(format!("expires: {}", error.reason)),
        }
    }

    fn note_hits(&self, screened: &mut Screened) -> Result<()> {
        let findings = &mut screened.screening.findings;
        for hit in &screened.hits {
            let content = self.store.watched(hit.id, Some(hit.version))?.ok_or(ApiError::NoRecord)?.header.content;
            for ground in of_hits(1, std::slice::from_ref(hit)) {
                findings.insert(Finding { cause: ground.cause, lookout: ground.record, content });
            }
        }
        Ok(())
    }

    /// Adds a finding for a revoked visa or travel authorisation. Returns whether the check was conclusive. It is not
    /// if unreadable records may hold a revocation, or a later paper that supersedes the revoked one.
    fn note_papers(&self, screening: &mut Screening, round: &Round<'_>, papers: &Papers) -> bool {
        let Some(revoked) = papers.barring(round.admitted.at) else { return !papers.lacks_reports };
        screening.findings.insert(self.document_finding(Cause::DocumentRevoked, &revoked.paper.document.number));
        !papers.has_gap
    }

    /// Adds a finding if the entry rules flag the traveller, unless there already is a finding about a document, visa
    /// or authorisation. Returns false if the rules could not be evaluated.
    fn note_entry(&self, screening: &mut Screening, round: &Round<'_>, arrival: Arrival<'_>) -> bool {
        if screening.findings.iter().any(|it| it.lookout.is_none()) {
            return true;
        }
        match self.adviser.advise(round.admitted, arrival) {
            Ok(None | Some(EntryAdvice { flag: None, .. })) => true,
            Ok(Some(advice)) if !matches!(advice.assessment.outcome, Outcome::Unknown(Gap::Unread(_))) => {
                screening.findings.insert(self.document_finding(Cause::VerifyVisa, &advice.assessment.to_string()));
                true
            }
            Ok(Some(_)) | Err(_) => false,
        }
    }

    /// Adds a finding for each document whose status is a reason to refer, and returns the status of each document.
    fn note_documents<'a>(
        &self,
        screening: &mut Screening,
        round: &Round<'_>,
        entry: &Passenger,
        documents: &'a [ShownDocument],
        issuer_records: &IssuerRecords,
    ) -> Result<Standings<'a>> {
        let (mut standings, mut outcome) = (Vec::new(), Ok(()));
        for shown in documents {
            let standing_at =
                |at| self.documents.document_standing_among(&round.visibility, true, shown, at, issuer_records);
            let mut standing = standing_at(round.admitted.at);
            // A visa need not be valid before the arrival.
            if standing.as_ref().is_ok_and(|it| it.state == VisaState::NotYetValid.code()) {
                standing = standing_at(entry.journey.last_day().start());
            }
            // A document that cannot be checked must not conceal another that is reported.
            match standing {
                Ok(standing) if shown.is_respelt() && standing.state == StandingState::Unknown.code() => {}
                Ok(standing) => standings.push((shown.number.as_str(), standing)),
                Err(error) => outcome = Err(error),
            }
        }
        for (number, standing) in &standings {
            // It is enough that one of the traveller's names is the holder's.
            let differs = standings.iter().all(|(other, standing)| other != number || standing.holder_differs);
            for ground in of_document(1, &standing.state, differs) {
                screening.findings.insert(self.document_finding(ground.cause, number));
            }
        }
        outcome.map(|()| standings)
    }
}
