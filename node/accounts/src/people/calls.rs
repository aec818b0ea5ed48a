//! The table of calls about people and privileges: name, event kind and required function.

use model::access::function::Function;
use model::audit::event::EventKind;
use node_core::gate::Need;
use node_core::services::requests::Call;
use proto::v1 as message;
use proto::v1::change_user_request::Change;

const USER_APPROVE: Call = Call::new("user_approve", EventKind::UserApprove, Function::UserApprove);
const USER_STANDING: Call = Call::new("user_standing", EventKind::Standing, Function::StandingRecord);
const USER_CERTIFY: Call = Call::new("user_certify", EventKind::Certify, Function::UserCertify);
const USER_SUSPEND: Call = Call::new("user_suspend", EventKind::Suspend, Function::UserSuspend);
const USER_REINSTATE: Call = Call::new("user_reinstate", EventKind::Reinstate, Function::UserReinstate);
const USER_CLOSE: Call = Call::new("user_close", EventKind::UserClose, Function::UserClose);
const USER_SUPERIORS: Call = Call::new("user_superiors", EventKind::Superiors, Function::FunctionGrant);
const USER_STATIONS: Call = Call::new("user_stations", EventKind::Stations, Function::FunctionGrant);
const USER_GRANT: Call = Call::new("user_grant", EventKind::Grant, Function::FunctionGrant);
const USER_REVOKE: Call = Call::new("user_revoke", EventKind::Revoke, Function::FunctionGrant);
const USER_OPEN_TRANSACTION: Call =
    Call::new("user_open_transaction", EventKind::TransactionOpen, Function::FunctionGrant);
const USER_CLOSE_TRANSACTION: Call =
    Call::new("user_close_transaction", EventKind::TransactionClose, Function::FunctionGrant);
const USER_AFFIRM: Call = Call::new("user_affirm", EventKind::Affirm, Function::FunctionGrant);
const USER_ASSIGN: Call = Call::new("user_assign", EventKind::Assign, Function::FunctionGrant);
const USER_UNLOCK: Call = Call::new("user_unlock", EventKind::Unlock, Function::FunctionGrant);
const USER_ENROL: Call = Call::new("user_enrol", EventKind::Enrol, Function::FunctionGrant);
const USER_SIGNING_KEY: Call = Call::new("user_signing_key", EventKind::Enrol, Function::FunctionGrant);
const AGREEMENT_REVIEW: Call = Call::new("agreement_review", EventKind::AgreementAdvance, Function::AgreementReview);
const AGREEMENT_APPROVE: Call = Call::new("agreement_approve", EventKind::AgreementAdvance, Function::AgreementApprove);
const MEMORANDUM_ACCEPT: Call =
    Call::new("memorandum_accept", EventKind::MemorandumAdvance, Function::MemorandumAccept);
const MEMORANDUM_END: Call = Call::new("memorandum_end", EventKind::MemorandumAdvance, Function::AgreementDraft);

/// The function that a call requires.
pub(super) fn function(call: Call) -> Option<Function> {
    match call.need {
        Need::Function(function) => Some(function),
        _ => None,
    }
}

/// The call for an account change. A request without a change is refused, whichever call it maps to.
pub(super) fn of_change(request: &message::ChangeUserRequest) -> Call {
    match &request.change {
        Some(Change::Approve(_)) => USER_APPROVE,
        Some(Change::Standing(_)) => USER_STANDING,
        Some(Change::Certify(_)) => USER_CERTIFY,
        Some(Change::Suspend(_)) => USER_SUSPEND,
        Some(Change::Reinstate(_)) => USER_REINSTATE,
        Some(Change::Close(_)) => USER_CLOSE,
        Some(Change::Unlock(_)) => USER_UNLOCK,
        Some(Change::Enrol(_)) => USER_ENROL,
        Some(Change::SigningKey(_)) => USER_SIGNING_KEY,
        Some(Change::Superiors(_)) => USER_SUPERIORS,
        Some(Change::Stations(_)) => USER_STATIONS,
        Some(Change::Grant(_)) | None => USER_GRANT,
        Some(Change::Revoke(_)) => USER_REVOKE,
        Some(Change::OpenTransaction(_)) => USER_OPEN_TRANSACTION,
        Some(Change::CloseTransaction(_)) => USER_CLOSE_TRANSACTION,
        Some(Change::Affirm(_)) => USER_AFFIRM,
        Some(Change::Assign(_)) => USER_ASSIGN,
    }
}

/// The call for an agreement step. An unknown step is refused, whichever call it maps to.
pub(super) fn of_agreement_step(step: &str) -> Call {
    match proto::convert::people::agreement_step(step).map(|step| step.function()) {
        Ok(Function::AgreementReview) => AGREEMENT_REVIEW,
        _ => AGREEMENT_APPROVE,
    }
}

/// The call for a memorandum step.
pub(super) fn of_memorandum_step(step: &str) -> Call {
    use model::command::people::memorandum::MemorandumStep;
    match proto::convert::people::memorandum_step(step) {
        Ok(MemorandumStep::End) => MEMORANDUM_END,
        _ => MEMORANDUM_ACCEPT,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use model::command::people::agreement::AgreementStep;
    use proto::convert::people::change_from;

    /// Authorisation and the state machine must require the same function.
    #[test]
    fn a_change_requires_the_same_function_as_the_state_machine() {
        let assignment =
            || message::Assignment { function: "export".into(), from: "2027-01-01".into(), to: "2027-01-02".into() };
        let grant = || message::Grant { what: Some(message::grant::What::Role("lane".into())) };
        let nothing = message::Nothing {};
        let changes = [
            Change::Approve(nothing),
            Change::Standing(message::StandingFact { fact: Some(message::standing_fact::Fact::OprHold(true)) }),
            Change::Certify(nothing),
            Change::Suspend("sco".into()),
            Change::Reinstate(nothing),
            Change::Close(nothing),
            Change::Superiors(message::Superiors { control_officer: "sco".into(), supervisors: Vec::new() }),
            Change::Stations(message::Stations::default()),
            Change::Grant(grant()),
            Change::Revoke(grant()),
            Change::OpenTransaction(assignment()),
            Change::CloseTransaction(assignment()),
            Change::Affirm(nothing),
            Change::Unlock(nothing),
            Change::Enrol(vec![7; 32]),
            Change::SigningKey(vec![7; 32]),
            Change::Assign(message::AssignRights::default()),
        ];
        for change in changes {
            let required = change_from(Some(change.clone())).expect("reads").function();
            let call = of_change(&message::ChangeUserRequest { change: Some(change), ..Default::default() });
            assert_eq!(function(call), Some(required), "{}", call.name);
        }
        for step in AgreementStep::ALL {
            assert_eq!(function(of_agreement_step(step.code())), Some(step.function()), "{step}");
        }
        assert_eq!(function(of_memorandum_step("accept")), Some(Function::MemorandumAccept));
        assert_eq!(function(of_memorandum_step("end")), Some(Function::AgreementDraft));
    }
}
