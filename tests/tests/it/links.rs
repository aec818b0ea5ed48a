//! Links between records are found from both ends in any groups, are hidden from users who cannot see both ends, and
//! disappear when ended.

use std::time::Duration;

use portcullis_tests::{Cli, Playground, wait_for};
use serde_json::{Value, json};

const SOON: Duration = Duration::from_secs(20);

fn created(cli: &Cli, name: &str, flags: &[&str]) -> String {
    let line = [&["lookout", "create", "--name", name, "--action", "refer", "--reason", "for links"], flags].concat();
    cli.json(&line)["id"].as_str().unwrap().to_string()
}

/// Which of two records groups owns a record: slots alternate between the groups.
fn group(id: &str) -> u8 {
    u8::from_str_radix(&id[2..4], 16).unwrap() % 2
}

fn linked(cli: &Cli, from: &str, to: &str, kind: &str) -> String {
    let answer = cli.json(&["link", "add", from, to, "--kind", kind, "--evidence", "told so", "--since", "2025"]);
    assert_eq!((&answer["version"], &answer["change"]), (&json!(1), &json!("created")));
    answer["id"].as_str().unwrap().to_string()
}

fn show(cli: &Cli, id: &str, depth: &str) -> Value {
    cli.json(&["link", "show", id, "--depth", depth])
}

fn ids(list: &Value) -> Vec<&str> {
    list.as_array().unwrap().iter().map(|one| one["id"].as_str().unwrap()).collect()
}

#[test]
#[ignore = "long: scripts/test --full"]
fn records_of_two_groups_are_linked_from_both_ends_until_the_link_ends() {
    let playground = Playground::start();
    let cli = playground.cli();
    let first = created(&cli, "Ottokar Pfefferkorn", &[]);
    let mut others = std::iter::repeat_with(|| created(&cli, "Jan Quarrington", &[])).take(64);
    let second = others.find(|id| group(id) != group(&first)).expect("a record of the other group");
    let third = created(&cli, "Xantippe Tolliver", &[]);

    let link = linked(&cli, &first, &second, "employer");
    for (end, other) in [(&first, &second), (&second, &first)] {
        let graph = wait_for("the end knows the link", SOON, || {
            Some(show(&cli, end, "1")).filter(|graph| !graph["edges"].as_array().unwrap().is_empty())
        });
        assert_eq!(
            (ids(&graph["nodes"]), ids(&graph["edges"])),
            (vec![end.as_str(), other.as_str()], vec![link.as_str()])
        );
        let edge = &graph["edges"][0];
        assert_eq!((&edge["from"], &edge["to"]), (&json!(first), &json!(second)), "it has a direction");
        assert_eq!(
            (&edge["kind"], &edge["since"], &edge["evidence"]),
            (&json!("employer"), &json!("2025"), &json!("told so"))
        );
        assert_eq!(
            (&edge["created_by"], &edge["owner"], &graph["more"]),
            (&json!("officer"), &json!("CBP"), &json!(false))
        );
    }
    linked(&cli, &second, &third, "travelled-with");
    let whole = wait_for("the walk goes on", SOON, || {
        Some(show(&cli, &first, "2")).filter(|graph| graph["nodes"].as_array().unwrap().len() == 3)
    });
    assert_eq!(ids(&whole["nodes"]), [&first, &second, &third]);
    assert_eq!(
        (&whole["nodes"][0]["name"], &whole["nodes"][2]["distance"]),
        (&json!("Ottokar Pfefferkorn"), &json!(2))
    );
    assert_eq!(show(&cli, &first, "1")["nodes"].as_array().unwrap().len(), 2, "no farther than was asked");
    let truncated = cli.json(&["link", "show", &first, "--depth", "2", "--limit", "1"]);
    assert_eq!((truncated["edges"].as_array().unwrap().len(), &truncated["more"]), (1, &json!(true)));

    assert_eq!(cli.json(&["link", "end", &link])["change"], "removed");
    assert_eq!(cli.json(&["link", "end", &link])["change"], "unchanged");
    for end in [&first, &second] {
        wait_for("the end has forgotten the link", SOON, || {
            (!ids(&show(&cli, end, "1")["edges"]).contains(&link.as_str())).then_some(())
        });
    }
    assert_eq!(ids(&show(&cli, &first, "4")["nodes"]), [first.as_str()]);
    let logged = wait_for("it is audited", SOON, || {
        let events = cli.run(&["audit", "search", "--record", &second, "--kind", "link-create"]).ok().lines();
        (events.len() == 2).then_some(events)
    });
    assert!(logged.iter().all(|event| event["user"] == "officer"), "{logged:?}");
}

#[test]
#[ignore = "long: scripts/test --full"]
fn t05_a_link_to_a_hidden_record_is_as_if_neither_were_there() {
    let playground = Playground::start();
    let (officer, supervisor) = (playground.cli_as("officer"), playground.cli_as("supervisor"));
    let visible = created(&officer, "Ambrose Fennimore", &[]);
    let beyond = created(&officer, "Hildegard Mbeki", &[]);
    let hidden = created(&supervisor, "Ignatius Larsson", &["--level", "4"]);
    let link = linked(&supervisor, &visible, &hidden, "associate");
    linked(&supervisor, &hidden, &beyond, "family");
    let all = wait_for("a user who may see every record is shown them all", SOON, || {
        Some(show(&supervisor, &visible, "2")).filter(|graph| graph["nodes"].as_array().unwrap().len() == 3)
    });
    assert_eq!(ids(&all["nodes"]), [&visible, &hidden, &beyond]);

    // The audit log names the visible records that were shown, and not the hidden one that joins them.
    show(&supervisor, &hidden, "1");
    supervisor.json(&["explain", "Ignatius Larsson", "--record", &hidden]);
    let auditor = playground.cli_as("auditor");
    let events = |flags: &[&str]| auditor.run(&[&["audit", "search", "--kind"], flags].concat()).ok().lines();
    let walks = events(&["link-show", "--record", &beyond]);
    assert!(!walks.is_empty() && !json!(walks).to_string().contains(&hidden), "{walks:?}");
    assert!(
        !events(&["link-show", "--record", &visible]).is_empty(),
        "the event names the visible record where the walk began"
    );
    assert!(!json!(events(&["link-show"])).to_string().contains(&link), "no event names the hidden link");
    let explained = json!(events(&["explain"])).to_string();
    assert!(explained.contains("Ignatius") && !explained.contains(&hidden), "{explained}");

    // The hidden record is neither shown nor passed through, and its link does not count towards `--limit`: with one
    // visible link and a limit of 1, `more` is false.
    linked(&officer, &visible, &beyond, "other");
    let seen = wait_for("the open link is there", SOON, || {
        let graph = officer.json(&["link", "show", &visible, "--depth", "4", "--limit", "1"]);
        Some(graph).filter(|graph| !graph["edges"].as_array().unwrap().is_empty())
    });
    assert_eq!((ids(&seen["nodes"]), &seen["more"]), (vec![visible.as_str(), beyond.as_str()], &json!(false)));
    assert!(!seen.to_string().contains(&hidden), "{seen}");

    // To a user who sees only one end, the other end and its links look like records that never existed.
    let missing = "ab".repeat(16);
    let add = |to: &str| officer.run(&["link", "add", &visible, to, "--kind", "other", "--evidence", "x"]);
    let (of_hidden, of_missing) = (add(&hidden), add(&missing));
    assert_eq!((of_hidden.code, &of_hidden.stderr), (Some(3), &of_missing.stderr));
    let end = officer.run(&["link", "end", &link]).fails(3, &["no record available"]);
    assert_eq!(end.stdout, "");
}

#[test]
fn an_invalid_link_is_refused_by_its_field() {
    let playground = Playground::start();
    let cli = playground.cli();
    let id = created(&cli, "Wilhelmina Oyelaran", &[]);
    let other = "cd".repeat(16);
    let add = |from: &str, to: &str, kind: &str, flags: &[&str]| {
        cli.run(&[&["link", "add", from, to, "--kind", kind, "--evidence", "x"], flags].concat())
    };
    add(&id, &id, "other", &[]).fails(2, &["to: is the record itself"]);
    add("x", &id, "other", &[]).fails(2, &["from: expected 32 hexadecimal digits"]);
    add(&id, &other, "friend", &[]).fails(2, &["kind: unknown code; use one of family, employer"]);
    add(&id, &other, "other", &["--since", "2999"]).fails(2, &["since: is in the future"]);
    add(&id, &other, "other", &["--since", "soon"]).fails(2, &["since: expected YYYY"]);
    let long = "x".repeat(2_000);
    let long = ["link", "add", &id, &other, "--kind", "other", "--evidence", &long];
    cli.run(&long).fails(2, &["evidence: has 2000 characters, at most 1000 are allowed"]);
    cli.run(&["link", "show", &id, "--depth", "9"]).fails(2, &["--depth"]);
    assert_eq!(show(&cli, &id, "4")["edges"], json!([]), "nothing half-written");
}
