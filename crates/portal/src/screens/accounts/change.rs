//! One step on an account: its form, and the change that it makes.

use client::rpc::{self, proposals, roles, sessions, users};
use client::v1::change_user_request::Change;
use client::v1::standing_fact::Fact;
use client::v1::{self, Nothing};
use model::access::function::Function;
use model::access::people::Ceremony;
use model::base::limits::PAGE_MAX;
use serde::Serialize;
use serde_json::json;

use super::account::{self, AccountView};
use super::input::{codes, in_form, public_key};
use super::team::Team;
use super::{path_of, personnel};
use crate::invitation::link;
use crate::web::{Cx, Error, Reply};

const TEMPLATE: &str = "accounts/step.html";

#[derive(Serialize)]
struct StepView {
    #[serde(flatten)]
    page: AccountView,
    step: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    grantable: Option<Grantable>,
    #[serde(skip_serializing_if = "Option::is_none")]
    secret: Option<String>,
}

/// The functions that the user may assign to the account, and the roles that consist of them.
#[derive(Serialize)]
struct Grantable {
    role: Vec<String>,
    function: Vec<String>,
    next: String,
}

pub async fn form(cx: Cx) -> Reply {
    cx.page(TEMPLATE, form_values(&cx).await?)
}

pub async fn submit(cx: Cx) -> Reply {
    match apply(&cx).await {
        Err(error) if !error.interrupts() => match form_values(&cx).await {
            Ok(values) => cx.page_with_error(TEMPLATE, values, in_form(error)),
            Err(_) => Err(error),
        },
        reply => reply,
    }
}

async fn form_values(cx: &Cx) -> Result<StepView, Error> {
    let mut view =
        StepView { page: account::load(cx).await?, step: cx.param("step").into(), grantable: None, secret: None };
    match cx.param("step") {
        "grant" => view.grantable = Some(grantable(cx, &view.page.account.record).await?),
        // Generated now, because the form is posted twice: before and after it is signed.
        "enrol" | "reset-password" => view.secret = Some(cx.seal(&secret_purpose(cx), &cx.portal.random())?),
        _ => {}
    }
    Ok(view)
}

async fn grantable(cx: &Cx, account: &v1::UserRecord) -> Result<Grantable, Error> {
    let session = cx.session()?;
    let own_account = cx.send(users::GET, v1::GetUserRequest { user: session.user }).await?;
    let (mut functions, mut agency) = (session.functions, &account.agency);
    // An administrator's rights to assign functions apply in every agency. They may also assign NCIC queries without
    // holding that function themselves.
    if Team::of(cx).await?.caller_is_administrator {
        agency = &session.agency;
        functions.extend((!cx.may(Function::NcicQuery)).then(|| Function::NcicQuery.to_string()));
    }
    functions.retain(|function| {
        let rights = || own_account.assign.iter().filter(|it| it.function == *function && it.agency == *agency);
        account.datasets.iter().all(|dataset| rights().any(|it| it.dataset == *dataset))
    });
    let request = v1::ListRolesRequest { page_size: PAGE_MAX as u32, page_token: cx.form().get("after").into() };
    let page = cx.send(roles::LIST, request).await?;
    let covered = page.roles.into_iter().filter(|role| role.functions.iter().all(|it| functions.contains(it)));
    Ok(Grantable { role: covered.map(|role| role.id).collect(), function: functions, next: page.next_page_token })
}

fn secret_purpose(cx: &Cx) -> String {
    format!("enrolment {}", cx.param("user"))
}

async fn apply(cx: &Cx) -> Reply {
    let (user, here) = (cx.param("user"), path_of(cx.param("user")));
    let expected_version = cx.form().number("version")?;
    if let Some(fact) = personnel::fact_of(cx)? {
        let fact = Some(v1::PersonnelFact { fact: Some(fact) });
        let request = v1::RecordPersonnelRequest { user: user.into(), expected_version, fact, ..Default::default() };
        cx.send(rpc::personnel::RECORD, request).await?;
        return cx.done(&here, "The personnel file is updated.");
    }
    let change = |change: Change| {
        let request =
            v1::ChangeUserRequest { user: user.into(), expected_version, change: Some(change), ..Default::default() };
        cx.send(users::CHANGE, request)
    };
    match cx.param("step") {
        "end-sessions" => {
            cx.send(sessions::END, v1::EndSessionsRequest { user: user.into(), ..Default::default() }).await?;
            cx.done(&here, "The account's sessions are ended.")
        }
        step @ ("enrol" | "reset-password") => {
            let secret: String = cx.unseal(&secret_purpose(cx), cx.form().get("secret"))?;
            let digest = Ceremony::of(secret.as_bytes()).digest.to_vec();
            let account = cx.send(users::GET, v1::GetUserRequest { user: user.into() }).await?;
            let port = account.stations.first().map_or("", String::as_str);
            let link = link(&cx.portal.settings.public_url, user, &account.agency, port, &secret);
            // Under the small-team profile, the invitation is proposed for a second administrator to approve. If the
            // only other administrator is the account's holder, an ordinary enrolment is sent instead, which the node
            // records until the holder confirms it by repeating it.
            let (team, me) = (Team::of(cx).await?.small_team, cx.session()?.user);
            let has_second = team.iter().any(|other| *other != me && other != user);
            let is_proposed = if team.contains(&me) { has_second } else { step == "reset-password" };
            let proposal = if is_proposed {
                let invitation = v1::ProposedInvitation { user: user.into(), invitation: digest };
                let bundle = Some(v1::propose_request::Bundle::Invitation(invitation));
                Some(cx.send(proposals::PROPOSE, v1::ProposeRequest { request_id: String::new(), bundle }).await?)
            } else {
                change(Change::Enrol(digest)).await?;
                None
            };
            let view = json!({ "secret": secret, "link": link, "user": user, "here": here, "proposal": proposal });
            cx.page("accounts/secret.html", view)
        }
        step => {
            let (request, confirmation) = request_of(cx, step)?;
            change(request).await?;
            cx.done(&here, confirmation)
        }
    }
}

/// A step's part of a `ChangeUserRequest`, and its confirmation.
fn request_of(cx: &Cx, step: &str) -> Result<(Change, &'static str), Error> {
    let form = cx.form();
    let standing =
        |fact| (Change::Standing(v1::StandingFact { fact: Some(fact) }), "The eligibility record is updated.");
    Ok(match step {
        "background" => standing(Fact::Background(v1::Background {
            kind: form.get("kind").into(),
            completed: form.get("completed").into(),
            adjudicated: form.get("adjudicated") == "yes",
        })),
        "course" => standing(Fact::Course(form.get("passed").into())),
        "ncic" => standing(Fact::Ncic(form.get("passed").into())),
        "nationality" => standing(Fact::Nationality(v1::Nationality {
            national: form.get("status") == "national",
            foreign_service_national: form.get("status") == "foreign-service",
        })),
        "hold" => standing(Fact::OprHold(form.get("hold") == "yes")),
        "approve" => (Change::Approve(Nothing {}), "The account is approved."),
        "certify" => (Change::Certify(Nothing {}), "The account is certified for a year."),
        "affirm" => (Change::Affirm(Nothing {}), "The account's access is confirmed."),
        "unlock" => (Change::Unlock(Nothing {}), "The account is unlocked."),
        "suspend" => (Change::Suspend("sco".into()), "The account is suspended."),
        "suspend-opr" => (Change::Suspend("opr".into()), "The account is suspended."),
        "reinstate" => (Change::Reinstate(Nothing {}), "Your approval of the reinstatement is recorded."),
        "close" => (Change::Close(Nothing {}), "The account is closed."),
        "grant" | "revoke" => {
            let what = Some(match form.get("access").split_once(' ') {
                Some(("role", code)) => v1::grant::What::Role(code.into()),
                Some(("function", code)) => v1::grant::What::Function(code.into()),
                _ => return Err(Error::invalid("access", "is missing")),
            });
            let change = if step == "grant" { Change::Grant } else { Change::Revoke };
            (change(v1::Grant { what }), "The account's access is changed.")
        }
        "ports" => (Change::Stations(v1::Stations { stations: codes(form.get("stations")) }), "The ports are changed."),
        "superiors" => {
            let (control_officer, supervisors) = (form.get("control_officer").into(), codes(form.get("supervisors")));
            (Change::Superiors(v1::Superiors { control_officer, supervisors }), "The superiors are changed.")
        }
        "signing-key" => {
            (Change::SigningKey(public_key(cx, cx.param("user"))?.to_vec()), "The signing key is registered.")
        }
        _ => return Err(Error::not_found()),
    })
}
