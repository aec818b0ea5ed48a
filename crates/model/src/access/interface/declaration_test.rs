//! Tests of declarations and data types.

use super::*;
use crate::base::ids::{AgencyId, AgreementId, UserId};
use crate::records::record::{AccessLevel, RecordKind};

fn declaration() -> Declaration {
    Declaration {
        name: "atf".into(),
        description: String::new(),
        partner: AgencyId::new("ATF").expect("a code"),
        agreement: AgreementId::new("isa").ok(),
        system: UserId::new("link").ok(),
        inbound: [DataType::Lookout].into(),
        outbound: [DataType::Screening, DataType::Encounter].into(),
        kinds: [ItemKind::Lookout, ItemKind::Subject, ItemKind::Cmir].into(),
        fields: ["names.full".to_string()].into(),
        format: Format::Json,
        transport: Transport::Https,
        address: "https://partner.example/in".into(),
        queue: String::new(),
        exchange: String::new(),
        routing_key: String::new(),
        max_age_seconds: 0,
        query: None,
        enabled: true,
        level: AccessLevel::One,
        change_limit: 0,
    }
}

#[test]
fn a_bad_declaration_names_its_field() {
    let good = declaration;
    assert_eq!(good().validate(), Ok(()));
    assert_eq!(Declaration { enabled: false, agreement: None, address: String::new(), ..good() }.validate(), Ok(()));
    let at = |transport, address: &str| Declaration { transport, address: address.into(), ..good() };
    for (field, bad) in [
        ("name", Declaration { name: "a.key".into(), ..good() }),
        ("agreement", Declaration { agreement: None, ..good() }),
        ("format", Declaration { format: Format::Niem, ..good() }),
        ("inbound", Declaration { inbound: [DataType::Sar].into(), ..good() }),
        ("kinds", Declaration { kinds: [ItemKind::Cmir].into(), ..good() }),
        ("fields", Declaration { fields: ["names..full".to_string()].into(), ..good() }),
        ("level", Declaration { level: AccessLevel::Four, ..good() }),
        ("address", at(Transport::Https, "")),
        ("address", at(Transport::Https, "https://user:secret@partner.example")),
        ("address", at(Transport::Https, "https://partner.example/?key=secret")),
        ("address", at(Transport::Folder, "a/../../b")),
        ("address", at(Transport::Folder, "/a")),
        ("queue", at(Transport::Amqp, "amqps://broker.example")),
    ] {
        assert_eq!(bad.validate().expect_err(field).field, field, "{bad:?}");
    }
}

#[test]
fn a_record_is_sent_only_under_its_own_type() {
    let (declaration, name) = (declaration(), "x".repeat(40));
    let source = |data_type: DataType| data_type.source(&name).expect("a source");
    let subject = |from| declaration.outbound_type(ItemKind::Subject, Some(&source(from)));
    assert_eq!((subject(DataType::Screening), subject(DataType::Nlets)), (Some(DataType::Screening), None));
    assert_eq!(declaration.outbound_type(ItemKind::Cmir, None), Some(DataType::Encounter));
    assert_eq!(declaration.outbound_type(ItemKind::Crossing, None), None);
    assert_eq!(ItemKind::of(RecordKind::EnhancedDocument), None);
    for data_type in DataType::ALL {
        assert_eq!(interface_of(&source(*data_type)), Some(name.as_str()));
    }
}

#[test]
fn a_face_partner_needs_the_service_other_the_adapter_protocol_and_the_face_field() {
    use super::{FACE, Query, QueryProtocol, QueryService};
    let with = |service, protocol, field: &str| Declaration {
        outbound: [].into(),
        fields: [field.to_string()].into(),
        query: Some(Query { service, protocol, deadline_ms: 3_000 }),
        ..declaration()
    };
    let face = with(QueryService::Other, QueryProtocol::Adapter, FACE);
    assert_eq!((face.validate(), face.compares_faces()), (Ok(()), true));
    assert!(!Declaration { fields: [].into(), ..face }.compares_faces());
    for (field, bad) in [
        ("fields", with(QueryService::Ncic, QueryProtocol::Adapter, FACE)),
        ("fields", with(QueryService::Other, QueryProtocol::Adapter, "names")),
        ("query.protocol", with(QueryService::Other, QueryProtocol::Portcullis, FACE)),
    ] {
        assert_eq!(bad.validate().expect_err(field).field, field);
    }
}

fn on_server(address: &str) -> Declaration {
    let fields = [Dialect::Sftp.marker()].into();
    Declaration { transport: Transport::Folder, address: address.into(), fields, ..declaration() }
}

#[test]
fn an_sftp_address_names_one_folder_and_no_secret() {
    for good in ["sftp://files.example/drop", "sftp://127.0.0.1:2222/.tmp/a_b", "sftp://[::1]/a", "sftp://[::1]:2/~/a"]
    {
        assert_eq!(on_server(good).validate(), Ok(()), "{good}");
    }
    for bad in ["h", "h/", "/a", "u@h/a", "u:p@h/a", "h:0/a", "h:/a", "h:65536/a", "h/a/../b", "h//a", "h/a/", "h/a?b"]
    {
        assert_eq!(on_server(&format!("sftp://{bad}")).validate().expect_err(bad).field, "address");
    }
    let first = on_server("sftp://files.example/drop");
    assert!(first.has_same_place(&on_server("sftp://FILES.example:22/drop")));
    for other in ["sftp://files.example:23/drop", "sftp://files.example/other", "drop"] {
        assert!(!first.has_same_place(&on_server(other)), "{other}");
    }
}

#[test]
fn a_marker_needs_its_released_value_and_has_no_rival() {
    let with = |markers: &[&str]| Declaration {
        inbound: [DataType::Apis].into(),
        outbound: [].into(),
        kinds: [].into(),
        fields: markers.iter().map(ToString::to_string).collect(),
        format: Format::Edifact,
        ..declaration()
    };
    assert_eq!(with(&["format=enoad"]).validate(), Ok(()));
    for (field, markers) in [
        ("format", &["format=enoad", "format=eapis"][..]),
        ("format", &["format=nist-itl"]),
        ("transport", &["transport=sftp"]),
        ("query.protocol", &["query.protocol=nlets-xml"]),
        ("fields", &["format=other"]),
    ] {
        assert_eq!(with(markers).validate().expect_err(field).field, field);
    }
}
