//! Converts API messages to and from JSON by their descriptors.

use std::sync::LazyLock;

use cli_base::error::CliError;
use client::v1;
use prost::Message;
use prost_reflect::{DescriptorError, DescriptorPool, DynamicMessage, MessageDescriptor, SerializeOptions};
use serde_json::Value;

static POOL: LazyLock<Result<DescriptorPool, DescriptorError>> =
    LazyLock::new(|| DescriptorPool::decode(v1::DESCRIPTORS));

const OPTIONS: SerializeOptions =
    SerializeOptions::new().use_proto_field_name(true).skip_default_fields(false).stringify_64_bit_integers(false);

fn failed(error: impl std::fmt::Display) -> CliError {
    CliError::Failed(format!("cannot convert an API message: {error}"))
}

/// The descriptor of a message of `portcullis.v1`.
pub fn descriptor(name: &str) -> Result<MessageDescriptor, CliError> {
    POOL.as_ref().map_err(failed)?.get_message_by_name(&format!("portcullis.v1.{name}")).ok_or_else(|| failed(name))
}

/// The message with this name and content.
pub fn from_json<M: Message + Default>(name: &str, value: Value) -> Result<M, CliError> {
    DynamicMessage::deserialize(descriptor(name)?, value).map_err(failed)?.transcode_to().map_err(failed)
}

/// A message as JSON. Empty text is null, as in the output of other commands.
pub fn to_json(name: &str, message: &impl Message) -> Result<Value, CliError> {
    let mut value = to_json_verbatim(name, message)?;
    clear_empty(&mut value);
    Ok(value)
}

/// A message as JSON, with empty text as it is.
pub fn to_json_verbatim(name: &str, message: &impl Message) -> Result<Value, CliError> {
    let message = DynamicMessage::decode(descriptor(name)?, message.encode_to_vec().as_slice()).map_err(failed)?;
    message.serialize_with_options(serde_json::value::Serializer, &OPTIONS).map_err(failed)
}

fn clear_empty(value: &mut Value) {
    match value {
        Value::String(text) if text.is_empty() => *value = Value::Null,
        Value::Array(items) => items.iter_mut().for_each(clear_empty),
        Value::Object(fields) => fields.values_mut().for_each(clear_empty),
        _ => {}
    }
}
