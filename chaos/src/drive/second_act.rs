//! A second act: steps such as a restore, which some topics take only after the usual run (the first act) has ended,
//! because they break the monitors' assumption that each group has one history. The usual oracles judge the state at
//! the end of the first act. The second act makes its own checks.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, PoisonError};
use std::time::Duration;

use client::Client;
use model::base::ids::GroupId;
use model::command::Command;
use node::config::Config;
use node::env::{BoxFuture, Env};
use raft::groups::Groups;
use raft::storage::memory::MemoryEngine;
use tokio::sync::{mpsc, oneshot};

use super::{Driver, Sim};
use crate::backup_store::BackupStore;
use crate::clock::{SeededEntropy, WallClock};
use crate::event;
use crate::fault::{Fault, Kind};
use crate::machine_clock::MachineClock;
use crate::monitor::{Monitor, Violation};
use crate::process::Process;
use crate::rng::mix;
use crate::wire::wire;
use crate::workload::{ClientEnv, Shared, client_at};

/// The second act of a topic.
pub struct Act {
    pub topic: &'static str,
    /// The oracle that an error of `play` is reported under.
    pub promise: &'static str,
    /// The act fails if it takes longer than this.
    pub limit_ms: u64,
    /// Runs in a client process of its own.
    pub play: fn(Stage) -> BoxFuture<'static, Result<(), String>>,
}

const ACTS: &[&Act] = &[&crate::topics::restore::ACT, &crate::topics::recovery::ACT];

const HOST: &str = "second-act";
const STREAM: u64 = 4_000;
/// Requests to the driver that may wait for the next millisecond.
const REQUESTS_MAX: usize = 64;

/// Changes what a node is started with.
pub(super) type Setup = Box<dyn Fn(&mut Config, &mut Env) + Send>;

type Request = Box<dyn FnOnce(&mut Driver, &mut Sim<'_>, u64) + Send>;

/// Repeats an attempt until it succeeds. Once it `is_late`, returns the last error.
pub async fn retry<T, F>(pause: Duration, is_late: impl Fn() -> bool, attempt: impl Fn() -> F) -> Result<T, String>
where
    F: Future<Output = Result<T, String>>,
{
    loop {
        match attempt().await {
            Err(_) if !is_late() => {}
            ended => return ended,
        }
        tokio::time::sleep(pause).await;
    }
}

/// The environment of a second act. The nodes keep running; the clients and operators of the first act are gone.
#[derive(Clone)]
pub struct Stage {
    /// Its history is that of the first act, and must not grow.
    pub shared: Shared,
    pub env: ClientEnv,
    /// The monitor's observations from the first act.
    pub first: Monitor,
    requests: mpsc::Sender<Request>,
}

impl Stage {
    /// Has the driver do something before the next millisecond.
    async fn on_driver<T: Send + 'static>(
        &self,
        work: impl FnOnce(&mut Driver, &mut Sim<'_>, u64) -> T + Send + 'static,
    ) -> T {
        let (done, answer) = oneshot::channel();
        let request: Request = Box::new(move |driver, sim, now| drop(done.send(work(driver, sim, now))));
        // The driver outlives this process.
        drop(self.requests.send(request).await);
        match answer.await {
            Ok(answer) => answer,
            Err(_) => std::future::pending().await,
        }
    }

    /// Runs a command that needs no cluster, while time stands still. The command runs outside any tokio runtime, so it
    /// may start its own.
    pub async fn offline<T: Send + 'static>(&self, command: impl FnOnce() -> T + Send + 'static) -> T {
        self.on_driver(|_, _, _| command()).await
    }

    /// Begins a fault. Faults that need the operators have no effect, since those are gone. `LoseNode` ends a node for
    /// good.
    pub async fn fault(&self, kind: Kind) {
        self.on_driver(|driver, _, at_ms| driver.faults.push_back(Fault { at_ms, kind })).await;
    }

    /// Ends every fault that would end by itself.
    pub async fn heal(&self) {
        self.on_driver(|driver, _, now| {
            let heals = std::mem::take(&mut driver.heals).into_values().flatten().collect();
            driver.heals.insert(now, heals);
        })
        .await;
    }

    /// Has a node propose a command to the directory. The outcome shows only in the state.
    pub async fn propose(&self, node: u64, command: Command) {
        self.on_driver(move |driver, _, _| {
            let Some(host) = driver.nodes.get(&node) else { return };
            let Some(groups) = host.slot.inside().groups.clone() else { return };
            host.process.spawn(async move {
                if let Ok(directory) = groups.get(GroupId::Directory) {
                    drop(directory.propose(&raft::outbox::of_the_cluster(command), Duration::from_secs(5)).await);
                }
            });
        })
        .await;
    }

    /// The nodes whose process runs.
    pub async fn living(&self) -> Vec<u64> {
        self.on_driver(|driver, _, _| driver.living()).await
    }

    /// The voters of each group, by its most advanced copy on a running node.
    pub async fn voters(&self) -> BTreeMap<GroupId, BTreeSet<u64>> {
        self.on_driver(|driver, _, _| driver.voters()).await
    }

    /// A running node's replicas and mirrors, to read their states. Do not keep them, and call nothing that waits.
    pub async fn groups(&self, node: u64) -> Option<Groups> {
        self.on_driver(move |driver, _, _| driver.nodes.get(&node)?.slot.inside().groups.clone()).await
    }

    /// By node, where it keeps or kept backups.
    pub async fn backup_stores(&self) -> BTreeMap<u64, BackupStore> {
        self.on_driver(|driver, _, _| driver.backup_stores.clone()).await
    }

    /// Changes a node's configuration for all later starts.
    pub async fn set_up(&self, node: u64, setup: impl Fn(&mut Config, &mut Env) + Send + 'static) {
        self.on_driver(move |driver, _, _| drop(driver.setups.insert(node, Box::new(setup)))).await;
    }

    /// Starts a new node on a disk with this content. Call [`Stage::set_up`] first, or it founds a cluster.
    pub async fn start_on(&self, node: u64, content: MemoryEngine) {
        self.on_driver(move |driver, sim, now| {
            driver.add_host(sim, node, false);
            driver.nodes.get(&node).into_iter().for_each(|host| host.disk.replace_content(&content));
            driver.set_latencies(sim);
            driver.isolate(sim, node, now);
            driver.start(sim, node);
        })
        .await;
    }

    /// A user's client of these nodes.
    pub fn client(&self, user: &str, nodes: Vec<u64>, deadline: Duration) -> Result<Client, String> {
        client_at(&self.shared.world, user, nodes, &self.env, deadline).ok_or_else(|| format!("{user} has no client"))
    }
}

impl Driver {
    /// Plays the second act, if the world has one and the first ended well. Afterwards all that the oracles read is as the
    /// first act left it, except for the second's violations.
    pub(super) fn play_second_act(&mut self, sim: &mut Sim<'_>, machine_clock: &MachineClock) {
        let Some(act) = ACTS.iter().find(|act| self.world.topic.as_deref() == Some(act.topic)) else { return };
        if self.closed_ms.is_none() || !self.monitor.seen().violations.is_empty() {
            return;
        }
        event!(self.trace, "second act");
        self.clients.iter_mut().for_each(Process::end);
        let (first, ended_ms) = (self.monitor.split_off(), self.trace.now_ms());
        let spans = (self.steady.clone(), self.bridged.clone(), self.watch.clone());
        let backup_stores = self.backup_stores.iter().map(|(node, store)| (*node, store.copy())).collect();
        let (mut requests, mut result) = self.begin_act(sim, act, first.clone());
        let broken = loop {
            let now = self.trace.now_ms() + 1;
            machine_clock.set_now_ms(now);
            self.step(sim, now);
            while let Ok(request) = requests.try_recv() {
                request(self, sim, now);
            }
            let found = std::mem::take(&mut self.monitor.seen().violations);
            if let Some(Violation { promise, what, .. }) = found.into_iter().find(is_found_by_driver) {
                break Some((promise, what));
            }
            match result.try_recv() {
                Ok(Ok(())) => break None,
                Ok(Err(what)) => break Some((act.promise, what)),
                Err(_) if now < ended_ms + act.limit_ms => {}
                Err(_) => break Some((act.promise, format!("it did not end within {} ms", act.limit_ms))),
            }
        };
        if let Some((promise, what)) = broken {
            first.violated(promise, what);
        }
        self.end();
        self.trace.set_now_ms(ended_ms);
        (self.monitor, self.backup_stores) = (first, backup_stores);
        (self.steady, self.bridged, self.watch) = spans;
    }

    fn begin_act(
        &mut self,
        sim: &mut Sim<'_>,
        act: &Act,
        first: Monitor,
    ) -> (mpsc::Receiver<Request>, oneshot::Receiver<Result<(), String>>) {
        let (bridge, (network, side)) = (self.host(sim, HOST), wire());
        *bridge.lock().unwrap_or_else(PoisonError::into_inner) = Some(side);
        sim.bounce(HOST);
        let clock = Arc::new(WallClock::default());
        let env = ClientEnv { network, clock: clock.clone(), entropy: SeededEntropy::new(self.world.seed, STREAM) };
        let ((sender, requests), (done, result)) = (mpsc::channel(REQUESTS_MAX), oneshot::channel());
        let played = (act.play)(Stage { shared: self.shared.clone(), env, first, requests: sender });
        let mut process = Process::new(HOST.to_string(), clock);
        process.start(mix(self.world.seed, STREAM), 1, async move { drop(done.send(played.await)) });
        self.clients.push(process);
        (requests, result)
    }
}

/// Whether a violation counts in a second act. The monitors no longer have the first act's observations, so only an
/// unexpected node exit and a failure of the simulated network count.
fn is_found_by_driver(Violation { promise, what, .. }: &Violation) -> bool {
    *promise == "Simulation" || (*promise == "Running" && what.contains(" ended: "))
}
