//! The edit of an approved lookout that waits for a second person. It is stored beside the lookout, and every change to
//! it makes a new version of the lookout, so that one version number identifies the state of both.

use serde::{Deserialize, Serialize};

use crate::base::codec::Stored;
use crate::base::ids::{RecordId, Token, UserId};
use crate::base::time::UnixMillis;
use crate::crypto::sealed::Sealed;
use crate::records::life::Stage;
use crate::records::lookout::Lookout;
use crate::records::record::RecordHeader;

/// What the editors ask for. It is stored only in encrypted form.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Proposal {
    /// The whole content after approval.
    pub lookout: Lookout,
    /// The reason for taking the lookout off primary, if that is asked for.
    pub off_primary: Option<String>,
}

impl Stored for Proposal {
    const TAG: u16 = 410;
    const VERSION: u8 = 1;
}

impl Proposal {
    /// A proposal to replace the lookout's content and, optionally, to take it off primary.
    pub fn new(lookout: Lookout, off_primary: Option<String>) -> Self {
        Self { lookout, off_primary }
    }
}

/// An encrypted [`Proposal`], with the plaintext fields that replicas need in order to apply commands to it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct SealedProposal {
    /// The keyed digest of the proposed content.
    pub content: Token,
    pub off_primary: bool,
    pub sealed: Sealed,
}

impl SealedProposal {
    /// `sealed` is bound to the lookout, like its versions.
    pub fn new(content: Token, off_primary: bool, sealed: Sealed) -> Self {
        Self { content, off_primary, sealed }
    }
}

/// All unapproved edits of one lookout.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct PendingEdit {
    pub id: RecordId,
    /// While unapproved additions are in force, the approved version to return to.
    pub approved: Option<u64>,
    pub proposal: SealedProposal,
    /// Everyone who contributed, the latest last. None of them may approve it.
    pub editors: Vec<UserId>,
    pub edited: UnixMillis,
}

impl Stored for PendingEdit {
    const TAG: u16 = 411;
    const VERSION: u8 = 1;
}

impl PendingEdit {
    /// The version number by which key rotation identifies a pending edit's ciphertext. Real versions start at 1.
    pub(crate) const BODY_VERSION: u64 = 0;

    /// The part of the edit that still needs a decision once the lookout has this version, if any.
    pub(crate) fn remaining(mut self, header: &RecordHeader) -> Option<Self> {
        let stage = header.stage()?;
        self.approved = self.approved.filter(|_| stage == Stage::Provisional);
        self.proposal.off_primary &= stage.is_on_primary();
        let is_open = self.approved.is_some() || self.proposal.off_primary || self.proposal.content != header.content;
        (is_open && stage != Stage::Removed).then_some(self)
    }
}

impl RecordHeader {
    /// The stage of a lookout; None for other records.
    pub fn stage(&self) -> Option<Stage> {
        self.life.primary.as_ref().map(|place| place.stage)
    }
}
