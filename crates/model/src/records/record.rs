//! A stored record: a header that the state machine (`apply`) may read, and an encrypted body that it never decrypts.

use serde::{Deserialize, Serialize};

use crate::base::codec::{self, CodecError, Stored};
use crate::base::ids::{AgencyId, RecordId, SourceList, Token, UserId};
use crate::base::limits::RECORD_LABELS_MAX;
use crate::base::time::UnixMillis;
use crate::compat::record_v1::StoredRecordV1;
use crate::crypto::sealed::Sealed;
pub use crate::records::kind::RecordKind;
use crate::records::kind::Removal;
use crate::records::labels::{Label, Labels, Visibility};
use crate::records::life::{Came, Life, Step};
use crate::records::lookout::SubjectKind;

crate::coded! {
    /// The dataset that a record belongs to (F1); each can be counted, moved and expired by itself.
    pub enum Dataset {
        1 "tecs" => Tecs,
        2 "apis" => Apis,
        3 "niis" => Niis,
        4 "bci" => Bci,
        5 "seacats" => Seacats,
    }
}

crate::coded! {
    /// Who may see a record (F13). Level 2 is retired: old records stay readable, new ones are refused.
    pub enum AccessLevel {
        1 "1" => One,
        2 "2" => Two,
        3 "3" => Three,
        4 "4" => Four,
    }
}

crate::coded! {
    /// Whether a record is in force.
    pub enum RecordState {
        1 "active" => Active,
        2 "removed" => Removed,
    }
}

/// Who changed a record and when, by log time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Stamp {
    pub by: UserId,
    pub at: UnixMillis,
}

/// The list that a record came from, and the list's own reference to it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Source {
    pub list: SourceList,
    pub reference: String,
}

impl Source {
    /// The id of a record of a kind that a partner sends through an interface. It is derived from a text with spaces,
    /// which no source name can contain, so it cannot collide with the id of a record from a list, a load or another
    /// interface.
    #[doc(hidden)]
    pub fn received_id(&self, kind: &str, partner: &AgencyId) -> RecordId {
        RecordId::of_source(&format!("received {kind} {partner} {}", self.list), &self.reference)
    }
}

/// The fields that a writer supplies. `apply` adds the version, state and stamps.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Draft {
    pub id: RecordId,
    pub kind: RecordKind,
    pub subject: SubjectKind,
    pub dataset: Dataset,
    pub owner: AgencyId,
    pub level: AccessLevel,
    /// Visibility labels that the writer names: classes at level 3, users at level 4.
    pub labels: Vec<String>,
    pub source: Option<Source>,
    /// Keyed tokens of documents, plates and registrations. A crossing lists a token twice to request a history row for
    /// it (see `storage/history.rs`).
    pub tokens: Vec<Token>,
    /// Keyed digest of the body, which detects an unchanged body without decrypting it.
    pub content: Token,
    /// When the record stops being in force. A tick of the log applies the expiry.
    pub expires: Option<UnixMillis>,
    pub sealed: Sealed,
}

/// All that `apply` may read of a record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecordHeader {
    pub id: RecordId,
    pub kind: RecordKind,
    pub subject: SubjectKind,
    pub dataset: Dataset,
    pub owner: AgencyId,
    pub level: AccessLevel,
    pub labels: Vec<String>,
    pub state: RecordState,
    /// 1 when created, one more with each change.
    pub version: u64,
    pub created: Stamp,
    pub updated: Stamp,
    pub source: Option<Source>,
    pub tokens: Vec<Token>,
    pub content: Token,
    pub expires: Option<UnixMillis>,
    pub life: Life,
}

/// A record as it is stored, one version of it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredRecord {
    pub header: RecordHeader,
    pub sealed: Sealed,
}

impl Stored for StoredRecord {
    const TAG: u16 = 2;
    const VERSION: u8 = 2;

    fn of_version(version: u8, payload: &[u8]) -> Option<Result<Self, CodecError>> {
        (version == 1).then(|| codec::payload::<StoredRecordV1>(payload).map(Self::from))
    }
}

impl RecordHeader {
    /// The tokens by which this version is found; a removed record has none.
    pub fn indexed_tokens(&self) -> &[Token] {
        if self.state == RecordState::Active { &self.tokens } else { &[] }
    }

    /// Whether it is in force with the same content as in its source list, so that an import changes nothing.
    pub fn is_as_listed(&self, content: Token) -> bool {
        self.content == content && self.state == RecordState::Active && self.life.came != Came::Online
    }

    /// The labels for its notes and images, so that they have the same audience. The creator of a level 4 record sees
    /// it without a label, but needs one for attachments that others create.
    pub fn labels_beside(&self) -> Vec<String> {
        let creator_label = (self.level == AccessLevel::Four).then(|| Label::User(self.created.by.clone()).to_string());
        let named = self.labels.iter().filter(|label| Some(*label) != creator_label.as_ref()).cloned();
        creator_label.clone().into_iter().chain(named).take(RECORD_LABELS_MAX).collect()
    }

    /// Whether removal needs two people. This holds for subject records and for lookouts that are not from a source
    /// list, unless only the creator can see the record.
    pub fn takes_two_to_remove(&self) -> bool {
        let by_kind = match self.kind.spec().removal {
            Removal::One => false,
            Removal::Two => true,
            Removal::TwoUnlessListed => self.source.is_none(),
        };
        by_kind && !self.is_private()
    }

    /// Whether only one user can see it, so that no second person could agree to a change.
    #[doc(hidden)]
    pub fn is_private(&self) -> bool {
        matches!(Labels::of(self).visibility, Visibility::Users(users) if users.len() == 1)
    }
}

impl StoredRecord {
    /// The first version of a record.
    pub fn created(draft: &Draft, stamp: Stamp) -> Self {
        let life = Life::begun(draft.kind, draft.source.is_some(), &stamp);
        Self::versioned(draft, 1, stamp.clone(), stamp, life)
    }

    /// The first version of a draft lookout, which stays off primary until it is submitted.
    pub fn drafted(draft: &Draft, stamp: Stamp) -> Self {
        let life = Life::drafted(draft.kind, &stamp);
        Self::versioned(draft, 1, stamp.clone(), stamp, life)
    }

    /// The next version, with content edited by a user.
    pub fn updated(&self, draft: &Draft, stamp: Stamp) -> Self {
        self.rewritten(Step::Edit, draft, stamp)
    }

    /// The next version, with content from its source list.
    pub fn listed(&self, draft: &Draft, stamp: Stamp) -> Self {
        self.rewritten(Step::List, draft, stamp)
    }

    /// New content never changes the record's owner or visibility.
    fn rewritten(&self, step: Step, draft: &Draft, stamp: Stamp) -> Self {
        let listed = draft.source.is_some();
        let life = self.header.life.after(step, listed, &stamp);
        let life = life.unwrap_or_else(|| Life::begun(draft.kind, listed, &stamp));
        let mut next = Self::versioned(draft, self.header.version + 1, self.header.created.clone(), stamp, life);
        next.header.owner = self.header.owner.clone();
        next.header.level = self.header.level;
        next.header.labels = self.header.labels.clone();
        next
    }

    /// The next version, no longer in force. The body stays readable in the history.
    pub fn removed(&self, stamp: Stamp) -> Self {
        let mut next = self.clone();
        if let Some(life) = self.header.life.after(Step::Remove, self.header.source.is_some(), &stamp) {
            next.header.life = life;
        }
        next.header.version += 1;
        next.header.state = RecordState::Removed;
        next.header.updated = stamp;
        next
    }

    /// The next version after a lifecycle step, with the same content. Returns `None` if the step is not allowed.
    pub fn advanced(&self, step: Step, stamp: Stamp) -> Option<Self> {
        let life = self.header.life.after(step, self.header.source.is_some(), &stamp)?;
        Some(self.living(life, stamp))
    }

    /// The next version, with the same content and a new lifecycle state.
    pub fn living(&self, life: Life, stamp: Stamp) -> Self {
        let mut next = self.clone();
        next.header.life = life;
        next.header.version += 1;
        next.header.updated = stamp;
        next
    }

    fn versioned(draft: &Draft, version: u64, created: Stamp, updated: Stamp, life: Life) -> Self {
        // No `..`, so that a new field must be handled here.
        let Draft { id, kind, subject, dataset, owner, level, labels, source, tokens, content, expires, sealed } =
            draft.clone();
        let header = RecordHeader {
            id,
            kind,
            subject,
            dataset,
            owner,
            level,
            labels,
            state: RecordState::Active,
            version,
            created,
            updated,
            source,
            tokens,
            content,
            expires,
            life,
        };
        Self { header, sealed }
    }
}
