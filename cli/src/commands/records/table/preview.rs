//! What replacing a table adds, changes and removes.

use std::collections::{BTreeMap, BTreeSet};

use model::access::reference::Entry;

/// The maximum number of codes listed for each kind of change; the rest are only counted.
const SHOWN_MAX: usize = 10;

/// A line for each code that differs.
#[derive(Debug, Default)]
pub(super) struct Preview {
    added: Vec<String>,
    changed: Vec<String>,
    removed: Vec<String>,
    unchanged: usize,
}

impl Preview {
    pub(super) fn new(before: &[Entry], after: &[Entry]) -> Self {
        let (mut before, mut preview) = (by_code(before), Self::default());
        for (code, new) in by_code(after) {
            match before.remove(&code) {
                None => preview.added.push(describe(new)),
                Some(old) if old == new => preview.unchanged += 1,
                Some(old) => preview.changed.push(format!("{}  {}", new.code, differences(old, new))),
            }
        }
        preview.removed = before.into_values().map(describe).collect();
        preview
    }

    pub(super) fn changes_nothing(&self) -> bool {
        self.added.is_empty() && self.changed.is_empty() && self.removed.is_empty()
    }

    pub(super) fn lines(&self, table: &str) -> Vec<String> {
        let kinds = [("added", &self.added), ("changed", &self.changed), ("removed", &self.removed)];
        let counts = kinds.map(|(kind, codes)| format!("{} {kind}", codes.len())).join(", ");
        let mut lines = vec![format!("{table}: {counts}, {} unchanged", self.unchanged)];
        for (kind, codes) in kinds {
            // A line break in a text must not pass for another code.
            lines.extend(codes.iter().take(SHOWN_MAX).map(|code| format!("  {kind:<7}  {}", code.replace('\n', " "))));
            if codes.len() > SHOWN_MAX {
                lines.push(format!("  and {} more {kind}", codes.len() - SHOWN_MAX));
            }
        }
        lines
    }
}

fn by_code(entries: &[Entry]) -> BTreeMap<String, &Entry> {
    entries.iter().map(|entry| (entry.code.to_ascii_uppercase(), entry)).collect()
}

fn describe(entry: &Entry) -> String {
    format!("{}  {}", entry.code, entry.text)
}

/// The entry's values by the names of their columns.
fn cells(entry: &Entry) -> BTreeMap<String, String> {
    let mut cells = entry.fields.clone();
    cells.extend([("code".to_string(), entry.code.clone()), ("text".to_string(), entry.text.clone())]);
    for (name, day) in [("valid_from", entry.valid_from), ("valid_until", entry.valid_until)] {
        cells.extend(day.map(|day| (name.to_string(), day.to_string())));
    }
    cells
}

fn differences(old: &Entry, new: &Entry) -> String {
    let (old, new) = (cells(old), cells(new));
    let names: BTreeSet<&String> = old.keys().chain(new.keys()).collect();
    let difference = |name: &String| {
        let [from, to] = [old.get(name), new.get(name)].map(|value| value.map_or("(none)", String::as_str));
        (from != to).then(|| format!("{name}: {from} -> {to}"))
    };
    Vec::from_iter(names.into_iter().filter_map(difference)).join("; ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn added_changed_and_removed_codes_are_listed_with_lost_fields() {
        let kept = Entry::new("0101", "Portland");
        let before = [kept.clone(), Entry::new("3004", "Blaine").with("state", "WA"), Entry::new("2504", "San Ysidro")];
        let retired = Entry { valid_until: "2027-12-31".parse().ok(), ..Entry::new("3004", "Blaine") };
        let preview = Preview::new(&before, &[Entry::new("9901", "Old\nBridge"), retired, kept]);
        let expected = [
            "ports: 1 added, 1 changed, 1 removed, 1 unchanged",
            "  added    9901  Old Bridge",
            "  changed  3004  state: WA -> (none); valid_until: (none) -> 2027-12-31",
            "  removed  2504  San Ysidro",
        ];
        assert_eq!(preview.lines("ports"), expected);
        assert!(!preview.changes_nothing() && Preview::new(&before, &before).changes_nothing());
    }

    #[test]
    fn a_long_preview_is_cut_and_counted() {
        let before = Vec::from_iter((0..66).map(|code| Entry::new(code.to_string(), "A port")));
        let lines = Preview::new(&before, &before[..1]).lines("ports");
        assert_eq!(lines.len(), SHOWN_MAX + 2);
        assert_eq!(lines[SHOWN_MAX + 1], "  and 55 more removed");
    }
}
