//! Finds a port's late hits, and the marks that say what was done about them.

use model::audit::found_by::FoundBy;
use model::base::ids::{PortId, RecordId, Token, to_hex};
use model::base::known_bugs::injected;
use model::base::limits::LIST_LOOKED_AT_MAX;
use model::base::time::UnixMillis;

use crate::records::Records;
use crate::records::entries::Collection;
use crate::runtime::error::ApiError;
use crate::services::audit_log::reads::Order;
use crate::services::shards::logs::Logs;

/// An older late hit is no longer counted or marked.
pub const TRACKED_MS: u64 = 90 * 24 * 60 * 60 * 1_000;

/// The token that lists a port's late hits in the audit logs.
pub fn token(records: &Records, port: &PortId) -> Token {
    let port = if injected("late-hits-of-every-port") { "" } else { port.as_str() };
    records.keys().ring().position(format!("late hits of {port}").as_bytes())
}

/// Has an entry for each handled late hit, under the id of its event.
pub fn marks(port: &PortId) -> Collection {
    Collection::new(RecordId::of_object("late-hits", port.as_str()), "handled").limited(50_000, 16 << 20)
}

/// The event ids of the late hits with a token that are still tracked, newest first.
pub async fn tracked(logs: &Logs, token: Token, now: UnixMillis) -> Result<Vec<String>, ApiError> {
    let (ways, ranges) = ([FoundBy::Token(token)], logs.within(Some(now.before(TRACKED_MS)), None).await?);
    let (mut reading, mut ids) = (logs.read(&ways, ranges, Order::NewestFirst), Vec::new());
    while ids.len() < LIST_LOOKED_AT_MAX {
        let Some(met) = reading.next().await? else { break };
        let unreadable = |error| ApiError::Internal(format!("audit leaf {}: {error}", met.index));
        ids.push(to_hex(&met.stored.open(met.index).map_err(unreadable)?.header.id));
    }
    Ok(ids)
}
