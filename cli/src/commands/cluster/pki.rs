//! `pki`: a small certificate authority for playgrounds and sites without one of their own.

use std::path::{Path, PathBuf};

use cli_base::error::CliError;
use cli_base::system::{SystemClock, SystemEntropy};
use model::base::ids::{AgencyId, ClusterId, NodeId, PortId, UserId};
use model::base::time::{Clock, Entropy};
use model::crypto::certificate::Bearer;
use serde::Serialize;

use crate::context::Globals;
use crate::pki::{Authority, Issued, Order};

pub const HELP: &str = "\
Anyone with DIR/ca.key can issue certificates: keep the directory off the nodes. If you use your own CA instead, its
certificates must carry these names:
  portcullis://cluster/CLUSTER-ID/node/1          among the alternative names of node 1, with its hosts
  portcullis://cluster/CLUSTER-ID/user/NAME       of a user
  portcullis://cluster/CLUSTER-ID/service/A/S     of system S of agency A
  portcullis://cluster/CLUSTER-ID/terminal/A/P    of a machine at station P of agency A, for log-on by password
  portcullis://cluster/CLUSTER-ID/portal/NAME     of a web portal; it grants no access by itself

Examples:
  portcullis key pki init ./pki
  portcullis key pki issue ./pki node --id 1 --host node-1.example --host 10.0.0.1
  portcullis key pki issue ./pki user officer-7
  portcullis-node --tls-certificate pki/node-1.pem --tls-key pki/node-1.key --tls-ca pki/ca.pem --tls-crl pki/revoked.pem ...
  portcullis key pki revoke ./pki user/officer-7      nodes that are given the new revoked.pem close the user's connections in seconds";

/// The commands of the authority.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Create a certificate authority (CA) for one cluster.
    Init {
        dir: PathBuf,
        /// The cluster's id, 32 hexadecimal digits [default: a new one].
        #[arg(long)]
        cluster: Option<ClusterId>,
    },
    /// Issue a certificate with its key.
    Issue {
        dir: PathBuf,
        #[command(subcommand)]
        to: To,
    },
    /// Reissue a certificate with the same names; the old one stays valid until it expires.
    Rotate {
        dir: PathBuf,
        #[command(subcommand)]
        to: To,
    },
    /// Revoke a certificate by serial number or name (user/officer-7) and update the revocation list.
    Revoke { dir: PathBuf, what: String },
    /// List issued certificates.
    List { dir: PathBuf },
}

/// The subject of a certificate.
#[derive(Debug, clap::Subcommand)]
pub enum To {
    /// A node certificate, for server and client use.
    Node {
        /// Node ID.
        #[arg(long)]
        id: u64,
        /// Host name or address of the node (repeatable).
        #[arg(long)]
        host: Vec<String>,
        #[arg(long, default_value_t = 30)]
        days: u64,
    },
    /// A user certificate, by account ID.
    User {
        name: String,
        #[arg(long, default_value_t = 365)]
        days: u64,
    },
    /// A machine at a station of an agency, where people without a certificate log on by password and code.
    Terminal {
        agency: String,
        station: String,
        #[arg(long, default_value_t = 90)]
        days: u64,
    },
    /// A system of an agency, under an agreement of its own.
    Service {
        agency: String,
        system: String,
        #[arg(long, default_value_t = 90)]
        days: u64,
    },
    /// A web portal, which forwards the requests of its users. Instances that share sessions need the same name.
    Portal {
        name: String,
        #[arg(long, default_value_t = 90)]
        days: u64,
    },
}

impl To {
    fn order(self) -> Result<Order, CliError> {
        let check_file_name = |code: &str| match code.contains(['/', '\\']) || code.starts_with('.') {
            true => Err(CliError::Usage(format!("`{code}` cannot be the name of a file"))),
            false => Ok(()),
        };
        Ok(match self {
            Self::Node { id, host, days } => Order { bearer: Bearer::Node(NodeId(id)), hosts: host, days },
            Self::User { name, days } => {
                check_file_name(&name)?;
                Order { bearer: Bearer::User(UserId::new(&name)?), hosts: Vec::new(), days }
            }
            Self::Portal { name, days } => {
                check_file_name(&name)?;
                Order { bearer: Bearer::Portal(UserId::new(&name)?), hosts: Vec::new(), days }
            }
            Self::Terminal { agency, station, days } => {
                check_file_name(&agency)?;
                check_file_name(&station)?;
                let bearer = Bearer::Terminal(AgencyId::new(&agency)?, PortId::new(&station)?);
                Order { bearer, hosts: Vec::new(), days }
            }
            Self::Service { agency, system, days } => {
                check_file_name(&agency)?;
                check_file_name(&system)?;
                let bearer = Bearer::Service(AgencyId::new(&agency)?, UserId::new(&system)?);
                Order { bearer, hosts: Vec::new(), days }
            }
        })
    }
}

#[derive(Serialize)]
struct CreatedAuthority {
    cluster_id: ClusterId,
    authority: PathBuf,
    revoked: PathBuf,
}

/// A certificate as it is printed.
#[derive(Serialize)]
struct Shown {
    serial: String,
    name: String,
    not_after: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    revoked: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    certificate: Option<PathBuf>,
    #[serde(skip_serializing_if = "Option::is_none")]
    key: Option<PathBuf>,
}

impl Shown {
    fn of(issued: &Issued) -> Self {
        Self {
            serial: issued.serial.clone(),
            name: issued.name.clone(),
            not_after: issued.not_after.rfc3339_seconds(),
            revoked: issued.revoked.map(|at| at.rfc3339_seconds()),
            certificate: None,
            key: None,
        }
    }

    fn line(&self) -> String {
        let state = self.revoked.as_ref().map_or(format!("until {}", self.not_after), |at| format!("revoked {at}"));
        format!("{}  {state}  {}", self.serial, self.name)
    }
}

/// Runs the subcommand.
pub fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    let now = SystemClock.now();
    let entropy = SystemEntropy::open().map_err(|error| CliError::io("randomness", error))?;
    match command {
        Command::Init { dir, cluster } => {
            let cluster = cluster.unwrap_or_else(|| ClusterId(entropy.sixteen()));
            let authority = Authority::create(&dir, cluster, now)?;
            let created =
                CreatedAuthority { cluster_id: cluster, authority: authority.certificate(), revoked: authority.list() };
            globals
                .output
                .show(&created, |created| format!("authority of cluster {} in {}", created.cluster_id, dir.display()))
        }
        Command::Issue { dir, to } => {
            let (mut authority, order) = (Authority::open(&dir)?, to.order()?);
            let issued = authority.issue(&order, now, &entropy)?;
            show(globals, &authority, &order.bearer, &issued)
        }
        Command::Rotate { dir, to } => {
            let (mut authority, order) = (Authority::open(&dir)?, to.order()?);
            if !order.hosts.is_empty() {
                return Err(CliError::flag("--host", "cannot be changed; revoke the certificate and issue a new one"));
            }
            let issued = authority.rotate(order.bearer.clone(), order.days, now, &entropy)?;
            show(globals, &authority, &order.bearer, &issued)
        }
        Command::Revoke { dir, what } => {
            let revoked = Authority::open(&dir)?.revoke(&what, now)?;
            all(globals, &revoked)
        }
        Command::List { dir } => all(globals, &read(&dir)?),
    }
}

fn read(dir: &Path) -> Result<Vec<Issued>, CliError> {
    Ok(Authority::open(dir)?.ledger().issued.clone())
}

fn show(globals: &Globals, authority: &Authority, bearer: &Bearer, issued: &Issued) -> Result<(), CliError> {
    let pair = authority.pair(bearer);
    let shown = Shown { certificate: Some(pair.certificate), key: Some(pair.key), ..Shown::of(issued) };
    globals.output.show(&shown, |shown| {
        let file = shown.certificate.as_deref().unwrap_or(Path::new("")).display().to_string();
        format!("{}\n{file} and its key", shown.line())
    })
}

fn all(globals: &Globals, issued: &[Issued]) -> Result<(), CliError> {
    let shown: Vec<Shown> = issued.iter().map(Shown::of).collect();
    globals.output.show(&shown, |all| all.iter().map(|one| one.line() + "\n").collect())
}
