//! The statement that declares an interface.

use super::Act;
use crate::access::interface::{Declaration, Query, Setting};

impl Act {
    /// Stores, proposes or approves a declaration.
    pub fn put_interface(declaration: &Declaration, expected_version: u64) -> Self {
        let Declaration {
            name,
            description,
            partner,
            agreement,
            system,
            inbound,
            outbound,
            kinds,
            fields: _,
            format: _,
            transport: _,
            address,
            queue,
            exchange,
            routing_key,
            max_age_seconds,
            query,
            enabled,
            level,
            change_limit,
        } = declaration;
        let protocol = declaration.code(Setting::Protocol);
        let query =
            query.map(|Query { service, protocol: _, deadline_ms }| format!("{service} {protocol} {deadline_ms}"));
        Self::new("declare an interface")
            .with("interface", name)
            .with("from version", expected_version)
            .with("enabled", enabled)
            .with("description", description)
            .with("partner", partner)
            .all("agreement", agreement)
            .all("system", system)
            .all("inbound", inbound)
            .all("outbound", outbound)
            .all("only kinds", kinds)
            .all("only fields", &*declaration.paths())
            .with("format", declaration.code(Setting::Format))
            .with("transport", declaration.code(Setting::Transport))
            .with("address", address)
            .with("queue", queue)
            .with("exchange", exchange)
            .with("routing key", routing_key)
            .with("maximum age in seconds", max_age_seconds)
            .each("query", query)
            .with("level", level)
            .with("change limit", change_limit)
    }
}
