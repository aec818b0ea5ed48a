//! The service Feeds: the outbound data of interfaces, and the handover of datasets.

mod cursor;
mod data;
mod fields;
mod handover;
mod handover_lines;
mod items;
mod page;
mod read;
mod sar;
mod scope;

use model::access::function::Function;
use model::audit::event::EventKind;

use super::{Api, Call};
use crate::gate::Need;

const fn call(name: &'static str, kind: EventKind) -> Call {
    Call { name, kind, need: Need::Function(Function::InterfaceExchange) }
}

serve! {
    feeds_server::Feeds {
        read: call("feed_read", EventKind::FeedRead) => read_feed,
        confirm_sar: call("feed_confirm_sar", EventKind::CaseWrite) => confirm_sar_delivery,
        hand_over: call("handover", EventKind::Handover) => hand_over_dataset,
    }
}
