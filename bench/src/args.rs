//! The benchmark's command-line flags.

use std::path::PathBuf;
use std::time::Duration;

use clap::builder::ArgPredicate;
use clap::{Parser, ValueEnum};
use generator::border::{Border, BorderConfig};
use serde::Serialize;

use crate::names::Names;
use crate::phases::national::NationalFlags;
use crate::phases::scale::ScaleFlags;
use crate::phases::targets::TargetFlags;
use crate::phases::timing::TimingFlags;
use crate::phases::users::UserFlags;

const HELP: &str = "\
Starts a cluster with `portcullis playground`, imports a synthetic list and measures. Each client is a closed loop over the
client library with connections of its own; clients begin at different nodes. Nothing here passes or fails by time: errors
are counted and printed, and exit code 1 says that there were some.

Build first: the cluster runs portcullis and portcullis-node of the same directory as this program.
  cargo build --release --bins

Examples:
  portcullis-bench --phase write --clients 1,8 --seconds 3  a quick look at writes
  portcullis-bench --ofac lists/ofac --output json > run.json
  portcullis-bench --data-dir /mnt/disk/run                 on another disk; the data stay there

A run on tmpfs measures no disk: the report names the file system of the data directory.";

/// What is measured. Phases run in this order, whatever the order of the flag.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Phase {
    /// The duration of a first and a second import through the command line; with --ofac, of that list too.
    Import,
    /// Resident memory of each node with the list.
    Memory,
    /// Screens with local freshness.
    Local,
    /// Screens with linearizable freshness.
    Linearizable,
    /// New lookouts, durable on a quorum when acknowledged.
    Write,
    /// Whether the latency of a screen, /match or an inspection tells hidden records from absent ones; exit code 1 if so.
    Timing,
    /// Inspections of each passport without and with its chip, in turn.
    Chips,
    /// Node CPU and peer queries per inspection, with the entry rules off and on in turn.
    EntryRules,
    /// The background self-test on the list: its speed and cost, and inspections beside it.
    SelfTest,
    /// PAXLST messages of 400 travellers and of one, and eNOAD notices of 6,000, against the list.
    Manifest,
    /// Only the eNOAD notices of the phase manifest.
    Vessel,
    /// A purge of --expired crossings among --kept others, beside inspections.
    Purge,
    /// Searches by name alone among --people crossings.
    Names,
    /// A day at the border with scheduled faults. Start it with `bench/run day`, which gives it its own network.
    Day,
    /// The performance targets, against --baseline.
    Targets,
    /// Sign-in of --accounts users, and the work of some of them at the usual rate limits.
    Users,
    /// The scaling targets, and the unit costs for sizing.
    Scale,
    /// 328 ports, 90,000 users and a national watch list at the peak rate.
    National,
}

/// The form of the report on stdout.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub enum Form {
    /// Tables, each as soon as it is known.
    #[default]
    Text,
    /// One document at the end.
    Json,
}

/// Measures a local cluster of three nodes.
#[derive(Debug, Parser)]
#[command(name = "portcullis-bench", version, after_help = HELP, args_override_self = true)]
pub struct Args {
    /// What to measure.
    #[arg(long, value_enum, value_delimiter = ',', value_name = "PHASES")]
    #[arg(default_value = "import,memory,local,linearizable,write")]
    pub phase: Vec<Phase>,
    /// Numbers of concurrent clients.
    #[arg(long, value_delimiter = ',', value_name = "N,N", default_value = "1,64,256")]
    #[arg(value_parser = clap::value_parser!(u16).range(1..=4096))]
    pub clients: Vec<u16>,
    /// Seconds of each measurement.
    #[arg(long, default_value_t = 10, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(1..=3600))]
    pub seconds: u64,
    /// Seconds before each measurement that do not count.
    #[arg(long, default_value_t = 2, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(0..=600))]
    pub warm_up: u64,
    /// Entries of the generated list. In the phase names it is the number of crossings, and defaults to a million.
    #[arg(long, default_value_t = 10_000, default_value_if("phase", "names", "1000000"), value_name = "N")]
    #[arg(value_parser = clap::value_parser!(u32).range(100..=5_000_000))]
    pub people: u32,
    /// Names on that list and of its travellers. Borders and single new lookouts always have generated names. With the
    /// phase names or --soak, the default is realistic.
    #[arg(long, value_enum, default_value_t, default_value_if("phase", "names", "realistic"))]
    #[arg(default_value_if("soak", ArgPredicate::IsPresent, "realistic"))]
    pub names: Names,
    /// Runs the phase names on one node, not three.
    #[arg(long)]
    pub single_node: bool,
    /// Persons at the border of the phases targets, users, scale and national; there is a lookout for every ten. With
    /// --soak the default is 200,000, so that nobody crosses twice in the hour.
    #[arg(long, default_value_t = 5_000, value_name = "N", value_parser = clap::value_parser!(u32).range(100..=5_000_000))]
    #[arg(default_value_if("soak", ArgPredicate::IsPresent, "200000"))]
    pub border: u32,
    /// Accounts of the phases users, targets and national.
    #[arg(long, default_value_t = 90_000, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    pub accounts: u32,
    /// Persons of the phase day, who cross on one day; there is a lookout for every ten.
    #[arg(long, default_value_t = 1_000_000, value_name = "N", value_parser = clap::value_parser!(u32).range(100..=5_000_000))]
    pub persons: u32,
    /// Crossings on record of each of them, a week apart.
    #[arg(long, default_value_t = 1, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=100))]
    pub crossings: u32,
    /// Expired crossings of the phase purge, and of --soak.
    #[arg(long, default_value_t = 100_000, value_name = "N", value_parser = clap::value_parser!(u32).range(100..=5_000_000))]
    pub expired: u32,
    /// Crossings of the phase purge that are within their retention period.
    #[arg(long, default_value_t = 900_000, value_name = "N", value_parser = clap::value_parser!(u32).range(..=50_000_000))]
    pub kept: u32,
    /// Inspections a second that run during the phases purge and self-test.
    #[arg(long, value_name = "N", default_value_t = 50, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    pub rate: u32,
    /// Minutes that the phase day takes for its 24 hours.
    #[arg(long, default_value_t = 12, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=600))]
    pub minutes: u64,
    /// Where the phase day draws its picture.
    #[arg(long, value_name = "FILE", default_value = "day.svg")]
    pub picture: PathBuf,
    /// The seed for the list, the travellers and new lookouts.
    #[arg(long, default_value_t = 1, value_name = "N")]
    pub seed: u64,
    /// For the phase scale: how many leaders are stopped.
    #[arg(long, default_value_t = 5, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1000))]
    pub failovers: u16,
    /// Directory of sdn.csv, alt.csv and add.csv, for the phases import, memory and targets.
    #[arg(long, value_name = "DIR")]
    pub ofac: Option<PathBuf>,
    /// For the phase chips: a folder for each passport, with sod.bin, dg*.bin and mrz.txt; generated ones if left out.
    #[arg(long, value_name = "DIR", requires = "trust")]
    pub chips: Option<PathBuf>,
    /// For the phase chips: the certificates and revocation lists for those passports.
    #[arg(long, value_name = "DIR", requires = "chips")]
    pub trust: Option<PathBuf>,
    /// Where the clusters live; a temporary directory beside this program, removed at the end, if left out.
    #[arg(long, value_name = "DIR")]
    pub data_dir: Option<PathBuf>,
    /// For targets and national: keep prepared clusters here, and start them again in later runs. Delete it after a change
    /// to the stored formats.
    #[arg(long, value_name = "DIR", conflicts_with = "data_dir")]
    pub keep: Option<PathBuf>,
    /// For targets and scale: the time after which a row (one measurement) fails and the next one starts. A row of
    /// targets gets this time for each build, plus 1 ms for each entry of its list, 2 ms for each crossing of a purge
    /// or 25 ms for each account.
    #[arg(long, default_value_t = 400, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(1..=86_400))]
    pub row_timeout: u64,
    /// A row of targets, or national, fails when less than this is free on the clusters' disk.
    #[arg(long, default_value_t = 2, value_name = "GB")]
    pub reserve_gb: u32,
    /// The command line to measure with; the one beside this program if left out.
    #[arg(long, value_name = "FILE")]
    pub portcullis: Option<PathBuf>,
    /// The etcd that the phase targets compares with.
    #[arg(long, value_name = "FILE", default_value = "etcd")]
    pub etcd: PathBuf,
    /// Form of the report.
    #[arg(long, value_enum, default_value_t)]
    pub output: Form,
    #[command(flatten)]
    pub targets: TargetFlags,
    #[command(flatten)]
    pub users: UserFlags,
    #[command(flatten)]
    pub scale: ScaleFlags,
    #[command(flatten)]
    pub national: NationalFlags,
    #[command(flatten)]
    pub timing: TimingFlags,
}

impl Args {
    /// The warm-up and the measured time.
    pub fn times(&self) -> (Duration, Duration) {
        (Duration::from_secs(self.warm_up), Duration::from_secs(self.seconds))
    }

    /// The generated border (one day of travellers, with lookouts and documents) of `--border` persons.
    pub fn small_border(&self) -> Border {
        Border::new(BorderConfig { seed: self.seed, people: self.border as usize, days: 1 })
    }

    /// Whether a phase was asked for.
    pub fn wants(&self, phase: Phase) -> bool {
        self.phase.contains(&phase)
    }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::*;

    #[test]
    fn flags_are_consistent_and_lists_are_split() {
        Args::command().debug_assert();
        let args = Args::try_parse_from(["bench", "--phase", "write,local", "--clients", "1,8"]).expect("parses");
        assert!(args.wants(Phase::Write) && args.wants(Phase::Local) && !args.wants(Phase::Import));
        assert_eq!(args.clients, [1, 8]);
        assert!(Args::try_parse_from(["bench", "--clients", "0"]).is_err());
    }

    #[test]
    fn the_phase_names_has_its_own_defaults() {
        let list = |flags: &[&str]| Args::try_parse_from(flags).map(|it| (it.people, it.names)).expect("parses");
        assert_eq!(list(&["bench"]), (10_000, Names::Generated));
        assert_eq!(list(&["bench", "--phase", "names"]), (1_000_000, Names::Realistic));
        assert_eq!(list(&["bench", "--phase", "names", "--people", "500"]), (500, Names::Realistic));
    }
}
