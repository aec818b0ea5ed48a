//! Who can start, change and stop an interface.

use super::*;

#[test]
fn two_people_start_or_redirect_an_interface_and_one_person_or_the_end_of_its_agreement_stops_it() {
    let hub = Hub::start(&[("link", General, &[InterfaceExchange], Dataset::ALL)]);
    let (manager, approver) = (hub.user("manager"), hub.user("approver"));
    let system = hub.agree("ATF", "isa", json!({"datasets": ["tecs"]}));
    let atf = declaration(json!({"name": "atf", "partner": "ATF", "outbound": ["lookout"]}));
    let put = |version: u64, fields| json!({"interface": with(atf.clone(), fields), "expected_version": version});
    let lease = |name: &str| json!({"interface": name, "holder": "a", "seconds": 300});
    let address = || system.call("Exchange/Lease", lease("atf"))["interface"]["address"].take();
    for (fields, words) in [
        (json!({"agreement": "other"}), "not an approved agreement"),
        (json!({"system": "other"}), "not a system of the agreement"),
        (json!({"outbound": ["primary"]}), "no dataset of the data type primary"),
        (json!({"address": ""}), "address: is needed"),
        (json!({"fields": ["names.full", "names.ful"]}), "has the field names.ful"),
    ] {
        manager.fails("Interfaces/Put", put(0, fields), words);
    }
    hub.user("isa-approver").fails("Interfaces/Put", put(0, json!({})), "R11");

    assert_eq!(manager.call("Interfaces/Put", put(0, json!({})))["change"], "submitted");
    system.fails("Exchange/Lease", lease("atf"), "is disabled");
    manager.fails("Interfaces/Put", put(1, json!({})), "second-person");
    approver.fails("Interfaces/Put", put(0, json!({})), "stale-version");
    assert_eq!(approver.call("Interfaces/Put", put(1, json!({})))["change"], "approved");

    // If the second person submits a different address, that is a new proposal and not an approval.
    manager.call("Interfaces/Put", put(2, json!({"address": "https://one.example"})));
    approver.call("Interfaces/Put", put(3, json!({"address": "https://two.example"})));
    assert_eq!(address(), "https://partner.example");
    manager.call("Interfaces/Put", put(4, json!({"address": "https://two.example"})));
    assert_eq!(address(), "https://two.example");
    assert_eq!(manager.call("Interfaces/Get", json!({"name": "atf", "version": 4}))["proposed_by"], "approver");
    manager.fails("Interfaces/Put", put(5, json!({"partner": "CBP", "enabled": false})), "partner: cannot change");
    manager.call("Interfaces/Disable", json!({"name": "atf"}));
    manager.call("Interfaces/Put", put(6, json!({})));
    system.fails("Exchange/Lease", lease("atf"), "is disabled");
    approver.call("Interfaces/Put", put(7, json!({})));

    // An interface is closed to another agency's system or user, even if that has the name of the interface's system.
    let dea_system = hub.agree("DEA", "isa", json!({}));
    let folder =
        json!({"name": "own", "partner": "DEA", "inbound": ["lookout"], "transport": "folder", "address": "own"});
    hub.declare(folder);
    manager.fails("Interfaces/Put", put(8, json!({"transport": "folder", "address": "own"})), "in use");
    dea_system.fails("Exchange/Lease", lease("atf"), "unknown-object");
    hub.user("link").fails("Exchange/Lease", lease("own"), "unknown-object");

    // The interface stops when its own agreement ends, although its system has a second agreement.
    hub.agree("ATF", "second", json!({}));
    hub.end_agreement("ATF", "isa");
    system.fails("Exchange/Lease", lease("atf"), "not in force");
    let all = manager.call("Interfaces/List", json!({}));
    assert_eq!(each(&each(&all["interfaces"], "status"), "state"), json!(["no-agreement", "no-gateway"]));
}

#[test]
fn a_gateway_gets_the_declared_dialects_and_two_interfaces_cannot_share_an_sftp_folder() {
    let hub = Hub::start(&[]);
    let system = hub.agree("ATF", "isa", json!({}));
    let on_server = |name: &str, address: &str| {
        json!({"name": name, "partner": "ATF", "outbound": ["lookout"], "format": "nist-itl", "transport": "sftp",
               "address": address})
    };
    hub.declare(on_server("first", "sftp://files.example/drop"));
    let lease = system.call("Exchange/Lease", json!({"interface": "first", "holder": "a", "seconds": 300}));
    let leased = &lease["interface"];
    assert_eq!((&leased["format"], &leased["transport"]), (&json!("nist-itl"), &json!("sftp")));
    assert!(leased["fields"].as_array().is_none_or(Vec::is_empty), "{leased}");
    let second = declaration(on_server("second", "sftp://FILES.example:22/drop"));
    hub.user("manager").fails("Interfaces/Put", json!({"interface": second}), "in use by the interface first");
}

#[test]
fn a_cluster_at_level_14_refuses_a_dialect() {
    let cluster = Cluster::at_level(model::cluster::level::Level::NATIONAL);
    let ships = declaration(json!({"name": "ships", "partner": "ATF", "inbound": ["apis"], "format": "enoad"}));
    let manager = crate::cluster::User::of(&cluster, "manager", "CBP");
    manager.fails("Interfaces/Put", json!({"interface": ships}), "level 15");
}
