//! Auditors take checkpoints and read the audit log.

use client::v1;

use super::{Actor, CALL_DEADLINE};
use crate::history::{Answer, Call};

pub(super) async fn work(mut actor: Actor) {
    let (mut size, mut year) = (0, 0);
    let deadline = CALL_DEADLINE.as_millis() as u64;
    while actor.next().await {
        // With authentication, an auditor may not read records (R09).
        let reads_only_the_log = actor.shared.world.gated;
        if actor.rng.percent(60) {
            // Sometimes ask for the newest year, whichever that is by now.
            if actor.rng.percent(30) {
                (size, year) = (0, 0);
            }
            let message = v1::CheckpointRequest { group: String::new(), old_size: size, size: 0, year };
            let number =
                actor.shared.history.begin(&actor.user, deadline, Call::Checkpoint { message: message.clone() });
            let result = actor.client.checkpoint(message).await;
            if let Ok(checkpoint) = &result {
                (size, year) = (checkpoint.size, checkpoint.year);
            }
            actor.shared.history.end(number, result.map(Answer::Checkpoint));
        } else if reads_only_the_log || actor.rng.percent(50) {
            let message = v1::ReadAuditRequest { limit: 20, ..Default::default() };
            let number =
                actor.shared.history.begin(&actor.user, deadline, Call::ReadAudit { message: message.clone() });
            let result = actor.client.read_audit(message).await.map(Answer::Audit);
            actor.shared.history.end(number, result);
        } else if let Some((id, _)) = actor.shared.pick_known(&mut actor.rng, None)
            && actor.rng.percent(50)
        {
            let message = v1::HistoryRequest { id: id.to_string(), page_size: 20, before_version: 0 };
            let number = actor.shared.history.begin(&actor.user, deadline, Call::History { message: message.clone() });
            let result = actor.client.history(message).await.map(Answer::Versions);
            actor.shared.history.end(number, result);
        } else {
            let message = v1::ListLookoutsRequest { page_size: 20, ..Default::default() };
            let number = actor.shared.history.begin(&actor.user, deadline, Call::List { message: message.clone() });
            let result = actor.client.list_lookouts(message).await.map(Answer::Listed);
            actor.shared.history.end(number, result);
        }
    }
}
