//! Management of islands (ports that work offline) for supervisors and operators: authorisations, drills and their
//! results. `judge.rs` rescreens island answers, `history.rs` adds their crossings and stays, `restored.rs` repeats
//! that after a restore and `late_decisions.rs` after a late upload, and `late_hits.rs` reports the missed hits to the
//! port.

pub(crate) mod delivery;
mod history;
pub(crate) mod judge;
mod late_decisions;
mod late_hit_reviews;
pub(crate) mod late_hits;
mod pace;
mod removed;
mod restored;

use std::collections::BTreeSet;
use std::sync::Arc;

use futures_util::future::join_all;
use model::access::function::Function;
use model::audit::event::EventKind;
use model::base::error::{Invalid, Refusal, RefusalCode};
use model::base::ids::{GroupId, NodeId, PortId};
use model::base::limits::{DRILL_LEAD_IN_MS, DRILL_MAX_MS, PAGE_MAX};
use model::base::time::UnixMillis;
use model::cluster::island::{Closed, Drill, Episode};
use model::cluster::placement::Site;
use model::command::Command;
use model::command::island::authorise::AuthoriseIsland;
use model::command::island::drill::StartDrill;
use node_core::audit::island::{ISLAND_AFTER, Island};
use node_core::audit::{Pipeline, Released};
use node_core::cluster::placement::Survey;
use node_core::cluster::scale::Replicas;
use node_core::gate::{Admission, Admitted, Gate, Need};
use node_core::records::Records;
use node_core::records::entries::Entries;
use node_core::records::lane_queries::IslandBacklog;
use node_core::records::store::RecordStore;
use node_core::rpcs;
use node_core::runtime::env::Work;
use node_core::runtime::error::ApiError;
use node_core::services::monitoring::Metrics;
use node_core::services::offline::{OfflineDecisions, query_log};
use node_core::services::primary::dispose::Dispositions;
use node_core::services::primary::inspect::Inspector;
use node_core::services::primary::queries::QueryHistory;
use node_core::services::reading::RecordReader;
use node_core::services::requests::terms::number;
use node_core::services::requests::{Call, Requests};
use node_core::services::shards::Shards;
use node_core::services::shards::health::Health;
use node_core::services::shards::reach::LANE_WAIT;
use node_core::services::writing::RecordWriter;
use node_core::services::writing::operations::Operations;
use proto::v1 as message;
use raft::group::Group;
use raft::groups::Groups;
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

const ADMINISTRATION: Need = Need::Function(Function::ClusterAdministration);

fn wrong_state(text: String) -> ApiError {
    Refusal::new(RefusalCode::WrongState, text).into()
}

/// Serves offline ports, and delivers what they recorded.
#[derive(Clone)]
pub struct IslandService {
    pub(crate) gate: Arc<Gate>,
    pub(crate) admission: Admission,
    pub(crate) groups: Groups,
    pub(crate) replicas: Replicas,
    pub(crate) pipeline: Pipeline,
    pub(crate) island: Option<Island>,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) entries: Entries,
    pub(crate) metrics: Arc<Metrics>,
    pub(crate) tables: Arc<search::Tables>,
    pub(crate) work: Work,
    pub(crate) stopping: CancellationToken,
    pub(crate) shards: Arc<Shards>,
    pub(crate) health: Arc<Health>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) reader: Arc<RecordReader>,
    pub(crate) writer: Arc<RecordWriter>,
    pub(crate) operations: Arc<Operations>,
    pub(crate) pending: Arc<OfflineDecisions>,
    pub(crate) inspector: Arc<Inspector>,
    pub(crate) dispositions: Arc<Dispositions>,
    pub(crate) history: Arc<QueryHistory>,
    /// Held from reading an answer's findings until they are recorded, so that each is reported exactly once.
    pub(crate) rescreening: Arc<tokio::sync::Mutex<()>>,
}

rpcs! { islands_server::Islands for IslandService, |service, admitted, call, it| {
    authorise as AUTHORISE: Call::new("island_authorise", EventKind::IslandAuthorise, Function::IslandAuthorise),
        audit ["port" = it.port.clone(), "until" = it.until.clone()]
        => service.authorise_island(admitted, it).await;
    late_hits as LATE_HITS: Call::new("island_late_hits", EventKind::LateHitList, Function::IslandAuthorise),
        audit ["page_token" = it.page_token.clone()]
        => service.list_late_hits(admitted, it).await;
    start_drill as START_DRILL: Call { name: "drill_start", kind: EventKind::Administration, need: ADMINISTRATION },
        audit ["port" = it.port.clone(), "region" = it.region.clone(), "seconds" = number(it.seconds)]
        => service.start_drill(admitted, it).await;
    status: Call { name: "island_status", kind: EventKind::Administration, need: Need::Status },
        audit []
        => service.island_status(admitted).await;
    stop_drill as STOP_DRILL: Call { name: "drill_stop", kind: EventKind::Administration, need: ADMINISTRATION },
        audit []
        => service.stop_drill(admitted).await;
} }

impl IslandService {
    /// The audit groups that this node leads.
    fn led_logs(&self) -> Vec<&Group> {
        self.groups.audit().filter(|log| log.leads()).collect()
    }

    /// Ends the island's sessions whenever the directory is reachable again, until the node stops.
    pub(crate) async fn keep_ending_sessions(self) {
        let Some((island, authority)) = self.island.as_ref().zip(self.gate.authority()) else { return };
        while self.stopping.run_until_cancelled(self.groups.pause(ISLAND_AFTER)).await.is_some() {
            if !island.lacks_the_directory() {
                authority.alone().rejoined();
            }
        }
    }

    async fn authorise_island(
        &self,
        admitted: &Admitted,
        request: message::AuthoriseIslandRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let port = PortId::new(&request.port)?;
        let until = (!request.until.is_empty()).then(|| UnixMillis::read("until", &request.until)).transpose()?;
        let command = |event| Command::AuthoriseIsland(AuthoriseIsland { port, until, event });
        self.writer.change_privileges(AUTHORISE, admitted, &request.request_id, command).await
    }

    async fn island_status(&self, admitted: &Admitted) -> Result<Released<message::IslandStatusResponse>, ApiError> {
        let directory = self.groups.get(GroupId::Directory)?;
        let (given, drill) = directory.read(|state| Ok((state.authorisations(PAGE_MAX)?, state.drill()?)))?;
        let is_offline = self.island.as_ref().is_some_and(|island| island.isolated_for() >= ISLAND_AFTER);
        let (logs, wait) = (self.pending.lane_logs(), (LANE_WAIT * 2).min(admitted.left()? / 2));
        let calls = Vec::from_iter(logs.iter().map(|log| timeout(wait, query_log(log, is_offline, IslandBacklog {}))));
        let answers = join_all(calls).await;
        let (mut episodes, mut undelivered, mut unreachable_logs) = (Vec::new(), 0, Vec::new());
        for (log, answer) in logs.iter().zip(answers) {
            match answer {
                Ok(Ok((log_episodes, count))) => {
                    episodes.extend(log_episodes);
                    undelivered += count;
                }
                _ => unreachable_logs.push(log.id().to_string()),
            }
        }
        let in_force = given.into_iter().filter(|given| given.until > admitted.at);
        let island = self.island.as_ref();
        let (spooled, spooled_max) = island.map(|island| island.spooled()).unwrap_or_default();
        // Publish the spools' readiness to peers now, so that a drill can start as soon as this status says `ready`.
        let closed = island.map_or(Some(Closed::NoSpool), |island| island.publish());
        Ok(Released::without_record_data(message::IslandStatusResponse {
            node: admitted.caller.node.0,
            connected: island.map_or_else(|| self.health.ready(), |island| island.isolated_for() < ISLAND_AFTER),
            spools: closed.map_or("ready", Closed::code).into(),
            spooled,
            spooled_max,
            decisions_spooled: island.map_or(0, |island| island.decisions_spooled()),
            decisions_undelivered: undelivered,
            unreachable_logs,
            copy_age_ms: island.and_then(|island| island.copy_age()).map(|age| age.as_millis() as u64),
            authorisations: in_force
                .map(|given| message::IslandAuthorisation {
                    port: given.port.to_string(),
                    until: given.until.rfc3339_seconds(),
                    by: given.given.by.to_string(),
                })
                .collect(),
            drill: drill.map(drill_message),
            episodes: episodes.into_iter().map(episode_message).collect(),
        }))
    }

    async fn start_drill(
        &self,
        admitted: &Admitted,
        request: message::StartDrillRequest,
    ) -> Result<Released<message::Drill>, ApiError> {
        let message::StartDrillRequest { port, region, seconds } = request;
        let for_ms = seconds.saturating_mul(1_000);
        if for_ms == 0 || for_ms > DRILL_MAX_MS {
            return Err(Invalid::new("seconds", format!("must be 1 to {}", DRILL_MAX_MS / 1_000)).into());
        }
        let (field, code) = match (port.is_empty(), region.is_empty()) {
            (false, true) => ("port", &port),
            (true, false) => ("region", &region),
            _ => return Err(Invalid::new("port", "give either a port or a region".into()).into()),
        };
        let survey = Survey::of(&self.groups, &[], admitted.left()?).await?;
        let is_located_there =
            |site: &Site| if field == "port" { site.port.as_ref() == Some(code) } else { site.region == *code };
        let located = survey.cluster.nodes.iter().filter(|(_, found)| found.alive && is_located_there(&found.site));
        let nodes: BTreeSet<NodeId> = located.map(|(node, _)| *node).collect();
        if nodes.is_empty() {
            return Err(Invalid::new(
                field,
                "no reachable node is located there (`portcullis cluster placement status`)".into(),
            )
            .into());
        }
        self.refuse_harmful_drill(admitted, &survey, &nodes, for_ms).await?;
        let command = StartDrill { id: admitted.request, scope: format!("{field} {code}"), nodes, for_ms };
        self.operations
            .administer(START_DRILL, admitted, self.operations.order(admitted, Command::StartDrill(command)))
            .await?;
        self.newest_drill(admitted).await.map(|drill| Released::without_record_data(drill_message(drill)))
    }

    /// Refuses a drill that would stop any primary queries, or affect nodes outside it.
    async fn refuse_harmful_drill(
        &self,
        admitted: &Admitted,
        survey: &Survey,
        nodes: &BTreeSet<NodeId>,
        for_ms: u64,
    ) -> Result<(), ApiError> {
        if let Some(group) = survey.cluster.lost_without(nodes) {
            return Err(wrong_state(format!(
                "{group} would have no quorum without them; see `portcullis cluster placement plan`"
            )));
        }
        if let Some(node) = nodes.iter().find(|node| !survey.ready_islands.contains(node)) {
            return Err(wrong_state(format!(
                "node {node} cannot be an island; ask it why with `portcullis cluster island status`"
            )));
        }
        let end = admitted.at.after(DRILL_LEAD_IN_MS + for_ms);
        for port in nodes.iter().filter_map(|node| survey.cluster.nodes.get(node)?.site.port.as_ref()) {
            let port = PortId::new(port)?;
            if self
                .shards
                .directory(admitted, |state| state.authorisation(&port))
                .await?
                .is_none_or(|given| given.until < end)
            {
                let text = format!(
                    "port {port} is not authorised until the drill's end (`portcullis cluster island authorise`)"
                );
                return Err(wrong_state(text));
            }
        }
        Ok(())
    }

    async fn stop_drill(&self, admitted: &Admitted) -> Result<Released<message::Drill>, ApiError> {
        let id = self.newest_drill(admitted).await?.id;
        self.operations
            .administer(STOP_DRILL, admitted, self.operations.order(admitted, Command::StopDrill(id)))
            .await?;
        self.newest_drill(admitted).await.map(|drill| Released::without_record_data(drill_message(drill)))
    }

    async fn newest_drill(&self, admitted: &Admitted) -> Result<Drill, ApiError> {
        self.shards
            .directory(admitted, |state| state.drill())
            .await?
            .ok_or_else(|| wrong_state("there has been no drill".into()))
    }
}

fn drill_message(Drill { scope, nodes, from, until, .. }: Drill) -> message::Drill {
    message::Drill {
        scope,
        nodes: nodes.iter().map(|node| node.0).collect(),
        from: from.rfc3339(),
        until: until.rfc3339(),
    }
}

fn episode_message(episode: Episode) -> message::IslandEpisode {
    let Episode { node, number, answers, refusals, judged, unjudgeable, late_hits, revoked, incidents, .. } = episode;
    let (closed, closed_by) = episode.closed.map(|(at, why)| (at.rfc3339(), why)).unwrap_or_default();
    let (opened, handed_over) = (episode.opened.rfc3339(), episode.handed_over.rfc3339());
    message::IslandEpisode {
        node,
        number,
        opened,
        closed,
        closed_by,
        handed_over,
        answers,
        refusals,
        judged,
        unjudgeable,
        late_hits,
        revoked,
        incidents,
    }
}
