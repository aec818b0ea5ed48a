//! `disclosure`: reads and reports the accounting of disclosures (DHS Form 191), records oral and written disclosures,
//! and handles disclosure cases.

use cli_base::error::CliError;
use client::{Client, convert, v1};
use model::access::function::Function;
use model::base::limits::PAGE_MAX;

use crate::commands::accounts::Paging;
use crate::commands::records::lookout::change::Once;
use crate::context::Globals;
use crate::view::disclosure::{Case, Disclosed, Entry, Report, Scope, csv};
use crate::view::disclosure_form::Form;
use crate::view::people::Page;
use crate::view::record::Change;

/// The commands about disclosures.
#[derive(Debug, clap::Subcommand)]
#[command(after_help = HELP)]
pub enum Command {
    /// List disclosures with recipient, record, time and purpose.
    #[command(after_help = LIST_HELP)]
    List(List),
    /// Count disclosures by month, agency and component.
    Report(List),
    /// Produce the accounting of disclosures that a data subject may receive.
    #[command(after_help = ACCOUNT_HELP)]
    Account {
        /// All of the person's record IDs; each record has its own accounting.
        #[arg(required = true, value_name = "RECORD")]
        records: Vec<String>,
        /// CSV, for spreadsheets.
        #[arg(long)]
        csv: bool,
    },
    /// Print a disclosure's DHS Form 191 in three copies; needs print, and is audited.
    Form {
        /// ID of the disclosed record.
        record: String,
        /// The entry's receipt, from `audit disclosure list` [default: the record's only entry].
        #[arg(long, value_name = "HEX")]
        receipt: Option<String>,
    },
    /// Record an oral or written disclosure.
    #[command(after_help = RECORD_HELP)]
    Record(Record),
    /// Open a case to disclose a record that no agreement covers.
    #[command(after_help = REQUEST_HELP)]
    Request(Request),
    /// Approve a case under a Privacy Act condition.
    #[command(after_help = APPROVE_HELP)]
    Approve(Approve),
    /// Refuse a case.
    Refuse {
        /// The case.
        case: String,
        #[command(flatten)]
        once: Once,
    },
    /// Disclose the record of an approved case; a case can be used only once.
    #[command(after_help = USE_HELP)]
    Use {
        /// The case.
        case: String,
        #[command(flatten)]
        once: Once,
    },
    /// Show a case.
    Case {
        /// The case.
        case: String,
    },
    /// List all cases.
    Cases(Paging),
    /// Show or set whose views are recorded as disclosures.
    #[command(after_help = SCOPE_HELP)]
    Scope {
        /// true: include the department's own users; false: external viewers only.
        #[arg(long, value_name = "BOOL")]
        everybody: Option<bool>,
        #[command(flatten)]
        once: Once,
    },
}

const HELP: &str = "\
Views of personal records from outside the department are recorded automatically with their audit event; `audit
prove` proves one from its receipt. Record oral and written disclosures manually. If no agreement covers a record,
request a case: it needs another person's approval and can be used once.

Functions: disclosure-read reads the accounting and cases; disclosure-case records and requests; disclosure-approve
decides; export uses a case.";

const LIST_HELP: &str = "\
Oldest first; --since and --until filter by time of entry. JSON: one entry a line, with the fields of DHS Form 191,
the record, the agreement or condition, and the receipt of its event.

Examples:
  portcullis audit disclosure list --record 780b144bb1754392f38d5b867e618dfe
  portcullis audit disclosure list --agency FBI --since 2026-11-01 --until 2026-12-01 --csv > disclosures.csv
  portcullis audit disclosure report --since 2026-01-01 --component CBP";

const ACCOUNT_HELP: &str = "\
Shows the date, nature, purpose and receiving agency. Omits the names of officers who viewed the record directly and
the Act's exceptions: law enforcement requests under 552a(b)(7), views within the department and level 4 records.
You decide whether to respond: a response reveals that a record exists.

Example:
  portcullis audit disclosure account 780b144bb1754392f38d5b867e618dfe";

const RECORD_HELP: &str = "\
Example:
  portcullis audit disclosure record 780b144bb1754392f38d5b867e618dfe --to 'Sgt. Dana Reed' --agency 'Alaska State Troopers' \\
    --address '5700 E Tudor Rd, Anchorage' --inquiry oral --purpose 'border security' --nature 'warrant and last crossing' \\
    --condition routine-use --reference G --at 2026-11-30T09:15:00Z";

const REQUEST_HELP: &str = "\
The recipient states in writing the information needed, its use and the legal authority. Prints the case ID.

Example:
  portcullis audit disclosure request 780b144bb1754392f38d5b867e618dfe --to 'Sgt. Dana Reed' --agency 'Alaska State Troopers' \\
    --address '5700 E Tudor Rd, Anchorage' --inquiry written --need 'last known address' --use 'serving a warrant' \\
    --authority 'AS 12.25.030'";

const APPROVE_HELP: &str = "\
Requesters cannot approve their own cases. Conditions: need-to-know, foia, routine-use, census, statistics,
archives, law-enforcement, health-or-safety, congress, comptroller-general, court-order, debt-collection, consent.
For routine-use, check the case against the published system notice and give the use's letter.
Another agency's record needs an approver from that agency.

Example:
  portcullis audit disclosure approve 0b1c... --condition routine-use --reference G";

const USE_HELP: &str = "\
Only the requester can use a case, within 30 days of approval. The disclosure is recorded before the record is
shown; give it only to the recipient.

Exit code 7, `R28 CASE`: the case is unapproved, already used or not yours. If the outcome is unknown, retry with
--request-id to get the same response.";

const SCOPE_HELP: &str = "\
The Privacy Act requires an accounting when a record leaves the department. Including internal users adds an entry
for every response that shows a record.

Example:
  portcullis audit disclosure scope --everybody true";

/// Filters for entries.
#[derive(Debug, Clone, clap::Args)]
pub struct List {
    /// Only disclosures of this record.
    #[arg(long, value_name = "ID", default_value = "", hide_default_value = true)]
    record: String,
    /// To this agency.
    #[arg(long, value_name = "A", default_value = "", hide_default_value = true)]
    agency: String,
    /// Only records of this component.
    #[arg(long, value_name = "A", default_value = "", hide_default_value = true)]
    component: String,
    /// Entered at that time or later: YYYY-MM-DD, or RFC 3339.
    #[arg(long, value_name = "TIME")]
    since: Option<String>,
    /// Entered before that time.
    #[arg(long, value_name = "TIME")]
    until: Option<String>,
    /// CSV, for spreadsheets.
    #[arg(long)]
    csv: bool,
}

/// The recipient.
#[derive(Debug, Clone, clap::Args)]
pub struct To {
    /// Recipient's name.
    #[arg(long, value_name = "NAME")]
    to: String,
    /// Recipient's agency.
    #[arg(long, value_name = "A")]
    agency: String,
    /// Recipient's address.
    #[arg(long, value_name = "X")]
    address: String,
    /// Form of the request: written or oral.
    #[arg(long, value_name = "I")]
    inquiry: String,
}

impl To {
    fn message(&self) -> Option<v1::DisclosureRecipient> {
        let Self { to, agency, address, inquiry: _ } = self.clone();
        Some(v1::DisclosureRecipient { name: to, agency, address })
    }
}

/// The authority for the disclosure.
#[derive(Debug, Clone, clap::Args)]
pub struct By {
    /// The condition of the Privacy Act, such as routine-use or court-order.
    #[arg(long, value_name = "C")]
    condition: String,
    /// The routine use by its letter, or the order, request or consent.
    #[arg(long, value_name = "R", default_value = "", hide_default_value = true)]
    reference: String,
}

impl By {
    fn message(self) -> Result<Option<v1::DisclosureBasis>, CliError> {
        let basis = v1::DisclosureBasis { condition: self.condition, reference: self.reference };
        convert::disclosure::basis_from(basis.clone())?;
        Ok(Some(basis))
    }
}

/// Flags of `audit disclosure record`.
#[derive(Debug, clap::Args)]
pub struct Record {
    /// ID of the disclosed record.
    record: String,
    #[command(flatten)]
    to: To,
    /// Purpose of the disclosure.
    #[arg(long, value_name = "P")]
    purpose: String,
    /// General description of the information disclosed.
    #[arg(long, value_name = "N")]
    nature: String,
    #[command(flatten)]
    by: By,
    /// Time of the disclosure [default: now].
    #[arg(long, value_name = "TIME", default_value = "", hide_default_value = true)]
    at: String,
    #[command(flatten)]
    once: Once,
}

/// Flags of `audit disclosure request`.
#[derive(Debug, clap::Args)]
pub struct Request {
    /// ID of the requested record.
    record: String,
    #[command(flatten)]
    to: To,
    /// What information is needed.
    #[arg(long, value_name = "N")]
    need: String,
    /// Intended use.
    #[arg(long = "use", value_name = "U")]
    intended_use: String,
    /// Recipient's legal authority.
    #[arg(long, value_name = "X")]
    authority: String,
    #[command(flatten)]
    once: Once,
}

/// Flags of `audit disclosure approve`.
#[derive(Debug, clap::Args)]
pub struct Approve {
    /// The case.
    case: String,
    #[command(flatten)]
    by: By,
    #[command(flatten)]
    once: Once,
}

/// Runs the subcommand.
pub async fn run(globals: &Globals, command: Command) -> Result<(), CliError> {
    match command {
        Command::List(args) => list(globals, args).await,
        Command::Report(args) => report(globals, args).await,
        Command::Account { records, csv } => account(globals, records, csv).await,
        Command::Form { record, receipt } => form(globals, record, receipt).await,
        Command::Record(args) => record(globals, args).await,
        Command::Request(args) => request(globals, args).await,
        Command::Approve(Approve { case, by, once }) => decide(globals, case, by.message()?, once).await,
        Command::Refuse { case, once } => decide(globals, case, None, once).await,
        Command::Use { case, once } => {
            let client = globals.client_for(Function::Export)?;
            let request_id = once.id(&client);
            let message = v1::UseDisclosureRequest { request_id: request_id.clone(), case };
            let disclosed = Disclosed::new(client.disclose(message).await?, request_id);
            globals.output.show(&disclosed, Disclosed::to_text)
        }
        Command::Case { case } => {
            let client = globals.client_for(Function::DisclosureRead)?;
            let found = client.disclosure_case(v1::GetDisclosureCaseRequest { case }).await?;
            globals.output.show(&Case::new(found.case.unwrap_or_default(), found.audit), Case::to_text)
        }
        Command::Cases(paging) => cases(globals, paging).await,
        Command::Scope { everybody, once } => scope(globals, everybody, once).await,
    }
}

/// Calls `take` with each page of the matching entries. The paging ends, because this command's own queries add audit
/// events but no disclosures. Fails if entries may be missing.
async fn for_each_page(
    client: &Client,
    args: &List,
    for_subject: bool,
    mut take: impl FnMut(Vec<Entry>) -> Result<(), CliError>,
) -> Result<(), CliError> {
    let mut message = v1::ListDisclosuresRequest {
        record: args.record.clone(),
        agency: args.agency.clone(),
        component: args.component.clone(),
        since: args.since.clone().unwrap_or_default(),
        until: args.until.clone().unwrap_or_default(),
        for_subject,
        from: None,
        from_added: Vec::new(),
        limit: PAGE_MAX as u32,
    };
    // The audit groups that had no quorum, so that their newest entries may be missing.
    let mut behind = Vec::new();
    loop {
        let page = client.list_disclosures(message.clone()).await?;
        take(page.entries.into_iter().map(Entry::from).collect())?;
        behind = if page.behind.is_empty() { behind } else { page.behind };
        match page.next {
            Some(next) => (message.from, message.from_added) = (Some(next), page.next_added),
            None => return super::refuse_behind(&behind),
        }
    }
}

/// Prints entries one per line, or as CSV.
fn show(globals: &Globals, entries: &[Entry], as_csv: bool) -> Result<(), CliError> {
    match as_csv {
        true => globals.output.bytes(&csv(entries.iter().map(Entry::cells))?),
        false => entries.iter().try_for_each(|entry| globals.output.show(entry, Entry::to_text)),
    }
}

fn heading<const N: usize>(globals: &Globals, names: [&str; N]) -> Result<(), CliError> {
    globals.output.bytes(&csv([names.map(str::to_string)])?)
}

async fn list(globals: &Globals, args: List) -> Result<(), CliError> {
    let client = globals.client_for(Function::DisclosureRead)?;
    if args.csv {
        heading(globals, Entry::CELLS)?;
    }
    for_each_page(&client, &args, false, |entries| show(globals, &entries, args.csv)).await
}

async fn report(globals: &Globals, args: List) -> Result<(), CliError> {
    let client = globals.client_for(Function::DisclosureRead)?;
    let mut all = Vec::new();
    for_each_page(&client, &args, false, |entries| {
        all.extend(entries);
        Ok(())
    })
    .await?;
    let report = Report::of(&all, args.since, args.until);
    if args.csv {
        heading(globals, Report::CELLS)?;
        return globals.output.bytes(&csv(report.cells())?);
    }
    globals.output.show(&report, Report::to_text)
}

async fn account(globals: &Globals, records: Vec<String>, as_csv: bool) -> Result<(), CliError> {
    let client = globals.client_for(Function::DisclosureRead)?;
    let mut all = Vec::new();
    for record in records {
        let (agency, component) = (String::new(), String::new());
        let args = List { record, agency, component, since: None, until: None, csv: as_csv };
        for_each_page(&client, &args, true, |entries| {
            all.extend(entries);
            Ok(())
        })
        .await?;
    }
    all.sort_by(|a, b| (&a.disclosed_at, a.index).cmp(&(&b.disclosed_at, b.index)));
    if as_csv {
        heading(globals, Entry::CELLS)?;
    }
    show(globals, &all, as_csv)
}

async fn form(globals: &Globals, record: String, receipt: Option<String>) -> Result<(), CliError> {
    convert::disclosure::id("record", &record)?;
    let client = globals.client_with(Function::DisclosureRead, Function::Print).await?;
    let args = List { record, agency: String::new(), component: String::new(), since: None, until: None, csv: false };
    let (mut found, mut count) = (None, 0);
    for_each_page(&client, &args, false, |entries| {
        for entry in entries.into_iter().filter(|it| receipt.as_ref().is_none_or(|wanted| *wanted == it.receipt)) {
            (found, count) = (Some(entry), count + 1);
        }
        Ok(())
    })
    .await?;
    let entry = found.filter(|_| count == 1).ok_or_else(|| {
        let problem = match count {
            0 => "no disclosure of this record matches; see `audit disclosure list`".to_string(),
            _ => format!("{count} disclosures match; choose a receipt from `audit disclosure list`"),
        };
        CliError::flag("--receipt", problem)
    })?;
    let request = v1::CopyRequest { what: format!("DHS-191 {}", entry.receipt), records: vec![args.record] };
    globals.output.show(&Form::new(entry, client.authorise_printout(request).await?), Form::to_text)
}

async fn record(globals: &Globals, args: Record) -> Result<(), CliError> {
    let client = globals.client_for(Function::DisclosureCase)?;
    let request_id = args.once.id(&client);
    let message = v1::RecordDisclosureRequest {
        request_id: request_id.clone(),
        record: args.record,
        to: args.to.message(),
        inquiry: args.to.inquiry,
        purpose: args.purpose,
        nature: args.nature,
        basis: args.by.message()?,
        disclosed_at: args.at,
    };
    let change = Change::new(client.record_disclosure(message).await?, request_id);
    change.warnings.iter().for_each(|warning| cli_base::output::note(warning.to_line()));
    globals.output.show(&change, |change| format!("entered {}", change.id))
}

async fn request(globals: &Globals, args: Request) -> Result<(), CliError> {
    let client = globals.client_for(Function::DisclosureCase)?;
    let request_id = args.once.id(&client);
    let message = v1::RequestDisclosureRequest {
        request_id: request_id.clone(),
        record: args.record,
        to: args.to.message(),
        inquiry: args.to.inquiry,
        need: args.need,
        intended_use: args.intended_use,
        authority: args.authority,
    };
    convert::disclosure::case_text_from(&message)?;
    let change = Change::new(client.request_disclosure(message).await?, request_id);
    globals.output.show(&change, |change| format!("case {}: another person must approve it", change.id))
}

async fn decide(
    globals: &Globals,
    case: String,
    basis: Option<v1::DisclosureBasis>,
    once: Once,
) -> Result<(), CliError> {
    let client = globals.client_for(Function::DisclosureApprove)?;
    let request_id = once.id(&client);
    let decision = if basis.is_some() { "approved" } else { "refused" };
    let message = v1::DecideDisclosureRequest { request_id: request_id.clone(), case, basis };
    let change = Change::new(client.decide_disclosure(message).await?, request_id);
    globals.output.show(&change, |change| format!("{decision} case {}", change.id))
}

async fn cases(globals: &Globals, paging: Paging) -> Result<(), CliError> {
    let (client, page_size) = (globals.client_for(Function::DisclosureRead)?, paging.size());
    let read = async |page_token| {
        let message = v1::ListDisclosureCasesRequest { page_size, page_token };
        let v1::ListDisclosureCasesResponse { cases, next_page_token, audit } =
            client.disclosure_cases(message).await?;
        Ok(Page::new(cases.into_iter().map(|one| Case::new(one, None)), next_page_token, audit))
    };
    paging.show(globals, read, Case::to_line).await
}

async fn scope(globals: &Globals, everybody: Option<bool>, once: Once) -> Result<(), CliError> {
    let client = globals.client_for(Function::DisclosureRead)?;
    if everybody.is_some() {
        globals.require(&client, Function::DisclosureApprove, Function::DisclosureRead, crate::functions::ASK).await?;
    }
    let before = client.disclosure_scope(v1::GetDisclosureScopeRequest {}).await?;
    let Some(everybody) = everybody else {
        return globals.output.show(&Scope::from(before), Scope::to_text);
    };
    let client = globals.client_for(Function::DisclosureApprove)?;
    let request_id = once.id(&client);
    let (message_id, expected_version) = (request_id.clone(), before.version);
    let message = v1::SetDisclosureScopeRequest { request_id: message_id, everybody, expected_version };
    let change = Change::new(client.set_disclosure_scope(message).await?, request_id);
    globals.output.show(&change, Change::to_text)
}
