//! The pure rules of joining: what a token gives its holder, and when the groups get more voters.

use std::collections::BTreeMap;
use std::net::IpAddr;

use model::base::error::Invalid;
use model::base::ids::{Epoch, NodeId};
use model::base::time::UnixMillis;
use node_core::runtime::topology::is_loopback;
use proto::v1 as message;

use super::state::{Joiner, KEPT_MS, Token};

const FREE_PORTS_MAX: usize = 64;
const HOST_BYTES_MAX: usize = 253;
/// The minimum and maximum number of voters that joining raises a group to.
const VOTERS: (usize, usize) = (3, 7);

/// The state of the cluster at a redemption.
pub(super) struct ClusterState {
    pub now: UnixMillis,
    pub epoch: Epoch,
    /// Identifies the latest recovery of a group, which invalidates older tokens; see [`Token`].
    pub recovery: u64,
    /// The current members, with their addresses.
    pub members: BTreeMap<NodeId, String>,
    pub joiners: Vec<Joiner>,
    /// The highest id of a former member or joiner.
    pub last_node: NodeId,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Redemption {
    New(Joiner),
    /// The same key has spent the token before.
    Repeated(Joiner),
}

/// The id and the address that a token gives. The holder chooses neither the id nor the host.
pub(super) fn redeem(
    token: Option<&Token>,
    request: &message::RedeemJoinTokenRequest,
    cluster_state: &ClusterState,
) -> Result<Redemption, Invalid> {
    let refused = |cause: String| Invalid::new("token", format!("{cause}; get a new one with `portcullis node add`"));
    let Some(token) = token else {
        let causes = "it was cancelled, was not made with the authority's join.key, or expired more than a week ago";
        return Err(refused(format!("is unknown to this cluster: {causes}")));
    };
    if token.epoch != cluster_state.epoch {
        return Err(refused("was made before the cluster was restored".into()));
    }
    if token.recovery != cluster_state.recovery {
        return Err(refused("was made before a group was recovered".into()));
    }
    if let Some(used) = &token.used {
        let joiner =
            cluster_state.joiners.iter().find(|it| it.node == used.node && used.key_sha256 == request.key_sha256);
        let spent = || refused(format!("was already used by node {}", used.node));
        return joiner.cloned().map(Redemption::Repeated).ok_or_else(spent);
    }
    if token.expires <= cluster_state.now {
        return Err(refused(format!("expired at {}", token.expires.rfc3339_seconds())));
    }
    let address =
        free_address(if token.host.is_empty() { &request.source } else { &token.host }, request, cluster_state)?;
    let in_use = cluster_state.members.keys().copied().chain(cluster_state.joiners.iter().map(|it| it.node));
    let highest = in_use.fold(cluster_state.last_node, NodeId::max).0.max(request.highest_node);
    let node = highest.checked_add(1).ok_or_else(|| Invalid::new("highest_node", "leaves no node ID".into()))?;
    let (site, expires) = (token.site.clone(), cluster_state.now.after(KEPT_MS));
    Ok(Redemption::New(Joiner { node: NodeId(node), address, site, expires }))
}

/// The first offered port of a host that no member or joiner has, whether it runs or not.
fn free_address(
    host: &str,
    request: &message::RedeemJoinTokenRequest,
    cluster_state: &ClusterState,
) -> Result<String, Invalid> {
    check_host("host", host)?;
    let ports = &request.free_ports;
    if ports.len() > FREE_PORTS_MAX || ports.iter().any(|port| !(1..=65_535).contains(port)) {
        return Err(Invalid::new("free_ports", format!("expected at most {FREE_PORTS_MAX} ports from 1 to 65535")));
    }
    let host = if host.contains(':') { format!("[{host}]") } else { host.to_string() };
    if is_loopback(&format!("{host}:0")) && !cluster_state.members.values().all(|address| is_loopback(address)) {
        let reason = format!(
            "other machines cannot reach a node at {host}; name its host with `portcullis node add --host HOST`"
        );
        return Err(Invalid::new("host", reason));
    }
    let taken =
        Vec::from_iter(cluster_state.members.values().chain(cluster_state.joiners.iter().map(|it| &it.address)));
    let mut offered = ports.iter().map(|port| format!("{host}:{port}"));
    offered
        .find(|address| !taken.iter().any(|other| is_same_address(address, other)))
        .ok_or_else(|| Invalid::new("free_ports", format!("every offered port of {host} belongs to another node")))
}

fn is_same_address(one: &str, other: &str) -> bool {
    let is_same_port = one.rsplit(':').next() == other.rsplit(':').next();
    one.eq_ignore_ascii_case(other) || (is_same_port && is_loopback(one) && is_loopback(other))
}

/// Accepts a DNS name, or the IP address of one machine.
pub(super) fn check_host(field: &str, host: &str) -> Result<(), Invalid> {
    let is_label = |label: &str| !label.is_empty() && label.chars().all(|it| it.is_ascii_alphanumeric() || it == '-');
    let is_valid = match host.parse::<IpAddr>() {
        Ok(address) => !address.is_unspecified() && !address.is_multicast(),
        Err(_) => host.len() <= HOST_BYTES_MAX && host.split('.').all(is_label),
    };
    if is_valid {
        Ok(())
    } else {
        Err(Invalid::new(field, "expected a host name or an IP address, without a port".into()))
    }
}

/// The voters of a fully replicated cluster.
#[derive(Debug, Clone, Copy)]
pub(super) struct Voters {
    /// The voter counts of the smallest and the largest group.
    pub fewest: usize,
    pub most: usize,
    /// The voter count that the operator requested in the last placement.
    pub wished: usize,
}

impl Voters {
    fn wanted(self) -> usize {
        self.wished.max(self.most | 1).clamp(VOTERS.0, VOTERS.1)
    }

    pub fn are_complete(self) -> bool {
        self.fewest >= self.wanted()
    }

    /// The voter count to grow to with this many core nodes. Never even: two voters stop when either fails.
    pub fn next(self, cores: usize) -> Option<usize> {
        [self.wanted(), VOTERS.0].into_iter().find(|number| self.fewest < *number && *number <= cores)
    }
}

#[cfg(test)]
mod tests {
    use super::super::state::{Site, Use};
    use super::*;

    const NOW: UnixMillis = UnixMillis(1_800_000_000_000);

    fn token() -> Token {
        let (site, host) = (Site::default(), String::new());
        Token { expires: NOW.after(1), epoch: Epoch::FOUNDED, recovery: 0, site, host, used: None }
    }

    fn cluster_state() -> ClusterState {
        let members = [(NodeId(1), "localhost:7000".to_string())].into();
        ClusterState {
            now: NOW,
            epoch: Epoch::FOUNDED,
            recovery: 0,
            members,
            joiners: Vec::new(),
            last_node: NodeId(0),
        }
    }

    fn request() -> message::RedeemJoinTokenRequest {
        let (source, free_ports) = ("127.0.0.1".to_string(), vec![7000, 7010, 7020]);
        message::RedeemJoinTokenRequest { key_sha256: vec![1; 32], source, free_ports, ..Default::default() }
    }

    fn new(token: &Token, request: &message::RedeemJoinTokenRequest, cluster_state: &ClusterState) -> Joiner {
        match redeem(Some(token), request, cluster_state) {
            Ok(Redemption::New(joiner)) => joiner,
            other => panic!("{other:?}"),
        }
    }

    fn refusal(
        token: Option<&Token>,
        request: &message::RedeemJoinTokenRequest,
        cluster_state: &ClusterState,
    ) -> String {
        redeem(token, request, cluster_state).expect_err("refused").to_string()
    }

    #[test]
    fn a_joiner_gets_an_id_and_an_address_that_no_other_node_has() {
        let mut cluster_state = cluster_state();
        for expected in [(2, "127.0.0.1:7010"), (3, "127.0.0.1:7020")] {
            let joiner = new(&token(), &request(), &cluster_state);
            assert_eq!((joiner.node.0, joiner.address.as_str()), expected);
            cluster_state.joiners.push(joiner);
        }
        assert!(refusal(Some(&token()), &request(), &cluster_state).contains("belongs to another node"));
    }

    #[test]
    fn a_node_id_is_never_reused() {
        assert_eq!(
            new(&token(), &request(), &ClusterState { last_node: NodeId(8), ..cluster_state() }).node,
            NodeId(9)
        );
        let with_highest = |highest_node| message::RedeemJoinTokenRequest { highest_node, ..request() };
        assert_eq!(new(&token(), &with_highest(20), &cluster_state()).node, NodeId(21));
        assert!(refusal(Some(&token()), &with_highest(u64::MAX), &cluster_state()).contains("no node ID"));
    }

    #[test]
    fn the_host_is_that_of_the_token_or_else_of_the_connection() {
        let remote = ClusterState { members: [(NodeId(1), "10.0.0.1:7000".to_string())].into(), ..cluster_state() };
        let from = |source: &str| message::RedeemJoinTokenRequest { source: source.into(), ..request() };
        assert_eq!(new(&token(), &from("10.0.0.2"), &remote).address, "10.0.0.2:7000");
        assert_eq!(new(&token(), &from("fd00::2"), &remote).address, "[fd00::2]:7000");
        let named = Token { host: "node-2.example".into(), ..token() };
        assert_eq!(new(&named, &from("10.0.0.2"), &remote).address, "node-2.example:7000");
        assert!(refusal(Some(&token()), &request(), &remote).contains("--host"));
        for host in ["", "a:1", "a b", "*.example", "a..b", "0.0.0.0", "portcullis://cluster"] {
            assert!(check_host("host", host).is_err(), "{host}");
        }
    }

    #[test]
    fn a_used_token_is_repeated_only_for_the_same_key_and_until_the_node_is_admitted() {
        let joiner = new(&token(), &request(), &cluster_state());
        let used = Token { used: Some(Use { key_sha256: vec![1; 32], node: joiner.node }), ..token() };
        let later = ClusterState { now: NOW.after(3_600_000), joiners: vec![joiner.clone()], ..cluster_state() };
        assert_eq!(redeem(Some(&used), &request(), &later), Ok(Redemption::Repeated(joiner)));
        let other = message::RedeemJoinTokenRequest { key_sha256: vec![2; 32], ..request() };
        assert!(refusal(Some(&used), &other, &later).contains("already used by node 2"));
        assert!(refusal(Some(&used), &request(), &cluster_state()).contains("already used by node 2"));
    }

    #[test]
    fn a_refused_token_names_the_cause() {
        assert!(refusal(None, &request(), &cluster_state()).contains("unknown"));
        assert!(
            refusal(Some(&token()), &request(), &ClusterState { now: NOW.after(1), ..cluster_state() })
                .contains("expired at")
        );
        assert!(
            refusal(Some(&token()), &request(), &ClusterState { epoch: Epoch([1; 16]), ..cluster_state() })
                .contains("restored")
        );
    }

    #[test]
    fn a_token_that_looks_unused_after_a_recovery_is_refused() {
        let recovered = ClusterState { recovery: 1 << 33, ..cluster_state() };
        assert!(refusal(Some(&token()), &request(), &recovered).contains("before a group was recovered"));
        assert_eq!(new(&Token { recovery: 1 << 33, ..token() }, &request(), &recovered).node, NodeId(2));
    }

    #[test]
    fn voters_grow_to_an_odd_number_once_there_are_enough_core_nodes() {
        for ((fewest, most, wished), cores, next, are_complete) in [
            ((1, 1, 3), 2, None, false),
            ((1, 1, 3), 3, Some(3), false),
            ((1, 1, 1), 5, Some(3), false),
            ((2, 3, 3), 3, Some(3), false),
            ((3, 3, 3), 5, None, true),
            ((4, 4, 3), 5, Some(5), false),
            ((2, 2, 5), 3, Some(3), false),
            ((3, 3, 5), 4, None, false),
            ((8, 8, 3), 9, None, true),
        ] {
            let voters = Voters { fewest, most, wished };
            assert_eq!((voters.next(cores), voters.are_complete()), (next, are_complete), "{voters:?} {cores}");
        }
    }
}
