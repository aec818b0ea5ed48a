//! Groups and their records as the API returns them.

use std::collections::{BTreeMap, BTreeSet};

use model::base::ids::RecordId;
use model::identity::fields::sorted_words;
use model::identity::number::normalise_number;
use model::records::case::lane_finding::CHIP_PHOTOGRAPH;
use model::records::image::Image;
use model::records::link::may_be_linked;
use model::records::record::{RecordKind, RecordState};
use node_core::records::RecordType;
use node_core::runtime::error::{ApiError, Result};
use node_core::services::primary::crossings::crossing_record;
use proto::v1 as message;

use super::grouping::{Grouping, Mention};
use super::identity::{Document, Identity};
use super::pool::Pool;
use super::seen::{Body, describes_person};

/// The most lookouts, subject records and documents that are added to the listed records to describe a person.
const DESCRIPTIVE_RECORDS_MAX: usize = 3;
/// The most records that are searched for a photograph.
const PICTURED_MAX: usize = 6;
/// The most values that are shown for one field.
const VALUES_MAX: usize = 12;

/// Removes values whose key was seen before, and keeps at most `VALUES_MAX`.
fn distinct<T, K: Ord>(values: impl Iterator<Item = T>, key: impl Fn(&T) -> K) -> Vec<T> {
    let mut keys = BTreeSet::new();
    values.filter(|value| keys.insert(key(value))).take(VALUES_MAX).collect()
}

/// What several records state, each value once.
fn combined(identities: &[&Identity]) -> Identity {
    let mut documents = Vec::from_iter(identities.iter().flat_map(|it| it.documents.iter().cloned()));
    documents.sort_by_key(|it| it.country.is_none());
    Identity {
        names: distinct(identities.iter().flat_map(|it| it.names.iter().cloned()), |name| sorted_words(name)),
        birth_dates: distinct(identities.iter().flat_map(|it| it.birth_dates.iter().copied()), |date| *date),
        nationalities: distinct(identities.iter().flat_map(|it| it.nationalities.iter().cloned()), String::clone),
        documents: distinct(documents.into_iter(), |it| normalise_number(&it.number)),
    }
}

fn document_message(Document { number, country }: Document) -> message::GroupedDocument {
    message::GroupedDocument { number, country: country.unwrap_or_default() }
}

/// The records that a person's message was drawn from.
pub fn sources(person: Option<&message::GroupedPerson>) -> Vec<RecordId> {
    person.iter().flat_map(|it| &it.records).filter_map(|id| id.parse().ok()).collect()
}

impl Pool<'_> {
    /// A person as some mentions of one group describe them, with the warnings of the whole group.
    pub async fn person_message(&self, grouping: &Grouping, listed: Vec<usize>) -> Result<message::GroupedPerson> {
        let first = *listed.first().ok_or_else(|| ApiError::Internal("a person has no record".into()))?;
        let (mut source_mentions, mut first_with_warning) = (BTreeSet::from_iter(listed), BTreeMap::new());
        let members = grouping.members(first);
        source_mentions.extend(
            members
                .iter()
                .copied()
                .filter(|at| describes_person(grouping.mentions[*at].kind))
                .take(DESCRIPTIVE_RECORDS_MAX),
        );
        for &at in members {
            for warning in &self.get(grouping.mentions[at].record)?.warnings {
                source_mentions.insert(*first_with_warning.entry(*warning).or_insert(at));
            }
        }
        let source_mentions = Vec::from_iter(source_mentions.into_iter().map(|at| &grouping.mentions[at]));
        let photograph = self.photograph(&source_mentions).await?;
        let Identity { names, birth_dates, nationalities, documents } =
            combined(&Vec::from_iter(source_mentions.iter().map(|it| &it.identity)));
        let warnings = first_with_warning.into_iter().map(|(warning, at)| message::PersonWarning {
            code: warning.code().into(),
            record: grouping.mentions[at].record.to_string(),
            kind: grouping.mentions[at].kind.to_string(),
        });
        Ok(message::GroupedPerson {
            id: grouping.mentions[first].record.to_string(),
            place: grouping.mentions[first].place as u32,
            names,
            birth_dates: birth_dates.iter().map(ToString::to_string).collect(),
            nationalities,
            documents: documents.into_iter().map(document_message).collect(),
            warnings: warnings.collect(),
            photograph,
            reasons: grouping.reasons(first).into_iter().map(String::from).collect(),
            records: BTreeSet::from_iter(source_mentions.iter().map(|it| it.record.to_string())).into_iter().collect(),
        })
    }

    /// The newest image of the first record that has one. The images of a case show things, not its person.
    async fn photograph(&self, mentions: &[&Mention]) -> Result<Option<message::PersonPhotograph>> {
        let mut pictured = mentions.to_vec();
        pictured.retain(|it| describes_person(it.kind) || it.kind == RecordKind::Crossing);
        pictured.truncate(PICTURED_MAX);
        for mention in pictured {
            let token = self.service.records.keys().ring().pictured(mention.record);
            let mut attached = self.service.store.attached(mention.record, token).await?;
            attached.retain(|it| it.header.kind == RecordKind::Image && it.header.state == RecordState::Active);
            let records = &self.service.records;
            attached.retain(|it| records.decrypt_as::<Image>(it).is_ok_and(|image| image.caption != CHIP_PHOTOGRAPH));
            if let Some(image) = attached.last() {
                let (record, kind) = (mention.record.to_string(), mention.kind.to_string());
                return Ok(Some(message::PersonPhotograph { record, kind, image: image.header.id.to_string() }));
            }
        }
        Ok(None)
    }

    /// The message for a mention. The reason for its grouping (`tie`) and the record's details are added separately.
    pub fn record_message(&self, mention: &Mention) -> Result<message::GroupedRecord> {
        let seen = self.get(mention.record)?;
        let Identity { names, birth_dates, nationalities, documents } = combined(&[&mention.identity]);
        let number = match &seen.body {
            Body::Document(document) => document.number.clone(),
            Body::Case(case) => case.case.number.clone(),
            Body::Entry(entry) => entry.body.journey.number.clone(),
            Body::Lookout(_) | Body::Subject(_) | Body::Crossing(_) => String::new(),
        };
        Ok(message::GroupedRecord {
            id: mention.record.to_string(),
            kind: mention.kind.to_string(),
            place: mention.place as u32,
            people: seen.people.len() as u32,
            number,
            created_at: mention.created.rfc3339_seconds(),
            ended: !seen.is_current(),
            correctable: seen.is_current() && may_be_linked(mention.kind),
            name: names.into_iter().next().unwrap_or_default(),
            birth_dates: birth_dates.iter().map(ToString::to_string).collect(),
            nationalities,
            documents: documents.into_iter().map(document_message).collect(),
            ..Default::default()
        })
    }

    /// Adds a record as the lists of its kind show it.
    pub async fn add_details(&self, id: RecordId, record: &mut message::GroupedRecord) -> Result<()> {
        let (service, seen) = (self.service, self.get(id)?);
        let header = seen.header();
        match &seen.body {
            Body::Lookout(_) => record.lookout = Some(service.records.message(&seen.stored)?),
            Body::Subject(_) => {}
            Body::Document(document) => record.document = Some(document.as_ref().clone().message(header)),
            Body::Crossing(crossing) => {
                record.crossing = Some(crossing_record(id, &header.created, crossing.as_ref().clone()));
            }
            Body::Case(case) => {
                let reader = self.readers.of(header.kind).ok_or(ApiError::NoRecord)?;
                let case = service.case_reader.with_departure(reader, case.as_ref().clone()).await?;
                record.case = Some(service.case_reader.case_summary(reader, &case).await?);
            }
            Body::Entry(entry) => record.passenger = Some(service.manifests.carrier_data(entry).await?),
        }
        Ok(())
    }
}
