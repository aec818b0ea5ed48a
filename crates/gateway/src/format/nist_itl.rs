//! ANSI/NIST-ITL, which has one lookout or subject record in each message.

use proto::v1::{Interface, InterfaceItem};
use serde_json::Value;

use super::{BYTES_MAX, Decoded, FormatError, invalid, item, unreadable, within};
use crate::link::id_of;

/// Reads a message for an interface with these inbound types.
pub(crate) fn decode(inbound: &[String], message: &[u8]) -> Result<Decoded, FormatError> {
    within(message.len(), BYTES_MAX, "bytes")?;
    let nist::Item { data_type, reference, version, data } = nist::Item::read(message, inbound).map_err(unreadable)?;
    let operation = if data.is_some() { "upsert" } else { "delete" }.into();
    let data = data.map(|data| Value::Object(data).to_string()).unwrap_or_default();
    let item = InterfaceItem { r#type: data_type, operation, reference, version, data, ..Default::default() };
    Ok(Decoded { items: vec![item], rows: vec![1], ..Decoded::default() })
}

pub(crate) fn encode(interface: &Interface, items: &[InterfaceItem]) -> Result<Vec<u8>, FormatError> {
    let [sent] = items else { return Err(invalid("items", "a transaction holds exactly one").into()) };
    let data = item::data(sent)?.as_object().cloned();
    let record =
        nist::Item { data_type: sent.r#type.clone(), reference: sent.reference.clone(), version: sent.version, data };
    // An item's id is longer than a control number may be.
    let control_number = &id_of(sent.id.as_bytes());
    let heading = nist::Heading { sender: &sent.owner, recipient: &interface.partner, control_number, at: &sent.at };
    record.write(heading).map_err(|error| invalid(&error.field, &error.cause).into())
}
