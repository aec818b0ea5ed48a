//! The statistics and summary of a replayed day of simulated border traffic.

use std::fmt::Write;

use cli_base::text::percent;
use generator::border::{Why, port_of};
use serde::Serialize;

use crate::replay::day::{Day, Share, Told};

/// The totals and latencies of a replay.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Summary {
    pub people: u64,
    pub vehicles: u64,
    pub queries: u64,
    pub referred: u64,
    pub true_hits: u64,
    pub missed: u64,
    pub false_hits: u64,
    pub found_share: f64,
    pub errors: u64,
    pub seconds: f64,
    pub p50_ms: f64,
    pub p99_ms: f64,
}

impl Summary {
    /// Computes the statistics for a replay that took `seconds`.
    pub fn new(day: &mut Day, seconds: f64) -> Self {
        let (p50_ms, p99_ms) = (day.within_ms(50), day.within_ms(99));
        let Day { people, vehicles, queries, referred, true_hits, missed, false_hits, errors, .. } = *day;
        let found_share = day.found_share();
        Self {
            people,
            vehicles,
            queries,
            referred,
            true_hits,
            missed,
            false_hits,
            found_share,
            errors,
            seconds,
            p50_ms,
            p99_ms,
        }
    }

    /// A readable summary of the day.
    pub fn to_text(&self, day: &Day) -> String {
        let Self { people, true_hits, missed, false_hits, errors, p50_ms, p99_ms, .. } = self;
        let mut text = self.traffic(day);
        let (wanted, found) = (grouped(true_hits + missed), grouped(*true_hits));
        let share = percent(self.found_share);
        let _ = writeln!(text, "\nOf {wanted} true matches, {found} were stopped ({share} %):");
        shares(&mut text, day, true);
        write_examples(&mut text, "Who was stopped, and why:", &day.stopped, *true_hits);
        write_examples(&mut text, "Who was let go:", &day.let_go, *missed);
        let each = people.checked_div(*false_hits).map(|each| format!(", one of {} people", grouped(each)));
        let (stopped, each) = (grouped(*false_hits), each.unwrap_or_default());
        let _ = writeln!(text, "\n{stopped} were stopped in error{each}. Among lookalikes:");
        shares(&mut text, day, false);
        let failed = if *errors == 0 { "none".to_string() } else { grouped(*errors) };
        let _ =
            writeln!(text, "\nLatency: p50 {p50_ms:.1} ms, p99 {p99_ms:.1} ms; {failed} failed or were incomplete.");
        text
    }

    /// Traffic volume by port and time.
    fn traffic(&self, day: &Day) -> String {
        let [people, vehicles, queries] = [self.people, self.vehicles, self.queries].map(grouped);
        let (ports, seconds) = (day.ports.len(), self.seconds);
        let mut text = format!(
            "{people} people and {vehicles} vehicles came to {ports} ports; the lanes sent {queries} queries in {seconds:.1} s.\n"
        );
        let busiest = day.ports.iter().max_by_key(|(_, people)| **people);
        let rush = day.hours.iter().max_by_key(|(_, people)| **people);
        if let (Some((port, port_people)), Some((hour, hour_people))) = (busiest, rush) {
            let (port, port_people, hour_people) = (port_name(port), grouped(*port_people), grouped(*hour_people));
            let _ = writeln!(
                text,
                "Busiest port: {port} ({port_people}). Busiest hour: {hour}:00 to {hour}:59 ({hour_people})."
            );
        }
        text
    }
}

/// Writes how many were stopped in each kind of special case. `should_stop` selects the kinds that should be stopped
/// (true matches) or those that should not (lookalikes).
fn shares(text: &mut String, day: &Day, should_stop: bool) {
    for (why, Share { stopped, all }) in day.special.iter().filter(|(why, _)| why.stops() == should_stop) {
        let _ = writeln!(text, "  {stopped:>4} of {all:<4} {}", about(*why));
    }
}

/// Lists example people and vehicles, out of a total of `all`.
fn write_examples(text: &mut String, title: &str, list: &[Told], all: u64) {
    if list.is_empty() {
        return;
    }
    let _ = writeln!(text, "\n{title}");
    for Told { at, port, who, record, reason } in list {
        let time = at.get(11..16).unwrap_or(at);
        let reason = if reason.is_empty() { String::new() } else { format!(": {reason}") };
        let _ = writeln!(text, "  {time} {}, {who} ({record}){reason}", port_name(port));
    }
    if all > list.len() as u64 {
        let _ = writeln!(text, "  and {} more", grouped(all - list.len() as u64));
    }
}

fn port_name(code: &str) -> &str {
    port_of(code).map_or(code, |port| port.name)
}

fn about(why: Why) -> &'static str {
    match why {
        Why::Exact => "are listed under their exact name",
        Why::Alias => "are listed under another name, with theirs as an alias",
        Why::Misspelt => "are listed with a typo in their name",
        Why::Transliterated => "are listed in another transliteration",
        Why::OriginalScript => "are listed in Cyrillic letters",
        Why::NoBirthDate => "are listed without a date of birth",
        Why::YearOnly => "are listed with only a year of birth",
        Why::Vehicle => "are vehicles",
        Why::Document => "had a passport that was reported",
        Why::Namesake => "share a name with a listed person",
        Why::Kin => "travel with a listed relative",
        Why::OtherState => "are vehicles whose plate number is listed for another state",
    }
}

/// A number with a comma between thousands.
fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_summary_has_the_documented_json_form() {
        let mut day =
            Day { people: 3, queries: 2, true_hits: 1, missed: 1, micros: vec![2_500, 1_500], ..Day::default() };
        let json = cli_base::output::json(&Summary::new(&mut day, 1.5)).expect("encodes");
        assert_eq!(
            json,
            r#"{"people":3,"vehicles":0,"queries":2,"referred":0,"true_hits":1,"missed":1,"false_hits":0,"found_share":0.5,"errors":0,"seconds":1.5,"p50_ms":1.5,"p99_ms":2.5}"#
        );
    }

    #[test]
    fn the_summary_shows_the_busiest_port_and_who_was_stopped_or_missed() {
        let example = |who: &str, reason: &str| Told {
            at: "2026-03-02T06:12:00Z".into(),
            port: "2504".into(),
            who: who.into(),
            record: "FBI-1".into(),
            reason: reason.into(),
        };
        let mut day = Day {
            people: 1_069_266,
            true_hits: 2,
            missed: 1,
            false_hits: 4,
            ports: [("2504".to_string(), 9_000), ("0901".to_string(), 80)].into(),
            hours: [("06".to_string(), 5_000)].into(),
            special: [(Why::Exact, Share { stopped: 2, all: 3 }), (Why::Kin, Share { stopped: 0, all: 7 })].into(),
            stopped: vec![example("Ivan Petrov", "Warrant")],
            let_go: vec![example("Anna Berg", "")],
            ..Day::default()
        };
        let text = Summary::new(&mut day, 10.0).to_text(&day);
        for part in [
            "1,069,266 people and 0 vehicles came to 2 ports",
            "Busiest port: San Ysidro (9,000). Busiest hour: 06:00 to 06:59 (5,000).",
            "Of 3 true matches, 2 were stopped (67 %):",
            "2 of 3    are listed under their exact name",
            "06:12 San Ysidro, Ivan Petrov (FBI-1): Warrant\n  and 1 more",
            "Who was let go:\n  06:12 San Ysidro, Anna Berg (FBI-1)\n",
            "4 were stopped in error, one of 267,316 people.",
            "0 of 7    travel with a listed relative",
            "none failed or were incomplete",
        ] {
            assert!(text.contains(part), "`{part}`: {text}");
        }
    }

    #[test]
    fn thousands_are_separated() {
        let numbers = [0, 999, 1_000, 12_345_678].map(grouped);
        assert_eq!(numbers, ["0", "999", "1,000", "12,345,678"]);
    }
}
