//! Authenticates the system that calls, before anything else of its request is looked at.

use std::sync::Arc;

use axum::extract::FromRequestParts;
use axum::http::StatusCode;
use axum::http::request::Parts;
use client::source_ids::KEY_SUFFIX;
use client::{Client, metadata};
use model::access::function::Function;

use super::parameters::Parameters;
use crate::Portal;
use crate::gateway::caller::{Caller, parameters};
use crate::gateway::permits::Permit;
use crate::gateway::problem::Problem;

pub struct System {
    pub client: Client,
    pub parameters: Parameters,
    /// Whether its key asks for the ids of the source lists.
    pub wants_source_ids: bool,
    _permit: Permit,
}

impl FromRequestParts<Arc<Portal>> for System {
    type Rejection = Problem;

    async fn from_request_parts(head: &mut Parts, portal: &Arc<Portal>) -> Result<Self, Problem> {
        let caller = Caller::of(head)?;
        let account = caller.client(portal, None)?.who_am_i().await?;
        let may = |function: Function| account.functions.iter().any(|code| code == function.code());
        if !may(Function::SubjectQuery) || !may(Function::RecordView) {
            let detail = "this API needs an agreement in force with the functions subject-query and record-view";
            return Err(Problem::new(StatusCode::FORBIDDEN, "not-entitled", detail));
        }
        let named = head.headers.get(metadata::PURPOSE).map(|value| String::from_utf8_lossy(value.as_bytes()));
        let client = caller.client(portal, purpose(named.as_deref(), may(Function::PrimaryQuery))?)?;
        let (parameters, wants_source_ids) =
            (Parameters(parameters(head).into_owned().collect()), caller.key.ends_with(KEY_SUFFIX));
        Ok(Self { client, parameters, wants_source_ids, _permit: caller.permit()? })
    }
}

/// A primary query shows parts of hidden lookouts and misses those that are off primary. The portal cannot read a key's own
/// purpose, so it replaces it for a system that may make such queries.
pub fn purpose(named: Option<&str>, may_ask_primary: bool) -> Result<Option<&str>, Problem> {
    match named {
        Some(named) if named.trim().eq_ignore_ascii_case("primary") => Err(Problem::unsupported("the purpose primary")),
        None if may_ask_primary => Ok(Some("vetting")),
        named => Ok(named),
    }
}
