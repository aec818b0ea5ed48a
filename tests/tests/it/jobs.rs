//! A stored job belongs to one user, and never shows a record that this user may not see.

use std::time::Duration;

use client::{Client, v1};
use portcullis_tests::{Context, Playground, PlaygroundOptions, client_as};

const JOB: &str = "0123456789abcdef0123456789abcdef";

async fn read(client: &Client, name: &str) -> (u64, bool, Vec<u8>) {
    let part = client.job_part(v1::GetJobPartRequest { job: JOB.into(), name: name.into() }).await.unwrap();
    (part.version, part.withheld, part.content)
}

#[tokio::test(flavor = "multi_thread")]
async fn a_part_is_withheld_if_it_quotes_a_hidden_record_and_from_other_users() {
    let playground = Playground::start_with(PlaygroundOptions { nodes: 1, ..Default::default() });
    let create = |flags: &[&str]| {
        let command = ["lookout", "create", "--name", "Ivan Petrov", "--action", "refer", "--reason", "warrant"];
        playground.cli_as("supervisor").json(&[&command[..], flags].concat())["id"].as_str().unwrap().to_owned()
    };
    let (visible, hidden) = (create(&[]), create(&["--level", "4", "--label", "U:supervisor"]));
    let contexts = [
        ("officer", playground.context()),
        ("supervisor", Context::read(&playground.path("data/context-supervisor.json"))),
    ];
    let [officer, supervisor] = contexts.map(|(user, context)| {
        client_as(user, "vetting", context.endpoints(), context.files(), Duration::from_secs(30))
    });
    for (name, other) in [("open", visible.clone()), ("hidden", hidden), ("absent", JOB.into())] {
        let (job, content, records) = (JOB.into(), b"Petrov".into(), vec![visible.clone(), other]);
        let part = v1::PutJobPartRequest { job, name: name.into(), content, records, ..Default::default() };
        officer.put_job_part(part).await.unwrap();
    }
    assert_eq!(read(&officer, "open").await, (1, false, b"Petrov".into()));
    assert_eq!(read(&officer, "hidden").await, (1, true, Vec::new()));
    assert_eq!(read(&officer, "absent").await, (1, true, Vec::new()));
    assert_eq!(read(&supervisor, "open").await, (0, false, Vec::new()));
}
