//! The keys of the audit log's index, which find events without a full scan.

use super::circumstances::SessionName;
use super::event::EventDraft;
use crate::base::ids::{RecordId, Token};

/// One lookup key of an event.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub enum FoundBy {
    User(String),
    Port(String),
    Session(SessionName),
    /// A changed record, which the event names in plaintext.
    Changed(RecordId),
    /// A subject of the encrypted payload ([`super::subject`]).
    Token(Token),
}

/// All lookup keys of an event.
pub fn ways(event: &EventDraft) -> Vec<FoundBy> {
    let header = &event.header;
    let session = header.circumstances.as_ref().and_then(|it| it.session);
    let mut ways = vec![FoundBy::User(header.user.clone()), FoundBy::Port(header.port.clone())];
    ways.extend(session.map(FoundBy::Session));
    ways.extend(header.changes.iter().map(|changed| FoundBy::Changed(RecordId(changed.id))));
    ways.extend(event.tokens.iter().map(|token| FoundBy::Token(*token)));
    ways
}
