//! The flags.

use std::path::PathBuf;
use std::time::Duration;

use clap::{Parser, ValueEnum};
use generator::border::{Border, BorderConfig};
use serde::Serialize;

use crate::names::Names;
use crate::phases::etcd::Work;
use crate::phases::national::NationalFlags;
use crate::phases::scale::ScaleFlags;
use crate::phases::targets::TargetFlags;
use crate::phases::users::UserFlags;

const HELP: &str = "\
Starts a cluster with `portcullis playground`, imports a synthetic list and measures. Each client is a closed loop over the
client library with connections of its own; clients begin at different nodes. Nothing here passes or fails by time: errors
are counted and printed, and exit code 1 says that there were some.

Build first: the cluster runs portcullis and portcullis-node of the same directory as this program.
  cargo build --release --bins

Examples:
  portcullis-bench                                          everything that needs no files
  portcullis-bench --phase write --clients 1,8 --seconds 3  a quick look at writes
  portcullis-bench --ofac lists/ofac --output json > run.json
  portcullis-bench --data-dir /mnt/disk/run                 on another disk; the data stay there

Phases run in this order, whatever the order of the flag:
  import        seconds of a first and a second import through the command line; with --ofac, of that list too
  memory        resident memory of each node with the list
  local         screens with local freshness, audited
  linearizable  screens with linearizable freshness, audited
  write         lookouts created, durable on a quorum when acknowledged
  failover      kill -9 of the leader of records-0 until the next acknowledged write
  audit         what an event adds to a screen: time, beside one round to a quorum; processors, with 64 clients
  gate          screens with TLS and gate against screens in plain text without either, asked in turn
  sign-on       log-ons per second: by certificate on standing and on new connections, and by password
  overload      screens with a fifth of the capacity asked, and with ten times that; a suspension meanwhile
  flood         one user asks as often as this machine can send, another as usual; a suspension meanwhile
  timing        pairs of questions at the desk: a name that level 4 records of others hold alone, and one that stands nowhere
  people        a directory of many accounts: memory of each node, and screens beside them
  idle          processor use of nodes that have six groups and nothing to do
  lane          a border loaded in bulk, then whole primary inspections at fixed rates; only where it is asked for
  chips         inspections of each passport without and with its chip, in turn; only where it is asked for
  self-test     the background self-test on the list: its speed and cost, and inspections beside it; only where it is asked for
  manifest      PAXLST messages of 400 travellers and of one, against the list; only where it is asked for
  slots         all records of the list move to a new group, beside screens and writes; only where it is asked for
  purge         --expired crossings among --kept others are purged, beside inspections at the first of --rates; only where it is asked for
  names         --people crossings are loaded and indexed, then sought by name alone; only where it is asked for
  etcd          writes, and linearizable reads by id, in turn with three nodes of etcd; only where it is asked for
  day           a day at the border with faults on schedule; start it by bench/day, which gives it a network of its own
  targets       the required figures and targets, against --baseline, as bench/targets prints them; only where it is asked for
  users         --accounts users sign in and some of them work, at the usual rate limits; only where it is asked for
  scale         each scaling target and the unit costs for sizing, as bench/scale prints them; only where it is asked for
  national      328 ports, 90,000 users and a national watch set at the peak, as bench/national prints them; only where it is asked for

A run on tmpfs measures no disk: the report names the file system of the data directory.";

/// What is measured.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, ValueEnum, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Phase {
    Import,
    Memory,
    Local,
    Linearizable,
    Write,
    Failover,
    Audit,
    Gate,
    SignOn,
    Overload,
    Flood,
    Timing,
    People,
    Idle,
    Lane,
    Chips,
    SelfTest,
    Manifest,
    Slots,
    Purge,
    Names,
    Etcd,
    Day,
    Targets,
    Users,
    Scale,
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
    /// What to measure; everything but lane, chips, self-test, manifest, slots, purge, names, etcd, day, targets, users, scale and national if left out.
    #[arg(long, value_enum, value_delimiter = ',', value_name = "PHASES")]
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
    /// Entries of the generated list, and crossings of the phase names, with which the default is a million.
    #[arg(long, default_value_t = 10_000, default_value_if("phase", "names", "1000000"), value_name = "N")]
    #[arg(value_parser = clap::value_parser!(u32).range(100..=5_000_000))]
    pub people: u32,
    /// Names on that list and of its travellers. Borders and single new lookouts always have generated names. With the
    /// phase names, the default is realistic.
    #[arg(long, value_enum, default_value_t, default_value_if("phase", "names", "realistic"))]
    pub names: Names,
    /// Runs the phase names on one node, not three.
    #[arg(long)]
    pub single_node: bool,
    /// Persons at the border of the phases targets, users, scale and national; a tenth as many are looked for.
    #[arg(long, default_value_t = 5_000, value_name = "N", value_parser = clap::value_parser!(u32).range(100..=5_000_000))]
    pub border: u32,
    /// Accounts of the phases people, users, targets and national.
    #[arg(long, default_value_t = 90_000, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=1_000_000))]
    pub accounts: u32,
    /// Of ten questions of the phase overload, those at primary; desk and batches share the others. Each is measured in turn.
    #[arg(long, value_delimiter = ',', value_name = "N,N", default_value = "1,2,4", value_parser = clap::value_parser!(u8).range(1..=8))]
    pub lane_tenths: Vec<u8>,
    /// Of `slots`: rows that are copied in a second.
    #[arg(long, value_name = "ROWS", default_value_t = 2_000, value_parser = clap::value_parser!(u32).range(1..))]
    pub move_rate: u32,
    /// Of `slots`: screens in a second, beside a tenth as many writes. Keep it well below what the machine answers with that list.
    #[arg(long, value_name = "N", default_value_t = 40, value_parser = clap::value_parser!(u32).range(10..=400))]
    pub move_screens: u32,
    /// Persons of the phases lane and day, who cross on one day; a tenth as many are looked for.
    #[arg(long, default_value_t = 1_000_000, value_name = "N", value_parser = clap::value_parser!(u32).range(100..=5_000_000))]
    pub persons: u32,
    /// Crossings on record of each of them, a week apart.
    #[arg(long, default_value_t = 1, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=100))]
    pub crossings: u32,
    /// Expired crossings of the phase purge.
    #[arg(long, default_value_t = 100_000, value_name = "N", value_parser = clap::value_parser!(u32).range(100..=5_000_000))]
    pub expired: u32,
    /// Crossings of the phase purge that are within their term.
    #[arg(long, default_value_t = 900_000, value_name = "N", value_parser = clap::value_parser!(u32).range(..=50_000_000))]
    pub kept: u32,
    /// Inspections a second of the phase lane.
    #[arg(long, value_delimiter = ',', value_name = "N,N", default_value = "50,500", value_parser = clap::value_parser!(u32).range(1..=100_000))]
    pub rates: Vec<u32>,
    /// Minutes that the phase day takes for its 24 hours.
    #[arg(long, default_value_t = 12, value_name = "N", value_parser = clap::value_parser!(u64).range(1..=600))]
    pub minutes: u64,
    /// Where the phase day draws its picture.
    #[arg(long, value_name = "FILE", default_value = "day.svg")]
    pub picture: PathBuf,
    /// List, travellers and new lookouts follow from it.
    #[arg(long, default_value_t = 1, value_name = "N")]
    pub seed: u64,
    /// How many leaders are killed or stopped.
    #[arg(long, default_value_t = 5, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1000))]
    pub failovers: u16,
    /// Directory of sdn.csv, alt.csv and add.csv, for the phases import and memory.
    #[arg(long, value_name = "DIR")]
    pub ofac: Option<PathBuf>,
    /// Of chips: a folder for each passport, with sod.bin, dg*.bin and mrz.txt; generated ones if left out.
    #[arg(long, value_name = "DIR", requires = "trust")]
    pub chips: Option<PathBuf>,
    /// Of chips: the certificates and revocation lists for those passports.
    #[arg(long, value_name = "DIR", requires = "chips")]
    pub trust: Option<PathBuf>,
    /// Where the clusters live; a temporary directory beside this program, removed at the end, if left out.
    #[arg(long, value_name = "DIR")]
    pub data_dir: Option<PathBuf>,
    /// Of targets and national: keep prepared clusters here, and start them again in later runs. Delete it after a change
    /// to the stored formats.
    #[arg(long, value_name = "DIR", conflicts_with = "data_dir")]
    pub keep: Option<PathBuf>,
    /// Of targets and scale: the time after which a row fails and the next one starts. A row of targets has it for each
    /// build, and a further millisecond for each entry of its list, or 25 for each account.
    #[arg(long, default_value_t = 400, value_name = "SECONDS", value_parser = clap::value_parser!(u64).range(1..=86_400))]
    pub row_timeout: u64,
    /// A row of targets, or national, fails when less than this is free on the clusters' disk.
    #[arg(long, default_value_t = 2, value_name = "GB")]
    pub reserve_gb: u32,
    /// The command line to measure with; the one beside this program if left out.
    #[arg(long, value_name = "FILE")]
    pub portcullis: Option<PathBuf>,
    /// What the phase etcd compares.
    #[arg(long, value_enum, value_delimiter = ',', default_value = "read,barrier,write,list")]
    pub work: Vec<Work>,
    /// The program of the phase etcd.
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
}

impl Args {
    /// The warm-up and the measured time.
    pub fn times(&self) -> (Duration, Duration) {
        (Duration::from_secs(self.warm_up), Duration::from_secs(self.seconds))
    }

    /// The border of `--border`.
    pub fn small_border(&self) -> Border {
        Border::new(BorderConfig { seed: self.seed, people: self.border as usize, days: 1 })
    }

    /// Whether a phase was asked for.
    pub fn wants(&self, phase: Phase) -> bool {
        (self.phase.is_empty()
            && ![
                Phase::Lane,
                Phase::Chips,
                Phase::SelfTest,
                Phase::Manifest,
                Phase::Slots,
                Phase::Purge,
                Phase::Names,
                Phase::Etcd,
                Phase::Day,
                Phase::Targets,
                Phase::Users,
                Phase::Scale,
                Phase::National,
            ]
            .contains(&phase))
            || self.phase.contains(&phase)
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
        assert!(args.wants(Phase::Write) && args.wants(Phase::Local) && !args.wants(Phase::Idle));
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
