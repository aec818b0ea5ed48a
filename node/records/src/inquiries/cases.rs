//! Cases in a subject query. Candidates share a document, a date of birth or a whole name with the query.

use std::collections::BTreeSet;

use model::base::limits::PASSAGES_MAX;
use model::base::time::UnixMillis;
use model::records::case::{CaseKey, CaseState, Person};
use model::records::crossing::Way;
use model::records::lookout::Lookout;
use model::screening::screen::Query;
use node_core::gate::Admitted;
use node_core::runtime::error::ApiError;
use node_core::screening::query::ScreeningQuery;
use node_core::services::cases::visibility::SeenCase;
use search::PreparedQuery;

use crate::inquiries::{Findings, InquiryService, Kind, Row, Similarity};

const OLDER_CASES: &str = "older cases: there are many; the traveller's timeline shows all";

impl InquiryService {
    pub(super) async fn find_cases(
        &self,
        admitted: &Admitted,
        screening_query: &ScreeningQuery,
        kinds: &[Kind],
        from: UnixMillis,
        findings: &mut Findings,
    ) -> Result<(), ApiError> {
        if !kinds.iter().any(|kind| matches!(kind, Kind::Record(kind) if kind.is_case())) {
            return Ok(());
        }
        findings.has_all_groups()?;
        let (query, _) = screening_query.for_list(None);
        let prepared = PreparedQuery::new(&query, &self.tables);
        let similarity = |person| Similarity::of(&query, &prepared, &likeness(person), &self.tables);
        let mut found = BTreeSet::new();
        for key in keys(&screening_query.query) {
            let (mut walk, mut candidates) = (self.case_reader.walk_cases(admitted, &[key], (Some(from), None)), 0);
            while let Some(seen) = walk.next().await? {
                candidates += 1;
                if candidates > PASSAGES_MAX {
                    findings.unchecked.push(OLDER_CASES);
                    break;
                }
                let is_wanted = kinds.contains(&Kind::Record(seen.header.kind)) && seen.case.state != CaseState::Void;
                if is_wanted && found.insert(seen.header.id) {
                    findings.rows.extend(self.case_row(seen, similarity).await?);
                }
            }
        }
        Ok(())
    }

    /// The row of a case, scored by its best-matching person.
    pub(super) async fn case_row(
        &self,
        SeenCase { header, case, .. }: SeenCase,
        similarity: impl Fn(Person) -> Option<Similarity>,
    ) -> Result<Option<Row>, ApiError> {
        let best =
            self.case_reader.shown_people(&case).await?.into_iter().filter_map(similarity).max_by_key(|it| it.score);
        let (kind, time_and_port) = (Kind::Record(header.kind), Some((header.created.at, case.port)));
        Ok(best.map(|similarity| Row { kind, id: header.id, version: header.version, similarity, time_and_port }))
    }
}

pub(super) fn likeness(Person { name, birth_date, nationality, document, .. }: Person) -> Lookout {
    let (name, document) = (Some(name).filter(|name| !name.is_empty()), document.map(|it| it.number));
    Query { name, birth_date, nationality, document, ..Query::default() }.likeness()
}

pub(super) fn keys(query: &Query) -> Vec<CaseKey> {
    let (name, born) = (query.name.as_deref(), query.birth_date);
    let mut ways =
        Vec::from_iter(query.document.iter().flat_map(|it| Way::document(model::identity::written::number_in(it))));
    ways.extend(name.zip(born).and_then(|(name, born)| Way::person(name, born)));
    ways.extend(born.map(|date| Way::Born(date.to_string())));
    ways.iter().map(CaseKey::traveller).chain(name.and_then(CaseKey::name)).collect()
}
