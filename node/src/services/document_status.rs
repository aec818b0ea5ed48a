//! The status of a document that a traveller presents.

use access::Object;
use model::access::admit::{Hidden, Seen};
use model::ids::RecordId;
use model::record::{RecordHeader, RecordKind, RecordState, StoredRecord};
use model::time::UnixMillis;
use model::travel_document::{ShownDocument, TravelDocument, key_of, meant, standing};
use proto::v1 as message;
use raft::error::GroupError;

use super::Api;
use super::documents::is_reported;
use crate::gate::Admitted;
use crate::gate::cut::Cut;
use crate::records::DATASET;
use crate::runtime::error::ApiError;

/// A document that a group holds, as much of it as the caller may be told at the lane.
struct Held {
    /// Where he may read the record.
    id: Option<RecordId>,
    document: TravelDocument,
}

/// Whether the caller may be told of an enhanced document.
type Opens<'a> = dyn Fn(&RecordHeader) -> bool + Sync + 'a;

impl Api {
    /// The active documents among these records. Lookouts and subject records have the same tokens.
    pub(super) async fn documents_among(&self, ids: Vec<RecordId>) -> Result<Vec<StoredRecord>, ApiError> {
        let mut found = Vec::new();
        for id in ids {
            found.extend(self.0.store.get(DATASET, id).await?);
        }
        let kinds = [RecordKind::TravelDocument, RecordKind::EnhancedDocument];
        found.retain(|record| record.header.state == RecordState::Active && kinds.contains(&record.header.kind));
        Ok(found)
    }

    /// What is known of a document that is shown, by this node's replicas. Of one that is hidden from the caller he
    /// hears at the lane how it stands, as he hears there of every lookout what to do; of one for the lane alone nobody
    /// else hears anything (R19).
    ///
    /// A group that does not answer is an error, unless another one has told that the document must not be used: nobody
    /// can know whether it would have.
    pub(super) async fn document_standing(
        &self,
        admitted: &Admitted,
        shown: &ShownDocument,
    ) -> Result<message::DocumentStanding, ApiError> {
        let opens = |header: &RecordHeader| self.0.gate.would_open(admitted, Object::of(header));
        self.standing_among(shown, admitted.at, (&admitted.cut, &opens), Some(admitted)).await
    }

    /// The standing of the first of these documents that is reported lost, stolen or revoked, as far as the caller may know.
    /// The search that goes with it has checked that the replicas are fresh.
    pub(super) async fn first_reported(
        &self,
        admitted: &Admitted,
        documents: &[ShownDocument],
    ) -> Result<Option<message::DocumentStanding>, ApiError> {
        let opens = |header: &RecordHeader| self.0.gate.would_open(admitted, Object::of(header));
        for shown in documents {
            let standing = self.standing_among(shown, admitted.at, (&admitted.cut, &opens), None).await?;
            if is_reported(&standing) {
                return Ok(Some(standing));
            }
        }
        Ok(None)
    }

    /// [`Self::document_standing`] for an answer that was given at a time, by what is known now.
    pub(super) async fn document_standing_now(
        &self,
        (cut, with_enhanced): (&Cut, bool),
        shown: &ShownDocument,
        at: UnixMillis,
    ) -> Result<message::DocumentStanding, ApiError> {
        self.standing_among(shown, at, (cut, &|_| with_enhanced), None).await
    }

    /// With `fresh_for`, a replica that is too stale for that request counts as not answering.
    async fn standing_among(
        &self,
        shown: &ShownDocument,
        at: UnixMillis,
        (cut, opens): (&Cut, &Opens<'_>),
        fresh_for: Option<&Admitted>,
    ) -> Result<message::DocumentStanding, ApiError> {
        let (mut held, mut silent) = (Vec::new(), None);
        // What cannot be read is the number of no document.
        if let Ok(key) = key_of(&shown.number) {
            let token = self.0.records.keys().ring().token(&key);
            let found = self.0.store.find(DATASET, token).await?;
            silent = found.missing;
            for (group, ids) in found.groups {
                let of_group = async {
                    if let Some(admitted) = fresh_for {
                        self.copy_age(admitted, self.0.groups.get(group)?)?;
                    }
                    self.documents_held(cut, opens, self.documents_among(ids?).await?)
                };
                match of_group.await {
                    Ok(found) => held.extend(found),
                    Err(error @ ApiError::Group(GroupError::Unavailable { .. } | GroupError::NoReplica { .. })) => {
                        silent = Some(error);
                    }
                    Err(error) => return Err(error),
                }
            }
        }
        let documents: Vec<&TravelDocument> = held.iter().map(|held| &held.document).collect();
        let found = meant(&documents, shown).map(|at| &held[at]);
        let stands = standing(found.map(|held| &held.document), shown, at);
        if let Some(error) = silent.filter(|_| !stands.state.is_reported()) {
            return Err(error);
        }
        let document = found.map(|held| &held.document);
        Ok(message::DocumentStanding {
            state: stands.state.to_string(),
            id: found.and_then(|held| held.id).map(|id| id.to_string()).unwrap_or_default(),
            kind: document.map(|document| document.kind.to_string()).unwrap_or_default(),
            expires: document.and_then(|document| document.expires).map(|date| date.to_string()).unwrap_or_default(),
            holder_differs: stands.holder_differs,
        })
    }

    /// Those of these documents that the caller may be told of.
    fn documents_held(&self, cut: &Cut, opens: &Opens<'_>, records: Vec<StoredRecord>) -> Result<Vec<Held>, ApiError> {
        let mut held = Vec::new();
        for record in records {
            let RecordHeader { id, kind, .. } = record.header;
            let enhanced = kind == RecordKind::EnhancedDocument;
            if enhanced && !opens(&record.header) {
                continue;
            }
            match cut.show(Hidden::new(record), true) {
                Seen::Full(record) => {
                    let document = self.0.records.open_as(record.get())?;
                    held.push(Held { id: Some(id).filter(|_| !enhanced), document });
                }
                Seen::Primary(record) => {
                    let document = record.minimal(|record| self.0.records.open_as(record))?;
                    held.push(Held { id: None, document });
                }
                Seen::Nothing => {}
            }
        }
        Ok(held)
    }

    /// Whether a number is that of a document for the lane alone, by what its issuer tells and whatever an officer took
    /// it for (R19).
    pub(super) async fn is_for_the_lane_alone(&self, number: &str) -> Result<bool, ApiError> {
        let Ok(key) = key_of(number) else { return Ok(false) };
        let token = self.0.records.keys().ring().token(&key);
        let found = self.0.store.find(DATASET, token).await?;
        for (_, ids) in found.groups {
            let there = self.documents_among(ids?).await?;
            if there.iter().any(|record| record.header.kind == RecordKind::EnhancedDocument) {
                return Ok(true);
            }
        }
        // It may stand in a slot that this node lacks just now.
        Ok(found.missing.is_some())
    }
}
