//! Relayed checks when a node lags, a link fails or the caller has no access.

use std::time::Duration;

use model::base::codec;
use model::base::ids::GroupId;
use model::base::time::UnixMillis;
use model::cluster::level::Level;
use prost::Message;
use proto::{metadata, v1};
use raft::remote::{CoreNode, CoreReply};

use super::admission::{admit, national};
use super::offline::status_when;
use super::relay::{core_channel, party, peer_calls, port_relaying_from, relayed, shown};
use super::unreadable::{Fault, assert_unreadable, damage, holder_of};
use super::unreadable_alerts::is_alerted;
use super::*;
use crate::cluster::{CLUSTER, DEADLINE, LinkFault, eventually, retry};
use crate::shards::OPERATOR;

const CORE_NODES: [usize; 3] = [1, 2, 3];

fn ivo() -> Value {
    national("Ivo Brandt", "MEX")
}

fn check_ivo(user: &User) -> Result<Value, String> {
    user.try_call("Primary/Inspect", party(&[&ivo()]))
}

fn lookout_on_ivo() -> Value {
    let names = json!([{"kind": "primary", "full": "Ivo Brandt"}]);
    json!({"lookout": {"subject": "person", "names": names, "action": "refer", "reason": "Wanted"}, "level": "1"})
}

/// Calls core node 1 instead of the port.
fn call_core(user: &User, call: &str, request: Value) -> Result<Value, String> {
    user.0.call_json(core_channel(user.0), &user.1, call, request)
}

fn answering_node(auditor: &User, answer: &Value) -> usize {
    retry("its event", || shown(auditor, answer))["event"]["node"].as_u64().unwrap() as usize
}

/// Waits until these nodes have every acknowledged change.
fn catch_up(cluster: &Cluster, nodes: &[usize]) {
    let copies = nodes.iter().flat_map(|node| cluster.node(*node).groups().iter());
    for copy in copies.filter(|copy| !matches!(copy.id(), GroupId::Audit(_))) {
        let linearize = || cluster.run(1, async |_| copy.linearize(Duration::from_secs(2)).await);
        retry("a current copy", || linearize().map_err(|error| error.to_string()));
    }
}

/// Puts the cluster behind a port that relays, and has no spools.
fn behind_a_relaying_port(mut cluster: Cluster) -> Cluster {
    cluster.options.relays_from = Duration::ZERO;
    let cluster = cluster.behind_a_port();
    cluster.wait_for_all_groups();
    cluster
}

/// Waits until the port has measured a core node.
fn measured_core(cluster: &Cluster) -> CoreNode {
    let port = cluster.node(cluster.serving(1)).groups();
    eventually(|| cluster.run(1, async |_| port.distant_core(Duration::ZERO)))
}

#[test]
fn a_core_node_that_lacks_a_lookout_of_the_port_gives_no_go() {
    let cluster = port_relaying_from(Duration::ZERO);
    let (ann, port) = (User::signed_on(&cluster, "ann"), cluster.serving(1));
    let first = relayed(&ann, || check_ivo(&ann));
    assert_eq!(first["advice"], "go");
    let lagging = answering_node(&ann, &first);

    cluster.set_link_fault(port, Some(LinkFault::Bridges));
    cluster.partition(&[lagging]);
    retry("a lookout", || ann.try_call("Lookouts/Create", lookout_on_ivo()));
    catch_up(&cluster, &[port]);
    let answer = relayed(&ann, || check_ivo(&ann).inspect(|answer| assert_ne!(answer["advice"], "go", "{answer}")));
    assert_eq!(answer["advice"], "refer");
    assert_ne!(answering_node(&ann, &answer), lagging);
}

#[test]
fn a_port_that_lacks_a_lookout_passes_on_its_hit_and_marks_the_referral_incomplete() {
    let cluster = behind_a_relaying_port(Cluster::with_groups(2, Default::default(), usize::MAX));
    let (ann, port) = (User::of(&cluster, "ann", "CBP"), cluster.serving(1));
    let is_incomplete = |check: &Value, thaw: &dyn Fn()| -> Result<bool, String> {
        let referred = json!({"traveller": ivo(), "disposition": "referred"});
        let decision = json!({"encounter": check["encounter"], "lane": "1", "travellers": [referred]});
        let case = ann.try_call("Primary/Decide", decision)?["cases"][0]["id"].take();
        thaw();
        let open = retry("the referrals", || ann.try_call("Primary/Referrals", json!({})));
        let referral = open["referrals"].as_array().unwrap().iter().find(|it| it["id"] == case);
        Ok(referral.ok_or("the referral is not listed")?["screening_incomplete"] == true)
    };
    let thaw = || {
        cluster.set_link_fault(port, None);
    };
    assert_eq!(is_incomplete(&relayed(&ann, || check_ivo(&ann)), &thaw), Ok(false));

    // A port relays for only a few seconds after its mirrors stall, so a slow attempt is repeated.
    retry("a referral at a lagging port", || {
        thaw();
        catch_up(&cluster, &[port]);
        measured_core(&cluster);
        cluster.set_link_fault(port, Some(LinkFault::StallsMirrors));
        let lookout = call_core(&ann, "Lookouts/Create", lookout_on_ivo())?["id"].take();
        catch_up(&cluster, &CORE_NODES);
        let answer = check_ivo(&ann)?;
        let has_hit = answer["advice"] == "refer" && answer.to_string().contains(lookout.as_str().unwrap());
        (has_hit && is_incomplete(&answer, &thaw)?).then_some(()).ok_or_else(|| answer.to_string())
    });
}

#[test]
fn a_lagging_port_does_not_answer_a_caller_whom_the_core_node_denies() {
    let cluster = behind_a_relaying_port(Cluster::gated_with(&[("ann", &[PrimaryQuery]), OPERATOR]));
    let port = cluster.serving(1);
    // After 2 s the port refuses for its own staleness, so a slow attempt is repeated.
    retry("a denial at a lagging port", || {
        cluster.set_link_fault(port, None);
        let ann = User::signed_on(&cluster, "ann");
        retry("a check", || check_ivo(&ann));
        measured_core(&cluster);
        cluster.set_link_fault(port, Some(LinkFault::StallsMirrors));
        call_core(&ann, "Sessions/LogOff", json!({}))?;
        catch_up(&cluster, &CORE_NODES);
        match check_ivo(&ann) {
            Err(error) if error.contains("a core node denied access") => Ok(()),
            other => Err(format!("{other:?}")),
        }
    });
}

#[test]
fn a_port_answers_and_audits_a_check_whose_reply_is_lost() {
    let cluster = port_relaying_from(Duration::ZERO);
    let (ann, port) = (User::signed_on(&cluster, "ann"), cluster.serving(1));
    ann.lookout("Ivo Brandt", "refer", "1");
    let answer = retry("a lost reply", || {
        relayed(&ann, || check_ivo(&ann));
        // An answer names what released it.
        cluster.set_link_fault(port, Some(LinkFault::LosesReply("quorum")));
        let answer = check_ivo(&ann);
        let was_lost = cluster.set_link_fault(port, None).is_none();
        was_lost.then_some(answer).ok_or_else(|| "the check was not relayed".to_string())
    })
    .unwrap();
    assert_eq!(answer["advice"], "refer");
    assert_eq!(answering_node(&ann, &answer), port);
    let decision = json!({"encounter": answer["encounter"], "lane": "1", "travellers": [admit(&ivo(), "B2")]});
    ann.fails("Primary/Decide", decision, "against the advice");
}

#[test]
fn a_port_relays_nothing_during_a_drill_and_resumes_after_it() {
    let cluster = port_relaying_from(Duration::ZERO);
    let [ann, operator] = ["ann", OPERATOR.0].map(|user| User::signed_on(&cluster, user));
    ann.lookout("Ivo Brandt", "refer", "1");
    relayed(&ann, || check_ivo(&ann));

    retry("a drill", || call_core(&operator, "Islands/StartDrill", json!({"port": "2404", "seconds": 600})));
    let answer = eventually(|| check_ivo(&ann).ok().filter(|answer| answer["audit"]["released_by"] != "quorum"));
    assert_eq!(answer["advice"], "refer");
    status_when(&cluster, |it| !it.connected);
    let calls = peer_calls(&cluster, "lane-check");
    let answer = retry("an island's answer", || check_ivo(&ann));
    assert_eq!(answer["advice"], "refer");
    assert_ne!(answer["audit"]["released_by"], "quorum");
    assert_eq!(peer_calls(&cluster, "lane-check"), calls);

    retry("the drill's end", || call_core(&operator, "Islands/StopDrill", json!({})));
    status_when(&cluster, |it| it.connected && it.spooled == 0);
    assert_eq!(relayed(&ann, || check_ivo(&ann))["advice"], "refer");
}

#[test]
fn a_port_does_not_clear_a_traveller_whose_relayed_check_met_the_damage_that_stopped_a_group() {
    let mut cluster = behind_a_relaying_port(Cluster::at_level(Level::NEWEST).grown(2, 0));
    let ann = User::of(&cluster, "ann", "CBP");
    let (omar, mina) = (traveller("Omar Haddad", "G1234567"), traveller("Mina Rao", "G7654321"));
    let refusal = ann.cross(&omar, "refused");
    damage(&cluster, Dataset::Bci, &refusal, Fault::Checksum);
    relayed(&ann, || ann.try_call("Primary/Inspect", party(&[&mina])));
    assert!(!is_alerted(&ann, "record-unreadable"));
    assert_unreadable(&eventually(|| Some(ann.at_the_lane(&omar)).filter(|answer| answer["advice"] == "ask-again")));
    assert!(is_alerted(&ann, "record-unreadable"));

    // Another core node would not know of the damage. A check of Omar would teach it to the port, so Mina is checked.
    let calls = peer_calls(&cluster, "lane-check");
    ann.at_the_lane(&mina);
    assert_eq!(peer_calls(&cluster, "lane-check"), calls);

    let group = holder_of(&cluster, refusal.as_str().unwrap().parse().unwrap());
    cluster.lose(group);
    let ann = User::of(&cluster, "ann", "CBP");
    let lacks_the_group = |answer: &Value| answer.to_string().contains(&group.to_string());
    let other = eventually(|| Some(ann.at_the_lane(&mina)).filter(lacks_the_group));
    assert_eq!(other["advice"], "go", "{other}");
    assert_unreadable(&ann.at_the_lane(&omar));
}

#[test]
fn a_port_does_not_clear_a_traveller_if_only_a_core_node_met_the_damage_that_stopped_a_group() {
    let mut cluster = behind_a_relaying_port(Cluster::at_level(Level::NEWEST).grown(2, 0));
    let ann = User::of(&cluster, "ann", "CBP");
    let (omar, mina) = (traveller("Omar Haddad", "G1234567"), traveller("Mina Rao", "G7654321"));
    let refusal = ann.cross(&omar, "refused");
    damage(&cluster, Dataset::Bci, &refusal, Fault::Checksum);
    // As with a lost reply, the port learns nothing of this check.
    let at_core = || call_core(&ann, "Primary/Inspect", party(&[&omar])).ok();
    assert_unreadable(&eventually(|| at_core().filter(|answer| answer["advice"] == "ask-again")));

    let group = holder_of(&cluster, refusal.as_str().unwrap().parse().unwrap());
    cluster.lose(group);
    let (ann, port) = (User::of(&cluster, "ann", "CBP"), cluster.serving(1));
    // From then on the port asks no replica, so it cannot meet the damage itself.
    eventually(|| {
        let age = cluster.run(port, async |_| cluster.group(port, group).staleness());
        age.is_none_or(|age| age.as_secs() > 5).then_some(())
    });
    let answer = eventually(|| {
        let answer = ann.try_call("Primary/Inspect", party(&[&omar, &mina])).ok()?;
        (answer["advice"] != "go" && answer["travellers"][1]["verdict"]["advice"] == "go").then_some(answer)
    });
    assert_unreadable(&answer);
    assert_eq!(ann.advice(&mina), "go");
}

#[test]
fn a_distant_port_that_clears_a_traveller_without_history_names_the_gap_and_gets_a_late_hit() {
    let mut cluster = behind_a_relaying_port(Cluster::at_level(Level::NEWEST).grown(2, 0));
    let ann = User::of(&cluster, "ann", "CBP");
    let omar = json!({"name": "Omar Haddad", "birth_date": "1981-06-14", "nationality": "MEX"});
    let refusal = ann.cross(&omar, "refused");
    relayed(&ann, || ann.try_call("Primary/Inspect", party(&[&omar])));

    let group = holder_of(&cluster, refusal.as_str().unwrap().parse().unwrap());
    let stopped = cluster.lose(group);
    let ann = User::of(&cluster, "ann", "CBP");
    let passed = eventually(|| {
        let calls = peer_calls(&cluster, "lane-check");
        let answer =
            ann.try_call("Primary/Inspect", party(&[&omar])).ok().filter(|it| it["verdict"]["state"] == "go")?;
        assert!(answer["unchecked"].to_string().contains(&group.to_string()), "{answer}");
        (peer_calls(&cluster, "lane-check") == calls).then_some(answer)
    });

    for node in stopped {
        cluster.restart(node);
    }
    let ann = User::of(&cluster, "ann", "CBP");
    let late_hit = eventually(|| {
        let late = ann.try_call("Islands/LateHits", json!({})).ok()?;
        late["answers"].as_array()?.iter().find(|it| it["encounter"] == passed["encounter"]).cloned()
    });
    assert_eq!(late_hit["documents"], json!([{"asked": "Omar Haddad", "state": "recent-refusal"}]));
}

/// A check by `ann` as a port would relay it if it made no access decision of its own.
#[derive(Clone, Copy)]
struct Unchecked<'a> {
    session: &'a str,
    /// The end of the name in the client's certificate.
    bearer: &'a str,
    /// The error of the port's clock.
    ahead_ms: i64,
}

impl Unchecked<'_> {
    /// The fields of the node's `LaneCall`, in order.
    fn encoded(self) -> Vec<u8> {
        let traveller = v1::Traveller { name: "Ivo Brandt".into(), ..Default::default() };
        let message = v1::InspectRequest { lane: "1".into(), travellers: vec![traveller], ..Default::default() };
        let headers = [
            (metadata::USER, "ann"),
            (metadata::AGENCY, "CBP"),
            (metadata::PORT, "2404"),
            (metadata::PURPOSE, "test"),
            (metadata::SESSION, self.session),
        ];
        let headers = Vec::from_iter(headers.map(|(name, value)| (name, value.as_bytes().to_vec())));
        let (names, now) = (vec![format!("portcullis://cluster/{CLUSTER}/{}", self.bearer)], new_id().time());
        let certificate = Some((names, [1_u8; 32], now.years_later(1), Vec::<String>::new()));
        let (inspect, is_gated, sent) = (0_u32, true, UnixMillis(now.0.saturating_add_signed(self.ahead_ms)));
        let left = Duration::from_secs(5);
        codec::bytes_of(&(inspect, message.encode_to_vec(), headers, "lane", certificate, is_gated, left, sent))
            .unwrap()
    }

    /// What a core node does with it.
    fn outcome(self, cluster: &Cluster) -> &'static str {
        let (port, core) = (cluster.node(cluster.serving(1)).groups(), measured_core(cluster));
        match cluster.run(1, async |_| port.relay_check(&core, self.encoded(), DEADLINE).await) {
            Ok(CoreReply::Served { body, .. }) => {
                // The variants of the node's `Reply`, in order.
                let is_sent = |variant: &u32| body.starts_with(&codec::bytes_of(variant).unwrap());
                ["rejected", "declined", "answered"][(0..3_u32).find(is_sent).unwrap() as usize]
            }
            Ok(CoreReply::Denied(_)) => "denied",
            Err(_) => "declined",
        }
    }

    /// The outcome at a core node that is ready.
    fn decided(self, cluster: &Cluster) -> &'static str {
        eventually(|| Some(self.outcome(cluster)).filter(|outcome| *outcome != "declined"))
    }
}

#[test]
fn a_core_node_makes_its_own_access_decision_and_declines_a_port_with_a_wrong_clock() {
    let cluster = behind_a_relaying_port(Cluster::gated_with_founders_at_work(&[("ann", &[PrimaryQuery]), OPERATOR]));
    let (first, second) = (cluster.signed_on("ann"), cluster.signed_on("ann"));
    let in_session = |session: &str| User(&cluster, User::of(&cluster, "ann", "CBP").1.in_session(session, "test"));
    let valid = Unchecked { session: &first, bearer: "user/ann", ahead_ms: 0 };
    assert_eq!(valid.decided(&cluster), "answered");
    for ahead_ms in [-3_600_000, 3_600_000] {
        assert_eq!(Unchecked { ahead_ms, ..valid }.outcome(&cluster), "declined");
    }

    for bearer in ["user/sco", "node/4", "terminal/CBP/0901"] {
        assert_eq!(Unchecked { bearer, ..valid }.decided(&cluster), "denied", "{bearer}");
    }
    let of_another = cluster.channel_with(1, Some(format!("portcullis://cluster/{CLUSTER}/user/sco")));
    let refusal = cluster.call_json(of_another, &in_session(&first).1, "Primary/Inspect", party(&[&ivo()]));
    assert!(refusal.unwrap_err().contains("other-identity"));

    in_session(&first).call("Sessions/LogOff", json!({}));
    assert_eq!(valid.decided(&cluster), "denied");
    in_session(&first).fails("Primary/Inspect", party(&[&ivo()]), "session-needed");

    let valid = Unchecked { session: &second, ..valid };
    assert_eq!(valid.decided(&cluster), "answered");
    let sco = User::signed_on(&cluster, "sco");
    let version = sco.call("Users/Get", json!({"user": "ann"}))["version"].take();
    sco.call("Users/Change", json!({"user": "ann", "expected_version": version, "suspend": "sco"}));
    assert_eq!(valid.decided(&cluster), "denied");
    assert!(check_ivo(&in_session(&second)).is_err());
}
