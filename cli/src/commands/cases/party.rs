//! A step for a whole party in secondary, and the escalation and decision of hits.

use cli_base::error::CliError;
use cli_base::output::{Form, note};
use client::{Client, v1};
use model::access::function::Function;
use model::records::case::StepKind;
use serde_json::{Value, json};

use super::read::{case_of, describe, print};
use super::verb::{Action, Typed};
use super::write::client_of;
use crate::commands::records::crossing::PAGE_SHOWN;
use crate::context::Globals;
use crate::messages::from_json;
use crate::view::cases::{self as view, Changed};
use crate::view::record::Change;

/// Applies a request's step to every member of a case's party (travellers referred together) whose case currently
/// allows that step.
pub async fn step(
    globals: &Globals,
    client: &Client,
    typed: &Typed,
    case: &v1::CaseRecord,
    request: Value,
) -> Result<(), CliError> {
    let (step, reviews) = match typed.verb.action {
        Action::Step(step) => (step, false),
        Action::Review(step) => (step, true),
        _ => return Err(CliError::flag("--party", "does not apply to this command")),
    };
    let named_change: v1::ChangeCaseRequest = from_json(request)?;
    let party = case.party.clone().unwrap_or_default();
    if party.incomplete {
        note("warning: part of the cluster did not answer, so members of the party may be missing".to_string());
    }
    let allows_step = |it: &v1::PartyMember| if reviews { &it.review_steps } else { &it.steps }.contains(&step.field());
    let (members, others): (Vec<_>, Vec<_>) = party.members.into_iter().partition(allows_step);
    if members.is_empty() {
        return Err(CliError::flag("--party", format!("`{}` is not open to you for anyone in it", typed.verb.name)));
    }
    let change = |it: &v1::PartyMember| v1::MemberChange {
        id: it.id.clone(),
        expected_version: if it.id == named_change.id { named_change.expected_version } else { it.version },
        steps: named_change.steps.clone(),
    };
    let request = v1::ChangePartyRequest {
        request_id: named_change.request_id.clone(),
        members: members.iter().map(change).collect(),
    };
    let answer = if reviews {
        client.review_party(request).await
    } else {
        client.requiring_reasons().change_party(request).await
    };
    let answer = answer.map_err(|mut error| {
        // Turn `members[N].FIELD` into `FIELD`, which is what maps to a flag, and name that member's case in the text.
        let named = error.field.as_deref().and_then(|field| field.strip_prefix("members[")?.split_once("]."));
        if let Some((member, field)) =
            named.and_then(|(at, field)| Some((members.get(at.parse::<usize>().ok()?)?, field.to_owned())))
        {
            let reason = error.text.split_once(": ").map_or(error.text.as_str(), |(_, reason)| reason);
            error.text = format!("{field}: {reason} (case {})", member.number);
            error.field = Some(field);
        }
        error
    })?;
    let numbers = Vec::from_iter(members.iter().map(|it| it.number.as_str()));
    let changed =
        Changed { change: Change::new(answer, named_change.request_id), number: numbers[0].into(), record: None };
    globals.output.show(&changed, |it| it.to_text() + &view::also_changed(&numbers[1..]))?;
    for other in others.iter().filter(|it| it.state != "closed") {
        note(format!("case {} was left as it is ({})", other.number, other.state));
    }
    // The officer who takes a party must see its safety warnings.
    if step == StepKind::Take && globals.output.form() == Form::Text {
        globals
            .output
            .line(describe(&case_of(globals, client, typed, 0).await.unwrap_or_else(|_| case.clone())).trim_end())?;
    }
    Ok(())
}

/// Whether the caller works on escalations as an officer; otherwise as a supervisor.
async fn is_officer(client: &Client) -> Result<bool, CliError> {
    Ok(client.who_am_i().await?.functions.iter().any(|it| it == Function::SecondaryInspect.code()))
}

/// `parties` and `escalations`.
pub async fn queue(globals: &Globals, typed: &Typed) -> Result<(), CliError> {
    let request: v1::QueueRequest = from_json(typed.fill(json!({ "page_size": PAGE_SHOWN }))?)?;
    let client = globals.client_for(Function::SecondaryInspect)?;
    if typed.verb.action == Action::Parties {
        return print(globals, client.secondary_parties(request).await?, view::parties);
    }
    let page = match is_officer(&client).await? {
        true => client.secondary_escalations(request).await?,
        false => client.supervisor_escalations(request).await?,
    };
    print(globals, page, view::list)
}

/// `escalate` and `decide`. Without `--lookout` or `--partner-hit`, the case must have exactly one hit that the caller
/// can escalate or decide.
pub async fn hit(globals: &Globals, typed: &Typed) -> Result<(), CliError> {
    let ((client, request_id), escalates) = (client_of(globals, typed)?, typed.verb.action == Action::Escalate);
    let case = case_of(globals, &client, typed, 0).await?;
    let version = typed.get::<u64>("expected-version").unwrap_or(case.version);
    let mut request = typed.fill(json!({ "request_id": request_id, "id": case.id, "expected_version": version }))?;
    if request.get("lookout").is_none() && request.get("partner_hit").is_none() {
        let applies = |actions: &Option<v1::HitActions>, verdict: &str| {
            let is_due = |it: &v1::HitActions| verdict == "undecided" || !it.escalated_by.is_empty();
            actions.as_ref().is_some_and(|it| is_due(it) && if escalates { it.can_escalate } else { it.can_decide })
        };
        let lookouts = case.matches.iter().filter(|it| applies(&it.actions, &it.verdict));
        let partners = case.partner_hits.iter().filter(|it| it.refers && applies(&it.actions, &it.verdict));
        let lookouts = lookouts.map(|it| ("lookout", json!(it.lookout)));
        match &Vec::from_iter(lookouts.chain(partners.map(|it| ("partner_hit", json!(it.number)))))[..] {
            [(field, value)] => request[*field] = value.clone(),
            all => {
                let reason =
                    format!("give this or --partner-hit: the case has {} hits open to this command", all.len());
                return Err(CliError::flag("--lookout", reason));
            }
        }
    }
    let answer = if escalates {
        client.escalate_hit(from_json(request)?).await?
    } else if is_officer(&client).await? {
        client.decide_hit(from_json(request)?).await?
    } else {
        client.decide_escalation(from_json(request)?).await?
    };
    globals
        .output
        .show(&Changed { change: Change::new(answer, request_id), number: case.number, record: None }, Changed::to_text)
}
