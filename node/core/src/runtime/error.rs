//! API errors: a stable code, the field at fault, and whether a write may have taken place.

use std::time::Duration;

use model::access::denial::Denial;
use model::access::id_token::TokenError;
use model::base::error::{Invalid, Refusal, RefusalCode};
use model::base::ids::GroupId;
use model::base::known_bugs::{KnownBug, planted};
use model::base::time::UnixMillis;
use model::cluster::island::Closed;
use model::command::people::shown::{AGENCY_BUDGET_SPENT, BUDGET_SPENT};
use model::command::signed::SignatureFault;
use proto::metadata;
use raft::error::GroupError;
use tonic::metadata::MetadataValue;
use tonic::{Code, Status};

/// The retry delay for a full queue.
pub const BUSY: Duration = Duration::from_millis(200);

/// The fixed length of the audited reason why a record was unavailable.
const MISSED_CHARS: usize = 64;

pub type Result<T, E = ApiError> = std::result::Result<T, E>;

/// A refusal or failure of a request.
#[derive(Debug, Clone, thiserror::Error)]
pub enum ApiError {
    #[error("{0}")]
    Invalid(#[from] Invalid),
    #[error("{}", .0.text)]
    Refused(#[from] Refusal),
    /// The certificate and the request name different users.
    #[error("the certificate does not belong to {claimed}: use your own user name or that user's certificate")]
    OtherIdentity { claimed: String },
    /// The certificate names no user and no system.
    #[error(
        "the certificate does not identify a user of this cluster: request a user certificate (`portcullis \
         pki issue DIR user NAME`)"
    )]
    NotAUser,
    #[error("the API key is unknown, expired or revoked, or was not sent through a portal")]
    ApiKey,
    #[error("{0}")]
    IdToken(TokenError),
    /// A session call came from a system, or over a network without certificates.
    #[error("sessions are only for users: a system authenticates with its certificate and does not log on")]
    NotAPerson,
    #[error("authentication is disabled on this node (--plain-text)")]
    NoGate,
    /// The session is missing, expired, bound to another certificate, or another user's.
    #[error("log on first: the session is missing or has expired (`portcullis login`, or POST /v1/sessions/log-on)")]
    NoSession,
    /// The user locked the session and must re-authenticate.
    #[error(
        "the session is locked: unlock it with the credentials you logged on (`portcullis account session unlock`)"
    )]
    SessionLocked,
    /// A privileged call needs authentication within the last five minutes.
    #[error("re-authenticate to allow privileged commands for 5 minutes (`portcullis account session unlock`)")]
    StepUpNeeded,
    /// The cluster requires passkeys of approvers, and the session's latest authentication was by password.
    #[error("approvers must use a passkey: use or add one in the portal, or log on with your certificate")]
    PasskeyNeeded,
    /// A grant of privileges must be signed with a key that no node holds.
    #[error("{}", .0.text())]
    NotSigned(SignatureFault),
    /// A terminal's certificate proves the station, not the user.
    #[error("a terminal certificate also requires a password and one-time code (`portcullis login --password`)")]
    FactorsNeeded,
    #[error("this terminal is at {station}: set `port` in the context to that station")]
    OtherTerminal { station: String },
    /// Access is denied. `codes` lists every rule that refuses. The caller sees the first, with `detail` in place of its
    /// usual text. If `counts` is false, the denial does not count towards suspending the account.
    #[error("{} {}: {}", .denial.rule(), .denial.code(), denial_text(*denial, detail))]
    Denied { denial: Denial, codes: Vec<Denial>, detail: Option<String>, counts: bool },
    /// The caller's daily record quota is spent, or the agency's is and the caller has used more than their share.
    #[error("{} daily record quota is reached; retry after {}", whose(*by_agency), until.rfc3339_seconds())]
    BudgetSpent { by_agency: bool, until: UnixMillis },
    /// A large page would take the part of the daily quota that is kept for other work.
    #[error(
        "listing has stopped so that your other reads keep working: {left} records of your daily quota are left. Pages \
         of the default size can still use them. `portcullis source list` counts a list's entries without using any"
    )]
    QuotaReserved { left: u32 },
    /// An object is missing, and the caller may list all of its kind, so the miss does not count as probing.
    #[error("no record available")]
    Absent,
    /// Missing, hidden and purged records are indistinguishable to the caller.
    #[error("no record available")]
    NoRecord,
    /// The record exists but is hidden. Only the event's encrypted payload says so.
    #[error("no record available")]
    Hidden(Denial),
    #[error("{0}")]
    Group(#[from] GroupError),
    /// Nothing was proposed. A new record's request id chooses its group, so another id may succeed.
    #[error(
        "{0} is down, so this attempt changed nothing. Send it with a new request id, unless an earlier attempt with \
         this id has an unknown outcome: repeat that one when the group is back"
    )]
    GroupDown(GroupId),
    #[error("{0}")]
    Audit(#[from] AuditError),
    #[error("the request exceeded its deadline")]
    Deadline,
    /// The caller has disconnected, so only the audit log sees this.
    #[error("the caller disconnected before the response was sent")]
    Gone,
    #[error("the node is overloaded: retry after {} ms", again.as_millis())]
    Overloaded { again: Duration },
    /// The caller exceeded a rate limit. Trying another node will not help.
    #[error("slow down: {text}; retry after {} ms", again.as_millis())]
    SlowDown { text: String, again: Duration },
    #[error("internal error: {0}")]
    Internal(String),
}

fn whose(by_agency: bool) -> &'static str {
    if by_agency { "your agency's" } else { "your" }
}

fn denial_text(denial: Denial, detail: &Option<String>) -> &str {
    detail.as_deref().unwrap_or(denial.text())
}

impl ApiError {
    /// A denial by one rule.
    pub fn denied(denial: Denial) -> Self {
        Self::Denied { denial, codes: vec![denial], detail: None, counts: true }
    }

    /// Refuses a caller who holds the required functions but is not in the call's intended audience. A client cannot
    /// know that beforehand, so the denial does not count towards suspending the account.
    pub fn only_for(users: &str) -> Self {
        let (denial, detail) = (Denial::Function, Some(format!("this is only for {users}")));
        Self::Denied { denial, codes: vec![denial], detail, counts: false }
    }

    /// The stable code.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Invalid(_) => "invalid",
            Self::Refused(refusal) => refusal.code.code(),
            Self::OtherIdentity { .. } => "other-identity",
            Self::ApiKey => "api-key-refused",
            Self::IdToken(TokenError::Unavailable(_)) => "unavailable",
            Self::IdToken(_) => "id-token-refused",
            Self::NotAUser => "not-a-user",
            Self::NotAPerson => "not-a-person",
            Self::NoGate => "no-gate",
            Self::NoSession => "session-needed",
            Self::SessionLocked => "session-locked",
            Self::StepUpNeeded => "step-up-needed",
            Self::FactorsNeeded => "factors-needed",
            Self::PasskeyNeeded => "passkey-needed",
            Self::NotSigned(fault) => fault.code(),
            Self::OtherTerminal { .. } => "other-terminal",
            Self::Denied { denial, .. } => denial.code(),
            Self::BudgetSpent { by_agency: true, .. } => AGENCY_BUDGET_SPENT,
            Self::BudgetSpent { .. } | Self::QuotaReserved { .. } => BUDGET_SPENT,
            Self::Hidden(denial) if planted(KnownBug::ErrorTellsOfHidden) => denial.code(),
            Self::Absent | Self::NoRecord | Self::Hidden(_) => RefusalCode::NoRecordAvailable.code(),
            Self::Group(GroupError::Unknown { .. }) => "outcome-unknown",
            Self::Group(GroupError::Busy { .. }) | Self::Audit(AuditError::Full) | Self::Overloaded { .. } => "busy",
            Self::SlowDown { .. } => "slow-down",
            Self::Group(GroupError::Refused { .. }) => "invalid",
            Self::Group(GroupError::NoReplica { .. }) => "unknown-group",
            Self::Group(GroupError::NoRoom { .. }) => "no-room",
            Self::Group(_) => "unavailable",
            Self::GroupDown(_) => "group-down",
            Self::Audit(AuditError::Closed(_)) => "island-closed",
            Self::Audit(_) => "audit-unavailable",
            Self::Deadline => "deadline",
            Self::Gone => "gone",
            Self::Internal(_) => "internal",
        }
    }

    /// The text for the event's encrypted payload. The reason for an unavailable record has a fixed length, because any
    /// reader of the log sees payload sizes.
    pub fn audit_text(&self) -> String {
        let missed = |text: String| format!("{text:<MISSED_CHARS$}");
        match self {
            Self::Absent | Self::NoRecord => missed(self.to_string()),
            Self::Hidden(denial) => {
                missed(format!("the record is hidden from the caller: {denial} ({})", denial.rule()))
            }
            // Every rule that refused, not only the first.
            Self::Denied { codes, .. } if codes.len() > 1 => {
                let codes: Vec<&str> = codes.iter().map(|denial| denial.code()).collect();
                format!("{self} (all: {})", codes.join(", "))
            }
            other => other.public_text(),
        }
    }

    /// Whether it is a decision about the request (to be audited as a refusal) or a failure to serve it.
    pub fn is_refusal(&self) -> bool {
        matches!(
            self,
            Self::Invalid(_)
                | Self::Refused(_)
                | Self::Absent
                | Self::NoRecord
                | Self::Hidden(_)
                | Self::OtherIdentity { .. }
                | Self::NotAUser
                | Self::ApiKey
                | Self::IdToken(_)
                | Self::NotAPerson
                | Self::NoGate
                | Self::NoSession
                | Self::SessionLocked
                | Self::StepUpNeeded
                | Self::FactorsNeeded
                | Self::PasskeyNeeded
                | Self::NotSigned(_)
                | Self::OtherTerminal { .. }
                | Self::Denied { .. }
                | Self::BudgetSpent { .. }
                | Self::QuotaReserved { .. }
        )
    }

    /// See [`GroupError::is_storage_failure`].
    #[doc(hidden)]
    pub fn is_storage_failure(&self) -> bool {
        matches!(self, Self::Group(error) if error.is_storage_failure())
    }

    /// The retry delay, if the only problem is load.
    pub fn again(&self) -> Option<Duration> {
        match self {
            Self::Group(GroupError::Busy { .. }) | Self::Audit(AuditError::Full) => Some(BUSY),
            Self::Overloaded { again } | Self::SlowDown { again, .. } => Some(*again),
            _ => None,
        }
    }

    /// The field of the request at fault, if one is.
    pub fn field(&self) -> Option<&str> {
        match self {
            Self::Invalid(invalid) => Some(&invalid.field),
            Self::Refused(refusal) => refusal.code.field(),
            Self::Group(GroupError::NoReplica { .. }) => Some("group"),
            _ => None,
        }
    }

    /// What the caller reads. Details of a failure name keys, records and paths, and stay in the node's log.
    fn public_text(&self) -> String {
        match self {
            Self::Internal(_) => "internal error: see the node's log".to_string(),
            Self::Group(GroupError::Storage(_)) => "the node's storage failed: see its log".to_string(),
            other => model::base::wording::plain_error(&other.to_string()).into_owned(),
        }
    }

    /// Its text as the cause of another error. The details that a caller may not read go only to the log.
    #[doc(hidden)]
    pub fn as_cause(&self) -> String {
        match self {
            Self::Group(error) => error.as_cause(),
            Self::Internal(error) => {
                tracing::warn!(%error, "an internal error was reported without its details");
                self.public_text()
            }
            other => other.to_string(),
        }
    }

    fn grpc(&self) -> Code {
        match self {
            Self::Invalid(_) => Code::InvalidArgument,
            Self::Absent | Self::NoRecord | Self::Hidden(_) => Code::NotFound,
            Self::OtherIdentity { .. } | Self::OtherTerminal { .. } | Self::Denied { .. } => Code::PermissionDenied,
            Self::IdToken(TokenError::Unavailable(_)) => Code::Unavailable,
            Self::NotAUser
            | Self::ApiKey
            | Self::IdToken(_)
            | Self::NoSession
            | Self::SessionLocked
            | Self::StepUpNeeded
            | Self::FactorsNeeded
            | Self::PasskeyNeeded
            | Self::NotAPerson => Code::Unauthenticated,
            Self::NoGate | Self::BudgetSpent { .. } | Self::QuotaReserved { .. } | Self::NotSigned(_) => {
                Code::FailedPrecondition
            }
            Self::Refused(refusal) => match refusal.code {
                RefusalCode::NoRecordAvailable => Code::NotFound,
                RefusalCode::StaleVersion | RefusalCode::ImportSuperseded => Code::Aborted,
                RefusalCode::Invalid | RefusalCode::LevelRefused => Code::InvalidArgument,
                RefusalCode::WrongGroup
                | RefusalCode::AuditSplit
                | RefusalCode::DecisionLapsed
                | RefusalCode::DecisionRevoked
                | RefusalCode::KeyReplaced => Code::Unavailable,
                RefusalCode::LogOnRefused => Code::Unauthenticated,
                RefusalCode::UnknownUser | RefusalCode::UnknownObject => Code::NotFound,
                RefusalCode::NotEntitled
                | RefusalCode::SeparationOfDuties
                | RefusalCode::Owner
                | RefusalCode::ListOfAnother => Code::PermissionDenied,
                _ => Code::FailedPrecondition,
            },
            Self::Group(GroupError::Unknown { .. }) => Code::Unknown,
            Self::Group(GroupError::Busy { .. })
            | Self::Audit(AuditError::Full)
            | Self::Overloaded { .. }
            | Self::SlowDown { .. } => Code::ResourceExhausted,
            Self::Group(GroupError::Refused { .. }) => Code::InvalidArgument,
            Self::Group(GroupError::NoReplica { .. }) => Code::NotFound,
            Self::Group(GroupError::NoRoom { .. }) => Code::FailedPrecondition,
            Self::Group(_) | Self::GroupDown(_) | Self::Audit(_) => Code::Unavailable,
            Self::Deadline => Code::DeadlineExceeded,
            Self::Gone => Code::Cancelled,
            Self::Internal(_) => Code::Internal,
        }
    }
}

impl From<raft::storage::StorageError> for ApiError {
    fn from(error: raft::storage::StorageError) -> Self {
        Self::Group(error.into())
    }
}

impl From<ApiError> for Status {
    fn from(error: ApiError) -> Self {
        let mut status = Status::new(error.grpc(), error.public_text());
        let mut put = |key: &'static str, value: &str| {
            if let Ok(value) = MetadataValue::try_from(value) {
                status.metadata_mut().insert(key, value);
            }
        };
        put(metadata::CODE, error.code());
        if let Some(field) = error.field() {
            put(metadata::FIELD, field);
        }
        if let ApiError::Group(GroupError::Unknown { .. }) = &error {
            put(metadata::OUTCOME, "unknown");
        }
        if let Some(again) = error.again() {
            put(metadata::RETRY_MS, &again.as_millis().max(1).to_string());
        }
        status
    }
}

/// Why an event did not become durable. Its answer is withheld.
#[derive(Debug, Clone, thiserror::Error)]
pub enum AuditError {
    #[error("the audit queue is full; retry later")]
    Full,
    #[error("the audit log is not available: {0}")]
    Unavailable(String),
    #[error("timed out writing the audit event")]
    Late,
    #[error("cannot encrypt the audit event: {0}")]
    Seal(String),
    #[error("this node is cut off, and its island is closed: {}", .0.text())]
    Closed(Closed),
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_absent_object_reads_as_any_missing_record() {
        let shown = |error: ApiError| (error.code(), error.grpc(), error.public_text(), error.audit_text());
        assert_eq!(shown(ApiError::Absent), shown(ApiError::NoRecord));
    }

    #[test]
    fn the_details_of_a_failure_do_not_reach_the_caller_inside_another_error() {
        let damaged = raft::storage::StorageError::Damaged { place: "/data/SECRET".into(), reason: "SECRET".into() };
        for cause in [ApiError::Internal("record SECRET".into()), damaged.into()] {
            assert!(cause.to_string().contains("SECRET"));
            let group = GroupId::Directory;
            let shown = Status::from(ApiError::from(GroupError::Unknown { group, reason: cause.as_cause() }));
            assert!(shown.message().ends_with(" log") && !shown.message().contains("SECRET"), "{shown}");
        }
        assert_eq!(ApiError::Deadline.as_cause(), ApiError::Deadline.to_string());
    }

    #[test]
    fn t05_missing_and_hidden_records_are_audited_with_the_same_code_and_text_length() {
        for denial in Denial::ALL {
            let hidden = ApiError::Hidden(*denial);
            assert_eq!(hidden.code(), ApiError::NoRecord.code());
            assert_eq!(hidden.audit_text().len(), ApiError::NoRecord.audit_text().len(), "{denial}");
            assert!(hidden.audit_text().contains(denial.code()), "{denial}");
        }
    }
}
