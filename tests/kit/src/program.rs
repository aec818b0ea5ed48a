//! A child process that is killed when it is dropped, with its output in a file.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::time::Duration;

use crate::{KitError, Signal, polled, send, wait_for};

/// How many of the last characters of the output an error shows.
const TAIL_CHARS: usize = 4_000;

/// A binary of the workspace, from the profile that the calling test was built in. Panics if it is missing.
pub fn binary(name: &str) -> PathBuf {
    let test_binary = std::env::current_exe().expect("own program");
    // target/debug/deps/it-0123 -> target/debug
    let path = test_binary.parent().and_then(Path::parent).expect("a target directory").join(name);
    assert!(path.is_file(), "{} is missing: run `cargo build` with the flags of this test first", path.display());
    path
}

/// A program that runs until it is dropped.
pub struct Program {
    child: Child,
    log: PathBuf,
}

impl Program {
    /// Starts a command, with its stdout and stderr in `log`.
    pub fn try_spawn(command: &mut Command, log: &Path) -> Result<Self, KitError> {
        let stdout = File::create(log).map_err(|error| KitError::path(log, error))?;
        let stderr = stdout.try_clone().map_err(|error| KitError::path(log, error))?;
        let child = command.stdin(Stdio::null()).stdout(stdout).stderr(stderr).spawn();
        let child = child.map_err(|error| KitError::path(Path::new(command.get_program()), error))?;
        Ok(Self { child, log: log.to_path_buf() })
    }

    /// Starts a command, or panics.
    pub fn spawn(command: &mut Command, log: &Path) -> Self {
        Self::try_spawn(command, log).expect("the program starts")
    }

    /// Starts a binary of the workspace, or panics.
    pub fn start(name: &str, arguments: &[String], log: &Path) -> Self {
        Self::spawn(Command::new(binary(name)).args(arguments), log)
    }

    /// Its process id.
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Its output. Panics if the file is gone.
    pub fn output(&self) -> String {
        read_log(&self.log).expect("a log")
    }

    /// The end of its output, for an error message.
    pub fn output_tail(&self) -> String {
        let text = read_log(&self.log).unwrap_or_default();
        let from = text.char_indices().rev().nth(TAIL_CHARS).map_or(0, |(at, _)| at);
        text[from..].trim_end().to_string()
    }

    /// Whether it still runs.
    pub fn running(&mut self) -> bool {
        self.check_running().is_ok()
    }

    /// Fails with its exit status and output if it has ended.
    pub fn check_running(&mut self) -> Result<(), KitError> {
        match self.child.try_wait() {
            Ok(None) => Ok(()),
            Ok(Some(status)) => Err(KitError::Exited { status, output: self.output_tail() }),
            Err(source) => Err(KitError::Io { place: format!("process {}", self.pid()), source }),
        }
    }

    /// Polls until `look`, which is given the output so far, returns a value. Panics on timeout or if the program ends.
    #[track_caller]
    pub fn wait_for<T>(&mut self, what: &str, within: Duration, mut look: impl FnMut(&str) -> Option<T>) -> T {
        let found = polled(within, || {
            self.check_running().unwrap_or_else(|error| panic!("waiting until {what}: {error}"));
            look(&self.output())
        });
        match found {
            Some(found) => found,
            None => panic!("not within {within:?}: {what}\n{}", self.output_tail()),
        }
    }

    /// Waits until it ends by itself. Panics on timeout.
    pub fn ended(&mut self, within: Duration) -> ExitStatus {
        let what = format!("the program of {} ends", self.log.display());
        wait_for(&what, within, || self.child.try_wait().expect("a child"))
    }

    /// Sends a signal and waits for the exit. A program that does not exit in time is killed, and has no status.
    pub fn stop(&mut self, signal: Signal, within: Duration) -> Option<ExitStatus> {
        // The id of a process that was reaped may belong to another by now.
        if self.running() {
            send(self.pid(), signal);
        }
        let status = polled(within, || self.child.try_wait().ok().flatten());
        self.kill();
        status
    }

    fn kill(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        self.kill();
    }
}

pub(crate) fn read_log(path: &Path) -> std::io::Result<String> {
    Ok(String::from_utf8_lossy(&std::fs::read(path)?).into_owned())
}
