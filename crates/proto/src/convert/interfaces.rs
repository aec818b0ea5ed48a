//! Conversions between interface declarations and their messages.

use std::collections::BTreeSet;

use model::access::interface::{
    DataType, Declaration, Dialect, FACE, Format, ItemKind, Query, QueryProtocol, QueryService, Setting, Transport,
};
use model::base::error::Invalid;
use model::base::ids::{AgencyId, AgreementId, UserId};
use model::records::record::AccessLevel;

use super::optional;
use crate::v1;

const DEADLINE_DEFAULT_MS: u32 = 3_000;

fn or(text: String, default: &str) -> String {
    optional(text).unwrap_or_else(|| default.to_string())
}

fn codes<T: ToString>(values: &BTreeSet<T>) -> Vec<String> {
    values.iter().map(T::to_string).collect()
}

fn types_from(field: &str, codes: Vec<String>) -> Result<BTreeSet<DataType>, Invalid> {
    codes.into_iter().map(|code| coded!(DataType, field, code)).collect()
}

fn unknown(setting: Setting) -> Invalid {
    Invalid::new(setting.field(), format!("unknown code; use one of {}", setting.codes().join(", ")))
}

fn query_from(message: v1::InterfaceQuery) -> Result<Query, Invalid> {
    Ok(Query {
        service: coded!(QueryService, "query.service", message.service)?,
        protocol: QueryProtocol::from_code(&or(message.protocol, "adapter"))
            .ok_or_else(|| unknown(Setting::Protocol))?,
        deadline_ms: if message.deadline_ms == 0 { DEADLINE_DEFAULT_MS } else { message.deadline_ms },
    })
}

/// Converts the query service `face` to its stored form: the service `other`, with `face` as its only field.
fn with_stored_service(mut message: v1::Interface) -> Result<v1::Interface, Invalid> {
    if let Some(query) = message.query.as_mut().filter(|query| query.service == FACE) {
        if !message.outbound.is_empty() || !message.fields.is_empty() {
            let reason = "must be empty for the service face, and so must fields; declare another interface";
            return Err(Invalid::new("outbound", reason.into()));
        }
        query.service = QueryService::Other.to_string();
        message.fields.push(FACE.into());
    }
    Ok(message)
}

/// Converts each dialect to its stored form: a released value, and a marker in `fields`.
fn with_stored_dialects(mut message: v1::Interface) -> Result<v1::Interface, Invalid> {
    if message.fields.iter().any(|it| Dialect::of_marker(it).is_some()) {
        return Err(Invalid::new("fields", "must be dotted paths, such as names.full".into()));
    }
    let protocol = message.query.as_mut().map(|query| (Setting::Protocol, &mut query.protocol));
    let settings = [(Setting::Format, &mut message.format), (Setting::Transport, &mut message.transport)];
    for (setting, code) in settings.into_iter().chain(protocol) {
        if let Some(dialect) = setting.dialect(code) {
            *code = dialect.base().into();
            message.fields.push(dialect.marker());
        }
    }
    Ok(message)
}

/// Converts and validates a declaration.
pub fn declaration_from(message: v1::Interface) -> Result<Declaration, Invalid> {
    let message = with_stored_dialects(with_stored_service(message)?)?;
    let system = optional(message.system).map(|it| UserId::new(&it)).transpose();
    let declaration = Declaration {
        name: message.name,
        description: message.description,
        partner: AgencyId::new(&message.partner).map_err(|error| Invalid::new("partner", error.reason))?,
        agreement: optional(message.agreement).map(|it| AgreementId::new(&it)).transpose()?,
        system: system.map_err(|error| Invalid::new("system", error.reason))?,
        inbound: types_from("inbound", message.inbound)?,
        outbound: types_from("outbound", message.outbound)?,
        kinds: message.kinds.into_iter().map(|code| coded!(ItemKind, "kinds", code)).collect::<Result<_, _>>()?,
        fields: message.fields.into_iter().collect(),
        format: Format::from_code(&or(message.format, "json")).ok_or_else(|| unknown(Setting::Format))?,
        transport: Transport::from_code(&or(message.transport, "https")).ok_or_else(|| unknown(Setting::Transport))?,
        address: message.address,
        queue: message.queue,
        exchange: message.exchange,
        routing_key: message.routing_key,
        max_age_seconds: message.max_age_seconds,
        query: message.query.map(query_from).transpose()?,
        enabled: message.enabled,
        level: coded!(AccessLevel, "level", or(message.level, "1"))?,
        change_limit: message.change_limit,
    };
    declaration.validate()?;
    Ok(declaration)
}

/// Converts and validates the declaration in a `PutInterfaceRequest`.
pub fn declaration_put(request: &v1::PutInterfaceRequest) -> Result<Declaration, Invalid> {
    declaration_from(request.interface.clone().ok_or_else(|| Invalid::new("interface", "is missing".into()))?)
}

/// The message of a declaration.
pub fn declaration_to(it: &Declaration) -> v1::Interface {
    v1::Interface {
        name: it.name.clone(),
        description: it.description.clone(),
        partner: it.partner.to_string(),
        agreement: it.agreement.as_ref().map(ToString::to_string).unwrap_or_default(),
        system: it.system.as_ref().map(ToString::to_string).unwrap_or_default(),
        inbound: codes(&it.inbound),
        outbound: codes(&it.outbound),
        kinds: codes(&it.kinds),
        fields: if it.compares_faces() { Vec::new() } else { codes(&*it.paths()) },
        format: it.code(Setting::Format).into(),
        transport: it.code(Setting::Transport).into(),
        address: it.address.clone(),
        queue: it.queue.clone(),
        exchange: it.exchange.clone(),
        routing_key: it.routing_key.clone(),
        max_age_seconds: it.max_age_seconds,
        query: it.query.map(|query| v1::InterfaceQuery {
            service: if it.compares_faces() { FACE.into() } else { query.service.to_string() },
            protocol: it.code(Setting::Protocol).into(),
            deadline_ms: query.deadline_ms,
        }),
        enabled: it.enabled,
        level: it.level.to_string(),
        change_limit: it.change_limit,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(format: &str, transport: &str, address: &str, data_type: &str) -> v1::Interface {
        v1::Interface {
            name: "partner".into(),
            partner: "USCG".into(),
            inbound: vec![data_type.into()],
            outbound: vec![data_type.into()],
            format: format.into(),
            transport: transport.into(),
            address: address.into(),
            level: "1".into(),
            ..Default::default()
        }
    }

    fn queried(service: &str, protocol: &str) -> v1::Interface {
        let query = v1::InterfaceQuery { service: service.into(), protocol: protocol.into(), deadline_ms: 3_000 };
        v1::Interface { query: Some(query), outbound: Vec::new(), ..message("json", "https", "", "lookout") }
    }

    #[test]
    fn a_dialect_is_stored_as_a_marker_that_the_api_hides() {
        let narrowed = v1::Interface { fields: vec!["names".into()], ..message("nist-itl", "folder", "a", "lookout") };
        for (sent, stored) in [
            (message("enoad", "sftp", "sftp://h:2222/a/b", "apis"), "edifact folder format=enoad transport=sftp"),
            (message("eapis", "amqp-1.0", "amqps://h", "apis"), "edifact amqp format=eapis transport=amqp-1.0"),
            (message("csv", "sftp", "", "screening"), "csv folder transport=sftp"),
            (narrowed, "json folder format=nist-itl names"),
            (queried("nlets", "nlets-xml"), "json https query.protocol=nlets-xml"),
        ] {
            let it = declaration_from(sent.clone()).expect(stored);
            assert_eq!(format!("{} {} {}", it.format, it.transport, codes(&it.fields).join(" ")), stored);
            assert_eq!(declaration_to(&it), sent);
        }
    }

    #[test]
    fn a_misused_dialect_names_its_field() {
        let vessel = || message("enoad", "https", "", "apis");
        for (expected, bad) in [
            ("format: enoad cannot carry lookout", message("enoad", "https", "", "lookout")),
            ("format: nist-itl cannot carry apis", message("nist-itl", "https", "", "apis")),
            ("format: unknown code; use one of json, csv, edifact, niem, enoad,", message("sftp", "https", "", "apis")),
            ("inbound: must be apis", v1::Interface { inbound: Vec::new(), ..vessel() }),
            ("fields: must be dotted", v1::Interface { fields: vec!["format=enoad".into()], ..vessel() }),
            ("exchange: is not", v1::Interface { exchange: "x".into(), ..message("json", "amqp-1.0", "", "lookout") }),
            ("address: must be sftp://", message("json", "sftp", "a/b", "lookout")),
            ("address: must be a relative", message("json", "folder", "sftp://h/a", "lookout")),
            ("query.protocol: must be adapter", queried("face", "nlets-xml")),
            ("query.protocol: has no requests", queried("personnel", "nlets-xml")),
        ] {
            let Invalid { field, reason } = declaration_from(bad).expect_err(expected);
            assert!(format!("{field}: {reason}").starts_with(expected), "{field}: {reason}");
        }
    }
}
