//! The specification of every command. There is no default: a command without a complete row does not compile.

use self::Disk::{Bulk, Small};
use self::Retry::{Reapplied, Remembered};
use crate::access::function::Function;
use crate::access::interface::Declaration;
use crate::access::proposal::Bundle;
use crate::access::screening_profile::needs_no_attestation;
use crate::audit::event::EventDraft;
use crate::cluster::level::Level;
use crate::command::Command;
use crate::command::later::Later;
use crate::command::move_slots::{MoveSlots, Step};
use crate::command::notices::TellOwners;
use crate::command::people::founding::Found;
use crate::command::people::policy_bundle::PolicyStep;
use crate::command::people::user::{Grant, UserChange};
use crate::command::signed::Act;
use crate::crypto::sealed::Sealed;
use crate::records::life::NoticeKind;
use crate::records::record::Dataset;

/// What the cluster must know about a command besides its rule.
#[derive(Debug)]
pub struct Spec<'a> {
    /// The feature level from which it may be proposed.
    pub level: Level,
    pub retry: Retry,
    pub disk: Disk,
    /// What it stores under a root key. It is refused if that key has been replaced.
    pub under_root_key: Vec<&'a Sealed>,
    /// What the caller signs. Sign what grants access or cannot be undone. Do not sign a revocation that can be reversed,
    /// since it must not wait for a lost key.
    pub signature: Option<Act>,
}

/// How a command is idempotent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Retry {
    /// Its rule returns the stored outcome of the request id, however late, and otherwise checks the access decision itself.
    Remembered,
    /// The access decision is checked first, then the rule runs again. It must tolerate that.
    Reapplied,
}

/// How much disk space a command takes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Disk {
    Small,
    /// Large and able to wait, so it is refused when the disk is nearly full.
    Bulk,
}

macro_rules! signature {
    (act unsigned) => {
        None
    };
    (act signed($act:expr)) => {
        $act.into()
    };
    (event unsigned $it:ident) => {
        None
    };
    (event signed $it:ident) => {
        Some(&mut $it.event)
    };
}

macro_rules! specify {
    ($type:ident $(+ $rest:ident)?, $it:ident; $($name:ident: $level:expr, $retry:expr, $disk:expr, $sealed:expr, $signed:ident $(($act:expr))?;)+) => {
        #[allow(unused_variables, clippy::useless_conversion, reason = "rows differ in what they use")]
        impl $type {
            /// The command's specification.
            pub fn spec(&self) -> Spec<'_> {
                match self { $(
                    Self::$name($it) => Spec {
                        level: $level,
                        retry: $retry,
                        disk: $disk,
                        under_root_key: Vec::from_iter($sealed),
                        signature: signature!(act $signed $(($act))?),
                    },
                )+ $(Self::$rest(command) => command.spec(),)? }
            }

            /// The audit event that records the caller's signature.
            pub(crate) fn signed_event(&mut self) -> Option<&mut EventDraft> {
                match self {
                    $(Self::$name($it) => signature!(event $signed $it),)+
                    $(Self::$rest(command) => command.signed_event(),)?
                }
            }
        }
    };
}

specify! { Command + Later, it;
    // Command: feature level, retry, disk, under the root key, signature.
    CreateRecord: Level(it.draft.kind.spec().since), Remembered, Small, [], unsigned;
    UpdateRecord: Level(it.draft.kind.spec().since), Remembered, Small, [], unsigned;
    RemoveRecord: Level::FIRST, Remembered, Small, [], unsigned;
    ImportBegin: Level::FIRST, Reapplied, Bulk, [], unsigned;
    ImportBatch: Level::FIRST, Reapplied, Bulk, [], unsigned;
    ImportSweep: Level::FIRST, Reapplied, Small, [], unsigned;
    RecordOverride: Level::FIRST, Remembered, Small, [], unsigned;
    EndOverride: Level::FIRST, Remembered, Small, [], unsigned;
    Reseal: Level::FIRST, Reapplied, Small, [], unsigned;
    Deliver: Level::FIRST, Reapplied, Small, [], unsigned;
    Acknowledge: Level::FIRST, Reapplied, Small, [], unsigned;
    AcknowledgeEach: Level::LEAN, Reapplied, Small, [], unsigned;
    Tick: Level::FIRST, Reapplied, Small, [], unsigned;
    AssignSlots: Level::FIRST, Reapplied, Small, [], unsigned;
    InitialiseCluster: Level::FIRST, Reapplied, Small, [], unsigned;
    PutNode: Level::FIRST, Reapplied, Small, [], unsigned;
    PutPolicies: Level::FIRST, Reapplied, Small, [], unsigned;
    MakeKey: Level::FIRST, Reapplied, Small, [&it.wrapped], unsigned;
    HoldRootKeys: Level::FIRST, Reapplied, Small, [], unsigned;
    ReplaceRootKey: Level::FIRST, Reapplied, Small, [], unsigned;
    ClearRootKeys: Level::FIRST, Reapplied, Small, [], unsigned;
    RaiseLevel: Level::FIRST, Reapplied, Small, [], unsigned;
    AppendEvents: Level::FIRST, Reapplied, Small, [], unsigned;
    Publish: Level::FIRST, Reapplied, Small, [], unsigned;
    InitialiseCeremony: Level::FIRST, Reapplied, Small, [], unsigned;
    Bootstrap: Level::FIRST, Remembered, Small, it.founders.iter().map(|founder| &founder.personal), unsigned;
    Found: of_founding(it), Remembered, Small, it.founding.founders.iter().map(|founder| &founder.personal), unsigned;
    PutAgency: Level::FIRST, Remembered, Small, [], signed(Act::put_agency(&it.agency, it.expected_version));
    PutRole: of_functions(&it.functions), Remembered, Small, [],
        signed(Act::put_role(&it.role, &it.functions, it.expected_version));
    DraftAgreement: of_functions(&it.terms.functions), Remembered, Small, [],
        signed(Act::draft_agreement((&it.agency, &it.agreement), &it.terms, it.expected_version));
    AdvanceAgreement: Level::FIRST, Remembered, Small, [],
        signed(Act::advance_agreement((&it.agency, &it.agreement), it.step, it.expected_version));
    DraftMemorandum: of_functions(&it.terms.verbs), Remembered, Small, [],
        signed(Act::draft_memorandum(&it.memorandum, &it.terms));
    AdvanceMemorandum: Level::FIRST, Remembered, Small, [],
        signed(Act::advance_memorandum(&it.memorandum, it.step, it.expected_version));
    PutPolicyBundle: of_policies(&it.step), Remembered, Small, [], signed(Act::policy_step(&it.step));
    RequestUser: Level::FIRST, Remembered, Small, [&it.personal], signed(Act::request_user(&it.draft));
    ChangeUser: of_user_change(&it.change), Remembered, Small, personal_data(&it.change),
        signed(Act::change_user(&it.user, &it.change, it.expected_version));
    RecordDenials: Level::FIRST, Remembered, Small, [], unsigned;
    RecordShown: Level::FIRST, Reapplied, Small, [], unsigned;
    PutBudgets: Level::FIRST, Remembered, Small, [], signed(Act::put_budgets(&it.budgets, it.expected_version));
    Govern: Level::CASES, Remembered, Small, [], signed(Act::govern(&it.change));
    BeginSession: Level::FIRST, Remembered, Small, [], unsigned;
    EndSession: Level::FIRST, Remembered, Small, [], unsigned;
    SeenSessions: Level::FIRST, Reapplied, Small, [], unsigned;
    BeginPasswordSession: Level::FIRST, Remembered, Small, [], unsigned;
    FailLogOn: Level::FIRST, Remembered, Small, [], unsigned;
    SetPassword: Level::FIRST, Remembered, Small, [&it.password].into_iter().chain(&it.codes), unsigned;
    LockSession: Level::FIRST, Remembered, Small, [], unsigned;
    ProveSession: Level::FIRST, Remembered, Small, [], unsigned;
    RecordDisclosure: Level::FIRST, Remembered, Small, [], unsigned;
    RequestDisclosure: Level::FIRST, Remembered, Small, [&it.text], unsigned;
    DecideDisclosure: Level::FIRST, Remembered, Small, [], signed(Act::decide_disclosure(it.case, it.basis.as_ref()));
    UseDisclosure: Level::FIRST, Remembered, Small, [], unsigned;
    SetAccounting: Level::FIRST, Remembered, Small, [], signed(Act::set_accounting(it.everybody, it.expected_version));
    RequestRemoval: Level::FIRST, Remembered, Small, [], unsigned;
    SweepDeadlines: Level::FIRST, Reapplied, Small, [], unsigned;
    AdvanceLookout: Level::FIRST, Remembered, Small, [], unsigned;
    DraftLookout: Level::FIRST, Remembered, Small, [], unsigned;
    ChangeHold: Level::FIRST, Remembered, Small, [], unsigned;
    TellOwners: of_notices(it), Reapplied, Small, [], unsigned;
    ReadNotices: Level::FIRST, Reapplied, Small, [], unsigned;
    PutTable: Level::FIRST, Remembered, Small, [], unsigned;
    RecordCrossings: Level::FIRST, Remembered, Small, [], unsigned;
    PutInterface: of_interface(&it.declaration), Remembered, Small, [], signed(Act::put_interface(&it.declaration, it.expected_version));
    DisableInterface: Level::INTERFACES, Remembered, Small, [], unsigned;
    ReceiveRecords: Level::INTERFACES, Reapplied, Bulk, [], unsigned;
    LoadRecords: Level::FIRST, Reapplied, Bulk, [], unsigned;
    TallyCrossings: Level::CASES, Reapplied, Bulk, [], unsigned;
    WriteManifest: Level::INTERFACES, Reapplied, Small, [], unsigned;
    CreateLink: Level::FIRST, Remembered, Small, [], unsigned;
    EndLink: Level::FIRST, Remembered, Small, [], unsigned;
    AttachImage: of_image(it.draft.dataset), Remembered, Bulk, [], unsigned;
    AuthoriseIsland: Level::ISLANDS, Remembered, Small, [],
        signed(it.until.map(|until| Act::authorise_island(&it.port, until)));
    StartDrill: Level::ISLANDS, Reapplied, Small, [], unsigned;
    StopDrill: Level::ISLANDS, Reapplied, Small, [], unsigned;
    HandOver: Level::ISLANDS, Reapplied, Small, [], unsigned;
    JudgeAnswers: Level::ISLANDS, Reapplied, Small, [], unsigned;
    DeliverRecords: Level::CASES, Reapplied, Small, [], unsigned;
    SettleDeliveries: Level::CASES, Reapplied, Small, [], unsigned;
    PutPlacement: Level::ISLANDS, Reapplied, Small, [], unsigned;
    PlacementReached: Level::ISLANDS, Reapplied, Small, [], unsigned;
    Rebalance: Level::SHARDS, Reapplied, Small, [], unsigned;
    EnableMirrors: Level::SHARDS, Reapplied, Small, [], unsigned;
    ArchiveRows: Level::SHARDS, Reapplied, Small, [], unsigned;
    MarkWatch: Level::SHARDS, Reapplied, Small, [], unsigned;
    SpreadEvents: Level::SHARDS, Reapplied, Small, [], unsigned;
    SplitGroup: Level::SHARDS, Reapplied, Small, [], unsigned;
    SplitReady: Level::SHARDS, Reapplied, Small, [], unsigned;
    DropLitter: Level::SHARDS, Reapplied, Small, [], unsigned;
    RemoveGroup: Level::SHARDS, Reapplied, Small, [], unsigned;
    CarryLedger: Level::SHARDS, Reapplied, Small, [], unsigned;
    AddGroup: Level::SCALE, Reapplied, Small, [], unsigned;
    OrderMove: Level::SCALE, Reapplied, Small, [], unsigned;
    StopMove: Level::SCALE, Reapplied, Small, [], unsigned;
    MoveSettled: Level::SCALE, Reapplied, Small, [], unsigned;
    MoveSlots: Level::SCALE, Reapplied, of_move(it), [], unsigned;
    AddAuditGroup: Level::AUDIT_GROUPS, Reapplied, Small, [], unsigned;
    Calibrate: Level::CALIBRATION, Reapplied, Small, [], unsigned;
    ChangeSource: Level::SOURCES, Remembered, Small, [], unsigned;
    TrackImport: Level::SOURCES, Reapplied, Small, [], unsigned;
    BeginRun: Level::SOURCES, Reapplied, Bulk, [], unsigned;
    UndoImport: Level::SOURCES, Reapplied, Bulk, [], unsigned;
    BeginSingleSignOn: Level::PORTAL, Remembered, Small, [], unsigned;
    ProveSingleSignOn: Level::PORTAL, Remembered, Small, [], unsigned;
    IssueApiKey: Level::PORTAL, Remembered, Small, [], signed(Act::issue_api_key(&it.terms));
    RevokeApiKey: Level::PORTAL, Remembered, Small, [], unsigned;
    PutJobPart: Level::PORTAL, Remembered, Bulk, [], unsigned;
    DeleteJob: Level::PORTAL, Remembered, Small, [], unsigned;
    WriteEntries: Level::INTERFACES, Remembered, if it.is_bulk() { Bulk } else { Small }, [], unsigned;
    ExpireEntries: Level::INTERFACES, Reapplied, Small, [], unsigned;
    OrderRetention: Level::CASES, Remembered, Small, [], signed(Act::retention(&it.order));
    FinishRetention: Level::CASES, Reapplied, Small, [], unsigned;
    ChangeLegalHold: Level::CASES, Remembered, Small, [], unsigned;
    PurgeAccounts: Level::CASES, Reapplied, Small, [], unsigned;
    ChangeAccountHold: Level::CASES, Remembered, Small, [], unsigned;
    StartManifestPurge: Level::INTERFACES, Reapplied, Small, [], unsigned;
    PurgeRecords: Level::CASES, Reapplied, Small, [], unsigned;
    RaiseFence: Level::CASES, Reapplied, Small, [], unsigned;
    WriteRecords: Level::CASES, Remembered, Small, [], unsigned;
}

specify! { Later, it;
    ProposeEdit: Level::VERDICT, Remembered, Small, [], unsigned;
    RequestOffPrimary: Level::VERDICT, Remembered, Small, [], unsigned;
    DecideEdit: Level::VERDICT, Remembered, Small, [], unsigned;
    EmergencyOffPrimary: Level::VERDICT, Remembered, Small, [], unsigned;
    CorrectCrossing: Level::VERDICT, Remembered, Small, [], unsigned;
    // Its plan has signatures of its own.
    BeginRecovery: Level::REPAIR, Reapplied, Small, [], unsigned;
    AdvanceRecovery: Level::REPAIR, Reapplied, Small, [], unsigned;
    RaiseSenderFloor: Level::REPAIR, Reapplied, Small, [], unsigned;
    Repair: Level::REPAIR, Reapplied, Small, [], unsigned;
    HandOverAfterRestore: Level::REPAIR, Reapplied, Small, [], unsigned;
    IndexExpiry: Level::REPAIR, Reapplied, if it.records.is_empty() { Small } else { Bulk }, [], unsigned;
    AdvancePurge: Level::REPAIR, Reapplied, Small, [], unsigned;
    ClosePurge: Level::REPAIR, Reapplied, Small, [], unsigned;
    EnterPass: Level::REPAIR, Reapplied, Small, [], unsigned;
    ChangeItemHold: Level::REPAIR, Remembered, Small, [], unsigned;
    ExpireItem: Level::REPAIR, Reapplied, Small, [], unsigned;
    Propose: of_bundle(&it.bundle), Remembered, Small, it.personal.iter().map(|holder| &holder.sealed),
        signed(Act::propose(&it.bundle));
    ApproveProposal: Level::REPAIR, Remembered, Small, [], signed(Act::approve_proposal(it.id, &it.text));
    CloseProposal: Level::REPAIR, Remembered, Small, [], unsigned;
    Pointers: Level::NATIONAL, Reapplied, if matches!(**it, super::pointers::Change::Add(_)) { Bulk } else { Small }, [],
        unsigned;
    SubmitOverride: Level::INTEGRITY, Remembered, Small, [], unsigned;
    ApproveOverride: Level::INTEGRITY, Remembered, Small, [], unsigned;
    Loosen: Level::INTEGRITY, Remembered, Small, [], unsigned;
    TakeBack: Level::INTEGRITY, Reapplied, Small, [], unsigned;
    LimitImport: Level::INTEGRITY, Reapplied, Small, [], unsigned;
    LimitedSweep: Level::INTEGRITY, Reapplied, Small, [], unsigned;
    Passkey: Level::INTEGRITY, Remembered, Small, [], unsigned;
    CarryChanges: Level::NATIONAL, Reapplied, Small, [], unsigned;
    // A revocation list or a distrust must not wait for disk space, and the store's size is limited.
    ChangeTrust: Level::NATIONAL, Remembered, Small, [], unsigned;
    // A signature is judged by log time, which this command sets right.
    ChangeTime: Level::INTEGRITY, Reapplied, Small, [], unsigned;
    RewindLog: Level::INTEGRITY, Reapplied, Small, [], unsigned;
    ReinstateLookouts: Level::INTEGRITY, Reapplied, Small, [], unsigned;
}

impl Level {
    /// The level from which a command may be proposed.
    pub fn of(command: &Command) -> Self {
        command.spec().level
    }

    /// The level that a node must support to apply a command.
    pub fn to_apply(command: &Command) -> Self {
        match command {
            Command::RaiseLevel(level) => *level,
            // An earlier release may have proposed it, whatever the accounts' stations.
            Command::Later(Later::Propose(it)) if matches!(it.bundle, Bundle::Accounts(_)) => Self::REPAIR,
            _ => Self::of(command),
        }
    }
}

/// Whether a command is refused when the disk is nearly full.
pub fn is_bulk(command: &Command) -> bool {
    command.spec().disk == Bulk
}

/// A move that has begun may finish, because writes wait for it.
fn of_move(moves: &MoveSlots) -> Disk {
    if moves.steps.iter().any(|(_, step)| matches!(step, Step::Begin(_))) { Bulk } else { Small }
}

fn of_interface(declaration: &Declaration) -> Level {
    if declaration.compares_faces() { Level::NATIONAL } else { Level::INTERFACES }
}

fn of_bundle(bundle: &Bundle) -> Level {
    match bundle {
        Bundle::Partner(partner) => partner.interfaces.iter().map(of_interface).fold(Level::REPAIR, Ord::max),
        Bundle::TrustRoots(_) => Level::NATIONAL,
        // Clients sign the newest text, which replicas accept only from this level.
        Bundle::Accounts(accounts) if accounts.iter().any(needs_no_attestation) => Level::INTEGRITY,
        Bundle::Change(_) | Bundle::Replacement(_) | Bundle::Passkeys(_) => Level::INTEGRITY,
        _ => Level::REPAIR,
    }
}

fn of_image(dataset: Dataset) -> Level {
    if dataset == Dataset::Tecs { Level::FIRST } else { Level::CASES }
}

fn personal_data(change: &UserChange) -> Option<&Sealed> {
    if let UserChange::Personal(personal) = change { Some(&personal.sealed) } else { None }
}

fn of_notices(tell: &TellOwners) -> Level {
    let levels = tell.met.iter().map(|met| match met.kind {
        NoticeKind::MatchConfirmed => Level::CASES,
        NoticeKind::LookBackIncomplete => Level::CALIBRATION,
        _ => Level::FIRST,
    });
    levels.max().unwrap_or(Level::FIRST)
}

fn of_functions<'a>(functions: impl IntoIterator<Item = &'a Function>) -> Level {
    functions.into_iter().copied().map(Level::of_function).max().unwrap_or(Level::FIRST)
}

fn of_founding(Found { founding, .. }: &Found) -> Level {
    let of_roles = founding.roles.iter().flat_map(|role| &role.functions);
    let of_founders = founding
        .founders
        .iter()
        .flat_map(|it| it.functions.keys().chain(it.assign.iter().map(|right| &right.function)));
    of_functions(of_roles.chain(of_founders))
}

fn of_user_change(change: &UserChange) -> Level {
    use UserChange as U;
    match change {
        U::Grant(Grant::Function(function)) | U::Revoke(Grant::Function(function)) => Level::of_function(*function),
        U::OpenTransaction(assigned) | U::CloseTransaction(assigned) => Level::of_function(assigned.function),
        U::Assign(rights) => of_functions(rights.iter().map(|right| &right.function)),
        U::Grant(Grant::Role(_))
        | U::Revoke(Grant::Role(_))
        | U::Approve(())
        | U::Standing(_)
        | U::Certify(())
        | U::Reinstate(())
        | U::Close(())
        | U::Unlock(())
        | U::Enrol(_)
        | U::SigningKey(_)
        | U::Superiors(_)
        | U::Stations(_)
        | U::Affirm(())
        | U::Suspend(_)
        | U::Personal(_) => Level::FIRST,
    }
}

/// A node that cannot parse the active policies denies everyone.
fn of_policies(step: &PolicyStep) -> Level {
    match step {
        // The built-in text names level 8's functions, and must stay editable below it. To Cedar they are only strings.
        PolicyStep::Propose(draft) => of_functions(
            Function::ALL.iter().filter(|it| Level::of_function(**it) < Level::CASES && draft.text.contains(it.code())),
        ),
        PolicyStep::Approve(_) | PolicyStep::ApproveText(_) => Level::FIRST,
    }
}
