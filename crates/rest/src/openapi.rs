//! The API's OpenAPI 3.1 document, generated from its descriptors. Descriptions come from the comments in the `.proto`
//! files.

use std::collections::BTreeMap;

use model::base::limits::{DEADLINE_DEFAULT_MS, DEADLINE_MAX_MS};
use prost_reflect::{DescriptorPool, FieldDescriptor, FileDescriptor, Kind, MessageDescriptor, MethodDescriptor};
use proto::metadata;
use serde_json::{Map, Value, json};

use crate::problem::PROBLEM;
use crate::{DEADLINE, JSON, JSON_LINES};

const ABOUT: &str = "Every call of the gRPC API, as JSON. Your certificate identifies you; users must log on first \
     (/v1/sessions/banner, /v1/sessions/log-on). A write carries a request_id, 32 hexadecimal digits: 48 bits of \
     milliseconds since 1970, then 80 random bits. Retries with the same ID are idempotent for 24 hours.";

/// The request headers: name, whether it is required, and description.
const HEADERS: [(&str, bool, &str); 8] = [
    (metadata::USER, true, "The user or system named in the client certificate."),
    (metadata::AGENCY, true, "For which agency."),
    (metadata::PORT, true, "The caller's port or station."),
    (metadata::PURPOSE, true, "Purpose code of the request."),
    (metadata::SESSION, false, "Session handle from log-on. Not used by systems."),
    (metadata::SIGNATURE, false, "The caller's signature, for calls that grant privileges."),
    (metadata::PARTNERS, false, "`follow` to get a lane's local result without waiting for partners."),
    (metadata::PRIORITY, false, "`batch` for low-priority requests."),
];

/// Builds the document for these calls, which are keyed by path.
pub fn document(pool: &DescriptorPool, methods: &BTreeMap<String, MethodDescriptor>) -> Value {
    let paths: Map<_, _> =
        methods.iter().map(|(path, call)| (path.clone(), json!({"post": operation(call)}))).collect();
    let tags: Vec<_> = pool
        .services()
        .map(|service| described(json!({"name": service.name()}), &service.parent_file(), service.path()))
        .collect();
    let mut schemas: Map<_, _> = pool.all_messages().map(|kind| (name(&kind), schema(&kind))).collect();
    schemas.insert("Problem".into(), problem());
    let mut parameters = Map::new();
    for (name, required, words) in HEADERS {
        parameters.insert(name.into(), header(name, required, words, json!({"type": "string"})));
    }
    let ms = json!({"type": "integer", "minimum": 1, "maximum": DEADLINE_MAX_MS, "default": DEADLINE_DEFAULT_MS});
    parameters.insert(DEADLINE.into(), header(DEADLINE, false, "Request timeout in milliseconds.", ms));
    json!({
        "openapi": "3.1.0",
        "info": {"title": "Portcullis", "version": env!("CARGO_PKG_VERSION"), "description": ABOUT},
        "security": [{"certificate": []}],
        "tags": tags,
        "paths": paths,
        "components": {
            "securitySchemes": {"certificate": {"type": "mutualTLS"}},
            "parameters": parameters,
            "schemas": schemas,
        },
    })
}

fn header(name: &str, required: bool, description: &str, schema: Value) -> Value {
    json!({"name": name, "in": "header", "required": required, "description": description, "schema": schema})
}

fn operation(method: &MethodDescriptor) -> Value {
    let (media_type, answer) = match method.is_client_streaming() {
        true => (JSON_LINES, "One line per response. The last is {\"problem\": Problem} if the call failed."),
        false => (JSON, "The answer."),
    };
    let headers = HEADERS.iter().map(|(name, ..)| *name).chain([DEADLINE]);
    let parameters: Vec<_> = headers.map(|name| json!({"$ref": format!("#/components/parameters/{name}")})).collect();
    let content = |media_type: &str, name: &str| json!({media_type: {"schema": reference(name)}});
    let operation = json!({
        "operationId": format!("{}{}", method.parent_service().name(), method.name()),
        "tags": [method.parent_service().name()],
        "parameters": parameters,
        "requestBody": {"required": true, "content": content(media_type, &name(&method.input()))},
        "responses": {
            "200": {"description": answer, "content": content(media_type, &name(&method.output()))},
            "default": {"description": "A refusal or a failure.", "content": content(PROBLEM, "Problem")},
        },
    });
    described(operation, &method.parent_file(), method.path())
}

fn name(kind: &MessageDescriptor) -> String {
    kind.full_name().trim_start_matches(kind.package_name()).trim_start_matches('.').to_string()
}

fn reference(name: &str) -> Value {
    json!({"$ref": format!("#/components/schemas/{name}")})
}

fn schema(kind: &MessageDescriptor) -> Value {
    let fields: Map<_, _> = kind.fields().map(|field| (field.name().to_string(), property(&field))).collect();
    let mut schema = json!({"type": "object", "properties": fields});
    // A message sets at most one field of a `oneof`. The synthetic `oneof` of an optional field has only one.
    let mut exclusive = Map::new();
    for choice in kind.oneofs().filter(|choice| choice.fields().len() > 1) {
        for field in choice.fields() {
            let others = choice.fields().filter(|other| *other != field);
            let others: Vec<_> = others.map(|other| json!({"required": [other.name()]})).collect();
            exclusive.insert(field.name().to_string(), json!({"not": {"anyOf": others}}));
        }
    }
    if !exclusive.is_empty() {
        schema["dependentSchemas"] = exclusive.into();
    }
    described(schema, &kind.parent_file(), kind.path())
}

fn property(field: &FieldDescriptor) -> Value {
    let schema = match field.kind() {
        Kind::Message(entry) if field.is_map() => {
            json!({"type": "object", "additionalProperties": value(&entry.map_entry_value_field().kind())})
        }
        kind if field.is_list() => json!({"type": "array", "items": value(&kind)}),
        kind => value(&kind),
    };
    described(schema, &field.parent_file(), field.path())
}

fn value(kind: &Kind) -> Value {
    match kind {
        Kind::Double | Kind::Float => json!({"type": "number"}),
        Kind::Int32 | Kind::Sint32 | Kind::Sfixed32 => json!({"type": "integer", "format": "int32"}),
        Kind::Uint32 | Kind::Fixed32 => json!({"type": "integer", "minimum": 0, "maximum": u32::MAX}),
        // Strings, since many JSON parsers keep only 53 bits of a number.
        Kind::Int64 | Kind::Sint64 | Kind::Sfixed64 => json!({"type": "string", "format": "int64"}),
        Kind::Uint64 | Kind::Fixed64 => json!({"type": "string", "format": "uint64"}),
        Kind::Bool => json!({"type": "boolean"}),
        Kind::String => json!({"type": "string"}),
        Kind::Bytes => json!({"type": "string", "contentEncoding": "base64"}),
        Kind::Message(kind) => reference(&name(kind)),
        Kind::Enum(kind) => json!({"enum": kind.values().map(|value| value.name().to_string()).collect::<Vec<_>>()}),
    }
}

fn problem() -> Value {
    let field = |kind: &str, words: &str| json!({"type": kind, "description": words});
    json!({
        "type": "object",
        "description": "RFC 9457.",
        "required": ["status", "code", "detail"],
        "properties": {
            "status": field("integer", "HTTP status code."),
            "code": field("string", "Stable error code."),
            "detail": field("string", "What is wrong, and what to do."),
            "field": field("string", "The field or header at fault."),
            "line": field("integer", "For streams, the first unreadable line. Only the lines before it were processed."),
            "outcome": field("string", "`unknown`: the write may have taken place; send it again with the same request_id."),
            "retry_ms": field("integer", "Milliseconds to wait before retrying."),
        },
    })
}

/// Adds the leading and trailing comments of the item at a path in its file, if it has any.
fn described(mut object: Value, file: &FileDescriptor, path: &[i32]) -> Value {
    let locations = file.file_descriptor_proto().source_code_info.iter().flat_map(|source| &source.location);
    let comments =
        locations.filter(|location| location.path == path).flat_map(|it| [&it.leading_comments, &it.trailing_comments]);
    let words: Vec<&str> = comments.flatten().flat_map(|comment| comment.split_whitespace()).collect();
    if !words.is_empty() {
        object["description"] = words.join(" ").into();
    }
    object
}
