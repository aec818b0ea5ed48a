//! Programs and processes: binary paths, signals, liveness and free ports.

use std::io::Write;
use std::net::{Ipv4Addr, TcpListener};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::Duration;

use crate::wait_for;

/// The root of the workspace.
pub fn workspace_root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("the crate lies in the workspace").to_path_buf()
}

/// A binary of the workspace, from the directory of the profile that the tests were built in.
pub fn binary(name: &str) -> PathBuf {
    let own = std::env::current_exe().expect("own program");
    // target/debug/deps/it-0123 -> target/debug
    let path = own.parent().and_then(Path::parent).expect("a target directory").join(name);
    assert!(path.is_file(), "{} is missing: run `cargo build` with the flags of this test first", path.display());
    path
}

/// A signal.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Signal {
    Interrupt,
    Terminate,
    Kill,
}

/// Sends a signal to a process, if it is there.
#[allow(unsafe_code, reason = "kill(2) has no safe form in std")]
pub(crate) fn send(pid: u32, signal: Signal) {
    let number = match signal {
        Signal::Interrupt => libc::SIGINT,
        Signal::Terminate => libc::SIGTERM,
        Signal::Kill => libc::SIGKILL,
    };
    let pid = libc::pid_t::try_from(pid).expect("a process id");
    assert!(pid > 1, "{pid} is no child of ours");
    // SAFETY: kill takes plain numbers and touches no memory of ours.
    unsafe { libc::kill(pid, number) };
}

/// Whether any thread of a process is running; a zombie is not. The main thread may have exited while others still hold
/// the process's files and ports.
pub(crate) fn runs(pid: u32) -> bool {
    let Ok(threads) = std::fs::read_dir(format!("/proc/{pid}/task")) else { return false };
    threads.flatten().any(|thread| {
        let stat = std::fs::read_to_string(thread.path().join("stat")).unwrap_or_default();
        let state = stat.rsplit_once(") ").and_then(|(_, rest)| rest.chars().next());
        state.is_some_and(|state| !matches!(state, 'Z' | 'X'))
    })
}

/// Processes that have a path, or one below it, on their command line. The path is a temporary directory of a test, so they
/// are this test's.
pub(crate) fn processes_on(path: &Path) -> Vec<u32> {
    let needle = path.to_string_lossy().into_owned();
    let pids = std::fs::read_dir("/proc").expect("/proc").flatten();
    let pids = pids.filter_map(|entry| entry.file_name().to_string_lossy().parse::<u32>().ok());
    pids.filter(|pid| {
        let line = std::fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
        *pid != std::process::id() && runs(*pid) && String::from_utf8_lossy(&line).contains(&needle)
    })
    .collect()
}

/// A child's exit status and peak memory in bytes, if it has exited. This reaps it, so it must not be waited for again.
/// The kernel tracks the peak, so none is missed between polls.
#[allow(unsafe_code, reason = "wait4(2) has no form in std that tells what was used")]
pub(crate) fn reap(child: &Child) -> Option<(ExitStatus, u64)> {
    let pid = libc::pid_t::try_from(child.id()).expect("a process id");
    let mut status = 0;
    // SAFETY: all zero is a value of this plain structure of numbers.
    let mut used: libc::rusage = unsafe { std::mem::zeroed() };
    // SAFETY: both pointers are to locals that outlive the call, which writes nothing else.
    let ended = unsafe { libc::wait4(pid, &mut status, libc::WNOHANG, &mut used) };
    assert!(ended >= 0, "process {pid} is no child: {}", std::io::Error::last_os_error());
    let kibibytes = u64::try_from(used.ru_maxrss).unwrap_or(0);
    (ended == pid).then(|| (ExitStatus::from_raw(status), kibibytes * 1024))
}

/// A process's current and peak memory, in bytes.
pub fn memory(pid: u32) -> (u64, u64) {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).expect("a process");
    let bytes = |name: &str| {
        let line = status.lines().find_map(|line| line.strip_prefix(name)).expect("a line of its memory");
        line.trim().trim_end_matches(" kB").parse::<u64>().expect("a number") * 1024
    };
    (bytes("VmRSS:"), bytes("VmHWM:"))
}

/// A process's CPU time, from its CPU clock. /proc counts in steps of 10 ms, which is too coarse for an idle node.
#[allow(unsafe_code, reason = "the clocks of other processes have no form in std")]
pub fn processor_time(pid: u32) -> Duration {
    let (mut clock, mut time) = (0, libc::timespec { tv_sec: 0, tv_nsec: 0 });
    // SAFETY: each call writes to the one variable that it is given, which outlives it.
    let is_read = unsafe {
        libc::clock_getcpuclockid(pid as libc::pid_t, &mut clock) == 0 && libc::clock_gettime(clock, &mut time) == 0
    };
    assert!(is_read, "no process {pid}");
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}

/// A program that runs until it is dropped, its output in a file.
pub struct Program {
    child: Child,
    log: PathBuf,
}

impl Program {
    /// Starts a binary of the workspace.
    pub fn start(name: &str, arguments: &[String], log: &Path) -> Self {
        Self::spawn(Command::new(binary(name)).args(arguments), log)
    }

    /// Starts a command.
    pub fn spawn(command: &mut Command, log: &Path) -> Self {
        let out = std::fs::File::create(log).expect("a log");
        let child =
            command.stdin(Stdio::null()).stdout(out.try_clone().expect("a log")).stderr(out).spawn().expect("starts");
        Self { child, log: log.to_path_buf() }
    }

    /// Its output.
    pub fn output(&self) -> String {
        std::fs::read_to_string(&self.log).expect("a log")
    }

    /// Waits until it ends by itself.
    pub fn ended(&mut self, within: Duration) -> ExitStatus {
        let log = self.log.clone();
        let what = format!("the program of {} ends", log.display());
        wait_for(&what, within, || self.child.try_wait().expect("a child"))
    }

    /// Its process id.
    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    /// Whether it still runs.
    pub fn running(&mut self) -> bool {
        self.child.try_wait().expect("a child").is_none()
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// A script that runs portcullis-node with flags added, to be named by PORTCULLIS_NODE.
pub fn program_with_flags(dir: &Path, flags: &str) -> PathBuf {
    let path = dir.join("portcullis-node-with-flags");
    let mut file = std::fs::File::create(&path).expect("a script");
    write!(file, "#!/bin/sh\nexec '{}' \"$@\" {flags}\n", binary("portcullis-node").display()).expect("writes");
    file.set_permissions(std::fs::Permissions::from_mode(0o755)).expect("permissions");
    path
}

/// A free port that is handed out only once. It is below the ranges of playgrounds and of outgoing connections, either
/// of which could take it before its program listens.
pub fn free_port() -> u16 {
    static NEXT: AtomicU16 = AtomicU16::new(12_500);
    let mut ports = std::iter::repeat_with(|| NEXT.fetch_add(1, Ordering::Relaxed)).take_while(|&port| port < 15_000);
    ports.find(|&port| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok()).expect("a free port")
}

/// Compiles a C library for `LD_PRELOAD`.
pub(crate) fn compile_library(text: &str, library: &Path) {
    let source = library.with_extension("c");
    std::fs::write(&source, text).expect("writes");
    let mut compile = Command::new("cc");
    compile.args(["-shared", "-fPIC", "-O2", "-o"]).arg(library).arg(source).arg("-ldl");
    assert!(compile.status().expect("a C compiler, which RocksDB needs, too").success());
}
