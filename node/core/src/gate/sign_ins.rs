//! Reads of sessions and quotas on any node. From feature level 14 a port mirrors only those of its own station, and asks
//! a replica for the others (decision 121).

use model::access::budget::{Holder, Shown, Way};
use model::access::people::Profile;
use model::access::session::{Session, TOTAL_MAX_MS};
use model::audit::merkle::Hash;
use model::base::ids::{PortId, UserId};
use model::base::limits::ISLAND_SESSIONS_MAX;
use model::base::time::UnixMillis;
use model::cluster::feature::Feature;
use model::cluster::slots::SlotSet;
use model::storage::tables::STATION_SESSIONS;
use raft::error::GroupError;
use raft::group::Group;
use raft::remote::Query;

use crate::runtime::queries::queries;

queries! {
    light DirectorySessions { handles: Vec<Hash> } -> Vec<Option<Session>>
        = |state, _| handles.iter().map(|handle| state.session(handle)).collect();
    light DirectorySessionsOf { user: UserId } -> Vec<Session> = |state, _| state.sessions_of(user);
    heavy StationSessions { stations: Vec<PortId> } -> Vec<Session> = |state, _| {
        let (now, mut sessions) = (state.position()?.time, Vec::new());
        for station in stations {
            STATION_SESSIONS.under(state.0, &(station.clone(),)).each(|_, session| {
                if sessions.len() < ISLAND_SESSIONS_MAX && now.since(session.begun) < TOTAL_MAX_MS {
                    sessions.push(session);
                }
                sessions.len() < ISLAND_SESSIONS_MAX
            })?;
        }
        Ok(sessions)
    };
    light DirectoryQuotas { holders: Vec<Holder>, way: Way } -> Vec<Shown>
        = |state, _| holders.iter().map(|holder| state.shown(holder, *way)).collect();
    heavy DirectoryActivity { users: Vec<UserId> } -> Vec<Option<UnixMillis>>
        = |state, _| users.iter().map(|user| Ok(state.profile(user)?.map(|it| it.last_activity))).collect();
}

/// Whether this node's copy of the directory has only one station's sessions and quotas.
pub(super) fn is_partial(directory: &Group) -> bool {
    directory.is_mirror() && directory.machine().level().has(Feature::StationMirrors)
}

/// A user's sessions, no older than this node's copy of the directory.
pub async fn sessions_of(directory: &Group, user: &UserId) -> Result<Vec<Session>, GroupError> {
    let query = DirectorySessionsOf { user: user.clone() };
    match is_partial(directory) {
        true => directory.query(&query).await,
        // Below level 14 a replica may not know the query.
        false => directory.read(|state| query.run(state, &SlotSet::all())),
    }
}

/// Refreshes the accounts' last activity, for which a port's mirror may lag by a week.
pub async fn refresh_activity(directory: &Group, accounts: &mut [Profile]) -> Result<(), GroupError> {
    if is_partial(directory) && !accounts.is_empty() {
        let users = accounts.iter().map(|account| account.user.clone()).collect();
        let activity = directory.query(&DirectoryActivity { users }).await?;
        for (account, at) in accounts.iter_mut().zip(activity) {
            account.last_activity = at.unwrap_or(account.last_activity);
        }
    }
    Ok(())
}
