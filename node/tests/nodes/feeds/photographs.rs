//! Photographs in the items of interfaces, and those of imported lookouts.

use super::*;
use crate::cluster::people::call;
use crate::cluster::{PNG, create, steps};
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

#[test]
fn an_importer_keeps_the_images_of_imported_lookouts_and_of_nothing_else() {
    let hub = Hub::start(&[
        ("refresh", General, &[ListImport], &[Dataset::Tecs]),
        ("loader", General, &[ListImport], &[Dataset::Tecs]),
        ("ann", General, &[LookoutCreate, RecordView], &[Dataset::Tecs]),
    ]);
    let (refresh, ann) = (hub.user("refresh"), hub.user("ann"));
    hub.cluster.run(1, async |_| {
        use v1::import_request::Step::{Batch, Begin, Finish};
        let (send, sent) = steps();
        let mut progress = call!(&refresh.1, imports_client::ImportsClient.import(sent)).unwrap();
        let entry = v1::ImportEntry { row: 1, source_ref: "1".into(), lookout: create("Ivo Brandt").lookout };
        for step in [
            Begin(v1::ImportBegin { source: "notices".into(), import_id: "1".repeat(32) }),
            Batch(v1::ImportBatch { entries: vec![entry], kept: Vec::new() }),
            Finish(v1::ImportFinish {}),
        ] {
            send.send(v1::ImportRequest { step: Some(step) }).await.unwrap();
            progress.message().await.unwrap().unwrap();
        }
    });
    let record = model::base::ids::RecordId::of_source("notices", "1").to_string();
    let captions = |user: &Caller| each(&user.call("Images/List", json!({"record": record}))["images"], "caption");

    let attached = refresh.call("Images/Attach", json!({"record": record, "caption": "Notice", "content": PNG}));
    let image = json!({"record": record, "image": attached["id"]});
    assert_eq!([captions(&refresh), captions(&ann)], [json!(["Notice"]), json!(["Notice"])]);
    refresh.fails("Images/Get", image.clone(), "FUNC");
    refresh.call("Images/Detach", image);
    assert_eq!(captions(&refresh), json!([]));

    let typed = ann.call("Lookouts/Create", json!({"lookout": lookout("Mira Okonkwo")}))["id"].take();
    // A third refusal would suspend an account, so two importers share them.
    let loader = hub.user("loader");
    let missing = loader.try_call("Images/List", json!({"record": "ab".repeat(16)})).unwrap_err();
    assert_eq!(loader.try_call("Images/List", json!({"record": typed})), Err(missing));
    refresh.fails("Images/Attach", json!({"record": typed, "caption": "Notice", "content": PNG}), "FUNC");
}
