//! Prints format fixtures.
use model::access::interface::{Interface, Received};
use model::codec::encode;
use model::command::Command;
use model::command::interface::declare::{DisableInterface, PutInterface};
use model::command::interface::receive::{Incoming, ReceiveRecords};
use model::ids::{RecordId, Token, to_hex};
use model::record::{Dataset, Stamp};
use proto::v1;

use crate::cluster::new_id;
use crate::cluster::people::{caller, event};

#[test]
fn fixtures() {
    let (id, by) = (new_id(), caller("manager"));
    let (event, updated) = (event(id, &by, id.time()), Stamp { by: by.user, at: id.time() });
    let declaration = proto::convert::interfaces::declaration_from(v1::Interface {
        name: "atf".into(),
        partner: "ATF".into(),
        agreement: "isa".into(),
        system: "link".into(),
        inbound: vec!["lookout".into()],
        outbound: vec!["lookout".into()],
        kinds: vec!["lookout".into()],
        fields: vec!["names".into()],
        address: "https://atf.example".into(),
        change_limit: 9,
        max_age_seconds: 60,
        query: Some(v1::InterfaceQuery { service: "other".into(), ..Default::default() }),
        ..Default::default()
    })
    .unwrap();
    let received = Received { version: 7, content: Some(Token([2; 16])) };
    let interface = Interface {
        declaration: declaration.clone(),
        proposed: Some((declaration.clone(), updated.clone())),
        updated,
        version: 2,
    };
    println!(
        "FIX Interface {}\nFIX Received {}",
        to_hex(&encode(&interface).unwrap()),
        to_hex(&encode(&received).unwrap())
    );
    let records = vec![Incoming {
        dataset: Dataset::Bci,
        id: RecordId([1; 16]),
        received,
        replaces: 3,
        draft: None,
        at: Some(id.time()),
    }];
    for command in [
        Command::PutInterface(PutInterface {
            declaration: Box::new(declaration),
            expected_version: 1,
            event: event.clone(),
        }),
        Command::DisableInterface(DisableInterface { name: "atf".into(), event: event.clone() }),
        Command::ReceiveRecords(ReceiveRecords { records, event }),
    ] {
        let name = command.name();
        println!("FIX {name} {}", to_hex(&encode(&raft::outbox::of_the_cluster(command)).unwrap()));
    }
}
