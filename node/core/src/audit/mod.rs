//! No answer leaves without its audit event. An answer is built as [`Unreleased`], and becomes [`Released`], the only
//! form that can be encoded, once its event is durable (NoUnauditedAnswer).

#[doc(hidden)]
pub mod archive;
mod batching;
mod home;
#[doc(hidden)]
pub mod island;
#[doc(hidden)]
pub mod leadership;
mod pipeline;
mod publish;
mod regional;
pub(crate) mod relayed;
mod released;
pub(crate) mod spread;
#[doc(hidden)]
pub mod started;
mod witness;
mod zones;

pub use crate::runtime::steps::{Step, Steps};
pub(crate) use home::is_in_reach;
pub(crate) use pipeline::AuditDestination;
pub use pipeline::{AuditError, AuditMetrics, Pipeline, Receipt, digest_of};
pub use publish::{PublishMetrics, Publisher, Witnesses};
pub use released::{Answer, NoRecordData, Released, Unreleased};
pub(crate) use zones::ReadZone;
