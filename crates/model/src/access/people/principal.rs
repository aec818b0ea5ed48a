//! Builds the facts that authorisation needs about a caller from the directory's objects.

use std::collections::BTreeSet;

use crate::access::function::Function;
use crate::access::grants::Grants;
use crate::access::labels::ClassId;
use crate::access::lists;
use crate::access::people::duty::may_hold;
use crate::access::people::{Agency, Agreement, Memorandum, Profile, Role};
use crate::access::principal::{AgreementScope, BackgroundKind, Category, Principal};
use crate::base::caller::Epochs;
use crate::base::ids::{AgencyId, UserId};
use crate::base::time::UnixMillis;
use crate::records::record::AccessLevel;

/// The facts about a caller at a given time. `roles` are the newest versions of the profile's roles, `agreements` are
/// those of its agency, and `memoranda` include those for its user and agency. Objects for other users are ignored.
///
/// - Frozen grants are ignored (R21), as are functions that the category may not hold (R09).
/// - With an ANACI, only a memorandum that names the user opens another agency's records (R03). Level 1 is open to both
///   kinds of investigation, because agencies that enter records at level 1 have agreed to that.
/// - An external agency sees only what both its profile and its agreements name (F79). A memorandum opens only the
///   levels that its agreements also name.
pub fn principal(
    profile: &Profile,
    agency: &Agency,
    roles: &[Role],
    agreements: &[Agreement],
    memoranda: &[Memorandum],
    now: UnixMillis,
) -> Principal {
    let background = profile.standing.background();
    let agency_agreements: Vec<&Agreement> =
        agreements.iter().filter(|agreement| agreement.agency == profile.agency).collect();
    let in_force: Vec<&Agreement> =
        agency_agreements.iter().copied().filter(|one| one.is_for_people() && one.in_force(now)).collect();
    let scope = agency.external.then(|| scope(&in_force));
    let granted = |function: &Function| !profile.frozen && may_hold(profile.category, *function);
    let of_roles = roles.iter().filter(|role| profile.roles.contains_key(&role.id));
    let functions = of_roles.flat_map(|role| role.functions.iter().copied()).chain(profile.functions.keys().copied());
    let transactions = profile.transactions.iter().filter(|one| granted(&one.function));
    let datasets = match &scope {
        Some(scope) => profile.datasets.intersection(&scope.datasets).copied().collect(),
        None => profile.datasets.clone(),
    };
    let agreed_levels = agency.external.then(|| levels(&in_force));
    let kind = background.map(|(kind, _)| kind);
    let reading = memoranda.iter().filter(|one| one.opens_reading());
    let mut classes = memorandum_classes(&profile.user, &profile.agency, kind, agreed_levels.as_ref(), reading, now);
    classes.insert(ClassId::members(&profile.agency));
    Principal {
        user: profile.user.clone(),
        agency: profile.agency.clone(),
        category: profile.category,
        profile_version: profile.version,
        // Versions only grow and nothing is deleted, so their sum identifies each state.
        agreement_version: agency_agreements.iter().fold(agency.version, |sum, one| sum.saturating_add(one.version)),
        epoch: profile.epoch,
        active: profile.is_active() && agency.active,
        background,
        course_until: profile.standing.course_until(),
        national: profile.standing.national,
        foreign_service_national: profile.standing.foreign_service_national,
        certified_until: profile.standing.certified_until(),
        ncic_until: profile.standing.ncic_until(),
        agreement: scope,
        functions: functions.filter(granted).collect(),
        transactions: transactions.map(|one| (one.function, one.from, one.to)).collect(),
        stations: profile.stations.clone(),
        datasets,
        classes,
        level_one: background.is_some() && agreed_levels.is_none_or(|levels| levels.contains(&AccessLevel::One)),
    }
}

/// The epochs that a decision about this caller is based on.
pub fn epochs(profile: &Profile, agency: &Agency) -> Epochs {
    Epochs { user: profile.epoch, agency: agency.epoch }
}

/// The combined scope of the agreements in force. `until` is their earliest end, because the scope shrinks then.
/// Redissemination is allowed only if all of them allow it (R27).
fn scope(in_force: &[&Agreement]) -> AgreementScope {
    AgreementScope {
        until: in_force.iter().filter_map(|one| one.until()).min(),
        functions: in_force.iter().flat_map(|one| one.terms.functions.iter().copied()).collect(),
        datasets: in_force.iter().flat_map(|one| one.terms.datasets.iter().copied()).collect(),
        redissemination: !in_force.is_empty() && in_force.iter().all(|one| one.terms.redissemination),
    }
}

/// The union of the agreements' levels.
fn levels(agreements: &[&Agreement]) -> BTreeSet<AccessLevel> {
    agreements.iter().flat_map(|one| one.terms.levels.iter().copied()).collect()
}

/// The classes that a user gets from the memoranda that are in force and apply to them (R17, R03). `agreed_levels` holds the
/// levels named by an external agency's agreements.
fn memorandum_classes<'a>(
    user: &UserId,
    agency: &AgencyId,
    background: Option<BackgroundKind>,
    agreed_levels: Option<&BTreeSet<AccessLevel>>,
    memoranda: impl Iterator<Item = &'a Memorandum>,
    now: UnixMillis,
) -> BTreeSet<ClassId> {
    let covers_user = |one: &&Memorandum| match background {
        Some(BackgroundKind::Full) => one.is_for(user, agency),
        Some(BackgroundKind::Anaci) => one.names(user),
        None => false,
    };
    let is_agreed =
        |one: &&Memorandum| agreed_levels.is_none_or(|levels| one.levels().iter().all(|it| levels.contains(it)));
    let in_force = memoranda.filter(covers_user).filter(|one| one.in_force(now));
    in_force.filter(is_agreed).map(Memorandum::class).collect()
}

/// The agreements of its agency that name a system and its certificate, in force or not (R29).
pub fn links_of(agreements: Vec<Agreement>, system: &UserId, certificate: &str) -> Vec<Agreement> {
    let names = |one: &Agreement| {
        let mut systems = one.terms.systems.iter();
        !one.is_for_people() && systems.any(|link| link.system == *system && link.certificate == certificate)
    };
    agreements.into_iter().filter(names).collect()
}

/// The facts about a system at a given time (R29). `links` are the agreements that name it (see [`links_of`]), and only
/// those in force grant access. Returns `None` if `links` is empty. A system is not an account: it has no
/// investigation, station or roles.
pub fn system_principal(agency: &Agency, links: &[Agreement], system: &UserId, now: UnixMillis) -> Option<Principal> {
    if links.is_empty() {
        return None;
    }
    let in_force: Vec<&Agreement> = links.iter().filter(|one| one.in_force(now)).collect();
    let scope = scope(&in_force);
    Some(Principal {
        user: system.clone(),
        agency: agency.id.clone(),
        category: Category::General,
        profile_version: 0,
        agreement_version: links.iter().fold(agency.version, |sum, one| sum.saturating_add(one.version)),
        epoch: 0,
        active: agency.active,
        background: None,
        course_until: None,
        national: false,
        foreign_service_national: false,
        certified_until: None,
        ncic_until: None,
        functions: scope.functions.clone(),
        transactions: Vec::new(),
        stations: BTreeSet::new(),
        datasets: scope.datasets.clone(),
        classes: BTreeSet::from([ClassId::members(&agency.id)]),
        level_one: levels(&in_force).contains(&AccessLevel::One),
        agreement: Some(scope),
    })
}

/// Gives a system the lists that memoranda grant to its agency, and returns those memoranda. A memorandum that names
/// users is for people, even if one has the system's name.
#[doc(hidden)]
pub fn grant_lists(system: &mut Principal, mut memoranda: Vec<Memorandum>, now: UnixMillis) -> Vec<Memorandum> {
    memoranda.retain(|one| {
        let is_for_agency = one.is_for(&system.user, &system.agency) && !one.names(&system.user);
        is_for_agency && lists::is_list(&one.class()) && one.in_force(now)
    });
    system.classes.extend(memoranda.iter().map(Memorandum::class));
    memoranda
}

/// What a caller sees through one function. Only the agreements and memoranda that name the function count, each with
/// its own datasets, levels and class (R06, R17, R29).
pub fn grants_by(
    caller: &Principal,
    function: Function,
    (agreements, memoranda): (&[Agreement], &[Memorandum]),
    now: UnixMillis,
) -> Grants {
    Grants::of(&narrowed(caller, function, (agreements, memoranda), now))
}

/// The caller, restricted to the access that one function gives.
pub fn narrowed(
    caller: &Principal,
    function: Function,
    (agreements, memoranda): (&[Agreement], &[Memorandum]),
    now: UnixMillis,
) -> Principal {
    let mut narrowed = caller.clone();
    let mut agreed_levels = None;
    if let Some(scope) = &mut narrowed.agreement {
        let names = |one: &&Agreement| one.in_force(now) && one.terms.functions.contains(&function);
        let naming: Vec<&Agreement> = agreements.iter().filter(names).collect();
        scope.datasets = naming.iter().flat_map(|one| one.terms.datasets.iter().copied()).collect();
        narrowed.datasets.retain(|dataset| scope.datasets.contains(dataset));
        let levels = levels(&naming);
        narrowed.level_one &= levels.contains(&AccessLevel::One);
        agreed_levels = Some(levels);
    }
    // A caller's classes do not record which functions they apply to (R13). A system has no investigation, yet
    // keeps its lists. Nobody gains by that, because classes are only removed here.
    let background = Some(caller.background.map_or(BackgroundKind::Full, |(kind, _)| kind));
    let with_verb = memoranda.iter().filter(|one| one.has_verb(function));
    let granted = memorandum_classes(&caller.user, &caller.agency, background, agreed_levels.as_ref(), with_verb, now);
    let own_agency_class = ClassId::members(&caller.agency);
    narrowed.classes.retain(|class| *class == own_agency_class || granted.contains(class));
    narrowed
}
