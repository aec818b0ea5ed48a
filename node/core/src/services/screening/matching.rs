//! Matching policies: read the active version, set the next one, and preview its effect.

use std::sync::Arc;
use std::time::Duration;

use model::access::function::Function;
use model::audit::event::{EventKind, EventPayload, Verdict};
use model::base::error::Invalid;
use model::base::ids::{GroupId, Purpose};
use model::command::{Command, Outcome};
use model::screening::policy::Policies;
use proto::convert::{policies_from, policies_to};
use proto::v1 as message;

use crate::audit::{Released, Unreleased};
use crate::gate::{Admitted, Need};
use crate::rpcs;
use crate::runtime::error::ApiError;
use crate::screening::query::{Rules, ScreeningQuery};
use crate::services::requests::Call;
use crate::services::requests::terms::{AuditTerms, number, policies_text};
use crate::services::screening::ScreeningService;
use crate::services::search::GroupResults;
use crate::services::search::input::QueryInput;
use crate::services::search::messages::{hit_message, results};

/// How long a node waits for its own directory replica to apply new policies.
const OWN_COPY_WAIT: Duration = Duration::from_secs(2);

rpcs! { matching_server::Matching for ScreeningService, |service, admitted, call, it| {
    get_policies as GET: Call { name: "matching_get_policies", kind: EventKind::Administration, need: Need::Session },
        audit ["version" = number(it.version)]
        => service.get_policies(admitted, it).await;
    put_policies as PUT: Call::new("matching_put_policies", EventKind::Administration, Function::MatchingPolicies),
        audit [
            "policies" = policies_text(&it.policies),
        ]
        => service.put_policies(admitted, it).await;
    compare as COMPARE: Call::new("matching_compare", EventKind::Compare, Function::MatchingCompare),
        audit (it.terms())
        => service.compare(admitted, it).await;
} }

impl ScreeningService {
    async fn get_policies(
        &self,
        admitted: &Admitted,
        request: message::GetPoliciesRequest,
    ) -> Result<Released<message::PoliciesResponse>, ApiError> {
        let directory = self.groups.get(GroupId::Directory)?;
        let found = match request.version {
            0 => Some(self.shards.policies()?),
            version => directory.read(|state| state.policies_of(version))?,
        };
        let missing = || Invalid::new("version", format!("there are no policies of version {}", request.version));
        let found = found.ok_or_else(missing)?;
        self.operations.note(GET, admitted, Verdict::Answered, None).await?;
        Ok(released(&found))
    }

    async fn put_policies(
        &self,
        admitted: &Admitted,
        request: message::PutPoliciesRequest,
    ) -> Result<Released<message::PoliciesResponse>, ApiError> {
        let policies = policies_from(given("policies", request.policies)?).map_err(|error| error.within("policies"))?;
        let put = async {
            let command = Command::PutPolicies(policies.clone());
            match self.writer.propose(GroupId::Directory, admitted, admitted.request, command).await? {
                Outcome::Done(()) => Ok(()),
                Outcome::Refused(refusal) => Err(ApiError::Refused(refusal)),
                other => Err(ApiError::Internal(format!("unexpected outcome {other:?}"))),
            }
        };
        self.operations.administer(PUT, admitted, put).await?;
        // Wait, so that this node's next answer uses the new policies unless its replica lags.
        let directory = self.groups.get(GroupId::Directory)?;
        let reached = directory.linearize(admitted.left()?.min(OWN_COPY_WAIT)).await;
        if let Err(error) = reached {
            tracing::info!(%error, "this node has not received the active policies yet; try again");
        }
        Ok(released(&policies))
    }

    /// Runs a query under two sets of policies, on the same snapshot, so that only the policies cause differences.
    async fn compare(
        &self,
        admitted: &Admitted,
        request: message::CompareRequest,
    ) -> Result<Released<message::CompareResponse>, ApiError> {
        let message::CompareRequest { question, first, second, purpose } = request;
        let question = given("question", question)?;
        let input = QueryInput::read(&question, admitted.at, &self.tables)?.strict()?;
        let purpose = match purpose.as_str() {
            "" => admitted.caller.purpose.clone(),
            other => Purpose::new(other)?,
        };
        let rules = self.searcher.rules(purpose)?;
        let question = |field: &'static str, policies: Option<message::Policies>| -> Result<ScreeningQuery, ApiError> {
            let policies = policies_from(given(field, policies)?).map_err(|error| error.within(field))?;
            Ok(input
                .screening_query(admitted.at, &Rules { policies, ..rules.clone() }, &admitted.visibility, &self.tables)
                .auditing_denied())
        };
        let queries = Arc::new(vec![question("first", first)?, question("second", second)?]);
        let answered = self.searcher.search(admitted, &queries, input.freshness).await?;
        let as_of = self.searcher.as_of(admitted, &answered.positions, answered.age);
        let GroupResults { mut hits, shortened, positions, partial, denied, .. } = answered;
        let second = hits.pop().unwrap_or_default();
        let first = hits.pop().unwrap_or_default();
        // A record that both sets return is listed with both scores.
        let results = [results(&first), results(&second)].concat();
        let payload = EventPayload {
            results,
            as_of: positions,
            denied,
            shortened,
            partial: partial.then_some(true),
            ..admitted.payload()
        };
        let body = message::CompareResponse {
            first: first.into_iter().map(hit_message).collect(),
            second: second.into_iter().map(hit_message).collect(),
            as_of: None,
            audit: None,
            partial,
            more_hits: payload.shortened.is_some(),
        };
        self.requests.release(admitted, Unreleased::new(body, Some(as_of), admitted.event(COMPARE.kind), payload)).await
    }
}

fn given<T>(field: &str, value: Option<T>) -> Result<T, Invalid> {
    value.ok_or_else(|| Invalid::new(field, "is missing".into()))
}

fn released(policies: &Policies) -> Released<message::PoliciesResponse> {
    Released::without_record_data(message::PoliciesResponse { policies: Some(policies_to(policies)) })
}
