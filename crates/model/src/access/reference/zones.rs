//! The time zone of each port, from the table `ports`.

use std::collections::BTreeMap;

use super::{Table, TableName, built_in};
use crate::base::ids::PortId;
use crate::base::time::UnixMillis;
use crate::base::zone::Zone;
use crate::records::case::Day;

/// The field of a port that holds its IANA time zone.
pub const TIME_ZONE: &str = "time-zone";

/// The ports that have a time zone. All others use UTC.
#[derive(Debug, Clone)]
pub struct PortZones(BTreeMap<String, Zone>);

impl PortZones {
    /// A port for which the imported table names no valid zone keeps its built-in one.
    pub fn new(imported: Option<&Table>) -> Self {
        let (built_in, mut parsed, mut ports) = (built_in(TableName::Ports), BTreeMap::new(), BTreeMap::new());
        for entry in built_in.entries.iter().chain(imported.iter().flat_map(|table| &table.entries)) {
            let Some(name) = entry.fields.get(TIME_ZONE) else { continue };
            if let Some(zone) = parsed.entry(name).or_insert_with(|| Zone::named(TIME_ZONE, name).ok()) {
                ports.insert(entry.code.to_ascii_uppercase(), zone.clone());
            }
        }
        Self(ports)
    }

    /// The zone of a port.
    pub fn of(&self, port: &PortId) -> Option<&Zone> {
        self.0.get(&port.as_str().to_ascii_uppercase())
    }

    /// What a port's clock shows at a time, counted as if it were UTC.
    pub fn wall_clock(&self, port: &PortId, at: UnixMillis) -> UnixMillis {
        self.of(port).map_or(at, |zone| zone.wall_clock(at))
    }

    /// A port's date at a time.
    pub fn day(&self, port: &PortId, at: UnixMillis) -> Day {
        Day::of(self.wall_clock(port, at))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::access::reference::Entry;

    fn day(zones: &PortZones, port: &str, at: &str) -> String {
        zones.day(&PortId::new(port).expect("a code"), UnixMillis::read("at", at).expect("a time")).to_string()
    }

    #[test]
    fn a_ports_date_follows_its_zone_and_daylight_saving() {
        let zones = PortZones::new(None);
        for (port, at, local) in [
            ("2504", "2027-01-15T07:59:59Z", "2027-01-14"),
            ("2504", "2027-01-15T08:00:00Z", "2027-01-15"),
            ("2504", "2027-07-15T06:59:59Z", "2027-07-14"),
            ("2504", "2027-07-15T07:00:00Z", "2027-07-15"),
            ("2504", "2060-07-15T07:00:00Z", "2060-07-15"),
            // El Paso is on Mountain Time, unlike Laredo; Arizona has no daylight saving.
            ("2402", "2027-07-15T05:30:00Z", "2027-07-14"),
            ("2304", "2027-07-15T05:30:00Z", "2027-07-15"),
            ("2604", "2027-07-15T06:30:00Z", "2027-07-14"),
            ("9999", "2027-07-15T00:00:00Z", "2027-07-15"),
        ] {
            assert_eq!(day(&zones, port, at), local, "{port} at {at}");
        }
    }

    #[test]
    fn an_imported_table_adds_zones_and_keeps_the_built_in_ones() {
        let guam = Entry::new("GUM", "Agana").with(TIME_ZONE, "Pacific/Guam");
        let table = Table::new(TableName::Ports, 1, None, vec![guam, Entry::new("2504", "San Ysidro")]);
        let zones = PortZones::new(Some(&table));
        assert_eq!(day(&zones, "gum", "2027-01-14T14:00:00Z"), "2027-01-15");
        assert_eq!(day(&zones, "2504", "2027-01-15T05:30:00Z"), "2027-01-14");
        let wrong = TableName::Ports.check_fields(&[Entry::new("GUM", "Agana").with(TIME_ZONE, "Guam")]);
        assert_eq!(wrong.expect_err("no such zone").field, "entries[0].time-zone");
    }
}
