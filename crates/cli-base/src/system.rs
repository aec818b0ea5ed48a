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

/// The node binary: `PORTCULLIS_NODE`, or else the one beside this binary.
pub fn node_program() -> Result<PathBuf, CliError> {
    let path = match std::env::var_os("PORTCULLIS_NODE") {
        Some(path) => PathBuf::from(path),
        None => {
            let own = std::env::current_exe().map_err(|error| CliError::io("the path of this executable", error))?;
            own.with_file_name("portcullis-node")
        }
    };
    if path.is_file() {
        return Ok(path);
    }
    Err(CliError::Failed(format!("{} is missing; build it, or name it by PORTCULLIS_NODE", path.display())))
}
