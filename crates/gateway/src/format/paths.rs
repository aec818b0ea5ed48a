//! A record as pairs of dotted path and text, such as `names.0.full`, for formats that have no JSON types.

use std::sync::LazyLock;

use model::base::error::Invalid;
use prost_reflect::{DescriptorPool, Kind, MessageDescriptor};
use serde_json::{Map, Value};

use super::invalid;

const PATH_BYTES_MAX: usize = 128;
const DEPTH_MAX: usize = 10;

/// The messages that `data` can be.
static RECORDS: LazyLock<Vec<MessageDescriptor>> = LazyLock::new(|| {
    let pool = DescriptorPool::decode(proto::v1::DESCRIPTORS).unwrap_or_default();
    let names = ["Lookout", "Subject", "TravelDocument", "CrossingRecord", "CaseRecord", "Manifest"];
    names.iter().filter_map(|name| pool.get_message_by_name(&format!("portcullis.v1.{name}"))).collect()
});

/// Every value of a record that is not empty.
pub(super) fn flatten(record: &Value) -> Vec<(String, String)> {
    let mut pairs = Vec::new();
    collect(String::new(), record, &mut pairs);
    pairs
}

fn collect(path: String, value: &Value, pairs: &mut Vec<(String, String)>) {
    let below = |key: &str| if path.is_empty() { key.to_string() } else { format!("{path}.{key}") };
    match value {
        Value::Object(fields) => fields.iter().for_each(|(key, it)| collect(below(key), it, pairs)),
        Value::Array(list) => list.iter().enumerate().for_each(|(at, it)| collect(below(&at.to_string()), it, pairs)),
        Value::String(text) if !text.is_empty() => pairs.push((path, text.clone())),
        Value::Bool(_) | Value::Number(_) => pairs.push((path, value.to_string())),
        Value::String(_) | Value::Null => {}
    }
}

/// A record that is being put together.
#[derive(Default)]
pub(super) struct Record(Value);

impl Record {
    pub(super) fn set(&mut self, path: &str, text: &str) -> Result<(), Invalid> {
        let bad = |cause| invalid(&format!("data.{path}"), cause);
        let keys = path.split('.');
        if path.len() > PATH_BYTES_MAX || keys.clone().count() > DEPTH_MAX || keys.clone().any(str::is_empty) {
            return Err(bad("is not the path of a field"));
        }
        let mut place = &mut self.0;
        for key in keys {
            if !place.is_null() && !place.is_object() {
                return Err(bad("is inside a field that has a value of its own"));
            }
            place = &mut place[key];
        }
        if !place.is_null() {
            return Err(bad("is given twice"));
        }
        *place = match kind_of(path) {
            Some(Kind::Bool) => Value::Bool(text.to_lowercase().parse().map_err(|_| bad("must be true or false"))?),
            None | Some(Kind::String | Kind::Bytes | Kind::Message(_) | Kind::Enum(_)) => text.into(),
            Some(_) => Value::Number(text.parse().map_err(|_| bad("must be a number"))?),
        };
        Ok(())
    }

    /// The record as JSON; empty if it has no values.
    pub(super) fn finish(self) -> String {
        if self.0.is_null() { String::new() } else { with_lists(self.0).to_string() }
    }
}

pub(super) fn index(key: &str) -> Option<usize> {
    key.parse().ok()
}

fn kind_of(path: &str) -> Option<Kind> {
    RECORDS.iter().find_map(|record| {
        let mut names = path.split('.').filter(|key| index(key).is_none());
        names.try_fold(Kind::Message(record.clone()), |kind, name| {
            kind.as_message()?.get_field_by_name(name).map(|field| field.kind())
        })
    })
}

/// Turns objects whose keys are numbers into lists, without gaps.
fn with_lists(value: Value) -> Value {
    let Value::Object(fields) = value else { return value };
    let mut fields: Vec<_> = fields.into_iter().map(|(key, value)| (key, with_lists(value))).collect();
    if fields.iter().any(|(key, _)| index(key).is_none()) {
        return Map::from_iter(fields).into();
    }
    fields.sort_by_key(|(key, _)| index(key));
    fields.into_iter().map(|(_, value)| value).collect()
}
