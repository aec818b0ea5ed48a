//! Flat paths such as `commands::audit_verify`, which are part of the released interface. New code uses the folders.

pub use super::accounts as people;
pub use super::accounts::{api_key, factors, sign_on, signing_key};
pub use super::audit::{
    activity as audit_activity, checkpoint as audit_checkpoint, disclosure, evidence as audit_evidence,
    export as audit_export, findings as audit_findings, prove as audit_prove, receipts as audit_receipts,
    replicas as audit_replicas, search as audit_search, shown as audit_shown, tail as audit_tail,
    verify as audit_verify, witness,
};
pub use super::cluster::{backup, founding, island, pki, placement, rebalance, root_key, slots, upgrade, watch};
pub use super::partners::{gateway, interface, partner};
pub use super::records::lookout::{
    change as lookout_change, fields as lookout_fields, life as lookout_life, read as lookout_read,
    review as lookout_review,
};
pub use super::records::notice::forward as notice_forward;
pub use super::records::subject::{
    change as subject_change, fields as subject_fields, notes as subject_notes, read as subject_read,
};
pub use super::records::table::file as table_file;
pub use super::records::{
    crossing, document, handover, identifying, image, import, link, load, lookout, notice, report, retention, source,
    subject, table,
};
pub use super::screening::{
    batch, explain, find, lane, manifest, matcher, overrides, primary, query, screen, subscription, vet, zone,
};
pub use super::tools::{completion, generate, playground, portal, replay};

pub mod question {
    pub use batch::query::{QueryInput as Question, QueryOptions as Manner, country};
}
