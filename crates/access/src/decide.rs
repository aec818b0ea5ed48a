//! Evaluates an access request.

use cedar_policy::{AuthorizationError, Decision, Entities, Entity, EntityUid, PolicySet};
use model::access::denial::Denial;
use model::access::principal::Principal;

use crate::bundle::Bundle;
use crate::entities::{Transaction, circumstances};
use crate::request::Request;

/// A decision and the policies that caused it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Verdict {
    pub allowed: bool,
    /// The denial codes in rule order; empty if allowed. They are for the audit log: callers are told only what they
    /// may know.
    pub codes: Vec<Denial>,
    /// The policies that decided, by name.
    pub policies: Vec<String>,
    /// The policies or inputs that could not be evaluated. Any error causes a denial and an alarm, whereas Cedar alone
    /// would skip the policy.
    pub errors: Vec<String>,
}

/// A caller as a Cedar entity, reusable for as long as its facts are valid. Dates are compared again for each request,
/// but the validity windows of memoranda were applied when the facts were read.
#[derive(Debug, Clone)]
pub struct Caller {
    name: EntityUid,
    entity: Entity,
    transactions: Vec<Transaction>,
}

impl Bundle {
    /// Prepares a caller for repeated decisions.
    pub fn caller(&self, principal: &Principal) -> Result<Caller, Verdict> {
        let entity = self.vocabulary.caller(principal).map_err(Verdict::failed)?;
        let name = self.vocabulary.user(&principal.user);
        Ok(Caller { name, entity, transactions: principal.transactions.clone() })
    }

    /// Decides one request.
    pub fn decide(&self, principal: &Principal, request: &Request) -> Verdict {
        self.caller(principal).map_or_else(|failed| failed, |caller| self.decide_for(&caller, request))
    }

    /// Decides a request of a prepared caller.
    pub fn decide_for(&self, caller: &Caller, request: &Request) -> Verdict {
        self.evaluate(self.policies_for(request.act), caller, request).unwrap_or_else(Verdict::failed)
    }

    /// The slow reference evaluation, with all policies unmodified. `decide` must give the same result.
    pub fn decide_as_written(&self, principal: &Principal, request: &Request) -> Verdict {
        let decide = |caller| self.evaluate(&self.policies, &caller, request).unwrap_or_else(Verdict::failed);
        self.caller(principal).map_or_else(|failed| failed, decide)
    }

    /// Evaluates only the policies of the record stage, which decide who may access a record. For a read, the result
    /// equals that of the label check (`model::access::grants::visible`).
    pub fn decide_record(&self, principal: &Principal, request: &Request) -> Verdict {
        let decide = |caller| self.evaluate(&self.record_policies, &caller, request).unwrap_or_else(Verdict::failed);
        self.caller(principal).map_or_else(|failed| failed, decide)
    }

    fn evaluate(&self, policies: &PolicySet, caller: &Caller, request: &Request) -> Result<Verdict, String> {
        if request.act.is_to_record() != request.object.is_some() {
            let problem = if request.act.is_to_record() { "needs a record" } else { "does not apply to a record" };
            return Err(format!("the action `{}` {problem}", request.act.name()));
        }
        let action = self.vocabulary.action(request.act).ok_or("the action is unknown")?;
        let record = request.object.as_ref().map(|object| self.vocabulary.record(object)).transpose()?;
        let context = circumstances(&caller.transactions, request)?;
        let cedar_request = cedar_policy::Request::new(
            caller.name.clone(),
            action.uid(),
            self.vocabulary.resource(request).clone(),
            context,
            None,
        )
        .map_err(|_| "the request".to_string())?;
        // The action entity is supplied for its group memberships.
        let entities = [caller.entity.clone(), action.clone()].into_iter().chain(record);
        let entities = Entities::from_entities(entities, None).map_err(|_| "the entities".to_string())?;
        let response = self.authorizer.is_authorized(&cedar_request, policies, &entities);
        Ok(self.verdict(&response))
    }

    fn verdict(&self, response: &cedar_policy::Response) -> Verdict {
        let diagnostics = response.diagnostics();
        // Cedar returns them in an unordered set.
        let mut policies: Vec<String> = diagnostics.reason().map(ToString::to_string).collect();
        policies.sort_unstable();
        let name = |error: &AuthorizationError| match error {
            // Omit the error text, which may contain the caller's data.
            AuthorizationError::PolicyEvaluationError(error) => format!("policy `{}`", error.policy_id()),
        };
        let mut errors: Vec<String> = diagnostics.errors().map(name).collect();
        errors.sort_unstable();
        if response.decision() == Decision::Allow && errors.is_empty() {
            return Verdict { allowed: true, codes: Vec::new(), policies, errors };
        }
        let mut codes: Vec<Denial> = diagnostics.reason().filter_map(|id| self.codes.get(id)).copied().collect();
        if codes.is_empty() {
            // No policy forbade the request, and none permitted it.
            codes.push(Denial::Closed);
        }
        codes.sort_unstable();
        codes.dedup();
        Verdict { allowed: false, codes, policies, errors }
    }
}

impl Verdict {
    /// An evaluation failure, which is a denial.
    fn failed(error: String) -> Self {
        Self { allowed: false, codes: vec![Denial::Closed], policies: Vec::new(), errors: vec![error] }
    }
}
