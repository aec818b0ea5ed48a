//! `cluster`: state, members, leadership, snapshots.

pub(crate) mod authority;
pub mod backup;
pub mod founding;
pub mod island;
pub(crate) mod join;
pub(crate) mod node;
pub mod pki;
pub mod placement;
pub mod rebalance;
pub(crate) mod recover;
pub(crate) mod repair;
pub(crate) mod restore;
pub mod root_key;
pub(crate) mod self_test;
pub mod slots;
pub(crate) mod status;
pub(crate) mod time;
pub mod upgrade;
pub mod watch;

use cli_base::error::CliError;
use client::v1;
use model::access::function::Function;
use model::base::ids::GroupId;
use serde::Serialize;

use crate::context::Globals;
use crate::view::cluster::{Membership, Status};
use crate::view::shares::Shares;

/// The commands about the cluster.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Show groups and nodes from one node's point of view.
    Status,
    /// List each group's voters and learners.
    Members,
    /// Show each node's replicas, its share of the groups and its stored bytes.
    Shares,
    /// Spread the groups so that each node holds only its share.
    Rebalance(rebalance::Args),
    /// Add a running node that was started with --join.
    #[command(
        after_help = "Example:\n  portcullis playground add-node 4\n  portcullis cluster add-node 4 127.0.0.1:20010"
    )]
    AddNode {
        /// Node ID; must be new to this cluster.
        node: u64,
        /// Its host:port for gRPC.
        address: String,
        /// Keep the node as a learner (non-voting replica).
        #[arg(long)]
        learner: bool,
    },
    /// Bring a damaged or removed node back under its old ID, and wait until it has caught up.
    ///
    /// A node that is down or damaged is first taken out of every group. At its next start it moves damaged data aside.
    /// The command is safe to interrupt and repeat.
    Readmit {
        /// Node ID.
        node: u64,
    },
    /// Remove a node from the cluster.
    RemoveNode {
        /// Node ID.
        node: u64,
    },
    /// Transfer a group's leadership to another node.
    #[command(after_help = "Example:\n  portcullis cluster transfer-leader records-0 --to 2")]
    TransferLeader {
        /// directory, records-N or audit-N.
        group: GroupId,
        /// New leader; must be a voter in the group.
        #[arg(long, value_name = "NODE")]
        to: u64,
    },
    /// Take a snapshot now and purge the log up to it.
    Snapshot {
        /// Only this group [default: all replicas on the contacted node].
        #[arg(long)]
        group: Option<GroupId>,
    },
    /// List data encryption keys with their purpose, start date and wrapping root key.
    Keys,
    /// Rotate data encryption keys, for example after a compromise, and re-encrypt in the background.
    #[command(after_help = ROTATE_HELP)]
    RotateKeys {
        /// Only this dataset, or `audit` [default: all].
        #[arg(long)]
        set: Option<String>,
    },
    /// Activate a new root key; every node must have been started with it.
    #[command(after_help = ROOT_HELP)]
    RotateRoot {
        /// Key number, as printed by `key root-key replace`.
        key: u32,
    },
}

const ROTATE_HELP: &str =
    "Each month gets new keys automatically. After a manual rotation, group leaders re-encrypt existing data;
portcullis_reseal_pending is 1 until they finish. Audit events keep their keys because the log commits to their
ciphertext.

Example:
  portcullis cluster rotate-keys --set tecs
  portcullis cluster keys";

const ROOT_HELP: &str =
    "New data uses the new root key. Group leaders re-encrypt existing data keys, accounts, passwords and disclosure
cases. Start nodes with a file containing both keys until `cluster keys` shows no groups remaining. Search tokens,
the password pepper and the audit signing key do not change.

Example:
  portcullis key root-key replace cluster.key --out both.key
  portcullis cluster rotate-root 2
  portcullis cluster keys
  portcullis key root-key forget both.key --out newer.key";

#[derive(Serialize)]
struct Keys {
    keys: Vec<v1::DataKey>,
    roots: Roots,
}

/// The status of the root keys.
#[derive(Serialize)]
struct Roots {
    in_force: u32,
    /// Absent if the first key is still in force.
    #[serde(skip_serializing_if = "String::is_empty")]
    since: String,
    oldest: u32,
    left: Vec<String>,
    nodes: Vec<v1::NodeRootKeys>,
}

impl From<v1::KeysResponse> for Keys {
    fn from(message: v1::KeysResponse) -> Self {
        let v1::RootKeys { in_force, since, oldest, left, nodes } = message.roots.unwrap_or_default();
        Self { keys: message.keys, roots: Roots { in_force, since, oldest, left, nodes } }
    }
}

impl Roots {
    fn to_text(&self) -> String {
        let Self { in_force, since, oldest, left, nodes } = self;
        let since = if since.is_empty() { "the beginning" } else { since.as_str() };
        let mut lines = vec![format!("root key {in_force} is in force since {since}")];
        if oldest < in_force {
            lines.push(format!("root keys from {oldest} on are still needed by {}", left.join(", ")));
        } else if *in_force > 1 {
            lines.push("no data uses an earlier root key: nodes can start without those keys".to_string());
        }
        let node = |v1::NodeRootKeys { node, keys }: &v1::NodeRootKeys| {
            let keys: Vec<String> = keys.iter().map(ToString::to_string).collect();
            format!("node {node} has root key {}", keys.join(" and "))
        };
        lines.extend(nodes.iter().map(node));
        lines.join("\n")
    }
}

impl Keys {
    fn data_keys_text(&self) -> String {
        let line = |v1::DataKey { id, set, expires, made_at, replaced, root }: &v1::DataKey| {
            let replaced = if *replaced { ", replaced" } else { "" };
            let root =
                if *root < self.roots.in_force { format!(", under root key {root} still") } else { String::new() };
            format!("key {id} of {set}, for what expires in {expires}, made {made_at}{replaced}{root}")
        };
        self.keys.iter().map(line).collect::<Vec<_>>().join("\n")
    }

    fn to_text(&self) -> String {
        [self.data_keys_text(), self.roots.to_text()].join("\n").trim_start().to_string()
    }
}

/// The status, with the shares if some node lacks a group.
#[derive(Serialize)]
struct Overview {
    #[serde(flatten)]
    status: Status,
    #[serde(skip_serializing_if = "Option::is_none")]
    shares: Option<Shares>,
}

impl Overview {
    async fn of(client: &client::Client) -> Result<Self, CliError> {
        let (status, mut shares) = (Status::from(client.status().await?), None);
        if status.groups.iter().any(|it| it.voters.len() + it.learners.len() < status.nodes.len()) {
            match client.shares().await {
                Ok(response) => shares = Some(response.into()),
                Err(error) => cli_base::output::note(format!("the nodes' shares are unavailable: {error}")),
            }
        }
        Ok(Self { status, shares })
    }

    fn to_text(&self) -> String {
        format!("{}\n{}", self.status.to_text(), self.shares.as_ref().map(Shares::to_text).unwrap_or_default())
    }
}

#[derive(Serialize)]
struct Leader {
    group: String,
    leader: u64,
}

impl Command {
    /// The function that the command requires.
    fn function(&self) -> Function {
        match self {
            Self::Status | Self::Shares | Self::Members | Self::Keys => Function::ClusterStatus,
            _ => Function::ClusterAdministration,
        }
    }
}

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    let context = globals.acting_for(command.function())?;
    let client = context.client(globals.context_path()?)?;
    let output = globals.output;
    match command {
        Command::Status => output.show(&Overview::of(&client).await?, Overview::to_text),
        Command::Shares => output.show(&Shares::from(client.shares().await?), Shares::to_text),
        Command::Rebalance(args) => rebalance::run(globals, &client, context, args).await,
        Command::Members => output.show(&Membership::from(Status::from(client.status().await?)), Membership::to_text),
        Command::AddNode { node, address, learner } => {
            let message = v1::AddNodeRequest { node, address, learner };
            output.show(&Membership::from(client.add_node(message).await?), Membership::to_text)
        }
        Command::Readmit { node } => loop {
            let waiting_for = client.readmit_node(v1::ReadmitNodeRequest { node }).await?.waiting_for;
            if waiting_for.is_empty() {
                break output.show(&serde_json::json!({ "node": node }), |_| format!("node {node} is a member again"));
            }
            cli_base::output::note(format!("waiting for {waiting_for}"));
        },
        Command::RemoveNode { node } => {
            let message = v1::RemoveNodeRequest { node };
            output.show(&Membership::from(client.remove_node(message).await?), Membership::to_text)
        }
        Command::TransferLeader { group, to } => {
            let group = group.to_string();
            let message = v1::TransferLeaderRequest { group: group.clone(), to };
            let leader = Leader { group, leader: client.transfer_leader(message).await?.leader };
            output.show(&leader, |leader| format!("{} is led by node {}", leader.group, leader.leader))
        }
        Command::Keys => output.show(&Keys::from(client.list_keys().await?), Keys::to_text),
        Command::RotateKeys { set } => {
            let message = v1::RotateKeysRequest { set: set.unwrap_or_default() };
            output.show(&Keys::from(client.rotate_keys(message).await?), Keys::data_keys_text)
        }
        Command::RotateRoot { key } => {
            let message = v1::RotateRootRequest { to: key };
            output.show(&Keys::from(client.rotate_root(message).await?), Keys::to_text)
        }
        Command::Snapshot { group } => {
            let group = group.map(|group| group.to_string()).unwrap_or_default();
            output.show(&client.snapshot(v1::SnapshotRequest { group }).await?, |taken| {
                let lines = taken.snapshots.iter().map(|one| format!("{} up to {}", one.group, one.index));
                lines.collect::<Vec<_>>().join("\n")
            })
        }
    }
}
