//! Named values of a CSV row, an XML element or a JSON object, so that one mapping serves every form of a list.

use xml::Node;

use crate::prose::one_line;

/// Non-empty values by [`key`], each on one line.
#[derive(Debug, Default)]
pub struct Record(Vec<(String, String)>);

/// The letters and digits of a field name in lower case: `Name 6` and `Name6` are both `name6`.
pub fn key(name: &str) -> String {
    name.chars().filter(char::is_ascii_alphanumeric).map(|c| c.to_ascii_lowercase()).collect()
}

impl Record {
    /// The attributes of an element and the texts of its children.
    pub fn of_element(node: &Node) -> Self {
        let mut record = Self::default();
        node.attributes.iter().for_each(|(name, value)| record.push(&key(name), value));
        node.children.iter().for_each(|child| record.push(&key(&child.name), &child.text));
        record
    }

    pub fn push(&mut self, key: &str, value: &str) {
        if !value.trim().is_empty() {
            self.0.push((key.to_string(), one_line(value)));
        }
    }

    pub fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(key, value)| (key.as_str(), value.as_str()))
    }

    /// The first value of a key; empty if there is none.
    pub fn get(&self, key: &str) -> &str {
        self.0.iter().find(|(known, _)| known == key).map_or("", |(_, value)| value)
    }

    /// The value of the first key that has one.
    pub fn any(&self, keys: &[&str]) -> &str {
        keys.iter().map(|key| self.get(key)).find(|value| !value.is_empty()).unwrap_or("")
    }

    /// The values of several keys as one text.
    pub fn join(&self, keys: &[&str], separator: &str) -> String {
        let values = keys.iter().map(|key| self.get(key)).filter(|value| !matches!(*value, "" | "-"));
        values.collect::<Vec<_>>().join(separator)
    }

    pub fn is_true(&self, key: &str) -> bool {
        matches!(self.get(key).to_ascii_lowercase().as_str(), "true" | "yes" | "1")
    }

    /// The values whose keys have a prefix, without the prefix.
    pub fn group(&self, prefix: &str) -> Self {
        Self(self.iter().filter_map(|(key, value)| Some((key.strip_prefix(prefix)?.into(), value.into()))).collect())
    }
}
