//! A traveller's manifest entries, crossings and cases in one chronological list, each under the access rule of its own
//! dataset (F1).

use model::access::function::Function;
use model::base::error::Invalid;
use model::base::limits::LIST_LOOKED_AT_MAX;
use model::records::case::{CaseKey, Person};
use model::records::record::Dataset;
use model::screening::manifest::Passenger;
use node_core::gate::Admitted;
use node_core::records::CROSSINGS;
use node_core::services::cases::page::Page;
use node_core::services::manifests::ManifestReader;
use node_core::services::primary::crossings::crossing_message;
use node_core::services::writing::handlers::Reply;
use prost::Message;
use proto::convert::cases::document_from;
use proto::convert::date_from;
use proto::v1 as message;

use crate::service::CaseService;

fn person_of(request: &message::TimelineRequest) -> Result<Person, Invalid> {
    let (name, birth_date) = (request.name.trim().to_string(), date_from("birth_date", &request.birth_date)?);
    let person = Person { name, birth_date, document: document_from(&request.document)?, ..Person::default() };
    match (CaseKey::name(&person.name), person.birth_date, &person.document) {
        (Some(_), None, _) => Err(Invalid::new("birth_date", "is missing: a name needs a date of birth".into())),
        (None, Some(_), _) => Err(Invalid::new("name", "is missing: a date of birth needs a name".into())),
        (None, None, None) => Err(Invalid::new("document", "give a document, or a name with a date of birth".into())),
        _ => Ok(person),
    }
}

impl CaseService {
    pub(crate) async fn traveller_timeline(
        &self,
        admitted: &Admitted,
        request: message::TimelineRequest,
    ) -> Reply<message::TimelineResponse> {
        let (person, mut page) = (person_of(&request)?, Page::new(request.page_size)?);
        let [history, viewer, manifest_viewer] = [Function::QueryHistory, Function::RecordView, Function::ManifestView]
            .map(|it| self.gate.with_function(admitted, it));
        let mut walk = viewer.as_ref().map_or_else(
            || self.case_reader.walk_cases(admitted, &[], (None, None)),
            |viewer| self.case_reader.walk_person(viewer, &person),
        );
        if history.is_some() {
            walk = self.case_reader.with_crossings(walk, &person);
        }
        if manifest_viewer.is_some() {
            walk.tokens.extend(ManifestReader::manifest_keys(&person).iter().map(|key| self.records.case_token(key)));
        }
        walk.after = self.case_reader.timed_place(&request.page_token)?;
        self.store.catch_up(None, admitted.left()?).await?;
        let next = loop {
            let before = walk.after;
            let Some(row) = walk.next_row().await? else { break None };
            if walk.taken > LIST_LOOKED_AT_MAX {
                break before;
            }
            let (header, entry) = if let Some(reader) = history.as_ref().filter(|_| row.dataset == CROSSINGS) {
                let seen = self.crossings.seen_crossing(reader, row.id, false).await?;
                let Some(seen) = seen.filter(|seen| person.may_be(&Person::of(&seen.crossing))) else { continue };
                (
                    seen.header.clone(),
                    message::TimelineEntry { crossing: Some(crossing_message(seen)), ..Default::default() },
                )
            } else if let Some(reader) = manifest_viewer.as_ref().filter(|_| row.dataset == Dataset::Apis) {
                let Some(entry) = self.manifests.see_apis_record::<Passenger>(reader, walk.record(row).await?)? else {
                    continue;
                };
                if !self.manifests.shown_traveller(&entry.body).await?.people().iter().any(|other| person.may_be(other))
                {
                    continue;
                }
                let passenger = Some(Box::pin(self.manifests.carrier_data(&entry)).await?);
                (entry.header, message::TimelineEntry { passenger, ..Default::default() })
            } else {
                let Some(seen) = walk.open(row).await? else { continue };
                if !self.case_reader.shown_people(&seen.case).await?.iter().any(|other| person.may_be(other)) {
                    continue;
                }
                let seen = self.case_reader.with_departure(admitted, seen).await?;
                let case = Some(self.case_reader.case_summary(admitted, &seen).await?);
                (seen.header, message::TimelineEntry { case, ..Default::default() })
            };
            if page.is_full() {
                break before;
            }
            page.push(header, entry.encoded_len(), entry);
        };
        let is_closed =
            |it: &Dataset| admitted.authorised.as_ref().is_some_and(|on| !on.known.principal.datasets.contains(it));
        let mut unchecked = Vec::from_iter(
            Dataset::in_use()
                .filter(|it| *it != Dataset::Apis)
                .filter(is_closed)
                .map(|it| format!("dataset {it}: your account does not include it")),
        );
        unchecked.extend(history.is_none().then(|| "crossings: they need the function query-history".into()));
        unchecked.extend(viewer.is_none().then(|| "cases: they need the function record-view".into()));
        if (manifest_viewer.is_none() || is_closed(&Dataset::Apis)) && self.manifests.has_flights().await? {
            unchecked.push("manifests: they need the function manifest-view and the dataset apis".into());
        }
        let next_page_token = self.case_reader.timed_token(next)?;
        let body = message::TimelineResponse { entries: page.rows, next_page_token, unchecked, audit: None };
        self.release_cases(admitted, &page.headers, Vec::new(), body).await
    }
}
