//! What `portcullis status` says about the time.

use model::base::ids::GroupId;
use model::cluster::overview::State;
use model::cluster::time::{Hold, Reading, SLEW_MAX_MS};
use raft::error::GroupError;
use raft::groups::Groups;
use raft::network::Condition;

use super::log_time;

const CONFIRM: &str = "`portcullis cluster time confirm TIME`";

/// Updates this node's time conditions. Every node reports on its own clock. The directory's leader also reports
/// suspended expiry, and an audit group's leader reports a log whose time is ahead.
pub(super) fn report(groups: &Groups) -> Result<(), GroupError> {
    let (router, own_clock) = (groups.router(), groups.router().guard().reading());
    router.set_condition("time-differs", difference(own_clock));
    let record = groups.time_record()?.filter(|_| groups.get(GroupId::Directory).is_ok_and(|it| it.leads()));
    router.set_condition("expiry-held", record.and_then(|record| record.hold(own_clock.time)).map(held));
    let mut ahead = None;
    for log in groups.audit().filter(|log| log.leads()) {
        ahead = ahead.max(Some(log_time(log)?).filter(|time| time.since(own_clock.time) > SLEW_MAX_MS));
    }
    let condition = ahead.map(|time| Condition {
        severity: State::Warning,
        text: format!("the audit log records every event at {} until that time comes", time.rfc3339_seconds()),
        next_step: "Tell your auditors: each event still has the time of its request".into(),
    });
    router.set_condition("audit-time-ahead", condition);
    Ok(())
}

fn difference(Reading { time, wall, .. }: Reading) -> Option<Condition> {
    let side = if time > wall { "ahead of" } else { "behind" };
    (time.0.abs_diff(wall.0) > SLEW_MAX_MS).then(|| Condition {
        severity: State::Degraded,
        text: format!(
            "cluster time is {}, {side} the machine's clock at {}",
            time.rfc3339_seconds(),
            wall.rfc3339_seconds()
        ),
        next_step: format!("If the machine's clock is wrong, correct it. If cluster time is wrong, run {CONFIRM}"),
    })
}

fn held(hold: Hold) -> Condition {
    let (severity, next_step) = match hold {
        Hold::Delayed(_) => (State::Warning, format!("Wait, or have another administrator run {CONFIRM}")),
        Hold::Unconfirmed(_) | Hold::Ahead => {
            (State::Degraded, format!("If the cluster was down, run {CONFIRM}. Otherwise correct the machines' clocks"))
        }
    };
    Condition { severity, text: format!("nothing expires or is purged, because {hold}"), next_step }
}
