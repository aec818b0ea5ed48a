//! `partner test`: follows each connection of a partner step by step, and stops at the first step that fails.

use std::io::IsTerminal;
use std::path::{Path, PathBuf};
use std::time::Duration;

use cli_base::error::CliError;
use cli_base::output::note;
use cli_base::system::{SystemClock, SystemEntropy};
use client::federation::{WAIT_MS_MAX, status};
use client::{Client, v1};
use model::access::api_key::digest_of;
use model::access::function::Function;
use model::access::interface::Setting;
use model::base::ids::to_hex;
use model::base::time::{Clock, Entropy};
use serde::Serialize;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::sample::{self, Finding, Sample, quoted};
use super::secrets::{INBOUND_TOKEN, read_secret};
use crate::commands::accounts::api_key::all_keys;
use crate::commands::accounts::invite::{PortalFlag, web_address};
use crate::commands::accounts::proposal;
use crate::commands::partners::answers::request_of;
use crate::context::Globals;
use crate::install::site::Site;
use crate::view::columns;

const POLL_EVERY: Duration = Duration::from_millis(500);
/// Longer than any partner's deadline.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(40);
const KEY_VARIABLE: &str = "PORTCULLIS_API_KEY";

pub(super) const HELP: &str = r#"No sample stores a record. A carrier's is a manifest that is marked as a test, and a feed's is a message without items.
Screening and federated partners get a query for an invented name. Nothing is sent over AMQP or SFTP, in the formats
enoad, eapis and nist-itl, or to a feed that only sends.
Needs interface-manage, user-view for a screening partner, and ncic-query for NCIC, Nlets, CLETS and CPIC.
It exits with 1 if a step fails.

JSON: {"partner","passed","steps":[{"connection","step","outcome","detail"}]}; "outcome" is ok, failed or skipped.

--sample checks a file that the partner would send, or its reply in nlets-xml, and lists each fault with row,
field and cause. The file stays on this machine. A catalogue entry needs no cluster. It exits with 1 if there is a fault.

JSON with --sample: {"interface","declared","passed","read","meaning","faults":[{"row","field","cause"}],"warnings":[...]}.

Examples:
  portcullis partner test AIR
  portcullis partner test BANK --key-file bank.key
  portcullis partner test air-carrier --declared --sample flight.edi"#;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The partner's agency, or one interface. With --sample: a catalogue entry, or else an interface.
    #[arg(value_name = "NAME")]
    partner: String,
    /// Check this file of the partner instead of the connection.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["key_file", "gateway", "folder_root", "ca", "wait"])]
    sample: Option<PathBuf>,
    /// Check the sample against the declared interface, even if the catalogue has an entry of that name.
    #[arg(long, requires = "sample")]
    declared: bool,
    /// A file with a screening partner's API key [default: PORTCULLIS_API_KEY, or else a prompt].
    #[arg(long, value_name = "FILE")]
    key_file: Option<PathBuf>,
    #[command(flatten)]
    portal: PortalFlag,
    /// The address at which partners reach the gateway [default: the installation's].
    #[arg(long, value_name = "URL", value_parser = web_address)]
    gateway: Option<String>,
    /// The gateway's secrets directory [default: the installation's].
    #[arg(long, value_name = "DIR")]
    secrets: Option<PathBuf>,
    /// The directory of the gateway's drop folders [default: the installation's].
    #[arg(long, value_name = "DIR")]
    folder_root: Option<PathBuf>,
    /// The CAs of the server that gets the sample, PEM [default: the system's and the installation's].
    #[arg(long, value_name = "FILE")]
    ca: Option<PathBuf>,
    /// How long to wait for the gateway at each step.
    #[arg(long, value_name = "SECONDS", default_value_t = 20, value_parser = clap::value_parser!(u64).range(..=600))]
    wait: u64,
}

#[derive(Serialize)]
struct Step {
    connection: String,
    step: &'static str,
    outcome: &'static str,
    detail: String,
}

/// The steps so far, of all connections.
#[derive(Default)]
struct Steps(Vec<Step>);

impl Steps {
    /// None if the step failed.
    fn add(&mut self, connection: &str, step: &'static str, finding: Finding) -> Option<()> {
        let (outcome, passed) = if finding.is_ok() { ("ok", Some(())) } else { ("failed", None) };
        let (Ok(detail) | Err(detail)) = finding;
        self.0.push(Step { connection: connection.into(), step, outcome, detail });
        passed
    }

    fn skip(&mut self, connection: &str, step: &'static str, detail: &str) {
        self.0.push(Step { connection: connection.into(), step, outcome: "skipped", detail: detail.into() });
    }
}

struct Tester<'a> {
    globals: &'a Globals,
    args: &'a Args,
    client: Client,
    site: Site,
    /// The cluster's CA, and the portal's certificate if that is self-signed.
    own_authorities: Vec<PathBuf>,
    /// Marks this run's samples.
    reference: String,
}

pub(super) async fn run(globals: &Globals, args: &Args) -> Result<(), CliError> {
    if let Some(file) = &args.sample {
        return super::sample_file::run(globals, &args.partner, file, args.declared, args.secrets.as_deref()).await;
    }
    let (context, path) = (globals.acting_for(Function::InterfaceManage)?, globals.context_path()?);
    let entropy = SystemEntropy::open().map_err(|error| CliError::io("randomness", error))?;
    let site = Site::of(path);
    let tester = Tester {
        globals,
        args,
        client: context.client(path)?,
        own_authorities: context.tls.map(|tls| tls.ca).into_iter().chain(site.portal_certificate.clone()).collect(),
        site,
        reference: format!("TEST{}", to_hex(&entropy.sixteen()[..5]).to_uppercase()),
    };
    let Steps(steps) = tester.all().await?;
    let failed = steps.iter().find(|step| step.outcome == "failed");
    let row = |it: &Step| vec![it.connection.clone(), it.step.into(), it.outcome.into(), it.detail.clone()];
    let report = json!({ "partner": args.partner, "passed": failed.is_none(), "steps": steps });
    globals.output.show(&report, |_| columns(&["connection", "step", "outcome", "detail"], steps.iter().map(row)))?;
    failed.map_or(Ok(()), |it| Err(CliError::Failed(format!("{}: the step `{}` failed", it.connection, it.step))))
}

impl Tester<'_> {
    async fn all(&self) -> Result<Steps, CliError> {
        let (name, mut steps) = (&self.args.partner, Steps::default());
        let records = self.client.list_interfaces(v1::ListInterfacesRequest {}).await?.interfaces;
        let mut interfaces = Vec::from_iter(records.into_iter().filter_map(|record| record.interface));
        interfaces.retain(|it| it.partner == *name || it.name == *name);
        for interface in &interfaces {
            self.interface(interface, &mut steps).await;
        }
        for agreement in self.screening_agreements().await? {
            self.screening(&agreement, &mut steps).await;
        }
        let has_connection = !steps.0.is_empty();
        let proposals = proposal::list(&self.client, false).await?;
        for pending in proposals.iter().filter(|it| it.kind == "partner" && it.subjects.contains(name)) {
            let detail = format!("it is not approved yet; see `portcullis approve {} --show`", pending.id);
            if has_connection {
                steps.skip(name, "approval", &detail);
            } else {
                steps.add(name, "approval", Err(detail));
            }
        }
        if steps.0.is_empty() {
            let detail = "no interface, screening agreement or proposal that you may see has this name or agency";
            let upper = name.to_uppercase();
            let hint = if upper == *name { String::new() } else { format!("; case matters, so try {upper}") };
            steps.add(name, "name", Err(format!("{detail}{hint}")));
        }
        Ok(steps)
    }

    /// The agency's agreements for the portal's APIs, unless they were ended.
    async fn screening_agreements(&self) -> Result<Vec<v1::Agreement>, CliError> {
        if !self.globals.may_use(&self.client, Function::UserView).await {
            note("without user-view, only interfaces are tested");
            return Ok(Vec::new());
        }
        let request = v1::ListAgreementsRequest { agency: self.args.partner.clone() };
        let mut agreements = self.client.list_agreements(request).await?.agreements;
        let screens = |terms: &v1::AgreementTerms| {
            !terms.systems.is_empty() && terms.functions.iter().any(|it| it == Function::SubjectQuery.code())
        };
        agreements.retain(|it| it.ended.is_none() && it.terms.as_ref().is_some_and(screens));
        Ok(agreements)
    }

    fn authorities(&self) -> Result<tempfile::NamedTempFile, String> {
        sample::authorities(self.args.ca.as_deref(), &self.own_authorities).map_err(|it| format!("--ca: {it}"))
    }

    async fn screening(&self, agreement: &v1::Agreement, steps: &mut Steps) -> Option<()> {
        let id = &agreement.id;
        let finding = match agreement.in_force {
            true => Ok(format!("in force until {}", agreement.until)),
            false => Err(format!("is not in force; see `portcullis access agreement show {} {id}`", agreement.agency)),
        };
        steps.add(id, "agreement", finding)?;
        let key = match self.key() {
            Ok(key) => key,
            Err(error) => return steps.add(id, "key", Err(error.to_string())),
        };
        if self.globals.may_use(&self.client, Function::AgreementApprove).await {
            steps.add(id, "key", self.check_key(&key).await)?;
        } else {
            steps.skip(id, "key", "without agreement-approve, it is not known whose key this is");
        }
        steps.add(id, "sample", self.call_portal(&key).await)
    }

    fn key(&self) -> Result<String, CliError> {
        if let Some(path) = &self.args.key_file {
            return read_secret(path);
        }
        if let Ok(key) = std::env::var(KEY_VARIABLE) {
            return Ok(key.trim().to_string());
        }
        if !std::io::stdin().is_terminal() {
            return Err(CliError::Usage(format!("give the key of `partner add` in --key-file or {KEY_VARIABLE}")));
        }
        note("API key:");
        rpassword::read_password().map(|key| key.trim().to_string()).map_err(|error| CliError::io("terminal", error))
    }

    async fn check_key(&self, key: &str) -> Finding {
        let (sha256, keys) = (to_hex(&digest_of(key)), all_keys(&self.client).await.map_err(|it| it.to_string())?);
        match keys.iter().find(|it| it.sha256 == sha256 && it.agency == self.args.partner) {
            Some(it) if it.state == "active" => Ok(format!("active until {}", it.expires)),
            Some(it) => Err(format!("is {}; issue another with `portcullis partner api-key issue`", it.state)),
            None => Err(format!("is not a key of {}", self.args.partner)),
        }
    }

    async fn call_portal(&self, key: &str) -> Finding {
        let portal = self.args.portal.url(&self.site).ok_or("no portal is known; give --portal")?;
        let (url, authorities) = (format!("{portal}/match/default"), self.authorities()?);
        let (status, body) =
            sample::post(&url, authorities.path(), key, "application/json", sample::match_request()).await?;
        let answer: Value = serde_json::from_str(&body).unwrap_or_default();
        match status == 200 && answer["responses"]["sample"]["results"].is_array() {
            true => Ok(format!("{url} answered")),
            false => Err(format!("{url} answered with {}", quoted(status, &body))),
        }
    }

    async fn interface(&self, interface: &v1::Interface, steps: &mut Steps) -> Option<()> {
        let name = &interface.name;
        let status = match self.settled_status(name).await {
            Ok(status) => status,
            Err(error) => return steps.add(name, "interface", Err(error.to_string())),
        };
        let failure = |state: &str, detail: String| (status.state == state).then_some(detail);
        let disabled = failure("disabled", format!("is disabled; see `portcullis partner interface show {name}`"));
        steps.add(name, "interface", disabled.map_or_else(|| Ok("enabled".into()), Err))?;
        let show = format!("portcullis access agreement show {} {}", interface.partner, interface.agreement);
        let lapsed = failure("no-agreement", format!("is not in force, or does not cover it; see `{show}`"));
        steps.add(name, "agreement", lapsed.map_or_else(|| Ok("in force".into()), Err))?;
        steps.add(name, "gateway", gateway_finding(name, &status))?;
        if interface.query.is_some() {
            self.query(interface, steps).await?;
        }
        if interface.inbound.is_empty() || !["https", "folder"].contains(&interface.transport.as_str()) {
            if interface.query.is_none() {
                steps.skip(name, "sample", "none is sent over AMQP or SFTP, or to a partner that only receives");
            }
            return Some(());
        }
        if Setting::Format.dialect(&interface.format).is_some() {
            steps.skip(name, "sample", "this format has no harmless message; check a file with --sample");
            return Some(());
        }
        steps.add(name, "sample", self.send(interface).await)?;
        // The gateway also consumes a file that it cannot parse, so check that no dead letter was added.
        match self.status(name).await {
            Ok(after) if after.dead_letters <= status.dead_letters => Some(()),
            Ok(_) => {
                steps.add(name, "dead-letters", Err(format!("see `portcullis partner interface dead-letters {name}`")))
            }
            Err(error) => steps.add(name, "dead-letters", Err(error.to_string())),
        }
    }

    async fn status(&self, name: &str) -> Result<v1::InterfaceStatus, CliError> {
        let record = self.client.get_interface(v1::GetInterfaceRequest { name: name.into(), version: 0 }).await?;
        Ok(record.status.unwrap_or_default())
    }

    /// A gateway notices a new interface only after some seconds.
    async fn settled_status(&self, name: &str) -> Result<v1::InterfaceStatus, CliError> {
        let end = Instant::now() + Duration::from_secs(self.args.wait);
        loop {
            let status = self.status(name).await?;
            if status.state != "no-gateway" || Instant::now() >= end {
                return Ok(status);
            }
            sleep(POLL_EVERY).await;
        }
    }

    fn secrets(&self) -> Result<&Path, String> {
        let dir = self.args.secrets.as_deref().or(self.site.gateway_secrets.as_deref());
        dir.ok_or_else(|| "the gateway's secrets are not known here; give --secrets on its machine".into())
    }

    async fn send(&self, interface: &v1::Interface) -> Finding {
        let sample = Sample::for_interface(interface, self.reference.clone(), SystemClock.now())?;
        if interface.transport == "folder" {
            let root = self.args.folder_root.as_ref().or(self.site.gateway_folders.as_ref());
            let root =
                root.ok_or("the drop folders are not known here; give --folder-root on the gateway's machine")?;
            return sample.drop_in(&root.join(&interface.address), Duration::from_secs(self.args.wait)).await;
        }
        let gateway = self.args.gateway.as_ref().or(self.site.gateway_url.as_ref());
        let gateway = gateway.ok_or("the gateway has no known address; set its `listen`, or give --gateway")?;
        let file = self.secrets()?.join(format!("{}.{INBOUND_TOKEN}", interface.name));
        let (token, authorities) = (read_secret(&file).map_err(|error| error.to_string())?, self.authorities()?);
        sample.post(&format!("{gateway}/interfaces/{}", interface.name), authorities.path(), &token).await
    }

    async fn query(&self, interface: &v1::Interface, steps: &mut Steps) -> Option<()> {
        let name = &interface.name;
        let service = interface.query.as_ref().map_or("", |it| it.service.as_str());
        if service == "face" {
            steps.skip(name, "query", "this service only compares photographs; try `portcullis document face compare`");
            return Some(());
        }
        if ["iii", "personnel"].contains(&service) {
            steps.skip(name, "query", "this service answers only for a real case or employee");
            return Some(());
        }
        let (route, answer) = match self.globals.may_use(&self.client, Function::NcicQuery).await {
            true => ("through the cluster", self.query_through_cluster(name).await.map_err(|error| error.to_string())),
            false if service == "other" => {
                ("from this machine, since you lack ncic-query", self.query_directly(interface).await)
            }
            // Every query of a police system needs a certified person and an audit event (R10).
            false => {
                return steps.add(name, "query", Err(format!("only a holder of ncic-query may query {service}")));
            }
        };
        let finding = answer.and_then(|(state, detail)| match state == status::CHECKED {
            true => Ok(format!("the partner answered, asked {route}")),
            false => Err(format!("{state}, asked {route}: {detail}")),
        });
        steps.add(name, "query", finding)
    }

    /// The partner's status and its detail.
    async fn query_through_cluster(&self, name: &str) -> Result<(String, String), CliError> {
        let query = v1::ScreenRequest { name: sample::NAME.into(), ..Default::default() };
        let request = v1::AskPartnersRequest { partners: vec![name.into()], ..request_of(query) };
        let (id, end) = (self.client.ask_partners(request).await?.id, Instant::now() + ANSWER_TIMEOUT);
        loop {
            let request = v1::GetFederatedRequest { id: id.clone(), wait_ms: WAIT_MS_MAX, seen: 0 };
            let result = self.client.federated_result(request).await?;
            if !result.pending || Instant::now() >= end {
                let partner = result.partners.into_iter().next().unwrap_or_default();
                return Ok((partner.status, partner.detail));
            }
            sleep(POLL_EVERY).await;
        }
    }

    /// Calls the partner with the gateway's code and secrets.
    async fn query_directly(&self, interface: &v1::Interface) -> Result<(String, String), String> {
        let config = self.client.config();
        let task = v1::PartnerTask {
            id: format!("query-{}", self.reference),
            kind: "query".into(),
            user: config.user.clone(),
            agency: config.agency.clone(),
            port: config.port.clone(),
            subjects: vec![v1::PartnerSubject { name: sample::NAME.into(), ..Default::default() }],
            ..Default::default()
        };
        // Leave out the cluster's CA, as the gateway does when it verifies a partner's server.
        let authorities = sample::authorities(self.args.ca.as_deref(), &[]).map_err(|it| format!("--ca: {it}"))?;
        let answer = gateway::probe::ask(interface, self.secrets()?, authorities.path(), &task).await;
        answer.map(|it| (it.status, it.detail)).map_err(|error| error.to_string())
    }
}

fn gateway_finding(name: &str, status: &v1::InterfaceStatus) -> Finding {
    match status.state.as_str() {
        "running" => Ok(format!("{} runs it; dead letters: {}", status.holder, status.dead_letters)),
        "no-gateway" => Err(format!("none runs it; start one that can read an active API key in {name}.key")),
        "failing" => Err(status.last_error.clone()),
        // Send no sample: it would count as fresh data and clear the alarm.
        state => Err(format!("the interface is {state}; see `portcullis partner interface show {name}`")),
    }
}
