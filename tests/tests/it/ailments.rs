//! A nearly full disk stops low-priority work before it stops a node.

use std::time::Duration;

use portcullis_tests::{Playground, PlaygroundOptions, metric, program_with_flags, wait_for};
use serde_json::json;

use crate::slots::{create, list};

#[test]
fn with_one_disk_nearly_full_lists_are_refused_and_lanes_and_lookouts_go_on() {
    let dir = tempfile::tempdir().unwrap();
    let full = dir.path().join("full");
    std::fs::write(&full, "").unwrap();
    // Node 3 gets a reserve larger than any disk.
    let flags = format!("$([ \"$2\" = 3 ] && [ -e '{}' ] && echo --disk-reserve 4000000000)", full.display());
    let node_program = Some(program_with_flags(dir.path(), &flags));
    let playground = Playground::start_with(PlaygroundOptions { node_program, ..PlaygroundOptions::default() });
    let (cli, list) = (playground.cli(), list(&playground, "20"));
    let wait_for_conditions = |of_third: serde_json::Value| {
        wait_for("node 3 is reported as degraded, and leads no group", Duration::from_secs(60), || {
            let status = playground.cli_of(1).json(&["cluster", "status"]);
            let leads =
                status["groups"].as_array()?.iter().any(|group| group["leader"] == 3 || group["leader"].is_null());
            (status["nodes"][2]["ailments"] == of_third && !(leads && of_third != json!([]))).then_some(())
        });
    };
    wait_for_conditions(json!(["disk-full"]));
    let import = || cli.run(&["import", "--format", "csv", "--source", "wanted", &list]);
    import().fails(7, &["the disk of node 3 is nearly full"]);
    let id = create(&cli, "Ottilie Vandermolen", &[]);
    let found = playground.cli_of(3).json(&["screen", "--freshness", "linearizable", "--name", "Ottilie Vandermolen"]);
    assert_eq!(found["hits"][0]["id"], id);
    let (_, metrics) = playground.http(3, "/metrics");
    assert!(metrics.contains("portcullis_node_ailing{ailment=\"disk-full\"} 1"), "{metrics}");
    for resource in ["disk", "memory", "descriptors"] {
        let of = |name: &str| metric(&metrics, name, &[&format!("resource=\"{resource}\"")]).unwrap();
        assert!((1.0..=of("portcullis_resource_limit")).contains(&of("portcullis_resource_used")), "{resource}");
    }

    std::fs::remove_file(full).unwrap();
    playground.kill(3);
    playground.restart(3);
    playground.wait_ready(3);
    wait_for_conditions(json!([]));
    assert!(import().ok().json()["created"].as_u64() > Some(0));
}
