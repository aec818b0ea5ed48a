//! Calls that recover a records group.

use crate::macros::calls;

calls! { recovery:
    changes {
        /// Plans the recovery of a group that has lost its majority. Repeat it until the answer has a plan.
        plan_recovery = PLAN(PlanRecoveryRequest) -> PlanRecoveryResponse;
        /// Orders the recovery by a signed plan. Repeat it until the answer says that it is done.
        apply_recovery = APPLY(ApplyRecoveryRequest) -> ApplyRecoveryResponse;
    }
}
