//! Converts API messages to and from JSON.

use cli_base::error::CliError;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

fn failed(error: serde_json::Error) -> CliError {
    CliError::Failed(format!("cannot convert an API message: {error}"))
}

pub fn from_json<M: DeserializeOwned>(value: Value) -> Result<M, CliError> {
    serde_json::from_value(value).map_err(failed)
}

/// A message as JSON. Empty text is null, as in the output of other commands.
pub fn to_json(message: &impl Serialize) -> Result<Value, CliError> {
    let mut value = serde_json::to_value(message).map_err(failed)?;
    clear_empty(&mut value);
    Ok(value)
}

fn clear_empty(value: &mut Value) {
    match value {
        Value::String(text) if text.is_empty() => *value = Value::Null,
        Value::Array(items) => items.iter_mut().for_each(clear_empty),
        Value::Object(fields) => fields.values_mut().for_each(clear_empty),
        _ => {}
    }
}
