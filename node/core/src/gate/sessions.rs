//! Finds a request's session. A port node mirrors the sessions of its own station. Any other session that is used there
//! is *remote*: the port fetches it from a replica and keeps the copy current while it is in use, so that the session
//! stays usable if the link fails.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::time::Duration;

use futures_util::future::join;
use model::access::session::{IDLE_MAX_MS, Session};
use model::audit::merkle::Hash;
use model::base::ids::PortId;
use model::base::known_bugs::injected;
use model::base::limits::{ISLAND_SESSIONS_MAX, SEEN_MAX};
use model::storage::station::Station;
use raft::error::GroupError;
use raft::group::Group;
use tokio::time::{Instant, timeout};

use super::admission::lock;
use super::served_ports::ServedSessions;
use super::sign_ins::{DirectorySessions, is_partial};

/// The refresh interval for remote sessions. A port may learn that a remote session has ended up to this much later
/// than it would for a session of its own station.
const REFRESH: Duration = Duration::from_millis(250);
/// A remote session that is not used here for this long is forgotten.
const UNUSED: Duration = Duration::from_millis(IDLE_MAX_MS);
/// The fetch timeout. If the link has just failed, it is better for the caller to retry, since the port is then an
/// island.
const FETCH_MAX: Duration = Duration::from_secs(2);
/// The most sessions that are kept decoded.
const RECENT_MAX: usize = 256;

/// Identifies a state of the directory's copy. A copy that replaces another may have the same applied index.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct ReadAt {
    applied: u64,
    installs: u64,
}

/// The sessions that were read since the directory's replica last changed.
struct Recent<S> {
    at: ReadAt,
    sessions: BTreeMap<Hash, S>,
}

impl<S: Clone> Recent<S> {
    fn new() -> Self {
        Self { at: ReadAt::default(), sessions: BTreeMap::new() }
    }

    fn get(&self, at: ReadAt, handle: &Hash) -> Option<S> {
        self.sessions.get(handle).filter(|_| self.at == at).cloned()
    }

    /// `at` must have been taken before the session was read, so that the session is at least that new.
    fn insert(&mut self, at: ReadAt, handle: Hash, session: S) {
        if self.at != at || self.sessions.len() >= RECENT_MAX {
            self.at = at;
            self.sessions.clear();
        }
        self.sessions.insert(handle, session);
    }
}

struct RemoteSession {
    session: Session,
    /// The copy is at least as new as this entry of the directory.
    index: u64,
    used: Instant,
}

pub(super) struct Sessions {
    directory: Group,
    station: Station,
    recent: Mutex<Recent<Session>>,
    remote: Mutex<BTreeMap<Hash, RemoteSession>>,
    served: ServedSessions,
}

impl Sessions {
    pub fn new(directory: Group) -> Self {
        let (station, recent) = (directory.station(), Mutex::new(Recent::new()));
        Self { directory, station, recent, remote: Mutex::default(), served: ServedSessions::default() }
    }

    fn applied(&self) -> u64 {
        self.directory.machine().progress_now().applied
    }

    /// The session in a copy of the directory that has all sessions.
    fn in_whole_copy(&self, handle: &Hash) -> Result<Option<Session>, GroupError> {
        let progress = self.directory.machine().progress_now();
        let at = ReadAt { applied: progress.applied, installs: progress.installs };
        if let Some(session) = lock(&self.recent).get(at, handle) {
            return Ok(Some(session));
        }
        let found = self.directory.read(|state| state.session(handle))?;
        if let Some(session) = &found {
            lock(&self.recent).insert(at, *handle, session.clone());
        }
        Ok(found)
    }

    /// The session in this node's copy of the directory.
    fn stored(&self, handle: &Hash) -> Result<Option<Session>, GroupError> {
        if !is_partial(&self.directory) {
            match self.in_whole_copy(handle) {
                // The feature level was raised after the check, so the mirror now has only its own station's sessions.
                Err(GroupError::NoReplica { .. }) => {}
                found => return found,
            }
        }
        let found = self.directory.read(|state| self.station.session(state.0, handle))?;
        if found.is_some() {
            lock(&self.remote).remove(handle);
        }
        Ok(found)
    }

    /// A remote session's copy and its index. This counts as a use.
    fn remote_session(&self, handle: &Hash) -> Option<(Session, u64)> {
        let mut remote = lock(&self.remote);
        let copy = remote.get_mut(handle).filter(|copy| copy.used.elapsed() < UNUSED)?;
        copy.used = Instant::now();
        Some((copy.session.clone(), copy.index))
    }

    /// What this node last knew of a session.
    pub fn find_offline(&self, handle: &Hash) -> Result<Option<Session>, GroupError> {
        let copy = || self.remote_session(handle).map(|(session, _)| session).or_else(|| self.served.get(handle));
        Ok(self.stored(handle)?.or_else(|| copy().filter(|_| is_partial(&self.directory))))
    }

    /// A session, no older than this node's copy of the directory.
    pub async fn find(&self, handle: &Hash, left: Duration) -> Result<Option<Session>, GroupError> {
        match self.stored(handle)? {
            Some(session) => Ok(Some(session)),
            None => Box::pin(self.find_elsewhere(handle, left)).await,
        }
    }

    async fn find_elsewhere(&self, handle: &Hash, left: Duration) -> Result<Option<Session>, GroupError> {
        let end = Instant::now() + left;
        match self.remote_session(handle).filter(|_| is_partial(&self.directory)) {
            Some((session, index)) if index >= self.applied() || injected("guest-session-never-ends") => {
                return Ok(Some(session));
            }
            Some(_) => {}
            None => {
                // The session may have just begun on another node. Catch up, so that this node also has its account.
                self.directory.linearize(left).await?;
                let found = self.stored(handle)?;
                if found.is_some() || !is_partial(&self.directory) {
                    return Ok(found);
                }
            }
        }
        let fetched =
            timeout(FETCH_MAX.min(end.saturating_duration_since(Instant::now())), self.fetch(vec![*handle])).await;
        let late = |_| GroupError::Unavailable { group: self.directory.id(), reason: "no replica answered".into() };
        Ok(fetched.map_err(late)??.pop().flatten())
    }

    /// Asks a replica, and keeps or forgets the remote sessions accordingly.
    async fn fetch(&self, handles: Vec<Hash>) -> Result<Vec<Option<Session>>, GroupError> {
        let (index, query) = (self.applied(), DirectorySessions { handles });
        let found = self.directory.query(&query).await?;
        let mut remote = lock(&self.remote);
        for (handle, session) in query.handles.iter().zip(found.iter().cloned()) {
            let known = remote.get(handle).map(|copy| (copy.index, copy.used));
            match (session, known) {
                (None, _) => {
                    remote.remove(handle);
                    self.served.forget(handle);
                }
                (Some(_), Some((newer, _))) if newer > index => {}
                (Some(session), Some((_, used))) => {
                    drop(remote.insert(*handle, RemoteSession { session, index, used }))
                }
                (Some(session), None) if remote.len() < ISLAND_SESSIONS_MAX => {
                    remote.insert(*handle, RemoteSession { session, index, used: Instant::now() });
                }
                // Not cached: it is fetched for each request, and becomes unusable here if the link fails.
                (Some(_), None) => {}
            }
        }
        Ok(found)
    }

    /// Refreshes the remote sessions and those of the `served` ports, until it is dropped.
    pub async fn keep(&self, served: &[PortId]) {
        join(self.keep_remote_sessions(), self.served.keep(&self.directory, served)).await;
    }

    /// Keeps the remote sessions as current as the mirror. It sends nothing while there are none.
    async fn keep_remote_sessions(&self) {
        loop {
            self.directory.pause(REFRESH).await;
            let outdated = self.outdated_remote_sessions();
            for handles in outdated.chunks(SEEN_MAX) {
                if let Err(error) = self.fetch(handles.to_vec()).await {
                    tracing::debug!(%error, "the sessions of other stations were not refreshed");
                    break;
                }
            }
        }
    }

    fn outdated_remote_sessions(&self) -> Vec<Hash> {
        let mut remote = lock(&self.remote);
        if remote.is_empty() || injected("guest-session-never-ends") {
            return Vec::new();
        }
        let (is_partial, applied) = (is_partial(&self.directory), self.applied());
        remote.retain(|_, copy| is_partial && copy.used.elapsed() < UNUSED);
        remote.iter().filter(|(_, copy)| copy.index < applied).map(|(handle, _)| *handle).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_recent_session_is_used_only_at_the_position_that_it_was_read_at() {
        let (mut recent, one, other) = (Recent::new(), [1; 32], [2; 32]);
        let [old, new] = [7, 8].map(|applied| ReadAt { applied, installs: 0 });
        recent.insert(old, one, "open");
        assert_eq!([recent.get(old, &one), recent.get(new, &one), recent.get(old, &other)], [Some("open"), None, None]);
        assert_eq!(recent.get(ReadAt { installs: 1, ..old }, &one), None);
        recent.insert(new, other, "open");
        assert_eq!([recent.get(new, &one), recent.get(new, &other)], [None, Some("open")]);
        // A slow read from before the change ends last.
        recent.insert(old, one, "open");
        assert_eq!(recent.get(new, &one), None);
    }

    #[test]
    fn the_number_of_recent_sessions_is_bounded() {
        let mut recent = Recent::new();
        for number in 0..=RECENT_MAX {
            let mut handle: Hash = [0; 32];
            handle[..8].copy_from_slice(&(number as u64).to_be_bytes());
            recent.insert(ReadAt::default(), handle, "open");
            assert!(recent.sessions.len() <= RECENT_MAX);
        }
    }
}
