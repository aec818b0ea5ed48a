//! Keeps the default matching policy calibrated for the size of the list.

use std::sync::Arc;
use std::time::Duration;

use model::audit::event::{EventHeader, EventKind, EventPayload, Verdict};
use model::base::ids::GroupId;
use model::cluster::feature::Feature;
use model::command::envelope::Caller;
use model::command::matching::Calibrate;
use model::command::{Command, Outcome};
use raft::groups::Groups;
use raft::outbox::of_the_cluster;
use tokio_util::sync::CancellationToken;

use crate::audit::Pipeline;
use crate::cluster::scale::Replicas;
use crate::gate::Gate;
use crate::runtime::error::ApiError;
use crate::screening::query::Rules;
use crate::services::search::Searcher;
use crate::services::shards::Shards;
use crate::services::shards::health::Health;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
const DEADLINE: Duration = Duration::from_secs(3);

/// Keeps the default policy in step with the size of the list.
#[derive(Clone)]
pub struct Calibrator {
    pub(crate) gate: Arc<Gate>,
    pub(crate) groups: Groups,
    pub(crate) replicas: Replicas,
    pub(crate) pipeline: Pipeline,
    pub(crate) stopping: CancellationToken,
    pub(crate) shards: Arc<Shards>,
    pub(crate) health: Arc<Health>,
    pub(crate) searcher: Arc<Searcher>,
}

impl Calibrator {
    /// Runs until the node stops; only the directory's leader acts.
    pub(crate) async fn keep_calibrated(self, node: Caller) {
        while self.stopping.run_until_cancelled(self.groups.pause(CHECK_INTERVAL)).await.is_some() {
            if let Some(Err(error)) = self.stopping.run_until_cancelled(self.calibrate(&node)).await {
                tracing::debug!(%error, "calibration of the matching policy is postponed");
            }
        }
    }

    async fn calibrate(&self, node: &Caller) -> Result<(), ApiError> {
        let directory = self.groups.get(GroupId::Directory)?;
        if !directory.leads() || !directory.read(|state| state.level())?.has(Feature::Calibration) {
            return Ok(());
        }
        let (mut lookouts, mut is_indexed) = (0, true);
        for share in self.shards.routing()?.shares() {
            let replica = self.replicas.get(share.id())?;
            lookouts += replica.lookouts();
            is_indexed &= replica.behind() == 0;
        }
        let Rules { policies, list_size, .. } = self.searcher.rules(node.purpose.clone())?;
        let current = list_size.unwrap_or_default();
        // An index that is being rebuilt counts too few lookouts, so a smaller size is accepted only if all indexes are
        // complete.
        let is_reliable = |wanted: &_| *wanted > current || (is_indexed && self.health.ready());
        let Some(list_size) = current.adjusted(lookouts).filter(is_reliable) else { return Ok(()) };
        let version = policies.version + 1;
        let command = of_the_cluster(Command::Calibrate(Calibrate { version, list_size }));
        if let Outcome::Refused(refusal) = directory.propose(&command, DEADLINE).await? {
            return Err(refusal.into());
        }
        let text = format!("matching policy version {version} is calibrated for up to {} lookouts", list_size.0);
        tracing::info!("{text}");
        let mut header = EventHeader::new(EventKind::Administration, self.gate.request_id(), node, self.gate.now());
        header.verdict = Verdict::Changed.number();
        let payload = EventPayload { text: Some(text), ..EventPayload::default() };
        while self.pipeline.record(header.clone(), &payload).await.is_err() {
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
        Ok(())
    }
}
