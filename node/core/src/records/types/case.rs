//! Case records of all kinds.

use std::collections::BTreeSet;

use model::base::ids::Token;
use model::cluster::feature::Feature;
use model::records::case::{Case, CaseFile, CaseKey, Person};
use model::records::crossing::Way;
use model::records::record::{Draft, RecordHeader, RecordKind};
use proto::convert::cases::person_to;
use proto::v1;

use crate::records::{Heading, RecordType, Records};
use crate::runtime::error::ApiError;

impl Records {
    /// The token that lists the cases with a key, newest first.
    pub fn case_token(&self, key: &CaseKey) -> Token {
        self.keys().ring().case(key)
    }

    /// The lookup tokens by which a lane finds a person's I-94s.
    pub fn stay_tokens(&self, person: &Person) -> Vec<Token> {
        self.stay_tokens_with(person, person.family_way())
    }

    /// Like [`Self::stay_tokens`], for a caller that already has the person's [`Person::family_way`].
    pub(crate) fn stay_tokens_with(&self, person: &Person, family: Option<Way>) -> Vec<Token> {
        person.ways().iter().chain(&family).map(|way| self.case_token(&CaseKey::traveller(way))).collect()
    }

    /// Encrypts a case. A case without an annex is stored in the original format, which earlier releases read.
    pub fn encrypt_file(&self, heading: Heading, file: &CaseFile) -> Result<Draft, ApiError> {
        if file.annex.is_empty() {
            return self.encrypt(heading, &file.case);
        }
        let mut tokens = file.case.tokens(self);
        tokens.extend(file.escalated().next().map(|_| self.case_token(&CaseKey::escalated())));
        tokens.sort_unstable();
        Ok(Draft { tokens, ..self.draft_of(heading, file, &[])? })
    }
}

impl RecordType for Case {
    const KIND: RecordKind = RecordKind::Secondary;
    type Message = v1::CaseRecord;

    fn name(&self) -> &str {
        self.people.first().map_or("", |person| &person.name)
    }

    fn tokens(&self, records: &Records) -> Vec<Token> {
        let mut tokens = BTreeSet::from_iter(self.keys().iter().map(|key| records.case_token(key)));
        // Earlier releases lack the token for other spellings. The level cannot be raised while such a node runs, so
        // the scan that follows the raise finds all of its I-94s.
        if !records.supported.has(Feature::PapersByHolder) {
            for way in self.people.iter().filter_map(Person::family_way) {
                tokens.remove(&records.case_token(&CaseKey::traveller(&way)));
            }
        }
        Vec::from_iter(tokens)
    }

    /// What every reader sees. The service adds the parts that depend on the reader.
    fn message(self, header: &RecordHeader) -> Self::Message {
        v1::CaseRecord {
            id: header.id.to_string(),
            kind: header.kind.to_string(),
            number: self.number,
            owner: header.owner.to_string(),
            level: header.level.to_string(),
            labels: header.labels.clone(),
            port: self.port.to_string(),
            created_at: header.created.at.rfc3339_seconds(),
            people: self.people.iter().map(person_to).collect(),
            ..Default::default()
        }
    }

    fn kind(&self) -> RecordKind {
        self.details.kind()
    }
}
