//! NIEM XML for encounters and suspicious activity reports, as `crates/gateway/schema/exchange.xsd` defines it.

mod mapping;
mod xml;

use std::collections::{BTreeMap, BTreeSet};

use model::base::error::Invalid;
use proto::v1::{Interface, InterfaceItem};

use self::xml::Element;
use super::{Decoded, FormatError, invalid, item, paths, unreadable};

const ROOT: &str = "px:Exchange";
const INTERFACE: &str = "px:InterfaceName";
const ITEM: &str = "px:Item";
const ENCOUNTER: &str = "px:Encounter";
const REPORT: &str = "px:SuspiciousActivityReport";
/// Holds a value that has no element of its own.
const DETAIL: &str = "px:Detail";
const DETAIL_NAME: &str = "px:DetailName";
const DETAIL_TEXT: &str = "px:DetailText";
/// The elements of [`item::FIELDS`].
const FIELDS: [&str; 8] = [
    "px:ItemID",
    "px:ItemCategoryText",
    "px:RecordCategoryText",
    "px:OperationText",
    "px:RecordID",
    "px:RecordVersionNumeric",
    "px:ItemDateTime",
    "px:RecordOwnerName",
];

pub(super) fn encode(interface: &Interface, items: &[InterfaceItem]) -> Result<Vec<u8>, Invalid> {
    let mut root = Element::new(ROOT, "");
    root.children.push(Element::new(INTERFACE, &interface.name));
    for item in items {
        root.children.push(write(item)?);
    }
    root.to_document().map(String::into_bytes)
}

fn write(item: &InterfaceItem) -> Result<Element, Invalid> {
    let mut activity = match item.r#type.as_str() {
        "encounter" => Element::new(ENCOUNTER, ""),
        "sar" => Element::new(REPORT, ""),
        _ => return Err(invalid("type", "must be encounter or sar in NIEM")),
    };
    let mut values = paths::flatten(&item::data(item)?);
    for rule in mapping::rules(&item.kind) {
        values.retain(|(path, text)| !rule.write(&mut activity, path, text));
    }
    activity.children.extend(values.iter().map(|(path, text)| Element {
        children: vec![Element::new(DETAIL_NAME, path), Element::new(DETAIL_TEXT, text)],
        ..Element::new(DETAIL, "")
    }));
    let fields = FIELDS.into_iter().zip(item::values(item)).filter(|(_, text)| !text.is_empty());
    let children = fields.map(|(name, text)| Element::new(name, &text));
    let activity = Some(activity).filter(|_| !item.data.is_empty());
    Ok(Element { children: children.chain(activity).collect(), ..Element::new(ITEM, "") })
}

pub(super) fn decode(text: &str) -> Result<Decoded, FormatError> {
    let root = xml::parse(text)?;
    if root.name != ROOT || !root.text.is_empty() {
        return Err(unreadable(format!("the root must be Exchange in the namespace {}", xml::EXCHANGE)));
    }
    let before = root.children.first().map_or("", |first| &text[..first.span.start]);
    let after = root.children.last().map_or("", |last| &text[last.span.end..]);
    let mut decoded = Decoded::default();
    for (row, element) in (1..).zip(root.children.iter().filter(|it| it.name != INTERFACE)) {
        decoded.push(row, read(element), || [before, &text[element.span.clone()], after].concat().into_bytes())?;
    }
    Ok(decoded)
}

fn unexpected(place: &str) -> Invalid {
    invalid(place, "is not part of this exchange")
}

fn read(element: &Element) -> Result<InterfaceItem, Invalid> {
    if element.name != ITEM || !element.text.is_empty() {
        return Err(unexpected(&element.name));
    }
    let (mut item, mut record, mut seen) = (InterfaceItem::default(), paths::Record::default(), BTreeSet::new());
    for child in &element.children {
        match FIELDS.iter().position(|name| child.is_leaf(name)) {
            _ if !seen.insert(&child.name) => return Err(invalid(&child.name, "is given twice")),
            Some(at) => item::set(&mut item, item::FIELDS[at], &child.text)?,
            None if child.name != ENCOUNTER && child.name != REPORT => return Err(unexpected(&child.name)),
            None if item.kind.is_empty() => return Err(invalid(FIELDS[2], "must come before the record")),
            None => read_values(child, &item.kind, &mut Vec::new(), &mut record)?,
        }
    }
    Ok(InterfaceItem { data: record.finish(), ..item })
}

/// Adds the values in an element to a record. `steps` leads from the activity to the element.
fn read_values<'a>(
    element: &'a Element,
    kind: &str,
    steps: &mut Vec<mapping::Step<'a>>,
    record: &mut paths::Record,
) -> Result<(), Invalid> {
    if element.refers {
        return Err(invalid(&element.name, "refers to another element; give the content in place"));
    }
    if !element.text.is_empty() {
        let found = mapping::rules(kind).find_map(|rule| rule.read(steps, &element.text));
        let (path, text) = found.ok_or_else(|| unexpected(&element.name))?;
        record.set(&path, &text)?;
    }
    if let (DETAIL, [name, text]) = (element.name.as_str(), &element.children[..])
        && name.is_leaf(DETAIL_NAME)
        && text.is_leaf(DETAIL_TEXT)
    {
        return record.set(&name.text, &text.text);
    }
    let mut counts = BTreeMap::new();
    for child in &element.children {
        steps.push((&child.name, *counts.entry(&child.name).and_modify(|count| *count += 1).or_insert(0)));
        read_values(child, kind, steps, record)?;
        steps.pop();
    }
    Ok(())
}
