//! Gathers what the misuse rules need to know of an event. It applies no access rule.

use std::collections::{BTreeMap, BTreeSet};

use model::audit::event::{EventHeader, EventKind, EventPayload};
use model::audit::leaf::{Leaf, StoredLeaf};
use model::audit::mentions::is_mention;
use model::audit::merkle::Hash;
use model::audit::misuse::asked::{Asked, at_the_lane, deed};
use model::audit::misuse::described::record_of;
use model::audit::misuse::{Described, Event, Finding, Rules, Watch, may_return};
use model::base::ids::{RecordId, UserId};
use model::base::time::UnixMillis;
use model::records::case::{Case, Person};
use model::records::crossing::Crossing;
use model::records::record::{RecordKind, StoredRecord};
use model::records::subject::SubjectRecord;
use model::records::travel_document::TravelDocument;
use model::screening::manifest::Passenger;

use crate::records::near::Circle;
use crate::runtime::error::ApiError;
use crate::services::audit_events::visibility::is_automatic;
use crate::services::audit_log::AuditService;

/// Returns None if a read found damaged data, which a retry cannot fix. A missing key or an unreachable group stays an
/// error.
pub(super) fn unless_damaged<T>(read: Result<T, ApiError>) -> Result<Option<T>, ApiError> {
    match read {
        Err(ApiError::Internal(error)) => {
            tracing::warn!(%error, "data behind an audit event is unreadable");
            Ok(None)
        }
        other => other.map(Some),
    }
}

/// An event and the related data from records.
pub(super) struct Evidence {
    receipt: Hash,
    pub leaf: Leaf,
    pub payload: EventPayload,
    /// The event's records that its user did not create.
    of_others: Vec<RecordId>,
    /// The subject of the record that the event opened, wrote or showed.
    about: Option<Described>,
}

impl Evidence {
    /// What is left of a damaged event, if its leaf can be decoded.
    pub fn without_payload(stored: &StoredLeaf) -> Option<Self> {
        let (leaf, payload) = (Leaf::read(&stored.bytes).ok()?, EventPayload::default());
        Some(Self { receipt: stored.hash(), leaf, payload, of_others: Vec::new(), about: None })
    }

    pub fn event(&self) -> Event<'_> {
        let Self { receipt, leaf, payload, of_others, about } = self;
        Event { receipt: *receipt, leaf, payload, of_others, about: about.as_ref() }
    }

    /// Whether a system caused it. A system may have the name of an account, but has no profile.
    pub fn is_of_system(&self) -> bool {
        self.leaf.header.circumstances.as_ref().is_some_and(|it| it.category.is_some() && it.profile_version == 0)
    }

    /// Whether there is a name or number to compare with the people who are close to the event's user, such as
    /// colleagues.
    pub fn has_name_or_number(&self) -> bool {
        let header = &self.leaf.header;
        let is_typed =
            || Asked::each(&self.payload, UnixMillis(header.at_ms)).iter().any(|queried| !queried.is_empty());
        deed(header.kind()).is_some() && (self.about.is_some() || is_typed())
    }

    pub fn concerns_colleagues(&self, rules: &Rules) -> bool {
        rules.is_about_colleagues(at_the_lane(&self.leaf.header))
    }

    /// Evaluates this event and returns its findings. `watch` holds the rules' state for the event's user, and must
    /// have been created with this circle and these rules.
    pub fn findings(
        &self,
        watch: &mut Watch<'_>,
        circle: &Circle,
        rules: &Rules,
        tables: &search::Tables,
    ) -> Vec<Finding> {
        let (min_score, with_colleagues) = (rules.least_of_all(), self.concerns_colleagues(rules));
        watch.take(&self.event(), |queried| circle.alike(queried, min_score, with_colleagues, tables))
    }
}

/// Reads the records behind the events of one search, or of one step of the scan.
pub(super) struct Gatherer<'a> {
    service: &'a AuditService,
    /// The creator of each record that has been read. None if it is missing.
    creators: BTreeMap<RecordId, Option<UserId>>,
}

impl<'a> Gatherer<'a> {
    pub fn new(service: &'a AuditService) -> Self {
        Self { service, creators: BTreeMap::new() }
    }

    /// Decrypts an event, without the related data from records.
    pub fn open(&self, index: u64, stored: &StoredLeaf) -> Result<Evidence, ApiError> {
        let (leaf, payload) = self.service.reader.decrypt_event(index, stored)?;
        let mut payload = payload.unwrap_or_default();
        payload.terms.retain(|term| !is_mention(term));
        Ok(Evidence { receipt: stored.hash(), leaf, payload, of_others: Vec::new(), about: None })
    }

    /// Adds the event's records that its user did not create.
    pub async fn add_others(&mut self, evidence: &mut Evidence, rules: &Rules) -> Result<(), ApiError> {
        let Evidence { leaf: Leaf { header, .. }, payload, of_others, .. } = evidence;
        if rules.returning.is_none() || !may_return(header, payload) || is_automatic(header, payload) {
            return Ok(());
        }
        let mut ids = BTreeSet::from_iter(Asked::of(payload, UnixMillis(header.at_ms)).record);
        // Ignore the records shown in an audit read: auditors see the same records repeatedly as part of their work.
        if header.kind() != Some(EventKind::AuditRead) {
            ids.extend(payload.records().map(|(id, _)| id));
        }
        for id in ids {
            if self.creator(id).await?.is_some_and(|creator| creator.as_str() != header.user) {
                of_others.push(id);
            }
        }
        Ok(())
    }

    async fn creator(&mut self, id: RecordId) -> Result<Option<UserId>, ApiError> {
        if let Some(creator) = self.creators.get(&id) {
            return Ok(creator.clone());
        }
        let creator = self.service.store.any(id, 0).await?.map(|record| record.header.created.by);
        self.creators.insert(id, creator.clone());
        Ok(creator)
    }

    /// Adds the subject of the record that the event opened or wrote, in the version that the event names.
    pub async fn add_subject(&self, evidence: &mut Evidence) -> Result<(), ApiError> {
        let (header, payload) = (&evidence.leaf.header, &evidence.payload);
        let Some(id) = record_of(header, payload) else { return Ok(()) };
        let changed = header.changes.iter().find(|changed| changed.id == id.0).map(|changed| changed.version);
        let shown = payload.results.iter().find(|result| result.id == id.0).map(|result| result.version);
        if let Some(record) = self.service.store.any(id, changed.or(shown).unwrap_or(0)).await? {
            evidence.about = self.described(&record, header)?;
        }
        Ok(())
    }

    /// Adds, as its subject, the subjects of all records that the event showed.
    pub async fn add_shown(&self, evidence: &mut Evidence) -> Result<(), ApiError> {
        let ids = BTreeSet::from_iter(evidence.payload.records().map(|(id, _)| id));
        for id in ids {
            let Some(record) = self.service.store.any(id, 0).await? else { continue };
            if let Some(described) = self.described(&record, &evidence.leaf.header)? {
                evidence.about.get_or_insert_with(Described::default).add(described);
            }
        }
        Ok(())
    }

    fn traveller(&self, crossing: &StoredRecord) -> Result<Person, ApiError> {
        Ok(Person::of(&self.service.records.decrypt_as::<Crossing>(crossing)?.without_enhanced_document()))
    }

    fn described(&self, record: &StoredRecord, event: &EventHeader) -> Result<Option<Described>, ApiError> {
        let records = &self.service.records;
        let (likeness, addresses) = match record.header.kind {
            RecordKind::Lookout => (records.decrypt_lookout(record)?, Vec::new()),
            RecordKind::TravelDocument => (records.decrypt_as::<TravelDocument>(record)?.likeness(), Vec::new()),
            RecordKind::Subject => {
                records.decrypt_as::<SubjectRecord>(record).map(|it| (it.likeness(), it.addresses))?
            }
            RecordKind::Crossing => return Ok(Some(Described::of_people(&[self.traveller(record)?]))),
            RecordKind::Manifest => {
                return Ok(Some(Described::of_people(&records.decrypt_as::<Passenger>(record)?.traveller().people())));
            }
            kind if kind.is_case() => {
                return Ok(Some(Described::of_people(&records.decrypt_as::<Case>(record)?.people)));
            }
            _ => return Ok(None),
        };
        let is_own = [&record.header.created, &record.header.updated].iter().any(|it| it.by.as_str() == event.user);
        Ok(Some(if is_own {
            Described::with_all_names(&likeness, addresses)
        } else {
            Described::new(&likeness, addresses)
        }))
    }
}

#[cfg(test)]
mod tests {
    use model::keys::seal::SealError;

    use super::*;
    use crate::records::crypto_error;

    #[test]
    fn damaged_data_is_skipped_but_a_missing_key_is_retried() {
        let read = |error: SealError| unless_damaged::<()>(Err(crypto_error("a record", &error)));
        assert!(matches!(read(SealError::Broken), Ok(None)));
        assert!(read(SealError::UnknownKey(7)).is_err());
        assert!(unless_damaged::<()>(Err(ApiError::Deadline)).is_err());
    }
}
