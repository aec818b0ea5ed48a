//! Nodes leave no personal data behind: no name or document number in log lines, and none in plaintext in the Raft log,
//! state or snapshots.

use std::path::{Path, PathBuf};

use client::v1;
use opentelemetry_proto::tonic::collector::trace::v1::trace_service_server::{TraceService, TraceServiceServer};
use opentelemetry_proto::tonic::collector::trace::v1::{ExportTraceServiceRequest, ExportTraceServiceResponse};
use portcullis_tests::{
    CsvList, Playground, PlaygroundOptions, a_year_from_now, program_with_flags, query_named, wanted,
};

/// Words from the workload's names and numbers, none of which occurs in the programs' own output.
const SECRETS: [&str; 12] = [
    "Zwetanowskaja",
    "Quillfeather",
    "Obwandegger",
    "Fjordlundsen",
    "Xanthoudakis",
    "Yttervangen",
    "Pzw8812765",
    "Qkv5590132",
    "Jxb2217840",
    "Whn9034418",
    "Tlm4471093",
    "Vgy6683257",
];

fn find_in(bytes: &[u8]) -> Vec<&'static str> {
    let lower = bytes.to_ascii_lowercase();
    let holds = |secret: &&&str| {
        let needle = secret.to_ascii_lowercase().into_bytes();
        lower.windows(needle.len()).any(|window| window == needle)
    };
    SECRETS.iter().filter(holds).copied().collect()
}

fn files_below(dir: &Path, files: &mut Vec<PathBuf>) {
    for entry in std::fs::read_dir(dir).unwrap() {
        let path = entry.unwrap().path();
        // The search index is derived from names and holds its keys; it is a cache on the node's own disk.
        if path.is_dir() && !path.ends_with("indexes") {
            files_below(&path, files);
        } else if path.is_file() {
            files.push(path);
        }
    }
}

async fn workload(playground: &Playground) {
    let client = playground.client();
    let create = |name: &str, document: &str| {
        let lookout = Some(wanted(name, document));
        client.create_lookout(v1::CreateLookoutRequest { lookout, ..Default::default() })
    };
    let created = create("Ludmila Zwetanowskaja", "Pzw8812765").await.unwrap();
    create("Hugh\u{7}Obwandegger", "Qkv5590132").await.unwrap_err();
    let update = |expected_version| {
        let lookout = Some(wanted("Ludmila Quillfeather", "Qkv5590132"));
        let id = created.id.clone();
        client.update_lookout(v1::UpdateLookoutRequest { id, expected_version, lookout, ..Default::default() })
    };
    update(1).await.unwrap();
    update(1).await.unwrap_err();
    for (node, freshness) in [(1, "local"), (2, "linearizable"), (3, "yesterday")] {
        for (name, document) in [("Ludmila Quillfeather", "Pzw8812765"), ("Fjordlundsen", "Jxb2217840")] {
            let query = v1::ScreenRequest { document: document.into(), ..query_named(name, freshness) };
            let answer = playground.client_of(node).screen(query).await;
            assert_eq!(answer.is_ok(), freshness != "yesterday");
        }
    }
    let override_of = |document: &str| v1::RecordOverrideRequest {
        lookout: created.id.clone(),
        name: "Ludmila Fjordlundsen".into(),
        documents: vec![document.into()],
        reason: "not Quillfeather".into(),
        expires: a_year_from_now(),
        ..Default::default()
    };
    client.record_override(override_of("Jxb2217840")).await.unwrap();
    client.record_override(override_of("Qkv5590132")).await.unwrap_err();
    let list = CsvList::default()
        .row("P1", "Nikos Xanthoudakis", "1970", "Whn9034418")
        .row("P2", "Nikos Xanthoudakis", "1970-13-01", "Tlm4471093")
        .row("P1", "Astrid Yttervangen", "1970", "Vgy6683257");
    let list = list.write(&playground.path("list.csv"));
    let cli = playground.cli();
    let summary = cli.json(&["import", "--format", "csv", "--source", "people", &list]);
    assert_eq!((&summary["created"], &summary["rejected"]), (&1.into(), &2.into()), "{summary}");
    let input = playground.text_path("batch.csv");
    std::fs::write(&input, "name,dob,document\nNikos Xanthoudakis,1970,Whn9034418\nAstrid Yttervangen,1970-13-01,\n")
        .unwrap();
    cli.json(&["batch", "--in", &input, "--out", &playground.text_path("batch.ndjson")]);
    cli.run(&["lookout", "get", &created.id]).ok();
    cli.run(&["lookout", "list", "--all"]).ok();
    cli.run(&["override", "list", &created.id]).ok();
    cli.run(&["audit", "tail", "--limit", "100"]).ok();
    cli.run(&["screen", "--name", "Yttervangen", "--dob", "1970-13"]).fails(2, &[]);
    cli.json(&["lookout", "remove", &created.id]);
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "long: scripts/test --full"]
async fn no_name_and_no_number_of_a_person_is_in_a_log_or_in_the_clear_on_disk() {
    let mut playground = Playground::start();
    workload(&playground).await;
    // Kill and restart a node, because a failure and a log replay produce log lines that normal operation does not.
    playground.kill(2);
    let query = query_named("Zwetanowskaja", "linearizable");
    playground.client().screen(query).await.unwrap();
    playground.restart(2);
    playground.wait_ready(2);
    for node in 1..=3 {
        playground.cli_of(node).json(&["cluster", "snapshot"]);
    }
    playground.stop();

    for node in 1..=3 {
        let log = playground.node_log(node);
        assert!(log.lines().count() > 1, "node {node} logs");
        assert_eq!(find_in(log.as_bytes()), [""; 0], "in the log of node {node}: {log}");
        let mut files = Vec::new();
        files_below(&playground.node_dir(node), &mut files);
        assert!(files.iter().any(|path| path.to_string_lossy().contains("checkpoints")), "{files:?}");
        for file in files {
            assert_eq!(find_in(&std::fs::read(&file).unwrap()), [""; 0], "in the clear in {}", file.display());
        }
    }
    assert_eq!(find_in(playground.output().as_bytes()), [""; 0], "the playground's output");
    // Check that this search can find anything at all.
    assert_eq!(find_in(&std::fs::read(playground.path("list.csv")).unwrap()).len(), 5);
}

/// A collector of OpenTelemetry.
struct Collector(std::sync::mpsc::Sender<ExportTraceServiceRequest>);

#[tonic::async_trait]
impl TraceService for Collector {
    async fn export(
        &self,
        request: tonic::Request<ExportTraceServiceRequest>,
    ) -> tonic::Result<tonic::Response<ExportTraceServiceResponse>> {
        self.0.send(request.into_inner()).unwrap();
        Ok(tonic::Response::new(ExportTraceServiceResponse::default()))
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn t27_a_request_is_followed_by_its_id_through_trace_and_log_which_name_nobody() {
    let (dir, (sender, sent)) = (tempfile::tempdir().unwrap(), std::sync::mpsc::channel());
    let incoming = tonic::transport::server::TcpIncoming::bind(([127, 0, 0, 1], 0).into()).unwrap();
    let flags = format!("--traces http://{} --traces-per-mille 1000", incoming.local_addr().unwrap());
    tokio::spawn(
        tonic::transport::Server::builder().serve_with_incoming(TraceServiceServer::new(Collector(sender)), incoming),
    );
    let program = program_with_flags(dir.path(), &flags);
    let verbose = "export PORTCULLIS_LOG=warn,portcullis_node::services=debug\nexec";
    std::fs::write(&program, std::fs::read_to_string(&program).unwrap().replacen("exec", verbose, 1)).unwrap();
    let mut playground =
        Playground::start_with(PlaygroundOptions { node_program: Some(program), ..PlaygroundOptions::default() });
    workload(&playground).await;
    let cli = playground.cli_of(1);
    let answer = cli.json(&["screen", "--name", "Fjordlundsen", "--freshness", "linearizable"]);
    let event =
        cli.run(&["audit", "tail", "--receipt", answer["audit"]["receipt"].as_str().unwrap()]).ok().lines().remove(0);
    let request = event["id"].as_str().unwrap();
    playground.stop();

    let log = playground.node_log(1);
    assert!(log.lines().any(|line| line.contains(request) && line.contains("a call has ended")), "{event}: {log}");
    let sent: Vec<_> = sent.try_iter().collect();
    assert_eq!(find_in(format!("{sent:?}{log}").as_bytes()), [""; 0]);
    let spans = sent.iter().flat_map(|it| &it.resource_spans).flat_map(|it| &it.scope_spans).flat_map(|it| &it.spans);
    let steps = |parent: &[u8]| {
        let mut steps: Vec<_> = spans.clone().filter(|span| span.parent_span_id == parent).collect();
        steps.sort_by_key(|span| span.start_time_unix_nano);
        steps.into_iter().map(|span| span.name.as_str()).collect::<Vec<_>>()
    };
    let call = spans.clone().find(|span| format!("{:?}", span.attributes).contains(request)).unwrap();
    assert_eq!(
        (call.name.as_str(), steps(&call.span_id)),
        ("screen", vec!["admission", "gate", "barrier", "search", "audit"])
    );
    assert!(spans.clone().any(|span| span.name == "lookout_create" && steps(&span.span_id).contains(&"propose")));
    assert!(spans.clone().any(|span| format!("{:?}", span.attributes).contains("stale-version")));
}

/// Whether this process, and those that it starts, may lock memory without limit (CAP_IPC_LOCK).
fn may_lock_memory() -> bool {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let capabilities = status.lines().find_map(|line| line.strip_prefix("CapEff:")).unwrap();
    u64::from_str_radix(capabilities.trim(), 16).unwrap() & (1 << 14) != 0
}

#[test]
fn t27_a_nodes_memory_is_neither_dumped_nor_swapped_out() {
    let dir = tempfile::tempdir().unwrap();
    let lock = may_lock_memory();
    let node_program = lock.then(|| program_with_flags(dir.path(), "--lock-memory"));
    let playground = Playground::start_with(PlaygroundOptions { node_program, ..Default::default() });
    for node in 1..=3 {
        let proc_fields = |file: &str, name: &str| {
            let text = std::fs::read_to_string(format!("/proc/{}/{file}", playground.node(node).pid)).unwrap();
            let line = text.lines().find_map(|line| line.strip_prefix(name)).unwrap();
            line.split_whitespace().map(str::to_string).collect::<Vec<_>>()
        };
        // With a core size limit of 0 or 1 byte, the kernel writes no core file. A limit of 1 also stops it from piping
        // the dump to a handler.
        let core = proc_fields("limits", "Max core file size");
        assert!(core[..2].iter().all(|size| size == "0" || size == "1"), "{core:?}");
        let locked = proc_fields("status", "VmLck:");
        assert!(!lock || locked[0].parse::<u64>().unwrap() > 0, "{locked:?}");
    }
}

/// T27, T29: a Social Security number is stored only as a token and in encrypted bodies. It is found by the full
/// number, and shown by its last digits.
#[test]
fn t27_a_social_security_number_is_found_in_full_and_shown_by_its_last_four_digits() {
    const WHOLE: [&str; 2] = ["417-82-9306", "417829306"];
    let playground = Playground::start();
    let cli = playground.cli();
    let document = format!("social-security:{}:USA", WHOLE[0]);
    let create = ["lookout", "create", "--name", "Olga Quillfeather", "--document", &document];
    let created = cli.json(&[&create[..], &["--action", "refer", "--reason", "first"]].concat());
    let id = created["id"].as_str().unwrap();
    let mut outputs = vec![cli.json(&["lookout", "get", id])];
    assert_eq!(outputs[0]["lookout"]["documents"][0]["number"], "***-**-9306", "{}", outputs[0]);
    // Sending back the masked value keeps the stored number.
    let update = ["lookout", "update", id, "--expected-version", "1", "--reason", "second"];
    outputs.push(cli.json(&update));
    for number in WHOLE {
        let found = cli.json(&["screen", "--document", number, "--freshness", "linearizable"]);
        assert_eq!((&found["hits"][0]["id"], &found["hits"][0]["version"]), (&id.into(), &2.into()), "{found}");
        let evidence = &found["hits"][0]["explanation"][0];
        assert_eq!(evidence["found"], "***-**-9306", "{found}");
    }
    let masked = "social-security:***-**-0000";
    let wrong = ["lookout", "update", id, "--expected-version", "2", "--document", masked];
    cli.run(&wrong).fails(2, &["documents[0].number", "is masked"]);
    // An officer's own number is masked too, and survives updates of the officer's other data.
    let (registrar, auditor) = (playground.cli_as("registrar"), playground.cli_as("auditor"));
    for (flag, value) in [("--ssn", WHOLE[0]), ("--occupation", "inspector")] {
        registrar.run(&["user", "personal", "officer", flag, value]).ok();
        let officer = auditor.json(&["user", "show", "officer"]);
        assert_eq!(officer["personal"]["social_security"], "***-**-9306", "{officer}");
        outputs.push(officer);
    }
    outputs.push(cli.json(&["lookout", "history", id]));
    outputs.push(cli.json(&["lookout", "list", "--all"]));
    let explained = cli.json(&["explain", "--name", "Olga Quillfeather", "--document", "417-82-9306", "--record", id]);
    assert!(explained.to_string().contains("***-**-9306"), "{explained}");
    let events = cli.run(&["audit", "tail", "--limit", "1000"]).ok().stdout;
    assert!(events.contains("***-**-9306"), "the query is logged with the masked number");
    let node_logs: Vec<String> = (1..=3).map(|node| playground.node_log(node)).collect();
    let metrics: Vec<String> = (1..=3).map(|node| playground.http(node, "/metrics").1).collect();
    let outputs = outputs.iter().map(ToString::to_string);
    for text in outputs.chain(node_logs).chain(metrics).chain([events]) {
        // A number without separators may belong to another document, and is stored as it was queried.
        let text = text.replace(&format!("\"value\":\"{}\"", WHOLE[1]), "");
        assert!(WHOLE.iter().all(|whole| !text.contains(whole)), "{text}");
    }
}
