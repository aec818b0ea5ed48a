//! What the audit log keeps of the requests of `feeds.proto`.

use model::audit::event::Term;
use proto::v1;

use super::{Asked, stated};

asked! {
    ReadFeedRequest(it) => ["interface" = it.interface.clone()],
    ConfirmSarRequest(it) => ["interface" = it.interface.clone(), "id" = it.reference.clone()],
    HandoverRequest(it) => ["dataset" = it.dataset.clone(), "agreement" = it.agreement.clone(), "owner" = it.owner.clone()],
}
