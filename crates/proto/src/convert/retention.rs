//! Converts retention requests to orders. Clients and nodes both use this, so what is signed is what is carried out.

use model::base::error::Invalid;
use model::command::retention::order::Order;
use model::records::retention::{PurgeScope, Rule};

use crate::v1;

/// The order to change a term.
pub fn term_order(it: &v1::SetTermRequest) -> Result<Order, Invalid> {
    Ok(Order::SetTerm((it.expected_version, Rule::read(&it.class, &it.owner, it.years, it.days)?)))
}

/// The order to purge.
pub fn purge_order(it: &v1::StartPurgeRequest) -> Result<Order, Invalid> {
    Ok(Order::StartPurge((it.schedule_version, PurgeScope::read(&it.on, &it.classes)?)))
}

/// The order to destroy a key, or to keep it after all.
pub fn key_order(it: &v1::DestroyKeyRequest) -> Order {
    if it.withdraw { Order::KeepKey(it.key) } else { Order::DestroyKey(it.key) }
}

/// The order that the second person signs to delete the records of a handover.
#[doc(hidden)]
pub fn handover_order(request: &v1::DeleteHandoverRequest) -> Result<Order, Invalid> {
    let on = PurgeScope::read(&request.on, &[])?.on;
    Ok(Order::StartPurge((request.schedule_version, PurgeScope::of_handover(on))))
}
