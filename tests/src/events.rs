//! Compares clients' receipts with the audit log, and reports missing, duplicate and reordered events.

use std::collections::BTreeMap;

use client::{Client, v1};

/// The events of an audit log, read from its beginning.
#[derive(Default)]
pub struct Events {
    /// The log index of each event, by its receipt.
    at: BTreeMap<String, u64>,
    /// The first logged copy of each event, by the event's own id.
    first: BTreeMap<String, v1::AuditEvent>,
    /// The last sequence number seen for each session and each port.
    numbers: BTreeMap<(&'static str, String), u64>,
    next: u64,
    /// Events that are logged twice, because a proposal with a lost outcome is repeated.
    pub twice: usize,
    /// A description of each problem found in the log.
    pub wrong: Vec<String>,
}

impl Events {
    /// Reads the events appended since the last call.
    pub async fn read_on(&mut self, auditor: &Client) {
        loop {
            let message = v1::ReadAuditRequest { from: Some(self.next), limit: 1_000, ..Default::default() };
            let page = auditor.read_audit(message).await.expect("the audit log is read");
            page.events.into_iter().for_each(|event| self.take(event));
            // Each read appends an audit event of its own, so stop when at most one event is left.
            if self.next + 1 >= page.size {
                return;
            }
        }
    }

    fn take(&mut self, event: v1::AuditEvent) {
        if event.index != self.next {
            self.wrong.push(format!("event {} follows event {} - 1", event.index, self.next));
        }
        self.next = event.index + 1;
        for (scope, name, number) in
            [("session", &event.session, event.session_sequence), ("port", &event.port, event.port_sequence)]
        {
            let Some(number) = number else { continue };
            let last = self.numbers.entry((scope, name.clone())).or_default();
            if number != *last + 1 {
                self.wrong.push(format!("event {} is number {number} of its {scope} after {last}", event.index));
            }
            *last = number;
        }
        self.at.insert(event.receipt.clone(), event.index);
        match self.first.get(&event.id) {
            // Only events with an answer digest can be duplicates. The parts of one change, and the steps of one
            // request in several groups, also share an id, but have no digest.
            Some(first) if !event.answer_sha256.is_empty() && !first.answer_sha256.is_empty() => {
                self.twice += 1;
                if without_log_fields(first) != without_log_fields(&event) {
                    self.wrong
                        .push(format!("events {} and {} are two answers to one request", first.index, event.index));
                }
            }
            Some(_) => {}
            None => drop(self.first.insert(event.id.clone(), event)),
        }
    }

    /// The problems with the receipts of a caller who sent queries sequentially.
    pub fn missed(&self, receipts: &[String]) -> Vec<String> {
        let (mut wrong, mut last) = (Vec::new(), None);
        for receipt in receipts {
            match self.at.get(receipt) {
                None => wrong.push(format!("the answer of receipt {receipt} has no event")),
                Some(index) => {
                    if last.is_some_and(|last| last >= *index) {
                        wrong
                            .push(format!("event {index} is of an answer that was given after that of event {last:?}"));
                    }
                    last = Some(*index);
                }
            }
        }
        wrong
    }
}

/// An event without the fields that the log assigns.
fn without_log_fields(event: &v1::AuditEvent) -> v1::AuditEvent {
    v1::AuditEvent {
        index: 0,
        recorded_at: String::new(),
        receipt: String::new(),
        session_sequence: None,
        port_sequence: None,
        ..event.clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Answers to two people at one port, in turn.
    fn log() -> Vec<v1::AuditEvent> {
        let event = |at: u64| v1::AuditEvent {
            index: at,
            id: format!("id{at}"),
            receipt: format!("r{at}"),
            answer_sha256: format!("a{at}"),
            session: format!("s{}", at % 2),
            session_sequence: Some(at / 2 + 1),
            port: "2404".into(),
            port_sequence: Some(at + 1),
            ..Default::default()
        };
        (0..8).map(event).collect()
    }

    fn read(events: Vec<v1::AuditEvent>) -> Events {
        let mut read = Events::default();
        events.into_iter().for_each(|event| read.take(event));
        read
    }

    fn receipts(of: &[u64]) -> Vec<String> {
        of.iter().map(|at| format!("r{at}")).collect()
    }

    #[test]
    fn lost_duplicate_and_reordered_events_are_reported() {
        let whole = read(log());
        assert_eq!((whole.wrong.len(), whole.twice), (0, 0), "{:?}", whole.wrong);
        assert_eq!(whole.missed(&receipts(&[0, 2, 4, 6])), [""; 0]);
        assert!(whole.missed(&receipts(&[0, 4, 2]))[0].contains("after that of event"), "receipts out of order");
        assert!(whole.missed(&receipts(&[2, 2])).len() == 1, "one answer for two queries");
        assert!(whole.missed(&receipts(&[2, 9]))[0].contains("has no event"));

        // An attacker who deletes an event can renumber the log, but not the sequences of sessions and ports.
        let renumbered = |mut events: Vec<v1::AuditEvent>| {
            (0..).zip(&mut events).for_each(|(at, event)| event.index = at);
            read(events)
        };
        let mut lost = log();
        lost.remove(3);
        assert!(!renumbered(lost).wrong.is_empty());
        let mut swapped = log();
        swapped.swap(2, 4);
        assert!(!renumbered(swapped).wrong.is_empty());
        let mut doubled = log();
        doubled.insert(4, doubled[3].clone());
        assert!(!renumbered(doubled).wrong.is_empty());

        // An event that the log itself stored twice is counted, and both copies must be identical.
        let mut again = log();
        let copy = v1::AuditEvent {
            index: 8,
            receipt: "r8".into(),
            session_sequence: Some(5),
            port_sequence: Some(9),
            ..again[5].clone()
        };
        again.push(copy.clone());
        let twice = read(again.clone());
        assert_eq!((twice.twice, twice.wrong.len()), (1, 0), "{:?}", twice.wrong);
        again[8] = v1::AuditEvent { answer_sha256: "another".into(), ..copy };
        assert!(read(again).wrong[0].contains("two answers to one request"));
    }
}
