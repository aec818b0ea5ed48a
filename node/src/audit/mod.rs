//! No answer without its evidence: an answer is built [`Unreleased`], its event is made durable, and only then it is
//! [`Released`], the only thing that can be encoded (NoUnauditedAnswer).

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
