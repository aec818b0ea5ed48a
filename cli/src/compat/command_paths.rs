//! Flat paths such as `commands::audit_verify`, which are part of the released interface. New code uses the folders.

pub use crate::commands::accounts as people;
pub use crate::commands::accounts::{api_key, factors, sign_on, signing_key};
pub use crate::commands::audit::{
    activity as audit_activity, checkpoint as audit_checkpoint, disclosure, evidence as audit_evidence,
    export as audit_export, findings as audit_findings, prove as audit_prove, receipts as audit_receipts,
    replicas as audit_replicas, search as audit_search, shown as audit_shown, tail as audit_tail,
    verify as audit_verify, witness,
};
pub use crate::commands::cluster::{
    backup, founding, island, pki, placement, rebalance, root_key, slots, upgrade, watch,
};
pub use crate::commands::partners::{gateway, interface, partner};
pub use crate::commands::records::lookout::{
    change as lookout_change, fields as lookout_fields, life as lookout_life, read as lookout_read,
    review as lookout_review,
};
pub use crate::commands::records::notice::forward as notice_forward;
pub use crate::commands::records::subject::{
    change as subject_change, fields as subject_fields, notes as subject_notes, read as subject_read,
};
pub use crate::commands::records::table::file as table_file;
pub use crate::commands::records::{
    crossing, document, handover, identifying, image, import, link, load, lookout, notice, report, retention, source,
    subject, table,
};
pub use crate::commands::screening::{
    batch, explain, find, lane, manifest, matcher, overrides, primary, query, screen, subscription, vet, zone,
};
pub use crate::commands::tools::{completion, generate, playground, portal, replay};

pub mod question {
    pub use batch::query::{QueryInput as Question, QueryOptions as Manner, country};
}
