//! A machine that a test makes ill under a process that runs, whose program knows nothing of it.

use tempfile::TempDir;

use crate::process::compile_library;

/// It is well at first.
pub struct IllMachine(TempDir);

impl Default for IllMachine {
    fn default() -> Self {
        let dir = tempfile::tempdir().expect("a directory");
        compile_library(include_str!("machine.c"), &dir.path().join("machine.so"));
        Self(dir)
    }
}

impl IllMachine {
    /// Words of a shell that have the next program of a script run on it.
    pub fn exported(&self) -> String {
        format!("export LD_PRELOAD='{0}/machine.so' ILL_MACHINE='{0}'", self.0.path().display())
    }

    /// From now on the device hangs that has the files with this in their path.
    pub fn hang(&self, part: &str) {
        std::fs::write(self.0.path().join("hangs"), part).expect("writes");
    }

    /// From now on it says that it has so much memory.
    pub fn shrink_memory(&self, mebibytes: u64) {
        std::fs::write(self.0.path().join("meminfo"), format!("MemTotal: {} kB\n", mebibytes * 1024)).expect("writes");
    }

    /// It is well again.
    pub fn mend(&self) {
        for ailment in ["hangs", "meminfo"] {
            // It need not have had each.
            let _ = std::fs::remove_file(self.0.path().join(ailment));
        }
    }
}
