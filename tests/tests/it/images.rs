//! Images between real processes: they count as part of their record for access, accounting and audit.

use std::time::Duration;

use base64::Engine;
use model::base::limits::{IMAGE_BYTES_MAX, IMAGES_MAX};
use portcullis_tests::{Cli, Playground, Rng, files_below, wait_for};
use serde_json::{Value, json};

use crate::disclosure::{entries, partner};
use crate::primary::{create_lookout, each, text};

/// A whole PNG of one pixel.
const PNG: &str = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg==";

/// Writes an image of this size, and returns its path.
fn image(playground: &Playground, name: &str, bytes: usize) -> String {
    let (mut content, mut rng) = (base64::engine::general_purpose::STANDARD.decode(PNG).unwrap(), Rng::from_state(7));
    content.resize_with(bytes, || rng.below(256) as u8);
    playground.write(name, content)
}

fn subject(cli: &Cli, flags: &[&str]) -> String {
    text(&cli.json(&[&["subject", "create", "--name", "Ambrose Fennimore"], flags].concat()), "id").to_string()
}

fn listed(cli: &Cli, record: &str) -> Vec<Value> {
    cli.json(&["image", "list", record])["rows"].as_array().unwrap().clone()
}

#[test]
#[ignore = "long: scripts/test --full"]
fn f19_5_an_image_is_served_by_every_node_is_encrypted_on_disk_and_survives_key_rotation() {
    let playground = Playground::start();
    let (cli, file) = (playground.cli(), image(&playground, "face.png", IMAGE_BYTES_MAX));
    let (record, content) = (subject(&cli, &[]), std::fs::read(&file).unwrap());
    let attach = |file: &str, caption| cli.run(&["image", "attach", &record, file, "--caption", caption]);
    let first = attach(&file, "face").ok().json();
    let id = text(&first, "id");
    let again = attach(&file, "face").ok().json();
    assert_eq!([&again["id"], &again["version"]], [&first["id"], &json!(1)], "the same bytes are the same image");
    let logged = listed(&cli, &record);
    assert_eq!((each(&logged, "id"), each(&logged, "media_type")), (vec![id], vec!["image/png"]));
    assert_eq!(cli.json(&["subject", "show", &record])["version"], 1, "attaching an image creates no record version");
    let fetch = |cli: &Cli, name: &str| {
        let fetched = cli.json(&["image", "get", &record, id, "--out", &playground.text_path(name)]);
        assert!(std::fs::read(playground.path(name)).unwrap() == content, "{name}");
        fetched
    };
    (1..=3).for_each(|node| drop(fetch(&playground.cli_of(node), &format!("from-{node}.png"))));
    cli.run(&["image", "get", &record, id, "--out", &file]).fails(2, &["already exists"]);
    for path in files_below(&playground.node_dir(1)) {
        let bytes = std::fs::read(&path).unwrap_or_default();
        assert!(!bytes.windows(32).any(|part| part == &content[1_000..1_032]), "{}", path.display());
    }

    cli.json(&["cluster", "rotate-keys", "--set", "tecs"]);
    wait_for("the record, the image and its bytes are re-encrypted", Duration::from_secs(60), || {
        (crate::keys::counted(&playground, "portcullis_resealed_total") >= 3.0).then_some(())
    });
    cli.json(&["image", "detach", &record, id]);
    assert!(listed(&cli, &record).is_empty());
    assert_eq!(fetch(&cli, "detached.png")["state"], "removed");

    attach(&image(&playground, "long.png", IMAGE_BYTES_MAX + 1), "face").fails(2, &["content", "more than 768 KiB"]);
    attach(&playground.text_path("ready.json"), "face").fails(2, &["content", "neither JPEG nor PNG"]);
    for number in 0..IMAGES_MAX {
        attach(&image(&playground, "small.png", 100 + number), "one of many").ok();
    }
    attach(&playground.text_path("small.png"), "the last one again").ok();
    attach(&file, "one too many").fails(2, &["has 20 images"]);
    assert_eq!(listed(&cli, &record).len(), IMAGES_MAX);
}

#[test]
fn f19_5_r25_t05_an_image_has_its_records_visibility_and_viewing_it_counts_as_a_record_view() {
    let playground = Playground::start();
    let (agent, file) = (partner(&playground), image(&playground, "face.png", 200));
    let [officer, privacy, auditor] = ["officer", "privacy-officer", "auditor"].map(|user| playground.cli_as(user));
    let (visible, hidden) = (subject(&officer, &[]), subject(&officer, &["--level", "4"]));
    let attach = |cli: &Cli, record: &str, caption| cli.run(&["image", "attach", record, &file, "--caption", caption]);
    let [visible_image, hidden_image] = [(&visible, "at the lane"), (&hidden, "before the jury")]
        .map(|(record, caption)| text(&attach(&officer, record, caption).ok().json(), "id").to_string());
    assert_ne!(visible_image, hidden_image, "ids must not reveal that two records share an image");

    let out = playground.text_path("fetched.png");
    let get = |record: &str, image: &str| agent.run(&["image", "get", record, image, "--out", &out]);
    let missing = get(&"5e".repeat(16), &visible_image).fails(3, &["no record available"]).stderr;
    for refused in [get(&hidden, &hidden_image), get(&visible, &hidden_image), agent.run(&["image", "list", &hidden])] {
        assert_eq!(refused.fails(3, &[]).stderr, missing);
    }
    officer.run(&["subject", "show", &visible_image]).fails(3, &["no record available"]);
    assert!(entries(&privacy, &visible).is_empty(), "nothing left the department");
    let fetched = get(&visible, &visible_image).ok().json();
    let found = entries(&privacy, &visible);
    assert_eq!((found.len(), &found[0]["receipt"]), (1, &fetched["audit"]["receipt"]), "{found:?}");
    attach(&agent, &visible, "his own").fails(7, &[]);

    let held = create_lookout(&officer, &["--name", "Ottokar Pfefferkorn"]);
    let held_image = attach(&officer, &held, "his van").ok().json();
    officer.json(&["lookout", "hold", &held, "--matter", "case-17"]);
    officer.run(&["image", "detach", &held, text(&held_image, "id")]).fails(7, &["case-17"]);

    let logged = wait_for("the images are in the log", Duration::from_secs(20), || {
        let events = auditor.run(&["audit", "tail", "--limit", "200"]).ok().lines();
        let written = events.iter().filter(|event| event["kind"] == "image-write" && event["verdict"] == "changed");
        (written.count() == 3).then(|| json!(events).to_string())
    });
    assert!(logged.contains("at the lane") && !logged.contains("before the jury"), "{logged}");
    assert!(logged.contains("image-view"), "{logged}");
}
