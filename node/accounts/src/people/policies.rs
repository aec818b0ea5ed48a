//! Access policies: read, propose, approve. The node that would enforce a text checks that it parses, fits the schema
//! and gives the expected decisions for a corpus of test requests. The state machine checks none of that.

use access::{BundleError, Library};
use model::access::function::Function;
use model::access::policy_bundle::PolicyBundle;
use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::base::ids::to_hex;
use model::base::limits::ACCESS_POLICIES_BYTES_MAX;
use model::command::Command;
use model::command::people::policy_bundle::{
    PolicyApproval, PolicyStep, PutPolicyBundle, TextApproval, object, proposed_object,
};
use node_core::audit::Released;
use node_core::gate::Admitted;
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::reading::audit_reference;
use node_core::services::requests::Call;
use node_core::services::requests::terms::number;
use proto::convert::people::{draft_to, policies_to, text_digest};
use proto::v1 as message;
use sha2::{Digest, Sha256};

use crate::people::users::UserService;

fn invalid_bundle(error: BundleError) -> ApiError {
    Invalid::new("text", error.to_string()).into()
}

/// The built-in policies, used until others are set. They show as version 0, which no draft has.
fn built_in(library: &Library) -> Result<message::AccessPolicyBundle, BundleError> {
    let draft = library.built_in()?.draft(1)?;
    Ok(message::AccessPolicyBundle {
        version: 0,
        text_sha256: to_hex(&draft.text_sha256()),
        schema_sha256: to_hex(&draft.schema_sha256),
        decisions_sha256: to_hex(&draft.decisions_sha256),
        cedar_language: draft.cedar_language,
        text: draft.text,
        ..Default::default()
    })
}

rpcs! { access_policies_server::AccessPolicies for UserService, |service, admitted, call, it| {
    get as ACCESS_POLICIES_GET: Call::new("access_policies_get", EventKind::PowersView, Function::AccessPolicies),
        audit ["version" = number(it.version)]
        => service.get_access_policies(admitted, it).await;
    propose as ACCESS_POLICIES_PROPOSE:
        Call::new("access_policies_propose", EventKind::PolicyPropose, Function::AccessPolicies),
        audit [
            "expected_version" = number(it.expected_version),
            "text_sha256" = to_hex(&Sha256::digest(it.text.as_bytes())),
        ]
        => service.propose_access_policies(admitted, it).await;
    approve as ACCESS_POLICIES_APPROVE:
        Call::new("access_policies_approve", EventKind::PolicyApprove, Function::AccessPolicies),
        audit ["version" = number(it.version), "text_sha256" = it.text_sha256.clone()]
        => service.approve_access_policies(admitted, it).await;
    get_budgets as BUDGETS_GET: Call::new("budgets_get", EventKind::PowersView, Function::AccessPolicies),
        audit []
        => service.read_budgets(admitted).await;
    put_budgets as BUDGETS_PUT: Call::new("budgets_put", EventKind::Administration, Function::AccessPolicies),
        audit ["expected_version" = number(it.expected_version), "budgets" = it.budgets.clone()]
        => service.change_budgets(admitted, it).await;
} }

impl UserService {
    /// Runs policy parsing off the threads that serve Raft.
    async fn run_policy_check<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, ApiError> {
        let done = self.work.run(work).await;
        done.ok_or_else(|| ApiError::Internal("checking access policies panicked".into()))
    }

    async fn get_access_policies(
        &self,
        admitted: &Admitted,
        request: message::GetAccessPoliciesRequest,
    ) -> Result<Released<message::AccessPoliciesResponse>, ApiError> {
        self.people.reader(ACCESS_POLICIES_GET, admitted).await?;
        let (found, proposed) = self
            .shards
            .directory(admitted, |state| match request.version {
                0 => Ok((state.policy_bundle()?, state.proposed_bundle()?)),
                version => Ok((state.policy_bundle_of(version)?, None)),
            })
            .await?;
        let library = self.policies.clone();
        let policies = match (&found, request.version) {
            (Some(bundle), _) => policies_to(bundle),
            (None, 0) => self
                .run_policy_check(move || built_in(&library))
                .await?
                .map_err(|error| ApiError::Internal(format!("built-in policies: {error}")))?,
            (None, _) => return Err(ApiError::Absent),
        };
        let mut results = vec![audit_reference(object(), policies.version)];
        results.extend(proposed.as_ref().map(|proposed| audit_reference(proposed_object(), proposed.draft.version)));
        let proposed = proposed.as_ref().map(draft_to);
        let body = message::AccessPoliciesResponse { policies: Some(policies), proposed, audit: None };
        self.people.release_objects(ACCESS_POLICIES_GET, admitted, body, results).await
    }

    async fn propose_access_policies(
        &self,
        admitted: &Admitted,
        request: message::ProposeAccessPoliciesRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let message::ProposeAccessPoliciesRequest { request_id, text, expected_version } = request;
        if text.len() > ACCESS_POLICIES_BYTES_MAX {
            let reason = format!("has {} bytes, at most {ACCESS_POLICIES_BYTES_MAX} are allowed", text.len());
            return Err(Invalid::new("text", reason).into());
        }
        model::base::printable::check_reviewable("text", &text)?;
        // Checking a text is expensive, so authorise the caller first.
        self.people.reader(ACCESS_POLICIES_PROPOSE, admitted).await?;
        let (version, library) = (expected_version.saturating_add(1), self.policies.clone());
        let draft =
            self.run_policy_check(move || library.load(&text)?.draft(version)).await?.map_err(invalid_bundle)?;
        self.writer
            .change_privileges(ACCESS_POLICIES_PROPOSE, admitted, &request_id, |event| {
                Command::PutPolicyBundle(PutPolicyBundle { step: PolicyStep::Propose(draft), event })
            })
            .await
    }

    async fn approve_access_policies(
        &self,
        admitted: &Admitted,
        request: message::ApproveAccessPoliciesRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let message::ApproveAccessPoliciesRequest { request_id, version, text_sha256 } = request;
        self.people.reader(ACCESS_POLICIES_APPROVE, admitted).await?;
        let (proposed, active) = self
            .shards
            .directory(admitted, |state| Ok((state.proposed_bundle()?, state.policy_bundle_of(version)?)))
            .await?;
        let text_sha256 = text_digest(&text_sha256);
        let is_approved_text = |sha256: [u8; 32]| sha256 == text_sha256;
        // On a retry the proposal is gone, and its result is in force.
        let active = active.filter(|bundle| is_approved_text(bundle.text_sha256()));
        let proposed = proposed.filter(|one| one.draft.version == version && is_approved_text(one.draft.text_sha256()));
        let digest = match (&active, &proposed) {
            (Some(bundle), _) => bundle.draft().digest(),
            (None, Some(proposed)) => proposed.draft.digest(),
            // No proposal has this digest. The state machine refuses and audits it.
            (None, None) => [0; 32],
        };
        // Check that this release can enforce the proposed policies. The check is skipped if their author is approving,
        // since the state machine refuses that.
        let is_other_user = |by: &model::base::ids::UserId| *by != admitted.caller.user;
        if let Some(proposed) = proposed.filter(|one| active.is_none() && is_other_user(&one.proposed.by)) {
            let bundle: PolicyBundle = proposed.draft.approved(proposed.proposed.by, admitted.caller.user.clone());
            let library = self.policies.clone();
            self.run_policy_check(move || library.for_activation(&bundle).map(drop)).await?.map_err(invalid_bundle)?;
        }
        self.writer
            .change_privileges(ACCESS_POLICIES_APPROVE, admitted, &request_id, |event| {
                let text = TextApproval { approval: PolicyApproval { version, digest }, text_sha256 };
                Command::PutPolicyBundle(PutPolicyBundle { step: PolicyStep::ApproveText(text), event })
            })
            .await
    }
}
