//! No answer leaves without its audit event. An answer is built as [`Unreleased`], and becomes [`Released`], the only
//! form that can be encoded, once its event is durable (NoUnauditedAnswer).

pub(crate) mod archive;
mod home;
pub(crate) mod island;
mod pipeline;
mod publish;
mod released;
pub(crate) mod spread;
pub(crate) mod started;
mod witness;

pub use crate::runtime::steps::{Step, Steps};
pub(crate) use home::is_in_reach;
pub(crate) use pipeline::Keeping;
pub use pipeline::{AuditError, AuditMetrics, Pipeline, Receipt, digest_of};
pub use publish::{PublishMetrics, Publisher, Witnesses};
pub use released::{Answer, NoRecordData, Released, Unreleased};
