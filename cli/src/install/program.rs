//! The process of a section: its command, its OS user and its output.

use std::collections::VecDeque;
use std::ffi::OsString;
use std::os::unix::fs::{MetadataExt, lchown};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use cli_base::error::CliError;
use cli_base::system::node_program;
use rustix::process::geteuid;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncReadExt, BufReader};
use tokio::process::{Child, Command};

use super::config::{Config, Kind, Section};
use super::folder::Folder;
use super::keys::{RENEW_FROM, RUN_AS};
use super::{parse, site};
use crate::{child, discovery};

/// A longer line of output is split.
const LINE_BYTES_MAX: u64 = 64 << 10;
/// The last lines of stderr that are kept, to say why a process exited.
const TAIL_LINES: usize = 12;
/// The variables that make a node found or join a cluster. Under `serve`, only the configuration decides that.
const START_VARIABLES: [&str; 5] = [
    "PORTCULLIS_JOIN",
    "PORTCULLIS_CLUSTER_ID",
    "PORTCULLIS_INITIAL_MEMBERS",
    "PORTCULLIS_RECORDS_GROUPS",
    "PORTCULLIS_FOUNDING_FILE",
];

#[derive(Debug, Clone)]
pub(super) struct Program {
    pub(super) label: String,
    kind: Kind,
    path: PathBuf,
    pub(super) arguments: Vec<OsString>,
    folder: Folder,
    /// User and group.
    user: Option<(u32, u32)>,
    only_learns: bool,
    /// The interval of a program that `serve` repeats.
    every: Option<Duration>,
    /// The id of the node that runs beside it, or an empty text. None if `status` must not count the process.
    beside: Option<String>,
}

/// How a process exited.
#[derive(Debug)]
pub(super) struct Exit {
    /// None after a signal.
    pub(super) code: Option<i32>,
    pub(super) how: String,
    tail: VecDeque<String>,
}

impl Program {
    /// The program of a section of a checked configuration.
    pub(super) fn of(config: &Config, section: &Section) -> Result<Self, CliError> {
        let mut arguments = section.arguments(&config.dir);
        let path = if section.kind == Kind::Node {
            arguments.push("--exit-with-stdin".into());
            node_program()?
        } else {
            own_program()?
        };
        let (kind, folder) = (section.kind, Folder(config.dir.clone()));
        let label = kind.name().to_string();
        let beside = Some(config.section(Kind::Node).and_then(|it| it.text("node-id")).unwrap_or_default());
        Ok(Self { label, kind, path, arguments, folder, user: None, only_learns: false, every: None, beside })
    }

    /// Applies the section's `run-as`, and gives the section's folder to that user.
    pub(super) fn with_user(self, section: &Section) -> Result<Self, String> {
        let Some(name) = section.text(RUN_AS) else { return Ok(self) };
        let user = (id_of("-u", &name)?, id_of("-g", &name)?);
        if user.0 == geteuid().as_raw() {
            return Ok(self);
        }
        if !geteuid().is_root() {
            return Err(format!("only root can run a section as {name}"));
        }
        let dir = self.folder.of(self.kind);
        // Change ownership only if root owns the folder: any other owner could swap a file for a link during the walk.
        if dir.symlink_metadata().is_ok_and(|it| it.is_dir() && it.uid() == 0) {
            chown_tree(&dir, user).map_err(|error| format!("cannot give {} to {name}: {error}", dir.display()))?;
        }
        Ok(Self { user: Some(user), ..self })
    }

    /// The process that renews the section's certificate, if the section names an authority.
    pub(super) fn renewal(&self, section: &Section) -> Result<Option<Self>, CliError> {
        let Some(from) = section.text(RENEW_FROM) else { return Ok(None) };
        let mut arguments = Vec::from(["authority", "renew", "--from", from.as_str(), "--dir"].map(OsString::from));
        arguments.push(self.folder.of(self.kind).into());
        Ok(Some(Self { label: format!("{}-renew", self.label), path: own_program()?, arguments, ..self.clone() }))
    }

    /// The process that tracks the cluster's membership between list refreshes. Without it, all the nodes that the
    /// refresh knows might have left the cluster by its next run.
    pub(super) fn learner(&self) -> Self {
        Self { label: format!("{}-nodes", self.label), only_learns: true, ..self.clone() }
    }

    /// For a process that is meant to end soon, so that `status` does not miss it afterwards.
    pub(super) fn uncounted(self) -> Self {
        Self { beside: None, ..self }
    }

    pub(super) fn repeated(self, every: Duration) -> Self {
        Self { every: Some(every), ..self }
    }

    pub(super) fn start(&self) -> Result<Child, CliError> {
        let mut command = Command::new(&self.path);
        command.args(&self.arguments).current_dir(&self.folder.0).stdout(Stdio::piped()).stderr(Stdio::piped());
        command.env_remove("PORTCULLIS_CONTEXT").env(child::SUPERVISED, "1");
        command.env(discovery::MEMBERS_FILE, self.folder.of(self.kind).join(site::MEMBERS));
        command.env_remove(discovery::BESIDE_NODE).envs(self.beside.as_ref().map(|id| (discovery::BESIDE_NODE, id)));
        command.env_remove(discovery::ONLY_LEARNS).envs(self.only_learns.then_some((discovery::ONLY_LEARNS, "1")));
        for name in START_VARIABLES {
            command.env_remove(name);
        }
        command.env(discovery::REFRESH_SECONDS, self.every.map_or(0, |every| every.as_secs()).to_string());
        // Only the node may have the object store's credentials.
        if self.label != Kind::Node.name() {
            for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("AWS_")) {
                command.env_remove(name);
            }
        }
        if let Some((user, group)) = self.user {
            command.uid(user).gid(group);
        }
        child::spawn(&mut command).map_err(|error| CliError::path(&self.path, error))
    }
}

fn own_program() -> Result<PathBuf, CliError> {
    std::env::current_exe().map_err(|error| CliError::io("the path of this executable", error))
}

fn id_of(flag: &str, name: &str) -> Result<u32, String> {
    let output = std::process::Command::new("id").args([flag, "--", name]).output();
    let output = output.map_err(|error| format!("cannot run `id`: {error}"))?;
    String::from_utf8_lossy(&output.stdout).trim().parse().map_err(|_| format!("this machine has no user {name}"))
}

/// Changes the owner of a tree. The top folder is changed last, so that after an interruption root still owns it and
/// the next start repeats the change.
fn chown_tree(path: &Path, (user, group): (u32, u32)) -> std::io::Result<()> {
    if path.symlink_metadata()?.is_dir() {
        for entry in std::fs::read_dir(path)? {
            chown_tree(&entry?.path(), (user, group))?;
        }
    }
    lchown(path, Some(user), Some(group))
}

/// Forwards a child's output lines until it exits. It is asked to exit once `stop` completes.
pub(super) async fn finish(
    mut process: Child,
    stop: impl Future,
    on_stdout: impl FnMut(String),
    mut on_stderr: impl FnMut(&str),
) -> Exit {
    let (stdout, stderr, mut tail) = (process.stdout.take(), process.stderr.take(), VecDeque::new());
    let keep = |line: String| {
        on_stderr(&line);
        if tail.len() == TAIL_LINES {
            tail.pop_front();
        }
        tail.push_back(line);
    };
    let (status, (), ()) = tokio::join!(child::watch(process, stop), relay(stdout, on_stdout), relay(stderr, keep));
    match status {
        Ok(status) => Exit { code: status.code(), how: status.to_string(), tail },
        Err(error) => Exit { code: None, how: error.to_string(), tail },
    }
}

async fn relay(stream: Option<impl AsyncRead + Unpin>, mut on_line: impl FnMut(String)) {
    let Some(mut stream) = stream.map(BufReader::new) else { return };
    let mut line = Vec::new();
    loop {
        line.clear();
        match (&mut stream).take(LINE_BYTES_MAX).read_until(b'\n', &mut line).await {
            Ok(1..) => on_line(String::from_utf8_lossy(&line).trim_end().to_string()),
            _ => return,
        }
    }
}

impl Exit {
    /// The process's last error: from the node's JSON log, or a message that starts with `error`.
    pub(super) fn cause(&self) -> String {
        let lines = Vec::from_iter(self.tail.iter().map(String::as_str));
        for (at, line) in lines.iter().enumerate().rev() {
            if line.starts_with("error") {
                return parse::complaint(&lines[at..].join("\n"));
            }
            let event: serde_json::Value = serde_json::from_str(line).unwrap_or_default();
            let field = |name: &str| event["fields"][name].as_str().unwrap_or_default();
            if event["level"] == "ERROR" {
                return format!("{}: {}", field("message"), field("error"));
            }
        }
        self.how.clone()
    }
}
