//! SelfTested: the self-test raises no alarm while no disk is damaged or lost. A false alarm would stop the lanes.

use super::{Case, Findings};
use crate::code_marks::SELF_TEST_ALARM;
use crate::fault::Kind;

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let is_damage = |kind: &Kind| matches!(kind, Kind::Rot { .. } | Kind::LoseDisk { .. } | Kind::Readmit(_));
    if case.run.world.faults.iter().any(|fault| is_damage(&fault.kind)) {
        return Findings::new();
    }
    let alarms = case.run.trace.marks().remove(SELF_TEST_ALARM);
    let describe = |count| format!("the self-test logged {count} errors; see them with `--log portcullis=error`");
    Findings::from_iter(alarms.map(|count| (case.run.trace.now_ms(), describe(count))))
}
