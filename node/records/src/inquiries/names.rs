//! Records with a similar name, from the record indexes. They add to the candidates that share a number or a birth date,
//! and are scored like them.

use std::collections::BTreeSet;

use model::access::function::Function;
use model::base::ids::RecordId;
use model::base::time::UnixMillis;
use model::records::case::CaseState;
use model::records::lookout::Lookout;
use model::records::record::{RecordKind, StoredRecord};
use model::screening::manifest::Passenger;
use model::screening::screen::Query;
use node_core::gate::Admitted;
use node_core::runtime::error::ApiError;
use node_core::services::cases::visibility::{Rights, SeenCase};
use node_core::services::manifests::is_carrier;
use node_core::services::primary::passages::Passage;
use search::PreparedQuery;
use search::records::{Ranked, Scope, Search, names};

use crate::inquiries::cases::likeness;
use crate::inquiries::find::HIDDEN_SCORED_MAX;
use crate::inquiries::indexed::{Shortlist, scope};
use crate::inquiries::{Findings, InquiryService, Kind, Row, Similarity};
use crate::record_index::entry::key;

/// Candidates of each scope that are scored.
const CANDIDATES_MAX: usize = 500;
/// Words of a name that a candidate must match, if the query has that many.
const WORDS_SHARED: usize = 2;
/// The names of a lookout that are searched.
const NAMES_MAX: usize = 8;
/// Records that are read at a time.
const CHUNK: usize = 128;
const SIMILAR_NAMES: &str = "similar names";
const MORE_NAMES: &str = "further records with a similar name: add a date of birth, more of the name or a start date";

/// The candidates of a subject query.
#[derive(Default)]
pub(super) struct Similar {
    /// Subject records and travel documents, with a few hidden ones for the audit log.
    pub records: Vec<RecordId>,
    /// Crossings, manifest entries and cases.
    others: Vec<Ranked>,
    /// The lowest-ranked candidates of the truncated lists. If one of them matches, records beyond the limit may match
    /// too.
    last: BTreeSet<RecordId>,
}

impl InquiryService {
    fn search_for(&self, name: &str, person: &Lookout, scopes: Vec<Scope>) -> Search {
        let ring = self.records.keys().ring();
        let keyed = |text: &str| key(&ring, text);
        let words = names::words(name, &self.tables, &keyed);
        let bonus = person.birth_dates.first().map(|date| names::birth(*date, &keyed)).unwrap_or_default();
        Search { required: words.len().min(WORDS_SHARED), words, bonus, scopes }
    }

    /// Each kind has a list of its own, so that many crossings do not crowd out a subject record.
    fn scopes(&self, admitted: &Admitted, kinds: &[Kind], from: UnixMillis) -> Vec<Scope> {
        let scope_for = |reader: &Admitted, all: &[RecordKind], from| {
            let wanted = all.iter().copied().filter(|kind| kinds.contains(&Kind::Record(*kind))).collect();
            scope(reader, wanted, from, CANDIDATES_MAX)
        };
        let own_agency = Some(admitted.caller.agency.clone());
        let records = scope_for(admitted, &[RecordKind::Subject, RecordKind::TravelDocument], UnixMillis(0));
        let cases = Vec::from_iter(RecordKind::CASES.into_iter().filter(|kind| *kind != RecordKind::Redress));
        let mut scopes = vec![
            Scope { hidden: true, limit: HIDDEN_SCORED_MAX, ..records.clone() },
            records,
            scope_for(admitted, &cases, from),
        ];
        if self.case_reader.can_use(admitted, Function::RedressCase) {
            scopes.push(Scope { owner: own_agency.clone(), ..scope_for(admitted, &[RecordKind::Redress], from) });
        }
        if let Some(reader) = self.gate.with_function(admitted, Function::QueryHistory) {
            scopes.push(scope_for(&reader, &[RecordKind::Crossing], from));
        }
        if let Some(reader) = self.gate.with_function(admitted, Function::ManifestView) {
            scopes.push(Scope {
                owner: own_agency.filter(|_| is_carrier(&reader)),
                ..scope_for(&reader, &[RecordKind::Manifest], from)
            });
        }
        scopes
    }

    pub(super) async fn similar_names(
        &self,
        admitted: &Admitted,
        query: &Query,
        kinds: &[Kind],
        from: UnixMillis,
        findings: &mut Findings,
    ) -> Result<Similar, ApiError> {
        let mut similar = Similar::default();
        let Some(name) = &query.name else { return Ok(similar) };
        let scopes = self.scopes(admitted, kinds, from);
        let hidden = Vec::from_iter(scopes.iter().map(|scope| scope.hidden));
        let search = self.search_for(name, &query.likeness(), scopes);
        let lists = self.search_indexes(admitted, search, SIMILAR_NAMES, &mut findings.unchecked_input).await?;
        for (Shortlist { ranked, is_truncated }, is_hidden) in lists.into_iter().zip(hidden) {
            let lowest = ranked.last().map(|it| it.rank).filter(|_| is_truncated && !is_hidden);
            similar.last.extend(ranked.iter().filter(|it| Some(it.rank) == lowest).map(|it| it.id));
            for candidate in ranked {
                match candidate.kind {
                    RecordKind::Subject | RecordKind::TravelDocument => similar.records.push(candidate.id),
                    _ => similar.others.push(candidate),
                }
            }
        }
        Ok(similar)
    }

    /// Scores the crossings, manifest entries and cases that nothing else has found.
    pub(super) async fn find_similar(
        &self,
        admitted: &Admitted,
        query: &Query,
        prepared: &PreparedQuery,
        Similar { mut others, last, .. }: Similar,
        findings: &mut Findings,
    ) -> Result<(), ApiError> {
        let (known, rights) = (BTreeSet::from_iter(findings.rows.iter().map(|row| row.id)), Rights::default());
        others.retain(|candidate| !known.contains(&candidate.id));
        if !others.is_empty() {
            findings.has_all_groups()?;
        }
        let similarity = |person: &Lookout| Similarity::of(query, prepared, person, &self.tables);
        let [history, manifests] =
            [Function::QueryHistory, Function::ManifestView].map(|it| self.gate.with_function(admitted, it));
        for chunk in others.chunks(CHUNK) {
            let (crossings, records): (Vec<StoredRecord>, Vec<StoredRecord>) = self
                .read_candidates(admitted, chunk)
                .await?
                .into_iter()
                .partition(|record| record.header.kind == RecordKind::Crossing);
            if let Some(reader) = &history {
                let passages = self.history.passages_among(reader, crossings).await?;
                findings
                    .rows
                    .extend(passages.iter().filter_map(|it| Row::of_passage(it, |who| similarity(&who.likeness()))));
            }
            for record in records {
                let row = match (record.header.kind, &manifests) {
                    (RecordKind::Manifest, Some(reader)) => {
                        match self.manifests.see_apis_record::<Passenger>(reader, Some(record))? {
                            Some(entry) => self.manifest_row(entry, |person| similarity(&likeness(person))).await?,
                            None => None,
                        }
                    }
                    _ => match self.case_reader.see_case(admitted, &rights, Some(record)) {
                        Err(ApiError::NoRecord | ApiError::Hidden(_)) => None,
                        Ok(SeenCase { case, .. }) if case.state == CaseState::Void => None,
                        seen => self.case_row(seen?, |person| similarity(&likeness(person))).await?,
                    },
                };
                findings.rows.extend(row);
            }
        }
        findings.unchecked.extend(findings.rows.iter().any(|row| last.contains(&row.id)).then_some(MORE_NAMES));
        Ok(())
    }

    /// The visible crossings since a time whose names resemble a lookout's, unscored, and what was not searched.
    pub(crate) async fn crossings_by_name(
        &self,
        reader: &Admitted,
        person: &Lookout,
        from: UnixMillis,
    ) -> Result<(Vec<Passage>, Vec<String>), ApiError> {
        let (mut candidates, mut gaps, mut ids) = (Vec::new(), Vec::new(), BTreeSet::new());
        for name in person.names.iter().take(NAMES_MAX) {
            let scopes = vec![scope(reader, vec![RecordKind::Crossing], from, CANDIDATES_MAX)];
            for list in self
                .search_indexes(reader, self.search_for(&name.full, person, scopes), SIMILAR_NAMES, &mut gaps)
                .await?
            {
                gaps.extend(
                    list.is_truncated.then(|| format!("crossings after the {CANDIDATES_MAX} with the closest names")),
                );
                candidates.extend(list.ranked.into_iter().filter(|candidate| ids.insert(candidate.id)));
            }
        }
        gaps.extend((person.names.len() > NAMES_MAX).then(|| format!("names after the first {NAMES_MAX}")));
        gaps.sort();
        gaps.dedup();
        let records = self.read_candidates(reader, &candidates).await?;
        Ok((self.history.passages_among(reader, records).await?, gaps))
    }
}
