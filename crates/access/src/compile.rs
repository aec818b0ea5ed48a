//! Specialises the policies for each act by removing their heads (the constraints on principal, action and resource).
//! Cedar evaluates every policy that it is given and rebuilds its head in each decision, which takes half of the time.
//! The act, and whether it targets a record, are known in advance, so the heads are evaluated once. Tests compare the
//! result with the unmodified policies.

use std::collections::BTreeMap;

use cedar_policy::{ActionConstraint, Policy, PolicySet, PrincipalConstraint, ResourceConstraint};

use crate::entities::Vocabulary;
use crate::error::BundleError;
use crate::request::Act;

/// The policies of each act.
pub fn by_act(policies: &PolicySet, vocabulary: &Vocabulary) -> Result<BTreeMap<Act, PolicySet>, BundleError> {
    let mut all = BTreeMap::new();
    for act in Act::ALL {
        let applicable = policies.policies().filter(|policy| can_apply(policy, act, vocabulary));
        let applicable = applicable.map(|policy| headless(policy, vocabulary)).collect::<Result<Vec<_>, _>>()?;
        let applicable = PolicySet::from_policies(applicable).map_err(|error| BundleError::Parse(error.to_string()))?;
        all.insert(act, applicable);
    }
    Ok(all)
}

/// Whether a policy's head can match an act. An excluded policy could neither apply nor fail, because its head is
/// evaluated before its conditions.
fn can_apply(policy: &Policy, act: Act, vocabulary: &Vocabulary) -> bool {
    let matches_action = match policy.action_constraint() {
        ActionConstraint::Any => true,
        ActionConstraint::Eq(action) => vocabulary.is(act, &action),
        ActionConstraint::In(actions) => actions.iter().any(|action| vocabulary.is_in(act, action)),
    };
    matches_action
        && match policy.resource_constraint() {
            ResourceConstraint::Is(kind) => vocabulary.is_of(act, &kind),
            _ => true,
        }
}

/// Removes the constraints that a known action already satisfies. A head with further constraints is left unchanged.
fn headless(policy: &Policy, vocabulary: &Vocabulary) -> Result<Policy, BundleError> {
    let matches_any_caller = match policy.principal_constraint() {
        PrincipalConstraint::Any => true,
        PrincipalConstraint::Is(kind) => vocabulary.is_caller(&kind),
        _ => false,
    };
    let matches_any_resource =
        matches!(policy.resource_constraint(), ResourceConstraint::Any | ResourceConstraint::Is(_));
    if !matches_any_caller || !matches_any_resource {
        return Ok(policy.clone());
    }
    let mut text = policy.to_json().map_err(|error| BundleError::Parse(error.to_string()))?;
    for part in ["principal", "action", "resource"] {
        text[part] = serde_json::json!({ "op": "All" });
    }
    Policy::from_json(Some(policy.id().clone()), text).map_err(|error| BundleError::Parse(error.to_string()))
}
