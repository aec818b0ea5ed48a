//! Turns a rap sheet (version 4.1 of the Joint Task Force's schema), or any other NIEM data, into an indented text.
//!
//! Labels come from the elements' names, so an element that a state has added is shown too.

use std::collections::{BTreeMap, BTreeSet};

use xml::Node;

use crate::error::{Error, invalid};
use crate::message::BYTES_MAX;
use crate::text::descendants;

/// The parts of a rap sheet that an officer needs first. The others follow in the document's order.
const FIRST: [&str; 3] = ["RapSheetPerson", "Order", "RapSheetCycle"];
/// An element whose name ends so fits on one line.
const ONE_LINE: &str = "Name Date Identification ID Measure Address Number Location Feature Statute Disposition Status \
                        Caveat Release Subject Agency Court Metadata";
const PREFIXES: [&str; 7] = ["RapSheet", "Person", "Activity", "Charge", "Subject", "Conveyance", "Cycle"];
const SUFFIXES: [&str; 5] = ["Text", "Code", "Measure", "Indicator", "ID"];
/// The most characters of a name or comment that is repeated wherever it is referred to.
const REPEATED_CHARS_MAX: usize = 120;

/// Reads a document that holds rap sheets.
pub fn read(document: &[u8]) -> Result<String, Error> {
    let root = xml::parse(document, BYTES_MAX)?;
    if find(&root).is_empty() {
        return Err(invalid("RapSheet", "is missing, or has no RapSheetPerson"));
    }
    Ok(outline(&root))
}

/// The rap sheets in or below an element.
pub(crate) fn find(node: &Node) -> Vec<&Node> {
    let is_sheet = |it: &&Node| it.name == "RapSheet" && it.all("RapSheetPerson").next().is_some();
    descendants(node).into_iter().filter(is_sheet).collect()
}

/// `PersonEyeColorText` becomes `Eye color`.
fn label(name: &str) -> String {
    if name == "ChargeText" {
        return "Charge".into();
    }
    let name = PREFIXES.iter().find_map(|it| name.strip_prefix(it).filter(|rest| !rest.is_empty())).unwrap_or(name);
    let name = SUFFIXES.iter().find_map(|it| name.strip_suffix(it).filter(|rest| !rest.is_empty())).unwrap_or(name);
    let (letters, mut label) = (Vec::from_iter(name.chars()), String::new());
    for (at, letter) in letters.iter().enumerate() {
        let starts_word = letters.get(at + 1).is_some_and(|next| next.is_lowercase());
        if at > 0 && letter.is_uppercase() && (starts_word || letters[at - 1].is_lowercase()) {
            label.push(' ');
        }
        label.push(if at > 0 && starts_word { letter.to_ascii_lowercase() } else { *letter });
    }
    label.replace("identification", "number").replace("Identification", "Number")
}

/// Why an element's content is not shown.
fn withheld(node: &Node) -> Option<&'static str> {
    let is_binary = node.name.starts_with("Binary") && node.name.ends_with("Object");
    (node.name.contains("SSN") || is_binary).then_some("[not shown]")
}

fn inline(node: &Node) -> String {
    if let Some(mark) = withheld(node) {
        return mark.into();
    }
    let parts = node.line().into_iter().chain(node.children.iter().map(inline)).filter(|it| !it.is_empty());
    Vec::from_iter(parts).join(if node.name.ends_with("Name") || node.name.ends_with("Measure") { " " } else { ", " })
}

fn shortened(text: String) -> String {
    match text.char_indices().nth(REPEATED_CHARS_MAX) {
        Some((end, _)) => format!("{} [cut]", &text[..end]),
        None => text,
    }
}

#[derive(Default)]
struct Outline<'a> {
    text: String,
    /// The names of agencies and courts, by the id of the arrest or other event that they belong to.
    agencies: BTreeMap<&'a str, BTreeSet<String>>,
    /// The comments of metadata, by its id.
    comments: BTreeMap<&'a str, String>,
}

/// Everything in and below an element, but for social security numbers, images and the dates of single reports.
pub(crate) fn outline(node: &Node) -> String {
    let mut outline = Outline::default();
    outline.link(node);
    for caution in descendants(node).into_iter().filter(|it| it.name.contains("Caution")).filter_map(Node::line) {
        outline.line(0, &format!("CAUTION: {caution}"));
    }
    if node.name == "RapSheet" {
        outline.section(0, node, "Rap sheet")
    } else {
        outline.content(0, node)
    }
    outline.text.trim_end().into()
}

impl<'a> Outline<'a> {
    /// Resolves the references below an element.
    fn link(&mut self, node: &'a Node) {
        let all = descendants(node);
        let with = |child| {
            let named = all.iter().filter(|it| !it.attribute("id").is_empty());
            BTreeMap::from_iter(named.filter_map(|it| Some((it.attribute("id"), shortened(it.value(child)?)))))
        };
        let names = with("OrganizationName");
        self.comments.extend(with("CommentText"));
        for association in all.iter().filter(|it| it.name.ends_with("Association")) {
            let ids = Vec::from_iter(association.children.iter().map(|it| it.attribute("ref")));
            if let [event, agency] = ids[..]
                && let Some(name) = names.get(agency).filter(|_| !event.is_empty())
            {
                self.agencies.entry(event).or_default().insert(name.clone());
            }
        }
    }

    fn line(&mut self, depth: usize, text: &str) {
        self.text.extend(std::iter::repeat_n("  ", depth).chain([text, "\n"]));
    }

    fn section(&mut self, depth: usize, node: &'a Node, heading: &str) {
        let start = self.text.len();
        self.line(depth, heading);
        let end = self.text.len();
        for name in self.agencies.remove(node.attribute("id")).unwrap_or_default() {
            self.line(depth + 1, &format!("By: {name}"));
        }
        self.content(depth + 1, node);
        if self.text.len() == end {
            self.text.truncate(start);
        }
    }

    fn content(&mut self, depth: usize, node: &'a Node) {
        for line in node.text.lines().map(str::trim).filter(|it| !it.is_empty()) {
            self.line(depth, line);
        }
        let mut children = Vec::from_iter(&node.children);
        if node.name == "RapSheet" {
            children.retain(|it| it.name != "Metadata" || !is_date_alone(it));
            children.sort_by_key(|it| FIRST.iter().position(|name| it.name == *name).unwrap_or(FIRST.len()));
        }
        for run in children.chunk_by(|a, b| a.name == b.name) {
            let (name, heading) = (run[0].name.as_str(), label(&run[0].name));
            if name == "ResponseText" || (name.ends_with("Augmentation") && withheld(run[0]).is_none()) {
                run.iter().for_each(|it| self.content(depth, it));
            } else if run.iter().all(|it| it.children.is_empty() || withheld(it).is_some())
                || ONE_LINE.split(' ').any(|it| name.ends_with(it))
            {
                self.values(depth, &heading, run);
            } else {
                for (number, child) in (1..).zip(run) {
                    let count = if run.len() > 1 { format!(" {number} of {}", run.len()) } else { String::new() };
                    self.section(
                        depth,
                        child,
                        &format!("{}{count}", if name == "RapSheet" { "Rap sheet" } else { &heading }),
                    );
                }
            }
        }
    }

    /// Writes each distinct value once: on one line if they are short.
    fn values(&mut self, depth: usize, heading: &str, run: &[&Node]) {
        let (mut seen, mut values) = (BTreeSet::new(), Vec::new());
        for node in run {
            let comment = node.attribute("metadata").split(' ').find_map(|id| self.comments.get(id));
            let value = inline(node);
            let is_empty = value.is_empty();
            let value = comment.map(|it| format!("{value} ({it})")).unwrap_or(value);
            if !is_empty && seen.insert(value.clone()) {
                values.push(value);
            }
        }
        if values.len() > 1 && values.iter().all(|it| it.len() <= 16) {
            values = vec![values.join("; ")];
        }
        values.iter().for_each(|value| self.line(depth, &format!("{heading}: {value}")));
    }
}

/// Whether metadata says only when one of the details was reported.
fn is_date_alone(metadata: &Node) -> bool {
    metadata.children.iter().all(|it| it.name == "ReportedDate")
}
