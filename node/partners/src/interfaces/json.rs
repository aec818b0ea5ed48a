//! The `data` of an item: a message of the public API as JSON.

use std::sync::LazyLock;

use model::base::error::Invalid;
use node_core::runtime::error::ApiError;
use node_core::services::partners::link::one_line;
use prost::Message;
use prost_reflect::{DescriptorPool, DynamicMessage, MessageDescriptor, SerializeOptions};
use serde_json::{Map, Value};

static MESSAGES: LazyLock<DescriptorPool> =
    LazyLock::new(|| DescriptorPool::decode(proto::v1::DESCRIPTORS).unwrap_or_default());

/// The descriptor of a message, such as `Lookout`.
pub fn descriptor(name: &str) -> Option<MessageDescriptor> {
    MESSAGES.get_message_by_name(&format!("portcullis.v1.{name}"))
}

/// A message as JSON, without its empty fields.
pub fn write(name: &str, message: &impl Message) -> Result<Value, ApiError> {
    write_encoded(name, &message.encode_to_vec())
        .ok_or_else(|| ApiError::Internal(format!("cannot write a {name} as JSON")))
}

fn write_encoded(name: &str, bytes: &[u8]) -> Option<Value> {
    let options = SerializeOptions::new().use_proto_field_name(true).stringify_64_bit_integers(false);
    let message = DynamicMessage::decode(descriptor(name)?, bytes).ok()?;
    message.serialize_with_options(serde_json::value::Serializer, &options).ok()
}

/// Reads a message. An unknown field is an error, and no error quotes a value.
pub fn read<T: Message + Default>(name: &str, text: &str) -> Result<T, Invalid> {
    T::decode(read_encoded(name, text)?.as_slice()).map_err(|_| Invalid::new("data", format!("is not a {name}")))
}

fn read_encoded(name: &str, text: &str) -> Result<Vec<u8>, Invalid> {
    let invalid = |reason: String| Invalid::new("data", reason);
    if text.trim().is_empty() {
        return Err(invalid("is missing".into()));
    }
    let descriptor = descriptor(name).ok_or_else(|| invalid(format!("there is no message {name}")))?;
    let object = || {
        serde_json::from_str::<Map<String, Value>>(text)
            .map_err(|error| invalid(format!("is not a JSON object: line {}, column {}", error.line(), error.column())))
    };
    let parse = |fields: Map<String, Value>| DynamicMessage::deserialize(descriptor.clone(), Value::Object(fields));
    if let Ok(message) = parse(object()?) {
        return Ok(message.encode_to_vec());
    }
    // The parser does not say where it failed, so try each field alone.
    for (field, value) in object()? {
        if let Err(error) = parse(Map::from_iter([(field.clone(), value)])) {
            return Err(Invalid::new(one_line(&format!("data.{field}")), without_value(&error.to_string())));
        }
    }
    Err(invalid(format!("is not a {name}")))
}

fn without_value(error: &str) -> String {
    match error.rsplit_once(", expected ") {
        _ if error.starts_with("unrecognized field name") => one_line(error),
        Some((_, expected)) => one_line(&format!("has a value of the wrong type: expected {expected}")),
        None => "has a value that does not fit its field".into(),
    }
}
