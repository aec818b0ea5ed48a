//! `partner test --sample`: explains the faults of a partner's file, and sends it nowhere.

use std::path::Path;

use cli_base::error::CliError;
use cli_base::files::{read_text, read_up_to};
use cli_base::output::note;
use cli_base::system::SystemClock;
use client::v1;
use gateway::sample::{BYTES_MAX, Flaw, Report, check, check_reply};
use model::access::function::Function;
use model::access::interface::Dialect;
use model::base::time::Clock;
use serde::Serialize;

use crate::commands::partners::interface::declare::catalogue;
use crate::context::Globals;
use crate::view::columns;

#[derive(Serialize)]
struct Checked<'a> {
    interface: &'a str,
    /// Whether the declaration came from the cluster, and not from the catalogue.
    declared: bool,
    passed: bool,
    #[serde(flatten)]
    report: Report,
}

/// Unless `is_declared`, a name in the catalogue means that entry, and no cluster is needed. `secrets` is the
/// gateway's directory, with the settings by which it reads Nlets' replies.
pub(super) async fn run(
    globals: &Globals,
    name: &str,
    file: &Path,
    is_declared: bool,
    secrets: Option<&Path>,
) -> Result<(), CliError> {
    let message = read_up_to(file, BYTES_MAX as u64).map_err(|error| CliError::path(file, error))?;
    let (interface, declared) = match catalogue()?.into_iter().find(|it| !is_declared && it.name == name) {
        Some(entry) => (entry, false),
        None if is_declared => (in_force(globals, name).await?, true),
        None => {
            let hint = |_: &CliError| note(format!("{name} is not in `portcullis partner interface catalogue`"));
            (in_force(globals, name).await.inspect_err(hint)?, true)
        }
    };
    let speaks_nlets = interface.query.as_ref().is_some_and(|it| it.protocol == Dialect::NletsXml.code());
    let report = if speaks_nlets && interface.inbound.is_empty() {
        let settings = secrets.map(|dir| dir.join(format!("{name}.nlets")));
        let settings =
            settings.map(|path| read_text(&path).map_err(|error| CliError::path(&path, error))).transpose()?;
        check_reply(settings.as_deref(), &message)
    } else {
        check(&interface, &message, SystemClock.now())
    };
    let report = report.map_err(|error| CliError::Usage(format!("{name}: {error}")))?;
    let checked = Checked { interface: name, declared, passed: report.faults.is_empty(), report };
    globals.output.show(&checked, Checked::to_text)?;
    if checked.passed { Ok(()) } else { Err(CliError::Failed(format!("{} has faults", file.display()))) }
}

async fn in_force(globals: &Globals, name: &str) -> Result<v1::Interface, CliError> {
    let client = globals.client_for(Function::InterfaceManage)?;
    let record = client.get_interface(v1::GetInterfaceRequest { name: name.into(), version: 0 }).await?;
    Ok(record.interface.unwrap_or_default())
}

impl Checked<'_> {
    fn to_text(&self) -> String {
        let Report { read, meaning, faults, warnings } = &self.report;
        let line = |kind: &str, it: &Flaw| {
            let row = it.row.map(|row| row.to_string()).unwrap_or_default();
            vec![kind.to_string(), row, it.field.clone(), it.cause.clone()]
        };
        let lines = faults.iter().map(|it| line("fault", it)).chain(warnings.iter().map(|it| line("warning", it)));
        let is_clean = faults.is_empty() && warnings.is_empty();
        let table = if is_clean { String::new() } else { columns(&["kind", "row", "field", "cause"], lines) };
        let meaning = meaning.as_ref().map(|it| format!("The reply is read as {it}.\n")).unwrap_or_default();
        format!(
            "{table}{meaning}Checked against the {} {}. Read: {read}; faults: {}; warnings: {}. Nothing was stored.",
            if self.declared { "interface" } else { "catalogue entry" },
            self.interface,
            faults.len(),
            warnings.len()
        )
    }
}
