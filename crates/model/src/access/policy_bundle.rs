//! A version of the access policies as stored in the directory: their text, author and approver. Only `access/`
//! interprets the text.

use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::base::codec::Stored;
use crate::base::error::Invalid;
use crate::base::ids::UserId;
use crate::base::limits::ACCESS_POLICIES_BYTES_MAX;
use crate::records::record::Stamp;

/// One version of the access policies. Every version is kept as long as the audit log, so that any decision can be
/// replayed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PolicyBundle {
    /// The first stored version is 1.
    pub version: u64,
    /// The version of the Cedar language that the text is written in.
    pub cedar_language: String,
    /// SHA-256 of the schema that the text was checked against.
    pub schema_sha256: [u8; 32],
    /// SHA-256 of the test decisions that the text was checked against before it was stored.
    pub decisions_sha256: [u8; 32],
    /// All policies.
    pub text: String,
    pub author: UserId,
    /// Never the author.
    pub approver: UserId,
}

impl Stored for PolicyBundle {
    const TAG: u16 = 50;
    const VERSION: u8 = 1;
}

/// Proposed policies, with what the receiving node checked them against.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PolicyDraft {
    /// One more than the version in force.
    pub version: u64,
    pub cedar_language: String,
    pub schema_sha256: [u8; 32],
    pub decisions_sha256: [u8; 32],
    pub text: String,
}

/// Policies awaiting a second person's approval. There is one proposal at a time, and a later one replaces it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProposedBundle {
    pub draft: PolicyDraft,
    pub proposed: Stamp,
}

impl Stored for ProposedBundle {
    const TAG: u16 = 51;
    const VERSION: u8 = 1;
}

impl PolicyDraft {
    /// Checks every field.
    pub fn validate(&self) -> Result<(), Invalid> {
        check(self.version, &self.text, &self.cedar_language)
    }

    /// Identifies this draft, so that an approver approves exactly what they read.
    pub fn digest(&self) -> [u8; 32] {
        let mut hash = Sha256::new();
        hash.update(self.version.to_be_bytes());
        hash.update(self.schema_sha256);
        hash.update(self.decisions_sha256);
        hash.update((self.cedar_language.len() as u64).to_be_bytes());
        hash.update(self.cedar_language.as_bytes());
        hash.update(self.text.as_bytes());
        hash.finalize().into()
    }

    /// SHA-256 of the text alone, equal to `sha256sum` of the file.
    pub fn text_sha256(&self) -> [u8; 32] {
        sha256(&self.text)
    }

    /// Converts an approved draft into a bundle.
    pub fn approved(self, author: UserId, approver: UserId) -> PolicyBundle {
        // No `..`, so that a new field must be handled here.
        let Self { version, cedar_language, schema_sha256, decisions_sha256, text } = self;
        PolicyBundle { version, cedar_language, schema_sha256, decisions_sha256, text, author, approver }
    }
}

fn sha256(text: &str) -> [u8; 32] {
    Sha256::digest(text.as_bytes()).into()
}

fn check(version: u64, text: &str, cedar_language: &str) -> Result<(), Invalid> {
    if version == 0 {
        return Err(Invalid::new("version", "is 0, must be 1 or more".into()));
    }
    if text.len() > ACCESS_POLICIES_BYTES_MAX {
        let reason = format!("has {} bytes, at most {ACCESS_POLICIES_BYTES_MAX} are allowed", text.len());
        return Err(Invalid::new("text", reason));
    }
    if text.trim().is_empty() {
        return Err(Invalid::new("text", "is empty: without policies nothing is allowed to anybody".into()));
    }
    crate::base::ids::check_code("cedar_language", cedar_language)
}

impl PolicyBundle {
    /// SHA-256 of the text alone, equal to `sha256sum` of the file.
    pub fn text_sha256(&self) -> [u8; 32] {
        sha256(&self.text)
    }

    /// What was proposed.
    pub fn draft(&self) -> PolicyDraft {
        // No `..`, so that a new field must be handled here.
        let Self { version, cedar_language, schema_sha256, decisions_sha256, text, author: _, approver: _ } =
            self.clone();
        PolicyDraft { version, cedar_language, schema_sha256, decisions_sha256, text }
    }

    /// Checks every field.
    pub fn validate(&self) -> Result<(), Invalid> {
        if self.approver == self.author {
            return Err(Invalid::new("approver", "is the author; somebody else must approve".into()));
        }
        check(self.version, &self.text, &self.cedar_language)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::codec::{decode, encode};

    fn bundle() -> PolicyBundle {
        PolicyBundle {
            version: 1,
            cedar_language: "4.5".into(),
            schema_sha256: [7; 32],
            decisions_sha256: [8; 32],
            text: "permit(principal, action, resource);".into(),
            author: UserId::new("ann").expect("a code"),
            approver: UserId::new("bob").expect("a code"),
        }
    }

    #[test]
    fn policy_errors_name_the_field() {
        let wrong = |change: &dyn Fn(&mut PolicyBundle)| {
            let mut changed = bundle();
            change(&mut changed);
            changed.validate().expect_err("wrong").field
        };
        assert_eq!(bundle().validate(), Ok(()));
        assert_eq!(wrong(&|it| it.approver = it.author.clone()), "approver");
        assert_eq!(wrong(&|it| it.version = 0), "version");
        assert_eq!(wrong(&|it| it.text = " \n".into()), "text");
        assert_eq!(wrong(&|it| it.text = "x".repeat(ACCESS_POLICIES_BYTES_MAX + 1)), "text");
        assert_eq!(wrong(&|it| it.cedar_language = String::new()), "cedar_language");
    }

    #[test]
    fn a_draft_has_a_unique_digest_that_survives_approval() {
        let draft = bundle().draft();
        assert_eq!(draft.clone().approved(bundle().author, bundle().approver), bundle());
        let changes: [fn(&mut PolicyDraft); 5] = [
            |it| it.version = 2,
            |it| it.text.push(' '),
            |it| it.cedar_language = "4.6".into(),
            |it| it.schema_sha256[0] += 1,
            |it| it.decisions_sha256[0] += 1,
        ];
        for change in changes {
            let mut other = draft.clone();
            change(&mut other);
            assert_ne!(other.digest(), draft.digest(), "{other:?}");
        }
    }

    #[test]
    fn a_policy_bundle_round_trips() {
        let bytes = encode(&bundle()).expect("encodes");
        assert_eq!(decode::<PolicyBundle>(&bytes), Ok(bundle()));
    }
}
