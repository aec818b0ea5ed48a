//! `approve`: lists, shows, signs, rejects and withdraws proposals.

use std::io::IsTerminal;

use cli_base::error::CliError;
use cli_base::output::{confirm, note};
use client::{Client, ClientError, ErrorKind, v1};
use model::base::error::RefusalCode;
use model::base::ids::RecordId;
use serde_json::{Value, json};

use super::proposal::{Progress, get, list, paragraphs};
use crate::context::Globals;
use crate::install::succession::transfer_default;
use crate::messages::to_json;
use crate::view::columns;

const HELP: &str = r#"Without arguments it lists what waits for you. To approve, it shows the text that your key will sign, and asks.
A proposal takes effect with the last signature that it needs, and expires after seven days. Needs feature level 13.

In an installation's folder, the second administrator adds --as NAME.

JSON: the list is {"waiting":[...],"others":[...]}. Otherwise {"proposals":[{"proposal","state","summary","needs",...}]};
"state" is approved once it has taken effect.

Examples:
  portcullis approve
  portcullis --as bob approve --all
  portcullis approve ID --reject --reason "Wrong port""#;

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// List, approve, reject or withdraw proposals, such as new users and partners.
    #[command(after_help = HELP)]
    Approve(Args),
}

#[derive(Debug, clap::Args)]
#[command(group(clap::ArgGroup::new("verb")))]
pub(crate) struct Args {
    /// The proposals.
    #[arg(value_name = "ID")]
    ids: Vec<RecordId>,
    /// Every proposal that waits for you, except signing keys, replacements, trusted roots and federated partners.
    #[arg(long, conflicts_with_all = ["ids", "reject", "withdraw"])]
    all: bool,
    /// Sign without asking; required without a terminal.
    #[arg(long, short)]
    yes: bool,
    /// Only show the proposals.
    #[arg(long, group = "verb")]
    show: bool,
    /// Reject other people's proposals.
    #[arg(long, group = "verb")]
    reject: bool,
    /// Withdraw your own proposals.
    #[arg(long, group = "verb")]
    withdraw: bool,
    /// Why you reject them; the proposer sees it.
    #[arg(long, value_name = "TEXT")]
    reason: Option<String>,
    /// Also list the closed proposals of the last seven days.
    #[arg(long, conflicts_with_all = ["ids", "all"])]
    closed: bool,
}

pub(crate) async fn run(globals: &Globals, Command::Approve(args): Command) -> Result<(), CliError> {
    let is_listing = args.ids.is_empty() && !args.all;
    if is_listing && (args.yes || args.show || args.reject || args.withdraw) {
        return Err(CliError::Usage("name the proposals by ID, or approve them with --all".into()));
    }
    if args.reason.is_some() && !args.reject {
        return Err(CliError::flag("--reason", "is only for --reject"));
    }
    let client = globals.client()?;
    if is_listing {
        return show_list(globals, list(&client, args.closed).await?);
    }
    let proposals = selected(&client, &args).await?;
    if args.show {
        let text = paragraphs(proposals.iter().map(|proposal| Some(review(proposal))));
        return globals.output.show(&json!({ "proposals": rows(&proposals)? }), |_| or_nothing(text));
    }
    proposals.iter().try_for_each(|proposal| check_open(proposal, &args))?;
    if !args.reject && !args.withdraw && !proposals.is_empty() {
        confirm_approval(&client, &proposals, args.yes)?;
    }
    let (mut done, mut failure) = (Vec::new(), None);
    for proposal in proposals {
        let id = proposal.id.clone();
        let replaced = if proposal.kind == "replacement" { proposal.subjects.clone() } else { Vec::new() };
        match decide(&client, proposal, &args).await {
            Ok(progress) => {
                if let ([leaving, successor], "approved") = (replaced.as_slice(), progress.state.as_str()) {
                    transfer_default(globals.context_path()?, leaving, successor);
                }
                done.push(progress);
            }
            Err(error) => {
                note(format!("stopped at proposal {id}"));
                failure = Some(error);
                break;
            }
        }
    }
    if failure.is_none() || !done.is_empty() {
        let text = Vec::from_iter(done.iter().map(outcome)).join("\n");
        globals.output.show(&json!({ "proposals": done }), |_| or_nothing(text))?;
    }
    failure.map_or(Ok(()), |error| Err(error.into()))
}

fn or_nothing(text: String) -> String {
    if text.is_empty() { "Nothing waits for you.".into() } else { text }
}

/// The proposals that the arguments name, each read whole.
async fn selected(client: &Client, args: &Args) -> Result<Vec<v1::Proposal>, CliError> {
    let mut ids = Vec::from_iter(args.ids.iter().map(ToString::to_string));
    if args.all {
        for proposal in list(client, false).await?.into_iter().filter(|proposal| proposal.may_approve) {
            match required_manual_check(&proposal) {
                Some(check) => note(format!("left out {}: {check}, then approve it by ID", proposal.id)),
                None => ids.push(proposal.id),
            }
        }
    }
    let mut proposals = Vec::<v1::Proposal>::new();
    for id in ids {
        if proposals.iter().all(|proposal| proposal.id != id) {
            proposals.push(get(client, &id).await?);
        }
    }
    Ok(proposals)
}

/// What the approver must do first, if `--all` may not sign the proposal.
fn required_manual_check(proposal: &v1::Proposal) -> Option<&'static str> {
    // Match on the signed text: unlike the summary, it never changes between releases.
    let has = |start: &str| proposal.text.lines().any(|line| line.starts_with(start));
    match proposal.kind.as_str() {
        // Someone with a stolen session can propose their own key, and only the key's fingerprint reveals that.
        "signing-key" => Some("compare the key's fingerprint with its holder"),
        "replacement" => Some("check with the successor that they alone have the folder, and compare its fingerprint"),
        "trust-roots" => Some("compare the certificates' fingerprints with an independent source"),
        "partner" if has("  query: other ") && proposal.text.lines().any(|line| line == "  only fields: face") => {
            Some("check the address, to which officers can send travellers' photographs")
        }
        "partner" if has("  query: iii ") || has("  query: personnel ") => {
            Some("check the address, to which queries about people are sent")
        }
        "partner" if has("  query: ") => Some(
            "a federated partner can block every GO at every port; check that it answers at its address and that the \
             officers hold ncic-query",
        ),
        _ => None,
    }
}

/// Fails before anything is signed if the proposal is closed or the caller cannot approve it. The nodes check this
/// again.
fn check_open(proposal: &v1::Proposal, args: &Args) -> Result<(), ClientError> {
    let reason = if proposal.state != "open" {
        format!("is {}", proposal.state)
    } else if args.reject || args.withdraw || proposal.may_approve {
        return Ok(());
    } else if !proposal.problem.is_empty() {
        format!("cannot take effect: {}", proposal.problem)
    } else {
        format!("needs another person's signature: {}", waits_for(proposal))
    };
    Err(ClientError {
        kind: ErrorKind::Refused,
        code: RefusalCode::WrongState.code().into(),
        field: None,
        text: format!("proposal {} {reason}", proposal.id),
        outcome_unknown: false,
        request_id: None,
    })
}

/// Shows what will be signed, beside the prompt.
fn confirm_approval(client: &Client, proposals: &[v1::Proposal], is_agreed: bool) -> Result<(), CliError> {
    proposals.iter().for_each(|proposal| note(format!("{}\n", review(proposal))));
    if is_agreed {
        return Ok(());
    }
    if !std::io::stdin().is_terminal() || !std::io::stderr().is_terminal() {
        return Err(CliError::Usage("nothing was signed: cannot ask without a terminal; give --yes".into()));
    }
    let what = if proposals.len() == 1 { "this proposal".into() } else { format!("these {}", proposals.len()) };
    confirm(&format!("Sign {what} as {}?", client.config().user))
}

async fn decide(client: &Client, proposal: v1::Proposal, args: &Args) -> Result<Progress, ClientError> {
    let (request_id, id) = (String::new(), proposal.id.clone());
    let state = if args.reject {
        let reason = args.reason.clone().unwrap_or_default();
        client.reject_proposal(v1::RejectProposalRequest { request_id, id, reason }).await?;
        "rejected"
    } else if args.withdraw {
        client.withdraw_proposal(v1::WithdrawProposalRequest { request_id, id }).await?;
        "withdrawn"
    } else {
        let text = proposal.text.clone();
        let change = client.approve_proposal(v1::ApproveProposalRequest { request_id, id, text }).await?;
        if change.change != "approved" {
            return Ok(Progress::after(client, change).await);
        }
        "approved"
    };
    Ok(Progress { state: state.into(), needs: Vec::new(), ..Progress::from(proposal) })
}

fn outcome(progress: &Progress) -> String {
    let Progress { summary, state, needs, .. } = progress;
    match state.as_str() {
        "open" => format!("Signed: {summary}\n  It still needs: {}", needs.join("; ")),
        "approved" => format!("Approved and in effect: {summary}"),
        "rejected" => format!("Rejected: {summary}"),
        _ => format!("Withdrawn: {summary}"),
    }
}

fn proposer(proposal: &v1::Proposal) -> &str {
    proposal.proposed.as_ref().map_or("", |stamp| stamp.by.as_str())
}

fn waits_for(proposal: &v1::Proposal) -> String {
    Vec::from_iter(proposal.needs.iter().map(|need| need.text.as_str())).join("; ")
}

fn status(proposal: &v1::Proposal) -> String {
    match &proposal.closed {
        Some(closed) if !proposal.reason.is_empty() => {
            format!("{} by {}: {}", proposal.state, closed.by, proposal.reason)
        }
        Some(closed) => format!("{} by {}", proposal.state, closed.by),
        None if proposal.state != "open" => proposal.state.clone(),
        None if !proposal.problem.is_empty() => format!("cannot take effect: {}", proposal.problem),
        None if proposal.completes => "your signature completes it".into(),
        None => format!("needs {}", waits_for(proposal)),
    }
}

/// A proposal in full. The signed text comes last, next to the prompt.
fn review(proposal: &v1::Proposal) -> String {
    let mut lines = vec![format!("Proposal {}: {}", proposal.id, proposal.summary)];
    lines.extend(proposal.changes.iter().map(|change| format!("  {}", change.replace('\n', " "))));
    for holder in &proposal.holders {
        let v1::Personal { name, contact, badge, .. } = holder.personal.clone().unwrap_or_default();
        let details = Vec::from_iter([name, contact, badge].into_iter().filter(|it| !it.is_empty()));
        lines.push(format!("  Holder of {}: {}", holder.user, details.join(", ")));
    }
    let signers = proposal.signers.iter().filter(|signer| !signer.lapsed).map(|signer| signer.user.as_str());
    lines.push(format!("  Signed by: {}", Vec::from_iter(signers).join(", ")));
    lines.push(format!("  Status: {}", status(proposal)));
    lines.push(format!("  Expires: {}", proposal.expires));
    lines.push(format!("The text that is signed:\n{}", proposal.text.trim_end()));
    lines.join("\n")
}

fn rows(proposals: &[v1::Proposal]) -> Result<Vec<Value>, CliError> {
    proposals.iter().map(to_json).collect()
}

/// The heading of the waiting proposals. It suggests `--all` only for those that `--all` would sign.
fn waiting_title(waiting: &[v1::Proposal]) -> String {
    let by_id =
        Vec::from_iter(waiting.iter().filter(|it| required_manual_check(it).is_some()).map(|it| it.id.as_str()));
    let all = match by_id.len() {
        0 => " or `portcullis approve --all`".to_string(),
        count if count == waiting.len() => String::new(),
        _ => format!(", or `portcullis approve --all` for all but {}", by_id.join(", ")),
    };
    format!("Waiting for you; run `portcullis approve ID`{all}:")
}

fn show_list(globals: &Globals, proposals: Vec<v1::Proposal>) -> Result<(), CliError> {
    let (waiting, others): (Vec<_>, Vec<_>) = proposals.into_iter().partition(|proposal| proposal.may_approve);
    let section = |title: &str, proposals: &[v1::Proposal]| {
        let row = |it: &v1::Proposal| vec![it.id.clone(), proposer(it).to_string(), it.summary.clone(), status(it)];
        let table = columns(&["ID", "by", "proposal", "status"], proposals.iter().map(row));
        (!proposals.is_empty()).then(|| format!("{title}\n{}", table.trim_end()))
    };
    let waiting_section = section(&waiting_title(&waiting), &waiting);
    let text =
        paragraphs([Some(or_nothing(waiting_section.unwrap_or_default())), section("Other proposals:", &others)]);
    globals.output.show(&json!({ "waiting": rows(&waiting)?, "others": rows(&others)? }), |_| text)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn proposal(id: &str, kind: &str, text: &str) -> v1::Proposal {
        v1::Proposal { id: id.into(), kind: kind.into(), text: text.into(), ..Default::default() }
    }

    #[test]
    fn the_list_suggests_all_only_for_what_it_signs() {
        let both = [proposal("A", "partner", ""), proposal("B", "trust-roots", "")];
        assert!(waiting_title(&both[..1]).ends_with("or `portcullis approve --all`:"));
        assert!(waiting_title(&both).ends_with("`portcullis approve --all` for all but B:"));
        assert_eq!(waiting_title(&both[1..]), "Waiting for you; run `portcullis approve ID`:");
    }

    #[test]
    fn every_federated_partner_is_left_out_with_its_own_reason() {
        for (text, reason) in [
            ("  query: other adapter 3000", "block every GO"),
            ("  only fields: face\n  query: other adapter 3000", "photographs"),
            ("  query: iii adapter 3000", "queries about people"),
        ] {
            assert!(
                required_manual_check(&proposal("A", "partner", text)).is_some_and(|it| it.contains(reason)),
                "{text}"
            );
        }
    }
}
