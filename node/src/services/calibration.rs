//! Keeps the default matching policy calibrated for the size of the list.

use std::time::Duration;

use model::audit::event::{EventHeader, EventKind, EventPayload, Verdict};
use model::base::ids::{GroupId, Purpose};
use model::cluster::level::Level;
use model::command::envelope::Caller;
use model::command::matching::Calibrate;
use model::command::{Command, Outcome};
use raft::outbox::of_the_cluster;

use super::Api;
use crate::runtime::error::ApiError;
use crate::screening::question::Rules;

const CHECK_INTERVAL: Duration = Duration::from_secs(1);
const DEADLINE: Duration = Duration::from_secs(3);

impl Api {
    /// The policies in force with their calibration, both of one moment.
    pub(super) fn rules(&self, purpose: Purpose) -> Result<Rules, ApiError> {
        let directory = self.0.groups.get(GroupId::Directory)?;
        let cached = &self.0.settings.matching;
        let read = cached.read(directory, |state| Ok((state.policies()?.unwrap_or_default(), state.list_size()?)))?;
        Ok(Rules { policies: read.0.clone(), purpose, list_size: Some(read.1) })
    }

    /// Runs until the node stops; only the directory's leader acts.
    pub async fn keep_calibrated(self, node: Caller) {
        while self.0.stopping.run_until_cancelled(tokio::time::sleep(CHECK_INTERVAL)).await.is_some() {
            if let Some(Err(error)) = self.0.stopping.run_until_cancelled(self.calibrate(&node)).await {
                tracing::debug!(%error, "calibration of the matching policy is postponed");
            }
        }
    }

    async fn calibrate(&self, node: &Caller) -> Result<(), ApiError> {
        let directory = self.0.groups.get(GroupId::Directory)?;
        if !directory.leads() || directory.read(|state| state.level())? < Level::CALIBRATION {
            return Ok(());
        }
        let (mut lookouts, mut is_indexed) = (0, true);
        for share in self.routing()?.shares() {
            let replica = self.0.replicas.get(share.id())?;
            lookouts += replica.lookouts();
            is_indexed &= replica.behind() == 0;
        }
        let Rules { policies, list_size, .. } = self.rules(node.purpose.clone())?;
        let current = list_size.unwrap_or_default();
        // An index that is being rebuilt counts too few.
        let is_sure = |wanted: &_| *wanted > current || (is_indexed && self.ready());
        let Some(list_size) = current.adjusted(lookouts).filter(is_sure) else { return Ok(()) };
        let version = policies.version + 1;
        let command = of_the_cluster(Command::Calibrate(Calibrate { version, list_size }));
        if let Outcome::Refused(refusal) = directory.propose(&command, DEADLINE).await? {
            return Err(refusal.into());
        }
        let text = format!("matching policy version {version} is calibrated for up to {} lookouts", list_size.0);
        tracing::info!("{text}");
        let mut header = EventHeader::new(EventKind::Administration, self.0.gate.request_id(), node, self.0.gate.now());
        header.verdict = Verdict::Changed.number();
        let payload = EventPayload { text: Some(text), ..EventPayload::default() };
        while self.0.pipeline.record(header.clone(), &payload).await.is_err() {
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
        Ok(())
    }
}
