//! The harness for partner interfaces: a cluster with agreements and keys, gateway processes, and partners on loopback.

mod broker;
mod partner;
mod process;
mod sftp;
mod smtp;

use std::path::{Path, PathBuf};
use std::time::Duration;

pub use broker::Broker;
use client::{Client, Credentials, ErrorKind, v1};
use model::access::api_key::{digest_of, generate};
use model::base::ids::to_hex;
pub use partner::{Partner, Request};
pub use process::Gateway;
pub use sftp::SftpServer;
pub use smtp::MailServer;
use tokio::runtime::{Builder, Runtime};

use crate::system::SystemEntropy;
use crate::{Cli, Context, Playground, PlaygroundOptions, a_year_from_now, client_of, days_from_now, files_below};

/// Longer than anything takes on a busy machine.
pub const WAIT_MAX: Duration = Duration::from_secs(120);

/// A cluster, and the secrets and folders that its gateways share.
pub struct Site {
    pub playground: Playground,
    pub runtime: Runtime,
}

impl Site {
    pub fn start(nodes: u64) -> Self {
        Self::on(Playground::start_with(PlaygroundOptions { nodes, ..Default::default() }))
    }

    /// Uses a playground that is running.
    pub fn on(playground: Playground) -> Self {
        Cli::new().run(&["pki", "issue", &playground.text_path("data/pki"), "portal", "gateway"]).ok();
        for dir in ["data/gateway/secrets", "data/gateway/folders"] {
            std::fs::create_dir_all(playground.path(dir)).expect("a directory");
        }
        Self {
            playground,
            runtime: Builder::new_multi_thread().worker_threads(1).enable_all().build().expect("a runtime"),
        }
    }

    fn pki(&self, file: &str) -> PathBuf {
        self.playground.path("data/pki").join(file)
    }

    /// A client of one of the playground's people.
    pub fn client(&self, user: &str) -> Client {
        let _runtime = self.runtime.enter();
        let context = Context::read(&self.playground.path(&format!("data/context-{user}.json")));
        self.playground.client_as(user, context.value["purpose"].as_str().expect("a purpose"))
    }

    /// A client that acts as the system of an API key.
    pub fn system(&self, key: &str) -> Client {
        let _runtime = self.runtime.enter();
        let [certificate, private, authorities] =
            ["portal-gateway.pem", "portal-gateway.key", "ca.pem"].map(|it| self.pki(it));
        let files = channel::Files { certificate, key: private, authorities, revoked: Vec::new() };
        let client = client_of(self.playground.context().endpoints(), files, Duration::from_secs(60));
        client.acting_for(Credentials::ApiKey { key, purpose: None }, [127, 0, 0, 1].into()).expect("a key")
    }

    /// Puts an interconnection security agreement (ISA) in force, for level 1 records of all datasets. A new agency is
    /// created as an external one.
    pub fn agree(&self, agency: &str, agreement: &str, systems: &[&str], functions: &[&str]) {
        let layout = Context::read(&self.playground.path("data/playground.json")).value;
        let cluster = layout["cluster_id"].as_str().expect("an id");
        let principal = |system: &&str| v1::SystemPrincipal {
            system: system.to_string(),
            certificate: format!("portcullis://cluster/{cluster}/service/{agency}/{system}"),
        };
        let terms = Some(v1::AgreementTerms {
            kind: "isa".into(),
            functions: functions.iter().map(ToString::to_string).collect(),
            datasets: ["tecs", "apis", "niis", "bci", "seacats"].map(String::from).into(),
            levels: vec!["1".into()],
            redissemination: false,
            authority: "black-box test".into(),
            systems: systems.iter().map(principal).collect(),
            effective: days_from_now(-1),
            expires: a_year_from_now(),
        });
        let registrar = self.client("registrar");
        if self.runtime.block_on(registrar.get_agency(v1::GetAgencyRequest { agency: agency.into() })).is_err() {
            let (id, name) = (agency.into(), format!("Partner {agency}"));
            let new =
                v1::Agency { id, name, external: true, accepts_level_one: true, active: true, ..Default::default() };
            let request = v1::PutAgencyRequest { agency: Some(new), ..Default::default() };
            self.runtime.block_on(registrar.put_agency(request)).expect("an agency");
        }
        let draft = v1::DraftAgreementRequest {
            agency: agency.into(),
            agreement: agreement.into(),
            terms,
            ..Default::default()
        };
        let mut expected_version = self.runtime.block_on(registrar.draft_agreement(draft)).expect("a draft").version;
        for (step, user) in [("review", "privacy-officer"), ("approve", "custodian")] {
            let (agency, agreement, step) = (agency.into(), agreement.into(), step.into());
            let request =
                v1::AdvanceAgreementRequest { request_id: String::new(), agency, agreement, step, expected_version };
            expected_version = self.runtime.block_on(self.client(user).advance_agreement(request)).expect(user).version;
        }
    }

    /// Issues an API key and gives it to the gateways, with the token that [`Gateway::post`] sends.
    pub fn key(&self, interface: &str, agency: &str, system: &str) -> String {
        let key = generate(&SystemEntropy);
        let request = v1::IssueApiKeyRequest {
            request_id: String::new(),
            sha256: to_hex(&digest_of(&key)),
            agency: agency.into(),
            system: system.into(),
            purpose: "vetting".into(),
            expires: a_year_from_now(),
        };
        let issue = |user| self.runtime.block_on(self.client(user).issue_api_key(request.clone()));
        match issue("custodian") {
            Err(error) if error.code == "second-person" => issue("policy-officer"),
            issued => issued,
        }
        .expect("a key");
        self.secret(&format!("{interface}.inbound-token"), &inbound_token(interface));
        self.secret(&format!("{interface}.key"), &key);
        key
    }

    /// Creates or replaces the declaration of an interface, with a second person's approval if it needs one.
    pub fn declare(&self, interface: v1::Interface) {
        let (registrar, request) =
            (self.client("registrar"), v1::GetInterfaceRequest { name: interface.name.clone(), version: 0 });
        let version = match self.runtime.block_on(registrar.get_interface(request)) {
            Err(error) if error.kind == ErrorKind::NotFound => 0,
            found => found.expect("a declaration").version,
        };
        let put = |client: &Client, expected_version| {
            let request = v1::PutInterfaceRequest {
                request_id: String::new(),
                interface: Some(interface.clone()),
                expected_version,
            };
            self.runtime.block_on(client.put_interface(request)).expect(&interface.name)
        };
        let first = put(&registrar, version);
        if first.change == "submitted" {
            assert_eq!(put(&self.client("custodian"), first.version).change, "approved");
        }
    }

    /// Writes a file among the gateways' secrets.
    pub fn secret(&self, file: &str, text: &str) {
        write_whole(self.playground.path("data/gateway/secrets"), file, text.as_bytes());
    }

    /// Lets an interface accept a simulated partner's certificate.
    pub fn trust(&self, interface: &str, partner: &Partner) {
        self.secret(&format!("{interface}.ca.pem"), &partner.authority);
    }

    /// A path below the gateways' folder root.
    pub fn folder(&self, path: &str) -> PathBuf {
        self.playground.path("data/gateway/folders").join(path)
    }

    /// Sends a file as a partner does.
    pub fn drop_file(&self, folder: &str, name: &str, content: impl AsRef<[u8]>) {
        write_whole(self.folder(folder).join("in"), name, content.as_ref());
    }

    /// The files that a partner has been sent, in order.
    pub fn sent_files(&self, folder: &str) -> Vec<Vec<u8>> {
        self.files(&format!("{folder}/out"))
    }

    /// The files in a directory below the folder root, by name.
    pub fn files(&self, path: &str) -> Vec<Vec<u8>> {
        read_files(&self.folder(path))
    }
}

/// The bearer token that [`Site::key`] sets up for an interface's partner.
pub fn inbound_token(interface: &str) -> String {
    format!("{interface:_<48}")
}

fn read_files(dir: &Path) -> Vec<Vec<u8>> {
    let mut files = if dir.exists() { files_below(dir) } else { Vec::new() };
    files.sort();
    files.iter().map(|file| std::fs::read(file).expect("a file")).collect()
}

fn write_whole(dir: PathBuf, name: &str, content: &[u8]) {
    let hidden = dir.join(format!(".{name}"));
    std::fs::create_dir_all(&dir).expect("a directory");
    std::fs::write(&hidden, content).expect("a file");
    std::fs::rename(hidden, dir.join(name)).expect("a rename");
}
