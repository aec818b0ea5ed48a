//! Injects hardware faults under a running process, without the program's cooperation.

use tempfile::TempDir;

use crate::process::compile_library;

/// A machine that is healthy at first.
pub struct IllMachine(TempDir);

impl Default for IllMachine {
    fn default() -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        compile_library(include_str!("machine.c"), &dir.path().join("machine.so"));
        Self(dir)
    }
}

impl IllMachine {
    /// The shell words that make the next program of a script run on this machine.
    pub fn exported(&self) -> String {
        format!("export LD_PRELOAD='{0}/machine.so' ILL_MACHINE='{0}'", self.0.path().display())
    }

    /// From now on, access to files with this text in their path hangs.
    pub fn hang(&self, part: &str) {
        std::fs::write(self.0.path().join("hangs"), part).expect("writes");
    }

    /// From now on, the machine reports this much memory.
    pub fn shrink_memory(&self, mebibytes: u64) {
        std::fs::write(self.0.path().join("meminfo"), format!("MemTotal: {} kB\n", mebibytes * 1024)).expect("writes");
    }

    /// Removes all injected faults.
    pub fn clear_faults(&self) {
        for fault in ["hangs", "meminfo"] {
            // Not every fault was necessarily injected.
            let _ = std::fs::remove_file(self.0.path().join(fault));
        }
    }
}
