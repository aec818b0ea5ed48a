//! The time zone of a session: that of its port, unless the user has switched to UTC. It is looked up at sign-in and kept
//! in the cookie, so that no page waits for it and an offline port still has it.

use std::time::Duration;

use client::rpc::{
    audit, audit_trail, cases, disclosures, flights, inquiries, narratives, overrides, persons, reference,
};
use client::v1;
use model::access::reference::{TIME_ZONE, TableName, built_in};
use serde_json::Value;

use super::{Cx, LocalTime};

const LOOK_UP_WAIT: Duration = Duration::from_secs(2);

/// The fields of requests in which a typed date or time is local. Nodes would read it as UTC.
const LOCAL_FIELDS: [(&str, &[&str]); 10] = [
    (audit::FINDINGS.path, &["since", "until"]),
    (audit_trail::LIST.path, &["since", "until"]),
    (cases::LIST.path, &["from", "to"]),
    (cases::OVERRIDE_MATCH.path, &["expires"]),
    (disclosures::LIST.path, &["since", "until"]),
    (flights::QUALITY.path, &["from", "to"]),
    (inquiries::FIND.path, &["from"]),
    (narratives::FIND.path, &["from"]),
    (overrides::RECORD.path, &["expires"]),
    (persons::SEARCH.path, &["from"]),
];

impl Cx {
    /// Stores the time zone of the session's port, and the names of all ports. If no node answers, the built-in table
    /// is used and the sign-in continues.
    pub async fn look_up_time_zone(&self) {
        let Ok(port) = self.session().map(|session| session.station) else { return };
        let request = v1::GetTableRequest { table: TableName::Ports.code().into(), ..Default::default() };
        let call = self.send(reference::GET, request);
        let table = tokio::time::timeout(LOOK_UP_WAIT, call).await.ok().and_then(Result::ok).unwrap_or_default();
        self.portal.templates.ports.learn(&table);
        self.visitor().port_zone = zone_of(&port, &table);
    }

    /// The IANA name of the zone in which times are shown; empty for UTC.
    pub(super) fn display_zone(&self) -> String {
        let visitor = self.visitor();
        if visitor.prefers_utc { String::new() } else { visitor.port_zone.clone() }
    }

    pub fn local_time(&self) -> LocalTime {
        LocalTime::in_zone(&self.display_zone())
    }

    /// Converts the local dates and times of a request. What cannot be read is left for the node to accept or refuse.
    pub(super) fn read_local_fields(&self, path: &str, request: &mut Value) {
        let Some((_, fields)) = LOCAL_FIELDS.iter().find(|(call, _)| *call == path) else { return };
        let local = self.local_time();
        for field in *fields {
            if let Some(time) = request[*field].as_str().and_then(|typed| local.read(typed)) {
                request[*field] = time.into();
            }
        }
    }
}

/// As on the nodes, a port for which the table names no zone keeps its built-in one. Empty if it has none.
fn zone_of(port: &str, table: &v1::ReferenceTable) -> String {
    let port_entries = table.entries.iter().filter(|entry| entry.code.eq_ignore_ascii_case(port));
    match port_entries.flat_map(|entry| &entry.fields).find(|field| field.name == TIME_ZONE) {
        Some(zone) => zone.value.trim().into(),
        None => {
            let ports = built_in(TableName::Ports);
            ports.entry(port).and_then(|entry| entry.fields.get(TIME_ZONE)).cloned().unwrap_or_default()
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_port_has_the_zone_of_the_table_or_else_its_built_in_one() {
        let entry = |code: &str, zone: &str| json!({ "code": code, "fields": [{ "name": TIME_ZONE, "value": zone }] });
        let table =
            json!({ "entries": [entry("GUM2", "Asia/Tokyo"), entry("GUM", "Pacific/Guam"), { "code": "2404" }] });
        let table: v1::ReferenceTable = serde_json::from_value(table).expect("a table");
        assert_eq!(["gum", "2404", "9999"].map(|port| zone_of(port, &table)), ["Pacific/Guam", "America/Denver", ""]);
        assert_eq!(zone_of("2404", &v1::ReferenceTable::default()), "America/Denver");
    }
}
