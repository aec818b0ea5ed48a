//! An element with its content.

use quick_xml::XmlVersion;
use quick_xml::events::BytesStart;

/// An element. Names are local: publishers change their namespaces.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct Node {
    pub name: String,
    pub attributes: Vec<(String, String)>,
    pub text: String,
    pub children: Vec<Node>,
}

impl Node {
    pub(crate) fn new(tag: &BytesStart) -> Result<Self, quick_xml::Error> {
        let mut node = Self { name: tag.local_name().as_ref().to_string(), ..Self::default() };
        for attribute in tag.attributes() {
            let attribute = attribute?;
            let value = attribute.normalized_value(XmlVersion::Implicit1_0)?;
            node.attributes.push((attribute.key.local_name().as_ref().to_string(), value.trim().to_string()));
        }
        Ok(node)
    }

    /// The value of an attribute; empty if there is none.
    pub fn attribute(&self, name: &str) -> &str {
        self.attributes.iter().find(|(key, _)| key == name).map_or("", |(_, value)| value)
    }

    /// The descendants at a path of names.
    pub fn at(&self, path: &[&str]) -> Vec<&Node> {
        path.iter().fold(vec![self], |nodes, name| {
            nodes.into_iter().flat_map(|node| &node.children).filter(|child| child.name == *name).collect()
        })
    }

    /// The children with this name.
    pub fn all<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a Node> {
        self.children.iter().filter(move |child| child.name == name)
    }

    /// The text of the first child with this name; none where it is blank.
    pub fn value(&self, name: &str) -> Option<String> {
        self.all(name).next().and_then(Node::line)
    }

    /// The text on one line, since real files fold lines inside values; none where it is blank.
    pub fn line(&self) -> Option<String> {
        let words = self.text.split(|c: char| c.is_whitespace() || c.is_control()).filter(|word| !word.is_empty());
        Some(Vec::from_iter(words).join(" ")).filter(|text| !text.is_empty())
    }
}

/// Text for an element or a quoted attribute. Characters that XML cannot hold become spaces.
pub fn escaped(text: &str) -> String {
    let is_forbidden = |c: char| (c.is_control() && !matches!(c, '\t' | '\n')) || matches!(c, '\u{fffe}' | '\u{ffff}');
    quick_xml::escape::escape(text.replace(is_forbidden, " ")).into_owned()
}
