//! The fields of an item, by name.

use model::base::error::Invalid;
use proto::v1::InterfaceItem;
use serde_json::Value;

use super::invalid;

/// All fields except `data`.
pub(super) const FIELDS: [&str; 8] = ["id", "type", "kind", "operation", "reference", "version", "at", "owner"];

/// The values of [`FIELDS`].
pub(super) fn values(item: &InterfaceItem) -> [String; 8] {
    let InterfaceItem { id, r#type, kind, operation, reference, version, at, owner, .. } = item;
    [id, r#type, kind, operation, reference, &version.to_string(), at, owner].map(String::clone)
}

/// Sets one of [`FIELDS`].
pub(super) fn set(item: &mut InterfaceItem, field: &str, text: &str) -> Result<(), Invalid> {
    match field {
        "id" => item.id = text.into(),
        "type" => item.r#type = text.into(),
        "kind" => item.kind = text.into(),
        "operation" => item.operation = text.into(),
        "reference" => item.reference = text.into(),
        "version" => item.version = text.parse().map_err(|_| invalid(field, "must be a whole number"))?,
        "at" => item.at = text.into(),
        "owner" => item.owner = text.into(),
        _ => return Err(invalid(field, "is not a field of an item; the record's fields belong in data")),
    }
    Ok(())
}

/// The record of an item; null if it has none.
pub(super) fn data(item: &InterfaceItem) -> Result<Value, Invalid> {
    if item.data.is_empty() {
        return Ok(Value::Null);
    }
    serde_json::from_str(&item.data).ok().filter(Value::is_object).ok_or_else(not_an_object)
}

pub(super) fn not_an_object() -> Invalid {
    invalid("data", "must be a JSON object")
}
