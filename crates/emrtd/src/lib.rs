//! Passive authentication of ePassport chips, and visible digital seals (ICAO Doc 9303, parts 10 to 13).
//!
//! [`read_trust_file`] reads certificates, revocation lists and master lists. A [`TrustStore`] holds them, and [`verify`]
//! and [`verify_seal`] check a document against it. Nothing here does I/O or reads a clock; times are Unix seconds.
//!
//! Passive authentication shows that a state signed the data. It does not detect a cloned chip.

#![cfg_attr(test, allow(clippy::unwrap_used))]

/// Declares an enum without fields whose variants have stable names.
macro_rules! named_enum {
    ($(#[$meta:meta])* pub enum $name:ident { $($(#[$doc:meta])* $variant:ident = $word:literal,)* }) => {
        $(#[$meta])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum $name { $($(#[$doc])* $variant,)* }

        impl $name {
            pub fn as_str(self) -> &'static str {
                match self { $(Self::$variant => $word,)* }
            }
        }

        impl std::fmt::Display for $name {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.pad(self.as_str())
            }
        }
    };
}

mod ber;
mod c40;
mod chip;
mod crypto;
mod error;
mod findings;
mod lds;
mod oid;
mod pki;
mod seal;
mod signer;
#[doc(hidden)]
pub mod specimen;
mod state;
mod time;
mod trust;
mod zone;

pub use chip::{ChipReport, verify};
pub use error::Error;
pub use findings::{Outcome, Reason};
pub use lds::{data_group_number, zone_in};
pub use seal::{SealKind, SealReport, Stay, verify_seal};
pub use trust::file::{FileFormat, TrustFile, Unreadable, read_trust_file};
pub use trust::item::{Item, ItemKind};
pub use trust::master_list::MasterList;
pub use trust::standing::{CrlStatus, Standing, StateRevocation};
pub use trust::store::TrustStore;
pub use zone::{Holder, ZoneMatch};

pub const MAX_TRUST_FILE_BYTES: usize = 128 << 20;
/// The maximum number of entries in one trust file, readable or not.
pub const MAX_TRUST_ITEMS: usize = 100_000;
pub const MAX_CERTIFICATE_BYTES: usize = 16 << 10;
pub const MAX_CRL_BYTES: usize = 1 << 20;
pub const MAX_SOD_BYTES: usize = 64 << 10;
/// The maximum size of each data group.
pub const MAX_DATA_GROUP_BYTES: usize = 512 << 10;
pub const MAX_DATA_GROUPS: usize = 16;
pub const MAX_SEAL_BYTES: usize = 4 << 10;
