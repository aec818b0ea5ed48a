//! Photographs in the items of interfaces.

use super::*;
use crate::cluster::PNG;
use crate::interfaces::with;

/// Like `PNG`, but two pixels wide.
const OTHER_PNG: &str = "iVBORw0KGgoAAAANSUhEUgAAAAIAAAABCAYAAAAfFcSJ";

#[test]
fn a_photograph_is_received_replaced_and_sent_only_where_the_fields_name_it() {
    let hub = hub();
    let mut partner = Partner::of(&hub, &["lookout"], json!({}));
    hub.agree("DEA", "isa", json!({}));
    hub.declare(json!({"name": "in", "partner": "DEA", "inbound": ["lookout"]}));
    let send = |version: u64, photograph: &str| {
        let data = with(lookout("Ivo Brandt"), json!({"photograph": photograph})).to_string();
        let request = json!({"interface": "in", "items": [{"reference": "1", "version": version, "data": data}]});
        hub.system("DEA", "link").call("Exchange/Receive", request)["results"][0].take()
    };
    let id = send(1, PNG)["record"].take();
    let widths = || each(&hub.user("ann").call("Images/List", json!({"record": id}))["images"], "width");
    assert_eq!([send(1, PNG)["outcome"].take(), widths()], [json!("unchanged"), json!([1])]);
    assert!(partner.drain(&hub)[0]["data"].get("photograph").is_none());

    hub.declare(json!({"name": "out", "partner": "FBI", "outbound": ["lookout"], "fields": ["names", "photograph"]}));
    let mut sent = || {
        partner.drain(&hub);
        partner.copy[&id.to_string()]["data"]["photograph"].clone()
    };
    assert_eq!(sent(), PNG);
    send(2, OTHER_PNG);
    assert_eq!([sent(), widths()], [json!(OTHER_PNG), json!([2])]);
    assert_eq!([send(1, PNG)["outcome"].take(), widths()], [json!("superseded"), json!([2])]);
    assert_eq!([send(3, "AAAA")["field"].take(), widths()], [json!("data.photograph"), json!([2])]);
    send(4, "");
    assert_eq!([sent(), widths()], [json!(""), json!([])]);
}
