//! Photographs in the items of interfaces, and those of imported lookouts.

use super::*;
use crate::cluster::people::call;
use crate::cluster::{PNG, create, steps};
use crate::interfaces::with;

/// Like `PNG`, but two pixels wide.
const OTHER_PNG: &str = "iVBORw0KGgoAAAANSUhEUgAAAAIAAAABCAYAAAAfFcSJ";
const CAPTION: &str = "INTERPOL picture 1";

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

/// Imports one lookout, and returns its id.
fn import(hub: &Hub, importer: &Caller) -> String {
    hub.cluster.run(1, async |_| {
        use v1::import_request::Step::{Batch, Begin, Finish};
        let (send, sent) = steps();
        let mut progress = call!(&importer.1, imports_client::ImportsClient.import(sent)).unwrap();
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
    model::base::ids::RecordId::of_source("notices", "1").to_string()
}

#[test]
fn an_importer_keeps_the_images_of_imported_lookouts_and_of_nothing_else() {
    let hub = Hub::start(&[
        ("refresh", General, &[ListImport], &[Dataset::Tecs]),
        ("loader", General, &[ListImport], &[Dataset::Tecs]),
        ("ann", General, &[LookoutCreate, RecordView], &[Dataset::Tecs]),
    ]);
    let (refresh, ann) = (hub.user("refresh"), hub.user("ann"));
    let record = import(&hub, &refresh);
    let captions = |user: &Caller| each(&user.call("Images/List", json!({"record": record}))["images"], "caption");

    let attached = refresh.call("Images/Attach", json!({"record": record, "caption": CAPTION, "content": PNG}));
    let image = json!({"record": record, "image": attached["id"]});
    assert_eq!([captions(&refresh), captions(&ann)], [json!([CAPTION]), json!([CAPTION])]);
    refresh.fails("Images/Get", image.clone(), "FUNC");
    refresh.call("Images/Detach", image);
    assert_eq!(captions(&refresh), json!([]));

    let typed = ann.call("Lookouts/Create", json!({"lookout": lookout("Mira Okonkwo")}))["id"].take();
    // A third refusal would suspend an account, so two importers share them.
    let loader = hub.user("loader");
    let missing = loader.try_call("Images/List", json!({"record": "ab".repeat(16)})).unwrap_err();
    assert_eq!(loader.try_call("Images/List", json!({"record": typed})), Err(missing));
    refresh.fails("Images/Attach", json!({"record": typed, "caption": CAPTION, "content": PNG}), "FUNC");
}

#[test]
fn an_importer_reaches_only_the_images_that_an_import_attached() {
    let hub = Hub::start(&[
        ("refresh", General, &[ListImport], &[Dataset::Tecs]),
        ("chief", General, &[ListImport, RecordView, RecordUpdate, LookoutUpdate], &[Dataset::Tecs]),
        ("ann", General, &[RecordView, RecordUpdate, LookoutUpdate], &[Dataset::Tecs]),
    ]);
    let (refresh, chief, ann) = (hub.user("refresh"), hub.user("chief"), hub.user("ann"));
    let record = import(&hub, &refresh);
    let ids = |user: &Caller| each(&user.call("Images/List", json!({"record": record}))["images"], "id");
    let image = |caption: &str, content: &str| json!({"record": record, "caption": caption, "content": content});
    let attach =
        |user: &Caller, caption: &str, content: &str| user.call("Images/Attach", image(caption, content))["id"].take();
    let detach = |id: &str| refresh.try_call("Images/Detach", json!({"record": record, "image": id}));

    // An officer's image stays hidden even with an import's caption, and does not count towards the import's limit.
    let officers = attach(&ann, CAPTION, PNG);
    for letter in ('B'..).take(model::base::limits::IMAGES_MAX - 1) {
        attach(&ann, "Tattoo", &format!("{PNG}AAA{letter}"));
    }
    let before = ids(&ann);
    assert_eq!(ids(&refresh), json!([]));
    assert_eq!(detach(officers.as_str().unwrap()).unwrap_err(), detach(&"ab".repeat(16)).unwrap_err());
    refresh.fails("Images/Attach", image("Face", OTHER_PNG), "caption");

    // The same bytes become another image, and importers share their images.
    let imported = [attach(&refresh, CAPTION, PNG), attach(&chief, "INTERPOL picture 2", OTHER_PNG)];
    assert_ne!(imported[0], officers);
    assert_eq!(ids(&refresh).as_array().unwrap().len(), 2);
    for id in imported {
        detach(id.as_str().unwrap()).unwrap();
    }
    assert_eq!([ids(&refresh), ids(&ann)], [json!([]), before]);
}
