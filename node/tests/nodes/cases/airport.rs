//! Two nodes of one port, offline together: each knows the other's decisions, and delivers them if the other is lost.

use model::base::time::Clock;
use raft::storage::memory::MemoryEngine;

use super::unreadable::{Fault, assert_unreadable, damage_last_decision};
use super::*;
use crate::cluster::people::Person;
use crate::cluster::{DEADLINE, eventually};
use crate::shards::OPERATOR;
use crate::shards::ports::calls;

const NODES: [usize; 2] = [4, 5];
/// A second port that the nodes serve.
const NEARBY: &str = "2506";

struct Airport {
    cluster: Cluster,
    session: String,
}

impl Airport {
    /// The nodes and the officer's session are at port 2404.
    fn start(served: &[&str]) -> Self {
        let officer = [PrimaryQuery, CrossingRecord, SecondaryInspect, QueryHistory, RecordView, RecordList];
        let mut cluster = Cluster::staffed_also_at(
            &[NEARBY],
            &[
                ("bo", General, &officer, &[Dataset::Tecs]),
                ("ann", General, &officer, Dataset::ALL),
                ("chief", Supervisor, &[IslandAuthorise, ClusterStatus], Dataset::ALL),
                (OPERATOR.0, General, OPERATOR.1, Dataset::ALL),
            ],
        );
        cluster.spools = Vec::from_iter(std::iter::repeat_with(MemoryEngine::default).take(4));
        cluster.options.served_ports = served.iter().map(|code| model::base::ids::PortId::new(code).unwrap()).collect();
        let cluster = cluster.grown(0, 2);
        let until = cluster.clock(1).now().after(3_600_000).rfc3339_seconds();
        User::signed_on(&cluster, "chief").call("Islands/Authorise", json!({"port": "2404", "until": until}));
        let chief = Self::nearby(&cluster, 1, "chief", &cluster.signed_on_at("chief", NEARBY));
        cluster
            .call_json(chief.channel(), &chief, "Islands/Authorise", json!({"port": NEARBY, "until": until}))
            .unwrap();
        let airport = Self { session: cluster.signed_on("ann"), cluster };
        for node in NODES {
            airport.await_status(node, |it| it["spools"] == "ready" && it["authorisations"] != json!([]));
        }
        airport
    }

    fn nearby(cluster: &Cluster, node: usize, user: &str, session: &str) -> Person {
        Person::new(&cluster.channel_with(node as u64, None), user).in_session(session, "test").at_station(NEARBY)
    }

    fn await_status(&self, node: usize, condition: impl Fn(&Value) -> bool) {
        eventually(|| {
            let channel = self.cluster.channel_with(node as u64, None);
            let chief = Person::new(&channel, "chief");
            self.cluster.call_json(channel, &chief, "Islands/Status", json!({})).ok().filter(&condition)
        });
    }

    fn lose_the_link(&self) {
        for node in NODES {
            for group in self.cluster.node(node).groups().iter() {
                self.cluster.run(1, async |_| group.linearize(DEADLINE).await.unwrap());
            }
        }
        NODES.iter().for_each(|node| self.cluster.node(*node).groups().router().cut_off(true));
        NODES.iter().for_each(|node| self.await_status(*node, |it| it["connected"] == false));
    }

    #[track_caller]
    fn call(&self, node: usize, method: &str, request: Value) -> Value {
        let channel = self.cluster.channel_with(node as u64, None);
        let ann = Person::new(&channel, "ann").in_session(&self.session, "test");
        self.cluster.call_json(channel, &ann, method, request).unwrap()
    }

    /// Returns the encounter.
    fn decide(&self, node: usize, who: &Value, disposition: &str) -> String {
        let (encounter, decided) = (new_id().to_string(), json!({"traveller": who, "disposition": disposition}));
        let request = json!({"encounter": encounter, "lane": "1", "travellers": [decided]});
        assert_eq!(self.call(node, "Primary/Dispose", request)["pending"], true);
        encounter
    }

    fn reasons(&self, node: usize, who: &Value) -> Value {
        self.call(node, "Primary/Inspect", json!({"lane": "2", "travellers": [who]}))["verdict"]["reasons"].take()
    }
}

#[test]
fn a_node_shows_and_delivers_the_decisions_of_a_neighbour_that_never_returns() {
    let (mut airport, [lost, remaining]) = (Airport::start(&[]), NODES);
    airport.lose_the_link();
    let (refused, referred) = (traveller("Rune Halvard", "P7654321"), traveller("Ann Lee", "R2345678"));
    let encounters = [airport.decide(lost, &refused, "refused"), airport.decide(lost, &referred, "referred")];
    airport.await_status(remaining, |it| it["decisions_spooled"] == 2);
    airport.cluster.cut_off(lost);

    // The refusal must be found behind more decisions than a lane reads of its port.
    let work_a_lane = |lane: usize| {
        for number in 0..26 {
            airport.decide(remaining, &traveller("Mia Solano", &format!("Q{lane}{number:06}")), "withdrawn");
        }
    };
    std::thread::scope(|scope| (0..10).for_each(|lane| drop(scope.spawn(move || work_a_lane(lane)))));
    assert_eq!(airport.reasons(remaining, &refused), json!(["recent-refusal"]));
    assert_eq!(airport.reasons(remaining, &referred), json!(["open-inspection"]));
    assert_eq!(airport.reasons(remaining, &traveller("Leo Brandt", "S3456789")), json!([]));
    let waiting = airport.call(remaining, "Primary/Referrals", json!({}))["referrals"].take();
    assert_eq!(each(&waiting, "pending"), json!([true]));

    airport.cluster.node(remaining).groups().router().cut_off(false);
    for encounter in encounters {
        let stored = || airport.call(1, "Primary/Crossings", json!({"encounter": encounter}))["crossings"].take();
        eventually(|| (stored().as_array().unwrap().len() == 1).then_some(()));
    }
}

#[test]
fn a_served_port_keeps_its_sessions_and_shows_the_other_ports_refusals_to_those_who_see_crossings() {
    let (airport, [first, second]) = (Airport::start(&[NEARBY]), NODES);
    let cluster = &airport.cluster;
    let [ann, bo] =
        ["ann", "bo"].map(|user| Airport::nearby(cluster, second, user, &cluster.signed_on_at(user, NEARBY)));
    // The query that is counted first may have begun before the sign-ins, and a late one is sent twice.
    let before = calls(cluster, second, "query");
    eventually(|| (calls(cluster, second, "query") >= before + 3).then_some(()));
    airport.lose_the_link();
    let refused = json!({"name": "Rune Halvard", "birth_date": "1969-02-03", "document": "P7654321"});
    airport.decide(first, &refused, "refused");
    airport.await_status(second, |it| it["decisions_spooled"] == 1);
    let reasons = |officer: &Person| {
        let request = json!({"lane": "1", "travellers": [refused]});
        cluster.call_json(officer.channel(), officer, "Primary/Inspect", request).unwrap()["verdict"]["reasons"].take()
    };
    assert_eq!([reasons(&ann), reasons(&bo)], [json!(["recent-refusal"]), json!([])]);
}

#[test]
fn a_node_does_not_clear_the_traveller_of_a_copy_that_it_cannot_decrypt() {
    let (mut airport, [first, second]) = (Airport::start(&[]), NODES);
    airport.lose_the_link();
    airport.cluster.cut_off(second);
    let refused = traveller("Rune Halvard", "P7654321");
    airport.decide(first, &refused, "refused");
    damage_last_decision(&airport.cluster, Fault::Key, |_| {});
    airport.cluster.restart(second);
    airport.await_status(second, |it| it["spools"] == "ready" && it["authorisations"] != json!([]));
    for group in airport.cluster.node(second).groups().iter() {
        eventually(|| airport.cluster.run(1, async |_| group.linearize(DEADLINE).await.ok()));
    }
    airport.cluster.node(second).groups().router().cut_off(true);
    airport.await_status(second, |it| it["decisions_spooled"] == 1 && it["connected"] == false);
    let inspect = |who: &Value| airport.call(second, "Primary/Inspect", json!({"lane": "2", "travellers": [who]}));
    assert_unreadable(&inspect(&refused));
    assert_eq!(inspect(&traveller("Leo Brandt", "S3456789"))["advice"], "go");
}
