//! The nodes' pods, and the pure rules for restarting and readmitting them.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use client::v1::OverviewGroup;
use serde_json::Value;

use super::settings::Node;

/// How long a pod must have been ready before another one is restarted.
const STEADY: Duration = Duration::from_secs(10);
const LOG_CHARS_MAX: usize = 600;
/// The node's exit code for a damaged, outdated or lost data directory.
pub(super) const DAMAGED: i64 = 3;

/// A node and its pod, which may be missing.
#[derive(Debug, Clone, Default)]
pub(super) struct Pod {
    pub(super) node: Node,
    pub(super) uid: String,
    pub(super) is_running: bool,
    pub(super) is_ready: bool,
    /// Whether it has been ready for [`STEADY`].
    pub(super) is_steady: bool,
    /// Whether its StatefulSet has a newer revision.
    pub(super) is_outdated: bool,
    /// Set while its container fails again and again.
    pub(super) crash: Option<Crash>,
    /// The code with which its container last exited.
    pub(super) last_exit: Option<i64>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Crash {
    pub(super) code: i64,
    pub(super) last_line: String,
}

/// Remembers since when each pod has been ready, by the controller's own clock.
#[derive(Default)]
pub(super) struct Observer {
    ready_since: BTreeMap<String, Instant>,
}

impl Observer {
    pub(super) fn observe(&mut self, nodes: &[Node], pods: &[Value], sets: &[Value], now: Instant) -> Vec<Pod> {
        let mut all =
            Vec::from_iter(nodes.iter().map(|node| Pod::of(node, named(pods, &node.pod()), named(sets, &node.name()))));
        let earlier = std::mem::take(&mut self.ready_since);
        for pod in all.iter_mut().filter(|pod| pod.is_ready) {
            let since = earlier.get(&pod.uid).copied().unwrap_or(now);
            pod.is_steady = now.duration_since(since) >= STEADY;
            self.ready_since.insert(pod.uid.clone(), since);
        }
        all
    }
}

fn named<'a>(objects: &'a [Value], name: &str) -> &'a Value {
    objects.iter().find(|object| object["metadata"]["name"] == name).unwrap_or(&Value::Null)
}

impl Pod {
    /// Whether replacing it costs nothing, and may repair it.
    pub(super) fn is_down_and_outdated(&self) -> bool {
        self.is_outdated && !self.is_running
    }

    fn of(node: &Node, pod: &Value, set: &Value) -> Self {
        let (metadata, container) = (&pod["metadata"], &pod["status"]["containerStatuses"][0]);
        if pod.is_null() || !metadata["deletionTimestamp"].is_null() {
            return Self { node: node.clone(), ..Self::default() };
        }
        let mut conditions = pod["status"]["conditions"].as_array().into_iter().flatten();
        let revision = &set["status"]["updateRevision"];
        Self {
            node: node.clone(),
            uid: metadata["uid"].as_str().unwrap_or_default().to_string(),
            is_running: container["state"]["running"].is_object(),
            is_ready: conditions.any(|it| it["type"] == "Ready" && it["status"] == "True"),
            is_steady: false,
            is_outdated: revision.is_string() && *revision != metadata["labels"]["controller-revision-hash"],
            crash: Crash::of(container),
            last_exit: ["state", "lastState"].iter().find_map(|key| container[key]["terminated"]["exitCode"].as_i64()),
        }
    }
}

impl Crash {
    /// One exit is not enough: a node repairs a damaged store by itself at its next start.
    fn of(container: &Value) -> Option<Self> {
        let state = &container["state"];
        let exit =
            if state["waiting"].is_object() { &container["lastState"]["terminated"] } else { &state["terminated"] };
        let code =
            exit["exitCode"].as_i64().filter(|code| *code != 0 && container["restartCount"].as_u64() >= Some(1))?;
        let line = exit["message"].as_str().unwrap_or_default().trim_end().lines().next_back().unwrap_or_default();
        let event = serde_json::from_str::<Value>(line).unwrap_or_default();
        let text = event["fields"]["error"].as_str().unwrap_or(line);
        Some(Self { code, last_line: text.chars().filter(|it| !it.is_control()).take(LOG_CHARS_MAX).collect() })
    }
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Restart {
    None,
    /// The index of the pod to restart now.
    Now(usize),
    /// The index of the pod that must be ready first.
    After(usize),
}

/// The next pod to restart: core nodes first, and one that is not ready before those that serve. `last` is the node that
/// was restarted before.
pub(super) fn next_restart(pods: &[Pod], last: Option<u64>) -> Restart {
    if let Some(at) = pods.iter().position(Pod::is_down_and_outdated) {
        return Restart::Now(at);
    }
    let mut outdated = Vec::from_iter(pods.iter().enumerate().filter(|(_, pod)| pod.is_outdated));
    outdated.sort_by_key(|(_, pod)| (!pod.node.is_core(), pod.is_ready));
    let obstacle = |(at, pod): &(usize, &Pod)| {
        // A port that runs without being ready is offline. It could not start again until its link returns.
        let is_offline = !pod.node.is_core() && !pod.is_ready;
        let matters =
            |other: &Pod| other.node.is_core() || other.node.port == pod.node.port || Some(other.node.id) == last;
        let is_obstacle = |(other_at, other): &(usize, &Pod)| other_at != at && matters(other) && !other.is_steady;
        is_offline.then_some(*at).or_else(|| pods.iter().enumerate().find(is_obstacle).map(|(other_at, _)| other_at))
    };
    let has_core = outdated.first().is_some_and(|(_, pod)| pod.node.is_core());
    outdated.retain(|(_, pod)| pod.node.is_core() == has_core);
    match outdated.iter().find(|candidate| obstacle(candidate).is_none()) {
        Some((at, _)) => Restart::Now(*at),
        None => outdated.first().and_then(obstacle).map_or(Restart::None, Restart::After),
    }
}

/// The first group that has no quorum without this node.
pub(super) fn group_that_needs(groups: &[OverviewGroup], node: u64) -> Option<&OverviewGroup> {
    groups.iter().find(|group| 2 * group.working.iter().filter(|it| **it != node).count() <= group.voters.len())
}

/// What to do if core nodes have lost their data, and none is ready to vouch for it.
pub(super) fn lost_quorum(pods: &[Pod]) -> Option<String> {
    let cores = pods.iter().filter(|pod| pod.node.is_core());
    // A pod's last exit also counts while its container runs again, so that the message stays the same.
    let (lost, others): (Vec<&Pod>, Vec<&Pod>) = cores.clone().partition(|pod| pod.last_exit == Some(DAMAGED));
    if !lost.iter().any(|pod| pod.crash.is_some()) || cores.clone().any(|pod| pod.is_ready) {
        return None;
    }
    let names = |pods: &[&Pod]| Vec::from_iter(pods.iter().map(|pod| pod.node.pod())).join(", ");
    let down = Vec::from_iter(others.iter().copied().filter(|pod| !pod.is_running));
    let first = if down.is_empty() { String::new() } else { format!("First try to start {}. ", names(&down)) };
    let claim = others.iter().find(|pod| pod.is_running).or(others.first()).unwrap_or(&lost[0]).node.pod();
    Some(format!(
        "no quorum can readmit {}, whose data is lost, damaged or outdated. {first}If the right volumes cannot be \
         mounted, follow \"Restore\" in docs/operate/kubernetes.md with restore.claim=backup-{claim}",
        names(&lost)
    ))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Pods from words: a port's code or `core`, then `o` for outdated, `r` for running, and `s` for ready and steady.
    fn pods(words: &str) -> Vec<Pod> {
        let pod = |(id, word): (u64, &str)| {
            let (port, flags) = word.split_once(':').expect("a colon");
            let (node, is_steady) =
                (Node { id, port: port.replace("core", ""), ..Node::default() }, flags.contains('s'));
            let (is_running, is_outdated) = (is_steady || flags.contains('r'), flags.contains('o'));
            Pod { node, is_running, is_ready: is_steady, is_steady, is_outdated, ..Pod::default() }
        };
        (0..).zip(words.split(' ')).map(pod).collect()
    }

    #[test]
    fn a_pod_restarts_only_while_the_others_serve() {
        for (words, last, expected) in [
            ("core:s core:s core:", None, Restart::None),
            ("core:os core:os core:os", None, Restart::Now(0)),
            ("core:r core:os core:os", Some(0), Restart::After(0)),
            ("core:os core:os core:o", None, Restart::Now(2)),
            ("core:os core:o core:o", None, Restart::Now(1)),
            ("core:os core:or core:or", None, Restart::After(2)),
            ("A:os core:os core:s", None, Restart::Now(1)),
            ("core:os core:s A:r", None, Restart::Now(0)),
            ("core:s A:or B:os", None, Restart::Now(2)),
            ("core:s A:or", None, Restart::After(1)),
            ("core:s A:r A:os", None, Restart::After(1)),
            ("core:s A:r B:os", Some(1), Restart::After(1)),
            ("core:r A:os", None, Restart::After(0)),
        ] {
            assert_eq!(next_restart(&pods(words), last), expected, "{words}");
        }
    }

    #[test]
    fn a_lost_quorum_names_every_lost_node_and_a_survivors_backup() {
        let advice = |words: &str, lost: &[usize]| {
            let mut pods = pods(words);
            lost.iter().for_each(|at| pods[*at].last_exit = Some(DAMAGED));
            pods[lost[0]].crash = Some(Crash { code: DAMAGED, last_line: String::new() });
            lost_quorum(&pods).unwrap_or_default()
        };
        assert_eq!(advice("core: core:s core:s", &[0]), "");
        let two_lost = advice("core: core:r core:r", &[0, 1]);
        assert!(
            two_lost.contains("readmit node-0-0, node-1-0,") && two_lost.ends_with("=backup-node-2-0"),
            "{two_lost}"
        );
        assert!(advice("core: core: core:r", &[0]).contains("First try to start node-1-0."));
    }

    #[test]
    fn a_group_needs_a_node_unless_its_other_working_voters_are_a_majority() {
        let needs = |voters: &[u64], working: &[u64]| {
            let group = OverviewGroup { voters: voters.to_vec(), working: working.to_vec(), ..Default::default() };
            group_that_needs(&[group], 1).is_some()
        };
        assert!(!needs(&[1, 2, 3], &[1, 2, 3]) && !needs(&[1, 2, 3], &[2, 3]) && !needs(&[2], &[2]));
        assert!(needs(&[1, 2, 3], &[1, 2]) && needs(&[1, 2], &[1, 2]) && needs(&[1], &[1]));
    }

    #[test]
    fn a_pod_is_steady_after_a_while_and_only_repeated_exits_are_a_crash() {
        let (nodes, begun, mut observer) = ([Node { id: 1, ..Node::default() }], Instant::now(), Observer::default());
        let sets = [json!({"metadata": {"name": "node-1"}, "status": {"updateRevision": "b"}})];
        let mut see = |uid: &str, status: Value, after: Duration| {
            let metadata = json!({"name": "node-1-0", "uid": uid, "labels": {"controller-revision-hash": "a"}});
            observer.observe(&nodes, &[json!({"metadata": metadata, "status": status})], &sets, begun + after).remove(0)
        };
        let ready = || json!({"conditions": [{"type": "Ready", "status": "True"}]});
        let seen =
            [("x", Duration::ZERO), ("x", STEADY), ("y", STEADY * 2)].map(|(uid, after)| see(uid, ready(), after));
        assert_eq!(seen.map(|pod| (pod.is_steady, pod.is_outdated)), [(false, true), (true, true), (false, true)]);

        let exit = json!({"terminated": {"exitCode": 3, "message": "first\n{\"fields\":{\"error\":\"lost\"}}\n"}});
        let mut crash = |state: Value, restarts: u32| {
            let status = json!({"containerStatuses": [{"state": state, "lastState": exit, "restartCount": restarts}]});
            see("y", status, STEADY * 3).crash
        };
        assert_eq!([crash(exit.clone(), 0), crash(json!({"running": {}}), 1)], [None, None]);
        assert_eq!(crash(json!({"waiting": {}}), 1), Some(Crash { code: DAMAGED, last_line: "lost".into() }));
    }
}
