//! What a port's mirror of the directory gets of sign-ins and quotas.

use super::station::{ACTIVITY_STEP_MS, Station};
use super::tables::*;
use super::view::Write;
use super::watch::{Changes, Guarded, leave_out, page_for, project, to_batch};
use super::{MemoryRows, Overlay, Reader, StorageError, Value};
use crate::access::budget::{Holder, Mark, Shown, Way};
use crate::access::people::{Credential, Profile};
use crate::access::principal::Category;
use crate::access::session::{LogOnPath, Session};
use crate::base::ids::{GroupId, PortId};
use crate::base::time::UnixMillis;
use crate::cluster::level::Level;
use crate::command::people::testing::{agency, an_account, user};

const NOW: UnixMillis = UnixMillis(1_800_000_000_000);

/// The directory of a sharded cluster.
struct Directory(MemoryRows);

impl Directory {
    fn at(level: Level) -> Self {
        let mut directory = Self(MemoryRows::default());
        directory.write(vec![Write::PutLevel(level), MIRRORED.put(&(), &1).expect("encodes")]);
        directory
    }

    /// Applies one entry, and returns what mirrors are offered of it.
    fn write(&mut self, writes: Vec<Write>) -> Changes {
        let level = LEVEL.get(&self.0, &()).expect("reads").unwrap_or_default();
        let mut overlay = Overlay::new(&self.0);
        overlay.write((1, level), writes).expect("writes");
        let batch = overlay.into_batch();
        let mut changes = project(GroupId::Directory, &batch).expect("projects");
        leave_out(&self.0, &mut changes).expect("reads");
        self.0.apply(batch);
        changes
    }

    fn quota(&self, station: &str) -> Option<u32> {
        let shown = Station::new(station).quota(&self.0, &Holder::Account(user("ann")), Way::Lane).expect("reads");
        shown.map(|shown| shown.count(NOW))
    }
}

fn session(number: u8, station: &str) -> Write {
    Write::PutSession(Session {
        handle: [number; 32],
        user: user("ann"),
        agency: agency("CBP"),
        station: PortId::new(station).expect("a code"),
        path: LogOnPath::Certificate,
        certificate: None,
        banner: [0; 32],
        epoch: 0,
        begun: NOW,
        seen: NOW,
        locked: false,
        factor: NOW,
    })
}

fn shown(way: Way, records: u32) -> Write {
    let mut shown = Shown::none(Holder::Account(user("ann")), way);
    shown.add(&Vec::from_iter((1..=records).map(Mark)), NOW);
    Write::PutShown(shown)
}

fn stations(changes: &Changes) -> Vec<Option<Station>> {
    let mut stations = Vec::from_iter(changes.keys().map(|key| Station::of_row(key)));
    stations.sort();
    stations.dedup();
    stations
}

#[test]
fn sessions_and_lane_quotas_reach_only_the_stations_of_their_user() {
    let (mut directory, at) = (Directory::at(Level::NATIONAL), |code| Some(Station::new(code)));
    assert!(directory.write(vec![shown(Way::Lane, 2)]).is_empty(), "no session yet");
    assert_eq!(stations(&directory.write(vec![session(1, "2404"), session(2, "2404")])), [at("2404")]);
    assert_eq!(stations(&directory.write(vec![session(3, "0901")])), [at("0901")]);
    assert_eq!(["2404", "0901", "3801"].map(|code| directory.quota(code)), [Some(2), Some(2), None]);

    assert!(directory.write(vec![shown(Way::Desk, 9)]).is_empty());
    assert_eq!(stations(&directory.write(vec![shown(Way::Lane, 5)])), [at("0901"), at("2404")]);
    for (number, left) in [(1, Some(5)), (2, None)] {
        assert_eq!(stations(&directory.write(vec![Write::DeleteSession(user("ann"), [number; 32])])), [at("2404")]);
        assert_eq!(Station::new("2404").session(&directory.0, &[number; 32]).expect("reads"), None);
        assert_eq!(directory.quota("2404"), left, "the quota goes with the last session");
    }
    assert_eq!(directory.quota("0901"), Some(5));
}

#[test]
fn a_copy_has_one_station_and_refuses_the_tables_that_it_lacks() {
    let (mut directory, this_station) = (Directory::at(Level::REPAIR), Station::new("2404"));
    directory.write(vec![session(1, "2404")]);
    let copy = |directory: &Directory, station: Option<&Station>| {
        page_for(GroupId::Directory, station, &directory.0, &[]).expect("reads")
    };
    let mut mirror = MemoryRows::default();
    mirror.apply(to_batch(MemoryRows::EMPTY, &copy(&directory, Some(&this_station)).0).expect("reads"));
    let read = |mirror: &MemoryRows| {
        Guarded { rows: mirror, group: GroupId::Directory, is_watch_read: false }.get(&SESSIONS.key(&[1; 32]))
    };
    assert!(matches!(read(&mirror), Ok(Some(_))));

    let raise = to_batch(&mirror, &directory.write(vec![Write::PutLevel(Level::NATIONAL)])).expect("reads");
    mirror.apply(raise);
    assert!(matches!(read(&mirror), Err(StorageError::NotMirrored("SESSIONS"))));
    assert!(!mirror.0.contains_key(&SESSIONS.key(&[1; 32])));

    // A session that began before the feature level was raised is copied to its station's rows at its next activity.
    directory.write(vec![session(1, "2404"), session(2, "24040")]);
    assert_eq!(stations(&copy(&directory, Some(&this_station)).0), [None, Some(this_station.clone())]);
    assert_eq!(stations(&copy(&directory, Some(&Station::new(""))).0), [None]);
    let (all, _) = copy(&directory, None);
    assert!(all.keys().all(|key| !key.starts_with(SESSIONS.tag)));
    let foreign = Vec::from_iter(all.into_keys().filter(|key| !this_station.mirrors(key)));
    assert_eq!((foreign.len(), this_station.foreign_keys(&directory.0).expect("reads")), (2, foreign));
}

#[test]
fn a_sign_in_sends_an_account_once_a_week_and_any_other_change_at_once() {
    let mut directory = Directory::at(Level::NATIONAL);
    let account = Profile { last_activity: NOW, ..an_account("ann", "CBP", Category::General, &[], NOW) };
    let (key, mut mirrored) = (PROFILES.key(&account.user), Vec::new());
    for day in 0..=28 {
        let last_activity = NOW.after(day * ACTIVITY_STEP_MS / 7);
        let sent = directory.write(vec![Write::PutProfile(Box::new(Profile { last_activity, ..account.clone() }))]);
        mirrored.extend(sent.into_values().flatten().map(|row| Profile::from_row(&key, &row).expect("reads")));
        assert!(last_activity.since(mirrored.last().expect("the first").last_activity) < ACTIVITY_STEP_MS);
    }
    assert_eq!(mirrored.len(), 5);
    let last = PROFILES.get(&directory.0, &account.user).expect("reads").expect("stored");
    assert_eq!(directory.write(vec![Write::PutProfile(Box::new(Profile { epoch: 9, ..last }))]).len(), 1);

    let mut sends = |credential| !directory.write(vec![Write::PutCredential(Box::new(credential))]).is_empty();
    assert!(sends(Credential::none(user("ann"))));
    assert!(!sends(Credential { last_step: 7, failures: vec![NOW], ..Credential::none(user("ann")) }));
    assert!(sends(Credential { locked: Some(NOW), ..Credential::none(user("ann")) }));
}
