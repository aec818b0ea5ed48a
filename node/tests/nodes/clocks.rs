//! A node whose clock is ten minutes off (T26): as a leader it writes no backdated timestamps, and it does not revive
//! expired access.

use std::time::Duration;

use crate::cluster::people::{Person, call, caller, event, refused};
use crate::cluster::{Cluster, new_id, until};
use model::access::function::Function;
use model::audit::leaf::Leaf;
use model::base::ids::{GroupId, UserId};
use model::base::limits::CLOCK_AHEAD_MAX_MS;
use model::base::time::{Clock, UnixMillis};
use model::command::envelope::Envelope;
use model::command::people::user::{Assignment, ChangeUser, UserChange};
use model::command::{Command, Outcome};
use portcullis_node::env::SystemClock;
use proto::v1;

const TEN_MINUTES_MS: i64 = 10 * 60 * 1_000;
const AUDIT: GroupId = GroupId::Audit(0);

/// The node that reports itself as the leader of the audit log.
fn leader(cluster: &Cluster) -> Option<usize> {
    (1..=3).find(|node| cluster.node(*node).groups().get(AUDIT).unwrap().leads())
}

/// The time at which each event was recorded, according to a node.
fn recorded(cluster: &Cluster, node: usize) -> Vec<u64> {
    let leaves = cluster.node(node).groups().get(AUDIT).unwrap().read(|state| state.leaves(0, 1_000)).unwrap();
    leaves.rows.iter().map(|(_, stored)| Leaf::read(&stored.bytes).unwrap().recorded_ms).collect()
}

#[test]
fn t26_a_leader_ten_minutes_off_steps_down_or_backdates_nothing() {
    let cluster = Cluster::start();
    for off in [TEN_MINUTES_MS, -TEN_MINUTES_MS] {
        let mut wrong = None;
        cluster.run(1, async |_| {
            until("somebody leads", async || {
                wrong = leader(&cluster);
                wrong.is_some()
            })
            .await;
        });
        let wrong = wrong.unwrap();
        cluster.clock(wrong).put_ahead(off);
        let other = wrong % 3 + 1;
        let before = recorded(&cluster, other).len();
        cluster.run(other, async |channel| {
            let officer = Person::new(&channel, "officer");
            until("queries are answered, by another leader if time would run ahead", async || {
                let query = v1::ScreenRequest { name: "Nobody Inparticular".into(), ..Default::default() };
                let answered = call!(&officer, screening_client::ScreeningClient.screen(query)).is_ok();
                answered && (off < 0 || leader(&cluster).is_some_and(|leader| leader != wrong))
            })
            .await;
        });
        cluster.run(other, async |_| {
            until("the event is there", async || recorded(&cluster, other).len() > before).await;
        });
        let times = recorded(&cluster, other);
        assert!(times.is_sorted(), "{times:?}");
        let latest = SystemClock.now().after(CLOCK_AHEAD_MAX_MS).0;
        assert!(times.iter().all(|time| *time <= latest), "{times:?} are later than {latest}");
        cluster.clock(wrong).put_ahead(0);
    }
}

/// A suspension stops the monotonic clock. All that the node sees of it is a forward step of the wall clock.
#[test]
fn replicas_of_a_resumed_machine_are_stale_by_its_suspension_until_confirmed() {
    const SUSPENDED: Duration = Duration::from_secs(60);
    let cluster = Cluster::start();
    let ages = || {
        let groups = [GroupId::Directory, GroupId::Records(0)].map(|id| cluster.node(3).groups().get(id).unwrap());
        groups.iter().flat_map(|group| [group.staleness(), group.watch_staleness()]).collect::<Vec<_>>()
    };
    let are_fresh = async || ages().iter().all(|age| age.is_some_and(|age| age < Duration::from_secs(2)));
    cluster.run(1, async |_| until("the copies are fresh", are_fresh).await);

    cluster.partition(&[3]);
    // Let messages in flight arrive.
    std::thread::sleep(Duration::from_millis(200));
    (1..=3).for_each(|node| cluster.clock(node).put_ahead(SUSPENDED.as_millis() as i64));
    let resumed = cluster.run(1, async |_| ages());
    assert!(resumed.iter().all(|age| age.is_some_and(|age| age > SUSPENDED - Duration::from_secs(1))), "{resumed:?}");

    cluster.partition(&[]);
    cluster.run(1, async |_| until("the copies are fresh again", are_fresh).await);
}

#[test]
fn a_step_of_every_clock_delays_a_query_and_refuses_none() {
    let cluster = Cluster::gated_with(&[("ann", &[Function::PrimaryQuery])]);
    let session = cluster.signed_on("ann");
    for node in 1..=3 {
        cluster.run(node, async |channel| {
            let ann = Person::new(&channel, "ann").in_session(&session, "primary");
            let query = v1::ScreenRequest { name: "Nobody Inparticular".into(), ..Default::default() };
            (1..=3).for_each(|each| cluster.clock(each).put_ahead(node as i64 * 10_000));
            call!(&ann, screening_client::ScreeningClient.screen(query)).unwrap();
        });
    }
}

/// Gives a user a temporary assignment, as their control officer.
async fn assign(cluster: &Cluster, user_id: &str, assignment: Assignment) {
    let (request, caller) = (new_id(), caller("sco"));
    let event = event(request, &caller, SystemClock.now());
    let user = UserId::new(user_id).unwrap();
    let change = ChangeUser { user, change: UserChange::OpenTransaction(assignment), expected_version: 1, event };
    let (caller, command, time) = (Some(caller), Command::ChangeUser(change), UnixMillis(0));
    let outcome = cluster.inject(&Envelope { request, caller, decision: None, time, command, signature: None }).await;
    assert!(matches!(outcome, Outcome::Changed(_)), "{outcome:?}");
}

#[test]
fn t26_a_clock_ten_minutes_behind_revives_no_expired_assignment() {
    let cluster = Cluster::gated_with(&[("ann", &[])]);
    let now = SystemClock.now();
    let over = now.after(8_000);
    let assignment = Assignment { function: Function::PrimaryQuery, from: now.before(60_000), to: over };
    cluster.run(1, async |_| assign(&cluster, "ann", assignment).await);
    cluster.clock(3).put_ahead(-TEN_MINUTES_MS);
    // A node that knows the session also knows the assignment, which is older.
    let session = cluster.signed_on("ann");
    let query_at = |node: usize| {
        cluster.run(node, async |channel| {
            let ann = Person::new(&channel, "ann").in_session(&session, "primary");
            let query = v1::ScreenRequest { name: "Nobody Inparticular".into(), ..Default::default() };
            call!(&ann, screening_client::ScreeningClient.screen(query)).map(drop)
        })
    };
    for node in [1, 3] {
        query_at(node).unwrap();
    }
    cluster.run(1, async |_| until("the assignment ends", async || SystemClock.now() > over.after(500)).await);
    for node in [1, 3] {
        assert_eq!(refused(query_at(node)), "TXN R12 TXN", "at node {node}");
    }
}
