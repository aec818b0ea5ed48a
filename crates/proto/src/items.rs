//! The checks of an inbound item that need no state. Nodes make them, and so does `partner test --sample`.

use std::sync::LazyLock;

use model::access::interface::{DataType, Declaration, ItemKind};
use model::base::error::Invalid;
use model::base::ids::check_code;
use model::base::text::one_line;
use model::base::time::UnixMillis;
use model::identity::ssn;
use model::records::lookout::Lookout;
use model::records::subject::SubjectRecord;
use model::records::travel_document::{TravelDocument, TravelDocumentKind};
use prost::Message;
use prost_reflect::{DescriptorPool, DynamicMessage, MessageDescriptor};
use serde_json::{Map, Value};

use crate::convert::documents::travel_document_from;
use crate::convert::lookout_from;
use crate::convert::subjects::{Writer, subject_from};
use crate::v1;

static MESSAGES: LazyLock<DescriptorPool> =
    LazyLock::new(|| DescriptorPool::decode(v1::DESCRIPTORS).unwrap_or_default());

/// The descriptor of a message, such as `Lookout`.
pub fn descriptor(name: &str) -> Option<MessageDescriptor> {
    MESSAGES.get_message_by_name(&format!("portcullis.v1.{name}"))
}

/// What an item does to its record.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Operation {
    Upsert,
    Delete,
}

impl Operation {
    const ALL: [Self; 2] = [Self::Upsert, Self::Delete];

    /// The operation of an item that was validated or written by this cluster.
    pub fn of(item: &v1::InterfaceItem) -> Self {
        if item.operation == Self::Delete.code() { Self::Delete } else { Self::Upsert }
    }

    pub fn code(self) -> &'static str {
        match self {
            Self::Upsert => "upsert",
            Self::Delete => "delete",
        }
    }
}

fn unknown(field: &str, codes: impl Iterator<Item = &'static str>) -> Invalid {
    Invalid::new(field, format!("unknown code; use one of {}", Vec::from_iter(codes).join(", ")))
}

/// Checks that a declaration takes an item, and fills in the item's defaults.
pub fn classify(declaration: &Declaration, item: &mut v1::InterfaceItem) -> Result<(DataType, ItemKind), Invalid> {
    let inbound = &declaration.inbound;
    let only = inbound.first().copied().filter(|_| inbound.len() == 1 && item.r#type.is_empty());
    let data_type = only.or(DataType::from_code(&item.r#type));
    let data_type = data_type.ok_or_else(|| unknown("type", DataType::ALL.iter().map(|it| it.code())))?;
    if !inbound.contains(&data_type) {
        let reason = format!("{data_type} is not an inbound data type of the interface {}", declaration.name);
        return Err(Invalid::new("type", reason));
    }
    let kinds = || declaration.kinds_of(data_type);
    let kind = kinds().find(|it| item.kind.is_empty() || ItemKind::from_code(&item.kind) == Some(*it));
    let kind = kind.ok_or_else(|| unknown("kind", kinds().map(|it| it.code())))?;
    if item.operation.is_empty() {
        item.operation = Operation::Upsert.code().into();
    } else if !Operation::ALL.iter().any(|it| it.code() == item.operation) {
        return Err(unknown("operation", Operation::ALL.into_iter().map(Operation::code)));
    }
    check_code("reference", &item.reference)?;
    (item.r#type, item.kind, item.version) = (data_type.to_string(), kind.to_string(), item.version.max(1));
    Ok((data_type, kind))
}

/// The field of an item's data that holds a photograph in Base64. It is no field of the record's message (decision 165).
pub const PHOTOGRAPH: &str = "photograph";

/// Whether items of a kind can have a [`PHOTOGRAPH`].
pub fn has_photograph(kind: ItemKind) -> bool {
    matches!(kind, ItemKind::Lookout | ItemKind::Subject)
}

/// Removes the [`PHOTOGRAPH`] from an item's data, and returns it.
pub fn take_photograph(kind: ItemKind, data: &mut String) -> Option<Value> {
    if !has_photograph(kind) || !data.contains(PHOTOGRAPH) {
        return None;
    }
    let mut fields: Map<String, Value> = serde_json::from_str(data).ok()?;
    let photograph = fields.remove(PHOTOGRAPH)?;
    *data = Value::Object(fields).to_string();
    Some(photograph)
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

/// Another cluster sends social security numbers masked. Such numbers are dropped: they match nothing, and must not
/// cause the lookout to be refused, which would keep it from the lanes.
fn drop_masked(documents: &mut Vec<v1::Document>) {
    documents.retain(|it| !ssn::is_masked(&it.number));
}

pub fn lookout(mut message: v1::Lookout) -> Result<Lookout, Invalid> {
    drop_masked(&mut message.documents);
    // Turn notices off: the lookout's creator is a system, which has no mailbox to receive them.
    (message.notify_on_query, message.notify_on_encounter) = (Some(false), Some(false));
    lookout_from(message)
}

pub fn subject(mut message: v1::Subject, writer: &Writer) -> Result<SubjectRecord, Invalid> {
    drop_masked(&mut message.documents);
    // The sender's authors must not be mistaken for users of this cluster.
    for narrative in message.narratives.iter_mut().filter(|it| !it.author.is_empty()) {
        narrative.text = format!("{}: {}", std::mem::take(&mut narrative.author), narrative.text);
    }
    subject_from(message, writer)
}

pub fn document(
    data_type: DataType,
    mut message: v1::TravelDocument,
    now: UnixMillis,
) -> Result<TravelDocument, Invalid> {
    let is_certificate = data_type == DataType::CertificateOfEligibility;
    if is_certificate && message.kind.is_empty() {
        message.kind = TravelDocumentKind::Other.to_string();
    }
    let document = travel_document_from(message, now)?;
    if is_certificate && document.kind != TravelDocumentKind::Other {
        return Err(Invalid::new("kind", "must be `other` for a certificate of eligibility".into()));
    }
    Ok(document)
}
