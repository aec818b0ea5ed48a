//! Every released metric still has its name, kind and labels (`docs/reference/stability.md`).

use std::collections::BTreeSet;
use std::time::Duration;

use portcullis_tests::{Playground, PlaygroundOptions, get, samples, wait_for, workspace_root};
use serde_json::Value;

/// A line of `metrics.txt`.
fn line<'a>(name: &'a str, kind: &'a str, labels: impl Iterator<Item = &'a str>) -> String {
    let labels: BTreeSet<&str> = labels.filter(|label| !label.is_empty()).collect();
    Vec::from_iter([name, kind].into_iter().chain(labels)).join(" ")
}

/// From the node's registry, which also has the metrics that no event has given a sample yet.
fn node_metrics(playground: &Playground) -> Vec<String> {
    let table = playground.command("portcullis-node").arg("metrics").output().unwrap().stdout;
    let of_row = |row: &str| match Vec::from_iter(row.split('|').map(str::trim))[..] {
        ["", name, kind, labels, ..] if name.starts_with('`') => {
            Some(line(name.trim_matches('`'), kind, labels.split(", ")))
        }
        _ => None,
    };
    String::from_utf8(table).unwrap().lines().filter_map(of_row).collect()
}

fn gateway_metrics(playground: &Playground) -> Vec<String> {
    let ready: Value = serde_json::from_slice(&std::fs::read(playground.path("ready.json")).unwrap()).unwrap();
    let text = wait_for("the gateway has an interface", Duration::from_secs(30), || {
        let (code, text) = get(ready["gateway"]["http"].as_str().unwrap(), "/metrics");
        (code == 200 && !text.is_empty()).then_some(text)
    });
    let samples = samples(&text);
    let of_type = |(name, kind): (&str, &str)| {
        let series = samples.iter().filter(|sample| sample.name == name);
        line(name, kind, series.flat_map(|it| it.labels.split(',')).filter_map(|it| Some(it.split_once('=')?.0)))
    };
    text.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split_once(' ')).map(of_type).collect()
}

#[test]
fn no_released_metric_is_gone_or_has_another_kind_or_other_labels() {
    let mut playground = Playground::prepare(PlaygroundOptions { nodes: 1, ..Default::default() });
    playground.start_with_flags(&["--gateway"]);
    let now = [node_metrics(&playground), gateway_metrics(&playground)].concat();

    let releases = std::fs::read_dir(workspace_root().join("formats/released")).unwrap();
    let lists = releases.map(|release| release.unwrap().path().join("metrics.txt")).filter(|list| list.exists());
    let released = Vec::from_iter(lists.map(|list| std::fs::read_to_string(list).unwrap()));
    assert!(!released.is_empty(), "no release has a list of metrics");
    let is_kept = |metric: &&str| now.iter().any(|it| it == metric);
    let changed = BTreeSet::from_iter(released.iter().flat_map(|list| list.lines()).filter(|it| !is_kept(it)));
    assert!(changed.is_empty(), "these released metrics are gone or have changed: {changed:#?}");
}
