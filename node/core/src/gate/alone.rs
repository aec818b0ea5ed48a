//! In-memory sessions of an island (a node that works offline), whose log-ons, activity and log-offs cannot reach the
//! directory. They are valid only on this node, and only while it is offline.

use std::collections::BTreeMap;
use std::sync::Mutex;

use model::access::principal::Category;
use model::access::session::{IDLE_MAX_MS, SEEN_EVERY_MS, Session, TOTAL_MAX_MS, displaced};
use model::audit::merkle::Hash;
use model::base::limits::ISLAND_SESSIONS_MAX;
use model::base::time::UnixMillis;

use super::admission::lock;

/// How far a current replica's record of a session's activity may lag. Activity is recorded only once in
/// [`SEEN_EVERY_MS`]; as much again allows for batching and for differences between clocks.
const SEEN_LAG_MS: u64 = 2 * SEEN_EVERY_MS;

/// The local state of a session.
enum LocalState {
    Begun(Session),
    /// A directory session was last used at this time.
    Seen(UnixMillis),
    /// A directory session was ended at this time.
    Ended(UnixMillis),
}

/// Sessions by the digest of their handle.
#[derive(Default)]
pub struct OfflineSessions(Mutex<BTreeMap<Hash, LocalState>>);

impl OfflineSessions {
    /// The island's view of a session. `copied` is the version in the directory replica.
    pub fn session(&self, handle: &Hash, copied: Option<Session>) -> Option<Session> {
        match lock(&self.0).get(handle) {
            None => copied,
            Some(LocalState::Begun(session)) => Some(session.clone()),
            Some(LocalState::Seen(at)) => copied.map(|session| Session { seen: session.seen.max(*at), ..session }),
            Some(LocalState::Ended(_)) => None,
        }
    }

    /// Whether a directory session was ended here. It stays ended after reconnection.
    pub fn was_ended(&self, handle: &Hash) -> bool {
        matches!(lock(&self.0).get(handle), Some(LocalState::Ended(_)))
    }

    /// Ends the sessions that began here once the directory is reachable, because it could not revoke them.
    pub fn rejoined(&self) {
        lock(&self.0).retain(|_, state| !matches!(state, LocalState::Begun(_)));
    }

    /// Records activity in a valid session.
    pub fn seen(&self, handle: Hash, now: UnixMillis) {
        let mut all = lock(&self.0);
        let has_space = has_space(&mut all, now);
        match all.get_mut(&handle) {
            Some(LocalState::Begun(Session { seen, .. }) | LocalState::Seen(seen)) => *seen = now.max(*seen),
            Some(LocalState::Ended(_)) => {}
            // If the map is full, the session expires as the replica says, and the user logs on again.
            None if has_space => drop(all.insert(handle, LocalState::Seen(now))),
            None => {}
        }
    }

    /// Begins a session and ends the user's oldest local ones over the limit. Returns false if the map is full.
    pub fn begin(&self, session: Session, category: Category) -> bool {
        let (mut all, now) = (lock(&self.0), session.begun);
        let user_sessions = all.values().filter_map(|state| match state {
            LocalState::Begun(other) if other.user == session.user => Some(other.clone()),
            _ => None,
        });
        for handle in displaced(user_sessions.collect(), category, now) {
            all.remove(&handle);
        }
        has_space(&mut all, now) && all.insert(session.handle, LocalState::Begun(session)).is_none()
    }

    /// Ends a valid session, even if the map is full. The map stays bounded, because a valid session is either in the
    /// map already or in the directory replica.
    pub fn end(&self, handle: Hash, now: UnixMillis) {
        let mut all = lock(&self.0);
        if !matches!(all.remove(&handle), Some(LocalState::Begun(_))) {
            all.insert(handle, LocalState::Ended(now));
        }
    }
}

/// Lets a portal's session go on although this island has not seen it in use. It may have been used at another node of
/// the port, or here before a restart, and its user could not sign in again. The portal ends idle sessions instead
/// (decision 157). A session that had already timed out at `current_at`, when the replica was current, stays ended.
pub fn waive_idle_limit(session: &mut Session, current_at: UnixMillis, now: UnixMillis) {
    if now.since(session.seen) >= IDLE_MAX_MS && current_at.since(session.seen) < IDLE_MAX_MS + SEEN_LAG_MS {
        session.seen = now;
    }
}

/// Drops expired entries, and returns whether another fits.
fn has_space(all: &mut BTreeMap<Hash, LocalState>, now: UnixMillis) -> bool {
    if all.len() >= ISLAND_SESSIONS_MAX {
        all.retain(|_, state| match state {
            LocalState::Begun(session) => !session.is_over(now),
            LocalState::Seen(at) | LocalState::Ended(at) => now.since(*at) < TOTAL_MAX_MS,
        });
    }
    all.len() < ISLAND_SESSIONS_MAX
}

#[cfg(test)]
mod tests {
    use model::access::session::LogOnPath;
    use model::base::ids::{AgencyId, PortId, UserId};

    use super::*;

    fn session(number: u8) -> Session {
        let begun = UnixMillis(1_000 + u64::from(number));
        Session {
            handle: [number; 32],
            user: UserId::new("officer").expect("a code"),
            agency: AgencyId::new("CBP").expect("a code"),
            station: PortId::new("2404").expect("a code"),
            path: LogOnPath::Certificate,
            certificate: None,
            banner: [0; 32],
            epoch: 0,
            begun,
            seen: begun,
            locked: false,
            factor: begun,
        }
    }

    #[test]
    fn local_use_extends_a_replicated_session_until_either_side_ends_it() {
        let (offline, copied) = (OfflineSessions::default(), session(1));
        let later = copied.begun.after(IDLE_MAX_MS);
        offline.seen(copied.handle, later.before(1));
        assert!(
            copied.is_over(later)
                && !offline.session(&copied.handle, Some(copied.clone())).expect("kept").is_over(later)
        );
        assert_eq!(offline.session(&copied.handle, None), None, "the replica shows that the session ended");
        offline.end(copied.handle, later);
        offline.seen(copied.handle, later);
        assert_eq!(offline.session(&copied.handle, Some(copied.clone())), None);
    }

    #[test]
    fn sessions_begun_or_ended_on_an_island_are_invalid_after_reconnection() {
        let (offline, begun, ended) = (OfflineSessions::default(), session(1), session(2));
        assert!(offline.begin(begun.clone(), Category::General));
        offline.end(ended.handle, ended.begun);
        offline.rejoined();
        assert_eq!(offline.session(&begun.handle, None), None);
        assert!(offline.was_ended(&ended.handle));
    }

    #[test]
    fn a_waived_idle_limit_does_not_extend_the_maximum_lifetime() {
        for (after, is_over) in [(IDLE_MAX_MS, false), (TOTAL_MAX_MS - 1, false), (TOTAL_MAX_MS, true)] {
            let mut session = session(1);
            let (begun, now) = (session.begun, session.begun.after(after));
            waive_idle_limit(&mut session, begun, now);
            assert_eq!(session.is_over(now), is_over, "{after}");
        }
    }

    #[test]
    fn a_session_that_timed_out_before_the_outage_stays_ended() {
        let limit = IDLE_MAX_MS + SEEN_LAG_MS;
        for (idle, is_over) in [(0, false), (IDLE_MAX_MS + SEEN_EVERY_MS, false), (limit - 1, false), (limit, true)] {
            let mut session = session(1);
            let current_at = session.seen.after(idle);
            let now = current_at.after(2 * IDLE_MAX_MS);
            waive_idle_limit(&mut session, current_at, now);
            assert_eq!(session.is_over(now), is_over, "{idle}");
        }
    }

    #[test]
    fn the_session_limit_applies_on_an_island() {
        let offline = OfflineSessions::default();
        (1..=3).for_each(|number| assert!(offline.begin(session(number), Category::General)));
        assert_eq!([1, 2, 3].map(|number| offline.session(&[number; 32], None).is_some()), [false, true, true]);
    }
}
