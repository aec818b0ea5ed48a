//! Short paths such as `model::ids`, which are part of the released interface. Code in this crate uses the folders.

pub use crate::access::{admission, budget, reference, session};
pub use crate::audit::{disclosure, misuse};
pub use crate::base::{codec, date, error, ids, known_bugs, limits, printable, time};
pub use crate::cluster::{backup, island, outbox, placement, slot_move, slots};
pub use crate::command::{decide, envelope, signed};
pub use crate::crypto::{certificate, password, totp};
pub use crate::identity::{check_digit, country, identifiers, mrz, number, ssn, written};
pub use crate::keys::{data_key, root_key, root_register, seal};
pub use crate::records::{
    crossing, feed, image, justification, life, link, lookout, record, source, subject, travel_document,
};
pub use crate::screening::{calibration, overrides, screen};
pub use crate::storage::view;

pub mod policy {
    pub use crate::command::matching::put;
    pub use crate::screening::policy::*;
}

pub mod primary {
    pub use crate::audit::redact::without_enhanced_documents;
    pub use crate::screening::primary::*;
}

pub mod people {
    pub use crate::access::people::*;
    pub use crate::storage::people_view::PeopleView;

    pub mod view {
        pub use super::{CertificateKey, PeopleView};
    }
}

pub mod level {
    pub use crate::cluster::level::*;
    pub use crate::command::cluster::raise;
}

pub mod scale {
    pub use crate::cluster::scale::*;
    pub use crate::storage::view::SlotView;
}

pub mod ailment {
    pub use crate::cluster::ailment::*;
    pub use crate::command::spec::is_bulk;
}
