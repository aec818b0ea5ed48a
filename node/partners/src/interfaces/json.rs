//! The `data` of an item: a message of the public API as JSON.

use node_core::runtime::error::ApiError;
use prost::Message;
use prost_reflect::{DynamicMessage, SerializeOptions};
use proto::items::descriptor;
use serde_json::Value;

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
