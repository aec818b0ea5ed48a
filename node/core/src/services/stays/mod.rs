//! Visas and stays at a lane and at an admission (decision 135). The rules are in `model::screening::stays`.

mod adviser;
mod entry;
mod facts;
mod indexer;
mod lane;
mod pages;
mod travels;
mod visas;

use std::collections::BTreeSet;
use std::sync::Arc;

use model::access::reference::{TableName, built_in};
use model::base::ids::GroupId;
use model::records::admission::Home;
use model::records::case::Person;
use model::records::crossing::{DocumentUsed, is_enhanced};
use model::records::stay_limit::StayLimit;
use model::screening::stays::Terms;
use model::storage::tables::REFERENCE;
use raft::groups::Groups;
use search::presented::Presented;

pub use self::adviser::{Arrival, EntryAdvice, EntryAdviser};
pub use self::entry::{Entry, Note};
pub(crate) use self::facts::documents_of;
pub use self::facts::{History, document_of};
pub use self::indexer::StayIndexer;
pub(crate) use self::lane::LaneTraveller;
pub use self::lane::{Occasion, StayRows, TravellerStay, shown_ids};
use self::visas::RecentVisas;
pub use self::visas::read_visa;
pub(crate) use self::visas::relayed::RelayedVisa;
use crate::records::Records;
use crate::runtime::decoded::Decoded;
use crate::runtime::env::Work;
use crate::runtime::error::ApiError;
use crate::services::cases::visibility::CaseReader;
use crate::services::crossings::CrossingReader;
use crate::services::documents::DocumentLookup;
use crate::services::pointers::Pointers;
use crate::services::shards::Shards;

/// The classes of admission.
pub(crate) struct Classes {
    terms: Arc<Terms>,
    /// [`Terms::limits`], which visits every class.
    limits: BTreeSet<StayLimit>,
}

/// Reads a traveller's visa, I-94s and crossings with the visibility of the caller.
pub struct StayReader {
    pub(crate) groups: Groups,
    pub(crate) records: Records,
    pub(crate) shards: Arc<Shards>,
    pub(crate) documents: Arc<DocumentLookup>,
    pub(crate) crossings: Arc<CrossingReader>,
    pub(crate) case_reader: Arc<CaseReader>,
    pub(crate) pointers: Arc<Pointers>,
    pub(crate) work: Work,
    pub(crate) terms: Decoded<Classes>,
    pub(crate) visas: RecentVisas,
}

impl StayReader {
    /// Whether a traveller is a US citizen at a US border, and so has no stays. In doubt their stays are read.
    pub(crate) fn is_citizen(&self, presented: &Presented) -> bool {
        let nationality = presented.main.query.nationality.as_deref();
        Home::UnitedStates.has_citizen(nationality) && matches!(self.case_reader.home(), Ok(Home::UnitedStates))
    }

    /// The classes of admission, from this node's copy of the directory.
    pub(crate) fn terms(&self) -> Result<Arc<Terms>, ApiError> {
        Ok(self.classes()?.terms.clone())
    }

    fn classes(&self) -> Result<Arc<Classes>, ApiError> {
        let (directory, name) = (self.groups.get(GroupId::Directory)?, TableName::ClassesOfAdmission);
        Ok(self.terms.read(directory, &REFERENCE.key(&name), |state| {
            let table = state.table(name)?.unwrap_or_else(|| built_in(name));
            let terms = Terms::new(table.entries.iter().map(|it| (it.code.as_str(), &it.fields)));
            Ok(Classes { limits: terms.limits(), terms: Arc::new(terms) })
        })?)
    }
}

/// The traveller as their I-94 would name them.
pub(crate) fn person_of(presented: &Presented) -> Person {
    let query = &presented.main.query;
    let shown = presented.documents.first().filter(|it| !it.kind.as_deref().is_some_and(is_enhanced));
    Person {
        name: query.name.clone().unwrap_or_default(),
        birth_date: query.birth_date,
        nationality: query.nationality.clone(),
        document: shown.map(|it| DocumentUsed {
            number: it.number.clone(),
            kind: it.kind.clone(),
            country: it.country.clone(),
        }),
        address: String::new(),
    }
}
