//! Proposes a command with its access decision and signature.

use model::access::people::floor::Epochs;
use model::audit::event::{EventDraft, EventPayload};
use model::base::error::RefusalCode;
use model::base::ids::{GroupId, RecordId, RequestId};
use model::base::time::UnixMillis;
use model::command::envelope::{Caller, Decision, Envelope};
use model::command::signed::{Act, Statement};
use model::command::team::verifying_key;
use model::command::{Command, Outcome, signed};
use model::screening::entry::PaperKind;
use proto::v1 as message;
use raft::error::GroupError;
use raft::machine::State;
use tracing::{Instrument, debug_span};

use crate::audit::Released;
use crate::gate::Admitted;
use crate::records::paper_data;
use crate::runtime::error::ApiError;
use crate::services::requests::{Call, request_id};
use crate::services::shards::CHECK_INTERVAL;
use crate::services::writing::{RecordWriter, change_answer};

/// Maximum authorisation attempts for one command.
const DECISIONS_MAX: usize = 3;

impl RecordWriter {
    /// Makes the access decision for a caller, from one snapshot of the directory replica. Without authentication it
    /// uses the caller's directory entry, if there is one.
    fn decide(&self, admitted: &Admitted) -> Result<Decision, ApiError> {
        if let Some(decision) = self.gate.decide(admitted)? {
            return Ok(decision);
        }
        let caller = &admitted.caller;
        let directory = self.groups.get(GroupId::Directory)?;
        let (index, profile, agency) = directory.read(|state| {
            let index = state.position()?.applied.map_or(0, |id| id.index);
            Ok((index, state.profile(&caller.user)?, state.agency(&caller.agency)?))
        })?;
        Ok(Decision {
            made_at: self.gate.now(),
            directory_index: index,
            profile_version: profile.as_ref().map_or(0, |profile| profile.version),
            agreement_version: agency.as_ref().map_or(0, |agency| agency.version),
            policy_version: 0,
            epochs: Epochs {
                user: profile.map_or(0, |profile| profile.epoch),
                agency: agency.map_or(0, |agency| agency.epoch),
            },
        })
    }

    /// Adds the caller's signature, where required, to a command and its event (AU-10). A missing signature is rejected
    /// here, because a replica that refuses the entry raises an alarm.
    fn signed(&self, admitted: &Admitted, request: RequestId, mut command: Command) -> Result<Command, ApiError> {
        let Some(act) = Act::of(&command) else { return Ok(command) };
        let Caller { user, agency, .. } = &admitted.caller;
        let statement = Statement { cluster: Some(self.gate.cluster()), request, user, agency, act: &act };
        let signature = admitted.signature.as_ref();
        let known = |state: State<'_>| {
            Ok((state.signatures()?.is_some(), verifying_key(state.0, &command, &statement, signature)?))
        };
        let (demanded, key) = self.groups.get(GroupId::Directory)?.read(known)?;
        signed::check(&statement, signature, (demanded, key.as_ref()), self.gate.now()).map_err(ApiError::NotSigned)?;
        if let Some((signature, key)) = signature.zip(key.as_ref())
            && let Some(event) = Act::event_of(&mut command)
        {
            let payload = EventPayload { text: Some(statement.note(signature, key)), ..admitted.payload() };
            *event = self.pipeline.draft(event.header.clone(), &payload)?;
        }
        Ok(command)
    }

    /// Proposes a caller's command, and authorises again if the decision expired or was revoked meanwhile.
    pub async fn propose(
        &self,
        group: GroupId,
        admitted: &Admitted,
        request: RequestId,
        command: Command,
    ) -> Result<Outcome, ApiError> {
        let command = self.signed(admitted, request, command)?;
        let (caller, signature) = (Some(admitted.caller.clone()), admitted.signature);
        let mut envelope = Envelope { request, caller, decision: None, time: UnixMillis(0), command, signature };
        for attempt in 1.. {
            envelope.decision = Some(self.decide(admitted)?);
            let (replica, left) = (self.groups.get(group)?, admitted.left()?);
            let _parked = admitted.park();
            let proposal = Box::pin(replica.propose(&envelope, left));
            let outcome = proposal.instrument(debug_span!("propose", %group)).await?;
            match outcome {
                // Each attempt adds a log entry, and a slow clock must not flood the log.
                Outcome::Refused(refusal)
                    if matches!(refusal.code, RefusalCode::DecisionLapsed | RefusalCode::DecisionRevoked)
                        && attempt < DECISIONS_MAX => {}
                Outcome::Refused(refusal) if refusal.code == RefusalCode::WrongGroup => {
                    return Ok(Outcome::Refused(refusal));
                }
                // The log audits the outcome itself.
                outcome => {
                    admitted.mark_audited();
                    return Ok(outcome);
                }
            }
        }
        unreachable!("the last attempt returns")
    }

    /// Records in the directory that the installation has visas or travel authorisations of these kinds and issuers.
    /// Call it before a feed writes such valid papers.
    pub async fn mark_papers(&self, admitted: &Admitted, papers: &[(PaperKind, String)]) -> Result<(), ApiError> {
        if papers.is_empty() {
            return Ok(());
        }
        let left = admitted.left()?;
        let _parked = admitted.park();
        Box::pin(paper_data::mark(&self.groups, papers, left)).await
    }

    /// Proposes a command about a record to whichever group takes its slot.
    pub async fn propose_about(
        &self,
        id: RecordId,
        admitted: &Admitted,
        request: RequestId,
        command: Command,
    ) -> Result<Outcome, ApiError> {
        let (slot, mut refused_by) = (id.slot(), None);
        loop {
            let attempt = async {
                let owner = self.shards.writable(admitted, &[slot]).await?.holder(slot)?.id();
                Ok::<_, ApiError>((owner, self.propose(owner, admitted, request, command.clone()).await?))
            };
            match (attempt.await, refused_by) {
                (Ok((owner, Outcome::Refused(refusal))), _) if refusal.code == RefusalCode::WrongGroup => {
                    refused_by = Some(owner);
                    // Each attempt adds a log entry, so catch up with that group before the next one.
                    drop(Box::pin(self.groups.get(owner)?.linearize(admitted.left()?)).await);
                    tokio::time::sleep(CHECK_INTERVAL).await;
                }
                (Ok((_, outcome)), _) => return Ok(outcome),
                (Err(error), None) => return Err(error),
                // The outcome is unknown even though a group refused the command: a proposal is retried if its reply is
                // lost, so that group may have applied it before freezing the slot for a move.
                (Err(error), Some(group)) => {
                    return Err(GroupError::Unknown { group, reason: error.as_cause() }.into());
                }
            }
        }
    }

    /// Proposes a directory change, with a fresh access decision.
    pub async fn change_privileges(
        &self,
        call: Call,
        admitted: &Admitted,
        request: &str,
        command: impl FnOnce(EventDraft) -> Command,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let id = request_id(request)?;
        let event = self.change_event(admitted, call.kind, id)?;
        self.change_privileges_with(admitted, id, command(event), Vec::new()).await
    }

    /// Like `change_privileges`, for a command that already has its event.
    pub async fn change_privileges_with(
        &self,
        admitted: &Admitted,
        id: RequestId,
        command: Command,
        warnings: Vec<message::Warning>,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        self.groups.get(GroupId::Directory)?.linearize(admitted.left()?).await?;
        change_answer(self.propose(GroupId::Directory, admitted, id, command).await?, warnings)
    }
}

pub fn unexpected(outcome: Outcome) -> ApiError {
    match outcome {
        Outcome::Refused(refusal) => refusal.into(),
        other => ApiError::Internal(format!("an import was answered with {}", other.name())),
    }
}
