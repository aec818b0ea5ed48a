//! Queries, answers and tasks in the entry store. They are protobuf messages: never reuse a tag.

use model::base::ids::RecordId;
use proto::federation::kind;
use proto::v1 as message;

use crate::records::entries::Collection;

/// The key of a query in its own collection.
pub const QUERY: &str = "query";

/// The record id that places all these collections in one slot, so that a query and its tasks are written atomically.
pub fn home() -> RecordId {
    RecordId::of_object("federation", "")
}

/// The collection that holds one query with its answers and confirmations.
pub fn folder(query: RecordId) -> Collection {
    Collection::new(home(), &format!("query/{query}"))
}

/// A partner's unanswered tasks, by [`TaskId::key`].
pub fn queue(partner: &str) -> Collection {
    Collection::new(home(), &format!("tasks/{partner}"))
}

#[derive(Clone, PartialEq, prost::Message)]
pub struct Query {
    /// The account that asked.
    #[prost(string, tag = "1")]
    pub user: String,
    #[prost(message, repeated, tag = "2")]
    pub subjects: Vec<message::PartnerSubject>,
    /// For each subject its traveller, counted from 1, or 0 for the vehicle.
    #[prost(uint32, repeated, tag = "3")]
    pub travellers: Vec<u32>,
    #[prost(string, repeated, tag = "4")]
    pub unchecked: Vec<String>,
    #[prost(message, repeated, tag = "5")]
    pub recipients: Vec<Recipient>,
    #[prost(uint64, tag = "6")]
    pub expires_ms: u64,
    /// For a personnel query: the account that it is about, and its version then.
    #[prost(string, tag = "7")]
    pub account: String,
    #[prost(uint64, tag = "8")]
    pub account_version: u64,
    #[prost(message, repeated, tag = "9")]
    pub digests: Vec<SubjectDigest>,
}

/// Recognises a traveller or the vehicle when a later call gives it again.
#[derive(Clone, PartialEq, prost::Message)]
pub struct SubjectDigest {
    /// Counted from 1, or 0 for the vehicle.
    #[prost(uint32, tag = "1")]
    pub traveller: u32,
    #[prost(string, tag = "2")]
    pub digest: String,
    /// Digests of its name and its document number. One of them survives the correction of a single detail.
    #[prost(string, repeated, tag = "3")]
    pub parts: Vec<String>,
}

impl SubjectDigest {
    /// Finds this subject, which was sent to partners as one of `sent`, in the current party `current`, and returns its
    /// positions there. Without an exact match, these are the subjects that were not sent and share its name or
    /// document. Failing that, it is the unsent subject at the same position, if the party has the same size.
    pub fn places(&self, sent: &[Self], current: &[Self]) -> Vec<u32> {
        let is_new = |it: &Self| sent.iter().all(|other| other.digest != it.digest);
        let tests: [&dyn Fn(&Self) -> bool; 3] = [
            &|it| it.digest == self.digest,
            &|it| is_new(it) && it.parts.iter().any(|part| self.parts.contains(part)),
            &|it| is_new(it) && it.traveller == self.traveller && sent.len() == current.len(),
        ];
        let matches =
            tests.map(|is_meant| Vec::from_iter(current.iter().filter(|it| is_meant(it)).map(|it| it.traveller)));
        matches.into_iter().find(|positions| !positions.is_empty()).unwrap_or_default()
    }
}

#[derive(Clone, PartialEq, prost::Message)]
pub struct Recipient {
    #[prost(string, tag = "1")]
    pub partner: String,
    /// `pending` if the query was queued, or else why not.
    #[prost(string, tag = "2")]
    pub status: String,
    #[prost(uint64, tag = "3")]
    pub due_ms: u64,
    #[prost(uint64, tag = "4")]
    pub asked_ms: u64,
}

#[derive(Clone, PartialEq, prost::Message)]
pub struct Confirmation {
    #[prost(uint64, tag = "1")]
    pub due_ms: u64,
    #[prost(message, optional, tag = "2")]
    pub answer: Option<message::HitConfirmation>,
}

/// A task of one partner: a query, or the confirmation of one of its hits.
#[derive(Clone, Copy)]
pub struct TaskId {
    pub query: RecordId,
    pub hit: Option<usize>,
}

impl TaskId {
    pub fn parse(key: &str) -> Option<Self> {
        match key.splitn(3, '-').collect::<Vec<_>>()[..] {
            [kind::QUERY, query] => Some(Self { query: query.parse().ok()?, hit: None }),
            [kind::CONFIRMATION, query, hit] => Some(Self { query: query.parse().ok()?, hit: Some(hit.parse().ok()?) }),
            _ => None,
        }
    }

    pub fn key(self) -> String {
        match self.hit {
            None => format!("{}-{}", kind::QUERY, self.query),
            Some(hit) => format!("{}-{}-{hit}", kind::CONFIRMATION, self.query),
        }
    }
}

/// The key of a partner's answer in a query's collection.
pub fn answer_key(partner: &str) -> String {
    format!("answer/{partner}")
}

/// The key of a confirmation in a query's collection. Hits with the same reference share the key of the first.
pub fn confirmation_key(partner: &str, hit: usize) -> String {
    format!("confirmation/{partner}/{hit}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn party(travellers: &[(&str, &str)]) -> Vec<SubjectDigest> {
        let digest = |(traveller, (name, born)): (u32, &(&str, &str))| SubjectDigest {
            traveller,
            digest: format!("{name} {born}"),
            parts: vec![name.to_string()],
        };
        (1..).zip(travellers).map(digest).collect()
    }

    #[test]
    fn a_hit_follows_its_traveller_through_a_correction_and_never_moves_to_a_companion() {
        let sent = party(&[("Ivo", "1970"), ("Ann", "1980")]);
        let ivo_among = |current: &[(&str, &str)]| sent[0].places(&sent, &party(current));
        assert_eq!(ivo_among(&[("Ann", "1980"), ("Ivo", "1970")]), [2]);
        assert_eq!(ivo_among(&[("Ivo", "1971")]), [1]);
        assert_eq!(ivo_among(&[("Iwo", "1970"), ("Ann", "1980")]), [1]);
        assert!(ivo_among(&[("Ann", "1981")]).is_empty());
    }
}
