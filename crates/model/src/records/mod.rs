//! The stored record, and the body of each kind.

#[doc(hidden)]
pub mod addresses;
pub mod admission;
pub mod biometric;
pub mod case;
pub mod change;
pub mod change_log;
pub mod checkpoint;
pub mod correction;
pub mod crossing;
#[doc(hidden)]
pub mod disposition;
pub mod entry;
pub mod feed;
pub mod image;
pub mod job;
pub mod justification;
pub mod kind;
pub mod labels;
pub mod life;
pub mod link;
pub mod lookout;
pub mod record;
pub mod report;
pub mod retention;
pub mod source;
pub mod stay_limit;
pub mod subject;
pub mod travel_document;
#[doc(hidden)]
pub mod work_topic;
