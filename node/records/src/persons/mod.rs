//! Records grouped by person (decision 124). `grouping.rs` is the rule; a `Pool` holds the records that it is applied to.

mod companions;
mod corrections;
mod explain;
mod gather;
mod grouping;
mod identity;
mod messages;
mod page;
mod pool;
mod search;
mod seen;
mod warnings;

use std::sync::Arc;

use model::access::function::Function;
use model::audit::event::EventKind;
use model::base::error::Invalid;
use node_core::gate::Gate;
use node_core::records::Records;
use node_core::records::store::RecordStore;
use node_core::rpcs;
use node_core::runtime::env::Work;
use node_core::services::cases::visibility::CaseReader;
use node_core::services::crossings::CrossingReader;
use node_core::services::manifests::ManifestReader;
use node_core::services::partners::consult::Consultations;
use node_core::services::requests::terms::{AuditTerms, number};
use node_core::services::requests::{Call, Requests};
use node_core::services::search::Searcher;
use node_core::services::shards::Shards;

use crate::inquiries::InquiryService;
use crate::links::LinkService;

/// Serves searches by person, a person's page, and corrections of groups.
pub struct PersonService {
    pub(crate) gate: Arc<Gate>,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) tables: Arc<::search::Tables>,
    pub(crate) work: Work,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) consultations: Arc<Consultations>,
    pub(crate) searcher: Arc<Searcher>,
    pub(crate) crossings: Arc<CrossingReader>,
    pub(crate) case_reader: Arc<CaseReader>,
    pub(crate) manifests: Arc<ManifestReader>,
    pub(crate) inquiries: Arc<InquiryService>,
    pub(crate) links: Arc<LinkService>,
}

rpcs! { persons_server::Persons for PersonService, |service, admitted, call, it| {
    search as SEARCH: Call::new("person_search", EventKind::SubjectQuery, Function::SubjectQuery),
        audit (it.terms())
        => service.search_persons(admitted, it).await;
    get as GET: Call::new("person_get", EventKind::LinkShow, Function::SubjectQuery),
        audit ["id" = it.id.clone(), "place" = number(it.place), "limit" = number(it.limit)]
        => service.get_person(admitted, it).await;
    correct: Call::new("person_correct", EventKind::LinkCreate, Function::RecordCreate),
        audit ["record" = it.record.clone(), "record" = it.other.clone(), "kind" = it.verdict.clone()]
        => service.correct_grouping(admitted, it).await;
} }

/// A requested number of rows; 0 asks for the default.
fn limited(field: &str, requested: u32, default: usize, max: usize) -> Result<usize, Invalid> {
    match requested as usize {
        0 => Ok(default),
        requested if requested <= max => Ok(requested),
        requested => Err(Invalid::new(field, format!("is {requested}, at most {max} are allowed"))),
    }
}
