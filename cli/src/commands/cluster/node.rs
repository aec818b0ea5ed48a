//! `node`: adds, lists and drains nodes.

use std::path::{Path, PathBuf};
use std::time::Duration;

use cli_base::error::CliError;
use cli_base::output::note;
use client::{Client, v1};
use model::access::function::Function;
use serde::Serialize;

use super::placement::{Wait, follow};
use super::rebalance::unchecked_spools;
use crate::context::Globals;
use crate::install::site;
use crate::joining::token::{self, JoinKey, Service, Token};
use crate::joining::{peers, renew};
use crate::view::nodes::Nodes;
use crate::view::placement::Placement;

/// How long `node add` waits for each authority.
const AUTHORITY_WAIT: Duration = Duration::from_secs(3);

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Add, list and remove the cluster's nodes.
    #[command(subcommand)]
    Node(Verb),
}

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Verb {
    /// Print a single-use token with which `portcullis join` sets up a new node.
    #[command(after_help = ADD_HELP)]
    Add(AddArgs),
    /// List the members, and the nodes that are joining.
    #[command(after_help = LIST_HELP)]
    List,
    /// Move a node's votes and replicas to others, and remove it permanently; it may be down.
    #[command(after_help = DRAIN_HELP)]
    Drain {
        /// The node's ID.
        #[arg(value_parser = clap::value_parser!(u64).range(1..))]
        node: u64,
        #[command(flatten)]
        wait: Wait,
    },
    /// Cancel all join tokens that have not been used.
    CancelTokens,
}

const ADD_HELP: &str = "\
Whoever uses the token gets a node's certificate and the root key file. A core node also gets a portal, a list refresh
and an authority with the CA's key; a port's node gets only a portal. Treat the token like those keys. The cluster admits
the node when it starts. Once there are three core nodes, every group has three voters. Needs feature level 13, the
authority that `init` sets up, and the right to read that authority's file join.key.

JSON: {\"token\",\"expires_at\"}.

Examples:
  portcullis node add --zone hall-b
  portcullis node add --without authority,refresh
  portcullis node add --port 2404 --host lane-server.example";

const LIST_HELP: &str = "\
JSON: {\"nodes\":[{\"node\",\"address\",\"state\",\"kind\",\"region\",\"zone\",\"port\",\"voter_in\",\"waits\"}],\"groups\",
\"placement\",\"authority\",\"unused_tokens\"}. A state is up, down or joining; a kind is core or port.";

const DRAIN_HELP: &str = "\
The cluster keeps its kind of replication. If no core node can take over the votes, the groups go on with fewer voters, so
add the replacement first. For a node that is still joining, this cancels its admission.

JSON: {\"node\",\"state\"}, where the state is removed, or draining after --wait 0.";

#[derive(Debug, clap::Args)]
pub(crate) struct AddArgs {
    /// Make it the node of this port of entry, with spools for offline work [default: a core node].
    #[arg(long, value_name = "CODE")]
    port: Option<String>,
    /// Its region [default: that of the authority's node].
    #[arg(long)]
    region: Option<String>,
    /// Its failure domain within the region, such as a building.
    #[arg(long)]
    zone: Option<String>,
    /// The name or IP address at which others reach it [default: the address that it joins from].
    #[arg(long)]
    host: Option<String>,
    /// Do not give it these sections, separated by commas.
    #[arg(long, value_name = "SECTION", value_enum, value_delimiter = ',')]
    without: Vec<Service>,
    /// How long the token can be used.
    #[arg(long, value_name = "MINUTES", default_value_t = 30, value_parser = clap::value_parser!(u32).range(1..=1_440))]
    valid_minutes: u32,
    /// The authority's secret file [default: authority/join.key of the installation].
    #[arg(long, value_name = "FILE")]
    join_key: Option<PathBuf>,
}

#[derive(Serialize)]
struct Minted {
    token: String,
    expires_at: String,
}

#[derive(Serialize)]
struct Cancelled {
    cancelled: u32,
}

#[derive(Serialize)]
struct Drained {
    node: u64,
    state: &'static str,
}

pub(crate) async fn run(globals: &Globals, Command::Node(verb): Command) -> Result<(), CliError> {
    match verb {
        Verb::Add(args) => add(globals, args).await,
        Verb::List => list(globals).await,
        Verb::Drain { node, wait } => drain(globals, node, wait).await,
        Verb::CancelTokens => {
            let client = globals.client_for(Function::ClusterAdministration)?;
            let cancelled = client.cancel_join(v1::CancelJoinRequest { node: 0 }).await?.cancelled;
            globals.output.show(&Cancelled { cancelled }, |it| format!("Unused tokens cancelled: {}", it.cancelled))
        }
    }
}

/// The key in the named file, or else that of the context's installation or of the current folder.
fn find_key(named: Option<PathBuf>, context: &Path) -> Result<JoinKey, CliError> {
    let found = named.or_else(|| Some(site::authority_dir(context)?.join(token::KEY_FILE)));
    let cause = match found.as_deref().map(JoinKey::read) {
        Some(Ok(key)) => return Ok(key),
        Some(Err(error)) => error.to_string(),
        None => "no portcullis.toml with [authority] is here".to_string(),
    };
    Err(CliError::Usage(format!(
        "{cause}. A token needs the authority's join.key: run this in the installation's folder as a user who may read \
         that file, or name it with --join-key FILE. With your own CA, start the node with --join and run `portcullis \
         cluster placement apply --add ADDRESS`"
    )))
}

async fn add(globals: &Globals, args: AddArgs) -> Result<(), CliError> {
    let AddArgs { port, region, zone, host, without, valid_minutes, join_key } = args;
    let (context, path) = (globals.acting_for(Function::ClusterAdministration)?, globals.context_path()?);
    let key = find_key(join_key, path)?;
    let Some(tls) = &context.tls else {
        return Err(CliError::Usage("a token pins the cluster's CA, and the context names none".into()));
    };
    let mut services =
        if port.as_ref().is_some_and(|code| !code.is_empty()) { vec![Service::Portal] } else { Service::ALL.to_vec() };
    services.retain(|service| !without.contains(service));
    let [region, zone, port, host] = [region, zone, port, host].map(Option::unwrap_or_default);
    let site = Some(v1::JoinSite { region, zone, port });
    let order = v1::CreateJoinTokenRequest { token_sha256: Vec::new(), valid_seconds: valid_minutes * 60, site, host };
    let (mut token, expires_at) =
        token::issue_allowing(&context.client(path)?, &tls.ca, &key, order, &services).await?;
    match answering_authority(&token, path).await {
        Some(address) => token.authority = address,
        None => note(format!(
            "warning: the authority at {} does not answer from here. If it has just failed, make a new token in a \
             minute, when another authority has taken over.",
            token.authority
        )),
    }
    let keys = if services.contains(&Service::Authority) { "the root key and the CA's key" } else { "the root key" };
    note(format!(
        "In an empty folder, before {expires_at}, run `portcullis join TOKEN` and then `portcullis serve`. The token works \
         once and gives {keys}: keep it secret."
    ));
    globals.output.show(&Minted { token: token.to_text(), expires_at }, |it| it.token.clone())
}

/// The authority that the cluster named for a token or, if it is silent, one that the local authority's folder knows.
async fn answering_authority(token: &Token, context: &Path) -> Option<String> {
    let mut addresses = site::authority_dir(context).map(|dir| peers::saved(&dir)).unwrap_or_default();
    addresses.retain(|address| *address != token.authority);
    addresses.insert(0, token.authority.clone());
    for address in addresses {
        let answer = tokio::time::timeout(AUTHORITY_WAIT, renew::probe(&address, &token.ca_sha256)).await;
        if matches!(answer, Ok(Ok(()))) {
            return Some(address);
        }
    }
    None
}

async fn list(globals: &Globals) -> Result<(), CliError> {
    let client = globals.client_for(Function::ClusterStatus)?;
    let placement = Placement::from(client.placement_status().await?);
    // Unlike listing the members, listing the joins needs a quorum.
    let joins = match client.joins().await {
        Ok(joins) => joins,
        Err(error) => {
            if !error.is_unknown_call() {
                note(format!("warning: joining nodes, tokens and the authority are not shown: {error}"));
            }
            v1::JoinsResponse::default()
        }
    };
    globals.output.show(&Nodes::new(placement, joins), Nodes::to_text)
}

async fn drain(globals: &Globals, node: u64, wait: Wait) -> Result<(), CliError> {
    let (context, path) = (globals.acting_for(Function::ClusterAdministration)?, globals.context_path()?);
    let client = context.client(path)?;
    let (function, helper) = (Function::ClusterAdministration, Function::ClusterStatus);
    globals.require(&client, function, helper, "it first reads the placement").await?;
    // Cancel the join first, or the cluster could admit the node again.
    let was_joining = match client.cancel_join(v1::CancelJoinRequest { node }).await {
        Ok(answer) => answer.cancelled > 0,
        // An unavailable group must not prevent removing a dead node from the other groups.
        Err(error) if error.is_unknown_call() || error.kind == client::ErrorKind::Unavailable => false,
        Err(error) => return Err(error.into()),
    };
    let now = Placement::from(client.placement_status().await?);
    let started = match now.nodes.iter().find(|it| it.node == node) {
        None if was_joining => None,
        None => return Err(CliError::Usage(format!("node {node} is not a member; see `portcullis node list`"))),
        Some(found) => {
            if !found.alive && found.port.is_some() {
                note(unchecked_spools(node));
            }
            remove(&client, &now, node).await?
        }
    };
    let is_removed = match started {
        Some(placement) => follow(placement, context, path, &[], wait).await?.state != "under-way",
        None => true,
    };
    globals.output.show(&Drained { node, state: if is_removed { "removed" } else { "draining" } }, |_| match is_removed
    {
        true => after_removal(node, path),
        false => format!("Node {node} is being drained; see `portcullis cluster placement status`."),
    })
}

fn after_removal(node: u64, context: &Path) -> String {
    let authority = site::authority_dir(context).map_or("AUTHORITY_DIR".into(), |dir| dir.display().to_string());
    format!(
        "Node {node} is removed. Next:
  1. Revoke its certificate at an authority that stays: `portcullis key pki revoke {authority} node/{node}`.
  2. Stop it, move out any backups that you need, and erase its folder `node`, which holds the root key.
  3. If it has a folder `authority`, it holds the CA's key, which no revocation withdraws. Erase that folder too if another
     authority runs, and otherwise keep it. If the machine is out of your control, replace the CA.
Keep any folder `admins`, which has the administrators' keys. See \"Remove a node\" in the manual."
    )
}

/// Returns the placement that removes the node, unless it is removed at once.
async fn remove(client: &Client, now: &Placement, node: u64) -> Result<Option<Placement>, CliError> {
    if client.shares().await?.partial {
        return Ok(Some(
            client.rebalance(v1::RebalanceRequest { drain: vec![node], ..Default::default() }).await?.into(),
        ));
    }
    let route = route(now, node).map_err(CliError::Failed)?;
    if let Some(left) = route.fewer_voters {
        note(format!("warning: no core node can take over, so the groups are left with {left} voters; add a node"));
    }
    match route.placed_voters {
        Some(voters) => {
            // 0 keeps the current number of voters without marking it as an operator's choice.
            let voters = if voters == now.voters.unwrap_or(3) { 0 } else { voters };
            let request = v1::PlacementRequest { voters, remove: vec![node], ..Default::default() };
            Ok(Some(client.apply_placement(request).await?.into()))
        }
        None => Ok(client.remove_node(v1::RemoveNodeRequest { node }).await.map(|_| None)?),
    }
}

/// How a node leaves a fully replicated cluster.
#[derive(Debug, PartialEq, Eq)]
struct Route {
    /// The number of voters, if a placement makes the change. None: it is made directly, and no other node changes.
    placed_voters: Option<u32>,
    /// The number of remaining voters, if it is lower than before.
    fewer_voters: Option<u32>,
}

fn route(now: &Placement, node: u64) -> Result<Route, String> {
    let is_up = |id: u64| id != node && now.nodes.iter().any(|it| it.node == id && it.alive);
    let cores = now.nodes.iter().filter(|it| is_up(it.node) && it.port.is_none()).count() as u32;
    let voters = now.groups.iter().map(|group| group.voters.len()).max().unwrap_or(1) as u32;
    let (is_under_way, voted_groups) =
        (now.state == "under-way", now.groups.iter().filter(|it| it.voters.contains(&node)));
    if !is_under_way && voted_groups.clone().next().is_none() {
        return Ok(Route { placed_voters: None, fewer_voters: None });
    }
    let wanted = if is_under_way { now.voters.unwrap_or(voters) } else { voters | 1 }.min(7);
    if cores >= wanted {
        return Ok(Route { placed_voters: Some(wanted), fewer_voters: None });
    }
    // Prefer a direct removal: the two remaining voters then both store every write, whereas a placement would keep
    // only one voter.
    let keeps_quorum = |voters: &[u64]| voters.iter().filter(|it| is_up(**it)).count() * 2 > voters.len() - 1;
    if !is_under_way && voted_groups.clone().all(|group| keeps_quorum(&group.voters)) {
        return Ok(Route { placed_voters: None, fewer_voters: Some(voters - 1) });
    }
    match cores {
        1.. if is_under_way || voters <= 1 => {
            let odd = (cores - 1) | 1;
            Ok(Route { placed_voters: Some(odd), fewer_voters: Some(odd) })
        }
        _ => Err(format!("the cluster cannot work without node {node}: start or add other core nodes first")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `nodes` has a letter for each node from 1: `c` for a core node, `p` for a port, and `x` for a core node that is down.
    fn drain_in(state: &str, nodes: &str, voters: &[u64], node: u64) -> Option<(Option<u32>, Option<u32>)> {
        let node_of = |(kind, node): (char, u64)| {
            let port = if kind == 'p' { "2404" } else { "" };
            v1::PlacedNode { node, alive: kind != 'x', port: port.into(), ..Default::default() }
        };
        let now = Placement::from(v1::PlacementResponse {
            state: state.into(),
            voters: if state == "none" { 0 } else { 3 },
            nodes: nodes.chars().zip(1..).map(node_of).collect(),
            groups: vec![v1::PlacedGroup { voters: voters.to_vec(), ..Default::default() }],
            ..Default::default()
        });
        route(&now, node).ok().map(|route| (route.placed_voters, route.fewer_voters))
    }

    #[test]
    fn a_drain_keeps_as_many_voters_as_it_can() {
        assert_eq!(drain_in("reached", "cccp", &[1, 2, 3], 4), Some((None, None)), "a learner is removed directly");
        assert_eq!(drain_in("reached", "ccxc", &[1, 2, 3], 3), Some((Some(3), None)), "a learner takes over");
        assert_eq!(drain_in("none", "cccccc", &[1, 2, 3, 4, 5], 1), Some((Some(5), None)));
        assert_eq!(
            drain_in("reached", "ccxp", &[1, 2, 3], 3),
            Some((None, Some(2))),
            "a port's node does not take over"
        );
        assert_eq!(drain_in("none", "cc", &[1], 1), Some((Some(1), None)), "the only voter hands over");
        assert_eq!(drain_in("under-way", "ccx", &[1, 2], 3), Some((Some(1), Some(1))), "node 3 died while joining");
    }

    #[test]
    fn a_drain_that_would_stop_the_cluster_is_refused() {
        assert_eq!(drain_in("none", "cp", &[1], 1), None);
        assert_eq!(drain_in("reached", "ccx", &[1, 2, 3], 2), None);
    }
}
