//! A run: directories, clusters and phases in their order.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use generator::{Config, Population};
use tempfile::TempDir;

use crate::args::{Args, Phase};
use crate::bounds::leads;
use crate::clients::client;
use crate::cluster::{Cluster, Mode, NODES};
use crate::error::BenchError;
use crate::headroom::guarded;
use crate::machine::Header;
use crate::output::{Output, note};
use crate::phases::{
    chips, day, entry_rules, import, manifest, memory, names, national, purge, scale, self_test, targets, timing, users,
};
use crate::report::Report;
use crate::sample::Sample;
use crate::settle::{rest_after_writes, settle, until_indexed};
use crate::work::{Kind, Supply};
use crate::{load, tables};

/// Records groups of the measured cluster.
pub const RECORDS_GROUPS: u16 = 2;
/// The number of queries sent to the nodes in turn before their memory is measured.
const QUERIES_BEFORE_MEMORY: usize = 1_500;

/// What all phases need.
struct Run<'a> {
    args: &'a Args,
    output: Output,
    program: PathBuf,
    dir: PathBuf,
    population: Population,
    supply: Arc<Supply>,
    report: Report,
}

/// Measures what was asked for. Returns how many errors there were.
pub async fn run(args: &Args) -> Result<u64, BenchError> {
    let output = Output(args.output);
    let program = program(args)?;
    let (dir, _temporary) = directory(args)?;
    let config = Config { seed: args.seed, people: args.people as usize };
    let population = args.names.population()?;
    let supply = Arc::new(Supply::new(&config, &population));
    let node = program.with_file_name("portcullis-node");
    let nodes = if args.single_node && args.phase == [Phase::Names] { 1 } else { NODES };
    let header = Header::read(args, &dir, &node, nodes, RECORDS_GROUPS)?;
    output.text(&header.to_text())?;
    output.text(&format!("Names     {}", args.names.description()))?;
    let report = Report::new(header, args.names, supply.mix());
    let mut run = Run { args, output, program, dir, population, supply, report };
    if args.wants(Phase::Import) || args.wants(Phase::Memory) {
        run.ofac().await?;
    }
    let with_list = [Phase::Import, Phase::Memory, Phase::Local, Phase::Linearizable, Phase::Write];
    if with_list.into_iter().any(|phase| args.wants(phase)) {
        run.with_list(&config).await?;
    }
    if args.wants(Phase::Timing) {
        run.timing(&config).await?;
    }
    if args.wants(Phase::Chips) {
        run.chips(&config).await?;
    }
    if args.wants(Phase::EntryRules) {
        run.entry_rules(&config).await?;
    }
    if args.wants(Phase::SelfTest) {
        run.self_test(&config).await?;
    }
    if args.wants(Phase::Manifest) || args.wants(Phase::Vessel) {
        run.manifest(&config).await?;
    }
    if args.wants(Phase::Purge) {
        run.purge().await?;
    }
    if args.wants(Phase::Names) {
        run.names().await?;
    }
    if args.wants(Phase::Day) {
        run.day().await?;
    }
    if args.wants(Phase::Targets) {
        run.targets().await?;
    }
    if args.wants(Phase::Users) {
        run.users(&config).await?;
    }
    if args.wants(Phase::Scale) {
        run.scale().await?;
    }
    if args.wants(Phase::National) {
        run.national().await?;
    }
    output.document(&run.report)?;
    Ok(run.report.errors())
}

impl Run<'_> {
    async fn cluster(&self, name: &str) -> Result<Cluster, BenchError> {
        note(format!("starting a cluster of {NODES} nodes with {RECORDS_GROUPS} records groups"));
        Cluster::start(&self.program, &self.dir.join(name), RECORDS_GROUPS, Mode::Playground).await
    }

    /// Where prepared clusters live.
    fn clusters_dir(&self) -> &Path {
        self.args.keep.as_deref().unwrap_or(&self.dir)
    }

    /// The generated list, made when it is first asked for.
    fn list(&self, config: &Config) -> Result<PathBuf, BenchError> {
        let lists = self.dir.join("lists");
        let list = lists.join("list.csv");
        if !list.is_file() {
            std::fs::create_dir_all(&lists).map_err(|error| BenchError::path(&lists, error))?;
            self.population.write_list(&list, config.seed, 0..config.people)?;
        }
        Ok(list)
    }

    /// Measures the import of the real OFAC list, on a cluster of its own.
    async fn ofac(&mut self) -> Result<(), BenchError> {
        let Some(list) = &self.args.ofac else { return Ok(()) };
        let cluster = self.cluster("ofac").await?;
        self.lists(&cluster, "OFAC SDN", "ofac-sdn", list).await
    }

    /// Imports a list, and measures the time and the nodes' memory afterwards.
    async fn lists(&mut self, cluster: &Cluster, name: &str, format: &str, list: &Path) -> Result<(), BenchError> {
        let twice = ["first time", "second time"];
        let times = if self.args.wants(Phase::Import) { &twice[..] } else { &twice[..1] };
        note(format!("importing {name}"));
        let imports = import::times(cluster, name, format, list, times).await?;
        self.output.text(&import::to_text(&imports))?;
        self.report.import.extend(imports);
        settle(cluster).await?;
        if self.args.wants(Phase::Memory) {
            // A node that has answered queries uses more memory than one that has only imported.
            note(format!("sending {QUERIES_BEFORE_MEMORY} queries"));
            for number in 0..QUERIES_BEFORE_MEMORY {
                let client = client(cluster, number)?;
                let answer = self.supply.operation(Kind::Local, number, 0).run(&client).await;
                answer.map_err(|(code, text)| BenchError::Cluster(format!("{code}: {text}")))?;
            }
            let memory = memory::of(cluster, name)?;
            self.output.text(&memory::to_text(&memory))?;
            self.report.memory.extend(memory);
        }
        Ok(())
    }

    /// The synthetic list, and load on it. Writes are measured last, because they make the list longer.
    async fn with_list(&mut self, config: &Config) -> Result<(), BenchError> {
        let cluster = self.cluster("main").await?;
        let list = self.list(config)?;
        let name = format!("list of {}", config.people);
        self.lists(&cluster, &name, "csv", &list).await?;
        let cluster_sample = Sample::of(&cluster).await?;
        for (node, sample) in cluster.nodes().iter().zip(&cluster_sample.nodes) {
            note(format!("node {} leads {}", node.id, leads(sample).join(", ")));
        }
        let kinds =
            [(Phase::Local, Kind::Local), (Phase::Linearizable, Kind::Linearizable), (Phase::Write, Kind::Write)];
        for (phase, kind) in kinds {
            if self.args.wants(phase) {
                self.load(&cluster, kind).await?;
            }
        }
        Ok(())
    }

    async fn load(&mut self, cluster: &Cluster, kind: Kind) -> Result<(), BenchError> {
        let mut loads = Vec::new();
        for clients in &self.args.clients {
            settle(cluster).await?;
            note(format!("{}: {clients} clients", kind.title()));
            loads.push(load::measure(cluster, &self.supply, kind, *clients, self.args).await?);
        }
        self.output.text(&tables::to_text(&loads))?;
        self.report.load.extend(loads);
        Ok(())
    }

    async fn day(&mut self) -> Result<(), BenchError> {
        note("starting a cluster that keeps backups, and a port");
        let mut cluster = Cluster::start(&self.program, &self.dir.join("day"), RECORDS_GROUPS, Mode::BackedUp).await?;
        let measured = day::measure(&mut cluster, &self.dir.join("border"), &self.supply, self.args).await?;
        self.output.text(&day::to_text(&measured))?;
        self.report.day = Some(measured);
        Ok(())
    }

    async fn targets(&mut self) -> Result<(), BenchError> {
        let (args, clusters) = (self.args, self.clusters_dir());
        let work = targets::measure(&self.program, &self.dir, clusters, &self.population, &self.supply, args);
        let measured = Box::pin(work).await?;
        self.output.text(&targets::to_text(&measured))?;
        self.report.targets = Some(measured);
        Ok(())
    }

    async fn national(&mut self) -> Result<(), BenchError> {
        let (args, clusters) = (self.args, self.clusters_dir());
        let work = national::measure(&self.program, clusters, &self.population, &self.supply, args);
        let measured = guarded(clusters, args.reserve_gb, work).await?;
        self.output.text(&national::to_text(&measured))?;
        self.report.national = Some(measured);
        Ok(())
    }

    async fn scale(&mut self) -> Result<(), BenchError> {
        let measured = scale::measure(&self.program, &self.dir, &self.supply, self.args).await;
        self.output.text(&measured.to_text())?;
        self.report.scale = Some(measured);
        Ok(())
    }

    async fn users(&mut self, config: &Config) -> Result<(), BenchError> {
        let cluster = self.cluster("users").await?;
        import::import(&cluster, "csv", &self.list(config)?).await?;
        let measured = users::measure(cluster, &self.dir.join("users-files"), &self.supply, self.args).await?;
        self.output.text(&users::to_text(&measured))?;
        self.report.users = Some(measured);
        Ok(())
    }

    async fn manifest(&mut self, config: &Config) -> Result<(), BenchError> {
        let cluster = self.cluster("manifests").await?;
        import::import(&cluster, "csv", &self.list(config)?).await?;
        settle(&cluster).await?;
        let people = manifest::People::new(config, &self.population, self.supply.travellers());
        let is_vessel_only = !self.args.wants(Phase::Manifest);
        self.report.manifest = manifest::measure(&cluster, &people, is_vessel_only).await?;
        self.output.text(&manifest::to_text(&self.report.manifest))
    }

    async fn purge(&mut self) -> Result<(), BenchError> {
        let cluster = self.cluster("purged").await?;
        self.report.purge = purge::measure(&cluster, &self.dir, self.args).await?;
        self.output.text(&purge::to_text(&self.report.purge))
    }

    async fn names(&mut self) -> Result<(), BenchError> {
        let (nodes, dir) = (if self.args.single_node { 1 } else { NODES }, self.dir.join("names"));
        note(format!("starting a cluster with {RECORDS_GROUPS} records groups; nodes: {nodes}"));
        let cluster = Cluster::start_sized(&self.program, &dir, nodes, RECORDS_GROUPS, Mode::Playground).await?;
        let measured = names::measure(&cluster, &self.dir, &self.population, self.args).await?;
        self.output.text(&names::to_text(&measured))?;
        self.report.name_search = Some(measured);
        Ok(())
    }

    async fn timing(&mut self, config: &Config) -> Result<(), BenchError> {
        let list = self.list(config)?;
        let measured = timing::measure(&self.program, &self.dir, &list, &self.supply, self.args).await?;
        self.output.text(&timing::to_text(&measured))?;
        self.report.timing = Some(measured);
        Ok(())
    }

    async fn chips(&mut self, config: &Config) -> Result<(), BenchError> {
        let cluster = self.cluster("chips").await?;
        import::import(&cluster, "csv", &self.list(config)?).await?;
        self.report.chips = chips::measure(&cluster, &self.dir.join("passports"), self.args).await?;
        self.output.text(&chips::to_text(&self.report.chips))
    }

    async fn entry_rules(&mut self, config: &Config) -> Result<(), BenchError> {
        let cluster = self.cluster("entry-rules").await?;
        import::import(&cluster, "csv", &self.list(config)?).await?;
        let measured = entry_rules::measure(&cluster, &self.dir, &self.population, self.args).await?;
        self.output.text(&entry_rules::to_text(self.report.entry_rules.insert(measured)))
    }

    async fn self_test(&mut self, config: &Config) -> Result<(), BenchError> {
        let cluster = self.cluster("self-test").await?;
        import::import(&cluster, "csv", &self.list(config)?).await?;
        until_indexed(&cluster, self.args.people).await?;
        rest_after_writes(&cluster).await?;
        // Restart, or the self-test would divide its time between the imported changes and the background pass.
        drop(cluster);
        let cluster = Cluster::resume(&self.program, &self.dir.join("self-test"), Mode::Playground).await?;
        let measured = self_test::measure(&cluster, &self.supply, self.args).await?;
        self.output.text(&self_test::to_text(self.report.self_test.insert(measured)))
    }
}

/// The directory of this program.
fn program_dir() -> Result<PathBuf, BenchError> {
    let executable =
        std::env::current_exe().map_err(|source| BenchError::Io { place: "this executable".into(), source })?;
    Ok(executable.parent().map(Path::to_path_buf).unwrap_or_default())
}

/// The path of the `portcullis` program to measure.
fn program(args: &Args) -> Result<PathBuf, BenchError> {
    let program = match &args.portcullis {
        Some(program) => program.clone(),
        None => program_dir()?.join("portcullis"),
    };
    if program.is_file() {
        return Ok(program);
    }
    let text = format!("{}: is missing; build it: cargo build --release --bins", program.display());
    Err(BenchError::Cluster(text))
}

/// The directory for clusters, and the guard that removes it if it is temporary.
fn directory(args: &Args) -> Result<(PathBuf, Option<TempDir>), BenchError> {
    if let Some(dir) = &args.data_dir {
        std::fs::create_dir_all(dir).map_err(|error| BenchError::path(dir, error))?;
        return Ok((dir.clone(), None));
    }
    // Avoid TMPDIR, which may be in memory. The program's own directory is on the disk that it was built on.
    let parent = args.keep.clone().map_or_else(program_dir, Ok)?;
    std::fs::create_dir_all(&parent).map_err(|error| BenchError::path(&parent, error))?;
    let made = tempfile::Builder::new().prefix("bench-").tempdir_in(&parent);
    let made = made.map_err(|error| BenchError::path(&parent, error))?;
    Ok((made.path().to_path_buf(), Some(made)))
}
