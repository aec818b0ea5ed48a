//! The rules of `portcullis doctor`, which turn observations into findings and remedies. Anything that could not be
//! observed is reported, and never assumed healthy.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use client::v1;
use model::base::time::UnixMillis;
use model::cluster::overview::CLUSTER_RESTORED;
use serde::{Deserialize, Serialize};

use super::{Seen, best_view};

const DAY_MS: u64 = 24 * 3_600_000;
/// A certificate that expires within this time should be renewed.
const CERTIFICATE_MS: u64 = 7 * DAY_MS;
/// An account that lapses within this time gets a warning.
const ACCOUNT_NOTICE_MS: u64 = 30 * DAY_MS;
/// A clock that differs this much from the others is wrong, even allowing for network delay.
const CLOCK_MS: i64 = 2_000;
/// A replica or an index that lacks this many entries is far behind.
const BEHIND_ENTRIES: u64 = 1_000;
/// A replica that lags by this many seconds is reported as stale.
const STALE_REPLICA_SECONDS: f64 = 5.0;
/// A backup that lags by this much has stopped.
const BACKUP_MS: u64 = 30 * 60_000;
/// The minimum file descriptors for a node: its stores keep every file open, and a thousand handshakes may be in
/// progress.
const DESCRIPTORS_MIN: f64 = 4_096.0;
/// The percentage of its limit at which a spool counts as nearly full.
const SPOOL_PERCENT: f64 = 80.0;

/// The severity of a finding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Severity {
    /// Part of the service is unavailable, or would be after one more failure.
    Fault,
    /// It will become a fault unless an operator acts.
    Warning,
}

/// One thing that is wrong.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Finding {
    pub severity: Severity,
    /// A stable identifier of the kind of finding, for scripts.
    pub code: &'static str,
    pub node: Option<u64>,
    pub what: String,
    pub remedy: &'static str,
}

/// All findings, the most severe first.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Diagnosis {
    pub findings: Vec<Finding>,
    /// What could not be checked, and why.
    pub unseen: Vec<String>,
}

/// The observations of a cluster.
#[derive(Debug, Clone, Default)]
pub struct Cluster {
    pub seen: Vec<Seen>,
    /// Endpoints that did not answer, each with the reason.
    pub silent: Vec<(String, String)>,
    /// None if no node reported it.
    pub placement: Option<v1::PlacementResponse>,
    /// A list that has not been imported for this many days is stale.
    pub list_days: u64,
}

/// What `portcullis-node inspect --check` says of a directory.
#[derive(Debug, Clone, Deserialize)]
pub struct Directory {
    pub node: u64,
    /// The id of the process that is using the directory.
    pub in_use_by: Option<u32>,
    /// The damage found in each store.
    pub damage: BTreeMap<String, String>,
}

impl Diagnosis {
    fn fault(&mut self, code: &'static str, node: Option<u64>, what: String, remedy: &'static str) {
        self.findings.push(Finding { severity: Severity::Fault, code, node, what, remedy });
    }

    fn warning(&mut self, code: &'static str, node: Option<u64>, what: String, remedy: &'static str) {
        self.findings.push(Finding { severity: Severity::Warning, code, node, what, remedy });
    }

    /// Diagnoses a running cluster.
    pub fn of_cluster(cluster: &Cluster) -> Self {
        let mut found = Self::default();
        for seen in cluster.seen.iter().filter(|it| it.now.samples.sum("island_superseded", &[]) > 0.0) {
            let what = "the cluster was restored, and this node receives no new lookouts".to_string();
            let remedy = "move its lanes to the restored cluster and replace it; do not start the old core nodes";
            found.fault(CLUSTER_RESTORED, Some(seen.node()), what, remedy);
        }
        // If every node that answered was superseded by a restore, any other finding would concern the old cluster.
        if !cluster.seen.is_empty() && found.findings.len() == cluster.seen.len() {
            return found;
        }
        found.members(cluster);
        found.groups(&cluster.seen);
        for seen in &cluster.seen {
            found.check_machine(seen, &cluster.seen);
            found.check_services(seen);
        }
        found.check_maintenance(cluster);
        found.trust(&cluster.seen);
        found.sources(&cluster.seen);
        cluster.seen.iter().for_each(|seen| found.conditions(seen));
        found.findings.sort();
        found.findings.dedup();
        found
    }

    /// Diagnoses a data directory, optionally for the specific node that is to start on it.
    pub fn of_directory(Directory { node, in_use_by, damage }: Directory, meant_for: Option<u64>) -> Self {
        let mut found = Self::default();
        if let Some(other) = meant_for.filter(|other| *other != node) {
            let what = format!("the directory belongs to node {node}, not node {other}");
            found.fault(
                "shared-directory",
                Some(other),
                what,
                "give each node a --data-dir of its own; never copy one",
            );
        }
        if let Some(pid) = in_use_by {
            found
                .unseen
                .push(format!("stores not checked: process {pid} is using them, so no other node can open them"));
        }
        for (store, reason) in damage {
            let remedy = "check the device; join a new node and remove this one (`portcullis node drain`), or \
                 restore from backup if no other replica exists";
            found.fault("corrupt-file", Some(node), format!("{store} is damaged: {reason}"), remedy);
        }
        found
    }

    /// Checks which members are up and which can reach each other.
    fn members(&mut self, Cluster { seen, silent, .. }: &Cluster) {
        self.unseen.extend(silent.iter().map(|(endpoint, why)| format!("the node at {endpoint}: {why}")));
        let members: BTreeMap<u64, &String> =
            seen.iter().flat_map(|it| &it.now.status.nodes).map(|it| (it.node, &it.address)).collect();
        for (node, address) in members {
            let own_report = seen.iter().find(|it| it.node() == node);
            if own_report.is_none() && !silent.iter().any(|(endpoint, _)| endpoint == address) {
                self.unseen.push(format!("node {node} at {address} is not among the context's endpoints"));
            }
            let others = seen.iter().filter(|it| it.node() != node).flat_map(|it| &it.now.status.nodes);
            let reachability: Vec<bool> = others.filter(|it| it.node == node).map(|it| it.reachable).collect();
            if reachability.is_empty() || reachability.contains(&true) {
                continue;
            }
            let votes = seen.iter().flat_map(|it| &it.now.status.groups).any(|group| group.voters.contains(&node));
            let (code, role) = if votes { ("lost-voter", "votes") } else { ("lost-learner", "learns") };
            let (what, remedy) = match own_report {
                None => (
                    "no other node can reach it",
                    "start the node and check its log; if it is permanently lost, see `portcullis status`",
                ),
                Some(_) => {
                    ("it is running but no other node can reach it", "check its network link, firewall and certificate")
                }
            };
            self.fault(code, Some(node), format!("it {role} at {address}, and {what}"), remedy);
        }
        if seen.iter().map(|it| (&it.now.status.cluster_id, &it.now.status.epoch)).collect::<BTreeSet<_>>().len() > 1 {
            let what =
                "the endpoints belong to different clusters, or mix nodes from before and after a restore".to_string();
            self.fault(
                "two-clusters",
                None,
                what,
                "stop the old nodes, revoke their certificates and update the context files",
            );
        }
    }

    fn groups(&mut self, seen: &[Seen]) {
        let names: BTreeSet<&String> = seen.iter().flat_map(|it| &it.now.status.groups).map(|it| &it.group).collect();
        for (best, group) in names.into_iter().filter_map(|name| best_view(seen, name)) {
            let (name, label) = (&group.group, [("group", group.group.as_str())]);
            if seen.iter().all(|it| it.now.samples.sum("group_has_leader", &label) == 0.0) {
                let what = format!("{name} has no leader that can be reached; its voters are {:?}", group.voters);
                self.fault(
                    "no-quorum",
                    None,
                    what,
                    "restart a majority of the voters; if they are permanently lost, see `portcullis status`",
                );
                continue;
            }
            let age = |node: u64| {
                seen.iter()
                    .find(|it| it.node() == node)
                    .and_then(|it| it.now.samples.get("group_copy_age_seconds", &label))
            };
            let is_lost = |node: u64| best.now.status.nodes.iter().any(|it| it.node == node && !it.reachable);
            for node in group.voters.iter().chain(&group.learners).copied().filter(|node| !is_lost(*node)) {
                let lacks = group
                    .lag
                    .iter()
                    .find(|lag| lag.node == node)
                    .map_or(0, |lag| group.committed.saturating_sub(lag.matched));
                let what = match age(node) {
                    _ if lacks >= BEHIND_ENTRIES => format!("it is {lacks} entries behind in {name}"),
                    Some(age) if !(0.0..STALE_REPLICA_SECONDS).contains(&age) => {
                        format!("its replica of {name} is stale")
                    }
                    _ => continue,
                };
                self.warning(
                    "lagging-replica",
                    Some(node),
                    what,
                    "wait if it has just started; otherwise check its network link and disk (`portcullis cluster top`)",
                );
            }
            let has_mirror =
                |it: &&Seen| it.now.status.groups.iter().any(|it| it.group == *name && it.role == "mirror");
            for node in seen.iter().filter(has_mirror).map(Seen::node).filter(|node| !is_lost(*node)) {
                if age(node).is_some_and(|age| !(0.0..STALE_REPLICA_SECONDS).contains(&age)) {
                    let remedy = "wait if it has just started; otherwise check its link to the core nodes";
                    self.warning("lagging-replica", Some(node), format!("its mirror of {name} is stale"), remedy);
                }
            }
            let waiting = [&best.before, &best.now].map(|report| report.samples.sum("group_outbox_messages", &label));
            if waiting.iter().all(|count| *count > 0.0) && best.rose("group_outbox_delivered_total", &label) == 0.0 {
                let what = format!("{} messages from {name} are queued and none is being delivered", waiting[1]);
                self.fault(
                    "stuck-outbox",
                    Some(best.node()),
                    what,
                    "repair the group that has lost quorum or whose log has diverged; queued messages are not \
                     lost",
                );
            }
        }
    }

    /// Checks a node's disk, memory, file descriptors, clock and certificate.
    fn check_machine(&mut self, seen: &Seen, all: &[Seen]) {
        let (node, samples) = (Some(seen.node()), &seen.now.samples);
        let has_condition = |ailment| samples.sum("node_ailing", &[("ailment", ailment)]) > 0.0;
        let used_and_limit =
            |resource| ["resource_used", "resource_limit"].map(|name| samples.sum(name, &[("resource", resource)]));
        let mebibytes = |resource| used_and_limit(resource).map(|bytes| bytes as u64 >> 20);
        for resource in
            ["disk", "memory", "descriptors"].into_iter().filter(|resource| used_and_limit(resource)[1] == 0.0)
        {
            self.unseen.push(format!("the {resource} of node {}: not reported by its operating system", seen.node()));
        }
        if has_condition("disk-full") {
            let [used, all] = mebibytes("disk");
            let what = format!(
                "{} MiB of disk space is free, below the reserve; imports and loads are refused",
                all.saturating_sub(used)
            );
            self.fault(
                "disk-full",
                node,
                what,
                "free disk space or enlarge the device; do not delete files in the data directory",
            );
        }
        if has_condition("disk-slow") {
            let what = "log syncs take more than 500 ms".to_string();
            self.fault(
                "disk-slow",
                node,
                what,
                "check the device and other processes using it; the node avoids leadership meanwhile",
            );
        }
        if has_condition("memory") {
            let [used, all] = mebibytes("memory");
            self.fault(
                "memory",
                node,
                format!("it uses {used} of {all} MiB of memory"),
                "add memory, or restart it with a lower --storage-memory",
            );
        }
        let [used, limit] = used_and_limit("descriptors");
        if has_condition("descriptors") || (1.0..DESCRIPTORS_MIN).contains(&limit) {
            let what = format!("it uses {used} of {limit} file descriptors");
            self.fault("descriptors", node, what, "raise its hard limit (LimitNOFILE=65536) and restart it");
        }
        // The reference is the clock that disagrees with the fewest nodes. This machine's (offset 0) is a candidate.
        let mut clocks: Vec<i64> = all.iter().map(|it| it.now.ahead_ms).chain([0]).collect();
        clocks.sort_by_key(|ahead| {
            (all.iter().filter(|it| (it.now.ahead_ms - ahead).abs() >= CLOCK_MS).count(), ahead.abs())
        });
        let skew_ms = seen.now.ahead_ms - clocks[0];
        if skew_ms.abs() >= CLOCK_MS || has_condition("clock") {
            self.fault(
                "wrong-clock",
                node,
                format!("its clock is {skew_ms:+} ms from the others"),
                "fix its time synchronisation",
            );
        }
        let ends = samples.sum("certificate_expiry_timestamp_seconds", &[]) as u64 * 1_000;
        let issue = "reissue the certificate (`portcullis key pki rotate`) and replace the file; no restart is needed";
        match seen.now.told.certificate_fault.as_str() {
            "" if (1..seen.now.told.now_ms + CERTIFICATE_MS).contains(&ends) => {
                self.warning(
                    "stale-certificate",
                    node,
                    format!("its certificate expires at {}", UnixMillis(ends).rfc3339_seconds()),
                    issue,
                );
            }
            "" => {}
            fault => {
                self.fault("refused-certificate", node, format!("its peers refuse its certificate: {fault}"), issue)
            }
        }
    }

    /// Checks a node's search index, audit log and island state.
    fn check_services(&mut self, seen: &Seen) {
        let (node, samples) = (Some(seen.node()), &seen.now.samples);
        for (group, lag) in samples
            .values("index_lag_entries", "group")
            .iter()
            .map(|group| (group, samples.sum("index_lag_entries", &[("group", group)])))
        {
            if lag as u64 >= BEHIND_ENTRIES {
                let what = format!("its index of {group} is {lag} entries behind; queries are complete but slow");
                self.warning(
                    "index-behind",
                    node,
                    what,
                    "wait for the import or slot move to finish, or throttle it; otherwise check the node's log",
                );
            }
        }
        let unpublished = samples.values("audit_unpublished", "reason");
        let diverges =
            ["alone", "split", "turned-back", "disowned"].into_iter().find(|reason| unpublished.contains(*reason));
        if let Some(reason) = diverges.or((samples.sum("audit_split", &[]) > 0.0).then_some("split")) {
            let what = format!("audit log replicas differ, so no checkpoints are signed ({reason})");
            self.fault(
                "divergent-root",
                None,
                what,
                "keep every node's directory as evidence; `portcullis audit verify` shows which nodes differ",
            );
        }
        let (unreachable_witnesses, remedy) = (
            samples.sum("audit_witnesses_away", &[]),
            "check that the witnesses in --witnesses are running and have the log's key",
        );
        if unpublished.contains("no-witness") {
            self.fault(
                "witness-unreachable",
                node,
                "too few witnesses answer, and no checkpoint is published".to_string(),
                remedy,
            );
        } else if unreachable_witnesses > 0.0 {
            self.warning(
                "witness-unreachable",
                node,
                format!("{unreachable_witnesses} of its witnesses did not cosign"),
                remedy,
            );
        }
        let [spooled, bound, alone, ready] =
            ["spooled", "spool_limit", "alone", "ready"].map(|name| samples.sum(&format!("island_{name}"), &[]));
        if bound > 0.0 && spooled * 100.0 >= bound * SPOOL_PERCENT {
            let what = format!("its spools hold {spooled} of {bound} events; offline service stops when they are full");
            self.fault(
                "spool-near-bound",
                node,
                what,
                "restore the network link, or restart it with a higher --spool-events",
            );
        }
        if bound > 0.0 && ready == 0.0 {
            self.warning(
                "island-not-ready",
                node,
                "it is not ready to operate offline".to_string(),
                "run `portcullis cluster island status` for the reason",
            );
        } else if alone > 0.0 {
            self.warning(
                "island",
                node,
                "it is operating offline, as an island".to_string(),
                "restore its network link, then review `portcullis cluster island late-hits`",
            );
        }
    }

    /// Adds a finding for each condition that a node reports in `portcullis status`, such as a failed self-test.
    fn conditions(&mut self, seen: &Seen) {
        let samples = &seen.now.samples;
        for code in samples.values("node_condition", "code") {
            let is_warning = samples.sum("node_condition", &[("code", &code), ("severity", "warning")])
                == samples.sum("node_condition", &[("code", &code)]);
            let severity = if is_warning { Severity::Warning } else { Severity::Fault };
            let (node, what) = (Some(seen.node()), format!("it reports {code}"));
            let remedy = "`portcullis status` gives the details and the next step";
            self.findings.push(Finding { severity, code: "node-condition", node, what, remedy });
        }
    }

    /// Checks the trust store, which holds the certificates and revocation lists that verify passport chips.
    fn trust(&mut self, seen: &[Seen]) {
        for it in seen.iter().filter(|it| it.now.samples.sum("trust_unreadable", &[]) > 0.0) {
            let what = "it cannot read the trust store, and calls no chip valid".to_string();
            self.warning("trust-unreadable", Some(it.node()), what, "its log names the cause");
        }
        let stale = seen.iter().map(|it| it.now.samples.sum("trust_states", &[("revocation", "stale")]));
        let stale = stale.fold(0.0, f64::max);
        if stale > 0.0 {
            let what = format!("states with a stale revocation list, whose chips are undetermined: {stale}");
            let remedy = "`portcullis document trust status` names them; import their current lists";
            self.warning("revocation-list-stale", None, what, remedy);
        }
    }

    /// Finds lists and feeds that are out of date with their publishers.
    fn sources(&mut self, seen: &[Seen]) {
        for (state, code, what) in [
            ("held", "source-held", "sources whose removals and weakenings wait for approval"),
            ("failed", "source-failed", "sources whose last refresh failed"),
            ("stale", "source-stale", "stale sources"),
        ] {
            let count = seen.iter().map(|it| it.now.samples.sum("sources", &[("state", state)])).fold(0.0, f64::max);
            if count > 0.0 {
                let remedy = "`portcullis status` names them, and `portcullis source` gives the details";
                self.warning(code, None, format!("{what}: {count}"), remedy);
            }
        }
    }

    /// Checks the feature level, placement, lists and backups.
    fn check_maintenance(&mut self, Cluster { seen, placement, list_days, .. }: &Cluster) {
        let reports = || seen.iter().map(|it| &it.now.told);
        let (level, newest) =
            (reports().map(|it| it.level).max().unwrap_or(0), reports().map(|it| it.known_level).max().unwrap_or(0));
        let older: Vec<&Seen> = seen.iter().filter(|it| it.now.told.known_level < newest).collect();
        for it in &older {
            let what = format!(
                "its version supports feature level {}, while others support {newest}",
                it.now.told.known_level
            );
            self.warning(
                "feature-level",
                Some(it.node()),
                what,
                "finish the upgrade, or downgrade all nodes (`portcullis cluster upgrade status`)",
            );
        }
        if older.is_empty() && level < newest {
            let what = format!("the cluster is at feature level {level}, but its nodes support {newest}");
            self.warning(
                "feature-level",
                None,
                what,
                "run `portcullis cluster upgrade raise` once you no longer need to downgrade",
            );
        }
        match placement {
            None => self.unseen.push("the placement: not reported by any node".to_string()),
            Some(placement) if !placement.waits.is_empty() => {
                let what = format!("the placement is stalled: {}", placement.waits);
                self.fault(
                    "placement-stuck",
                    None,
                    what,
                    "restart the nodes it is waiting for, or run `portcullis cluster placement apply` again",
                );
            }
            Some(_) => {}
        }
        let Some(latest) =
            reports().max_by_key(|it| it.lists.iter().map(|list| list.begun_ms.max(list.ended_ms)).max())
        else {
            return;
        };
        let age = |ms: u64| latest.now_ms.saturating_sub(ms);
        for v1::ListImport { source, begun_ms, ended_ms } in &latest.lists {
            let what = match ended_ms {
                0 if age(*begun_ms) >= DAY_MS => format!(
                    "the import of {source} started at {} has not finished",
                    UnixMillis(*begun_ms).rfc3339_seconds()
                ),
                1.. if age(*ended_ms) >= list_days * DAY_MS => {
                    format!("{source} was last imported at {}", UnixMillis(*ended_ms).rfc3339_seconds())
                }
                _ => continue,
            };
            self.warning(
                "stale-list",
                None,
                what,
                "check the feed and import it again: entries added since then are not screened against",
            );
        }
        let backup_statuses = || reports().filter_map(|it| it.backups.as_ref()).filter(|backups| backups.keeps);
        if let Some(backups) = backup_statuses().find(|backups| !backups.warning.is_empty()) {
            self.fault(
                "unrestorable-backup",
                None,
                backups.warning.clone(),
                "restore their accounts or register their signing keys now; this is impossible after the cluster is lost",
            );
        }
        let remedy = "start a node with --backup-dir; `portcullis backup status` explains failures";
        match backup_statuses().map(|backups| backups.complete_ms).max() {
            None => self.warning("missing-backup", None, "no node that answered keeps backups".to_string(), remedy),
            Some(0) => self.fault("missing-backup", None, "there is no backup yet".to_string(), remedy),
            Some(ms) if age(ms) >= BACKUP_MS => self.fault(
                "missing-backup",
                None,
                format!("the backups end at {}", UnixMillis(ms).rfc3339_seconds()),
                remedy,
            ),
            Some(_) => {
                for (group, (_, ms)) in crate::view::backup::by_group(backup_statuses()) {
                    if ms == 0 || age(ms) >= BACKUP_MS {
                        let what = format!("no node that answered has a current backup of {group}");
                        self.fault("missing-backup", None, what, remedy);
                    }
                }
            }
        }
    }

    /// Adds findings on the administrators and on the built-in service accounts. A caller without `user-view` is
    /// not shown these accounts, and so gets no such findings.
    pub(crate) fn accounts(&mut self, seen: &[Seen], team: &v1::TeamResponse, services: &[v1::TeamAdministrator]) {
        let now_ms = seen.iter().map(|it| it.now.told.now_ms).max().unwrap_or_default();
        let able = team.administrators.iter().filter(|it| it.lacks.is_empty()).count();
        if able < 2 && !team.administrators.is_empty() {
            let what = format!("administrators who can act: {able}; two-person changes need two");
            self.warning("few-administrators", None, what, "reinstate or renew one; see `portcullis access team show`");
        }
        // A node of an earlier release lists no service accounts, and reports only the one that refreshes the lists.
        let services = if services.is_empty() { team.refresh.as_slice() } else { services };
        for account in team.administrators.iter().chain(services) {
            let user = &account.user;
            let what = match UnixMillis::read("renew_by", &account.renew_by) {
                _ if !account.lacks.is_empty() => format!("{user} is blocked by {}", account.lacks.join(", ")),
                Ok(until) if until.0.saturating_sub(now_ms) < ACCOUNT_NOTICE_MS => {
                    format!("{user} lapses at {}", until.rfc3339_seconds())
                }
                _ => continue,
            };
            self.warning("lapsing-account", None, what, "`portcullis doctor --user NAME` gives the commands");
        }
        self.findings.sort();
    }

    /// Adds a finding if accounts have no control officer to certify them.
    pub(crate) fn orphans(&mut self, found: &v1::ListOrphansResponse) {
        const NAMED_MAX: usize = 10;
        if found.accounts.is_empty() {
            return;
        }
        let named = found.accounts.iter().take(NAMED_MAX).map(|it| format!("{} under {}", it.user, it.control_officer));
        let what = format!(
            "accounts with a closed control officer: {}, such as {}",
            found.total,
            Vec::from_iter(named).join(", ")
        );
        let remedy =
            "run `portcullis user superiors NAME --control-officer USER`, who then runs `portcullis user affirm NAME`";
        self.warning("closed-control-officer", None, what, remedy);
        self.findings.sort();
    }

    /// How many of the findings are faults.
    pub fn faults(&self) -> usize {
        self.findings.iter().filter(|finding| finding.severity == Severity::Fault).count()
    }

    /// Each finding with its remedy, and what was not seen.
    pub fn to_text(&self) -> String {
        let mut text = String::new();
        for Finding { severity, code, node, what, remedy } in &self.findings {
            let (word, node) = (
                if *severity == Severity::Fault { "FAULT" } else { "warning" },
                node.map(|node| format!(", node {node}")),
            );
            let _ = writeln!(text, "{word} {code}{}: {what}\n    -> {remedy}", node.unwrap_or_default());
        }
        self.unseen.iter().for_each(|unseen| text += &format!("not seen: {unseen}\n"));
        text + match (self.findings.is_empty(), self.unseen.is_empty()) {
            (true, true) => "No problems found.",
            (true, false) => "No problems found, but some checks could not run.",
            (false, _) => "",
        }
    }
}
