//! Reads the values below an element, and notes each one that is in doubt.

use jiff::civil::{Date, Time};
use xml::Node;

use crate::Error;

/// The longest value that the schemas allow in a field that we read.
const VALUE_CHARS_MAX: usize = 150;
/// The API's limit for the name of a vessel or a place.
const SHORT_CHARS_MAX: usize = 64;

/// Whether an element has a name, in any case.
pub fn is_named(node: &Node, name: &str) -> bool {
    node.name.eq_ignore_ascii_case(name)
}

/// Cuts a name to the length that the API takes.
pub fn short(name: &str) -> String {
    String::from_iter(name.to_uppercase().chars().take(SHORT_CHARS_MAX)).trim_end().to_string()
}

/// The parts that are not empty, joined.
pub fn joined(parts: &[String], separator: &str) -> String {
    Vec::from_iter(parts.iter().map(String::as_str).filter(|it| !it.is_empty())).join(separator)
}

/// `YYYY-MM-DD` from an `xs:date`, which may end in a zone. A time is ignored too.
pub fn date(text: &str) -> Option<&str> {
    let (day, rest) = text.split_at_checked("YYYY-MM-DD".len())?;
    let is_date = day.parse::<Date>().is_ok_and(|date| date.to_string() == day);
    (is_date && (rest.is_empty() || rest.starts_with(['Z', '+', '-', 'T', ' ']))).then_some(day)
}

/// The fields of one element. A path has names with `/` between them.
pub struct Fields<'a> {
    node: &'a Node,
    /// Each a path and a cause.
    pub faults: Vec<(String, &'static str)>,
}

impl<'a> Fields<'a> {
    pub fn of(node: &'a Node) -> Self {
        Self { node, faults: Vec::new() }
    }

    pub fn fault(&mut self, path: &str, cause: &'static str) {
        let fault = (path.to_string(), cause);
        if !self.faults.contains(&fault) {
            self.faults.push(fault);
        }
    }

    /// Fails with the first fault.
    pub fn finish(self) -> Result<(), Error> {
        self.faults.into_iter().next().map_or(Ok(()), |(path, cause)| Err(Error::field(path, cause)))
    }

    pub fn at(&self, path: &str) -> Vec<&'a Node> {
        path.split('/').fold(vec![self.node], |nodes, name| {
            nodes.into_iter().flat_map(|node| &node.children).filter(|child| is_named(child, name)).collect()
        })
    }

    /// A value; empty if it is absent, blank or nil.
    pub fn text(&mut self, path: &str) -> String {
        let nodes = self.at(path);
        let mut values = nodes.iter().filter_map(|node| node.line());
        let value = values.next().unwrap_or_default();
        if values.any(|other| other != value) {
            self.fault(path, "is given twice, with different values");
        }
        if nodes.iter().any(|node| !node.children.is_empty()) {
            self.fault(path, "holds elements instead of text");
        }
        if value.chars().count() > VALUE_CHARS_MAX {
            self.fault(path, "is too long");
        }
        value.chars().take(VALUE_CHARS_MAX).collect()
    }

    /// Every value at a path that is not empty.
    pub fn values(&self, path: &str) -> Vec<String> {
        self.at(path).into_iter().filter_map(Node::line).map(|it| it.chars().take(VALUE_CHARS_MAX).collect()).collect()
    }

    /// The first of several values that is not empty.
    pub fn any(&mut self, paths: &[&str]) -> String {
        paths.iter().map(|path| self.text(path)).find(|value| !value.is_empty()).unwrap_or_default()
    }

    pub fn required(&mut self, path: &str) -> String {
        let value = self.text(path);
        if value.is_empty() {
            self.fault(path, "is missing");
        }
        value
    }

    /// A date. One that cannot be read is returned as it was written, for an officer to see.
    pub fn date(&mut self, path: &str) -> String {
        let value = self.text(path);
        match date(&value) {
            Some(day) => return day.to_string(),
            None if value.is_empty() => {}
            None => self.fault(path, "is not a date of the form YYYY-MM-DD"),
        }
        value
    }

    pub fn required_date(&mut self, path: &str) -> String {
        self.required(path);
        self.date(path)
    }

    /// A local time to the minute, or only its day. What cannot be read is left out with a warning, because the
    /// travellers can be screened without it.
    pub fn moment(&self, day_path: &str, time_path: &str, warnings: &mut Vec<String>) -> String {
        let mut fields = Self::of(self.node);
        let (day, time) = (fields.text(day_path), fields.text(time_path));
        let minute = time.get(.."HH:MM".len()).filter(|it| {
            let is_whole = !time.ends_with(['M', 'm']);
            is_whole && it.parse::<Time>().is_ok_and(|time| time.to_string().starts_with(it))
        });
        warnings.extend(fields.faults.iter().map(|(path, cause)| format!("{path}: {cause}")));
        match (date(&day), minute) {
            (Some(day), Some(minute)) => format!("{day}T{minute}"),
            (Some(day), None) => {
                warnings.push(format!("{time_path}: is missing, or not a time of the form HH:MM:SS"));
                day.to_string()
            }
            (None, _) => {
                warnings.push(format!("{day_path}: is missing, or not a date of the form YYYY-MM-DD"));
                String::new()
            }
        }
    }
}
