//! Verifies checkpoints and inclusion proofs against the portal's own trust policy. Keys that a node sends are ignored.

use client::v1;
use model::audit::checkpoint::{Checkpoint, Malformed};
use model::audit::leaf::{Leaf, receipt_of};
use model::audit::merkle::{Hash, check_inclusion, leaf_hash};
use model::audit::note::{Note, NoteError};
use model::audit::trust::{Trust, TrustError};
use model::base::ids::{ClusterId, to_hex};
use model::base::time::UnixMillis;
use model::crypto::origin;
use serde::Serialize;
use sha2::{Digest, Sha256};

use crate::web::{Cx, Error};

#[derive(Debug, Clone, Serialize)]
#[serde(tag = "state", rename_all = "kebab-case")]
pub enum Outcome {
    NoPolicy,
    Unpublished,
    /// The log's signature is valid, but too few witnesses have cosigned.
    Unwitnessed {
        size: u64,
    },
    /// `witnesses` holds each one's name and when it cosigned.
    Verified {
        size: u64,
        root: String,
        witnesses: Vec<(String, String)>,
    },
    Failed {
        reason: String,
    },
}

#[derive(Debug, thiserror::Error)]
enum Fault {
    #[error(transparent)]
    Note(#[from] NoteError),
    #[error(transparent)]
    Malformed(#[from] Malformed),
    #[error(transparent)]
    Trust(TrustError),
    #[error("the checkpoint belongs to another log or year: {0}")]
    OtherLog(String),
    #[error("the proof is for a different event from the one shown")]
    OtherEvent,
    #[error("the event's encrypted details do not match their digest")]
    Payload,
    #[error("the inclusion proof does not lead to the checkpoint's root")]
    Path,
}

impl From<Fault> for Outcome {
    fn from(fault: Fault) -> Self {
        Self::Failed { reason: fault.to_string() }
    }
}

/// Verifies the log of one audit group.
pub struct Verifier {
    trust: Trust,
    cluster: ClusterId,
    group: String,
}

impl Verifier {
    /// None if the portal has no policy.
    pub fn of(cx: &Cx, group: &str) -> Result<Option<Self>, Error> {
        let settings = &cx.portal.settings;
        let trust = settings.audit_policy.as_deref().map(Trust::parse).transpose();
        let trust = trust.map_err(|error| Error::internal(format!("the portal's audit policy is invalid: {error}")))?;
        Ok(trust.map(|trust| Self { trust, cluster: settings.cluster, group: group.into() }))
    }

    pub fn checkpoint(&self, note: &str, year: u64) -> Outcome {
        if note.is_empty() {
            return Outcome::Unpublished;
        }
        match self.signed(note) {
            Ok((checkpoint, outcome)) if u64::from(origin::split(&checkpoint.origin).1) == year => outcome,
            Ok((checkpoint, _)) => Fault::OtherLog(checkpoint.origin).into(),
            Err(fault) => fault.into(),
        }
    }

    /// Whether `event`, as the page shows it, has this receipt and is under a trusted checkpoint.
    pub fn event(&self, receipt: &str, event: &v1::AuditEvent, proof: &v1::ProveResponse) -> Outcome {
        is_leaf_of(receipt, event, proof).and_then(|()| self.included(proof)).unwrap_or_else(Outcome::from)
    }

    fn included(&self, proof: &v1::ProveResponse) -> Result<Outcome, Fault> {
        let (checkpoint, outcome) = self.signed(&proof.checkpoint)?;
        let path = proof.path.iter().map(|hash| Hash::try_from(hash.as_slice()).map_err(|_| Fault::Path));
        let path = path.collect::<Result<Vec<_>, _>>()?;
        check_inclusion(leaf_hash(&proof.leaf), proof.place, checkpoint.size, &path, checkpoint.root)
            .map_err(|_| Fault::Path)?;
        Ok(outcome)
    }

    fn signed(&self, note: &str) -> Result<(Checkpoint, Outcome), Fault> {
        let note = Note::parse(note.as_bytes())?;
        let checkpoint = Checkpoint::parse(&note.text)?;
        // A policy may trust several logs. The name of a restored cluster's log has its epoch in the middle.
        let (log, size) = (origin::split(&checkpoint.origin).0, checkpoint.size);
        if !log.starts_with(&format!("portcullis/{}/", self.cluster)) || !log.ends_with(&format!("/{}", self.group)) {
            return Err(Fault::OtherLog(checkpoint.origin));
        }
        let outcome = match self.trust.check(&note) {
            Ok(trusted) => {
                let time = |seconds: u64| UnixMillis(seconds.saturating_mul(1_000)).rfc3339_seconds();
                let witnesses = trusted.cosigned.into_iter().map(|(name, at)| (name, time(at))).collect();
                Outcome::Verified { size, root: to_hex(&checkpoint.root), witnesses }
            }
            Err(TrustError::Witnesses { .. }) => Outcome::Unwitnessed { size },
            Err(error) => return Err(Fault::Trust(error)),
        };
        Ok((checkpoint, outcome))
    }
}

fn is_leaf_of(receipt: &str, event: &v1::AuditEvent, proof: &v1::ProveResponse) -> Result<(), Fault> {
    let Leaf { index, header, payload, .. } = Leaf::read(&proof.leaf).map_err(|_| Fault::OtherEvent)?;
    let facts = [
        (&event.kind, header.kind().map_or(header.kind.to_string(), |kind| kind.to_string())),
        (&event.verdict, header.verdict().map_or(header.verdict.to_string(), |verdict| verdict.to_string())),
        (&event.at, UnixMillis(header.at_ms).rfc3339()),
        (&event.answer_sha256, header.answer.map(|digest| to_hex(&digest)).unwrap_or_default()),
        (&event.user, header.user),
        (&event.agency, header.agency),
        (&event.port, header.port),
        (&event.purpose, header.purpose),
    ];
    let has_receipt = [receipt_of(&proof.leaf), leaf_hash(&proof.leaf)].iter().any(|hash| to_hex(hash) == receipt);
    if !has_receipt || event.index != index || facts.iter().any(|(shown, logged)| *shown != logged) {
        return Err(Fault::OtherEvent);
    }
    if !event.payload_destroyed && Hash::from(Sha256::digest(&proof.payload)) != payload {
        return Err(Fault::Payload);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use model::audit::note::{SignatureKind, SignerKey};

    use super::*;

    #[test]
    fn a_proof_needs_the_right_leaf_log_key_and_witnesses() {
        let cluster = ClusterId([7; 16]);
        let origin = format!("portcullis/{cluster}/audit-0");
        let key = |seed| SignerKey::new(&origin, SignatureKind::Log, &[seed; 32]).expect("key");
        let witness = SignerKey::new("witness", SignatureKind::Cosignature, &[9; 32]).expect("key");
        let checkpoint = Checkpoint { origin: origin.clone(), size: 1, root: leaf_hash(b"event") };
        let verify = |leaf: &str, group: &str, seed, quorum: &str| {
            let policy = format!("log {}\nwitness w {}\nquorum {quorum}", key(1).verifier(), witness.verifier());
            let verifier = Verifier { trust: Trust::parse(&policy).expect("policy"), cluster, group: group.into() };
            let checkpoint = checkpoint.signed(&key(seed)).to_string();
            verifier.included(&v1::ProveResponse { leaf: leaf.into(), checkpoint, ..Default::default() })
        };
        assert!(matches!(verify("event", "audit-0", 1, "none"), Ok(Outcome::Verified { .. })));
        assert!(matches!(verify("event", "audit-0", 1, "w"), Ok(Outcome::Unwitnessed { .. })));
        assert!(matches!(verify("other", "audit-0", 1, "w"), Err(Fault::Path)));
        assert!(matches!(verify("event", "audit-1", 1, "none"), Err(Fault::OtherLog(_))));
        assert!(matches!(verify("event", "audit-0", 2, "none"), Err(Fault::Trust(_))));
    }
}
