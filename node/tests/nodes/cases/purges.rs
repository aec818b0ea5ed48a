//! Purges that each records group runs itself: resuming from the stored cursor, purging attachments that are no longer
//! in the expiry index, and the raise to feature level 13.

use std::time::Duration;

use model::base::ids::{GroupId, RecordId};
use model::cluster::level::Level;
use model::cluster::slots::SlotSet;
use model::command::Command;
use model::storage::expiry::Section;
use model::storage::purges::Track;
use model::storage::tables::{EXPIRY, FENCE, PURGE_PROGRESS, SCRUB_ORDER};

use super::retention::{counts, crossing_id, hold, load, load_from, order, tables_naming, travel_to};
use super::*;
use crate::cluster::{eventually, until};

const GROUPS: [GroupId; 2] = [GroupId::Records(0), GroupId::Records(1)];
const EXPIRED: [&str; 3] = ["2005-01-01", "USC", "USA"];

/// The sections of all index rows on node 1, in order.
fn sections(cluster: &Cluster) -> Vec<Section> {
    let sections_in =
        |group| cluster.group(1, group).read(|it| EXPIRY.scan(it.0).keys(usize::MAX, |row| row.section)).unwrap();
    let mut sections = GROUPS.map(sections_in).concat();
    sections.sort();
    sections
}

#[test]
fn an_empty_purge_orders_no_compaction_and_the_next_does_not_reread() {
    let cluster = Cluster::start();
    travel_to(&cluster, "2100-06-15");
    let ann = User::of(&cluster, "ann", "CBP");
    load(&cluster, &[["2080-01-01", "B2", "MEX"], ["2086-01-01", "USC", "USA"]]);
    let photograph = ann.photographs(&crossing_id(1));
    assert_eq!(ann.purge(), [""; 0]);
    assert_eq!(sections(&cluster), [Section::Crossing, Section::LongCrossing]);
    let orders =
        |group| cluster.group(1, group).read(|it| Ok((SCRUB_ORDER.get(it.0, &())?, FENCE.get(it.0, &())?))).unwrap();
    assert_eq!(GROUPS.map(orders), [(None, None), (None, None)]);

    travel_to(&cluster, "2101-06-15");
    assert_eq!(ann.purge(), ["1 crossing-resident purged"]);
    assert_eq!(
        (tables_naming(&cluster, &photograph), sections(&cluster)),
        (vec!["TOMBSTONES"], vec![Section::LongCrossing])
    );
    assert!(GROUPS.map(orders).iter().all(|(order, fence)| order.is_some() && fence.is_none()));
    travel_to(&cluster, "2155-06-15");
    assert_eq!(ann.purge(), ["1 crossing-other purged"]);
}

#[test]
fn below_level_13_the_directory_purges_and_after_the_raise_older_records_are_found() {
    let mut cluster = Cluster::at_level(Level::VERDICT);
    load(&cluster, &[EXPIRED; 10]);
    assert_eq!(User::of(&cluster, "ann", "CBP").purge(), ["10 crossing-resident purged"]);
    load_from(&cluster, 10, &[EXPIRED; 20]);
    assert_eq!(sections(&cluster), []);
    cluster.level = Level::NEWEST;
    cluster.power_cut();
    cluster.power_on();

    // The level is raised while the purge runs, at whatever point it has reached.
    let ann = User::of(&cluster, "ann", "CBP");
    let preview = eventually(|| ann.try_call("Retention/Preview", json!({})).ok());
    ann.call("Retention/StartPurge", order(&preview));
    let raise = raft::outbox::of_the_cluster(Command::RaiseLevel(Level::REPAIR));
    let directory = cluster.group(1, GroupId::Directory);
    cluster.run(1, async |_| directory.propose(&raise, Duration::from_secs(10)).await.unwrap());
    assert_eq!(ann.certified(), ["20 crossing-resident purged"]);
    let is_indexed = |group| cluster.group(1, group).read(|it| it.unindexed(SlotSet::all())).unwrap().len() == 512;
    eventually(|| (GROUPS.map(is_indexed) == [true; 2]).then_some(()));
    load_from(&cluster, 30, &[EXPIRED; 5]);
    assert_eq!(ann.purge(), ["5 crossing-resident purged"]);
}

#[test]
#[ignore = "long: scripts/test --full"]
fn a_new_leader_continues_a_purge_from_the_stored_cursor() {
    // Several pages in each group.
    const CROSSINGS: usize = 4_096;
    let mut cluster = Cluster::start();
    for first in (0..CROSSINGS).step_by(256) {
        assert_eq!(load_from(&cluster, first, &[EXPIRED; 256]), 256);
    }
    let ids = (0..CROSSINGS).map(|number| crossing_id(number).as_str().unwrap().parse::<RecordId>().unwrap());
    let first = ids.filter(|id| id.slot().0.is_multiple_of(2)).min_by_key(|id| id.slot()).unwrap();
    let [ann, bob, operator] = ["ann", "bob", "operator"].map(|user| User::of(&cluster, user, "CBP"));
    for group in [GroupId::Directory, GROUPS[0]] {
        eventually(|| {
            drop(operator.try_call("Cluster/TransferLeader", json!({"group": group.to_string(), "to": 2})));
            cluster.group(2, group).leads().then_some(())
        });
    }
    ann.call("Retention/ChangeHold", hold(&json!(first), false));
    ann.call("Retention/ChangeHold", hold(&json!(first), true));
    ann.call("Retention/StartPurge", order(&ann.preview()));
    let progress = |cluster: &Cluster| {
        cluster.group(1, GROUPS[0]).read(|it| PURGE_PROGRESS.get(it.0, &Track::Ordered.number())).unwrap()
    };
    let has_passed = async || progress(&cluster).is_some_and(|it| it.done.contains(first.slot()));
    cluster.run(1, async |_| until("the first page is done", has_passed).await);

    // A purge that began again would now find this record due.
    assert_eq!(bob.call("Retention/ChangeHold", hold(&json!(first), true))["change"], "released");
    drop((ann, bob, operator));
    cluster.cut_off(2);
    eprintln!("interrupted at {:?}", progress(&cluster).map(|it| (it.stage.pass, it.steps, it.done.len())));
    let ann = User::of(&cluster, "ann", "CBP");
    let newest =
        || ann.try_call("Retention/ListCertificates", json!({})).ok().map(|mut it| it["certificates"][0].take());
    let certificate = eventually(|| newest().filter(|it| it["state"] == "complete"));
    assert_eq!(counts(&certificate), [format!("{} crossing-resident purged", CROSSINGS - 1)]);
    assert_eq!(each(&ann.preview()["records"], "id"), json!([first]));
}

#[test]
fn the_query_history_ends_with_the_term_of_its_crossings() {
    let cluster = Cluster::start();
    let [ann, bob] = ["ann", "bob"].map(|user| User::of(&cluster, user, "CBP"));
    let resident =
        json!({"name": "Mia Solano", "birth_date": "1981-06-14", "nationality": "USA", "document": "500100200:USA"});
    let (visitor, undecided) = (traveller("Ivo Brandt", "G1000001"), traveller("Eva Lenz", "G2000002"));
    for (one, is_decided) in [(&resident, true), (&visitor, true), (&undecided, false)] {
        let encounter = ann.call("Primary/Inspect", json!({"lane": "1", "travellers": [one]}))["encounter"].take();
        let decision = json!({"traveller": one, "disposition": "admitted"});
        if is_decided {
            ann.call("Primary/Dispose", json!({"encounter": encounter, "lane": "1", "travellers": [decision]}));
        }
    }
    let names = json!([{"kind": "primary", "full": "Mia Solano"}]);
    let lookout = json!({"subject": "person", "names": names, "birth_dates": ["1981-06-14"], "action": "refer", "reason": "Wanted"});
    let listed = || {
        let queries = ann.call("Primary/Queries", json!({}))["queries"].take();
        Value::from_iter(queries.as_array().unwrap().iter().map(|it| it["travellers"][0]["name"].clone()))
    };
    let found = || {
        let request = json!({"question": {"name": "Mia Solano"}, "kinds": ["query"]});
        let trial = ann.call("LookoutChecks/Trial", json!({"lookout": lookout, "days": 30}));
        [&ann.call("Inquiries/Find", request)["found"], &trial["rows"]].map(|rows| rows.as_array().unwrap().len())
    };
    assert_eq!((listed(), found()), (json!(["Eva Lenz", "Ivo Brandt", "Mia Solano"]), [1, 1]));

    let term = |version: u64, years: u32| json!({"expected_version": version, "class": "crossing-resident", "years": years, "reason": "Policy"});
    for user in [&ann, &bob] {
        user.call("Retention/SetTerm", term(1, 0));
    }
    travel_to(&cluster, &Day::of(new_id().time()).plus(3).to_string());
    assert_eq!(listed(), json!(["Ivo Brandt"]), "the term has ended, although nothing is purged yet");
    assert_eq!(ann.purge(), ["1 crossing-resident purged"]);
    ann.call("Retention/SetTerm", term(2, 15));
    assert_eq!((listed(), found()), (json!(["Ivo Brandt"]), [0, 0]));
}
