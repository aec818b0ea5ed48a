//! The people close to an account holder, for the misuse rules (`crates/model/src/audit/misuse/`): the holder and their
//! relations from personal data, colleagues, and protected persons. Read from this node's directory replica.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use model::access::people::Profile;
use model::access::principal::Category;
use model::audit::misuse::near::own;
use model::audit::misuse::{Asked, Bond, Near, Person, Rules, Tie};
use model::base::ids::{AgencyId, PortId, UserId};
use model::base::limits::{COLLEAGUES_MAX, PAGE_MAX, SUPERVISED_MAX};
use model::base::time::UnixMillis;
use model::screening::screen::Score;
use raft::group::Group;
use raft::machine::Page;
use search::{Acquaintance, Tables, alike};

use crate::records::Records;
use crate::runtime::error::ApiError;

/// How long the staff list is cached.
const FRESH_FOR_MS: u64 = 60_000;
/// The number of people, prepared for name comparison, that one search caches. Beyond this the cache is cleared.
const PREPARED_MAX: usize = 10_000;

/// Which accounts work together, stored as codes only: about 12 MB for 90,000 accounts.
#[derive(Debug, Default)]
struct Staff {
    read_at: UnixMillis,
    at_station: BTreeMap<(AgencyId, PortId), Vec<UserId>>,
    supervised: BTreeMap<UserId, Vec<UserId>>,
    controlled: BTreeMap<UserId, Vec<UserId>>,
    /// The control officers with closed accounts, by supervisor. `access team replace` makes the successor their
    /// supervisor.
    inherited: BTreeMap<UserId, Vec<UserId>>,
}

/// The cached staff list.
#[derive(Debug, Default)]
pub struct Colleagues(Mutex<Option<Arc<Staff>>>);

impl Colleagues {
    fn staff(&self, directory: &Group, now: UnixMillis) -> Result<Arc<Staff>, ApiError> {
        let mut cached = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(staff) = cached.as_ref().filter(|staff| now.since(staff.read_at) < FRESH_FOR_MS) {
            return Ok(staff.clone());
        }
        let mut staff = Staff { read_at: now, ..Staff::default() };
        let mut after: Option<UserId> = None;
        loop {
            let Page { rows, cut } = directory.read(|state| state.profiles(after.as_ref(), PAGE_MAX))?;
            after = rows.last().map(|profile| profile.user.clone());
            rows.into_iter().for_each(|profile| staff.add(profile));
            if !cut {
                break;
            }
        }
        let staff = Arc::new(staff);
        *cached = Some(staff.clone());
        Ok(staff)
    }

    /// The users that someone supervises, up to the limit.
    pub fn supervised_by(
        &self,
        supervisor: &UserId,
        directory: &Group,
        now: UnixMillis,
    ) -> Result<Vec<UserId>, ApiError> {
        let staff = self.staff(directory, now)?;
        let all = [&staff.supervised, &staff.inherited].into_iter().filter_map(|of| of.get(supervisor));
        Ok(all.flatten().take(SUPERVISED_MAX).cloned().collect())
    }
}

impl Staff {
    fn add(&mut self, profile: Profile) {
        if profile.is_closed() {
            for successor in profile.supervisors.iter().filter(|_| profile.category == Category::ControlOfficer) {
                self.inherited.entry(successor.clone()).or_default().push(profile.user.clone());
            }
            return;
        }
        let Profile { user, agency, stations, supervisors, control_officer, .. } = profile;
        for supervisor in supervisors {
            self.supervised.entry(supervisor).or_default().push(user.clone());
        }
        if let Some(officer) = control_officer {
            self.controlled.entry(officer).or_default().push(user.clone());
        }
        for station in stations {
            self.at_station.entry((agency.clone(), station)).or_default().push(user.clone());
        }
    }

    /// An account's colleagues, up to the limit: supervisors and reports first, then those at its stations.
    fn of(&self, profile: &Profile) -> Vec<(Bond, UserId)> {
        let above = profile.supervisors.iter().chain(&profile.control_officer).map(|user| (Bond::Superior, user));
        let below = [&self.supervised, &self.controlled].into_iter().filter_map(|of| of.get(&profile.user));
        let below = below.flatten().map(|user| (Bond::Subordinate, user));
        let at = |station: &PortId| self.at_station.get(&(profile.agency.clone(), station.clone()));
        let beside = profile.stations.iter().filter_map(at).flatten().map(|user| (Bond::SameStation, user));
        let mut seen = BTreeSet::from([&profile.user]);
        let each_once = above.chain(below).chain(beside).filter(|(_, user)| seen.insert(*user));
        each_once.take(COLLEAGUES_MAX).map(|(bond, user)| (bond, user.clone())).collect()
    }
}

/// A person prepared for comparison.
type PreparedPerson = (Arc<Person>, Arc<Acquaintance>);

/// The colleagues who have been prepared for comparison.
pub struct Prepared {
    people: BTreeMap<UserId, PreparedPerson>,
    capacity: usize,
}

impl Prepared {
    /// Creates a cache that is cleared when it is full.
    pub fn new(capacity: usize) -> Self {
        Self { people: BTreeMap::new(), capacity }
    }
}

impl Default for Prepared {
    fn default() -> Self {
        Self::new(PREPARED_MAX)
    }
}

/// The people close to one user, prepared for comparison with that user's queries.
#[derive(Default)]
pub struct Circle {
    /// Colleagues last.
    pub near: Vec<Near>,
    ready: Vec<Arc<Acquaintance>>,
    /// How many entries of `near` are not colleagues.
    others: usize,
}

impl Circle {
    /// The indexes of those whose names are similar enough to the queried one. Colleagues are many, so they are skipped
    /// unless a rule needs them.
    pub fn alike(
        &self,
        queried: &Asked,
        min_score: Option<Score>,
        with_colleagues: bool,
        tables: &Tables,
    ) -> Vec<(usize, Score)> {
        let compared = if with_colleagues { &self.ready[..] } else { &self.ready[..self.others] };
        min_score.map(|min_score| alike(queried, compared, min_score, tables)).unwrap_or_default()
    }

    fn add(&mut self, tie: Tie, (person, ready): PreparedPerson) {
        self.near.push(Near { tie, person });
        self.ready.push(ready);
    }
}

/// Builds the circles of one search.
pub struct Circles<'a> {
    directory: &'a Group,
    records: &'a Records,
    tables: &'a Tables,
    /// None: no rule is about colleagues. Renewing the list reads every account, so it is asked for only when a circle
    /// includes colleagues.
    colleagues: Option<&'a Colleagues>,
    now: UnixMillis,
    /// Protected persons, each with the users who have a legitimate reason to query them.
    protected: Vec<(PreparedPerson, &'a BTreeSet<String>)>,
    /// Can be replaced with the cache of an earlier search.
    pub prepared: Prepared,
}

impl<'a> Circles<'a> {
    /// For these rules, from the directory's current state.
    pub fn new(
        directory: &'a Group,
        records: &'a Records,
        tables: &'a Tables,
        colleagues: &'a Colleagues,
        rules: &'a Rules,
        now: UnixMillis,
    ) -> Self {
        let colleagues = rules.colleague.is_some().then_some(colleagues);
        let protected = rules.protected.iter().flat_map(|rule| &rule.people);
        let protected = protected.map(|one| (ready(one.person(), tables), &one.may_ask)).collect();
        Self { directory, records, tables, colleagues, now, protected, prepared: Prepared::default() }
    }

    /// The people near an account's holder.
    pub fn of(&mut self, profile: &Profile) -> Result<Circle, ApiError> {
        let mut circle = self.without_colleagues(profile)?;
        let staff = self.colleagues.map(|colleagues| colleagues.staff(self.directory, self.now)).transpose()?;
        for (bond, user) in staff.map(|staff| staff.of(profile)).unwrap_or_default() {
            if let Some(colleague) = self.colleague(&user)? {
                circle.add(Tie::Colleague(bond, user), colleague);
            }
        }
        Ok(circle)
    }

    /// The people near an account's holder, excluding the many colleagues.
    pub fn without_colleagues(&self, profile: &Profile) -> Result<Circle, ApiError> {
        let near = own(&self.records.decrypt_personal(profile)?);
        let ready = near.iter().map(|near| Arc::new(Acquaintance::new(&near.person, self.tables))).collect();
        let mut circle = Circle { near, ready, others: 0 };
        let off_limits = self.protected.iter().filter(|(_, may_ask)| !may_ask.contains(profile.user.as_str()));
        off_limits.for_each(|(one, _)| circle.add(Tie::Protected, one.clone()));
        circle.others = circle.near.len();
        Ok(circle)
    }

    fn colleague(&mut self, user: &UserId) -> Result<Option<PreparedPerson>, ApiError> {
        if let Some(ready) = self.prepared.people.get(user) {
            return Ok(Some(ready.clone()));
        }
        let Some(profile) = self.directory.read(|state| state.profile(user))? else { return Ok(None) };
        let ready = ready(Person::holder(&self.records.decrypt_personal(&profile)?), self.tables);
        if self.prepared.people.len() >= self.prepared.capacity {
            self.prepared.people.clear();
        }
        self.prepared.people.insert(user.clone(), ready.clone());
        Ok(Some(ready))
    }
}

fn ready(person: Person, tables: &Tables) -> PreparedPerson {
    let acquaintance = Acquaintance::new(&person, tables);
    (Arc::new(person), Arc::new(acquaintance))
}
