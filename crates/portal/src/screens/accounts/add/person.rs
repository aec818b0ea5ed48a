//! The form that adds one person.

use model::access::screening_profile;
use model::access::team::BuiltInRole;
use serde::Serialize;

use super::{prepare, propose};
use crate::invitees::Invitee;
use crate::screens::accounts::input::codes;
use crate::web::{Cx, Error, Reply};

const TEMPLATE: &str = "accounts/add.html";
const SEED: &str = "invitation seed";

#[derive(Serialize)]
struct View {
    seed: String,
    /// The code and description of each role.
    jobs: Vec<(&'static str, &'static str)>,
}

fn values(cx: &Cx, seed: &str) -> View {
    let built_in = |job: &BuiltInRole| (job.code(), job.description());
    let jobs: Vec<_> = if cx.portal.screening_agency.is_some() {
        let profile_roles = screening_profile::ROLES.into_iter().map(|role| (role.id, role.description));
        profile_roles.chain([BuiltInRole::Auditor, BuiltInRole::Administrator].iter().map(built_in)).collect()
    } else {
        BuiltInRole::ALL.iter().map(built_in).collect()
    };
    View { seed: seed.into(), jobs }
}

pub async fn form(cx: Cx) -> Reply {
    cx.page(TEMPLATE, values(&cx, &cx.seal(SEED, &cx.portal.random())?))
}

pub async fn submit(cx: Cx) -> Reply {
    add(&cx).await.or_else(|error| cx.page_with_error(TEMPLATE, values(&cx, cx.form().get("seed")), in_form(error)))
}

async fn add(cx: &Cx) -> Reply {
    let form = cx.form();
    let one = |field: &str| form.get(field).to_owned();
    let many = |field: &str| codes(form.get(field));
    let invitee = Invitee {
        user: one("user"),
        name: one("name"),
        role: one("role"),
        ports: many("port"),
        contact: one("contact"),
        badge: one("badge"),
        agency: one("agency"),
        control_officer: one("control_officer"),
        supervisors: many("supervisor"),
        investigation: one("investigation"),
        investigated: one("investigated"),
        course: one("course"),
        nationality: one("nationality"),
        justification: one("justification"),
        ..Invitee::default()
    };
    if let Some(problem) = invitee.problems(cx.now()).into_iter().next() {
        return Err(problem.into());
    }
    let seed: String = cx.unseal(SEED, form.get("seed"))?;
    let prepared = prepare(cx, &seed, [&invitee])?;
    propose(cx, &prepared).await
}

/// Moves an error from a field of the request, such as `accounts[0].standing.completed`, to the form's field.
fn in_form(error: Error) -> Error {
    let view = error.view();
    let Some(path) = view.field().and_then(|field| field.strip_prefix("accounts[0].")) else { return error };
    let field = match path.rsplit('.').next().and_then(|last| last.split('[').next()).unwrap_or(path) {
        "stations" => "port",
        "supervisors" => "supervisor",
        "completed" => "investigated",
        "roles" | "built_in_role" => "role",
        other => other,
    };
    Error::invalid(field, view.text.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_error_of_the_request_marks_the_field_of_the_form() {
        let field =
            |path: &str| in_form(Error::invalid(path, "is wrong")).view().field().unwrap_or_default().to_owned();
        let paths = ["accounts[0].standing.completed", "accounts[0].stations[1]", "accounts[0].personal.name", "port"];
        assert_eq!(paths.map(field), ["investigated", "port", "name", "port"]);
    }
}
