//! The operating system's clock and randomness, which nothing else here reads, and the path of the node binary.

use std::path::PathBuf;
use std::time::{SystemTime, UNIX_EPOCH};

use model::base::time::{Clock, Entropy, UnixMillis};

use crate::error::CliError;

/// The wall clock.
#[derive(Debug, Clone, Copy, Default)]
pub struct SystemClock;

impl Clock for SystemClock {
    fn now(&self) -> UnixMillis {
        // With a clock before 1970, nodes refuse our request ids as too old, which reveals the problem.
        let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        UnixMillis(u64::try_from(since.as_millis()).unwrap_or(u64::MAX))
    }
}

/// The operating system's randomness, checked when it is opened.
#[derive(Debug, Clone, Copy)]
pub struct SystemEntropy(());

impl SystemEntropy {
    /// Draws once, so that a system without randomness is an error here and not a panic later.
    pub fn open() -> std::io::Result<Self> {
        getrandom::fill(&mut [0; 16]).map_err(std::io::Error::other)?;
        Ok(Self(()))
    }
}

impl Entropy for SystemEntropy {
    fn fill(&self, bytes: &mut [u8]) {
        if let Err(error) = getrandom::fill(bytes) {
            panic!("the operating system's random source failed: {error}");
        }
    }
}

/// The node binary: `PORTCULLIS_NODE`, or else the one beside this binary, or else the first on the `PATH`.
pub fn node_program() -> Result<PathBuf, CliError> {
    let path = match std::env::var_os("PORTCULLIS_NODE") {
        Some(path) => PathBuf::from(path),
        None => {
            let this_program =
                std::env::current_exe().map_err(|error| CliError::io("the path of this executable", error))?;
            let beside = this_program.with_file_name("portcullis-node");
            let search = std::env::var_os("PATH").unwrap_or_default();
            let folders = std::env::split_paths(&search).filter(|dir| dir.is_absolute());
            let mut candidates = [beside.clone()].into_iter().chain(folders.map(|dir| dir.join("portcullis-node")));
            candidates.find(|candidate| candidate.is_file()).unwrap_or(beside)
        }
    };
    if path.is_file() {
        // Children may run in another directory.
        return std::path::absolute(&path).map_err(|error| CliError::path(&path, error));
    }
    let remedy = "build or install it there or on the PATH, or name it by PORTCULLIS_NODE";
    Err(CliError::Failed(format!("{} is missing; {remedy}", path.display())))
}
