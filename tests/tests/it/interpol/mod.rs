//! INTERPOL's public notices as a source: crawls of a local server, and the way from there to a lane.

mod published;
mod server;

use std::path::Path;

use channel::paced::{Paced, PacedError};
use lists::interpol::{Crawl, Gap, REPLY_BYTES_MAX, Service, crawl};
use lists::{Format, Item};
use model::records::lookout::{Action, Lookout};
use portcullis_tests::{Playground, PlaygroundOptions};
use serde_json::json;

use server::{Fault, Notice, Server};

const BUSY: &str = "503 Busy\r\nRetry-After: 0";

fn client_of(url: &str) -> Paced {
    Paced::new("test", url, Path::new(""), &[]).unwrap()
}

fn crawled(server: &Server, kind: &str) -> Crawl {
    let url = server.url(kind);
    let mut client = client_of(&url);
    crawl(&Service::at(&url).unwrap(), |url| client.get(url, REPLY_BYTES_MAX)).unwrap()
}

/// The lookouts of a crawl's file, and the references of its rejected notices.
fn read(crawl: &Crawl) -> (Vec<Lookout>, Vec<String>) {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("notices");
    std::fs::write(&path, &crawl.file).unwrap();
    let (mut reader, mut lookouts, mut rejected) = (lists::open(Format::Auto, &path).unwrap(), Vec::new(), Vec::new());
    for item in reader.by_ref() {
        match item.unwrap() {
            Item::Entry(entry) => lookouts.push(entry.content),
            Item::Rejected(rejection) => rejected.push(rejection.reference.unwrap()),
        }
    }
    assert_eq!(reader.findings().incomplete.is_some(), crawl.gap.is_some());
    (lookouts, rejected)
}

fn three() -> Vec<Notice> {
    vec![Notice::new(1, "TOBIAS", "WRENFIELD"), Notice::new(2, "RUFUS", "AMANKWAH"), Notice::new(3, "MAREK", "DUNMORE")]
}

/// More notices of one age than the cap, and some of other ages. The last has no age, and no vowel in its names.
fn many() -> Vec<Notice> {
    let notice = |number: usize| Notice {
        age: Some(if number < 200 { 39 } else { 20 + number % 50 }),
        ..Notice::new(number, "KIM", ["ABARA", "BERG", "LIND", "OSORNO"][number % 4])
    };
    (0..260).map(notice).chain([Notice { age: None, ..Notice::new(260, "LYN", "SMYTH") }]).collect()
}

#[test]
fn queries_are_split_and_paged_until_every_notice_is_found() {
    for (kind, action, reason) in [
        ("red", Action::Refer, "(wanted person)"),
        ("yellow", Action::ReferToImmigration, "(missing person, not wanted)"),
        ("un", Action::Refer, "Special Notice: UNSCR 1267"),
    ] {
        let server = Server::start(many());
        let crawl = crawled(&server, kind);
        let (lookouts, _) = read(&crawl);
        assert_eq!((crawl.gap, lookouts.len(), crawl.albums.len()), (None, 261, 261), "{kind}");
        assert!(lookouts.iter().all(|it| it.action == action && it.reason.ends_with(reason)), "{:?}", lookouts[0]);
        assert!(server.requests("&page=3") > 0 && server.requests("?") < 100, "{}", server.requests("?"));
    }
}

#[test]
fn notices_that_no_filter_tells_apart_leave_the_crawl_incomplete() {
    // The last one's number and name match only the queries that all the others match.
    let alike = (0..160).map(|number| Notice::new(10_000 + number, "KIM", "LI"));
    let server = Server::start(alike.chain([Notice::new(1, "KIM", "LI")]).collect());
    let crawl = crawled(&server, "un");
    assert_eq!(read(&crawl).0.len(), 160);
    assert_eq!(crawl.gap, Some(Gap::Count { found: 160, total: 161 }));
}

#[test]
fn a_notice_that_replaces_another_during_the_search_leaves_the_crawl_incomplete() {
    let server = Server::start(three());
    let url = server.url("red");
    let mut client = client_of(&url);
    let fetch = |url: &str| {
        let body = client.get(url, REPLY_BYTES_MAX);
        server.state().notices[0].number = 9;
        body
    };
    assert_eq!(crawl(&Service::at(&url).unwrap(), fetch).unwrap().gap, Some(Gap::Changed));
}

#[test]
fn a_busy_server_is_asked_again_and_a_bad_notice_is_rejected_alone() {
    let server = Server::start([three(), vec![Notice::new(4, "-", "")]].concat());
    server.state().faults.push(Fault("2020-2", BUSY, 3));
    let crawl = crawled(&server, "red");
    let (lookouts, rejected) = read(&crawl);
    assert_eq!((crawl.gap, crawl.albums.len(), rejected), (None, 3, vec!["2020/4".to_string()]));
    assert_eq!(lookouts[0].display_name(), "TOBIAS WRENFIELD");
    assert_eq!(lookouts[0].birth_dates[0].to_string(), "1981-03-04");
    assert_eq!(lookouts[0].remarks.as_deref(), Some("Wanted by: DE; Charge: Fraud Forgery"));
}

#[test]
fn a_failure_leaves_the_crawl_incomplete_and_a_refusal_ends_its_requests() {
    for (status, attempts, found) in [
        (BUSY, 4, 2),
        ("302 Found\r\nLocation: /notices/v1/red/2020-1", 1, 2),
        ("403 Forbidden", 1, 1),
        ("429 Too Many Requests\r\nRetry-After: 3600", 1, 1),
    ] {
        let server = Server::start(three());
        server.state().faults.push(Fault("2020-2", status, usize::MAX));
        let crawl = crawled(&server, "red");
        assert!(matches!(crawl.gap, Some(Gap::Request(_))), "{status}");
        assert_eq!((server.requests("2020-2"), read(&crawl).0.len()), (attempts, found), "{status}");
        assert_eq!(server.requests("2020-3") > 0, found == 2, "{status}");
    }
}

#[test]
fn a_link_to_another_server_is_not_followed_and_a_reply_is_bounded() {
    let (server, other) = (Server::start(three()), Server::start(three()));
    server.state().origin = other.state().origin.clone();
    assert_eq!(crawled(&server, "red").gap, Some(Gap::Link));
    let mut client = client_of(&server.url("red"));
    assert!(matches!(client.get(&other.url("red"), REPLY_BYTES_MAX), Err(PacedError::OtherServer)));
    assert_eq!(other.requests(""), 0);
    assert!(matches!(client.get(&server.url("red"), 10), Err(PacedError::TooLarge(10))));
}

#[test]
fn a_red_notice_refers_with_its_photograph_until_a_complete_crawl_lacks_it() {
    let playground = Playground::start_with(PlaygroundOptions { nodes: 1, ..Default::default() });
    let (cli, server) = (playground.cli(), Server::start(three()));
    let inspect = || {
        playground.indexed();
        cli.json(&["primary", "inspect", "--lane", "1", "--name", "Tobias Wrenfield", "--dob", "1981-03-04"])
    };
    let photographs = |attached: u64, detached: u64| json!({ "attached": attached, "detached": detached, "failed": 0 });
    cli.json(&["source", "set", "interpol-red", "--url", &server.url("red")]);
    let first = cli.json(&["source", "refresh"]);
    assert_eq!((&first["import"]["created"], &first["photographs"]), (&json!(3), &photographs(3, 0)), "{first}");
    let answer = inspect();
    assert_eq!(answer["advice"], "refer", "{answer}");
    let lookout = answer["travellers"][0]["hits"][0]["id"].as_str().unwrap();
    let caption = || cli.json(&["image", "list", lookout])["rows"][0]["caption"].clone();
    assert_eq!(caption(), "INTERPOL picture 101");

    server.state().notices[0].pictures = vec![201];
    assert_eq!(cli.json(&["source", "refresh"])["photographs"], photographs(1, 1));
    assert_eq!(cli.json(&["source", "refresh", "--force"])["photographs"], photographs(0, 0));
    assert_eq!((caption(), server.requests("/images/")), (json!("INTERPOL picture 201"), 4));

    server.state().notices.remove(0);
    server.state().faults.push(Fault("2020-3", BUSY, 4));
    cli.run(&["source", "refresh", "--remove-missing", "--assume-complete"]).fails(1, &["not refreshed"]);
    let source = cli.json(&["source"])["sources"][0].clone();
    assert!(source["refresh_error"].as_str().unwrap().starts_with("the crawl is incomplete"), "{source}");
    assert_eq!((&source["entries"], &inspect()["advice"]), (&json!(3), &json!("refer")));

    // A notice that has become unreadable keeps its lookout, and does not hold up the removal.
    server.state().notices[0] = Notice::new(2, "", "");
    // One of three entries is above the daily limit, so the removal waits for another user.
    cli.run(&["source", "refresh"]).fails(1, &["not refreshed"]);
    let source = cli.json(&["source"])["sources"][0].clone();
    assert!(source["refresh_error"].as_str().unwrap().ends_with("import-held"), "{source}");
    assert_eq!((&source["entries"], &inspect()["advice"]), (&json!(3), &json!("refer")));
    cli.json(&["source", "approve", "interpol-red"]);
    let last = cli.json(&["source", "refresh"]);
    assert_eq!((&last["import"]["removed"], &last["import"]["rejected"]), (&json!(1), &json!(1)), "{last}");
    assert_eq!(cli.json(&["source"])["sources"][0]["entries"], 2);
    assert!(inspect()["travellers"][0]["hits"][0].is_null());
}
