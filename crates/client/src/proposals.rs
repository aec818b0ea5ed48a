//! Calls about proposals: bundles of changes that one person proposes and others approve.

use crate::macros::calls;

calls! { proposals:
    reads {
        /// A proposal that concerns the caller.
        get_proposal = GET(GetProposalRequest) -> GetProposalResponse;
        /// A page of the proposals that concern the caller.
        list_proposals = LIST(ListProposalsRequest) -> ListProposalsResponse;
        /// The state of the caller's own invitation.
        check_invitation = CHECK_INVITATION(CheckInvitationRequest) -> CheckInvitationResponse;
    }
    writes {
        /// Proposes a bundle. The response's `id` names the proposal.
        propose = PROPOSE(ProposeRequest);
        /// Proposes to replace an administrator.
        propose_replacement = PROPOSE_REPLACEMENT(ProposeReplacementRequest);
        /// Signs a proposal's text. The response's `change` is `approved` if the bundle took effect.
        approve_proposal = APPROVE(ApproveProposalRequest);
        /// Rejects another person's proposal.
        reject_proposal = REJECT(RejectProposalRequest);
        /// Withdraws the caller's own proposal.
        withdraw_proposal = WITHDRAW(WithdrawProposalRequest);
    }
}
