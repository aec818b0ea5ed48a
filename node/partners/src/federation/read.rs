//! Reads a query for its caller, and waits for answers without holding an admission permit.

use std::time::Duration;

use model::base::error::Invalid;
use model::base::ids::RecordId;
use node_core::audit::Unreleased;
use node_core::gate::{Admitted, Need};
use node_core::runtime::error::ApiError;
use node_core::services::partners::consult::{no_query, term};
use node_core::services::partners::directory::query_owner;
use node_core::services::partners::result::Answers;
use node_core::services::partners::stored::folder;
use node_core::services::writing::handlers::Reply;
use proto::transport::Remote;
use proto::v1 as message;
use tonic::Request;

use crate::federation::{FederationService, GET};

/// The part of a call's time that is reserved for the work after a wait.
pub const RESERVE: Duration = Duration::from_secs(2);

fn query_id(text: &str) -> Result<RecordId, Invalid> {
    text.parse().map_err(|error: Invalid| Invalid::new("id", error.reason))
}

impl FederationService {
    pub(super) async fn own_answers(&self, admitted: &Admitted, id: &str) -> Result<Answers, ApiError> {
        let id = query_id(id)?;
        self.entries.catch_up(folder(id), admitted.left()?).await?;
        let answers = self.consultations.stored_answers(id).await?;
        if answers.query.user == query_owner(admitted) { Ok(answers) } else { Err(no_query()) }
    }

    pub(super) async fn federated_result(
        &self,
        admitted: &Admitted,
        request: message::GetFederatedRequest,
    ) -> Reply<message::FederatedResult> {
        let answers = self.own_answers(admitted, &request.id).await?;
        if !answers.query.account.is_empty() {
            return Err(no_query());
        }
        let (result, mut payload) = (answers.result(admitted.at)?, admitted.payload());
        payload.terms.push(term("outcome", &result.outcome));
        for message::PartnerResult { partner, status, hits, .. } in &result.partners {
            payload.terms.push(term("partner", format!("{partner}: {status}, hits: {}", hits.len())));
        }
        self.requests.release(admitted, Unreleased::new(result, None, admitted.event(GET.kind), payload)).await
    }

    pub(super) fn waiting_caller<Q>(&self, request: &Request<Q>) -> Option<Admitted> {
        self.gate.admit(request.metadata(), request.extensions().get::<Remote>()).ok()
    }

    /// Returns when the caller's query has progressed. Any error ends the wait: the call that follows reports and
    /// audits it.
    pub(super) async fn wait_for_partners(&self, caller: Option<Admitted>, id: &str, seen: u32, within: Duration) {
        let Some(caller) = caller.filter(|it| it.claimed.is_none() && !within.is_zero()) else { return };
        let Ok(_waiting) = self.consultations.federation.waiting.try_acquire() else { return };
        let within = within.min(caller.left().unwrap_or_default().saturating_sub(RESERVE));
        let wait = tokio::time::timeout(within, Box::pin(self.progressed(caller, id, seen)));
        self.stopping.run_until_cancelled(wait).await;
    }

    async fn progressed(&self, mut caller: Admitted, id: &str, seen: u32) -> Result<(), ApiError> {
        self.gate.authorise(&mut caller, Need::Session).await?;
        let id = self.own_answers(&caller, id).await?.id;
        loop {
            let (version, now) = (self.entries.usage(folder(id)).await?.version, self.gate.now());
            let answers = self.consultations.stored_answers(id).await?;
            if answers.result(now)?.progress != seen {
                return Ok(());
            }
            // Also wake at the next partner's deadline: a timeout changes the result, but writes nothing that would end
            // this wait.
            let next = answers.query.recipients.iter().map(|it| it.due_ms).filter(|due| *due > now.0).min();
            let within = next.map_or(caller.left()?, |due| Duration::from_millis(due - now.0));
            self.entries.changed(folder(id), version, within).await;
        }
    }
}
