//! Partner interfaces: the service Interfaces for people, and Exchange for the systems that gateways act as.

mod cases;
mod change_limit;
mod dead_letters;
mod declarations;
mod item;
pub(super) mod json;
mod lease;
mod letter_sight;
mod link;
mod plan;
mod receive;
mod replays;
mod status;

use model::access::function::Function;
use model::access::interface::Interface;
use model::audit::event::{EventKind, EventPayload, Term};

pub(super) use self::link::Link;
use super::{Api, Call};
use crate::audit::{Answer, Released, Unreleased};
use crate::gate::{Admitted, Need};
use crate::records::entries::Collection;
use crate::runtime::error::ApiError;

type Result<T> = std::result::Result<T, ApiError>;
type Reply<T> = Result<Released<T>>;

/// Attempts at a write that other writes keep overtaking.
const ATTEMPTS: usize = 8;
/// Characters that are kept of an error text.
const ERROR_CHARS_MAX: usize = 500;

const fn manage(name: &'static str, kind: EventKind) -> Call {
    Call { name, kind, need: Need::Function(Function::InterfaceManage) }
}

const fn exchange(name: &'static str, kind: EventKind) -> Call {
    Call { name, kind, need: Need::Function(Function::InterfaceExchange) }
}

const PUT: Call = manage("interface_put", EventKind::InterfaceChange);
const DISABLE: Call = manage("interface_disable", EventKind::InterfaceChange);

/// A part of an interface's working state. All parts can change together.
fn collection(interface: &str, part: &str) -> Collection {
    Collection::new(Interface::object(interface), part)
}

/// The part that holds the lease and the counters.
fn state_of(interface: &str) -> Collection {
    collection(interface, "state")
}

/// An error text as one line of bounded length.
fn one_line(text: &str) -> String {
    let mut chars = text.chars().map(|c| if c.is_control() { ' ' } else { c });
    let line: String = chars.by_ref().take(ERROR_CHARS_MAX).collect();
    if chars.next().is_some() { format!("{line}... ({} bytes)", text.len()) } else { line }
}

/// The error after [`ATTEMPTS`] conflicts. The caller can try again.
fn contended() -> ApiError {
    ApiError::Overloaded { again: crate::runtime::error::BUSY }
}

fn term(field: &str, value: impl ToString) -> Term {
    Term { field: field.into(), value: value.to_string() }
}

impl Api {
    /// Releases an answer that shows no stored record.
    async fn release_interface<T: Answer>(
        &self,
        admitted: &Admitted,
        kind: EventKind,
        body: T,
        more: Vec<Term>,
    ) -> Reply<T> {
        let payload = EventPayload { terms: [admitted.terms.clone(), more].concat(), ..admitted.payload() };
        self.release(admitted, Unreleased::new(body, None, admitted.event(kind), payload)).await
    }
}

serve! {
    interfaces_server::Interfaces {
        put: PUT => put_interface,
        disable: DISABLE => disable_interface,
        get: manage("interface_get", EventKind::InterfaceView) => get_interface,
        list: manage("interface_list", EventKind::InterfaceView) => list_interfaces,
        list_dead_letters: manage("dead_letter_list", EventKind::InterfaceView) => list_letters,
        get_dead_letter: manage("dead_letter_get", EventKind::DeadLetter) => show_letter,
        resolve_dead_letters: manage("dead_letter_resolve", EventKind::DeadLetter) => resolve_letters,
    }
}

serve! {
    exchange_server::Exchange {
        lease: exchange("exchange_lease", EventKind::InterfaceLease) => lease_interface,
        save_cursor: exchange("exchange_cursor", EventKind::InterfaceLease) => save_interface_cursor,
        receive: exchange("exchange_receive", EventKind::InterfaceReceive) => receive_items,
        put_dead_letter: exchange("exchange_dead_letter", EventKind::DeadLetter) => put_letter,
        replays: exchange("exchange_replays", EventKind::DeadLetter) => letters_to_replay,
        settle_replay: exchange("exchange_settle", EventKind::DeadLetter) => settle_letter,
    }
}
