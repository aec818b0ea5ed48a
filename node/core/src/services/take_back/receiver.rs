//! After a restore, nodes of the old cluster offer the record versions that they still hold. This module stores those
//! that the restore lost unintentionally, and audits those that it does not store.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::try_join_all;
use model::audit::event::{EventDraft, EventHeader, EventKind, EventPayload, Term, Verdict};
use model::audit::groups::FIRST;
use model::base::codec;
use model::base::error::Invalid;
use model::base::ids::{NodeId, RequestId};
use model::base::time::Entropy;
use model::command::append::AppendEvents;
use model::command::later::Later;
use model::command::recovery::take_back::{Fate, TakeBack, Terms, fate};
use model::command::{Command, Outcome};
use model::keys::seal::Scope;
use model::records::lookout::Lookout;
use model::records::record::{RecordHeader, RecordKind, StoredRecord};
use model::records::travel_document::TravelDocument;
use raft::group::Group;
use raft::groups::Groups;
use raft::outbox::of_the_cluster;
use raft::routing::Share;

use super::plans::Plans;
use super::{Offer, Reply, VERSIONS_MAX, decode, encode};
use crate::records::{DATASET, Records, crypto_error};
use crate::runtime::error::{ApiError, Result};
use crate::runtime::queries::queries;
use crate::runtime::topology::of_the_node;

/// The deadline of a call to a group.
const DEADLINE: Duration = Duration::from_secs(4);

queries! {
    light FateOfOffer { header: RecordHeader, terms: Terms } -> Fate = |state, _| fate(state.0, header, *terms);
}

/// Answers the offers of nodes from before a restore.
pub struct Receiver {
    pub groups: Groups,
    pub records: Records,
    pub entropy: Arc<dyn Entropy>,
}

/// The sender of an offer.
#[derive(Clone, Copy)]
struct Origin<'a> {
    node: NodeId,
    port: &'a str,
}

impl Receiver {
    /// Answers an encoded offer. After a failure the sender repeats it.
    pub async fn take(&self, from: NodeId, offer: &[u8]) -> Result<Vec<u8>> {
        let Offer { epoch, port, group, versions } = decode(offer)?;
        if versions.len() > VERSIONS_MAX {
            return Err(Invalid::new("versions", format!("has more than {VERSIONS_MAX}")).into());
        }
        let plans = Plans::since(epoch, &self.groups, self.records.keys()).await?;
        self.records.keys().ready_for(DATASET, DEADLINE).await?;
        let (routing, origin) = (self.groups.linearize(DEADLINE).await?, Origin { node: from, port: &port });
        let mut calls = Vec::new();
        for record_versions in versions.chunk_by(|one, next| one.header.id == next.header.id) {
            let share = routing.holder(record_versions[0].header.id.slot())?;
            calls.push(self.take_versions(origin, share, record_versions, plans.terms([group, share.id()])));
        }
        let mut by_fate = BTreeMap::<Fate, Vec<&RecordHeader>>::new();
        for (fate, version) in try_join_all(calls).await?.into_iter().flatten().zip(&versions) {
            by_fate.entry(fate).or_default().push(&version.header);
        }
        by_fate.remove(&Fate::Known);
        let taken = by_fate.remove(&Fate::Taken).unwrap_or_default().len() as u64;
        let left_out: u64 = by_fate.values().map(|headers| headers.len() as u64).sum();
        let unreadable = by_fate.get(&Fate::Unreadable).map_or(0, |headers| headers.len() as u64);
        for (fate, headers) in by_fate {
            self.audit_left_out(origin, fate, &headers).await?;
        }
        if taken + left_out > 0 {
            tracing::warn!(event = "alarm", %from, taken, left_out, "a port offered versions that the restore lacked");
        }
        encode(&Reply { since: plans.complete_until(), taken, left_out, unreadable })
    }

    /// Decides what to do with each version of one record.
    async fn take_versions(
        &self,
        origin: Origin<'_>,
        share: &Share,
        versions: &[StoredRecord],
        terms: Terms,
    ) -> Result<Vec<Fate>> {
        let mut fates = Vec::new();
        for version in versions {
            let mut fate = share.query(&FateOfOffer { header: version.header.clone(), terms }).await?;
            if fate == Fate::Taken {
                match self.under_data_key(version)? {
                    Some(record) => {
                        let command = TakeBack { record, terms, event: self.event(origin, Vec::new())? };
                        propose(share.group(), Later::TakeBack(Box::new(command)).into()).await?;
                    }
                    None => fate = Fate::Unreadable,
                }
            }
            fates.push(fate);
        }
        Ok(fates)
    }

    /// Re-encrypts a version under a data key. None if it is not a readable lookout or document, since one that the
    /// index could not read must not be stored.
    fn under_data_key(&self, StoredRecord { header, sealed }: &StoredRecord) -> Result<Option<StoredRecord>> {
        let (keys, scope) = (self.records.keys(), Scope::Record(DATASET, header.id));
        let plain = keys.open(scope, sealed).map_err(|error| crypto_error("the port's root key is needed", &error))?;
        let is_readable = match header.kind {
            RecordKind::Lookout => codec::decode::<Lookout>(&plain).is_ok(),
            RecordKind::TravelDocument | RecordKind::EnhancedDocument => {
                codec::decode::<TravelDocument>(&plain).is_ok()
            }
            _ => false,
        };
        let sealed = keys.seal_record(DATASET, scope, &plain).map_err(|error| crypto_error("a new body", &error))?;
        Ok((is_readable && header.dataset == DATASET).then(|| StoredRecord { header: header.clone(), sealed }))
    }

    /// Audits the versions that were left out. It names them as the event of a change does: by id, number, user and
    /// time.
    async fn audit_left_out(&self, origin: Origin<'_>, fate: Fate, headers: &[&RecordHeader]) -> Result<()> {
        let term = |RecordHeader { id, kind, version, updated, .. }: &RecordHeader| Term {
            field: "left_out".into(),
            value: format!("{kind} {id} version {version} by {} at {}", updated.by, updated.at.rfc3339_seconds()),
        };
        let mut event = self.event(origin, headers.iter().copied().map(term).collect())?;
        (event.header.verdict, event.header.code) = (Verdict::Unchanged.number(), Some(fate.to_string()));
        propose(self.groups.get(FIRST)?, Command::AppendEvents(AppendEvents { events: vec![event] })).await
    }

    fn event(&self, origin: Origin<'_>, mut terms: Vec<Term>) -> Result<EventDraft> {
        let (keys, caller) = (self.records.keys(), of_the_node(self.groups.router().me(), origin.port)?);
        let id = RequestId::new(keys.now(), self.entropy.sixteen());
        terms.insert(0, Term { field: "node".into(), value: origin.node.to_string() });
        let payload = keys.seal_event(id.0, &EventPayload { terms, ..EventPayload::default() }.to_cbor());
        Ok(EventDraft {
            header: EventHeader::new(EventKind::Restore, id, &caller, id.time()),
            payload: payload.map_err(|error| ApiError::Internal(error.to_string()))?,
            tokens: Vec::new(),
        })
    }
}

async fn propose(group: &Group, command: Command) -> Result<()> {
    match group.propose(&of_the_cluster(command), DEADLINE).await? {
        Outcome::Refused(refusal) => Err(refusal.into()),
        _ => Ok(()),
    }
}
