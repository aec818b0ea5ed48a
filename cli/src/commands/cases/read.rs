//! Finds a case by number or id, and prints cases and lists.

use cli_base::error::CliError;
use client::{Client, ClientError, ErrorKind, v1};
use model::access::function::Function;
use model::base::ids::RecordId;
use model::records::case::{CaseState, StepKind};
use model::records::record::RecordKind;
use serde::Serialize;
use serde_json::json;

use super::KINDS;
use super::verb::{Action, Typed, renamed};
use super::write::function_of;
use crate::commands::records::crossing::PAGE_SHOWN;
use crate::context::Globals;
use crate::functions::ASK;
use crate::messages::{from_json, to_json};
use crate::view::cases as view;

fn reader(globals: &Globals, kind: RecordKind, function: Function) -> Result<Client, CliError> {
    globals.client_for(if kind == RecordKind::Redress { Function::RedressCase } else { function })
}

pub fn print<M: Serialize>(globals: &Globals, message: M, text: fn(&M) -> String) -> Result<(), CliError> {
    globals.output.show(&to_json(&message)?, |_| text(&message))
}

/// Reads the case that an argument names.
async fn get(client: &Client, argument: &str, request: v1::GetCaseRequest) -> Result<v1::CaseRecord, ClientError> {
    let named =
        |error: ClientError| if error.field.as_deref() == Some("id") { renamed(error, argument.into()) } else { error };
    client.get_case(request).await.map_err(named)
}

/// Replaces the number in `--parent` with its id.
pub async fn resolve_parent(
    globals: &Globals,
    client: &Client,
    function: Function,
    parent: &mut String,
) -> Result<(), CliError> {
    if !parent.is_empty() && parent.parse::<RecordId>().is_err() {
        globals.require(client, function, Function::RecordView, "give the id in --parent").await?;
        *parent = get(client, "--parent", v1::GetCaseRequest { id: parent.clone(), version: 0 }).await?.id;
    }
    Ok(())
}

/// The case that a command names, which must be of the command's kind. Version 0 is the newest.
pub async fn case_of(
    globals: &Globals,
    client: &Client,
    typed: &Typed,
    version: u64,
) -> Result<v1::CaseRecord, CliError> {
    let request = v1::GetCaseRequest { id: typed.get("case").unwrap_or_default(), version };
    // Prefer `get_secondary`, which has no daily quota. Check the function first: calling it without
    // `secondary-inspect` would count towards a suspension.
    if typed.kind == RecordKind::Secondary
        && version == 0
        && client.who_am_i().await?.functions.iter().any(|it| it == Function::SecondaryInspect.code())
    {
        match client.get_secondary(request.clone()).await {
            // Not a current inspection at this port.
            Err(error) if error.kind == ErrorKind::Invalid => {}
            answer => return Ok(answer?),
        }
    }
    globals.require(client, function_of(typed), Function::RecordView, ASK).await?;
    let case = get(client, "CASE", request).await?;
    if case.kind != typed.kind.code() {
        let command = KINDS.iter().find(|it| it.kind.code() == case.kind).map_or(case.kind.as_str(), |it| it.name);
        return Err(CliError::flag("CASE", format!("is another kind of case: use `portcullis case {command}`")));
    }
    Ok(case)
}

/// A case as text, with the commands that the reader can use on it now.
pub fn describe(case: &v1::CaseRecord) -> String {
    let verbs = KINDS.iter().filter(|it| it.kind.code() == case.kind).flat_map(|it| it.verbs);
    let lookouts = || case.matches.iter().filter_map(|it| it.actions.as_ref());
    let partners = || case.partner_hits.iter().filter_map(|it| it.actions.as_ref());
    let next = verbs.filter(|verb| match verb.action {
        Action::Step(step) => case.steps.contains(&step.field()),
        Action::Review(step) => case.review_steps.contains(&step.field()),
        Action::Override => case.steps.contains(&StepKind::Override.field()),
        Action::Escalate => lookouts().chain(partners()).any(|it| it.can_escalate),
        Action::DecideHit => {
            lookouts().filter(|it| !it.escalated_by.is_empty()).chain(partners()).any(|it| it.can_decide)
        }
        Action::CorrectRecord => case.steps.contains(&StepKind::Correction.field()),
        _ => false,
    });
    view::case(case, &next.map(|verb| verb.name).collect::<Vec<_>>())
}

/// `show`, `stops` and `letter`.
pub async fn one(globals: &Globals, typed: &Typed) -> Result<(), CliError> {
    let mut request: v1::GetCaseRequest = from_json(typed.fill(json!({}))?)?;
    let client = reader(globals, typed.kind, Function::RecordView)?;
    let case = case_of(globals, &client, typed, request.version).await?;
    request.id = case.id.clone();
    match typed.verb.action {
        Action::Stops => print(globals, client.redress_stops(request).await?, view::stops),
        Action::Letter => print(globals, client.redress_letter(request).await?, view::letter),
        _ => print(globals, case, describe),
    }
}

/// `list`, `overstays`, `queue` and `case timeline`.
pub async fn page(globals: &Globals, typed: &Typed) -> Result<(), CliError> {
    let request = typed.fill(json!({ "page_size": PAGE_SHOWN }))?;
    match typed.verb.action {
        Action::Timeline => {
            let page = globals.client_for(Function::SubjectQuery)?.timeline(from_json(request)?).await?;
            print(globals, page, view::timeline)
        }
        Action::Queue => {
            let client = globals.client_for(Function::SecondaryInspect)?;
            print(globals, client.secondary_queue(from_json(request)?).await?, view::queue)
        }
        action => {
            let client = reader(globals, typed.kind, Function::RecordList)?;
            let mut request: v1::ListCasesRequest = from_json(request)?;
            request.kind = typed.kind.to_string();
            if action == Action::Overstays {
                request.state = CaseState::Overstay.to_string();
            }
            resolve_parent(globals, &client, Function::RecordList, &mut request.parent).await?;
            print(globals, client.list_cases(request).await?, view::list)
        }
    }
}
