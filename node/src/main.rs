//! portcullis-node: reads the command line, starts the node, waits for a signal.

use std::io::{Read, Write};
use std::num::NonZeroU64;
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use channel::{Files, Secured, Settings, root_key};
use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{Args, CommandFactory, FromArgMatches};
use model::base::ids::PortId;
use portcullis_node::audit::archive::are_one_place;
use portcullis_node::config::{Arguments, Config};
use portcullis_node::env::{Env, Network, SystemClock, Tcp};
use portcullis_node::gauges::{SystemGauges, storage_memory_mib};
use portcullis_node::journal::Journal;
use portcullis_node::metrics::Metrics;
use portcullis_node::traces::Traces;
use portcullis_node::{MachineClock, Node, NodeError, Options, backup, reset};
use raft::clock::{CredentialClock, GuardedClock};
use rustix::mm::{MlockAllFlags, mlockall};
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use tokio::signal::unix::{SignalKind, signal};
use tracing_subscriber::filter::{EnvFilter, LevelFilter, Targets};
use tracing_subscriber::prelude::*;

#[global_allocator]
static ALLOCATOR: tikv_jemallocator::Jemalloc = tikv_jemallocator::Jemalloc;

/// How many nodes share this machine. It is an environment variable, not a flag, because a playground also starts older
/// releases, which would refuse an unknown flag.
const NODES_ON_MACHINE: &str = "PORTCULLIS_NODES_ON_MACHINE";

/// The interval between checks of certificates and revocation lists.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// Keeps keys and decrypted records off the disk: disables core dumps and, with `lock`, swapping.
fn protect_memory(lock: bool) -> Result<(), String> {
    // Limit core dumps to one byte, not zero: with zero the kernel still pipes a dump to a collector.
    let core_limit = getrlimit(Resource::Core).maximum.map_or(1, |hard_limit| hard_limit.min(1));
    let size = Rlimit { current: Some(core_limit), maximum: Some(core_limit) };
    setrlimit(Resource::Core, size).map_err(|error| format!("cannot disable core dumps: {error}"))?;
    if !lock {
        return Ok(());
    }
    // Lock pages on first use, since far more is reserved than used.
    let all = MlockAllFlags::CURRENT | MlockAllFlags::FUTURE | MlockAllFlags::ONFAULT;
    let hint = "the process must be allowed to lock all of its memory (LimitMEMLOCK=infinity)";
    mlockall(all).map_err(|error| format!("--lock-memory: {error}; {hint}"))
}

/// The usual soft limit of 1,024 is for programs that use select(2); a node keeps all its database files open.
fn allow_all_descriptors() {
    let hard_limit = getrlimit(Resource::Nofile).maximum;
    // If the limit cannot be raised, the node monitors its usage against the existing one.
    let _ = setrlimit(Resource::Nofile, Rlimit { current: hard_limit, maximum: hard_limit });
}

/// Starts logging, with each line tagged by its call, and returns the journal that receives the lines.
fn start_logging(traces: Option<&Traces>) -> Journal {
    // Filters may name the services of all crates, and the modules of the core, as `portcullis_node::MODULE`.
    let with_core = |text: String| {
        let crates = ["records", "cases", "partners", "accounts", "retention", "admin"];
        let services =
            crates.map(|name| text.replace("portcullis_node::services=", &format!("portcullis_node_{name}=")));
        format!("{text},{},{}", text.replace("portcullis_node::", "portcullis_node_core::"), services.join(","))
    };
    let filter = std::env::var("PORTCULLIS_LOG").ok().and_then(|text| EnvFilter::try_new(with_core(text)).ok());
    let filter = filter.unwrap_or_else(|| EnvFilter::new("info,openraft=error,tantivy=warn"));
    let lines = tracing_subscriber::fmt::layer().json().with_current_span(false).with_writer(std::io::stderr);
    let (journal, ours) = (Journal::default(), Targets::new().with_target("portcullis", LevelFilter::INFO));
    tracing_subscriber::registry()
        .with(lines.with_filter(filter))
        .with(journal.listener(Arc::new(SystemClock)).with_filter(ours))
        .with(Traces::listener(traces))
        .init();
    journal
}

// The flags that `Arguments` cannot hold, since its fields are a released interface. Not a doc comment, which clap would
// print as the description of the program.
#[derive(Args)]
struct Flags {
    /// Place for closed audit years, the same for all nodes: an existing shared directory, or s3://BUCKET/PREFIX
    #[arg(long, env = "PORTCULLIS_ARCHIVE", hide_env_values = true, value_name = "PLACE")]
    archive: Option<String>,
    /// Restore this node from a signed plan before it starts, unless that was done; see `portcullis-node restore --help`
    #[arg(long, value_name = "PLAN", requires = "restore_from")]
    restore: Option<PathBuf>,
    /// With --restore: the backups, as for --from of `restore plan` (repeatable)
    #[arg(long, value_name = "DIR", requires = "restore")]
    restore_from: Vec<PathBuf>,
    /// Second place for closed audit years, independent of --archive; without it they stay on the replicas
    #[arg(long, env = "PORTCULLIS_ARCHIVE_COPY", hide_env_values = true, value_name = "PLACE", requires = "archive")]
    archive_copy: Option<String>,
    /// Rebuild a node's replicas on other nodes once it has been unreachable for this long; use the same on all nodes
    #[arg(long, env = "PORTCULLIS_REPAIR_AFTER_SECONDS", hide_env_values = true, value_name = "SECONDS")]
    #[arg(default_value_t = Options::default().repair_after.as_secs())]
    #[arg(value_parser = clap::value_parser!(u64).range(3..=604_800))]
    repair_after_seconds: u64,
    /// Split a group of records that is larger than this, in MiB; use the same on all nodes
    #[arg(long, env = "PORTCULLIS_SPLIT_ABOVE_MIB", hide_env_values = true, value_name = "MIB")]
    #[arg(default_value_t = Options::default().split_above >> 20)]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=16_777_216))]
    split_above_mib: u64,
    /// Keep at most this much of each group's changes on disk for ports that were away, in MiB; --island-hours limits their age
    #[arg(long, env = "PORTCULLIS_JOURNAL_MIB", hide_env_values = true, value_name = "MIB")]
    #[arg(default_value_t = Options::default().journal_bytes >> 20)]
    #[arg(value_parser = clap::value_parser!(u64).range(1..=1_048_576))]
    journal_mib: u64,
    /// Another port whose lanes use this node; in a sharded cluster, the node keeps that port's sessions ready for an outage (repeatable)
    #[arg(long, value_name = "CODE", value_delimiter = ',')]
    #[arg(value_parser = |code: &str| PortId::new(code).map_err(|error| error.reason))]
    serves_port: Vec<PortId>,
}

impl Flags {
    /// The options that the flags give, or why a flag is refused.
    fn options(&self) -> Result<Options, String> {
        let mut options = Options::default();
        let archive = self.archive.as_deref().map(backup::open).transpose();
        options.archive = archive.map_err(|error| format!("--archive is refused: {error}"))?;
        let copy = self.archive_copy.as_deref().map(backup::open).transpose();
        options.archive_copy = copy.map_err(|error| format!("--archive-copy is refused: {error}"))?;
        if let (Some(first), Some(second)) = (&options.archive, &options.archive_copy)
            && are_one_place(&**first, &**second)
        {
            return Err("--archive-copy is refused: it is the same place as --archive".into());
        }
        options.repair_after = Duration::from_secs(self.repair_after_seconds);
        options.split_above = self.split_above_mib << 20;
        options.journal_bytes = self.journal_mib << 20;
        options.served_ports.clone_from(&self.serves_port);
        Ok(options)
    }
}

/// The command line, with the defaults that depend on the machine.
fn parse_arguments() -> Result<(Arguments, Flags), clap::Error> {
    let matches = Flags::augment_args(Arguments::command()).try_get_matches()?;
    let mut arguments = Arguments::from_arg_matches(&matches)?;
    if matches.value_source("storage_memory") == Some(ValueSource::DefaultValue) {
        let nodes = std::env::var(NODES_ON_MACHINE).map_or(Ok(NonZeroU64::MIN), |nodes| nodes.parse());
        let invalid =
            |_| clap::Error::raw(ErrorKind::InvalidValue, format!("{NODES_ON_MACHINE} must be a number from 1\n"));
        arguments.storage_memory = storage_memory_mib(nodes.map_err(invalid)?);
    }
    Ok((arguments, Flags::from_arg_matches(&matches)?))
}

fn print_line(text: &str) -> ExitCode {
    writeln!(std::io::stdout(), "{text}").map_or(ExitCode::FAILURE, |()| ExitCode::SUCCESS)
}

fn main() -> ExitCode {
    allow_all_descriptors();
    if let Some(text) = portcullis_node::config::version_asked() {
        return print_line(&text);
    }
    let words: Vec<String> = std::env::args().collect();
    if words.get(1).is_some_and(|word| word == "metrics") {
        return Metrics::reference().map_or(ExitCode::FAILURE, |text| print_line(text.trim_end()));
    }
    if let Some(code) = portcullis_node::inspect::asked(&words).or_else(|| backup::command::asked(&words)) {
        return ExitCode::from(code);
    }
    let (arguments, flags) = parse_arguments().unwrap_or_else(|error| error.exit());
    let runtime = match tokio::runtime::Builder::new_multi_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => {
            start_logging(None);
            tracing::error!(%error, "no runtime");
            return ExitCode::FAILURE;
        }
    };
    let share = f64::from(arguments.traces_per_mille) / 1_000.0;
    let traces =
        runtime.block_on(async { arguments.traces.as_ref().map(|to| Traces::to(to, share, arguments.node_id)) });
    let journal = start_logging(traces.as_ref().and_then(|traces| traces.as_ref().ok()));
    // For black-box tests. Only a build that includes the simulation has injected bugs.
    if let Some(bug) = model::base::known_bugs::inject_if_able(|| std::env::var("PORTCULLIS_INJECT_BUG").ok()) {
        tracing::error!(bug, "this node runs with an injected bug");
    }
    if let Some(Err(error)) = &traces {
        tracing::error!(%error, "--traces is refused");
        return ExitCode::from(2);
    }
    if let Err(error) = protect_memory(arguments.lock_memory) {
        tracing::error!(error, "the node failed to start");
        return ExitCode::FAILURE;
    }
    let roots = runtime.block_on(root_key::read(&arguments.key_file, arguments.key_service.as_deref()));
    let config = match roots.map_err(|error| error.to_string()) {
        Ok(roots) => arguments.validate(roots).map_err(|error| error.to_string()),
        Err(error) => Err(error),
    };
    let config = match config {
        Ok(config) => config,
        Err(error) => {
            tracing::error!(error, "invalid configuration");
            return ExitCode::from(2);
        }
    };
    let vault = match arguments.backup_dir.as_deref().map(backup::open_path).transpose() {
        Ok(vault) => vault,
        Err(error) => {
            tracing::error!(%error, "--backup-dir is refused");
            return ExitCode::from(2);
        }
    };
    let options = match flags.options() {
        Ok(options) => options,
        Err(error) => {
            tracing::error!(error, "invalid configuration");
            return ExitCode::from(2);
        }
    };
    if let Some(plan) = &flags.restore {
        let (key_file, key_service) = (&arguments.key_file, arguments.key_service.as_deref());
        let (from, node_id, data_dir) = (&flags.restore_from, arguments.node_id, &arguments.data_dir);
        if let code @ 1.. = backup::command::before_start(plan, from, key_file, key_service, node_id, data_dir) {
            return ExitCode::from(code);
        }
    }
    match runtime.block_on(run(arguments, config, journal, vault, options)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            tracing::error!(%error, "the node stopped");
            ExitCode::from(error.exit_code())
        }
    }
}

async fn run(
    arguments: Arguments,
    mut config: Config,
    journal: Journal,
    vault: Option<Arc<dyn backup::Vault>>,
    mut options: Options,
) -> Result<(), NodeError> {
    let guard = Arc::new(GuardedClock::new(Arc::new(MachineClock::default())));
    options.clock = Some(guard.clone());
    let clock = Arc::new(CredentialClock(guard));
    let secure = |files| Secured::over(Arc::new(Tcp), Settings { files, look_every: CHECK_INTERVAL, clock });
    let secured =
        files(&arguments).map(secure).transpose().map_err(|error| NodeError::Channel(error.to_string()))?.map(Arc::new);
    config.names = secured.as_ref().map(|secured| secured.names()).unwrap_or_default();
    let network = secured.clone().map_or(Arc::new(Tcp) as Arc<dyn Network>, |secured| secured);
    let env = Env {
        journal,
        vault,
        gauges: Some(Arc::new(SystemGauges { data_dir: arguments.data_dir.clone(), secured })),
        open_network: Arc::new(channel::Web::trusting(&arguments.witness_ca)),
        ..Env::production((&arguments.data_dir, &arguments.spool_dir), arguments.storage_memory, network)?
    };
    let providers = arguments.oidc_providers.as_deref().map(channel::oidc::Providers::read).transpose();
    let providers = providers.map_err(|error| NodeError::Access(format!("--oidc-providers: {error}")))?;
    options.id_tokens = providers.map(|it| Arc::new(it) as _);
    reset::if_taken_out(&arguments.data_dir, &config, &env).await?;
    let storage = env.storage.clone();
    let mark = |error: &NodeError| reset::mark_if_damaged(&*storage, error);
    let node = Node::start_with(config, env, options).await.inspect_err(mark)?;
    tokio::select! {
        () = stop_signal(arguments.exit_with_stdin) => node.stop().await,
        error = node.failed() => {
            mark(&error);
            Err(error)
        }
        never = reset::keep_peers(node.groups(), &*storage) => match never {},
    }
}

/// The TLS files, if TLS is enabled.
fn files(arguments: &Arguments) -> Option<Files> {
    Some(Files {
        certificate: arguments.tls_certificate.clone()?,
        key: arguments.tls_key.clone()?,
        authorities: arguments.tls_ca.clone()?,
        revoked: arguments.tls_crl.clone(),
    })
}

async fn stop_signal(exit_with_stdin: bool) {
    let signalled = |kind| async move {
        match signal(kind) {
            Ok(mut signal) => drop(signal.recv().await),
            Err(_) => std::future::pending().await,
        }
    };
    let input_ended = async {
        if !exit_with_stdin {
            return std::future::pending().await;
        }
        let (ended, end) = tokio::sync::oneshot::channel();
        // A thread of its own: a blocking read must not keep the runtime from ending.
        std::thread::spawn(move || {
            let mut sink = [0; 64];
            while std::io::stdin().read(&mut sink).is_ok_and(|count| count > 0) {}
            let _ = ended.send(());
        });
        drop(end.await);
    };
    tokio::select! {
        () = signalled(SignalKind::terminate()) => {}
        () = signalled(SignalKind::interrupt()) => {}
        () = input_ended => {}
    }
}
