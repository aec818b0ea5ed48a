//! The common rules for every change to accounts and privileges. A change is applied once, by a caller who is entitled
//! at that time. It is sent to the audit log, and to every group if it reduces access.

use serde::Serialize;
use sha2::{Digest, Sha256};

use crate::access::denial::Denial;
use crate::access::function::Function;
use crate::access::people::duty::{may_act, may_hold};
use crate::access::people::floor::{Floor, Party};
use crate::access::people::principal::principal;
use crate::access::people::{Agency, Profile};
use crate::access::principal::{Category, Principal};
use crate::access::standing;
use crate::access::team::without_lapses;
use crate::audit::event::{ChangedRecord, EventDraft, Verdict};
use crate::base::codec;
use crate::base::error::{Invalid, Refusal, RefusalCode};
use crate::base::ids::{AgencyId, GroupId, RecordId, Token, UserId};
use crate::base::time::UnixMillis;
use crate::cluster::outbox::Message;
use crate::command::cluster::ClusterInfo;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::proposal::{self, Gated};
use crate::command::remember::{AUDIT, Decided, once_here, told};
use crate::command::team::{consent, recovery};
use crate::command::{Changed, Outcome};
use crate::records::change::ChangeKind;
use crate::records::record::Stamp;
use crate::storage::StorageError;
use crate::storage::handles::{AGENCIES, AGREEMENTS, CLUSTER, FLOORS, PROFILES, ROLES};
use crate::storage::view::{Effects, Read, View, ViewError, Write, unreadable};

/// Why a step fails: the state cannot be read, or the caller is refused.
#[derive(Debug)]
pub enum Stop {
    View(ViewError),
    Refused(Refusal, Option<Denial>),
}

pub type Step<T> = Result<T, Stop>;

impl From<ViewError> for Stop {
    fn from(error: ViewError) -> Self {
        Self::View(error)
    }
}

impl From<StorageError> for Stop {
    fn from(error: StorageError) -> Self {
        Self::View(unreadable(error))
    }
}

impl From<Invalid> for Stop {
    fn from(invalid: Invalid) -> Self {
        Self::Refused(Refusal::new(RefusalCode::Invalid, invalid.to_string()), None)
    }
}

/// A refusal by a rule: its text names the rule and its code.
pub fn denied(code: RefusalCode, denial: Denial, text: &str) -> Stop {
    let text = format!("{} {}: {text}", denial.rule(), denial.code());
    Stop::Refused(Refusal::new(code, text), Some(denial))
}

/// A refusal because of the object's state, not the caller.
pub fn rejected(code: RefusalCode, text: impl Into<String>) -> Stop {
    Stop::Refused(Refusal::new(code, text), None)
}

/// A change that took place.
pub struct Done {
    pub writes: Vec<Write>,
    pub changed: Changed,
    /// Other objects that changed, for the event.
    pub also: Vec<ChangedRecord>,
    pub floors: Vec<Floor>,
}

impl Done {
    /// A change that gives one object a new version.
    pub fn new(write: Write, id: RecordId, version: u64) -> Self {
        let kind = if version == 1 { ChangeKind::Created } else { ChangeKind::Updated };
        let changed = Changed { id, version, change: Some(kind) };
        Self { writes: vec![write], changed, also: Vec::new(), floors: Vec::new() }
    }
}

/// Decides a change to a directory object, once per request.
pub fn change_directory(
    view: &dyn View,
    context: Context,
    envelope: &Envelope,
    (id, content): (RecordId, Token),
    event: &EventDraft,
    change: impl FnOnce() -> Step<Done>,
) -> Read<Effects> {
    let cluster = match directory_cluster(view, context)? {
        Ok(cluster) => cluster,
        Err(refusal) => return Ok(Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) }),
    };
    once_here(view, context, envelope, (id, Some(content)), event, || {
        let (change, pending_writes) = match change() {
            Ok(done) => with_second_person(view, context.time, envelope, done),
            Err(stop) => (Err(stop), Vec::new()),
        };
        let mut decided = settle(&cluster, event, change)?;
        decided.writes.extend(pending_writes);
        Ok(decided)
    })
}

/// Applies the two-person rules to a change that has passed its other checks. Returns the change, or a refusal if it
/// still needs a second person. The returned writes track the pending request, and must be applied in both cases.
fn with_second_person(view: &dyn View, now: UnixMillis, envelope: &Envelope, done: Done) -> (Step<Done>, Vec<Write>) {
    match proposal::gate(view, now, envelope) {
        Ok(Some(Gated { refusal, writes })) => (refusal.map_or(Ok(done), |it| Err(Stop::Refused(it, None))), writes),
        Ok(None) => {
            let (change, consent) = consent::check(view, now, envelope, done);
            (change, Vec::from_iter(consent))
        }
        Err(stop) => (Err(stop), Vec::new()),
    }
}

/// Turns a change into its writes, messages and outcome.
pub fn settle(cluster: &ClusterInfo, event: &EventDraft, change: Step<Done>) -> Read<Decided> {
    match change {
        Ok(Done { mut writes, changed, also, floors }) => {
            let primary_change = changed.change.map(|kind| ChangedRecord::new(changed.id, changed.version, kind));
            let changes: Vec<ChangedRecord> = primary_change.into_iter().chain(also).collect();
            let events = told(event, Verdict::Changed, None, Vec::new()).split(&changes);
            let mut posts: Vec<_> = events.into_iter().map(|event| (AUDIT, Message::Audit(event))).collect();
            posts.extend(floor_posts(cluster, &floors));
            writes.extend(floors.into_iter().map(|floor| FLOORS.put(floor.party, floor.epoch)));
            Ok(Decided { writes, outcome: Outcome::Changed(changed), posts })
        }
        Err(Stop::View(error)) => Err(error),
        Err(Stop::Refused(refusal, denial)) => {
            let mut event = told(event, Verdict::Refused, Some(refusal.code), Vec::new());
            if let Some(denial) = denial {
                event.header.code = Some(denial.code().to_string());
            }
            Ok(Decided::refused(event, refusal))
        }
    }
}

/// The cluster's constants, or a refusal if this group does not manage accounts.
pub fn directory_cluster(view: &dyn View, context: Context) -> Read<Result<ClusterInfo, Refusal>> {
    if context.group != GroupId::Directory {
        let text = format!("{} keeps no accounts", context.group);
        return Ok(Err(Refusal::new(RefusalCode::WrongGroup, text)));
    }
    let unknown = || Refusal::new(RefusalCode::WrongGroup, "the directory does not know the cluster's groups yet");
    Ok(CLUSTER.read(view, &())?.ok_or_else(unknown))
}

/// The messages that send each revocation floor to every records and audit group. A group refuses writes that were
/// authorised at an epoch below the floor.
pub fn floor_posts(cluster: &ClusterInfo, floors: &[Floor]) -> Vec<(GroupId, Message)> {
    let records = (0..cluster.records_groups).map(GroupId::Records);
    let groups: Vec<GroupId> = records.chain((0..cluster.audit_groups).map(GroupId::Audit)).collect();
    let to_all = |floor: &Floor| groups.iter().map(|to| (*to, Message::Floor(floor.clone()))).collect::<Vec<_>>();
    floors.iter().flat_map(to_all).collect()
}

/// A digest of a request, to detect reuse of its id for something else. It never includes ciphertexts, which differ on
/// each attempt.
pub fn request_digest(request: &impl Serialize) -> Read<Token> {
    let bytes = codec::bytes_of(request).map_err(|error| ViewError(error.to_string()))?;
    let mut token = [0; 16];
    token.copy_from_slice(&Sha256::digest(&bytes)[..16]);
    Ok(Token(token))
}

/// The caller, as the directory currently knows them.
pub struct Actor {
    pub profile: Profile,
    pub agency: Agency,
    pub principal: Principal,
    pub now: UnixMillis,
}

/// The caller, if active, eligible and holding the function at log time (R01-R07, R09-R12, R23).
pub fn actor(view: &dyn View, context: Context, envelope: &Envelope, function: Function) -> Step<Actor> {
    let profile = account_of(view, envelope)?;
    let (agency, mut principal) = agency_and_principal(view, &profile, context.time)?;
    if recovery::is_renewal(view.state(), &profile.user, &envelope.command)? {
        principal = without_lapses(&principal);
    }
    may_use(view, Actor { profile, agency, principal, now: context.time }, function)
}

/// The caller's account, in any state.
pub fn account_of(view: &dyn View, envelope: &Envelope) -> Step<Profile> {
    let caller = envelope.caller.as_ref();
    let caller =
        caller.ok_or_else(|| rejected(RefusalCode::Invalid, "a change of people and powers needs a caller"))?;
    let profile = PROFILES.read(view, &caller.user)?.filter(|profile| profile.agency == caller.agency);
    let text = "the caller has no account at this agency";
    profile.ok_or_else(|| denied(RefusalCode::NotEntitled, Denial::Suspended, text))
}

/// As [`actor`], for the holder of any account.
pub fn entitled(view: &dyn View, profile: Profile, function: Function, now: UnixMillis) -> Step<Actor> {
    let (agency, principal) = agency_and_principal(view, &profile, now)?;
    may_use(view, Actor { profile, agency, principal, now }, function)
}

fn may_use(view: &dyn View, actor: Actor, function: Function) -> Step<Actor> {
    let refuse = |denial, text: &str| denied(RefusalCode::NotEntitled, denial, text);
    let (principal, now) = (&actor.principal, actor.now);
    let allowed = standing::standing(principal, now).and_then(|()| standing::function(principal, function, now));
    allowed.map_err(|denial| refuse(denial, "the caller may not do this now"))?;
    if !principal.national {
        return Err(refuse(Denial::Nationality, "people and powers are changed by nationals"));
    }
    // Under the small-team profile an administrator also has the duties of registrars and supervisors.
    let may_act = |category| match function {
        // These two functions change no privileges. They are checked here because their holders approve proposals.
        Function::MatchingPolicies => may_hold(category, function),
        Function::LookoutApprove => category == Category::Supervisor,
        _ => may_act(category, function),
    };
    let is_duty = may_act(principal.category)
        || (may_act(Category::Supervisor) && view.state().is_small_team_administrator(&principal.user)?);
    if !is_duty {
        return Err(refuse(Denial::Duty, "this is none of the duties of the caller's category"));
    }
    Ok(actor)
}

/// An account's agency and principal.
pub fn agency_and_principal(view: &dyn View, profile: &Profile, now: UnixMillis) -> Step<(Agency, Principal)> {
    let agency = agency(view, &profile.agency)?;
    let mut roles = Vec::new();
    for role in profile.roles.keys() {
        roles.extend(ROLES.read(view, role)?);
    }
    let agreements = AGREEMENTS.of_agency(view, &profile.agency)?;
    // These commands never access records, so memoranda are not needed.
    let principal = view.state().governed(principal(profile, &agency, &roles, &agreements, &[], now), &roles, now)?;
    Ok((agency, principal))
}

/// Reads an agency that must exist.
pub fn agency(view: &dyn View, id: &AgencyId) -> Step<Agency> {
    AGENCIES.read(view, id)?.ok_or_else(|| rejected(RefusalCode::UnknownObject, format!("there is no agency {id}")))
}

/// The account that a change targets. It must exist, not be closed, and have the expected version.
pub fn target_account(view: &dyn View, user: &UserId, expected_version: u64) -> Step<Profile> {
    let profile = existing_account(view, user)?;
    check_version(profile.version, expected_version)?;
    if profile.is_closed() {
        return Err(rejected(RefusalCode::WrongState, "the account is closed for ever"));
    }
    Ok(profile)
}

/// Reads an account that must exist.
pub fn existing_account(view: &dyn View, user: &UserId) -> Step<Profile> {
    PROFILES.read(view, user)?.ok_or_else(|| rejected(RefusalCode::UnknownUser, format!("there is no account {user}")))
}

/// Checks that an object has the expected version.
pub fn check_version(found: u64, expected: u64) -> Step<()> {
    if found == expected {
        return Ok(());
    }
    let text = format!("it has version {found}, expected was {expected}: read it again");
    Err(rejected(RefusalCode::StaleVersion, text))
}

impl Actor {
    /// The stamp for the actor's changes.
    pub fn stamp(&self) -> Stamp {
        Stamp { by: self.profile.user.clone(), at: self.now }
    }

    /// Checks that the actor is not this user: nobody may change their own account or act for their own benefit (R09).
    pub fn require_other_user(&self, user: &UserId) -> Step<()> {
        if self.profile.user != *user {
            return Ok(());
        }
        Err(denied(RefusalCode::SeparationOfDuties, Denial::Duty, "somebody else must do this"))
    }

    /// Checks that the actor belongs to the operating agency.
    pub fn require_operating_agency(&self) -> Step<()> {
        if self.agency.operator {
            return Ok(());
        }
        Err(denied(RefusalCode::NotEntitled, Denial::Approval, "this is for the agency that runs the system"))
    }

    /// Whether the actor is a national control officer of this agency or of the operating agency.
    pub fn is_national_for(&self, agency: &Agency) -> bool {
        let user = &self.profile.user;
        agency.is_national(user) || (self.agency.operator && self.agency.is_national(user))
    }

    /// Checks that the actor is the account's control officer (R21).
    pub fn require_control_officer(&self, profile: &Profile) -> Step<()> {
        self.require_other_user(&profile.user)?;
        if profile.control_officer.as_ref() == Some(&self.profile.user) {
            return Ok(());
        }
        Err(denied(RefusalCode::NotEntitled, Denial::Delegation, "the account is another control officer's"))
    }

    /// Checks that the actor is the account's control officer, or a national control officer above it.
    pub fn require_authority_over(&self, view: &dyn View, profile: &Profile) -> Step<()> {
        self.require_other_user(&profile.user)?;
        if self.is_national_for(&agency(view, &profile.agency)?) {
            Ok(())
        } else {
            self.require_control_officer(profile)
        }
    }
}

/// Stores the next version of an account. A change that reduces its access raises its epoch and its floor in every
/// group.
pub fn put_profile(before: &Profile, mut after: Profile, now: UnixMillis) -> Step<Done> {
    after.validate()?;
    after.version = before.version + 1;
    let mut floors = Vec::new();
    if after.narrows(before, now) {
        after.epoch = before.epoch + 1;
        floors.push(Floor { party: Party::User(after.user.clone()), epoch: after.epoch });
    }
    let (id, version) = (Party::User(after.user.clone()).object(), after.version);
    Ok(Done { floors, ..Done::new(PROFILES.put(after), id, version) })
}

/// Increments an agency's epoch, because all of its users lose some access.
pub fn raise_agency_epoch(view: &dyn View, id: &AgencyId) -> Step<(Write, Floor)> {
    let mut agency = agency(view, id)?;
    agency.epoch += 1;
    let floor = Floor { party: Party::Agency(id.clone()), epoch: agency.epoch };
    Ok((AGENCIES.put(agency), floor))
}
