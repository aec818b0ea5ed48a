//! Encrypts and decrypts the pending edits of lookouts.

use model::base::codec::{self, Stored};
use model::base::ids::RecordId;
use model::keys::seal::Scope;
use model::records::life::{PendingEdit, Proposal, SealedProposal};
use model::records::lookout::Lookout;
use model::records::record::{Draft, RecordHeader};

use super::{DATASET, Records, crypto_error};
use crate::runtime::error::ApiError;

fn encoded<T: Stored>(value: &T) -> Result<Vec<u8>, ApiError> {
    codec::encode(value).map_err(|error| ApiError::Internal(error.to_string()))
}

impl Records {
    /// New content for a lookout, with the same owner, visibility and source.
    pub fn redraft(&self, header: &RecordHeader, lookout: &Lookout) -> Result<Draft, ApiError> {
        let RecordHeader { id, owner, level, labels, source, .. } = header;
        self.draft(*id, lookout, owner.clone(), *level, labels.clone(), source.clone())
    }

    /// A proposal as a command carries it. The lookouts' key must be ready, as for a draft.
    pub fn seal_proposal(&self, id: RecordId, proposal: &Proposal) -> Result<SealedProposal, ApiError> {
        let sealed = self.keys.seal_record(DATASET, Scope::Record(DATASET, id), &encoded(proposal)?);
        let sealed = sealed.map_err(|error| crypto_error("a new edit", &error))?;
        let content = self.keys.ring().content(&encoded(&proposal.lookout)?);
        Ok(SealedProposal::new(content, proposal.off_primary.is_some(), sealed))
    }

    pub fn open_proposal(&self, edit: &PendingEdit) -> Result<Proposal, ApiError> {
        let what = format!("the pending edit of {}", edit.id);
        let plain = self.keys.open(Scope::Record(DATASET, edit.id), &edit.proposal.sealed);
        let plain = plain.map_err(|error| crypto_error(&what, &error))?;
        codec::decode(&plain).map_err(|error| ApiError::Internal(format!("{what}: {error}")))
    }
}
