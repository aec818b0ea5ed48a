//! Restarts outdated pods, one at a time.

use cli_base::error::CliError;
use client::Client;

use super::controller::Controller;
use super::pods::{Pod, Restart, group_that_needs, next_restart};
use super::progress::Progress;

impl Controller<'_> {
    /// Restarts the next outdated pod if the cluster can take it.
    pub(super) async fn restart(&mut self, client: Option<&Client>, pods: &[Pod]) -> Result<Progress, CliError> {
        let waiting = |pod: &Pod| Progress::Maintaining(format!("waiting for the pod {} to be ready", pod.node.pod()));
        let pod = match next_restart(pods, self.restarted) {
            Restart::Now(at) => &pods[at],
            Restart::After(at) => return Ok(waiting(&pods[at])),
            Restart::None => {
                let is_awaited =
                    |pod: &&Pod| !pod.is_ready && (pod.node.is_core() || Some(pod.node.id) == self.restarted);
                let awaited = pods.iter().find(is_awaited);
                self.restarted = self.restarted.filter(|_| awaited.is_some());
                return Ok(awaited.map_or(Progress::Settled, waiting));
            }
        };
        let name = pod.node.pod();
        // With fewer than three core nodes, no restart spares the lanes. A ready pod need not be a voter yet.
        if let Some(client) = client.filter(|_| pod.is_ready && self.settings.cores().count() >= 3)
            && let Some(group) = group_that_needs(&client.overview().await?.groups, pod.node.id)
        {
            return Ok(Progress::Maintaining(format!("{name} waits: {} has no quorum without it", group.group)));
        }
        if !self.api.evict(&self.settings.namespace, &name, &pod.uid).await? {
            return Ok(Progress::Maintaining(format!("{name} waits for the disruption budget")));
        }
        self.restarted = Some(pod.node.id);
        Ok(Progress::Maintaining(format!("restarting {name}")))
    }
}
