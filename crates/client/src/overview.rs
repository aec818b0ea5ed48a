//! The calls behind `portcullis status`.

use model::cluster::overview::Place;
use prost::Message;
use proto::rpc::Rpc;
use proto::transport::BoxFuture;
use proto::{Answer, rpc, v1};
use tokio::time::sleep;

use crate::call::{Plan, Quality};
use crate::discovery::probe_all;
use crate::learned::LEARN_EVERY;
use crate::{Client, ClientError};

/// The maximum number of learned nodes to query if no seed is connected to the cluster.
const LEARNED_MAX: usize = 2;

fn overview_quality(answer: &v1::OverviewResponse) -> Quality {
    if answer.connected { Quality::Complete } else { Quality::Partial }
}

fn parts_quality(answer: &v1::RunningPartsResponse) -> Quality {
    answer.overview.as_ref().map_or(Quality::Partial, overview_quality)
}

impl Client {
    /// The health of the whole cluster. A disconnected node's view is used only if the other nodes tried are
    /// disconnected too.
    pub async fn overview(&self) -> Result<v1::OverviewResponse, ClientError> {
        self.best_overview(|| rpc::overview::GET, overview_quality).await
    }

    /// As [`Self::overview`], with the portals, authorities and refreshes. A node of an earlier release lists none.
    pub async fn overview_with_parts(&self) -> Result<v1::RunningPartsResponse, ClientError> {
        match self.best_overview(|| rpc::running_parts::GET, parts_quality).await {
            Err(error) if error.is_unknown_call() => {}
            answer => return answer,
        }
        let overview = self.overview().await?;
        let failures_tolerated = overview.failures_tolerated;
        Ok(v1::RunningPartsResponse { overview: Some(overview), failures_tolerated, parts: Vec::new() })
    }

    /// Tells the cluster where this portal, authority or refresh runs, at once and then every 10 s. It never ends.
    #[doc(hidden)]
    pub fn keep_announcing(&self, place: Place) -> BoxFuture<'static, ()> {
        let request = match place {
            Place::Node(node) => v1::AnnouncePartRequest { node: node.0, host: String::new() },
            Place::Host(host) => v1::AnnouncePartRequest { node: 0, host },
        };
        let client = self.clone();
        Box::pin(async move {
            loop {
                let answer = client.unary(client.status_plan(), request.clone(), rpc::running_parts::ANNOUNCE).await;
                if let Err(error) = answer {
                    tracing::debug!(%error, "this process was not announced");
                }
                sleep(LEARN_EVERY).await;
            }
        })
    }

    async fn best_overview<R: Answer + Message + Default>(
        &self,
        call: fn() -> Rpc<v1::OverviewRequest, R>,
        quality: fn(&R) -> Quality,
    ) -> Result<R, ClientError> {
        let is_connected = |answer: &R| quality(answer) == Quality::Complete;
        let (endpoints, answer) = (&self.shared.endpoints, self.ask_overview(call(), quality).await?);
        if is_connected(&answer) || endpoints.learned().is_empty() {
            return Ok(answer);
        }
        // All seeds may be on the small side of a partition.
        probe_all(endpoints.clone()).await;
        for at in endpoints.fallbacks().into_iter().take(LEARNED_MAX) {
            let node = self.alone(endpoints.get(at), self.shared.config.attempt * 2);
            if let Some(better) = node.ask_overview(call(), quality).await.ok().filter(is_connected) {
                return Ok(better);
            }
        }
        Ok(answer)
    }

    async fn ask_overview<R: Answer + Message + Default>(
        &self,
        call: Rpc<v1::OverviewRequest, R>,
        quality: fn(&R) -> Quality,
    ) -> Result<R, ClientError> {
        let plan = self.status_plan();
        // Allow extra time, because the node waits for each unresponsive peer.
        let plan = Plan { attempt: plan.attempt * 2, ..plan };
        self.unary_complete(plan, v1::OverviewRequest {}, call, quality).await
    }
}
