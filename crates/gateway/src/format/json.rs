//! JSON: an object with `items`. The reader also takes an array of items, one item, or an item on each line.

use model::base::error::Invalid;
use proto::v1::{Interface, InterfaceItem};
use rest::UniqueFields;
use serde::de::IgnoredAny;
use serde_json::{Value, json};

use super::{Decoded, FormatError, VALUES_MAX, invalid, item, unreadable, within};

pub(super) fn encode(interface: &Interface, items: &[InterfaceItem]) -> Result<Vec<u8>, Invalid> {
    let lines = items.iter().map(write).collect::<Result<Vec<_>, _>>()?.join(",\n");
    Ok(format!("{{\"interface\":{},\"items\":[\n{lines}\n]}}\n", json!(interface.name)).into_bytes())
}

fn write(item: &InterfaceItem) -> Result<String, Invalid> {
    let mut object: Value = item::FIELDS.into_iter().zip(item::values(item)).collect();
    object["version"] = item.version.into();
    let mut text = object.to_string();
    if !item.data.is_empty() {
        // The record is JSON already, so it is checked and copied.
        if !item.data.trim_start().starts_with('{') || serde_json::from_str::<IgnoredAny>(&item.data).is_err() {
            return Err(item::not_an_object());
        }
        text.pop();
        text.extend([",\"data\":", &item.data, "}"]);
    }
    Ok(text)
}

pub(super) fn decode(text: &str) -> Result<Decoded, FormatError> {
    within(text.bytes().filter(|byte| b",[{".contains(byte)).count(), VALUES_MAX, "values")?;
    let mut decoded = Decoded::default();
    match parse(text) {
        Ok(message) => {
            for (row, value) in (1..).zip(items_of(message)?) {
                decoded.push(row, read(&value), || format!("[{value}]").into_bytes())?;
            }
        }
        Err(_) if is_lines(text) => {
            for (row, line) in (1..).zip(text.lines()).filter(|(_, line)| !line.trim().is_empty()) {
                let value = parse(line).map_err(|error| invalid("item", error.to_string().replace("line 1 ", "")));
                decoded.push(row, value.and_then(|value| read(&value)), || line.into())?;
            }
        }
        Err(error) => return Err(unreadable(error)),
    }
    Ok(decoded)
}

/// Refuses a repeated field, of which all values but the last would be lost.
fn parse(text: &str) -> serde_json::Result<Value> {
    serde_json::from_str::<UniqueFields>(text)?;
    serde_json::from_str(text)
}

/// Whether a text that is not one document has an item on each line, and is not a document that was cut short.
fn is_lines(text: &str) -> bool {
    let is_object = |line: &&str| line.starts_with('{') && line.ends_with('}');
    let mut lines = text.lines().map(str::trim).filter(|line| !line.is_empty());
    lines.next().is_some_and(|first| is_object(&first)) || lines.take(2).filter(is_object).count() == 2
}

fn items_of(message: Value) -> Result<Vec<Value>, FormatError> {
    match message {
        Value::Array(items) => Ok(items),
        Value::Object(mut fields) => match (fields.remove("items"), fields.keys().find(|key| *key != "interface")) {
            (None, _) => Ok(vec![fields.into()]),
            (Some(Value::Array(items)), None) => Ok(items),
            (Some(_), None) => Err(unreadable("items: must be an array")),
            (Some(_), Some(key)) => Err(unreadable(format!("{key}: only interface may appear beside items"))),
        },
        _ => Err(unreadable("expected a JSON object or array")),
    }
}

fn read(value: &Value) -> Result<InterfaceItem, Invalid> {
    let mut item = InterfaceItem::default();
    for (field, value) in value.as_object().ok_or_else(|| invalid("item", "must be a JSON object"))? {
        match (field.as_str(), value) {
            (_, Value::Null) => {}
            ("data", Value::Object(_)) => item.data = value.to_string(),
            ("data", _) => return Err(item::not_an_object()),
            (_, Value::String(text)) => item::set(&mut item, field, text)?,
            _ => {
                item::set(&mut item, field, &value.to_string())?;
                if !value.is_u64() {
                    return Err(invalid(field, "must be text"));
                }
            }
        }
    }
    Ok(item)
}
