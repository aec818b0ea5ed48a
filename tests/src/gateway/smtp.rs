//! A real SMTP server on loopback, Debian's aiosmtpd. It demands TLS and a password, and stores mail in a directory.

use std::process::Command;

use super::{Site, WAIT_MAX, read_files};
use crate::{Program, free_port};

/// The system's own Python, which sees Debian's packages.
const PYTHON: &str = "/usr/bin/python3";
const LOGIN: &str = "desk:test-password";
/// Its command line cannot ask for a password.
const SCRIPT: &str = r#"
import asyncio, ssl, sys
from aiosmtpd.handlers import Mailbox
from aiosmtpd.smtp import SMTP, AuthResult

async def main(starttls_port: str, tls_port: str, certificate: str, key: str, folder: str, login: str) -> None:
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(certificate, key)
    common = dict(
        handler=Mailbox(folder), hostname="localhost", auth_required=True,
        authenticator=lambda *given: AuthResult(success=b":".join(given[-1]) == login.encode(), handled=False),
    )
    listen = asyncio.get_running_loop().create_server
    await listen(lambda: SMTP(**common, tls_context=tls, require_starttls=True), "127.0.0.1", int(starttls_port))
    await listen(lambda: SMTP(**common, auth_require_tls=False), "127.0.0.1", int(tls_port), ssl=tls)
    print("listening", flush=True)
    await asyncio.Event().wait()

asyncio.run(main(*sys.argv[1:]))
"#;

/// Runs until it is dropped.
pub struct MailServer<'a> {
    site: &'a Site,
    starttls_port: u16,
    tls_port: u16,
    server: Option<Program>,
}

impl<'a> MailServer<'a> {
    pub fn start(site: &'a Site) -> Self {
        let mut server = Self { site, starttls_port: free_port(), tls_port: free_port(), server: None };
        server.restart();
        server
    }

    /// Sends SIGKILL.
    pub fn kill(&mut self) {
        self.server = None;
    }

    pub fn restart(&mut self) {
        let (site, mut command) = (self.site, Command::new(PYTHON));
        command.args(["-c", SCRIPT]).args([self.starttls_port, self.tls_port].map(|port| port.to_string()));
        command.args([site.pki("node-1.pem"), site.pki("node-1.key"), site.playground.path("mail")]).arg(LOGIN);
        let server = self.server.insert(Program::spawn(&mut command, &site.playground.path("smtp.log")));
        let what = "aiosmtpd starts (`scripts/setup --gateway` installs it)";
        server.wait_for(what, WAIT_MAX, |log| log.contains("listening").then_some(()));
    }

    /// The settings of a sender, by the names of its flags. `scheme` is `smtps` or `smtp+starttls`.
    pub fn settings(&self, scheme: &str) -> [(&'static str, String); 3] {
        let port = if scheme == "smtps" { self.tls_port } else { self.starttls_port };
        [
            ("server", format!("{scheme}://127.0.0.1:{port}")),
            ("authorities", self.site.pki("ca.pem").display().to_string()),
            ("login-file", self.site.playground.write("smtp-login", LOGIN)),
        ]
    }

    /// The messages that it has taken, with their headers, in no order.
    pub fn messages(&self) -> Vec<String> {
        let files = read_files(&self.site.playground.path("mail/new"));
        files.into_iter().map(|file| String::from_utf8(file).expect("text")).collect()
    }
}
