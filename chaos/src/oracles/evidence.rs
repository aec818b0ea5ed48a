//! The audit event of each answer, found by the client's receipt and decrypted with the cluster's key.

use std::collections::BTreeMap;

use client::v1;
use model::audit::event::EventPayload;
use model::audit::leaf::{Leaf, receipt_of};
use model::audit::merkle::Hash;
use model::base::ids::{GroupId, from_hex};
use model::cluster::island::carries_decision;
use model::keys::seal::{Keyring, Scope};
use prost::Message;
use sha2::{Digest, Sha256};

use crate::history::{Answer, Call, Operation};
use crate::monitor::Seen;

/// A decrypted event.
pub struct Event {
    /// The group whose log has it.
    pub group: GroupId,
    pub leaf: Leaf,
    pub payload: EventPayload,
    /// When a replica first applied it. It was durable before that.
    pub applied_ms: u64,
}

impl Event {
    /// Whether an offline port (an island) authorised the call, from its own copy of the directory, which may be of any
    /// age.
    pub fn is_decided_offline(&self) -> bool {
        self.payload.epoch.is_some()
    }

    /// The port that relayed the check to the node that answered, if one did.
    pub fn relayed_by(&self) -> Option<u64> {
        self.payload.address.as_deref()?.rsplit_once(" via node ")?.1.parse().ok()
    }

    /// The applied index of each group on the node that answered.
    pub fn positions(&self) -> BTreeMap<GroupId, u64> {
        let positions = self.payload.as_of.iter();
        positions.filter_map(|position| Some((position.group.parse().ok()?, position.applied))).collect()
    }
}

/// An answer with record data: its receipt, and the bytes that the digest covers.
pub struct Held {
    pub operation: usize,
    pub receipt: String,
    /// The audit group that it names.
    pub group: String,
    pub body: Vec<u8>,
}

/// All answers and the events behind them.
pub struct Evidence {
    pub held: Vec<Held>,
    events: BTreeMap<Hash, Event>,
    /// Leaves that cannot be decoded, or whose payload cannot be decrypted.
    pub unreadable: Vec<String>,
}

impl Evidence {
    /// Collects the clients' receipts, and decrypts every observed leaf.
    pub fn gather(seen: &Seen, operations: &[Operation], keyring: &Keyring) -> Self {
        let (mut events, mut unreadable) = (BTreeMap::new(), Vec::new());
        for ((group, index), stored) in &seen.leaves {
            let leaf = match stored.open(*index) {
                Ok(leaf) => leaf,
                Err(error) => {
                    unreadable.push(format!("{group}: {error}"));
                    continue;
                }
            };
            let plain =
                stored.payload.as_ref().and_then(|sealed| keyring.open(Scope::Event(leaf.header.id), sealed).ok());
            let payload = plain.and_then(|plain| EventPayload::from_cbor(&plain).ok());
            if payload.is_none() {
                unreadable.push(format!("{group}: the payload of leaf {index} cannot be decrypted"));
            }
            let payload = payload.unwrap_or_default();
            let hash = stored.hash();
            let applied_ms = seen.leaf_at.get(&hash).map_or(u64::MAX, |(_, at)| *at);
            if events.insert(receipt_of(&stored.bytes), Event { group: *group, leaf, payload, applied_ms }).is_some() {
                unreadable.push(format!("{group}: leaf {index} has the receipt of another"));
            }
        }
        let mut held = Vec::new();
        for (operation, call) in operations.iter().enumerate() {
            if let Some(answer) = call.answer() {
                let answers = bodies(answer).into_iter();
                held.extend(answers.map(|(v1::AuditRef { receipt, group, .. }, body)| Held {
                    operation,
                    receipt,
                    group,
                    body,
                }));
            }
        }
        Self { held, events, unreadable }
    }

    /// The event of a receipt.
    pub fn event(&self, receipt: &str) -> Option<&Event> {
        let hash = from_hex(receipt).and_then(|bytes| Hash::try_from(bytes.as_slice()).ok())?;
        self.events.get(&hash)
    }

    /// The event behind a screening.
    pub fn of_screen(&self, answer: &v1::ScreenResponse) -> Option<&Event> {
        self.event(&answer.audit.as_ref()?.receipt)
    }

    /// The event of a screening or an inspection.
    pub fn of_primary(&self, operation: &Operation) -> Option<&Event> {
        match operation.answer()? {
            Answer::Screened(answer) => self.of_screen(answer),
            Answer::Inspected(answer) => self.event(&answer.audit.as_ref()?.receipt),
            _ => None,
        }
    }

    /// Whether an island decided on a call.
    pub fn is_decided_offline(&self, operation: &Operation) -> bool {
        self.of_primary(operation).is_some_and(Event::is_decided_offline)
            || (matches!(operation.answer(), Some(Answer::Disposed(answer)) if answer.pending)
                && !self.is_deferred(operation))
    }

    /// Whether a disposition was deferred because its records group was down, and only connected nodes accepted it. The
    /// oracles' exemptions for islands do not apply to such a disposition.
    fn is_deferred(&self, operation: &Operation) -> bool {
        let Call::Dispose { request, .. } = &operation.call else { return false };
        let decision_events = Vec::from_iter(
            self.events().filter(|it| it.leaf.header.id == request.0 && carries_decision(&it.leaf.header)),
        );
        !decision_events.is_empty() && decision_events.iter().all(|event| event.leaf.spooled.is_none())
    }

    /// All events.
    pub fn events(&self) -> impl Iterator<Item = &Event> {
        self.events.values()
    }
}

/// Whether an event's digest is that of the bytes.
pub fn fits(event: &Event, body: &[u8]) -> bool {
    let nonce = event.payload.nonce.unwrap_or_default();
    let digest: [u8; 32] = Sha256::new().chain_update(nonce).chain_update(body).finalize().into();
    event.leaf.header.answer == Some(digest)
}

fn receipt(audit: &Option<v1::AuditRef>) -> v1::AuditRef {
    audit.clone().unwrap_or_default()
}

/// The receipts and bytes of the record data in an answer.
fn bodies(answer: &Answer) -> Vec<(v1::AuditRef, Vec<u8>)> {
    match answer {
        Answer::Screened(it) => {
            let body = v1::ScreenResponse { as_of: None, audit: None, ..(**it).clone() };
            vec![(receipt(&it.audit), body.encode_to_vec())]
        }
        Answer::Inspected(it) => {
            let body = v1::InspectResponse { as_of: None, audit: None, ..(**it).clone() };
            vec![(receipt(&it.audit), body.encode_to_vec())]
        }
        Answer::Crossed(it) => {
            vec![(receipt(&it.audit), v1::CrossingsResponse { audit: None, ..it.clone() }.encode_to_vec())]
        }
        Answer::Crossing(it) => {
            vec![(receipt(&it.audit), v1::GetCrossingResponse { audit: None, ..(**it).clone() }.encode_to_vec())]
        }
        Answer::LateHits(it) => {
            vec![(receipt(&it.audit), v1::LateHitsResponse { audit: None, ..it.clone() }.encode_to_vec())]
        }
        Answer::Placed(_) => Vec::new(),
        Answer::Walked(it) => {
            vec![(receipt(&it.audit), v1::LinksResponse { audit: None, ..it.clone() }.encode_to_vec())]
        }
        Answer::Record(it) => {
            vec![(receipt(&it.audit), v1::LookoutRecord { audit: None, ..(**it).clone() }.encode_to_vec())]
        }
        Answer::Listed(it) => {
            vec![(receipt(&it.audit), v1::ListLookoutsResponse { audit: None, ..it.clone() }.encode_to_vec())]
        }
        Answer::Versions(it) => {
            vec![(receipt(&it.audit), v1::HistoryResponse { audit: None, ..it.clone() }.encode_to_vec())]
        }
        Answer::Audit(it) => {
            vec![(receipt(&it.audit), v1::ReadAuditResponse { audit: None, ..it.clone() }.encode_to_vec())]
        }
        Answer::Certificates(it) => {
            vec![(receipt(&it.audit), v1::ListPurgeCertificatesResponse { audit: None, ..it.clone() }.encode_to_vec())]
        }
        Answer::Cases(it) => {
            vec![(receipt(&it.audit), v1::ListCasesResponse { audit: None, ..it.clone() }.encode_to_vec())]
        }
        Answer::Submitted(it) => {
            vec![(receipt(&it.audit), v1::SubmitManifestResponse { audit: None, ..it.clone() }.encode_to_vec())]
        }
        Answer::Updates(it) if it.updates.is_empty() => Vec::new(),
        Answer::Updates(it) => {
            vec![(receipt(&it.audit), v1::BoardingUpdatesResponse { audit: None, ..it.clone() }.encode_to_vec())]
        }
        Answer::Fed(it) if it.items.is_empty() => Vec::new(),
        Answer::Fed(it) => vec![(receipt(&it.audit), v1::FeedPage { audit: None, ..it.clone() }.encode_to_vec())],
        Answer::Hits(it) => {
            vec![(receipt(&it.audit), v1::SubscriptionHitsResponse { audit: None, ..(**it).clone() }.encode_to_vec())]
        }
        Answer::Found(it) => {
            vec![(receipt(&it.audit), v1::FindResponse { audit: None, ..it.clone() }.encode_to_vec())]
        }
        Answer::Reviewed(it) => {
            vec![(receipt(&it.audit), v1::ReviewMatchesResponse { audit: None, ..it.clone() }.encode_to_vec())]
        }
        Answer::Accepted(_) | Answer::Acknowledgements(_) | Answer::Chip(_) | Answer::Words(_) => Vec::new(),
        Answer::Imported(steps) => steps
            .iter()
            .filter(|step| step.audit.is_some())
            .map(|it| (receipt(&it.audit), v1::ImportProgress { audit: None, ..it.clone() }.encode_to_vec()))
            .collect(),
        Answer::Changed(_) | Answer::Overridden(_) | Answer::Disposed(_) | Answer::Checkpoint(_) | Answer::Done => {
            Vec::new()
        }
    }
}
