//! One caller's view of pending work. The counts for each work topic are computed from snapshots that all callers
//! share, and cover only what this caller may see.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use model::base::ids::to_hex;
use model::records::case::secondary::LANE as SECONDARY_LANE;
use model::records::work_topic::WorkTopic as Topic;
use node_core::gate::{Admitted, Gate};
use proto::v1 as message;
use tokio::sync::watch;

use super::snapshot::{Facts, Snapshot, Source};
use super::topics::{Tally, Viewer};
use super::watcher::{Content, Watcher};

const UNAVAILABLE: &str = "unavailable";
const LANES_MAX: usize = 200;

pub(super) struct View {
    watcher: Arc<Watcher>,
    viewers: Vec<Viewer>,
    contents: BTreeMap<Source, watch::Receiver<Content>>,
}

impl View {
    pub fn new(gate: &Gate, watcher: &Arc<Watcher>, admitted: &Admitted, topics: &[Topic]) -> Self {
        let viewers = Vec::from_iter(topics.iter().filter_map(|topic| Viewer::new(gate, admitted, *topic)));
        let mut contents = BTreeMap::new();
        for (main, second) in viewers.iter().map(Viewer::sources) {
            for source in [main].into_iter().chain(second) {
                contents.entry(source).or_insert_with_key(|source| watcher.subscribe(source));
            }
        }
        Self { watcher: watcher.clone(), viewers, contents }
    }

    pub fn is_loading(&self) -> bool {
        self.contents.values().any(|content| matches!(*content.borrow(), Content::Loading))
    }

    /// Returns when a snapshot has changed, whether or not the caller sees the change.
    pub async fn changed(&mut self) {
        let mut changes = FuturesUnordered::new();
        for content in self.contents.values_mut() {
            changes.push(content.changed());
        }
        if !matches!(changes.next().await, Some(Ok(()))) {
            std::future::pending::<()>().await;
        }
    }

    fn snapshot(&self, source: &Source) -> Option<Arc<Snapshot>> {
        match self.contents.get(source)?.borrow().clone() {
            Content::Ready(snapshot) => Some(snapshot),
            Content::Loading | Content::Failed => None,
        }
    }

    /// None if a source is unavailable.
    fn tally(&self, viewer: &Viewer) -> Option<Tally> {
        let (main, second) = viewer.sources();
        let second = match second {
            Some(source) => self.snapshot(&source)?,
            None => Arc::default(),
        };
        let main = self.snapshot(&main)?;
        Some(viewer.tally(&main, &second))
    }

    pub fn topics(&self) -> Vec<message::WorkTopic> {
        let ring = self.watcher.scanner.records.keys().ring();
        let topic = |viewer: &Viewer| {
            let name = viewer.topic.code().to_string();
            let Some(Tally { mut content, count, .. }) = self.tally(viewer) else {
                return message::WorkTopic { name, token: UNAVAILABLE.into(), count: 0, unavailable: true };
            };
            content.extend(format!("{count} of {name}").bytes());
            message::WorkTopic { name, token: to_hex(&ring.position(&content).0[..8]), count, unavailable: false }
        };
        self.viewers.iter().map(topic).collect()
    }

    pub fn counts(&self) -> Vec<message::WorkCount> {
        let count = |viewer: &Viewer| {
            let tally = self.tally(viewer);
            let unavailable = tally.is_none();
            let Tally { count, due, .. } = tally.unwrap_or_default();
            let due_at = due.map(|due| due.rfc3339_seconds()).unwrap_or_default();
            message::WorkCount { topic: viewer.topic.code().into(), count, due_at, unavailable }
        };
        self.viewers.iter().map(count).collect()
    }

    /// The lanes that recorded a decision in the last hour, by number.
    pub fn lanes(&self) -> Vec<message::WorkLane> {
        let Some(viewer) = self.viewers.iter().find(|viewer| viewer.topic == Topic::Lanes) else { return Vec::new() };
        let Some(snapshot) = self.snapshot(&viewer.sources().0) else { return Vec::new() };
        let mut lanes = BTreeMap::<(usize, String), message::WorkLane>::new();
        // Crossings are newest first.
        for item in viewer.visible(&snapshot) {
            let Facts::Crossing { at, lane, officer, is_referred } = &item.facts else { continue };
            if lane == SECONDARY_LANE {
                continue;
            }
            let row = lanes.entry((lane.len(), lane.clone())).or_insert_with(|| message::WorkLane {
                lane: lane.clone(),
                officer: officer.to_string(),
                last_at: at.rfc3339_seconds(),
                travellers: 0,
                referred: 0,
            });
            row.travellers += 1;
            row.referred += u32::from(*is_referred);
        }
        lanes.into_values().take(LANES_MAX).collect()
    }
}
