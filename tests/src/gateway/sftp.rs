//! A real OpenSSH server on loopback, with its own configuration and keys. It serves SFTP to the user who runs the test.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use tempfile::TempDir;

use super::{Site, WAIT_MAX, read_files, write_whole};
use crate::{Program, Relay, free_port};

const SERVER: &str = "/usr/sbin/sshd";
const ROUND_TRIP: Duration = Duration::from_millis(2);

/// Runs until it is dropped.
pub struct SftpServer<'a> {
    site: &'a Site,
    /// Gateways connect through it, because the server's sessions are processes that outlive it.
    relay: Option<Relay>,
    relay_port: u16,
    port: u16,
    _server: Program,
    dir: TempDir,
}

impl<'a> SftpServer<'a> {
    /// Its host keys are `host-ed25519` and `host-rsa`. It admits the key `client`, and not `stranger`.
    pub fn start(site: &'a Site) -> Self {
        assert!(Path::new(SERVER).exists(), "{SERVER} is missing: run `scripts/setup --gateway`");
        // No part of an address's path may begin with a dot, as one of TMPDIR might.
        let dir = tempfile::Builder::new().prefix("pct-").tempdir_in("/tmp").expect("a directory");
        for (name, kind) in
            [("host-ed25519", "ed25519"), ("host-rsa", "rsa"), ("client", "ed25519"), ("stranger", "ed25519")]
        {
            output(Command::new("ssh-keygen").args(["-q", "-t", kind, "-N", "", "-f"]).arg(dir.path().join(name)));
        }
        let (port, relay_port, path) = (free_port(), free_port(), dir.path().display().to_string());
        let config = format!(
            "ListenAddress 127.0.0.1:{port}\nHostKey {path}/host-ed25519\nHostKey {path}/host-rsa\n\
             AuthorizedKeysFile {path}/client.pub\nPidFile none\nStrictModes no\nUsePAM no\n\
             AuthenticationMethods publickey\nDisableForwarding yes\n\
             Subsystem sftp internal-sftp\nForceCommand internal-sftp\n"
        );
        std::fs::write(dir.path().join("sshd_config"), config).expect("a file");
        // Only a server that runs as root needs this empty directory, and only root can create it.
        let _ = std::fs::create_dir("/run/sshd");
        let mut command = Command::new(SERVER);
        command.args(["-D", "-e", "-f"]).arg(dir.path().join("sshd_config"));
        let mut _server = Program::spawn(&mut command, &dir.path().join("sshd.log"));
        _server.wait_for("sshd starts", WAIT_MAX, |log| log.contains("Server listening").then_some(()));
        let mut server = Self { site, relay: None, relay_port, port, _server, dir };
        server.reconnect();
        server
    }

    /// Breaks all connections, and refuses new ones.
    pub fn disconnect(&mut self) {
        self.relay = None;
    }

    pub fn reconnect(&mut self) {
        let from = format!("127.0.0.1:{}", self.relay_port);
        self.relay = Some(Relay::start(&from, format!("127.0.0.1:{}", self.port), ROUND_TRIP));
    }

    /// The text of one of its key files.
    pub fn key(&self, file: &str) -> String {
        std::fs::read_to_string(self.path(file)).expect("a key")
    }

    /// A key's fingerprint, as OpenSSH shows it.
    pub fn fingerprint(&self, file: &str) -> String {
        let line = output(Command::new("ssh-keygen").arg("-lf").arg(self.path(file)));
        line.split(' ').nth(1).expect("a fingerprint").to_string()
    }

    /// Gives an interface a folder of its name and the secrets to log in, and returns the address to declare.
    pub fn admit(&self, interface: &str) -> String {
        std::fs::create_dir_all(self.path(interface)).expect("a directory");
        self.site.secret(&format!("{interface}.sftp-user"), &output(Command::new("id").arg("-un")));
        self.site.secret(&format!("{interface}.sftp-key"), &self.key("client"));
        self.site.secret(&format!("{interface}.sftp-host-keys"), &self.key("host-ed25519.pub"));
        format!("sftp://127.0.0.1:{}{}", self.relay_port, self.path(interface).display())
    }

    pub fn path(&self, path: &str) -> PathBuf {
        self.dir.path().join(path)
    }

    /// Sends a file as a partner does.
    pub fn drop_file(&self, folder: &str, name: &str, content: impl AsRef<[u8]>) {
        write_whole(self.path(folder).join("in"), name, content.as_ref());
    }

    /// The files in one of its directories, by name.
    pub fn files(&self, path: &str) -> Vec<Vec<u8>> {
        read_files(&self.path(path))
    }
}

fn output(command: &mut Command) -> String {
    let output = command.output().expect("the program starts");
    assert!(output.status.success(), "{output:?}");
    String::from_utf8_lossy(&output.stdout).into_owned()
}
