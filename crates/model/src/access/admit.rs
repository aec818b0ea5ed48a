//! A record read from a store is [`Hidden`]: it has no accessor, and only the check of its labels opens it. Code that
//! skips the check therefore cannot return the record.
//!
//! ```compile_fail
//! use portcullis_model::access::admit::Hidden;
//! use portcullis_model::record::StoredRecord;
//!
//! fn answer(record: Hidden<StoredRecord>) -> StoredRecord {
//!     record.0
//! }
//! ```
//!
//! ```compile_fail
//! use portcullis_model::access::admit::Visible;
//! use portcullis_model::record::StoredRecord;
//!
//! fn unchecked(record: StoredRecord) -> Visible<StoredRecord> {
//!     Visible(record)
//! }
//! ```
//!
//! ```
//! use portcullis_model::access::admit::{Hidden, Visible, admit};
//! use portcullis_model::access::grants::Grants;
//! use portcullis_model::record::StoredRecord;
//!
//! fn answer(grants: &Grants, record: Hidden<StoredRecord>) -> Option<StoredRecord> {
//!     admit(grants, record).ok().map(Visible::into_inner)
//! }
//! ```

use crate::access::denial::Denial;
use crate::access::function::Function;
use crate::access::grants::{Grants, Sight, sight, why_hidden};
use crate::access::lists;
use crate::base::ids::SourceList;
use crate::base::known_bugs::{KnownBug, planted};
use crate::base::time::UnixMillis;
use crate::records::labels::Labels;
use crate::records::life::Presence;
use crate::records::record::StoredRecord;

/// Data whose visibility is decided by labels.
pub trait Labelled {
    fn labels(&self) -> Labels;

    /// The list whose grant also makes it visible.
    #[doc(hidden)]
    fn granted_list(&self) -> Option<&SourceList> {
        None
    }
}

impl Labelled for StoredRecord {
    fn labels(&self) -> Labels {
        Labels::of(&self.header)
    }

    fn granted_list(&self) -> Option<&SourceList> {
        lists::of(&self.header)
    }
}

/// Why content is hidden, or `None` if it is visible.
fn denial_of(grants: &Grants, content: &impl Labelled) -> Option<Denial> {
    let labels = content.labels();
    why_hidden(grants, &labels).filter(|_| !grants.opens_list(&labels, content.granted_list()))
}

/// Content whose labels have not been checked. Its `Debug` output omits the content.
#[derive(Clone)]
pub struct Hidden<T>(T);

/// Content that the caller may see.
#[derive(Debug, Clone)]
pub struct Visible<T>(T);

/// A lookout on primary (active at the lanes) whose record the officer may not see. Only its action and minimal
/// identifiers may be shown.
#[derive(Clone)]
pub struct OnPrimary<T>(T);

/// Content that a query matched but the caller may not see. Only the audit log records it.
#[derive(Clone)]
pub struct Withheld<T> {
    content: T,
    denial: Denial,
}

/// What a caller sees of a record.
#[derive(Debug, Clone)]
pub enum Seen<T> {
    Full(Visible<T>),
    Primary(OnPrimary<T>),
    Nothing,
}

impl<T> Hidden<T> {
    /// Wraps content read from a store.
    pub fn new(content: T) -> Self {
        Self(content)
    }
}

impl<T: Labelled> Hidden<T> {
    /// The labels that decide access. They reveal nothing of the content.
    pub fn labels(&self) -> Labels {
        self.0.labels()
    }
}

impl Hidden<StoredRecord> {
    /// Whether it is on primary at a given time. Every lane may know this.
    pub fn presence(&self, at: UnixMillis) -> Presence {
        self.0.header.life.presence(at)
    }
}

impl<T> std::fmt::Debug for Hidden<T> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Hidden")
    }
}

impl<T> std::fmt::Debug for OnPrimary<T> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("OnPrimary")
    }
}

impl<T> std::fmt::Debug for Withheld<T> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Withheld")
    }
}

impl<T> Visible<T> {
    pub fn get(&self) -> &T {
        &self.0
    }

    pub fn into_inner(self) -> T {
        self.0
    }

    /// Converts the content, keeping the proof that it is visible.
    pub fn map<U>(self, change: impl FnOnce(T) -> U) -> Visible<U> {
        Visible(change(self.0))
    }
}

impl<T> OnPrimary<T> {
    /// Lets `take` extract the action and minimal identifiers.
    pub fn minimal<U>(&self, take: impl FnOnce(&T) -> U) -> U {
        take(&self.0)
    }
}

impl<T> Withheld<T> {
    /// Why the caller may not see it.
    pub fn denial(&self) -> Denial {
        self.denial
    }

    /// Lets `take` extract what the audit log records. A test ensures that there is only one caller.
    pub fn for_the_audit<U>(&self, take: impl FnOnce(&T) -> U) -> U {
        take(&self.content)
    }
}

/// Opens content if the caller may see it. The reason for a denial is for the audit log only.
pub fn admit<T: Labelled>(grants: &Grants, hidden: Hidden<T>) -> Result<Visible<T>, Denial> {
    match denial_of(grants, &hidden.0).filter(|_| !planted(KnownBug::HiddenRecordOpened)) {
        None => Ok(Visible(hidden.0)),
        Some(denial) => Err(denial),
    }
}

/// Opens content without a check, where authentication is disabled: plain text on loopback, and the simulation. A test
/// ensures that there is only one caller.
pub fn without_gate<T>(hidden: Hidden<T>) -> Visible<T> {
    Visible(hidden.0)
}

/// Opens as much of a record as the caller may see when using `function`.
pub fn show<T: Labelled>(grants: &Grants, hidden: Hidden<T>, on_primary: bool, function: Function) -> Seen<T> {
    let labels = hidden.0.labels();
    match sight(grants, &labels, on_primary, function) {
        _ if planted(KnownBug::HiddenRecordOpened) => Seen::Full(Visible(hidden.0)),
        Sight::Full => Seen::Full(Visible(hidden.0)),
        _ if grants.opens_list(&labels, hidden.0.granted_list()) => Seen::Full(Visible(hidden.0)),
        Sight::Primary => Seen::Primary(OnPrimary(hidden.0)),
        Sight::None => Seen::Nothing,
    }
}

/// Wraps a match for the audit log if the caller may not see it; otherwise returns `None`.
pub fn withhold<T: Labelled>(grants: &Grants, hidden: Hidden<T>) -> Option<Withheld<T>> {
    let denial = denial_of(grants, &hidden.0)?;
    Some(Withheld { content: hidden.0, denial })
}
