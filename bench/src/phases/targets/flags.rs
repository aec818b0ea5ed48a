//! The flags of the phase: which rows, at which sizes, against which baseline.

use std::collections::BTreeSet;
use std::path::PathBuf;

use crate::error::BenchError;

/// The default list sizes of the screening and import rows, as in the table of targets.
const SCREENED: [u32; 2] = [10_000, 1_000_000];
const IMPORTED: [u32; 1] = [1_000_000];
/// The default size of the row reimport. Larger lists are not imported a second time.
const REIMPORT_MAX: u32 = 100_000;

/// A measurement. Those that are not in the table get figures and no verdict.
#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Row {
    /// Screens a second, and memory, at each of --sizes.
    Screens,
    /// CPU per query through the portal's /match.
    Match,
    /// Latency and node CPU of inspections at 50 a second, and the idle CPU of that cluster.
    Latency,
    /// The most inspections a second with p99 under 150 ms.
    Capacity,
    /// Inspection latency while --active users work. It is not in the table.
    Users,
    /// Durable writes, beside etcd without and with TLS.
    Writes,
    /// Audited reads, beside etcd without and with TLS.
    Reads,
    /// A list's import into an empty cluster, at each of --sizes.
    Import,
    /// CPU per inspection with 24 records groups, and with 3. It is not in the table.
    Groups,
    /// The idle CPU that a port adds to the core nodes. It is not in the table.
    Ports,
    /// The same list again, unchanged. It is not in the table.
    Reimport,
    /// Latency of the portal's /match for one client, on the list of --ofac.
    Ofac,
    /// Latency of inspections at 50 a second, for officers who may see only their own agency's crossings.
    Partial,
    /// A purge of --expired crossings among --kept others, beside --rate inspections a second.
    Purge,
}

impl Row {
    /// The rows that have sizes.
    pub const OF_LISTS: [Self; 3] = [Self::Screens, Self::Import, Self::Reimport];
}

/// The flags of this phase.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Phase targets")]
pub struct TargetFlags {
    /// What to measure.
    #[arg(long, value_enum, value_delimiter = ',')]
    #[arg(default_value = "ofac,match,latency,partial,screens,capacity,writes,reads,import,purge")]
    pub(super) rows: Vec<Row>,
    /// Lengths of the list, each on a cluster of its own [default: 10000,1000000 for screens, 1000000 for import, and
    /// 100000 for reimport].
    #[arg(long, value_delimiter = ',', value_name = "N,N")]
    #[arg(value_parser = clap::value_parser!(u32).range(100..=5_000_000))]
    sizes: Vec<u32>,
    /// How often each row is measured, on the builds in turn. The table has the median.
    #[arg(long, default_value_t = 1, value_name = "N", value_parser = clap::value_parser!(u8).range(1..=20))]
    pub(super) rounds: u8,
    /// Directory with portcullis and portcullis-node of an earlier build, which is measured too.
    #[arg(long, value_name = "DIR")]
    baseline: Option<PathBuf>,
    /// The largest size for the baseline.
    #[arg(long, value_name = "N", requires = "baseline")]
    pub(super) baseline_max: Option<u32>,
    /// What to measure of the baseline; as --rows if left out.
    #[arg(long, value_enum, value_delimiter = ',', value_name = "ROWS", requires = "baseline")]
    pub(super) baseline_rows: Option<Vec<Row>>,
    /// Save the baseline's figures. The file keeps those of other rows.
    #[arg(long, value_name = "FILE", requires = "baseline")]
    pub(super) save_baseline: Option<PathBuf>,
    /// Compare with saved figures instead of a baseline build. The table says that they are from another run.
    #[arg(long, value_name = "FILE", conflicts_with = "baseline")]
    pub(super) saved_baseline: Option<PathBuf>,
    /// Spread the clients over all travellers. Otherwise they follow each other, as in the phase local, which favours caches.
    #[arg(long)]
    pub(super) spread: bool,
    /// Port nodes that the row ports adds to the first. More of them give a more precise figure.
    #[arg(long, default_value_t = 32, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=64))]
    pub(super) idle_ports: u32,
}

impl TargetFlags {
    pub(super) fn sizes_of(&self, row: Row) -> Vec<u32> {
        let usual: &[u32] = match row {
            Row::Screens => &SCREENED,
            Row::Reimport => &[REIMPORT_MAX],
            _ => &IMPORTED,
        };
        let sizes = if self.sizes.is_empty() { usual } else { &self.sizes[..] };
        sizes.iter().copied().filter(|size| row != Row::Reimport || *size <= REIMPORT_MAX).collect()
    }

    pub(super) fn all_sizes(&self) -> BTreeSet<u32> {
        Row::OF_LISTS.into_iter().flat_map(|row| self.sizes_of(row)).collect()
    }

    /// The baseline's `portcullis`, which starts the node beside it.
    pub(super) fn baseline_program(&self) -> Result<Option<PathBuf>, BenchError> {
        let Some(dir) = &self.baseline else { return Ok(None) };
        if std::env::var_os("PORTCULLIS_NODE").is_some() {
            return Err(BenchError::read("PORTCULLIS_NODE", "would give both builds the same node; unset it"));
        }
        let find = |name: &str| {
            let path = dir.join(name);
            path.canonicalize().map_err(|error| BenchError::path(&path, error))
        };
        find("portcullis-node")?;
        find("portcullis").map(Some)
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;
    use crate::args::Args;

    #[test]
    fn the_default_is_the_table_and_the_other_rows_can_be_chosen() {
        use Row::*;
        let usual = Args::parse_from(["bench"]).targets;
        assert_eq!(usual.rows, [Ofac, Match, Latency, Partial, Screens, Capacity, Writes, Reads, Import, Purge]);
        assert_eq!(usual.sizes_of(Screens), [10_000, 1_000_000]);
        assert_eq!(usual.sizes_of(Import), [1_000_000]);
        assert_eq!(usual.sizes_of(Reimport), [100_000]);
        let others = Args::parse_from(["bench", "--rows", "users,groups,ports,reimport"]).targets;
        assert_eq!(others.rows, [Users, Groups, Ports, Reimport]);
    }
}
