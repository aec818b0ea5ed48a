//! The stored ciphertexts that key rotation re-encrypts.

use crate::access::people::Party;
use crate::base::ids::{OverrideId, RecordId, UserId};
use crate::keys::data_key::Bucket;
use crate::keys::seal::Scope;
use crate::records::entry::EntryId;
use crate::records::job::PartId;
use crate::records::record::Dataset;

crate::numbered! {
    /// A ciphertext to re-encrypt.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub enum Body {
        /// Version 0 is the pending edit of a lookout.
        1 => Version((Dataset, RecordId, u64)),
        2 => Override((Dataset, RecordId, OverrideId)),
        /// A data encryption key. It keeps its value, id and bucket, and is wrapped by a new root key.
        3 => DataKey((u32, Bucket)),
        /// The personal data of an account.
        4 => Account(UserId),
        /// The password hash of an account.
        5 => Password(UserId),
        /// The one-time code secret of an account.
        6 => Codes(UserId),
        7 => DisclosureCase(RecordId),
        /// The bytes of an image.
        8 => Image((Dataset, RecordId)),
        9 => JobPart(PartId),
        10 => Entry(EntryId),
    }
}

impl Body {
    /// The scope that its ciphertext is bound to.
    pub fn scope(&self) -> Scope {
        let account = |user: &UserId| Party::User(user.clone()).object();
        match self {
            Self::Version((dataset, id, _)) => Scope::Record(*dataset, *id),
            Self::Override((dataset, lookout, id)) => Scope::Override(*dataset, *lookout, *id),
            Self::Image((dataset, id)) => Scope::Image(*dataset, *id),
            Self::DataKey((id, bucket)) => Scope::DataKey(*id, *bucket),
            Self::Account(user) => Scope::Account(account(user)),
            Self::Password(user) => Scope::Password(account(user)),
            Self::Codes(user) => Scope::Codes(account(user)),
            Self::JobPart(id) => Scope::Record(Dataset::Tecs, id.object()),
            Self::Entry(id) => Scope::Record(Dataset::Tecs, id.object()),
            Self::DisclosureCase(id) => Scope::DisclosureCase(*id),
        }
    }

    /// The dataset whose keys encrypt it. `None` if a root key does.
    pub fn dataset(&self) -> Option<Dataset> {
        match self {
            Self::Version((dataset, ..)) | Self::Override((dataset, ..)) | Self::Image((dataset, _)) => Some(*dataset),
            Self::JobPart(_) | Self::Entry(_) => Some(Dataset::Tecs),
            Self::DataKey(_) | Self::Account(_) | Self::Password(_) | Self::Codes(_) | Self::DisclosureCase(_) => None,
        }
    }
}
