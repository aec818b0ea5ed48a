//! This process's resource usage, as the operating system reports it.

use std::fs;
use std::num::NonZeroU64;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use channel::Secured;
use model::base::time::UnixMillis;
use model::cluster::ailment::{Room, Use};
use raft::storage::MEMORY_DEFAULT_MIB;
use rustix::io::Errno;
use rustix::process::{Resource, getrlimit};

use crate::runtime::env::Gauges;

const CGROUPS: &str = "/sys/fs/cgroup";
const DESCRIPTORS: &str = "/proc/self/fd";

/// By default, storage takes this fraction (1/n) of a node's memory. The search index needs more, and the page cache
/// serves what the block cache misses.
const STORAGE_SHARE: u64 = 32;
/// The default's ceiling, which leaves room for the index of a million lookouts within 1.5 GB.
const STORAGE_MAX_MIB: u64 = 320;

/// The default of `--storage-memory` for each of the nodes that share this machine or control group.
pub fn storage_memory_mib(nodes: NonZeroU64) -> u32 {
    storage_share_mib(memory().map_or(0, |memory| memory.limit) / nodes)
}

fn storage_share_mib(bytes: u64) -> u32 {
    ((bytes / STORAGE_SHARE) >> 20).clamp(MEMORY_DEFAULT_MIB.into(), STORAGE_MAX_MIB) as u32
}

/// This machine's gauges, for a node with the given data directory.
pub struct SystemGauges {
    pub data_dir: PathBuf,
    pub secured: Option<Arc<Secured>>,
}

impl Gauges for SystemGauges {
    fn room(&self) -> Room {
        Room { disk: disk(&self.data_dir), memory: memory(), descriptors: descriptors() }
    }

    fn certificate(&self) -> Option<(UnixMillis, Option<String>)> {
        self.secured.as_ref().map(|secured| (secured.ends(), secured.fault()))
    }
}

/// Space reserved for the superuser counts as used.
fn disk(path: &Path) -> Option<Use> {
    let device = rustix::fs::statvfs(path).ok().filter(|device| device.f_blocks > 0)?;
    let bytes = |blocks: u64| blocks.saturating_mul(device.f_frsize);
    Some(Use { used: bytes(device.f_blocks.saturating_sub(device.f_bavail)), limit: bytes(device.f_blocks) })
}

/// Unreclaimable memory, against the lowest limit of the machine and the process's control groups.
fn memory() -> Option<Use> {
    let kibibytes = |file: &str, name: &str| {
        let text = fs::read_to_string(file).ok()?;
        let number = text.lines().find_map(|line| line.strip_prefix(name))?.split_whitespace().next()?;
        Some(number.parse::<u64>().ok()? * 1024)
    };
    let groups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    let own_cgroup = Path::new(groups.lines().find_map(|line| line.strip_prefix("0::/")).unwrap_or_default());
    let files =
        own_cgroup.ancestors().map(|group| group.join("memory.max")).chain(["memory/memory.limit_in_bytes".into()]);
    let limits = files.filter_map(|file| fs::read_to_string(Path::new(CGROUPS).join(file)).ok()?.trim().parse().ok());
    Some(Use {
        used: kibibytes("/proc/self/status", "RssAnon:")?,
        limit: limits.chain(kibibytes("/proc/meminfo", "MemTotal:")).min()?,
    })
}

fn descriptors() -> Option<Use> {
    let limit = getrlimit(Resource::Nofile).current?;
    // From Linux 6.2, the folder's size is the count. A listing takes time for each open connection.
    if let Ok(used @ 1..) = fs::metadata(DESCRIPTORS).map(|folder| folder.len()) {
        return Some(Use { used: used.min(limit), limit });
    }
    let used = match fs::read_dir(DESCRIPTORS) {
        Ok(open) => open.count() as u64,
        // Counting descriptors needs a free one.
        Err(error) => (Errno::from_io_error(&error) == Some(Errno::MFILE)).then_some(limit)?,
    };
    Some(Use { used, limit })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn storage_memory_follows_the_machine_between_a_floor_and_a_ceiling() {
        assert_eq!([0, 1 << 30, 4 << 30, 8 << 30, u64::MAX].map(storage_share_mib), [48, 48, 128, 256, 320]);
        assert_eq!(storage_memory_mib(NonZeroU64::MAX), 48);
    }

    #[test]
    #[cfg(target_os = "linux")]
    fn open_files_count_as_used_descriptors() {
        let files = Vec::from_iter((0..100).map(|_| fs::File::open("/dev/null").expect("opens")));
        let Use { used, limit } = descriptors().expect("counted");
        assert!((files.len() as u64..limit).contains(&used), "{used} of {limit}");
    }
}
