//! Calls about people and powers.

use proto::v1;

use crate::lookouts::settle;
use crate::{Client, ClientError};

/// Calls of one service: reads, and writes whose empty request id is filled in.
macro_rules! calls {
    ($service:ident:
        reads { $($(#[$read_meta:meta])* $read:ident = $read_call:ident($asks:ident) -> $answer:ident;)* }
        writes { $($(#[$write_meta:meta])* $write:ident = $write_call:ident($wants:ident);)* }
    ) => {
        impl Client {
            $($(#[$read_meta])*
            pub async fn $read(&self, message: v1::$asks) -> Result<v1::$answer, ClientError> {
                self.unary(self.read(), message, proto::rpc::$service::$read_call).await
            })*

            $($(#[$write_meta])*
            pub async fn $write(&self, mut message: v1::$wants) -> Result<v1::ChangeResponse, ClientError> {
                let id = settle(self, &mut message.request_id)?;
                let plan = self.signed(id, &message);
                self.unary(plan, message, proto::rpc::$service::$write_call).await
            })*
        }
    };
}

pub(crate) use calls;

calls! { users:
    reads {
        /// An account with the personal data of its holder.
        get_user = GET(GetUserRequest) -> UserRecord;
        /// A page of the accounts that the caller sees.
        list_users = LIST(ListUsersRequest) -> ListUsersResponse;
    }
    writes {
        /// Asks for an account.
        request_user = REQUEST(RequestUserRequest);
        /// Changes an account.
        change_user = CHANGE(ChangeUserRequest);
        /// Records anew who stands behind an account, and who is near him.
        set_personal = SET_PERSONAL(SetPersonalRequest);
    }
}

calls! { readiness:
    reads {
        /// Whether an account can do its job.
        check_readiness = CHECK(CheckReadinessRequest) -> ReadinessResponse;
    }
    writes {}
}

calls! { resets:
    reads {
        /// The recent changes of the caller's password and signing key.
        list_resets = LIST(ListResetsRequest) -> ListResetsResponse;
        /// Who last issued an enrolment secret for an account.
        last_reset = GET_LAST(GetLastResetRequest) -> LastResetResponse;
    }
    writes {}
}

calls! { agencies:
    reads {
        /// An agency.
        get_agency = GET(GetAgencyRequest) -> AgencyRecord;
        /// A page of the agencies.
        list_agencies = LIST(ListAgenciesRequest) -> ListAgenciesResponse;
    }
    writes {
        /// Makes an agency, or changes it as a whole.
        put_agency = PUT(PutAgencyRequest);
    }
}

calls! { roles:
    reads {
        /// The newest version of a role, or an earlier one.
        get_role = GET(GetRoleRequest) -> RoleRecord;
        /// A page of the roles.
        list_roles = LIST(ListRolesRequest) -> ListRolesResponse;
    }
    writes {
        /// Makes a role, or changes it as a whole.
        put_role = PUT(PutRoleRequest);
    }
}

calls! { agreements:
    reads {
        /// An agreement.
        get_agreement = GET(GetAgreementRequest) -> AgreementRecord;
        /// All agreements of an agency.
        list_agreements = LIST(ListAgreementsRequest) -> ListAgreementsResponse;
    }
    writes {
        /// A new agreement, or other terms of one.
        draft_agreement = DRAFT(DraftAgreementRequest);
        /// The next step of an agreement.
        advance_agreement = ADVANCE(AdvanceAgreementRequest);
    }
}

calls! { memoranda:
    reads {
        /// A memorandum.
        get_memorandum = GET(GetMemorandumRequest) -> MemorandumRecord;
        /// A page of the memoranda that the caller sees.
        list_memoranda = LIST(ListMemorandaRequest) -> ListMemorandaResponse;
    }
    writes {
        /// A new memorandum.
        draft_memorandum = DRAFT(DraftMemorandumRequest);
        /// The next step of a memorandum.
        advance_memorandum = ADVANCE(AdvanceMemorandumRequest);
    }
}

calls! { access_policies:
    reads {
        /// The access policies in force, or of a version, and those that are proposed.
        access_policies = GET(GetAccessPoliciesRequest) -> AccessPoliciesResponse;
        /// The budgets of distinct records.
        budgets = GET_BUDGETS(GetBudgetsRequest) -> BudgetsRecord;
    }
    writes {
        /// Proposes access policies.
        propose_access_policies = PROPOSE(ProposeAccessPoliciesRequest);
        /// Puts proposed access policies in force.
        approve_access_policies = APPROVE(ApproveAccessPoliciesRequest);
        /// Puts the budgets of distinct records, as a whole.
        put_budgets = PUT_BUDGETS(PutBudgetsRequest);
    }
}

calls! { disclosures:
    reads {
        /// A page of the accounting of disclosures.
        list_disclosures = LIST(ListDisclosuresRequest) -> ListDisclosuresResponse;
        /// A case of disclosure.
        disclosure_case = GET_CASE(GetDisclosureCaseRequest) -> DisclosureCaseRecord;
        /// A page of the cases.
        disclosure_cases = LIST_CASES(ListDisclosureCasesRequest) -> ListDisclosureCasesResponse;
        /// For whom the accounting is kept.
        disclosure_scope = GET_SCOPE(GetDisclosureScopeRequest) -> DisclosureScopeRecord;
    }
    writes {
        /// Enters a disclosure that took place by word or letter.
        record_disclosure = RECORD(RecordDisclosureRequest);
        /// Asks for a case.
        request_disclosure = REQUEST(RequestDisclosureRequest);
        /// Approves or refuses a case.
        decide_disclosure = DECIDE(DecideDisclosureRequest);
        /// Sets for whom the accounting is kept.
        set_disclosure_scope = SET_SCOPE(SetDisclosureScopeRequest);
    }
}

impl Client {
    /// Discloses the record of an approved case: once. The same request is answered again.
    pub async fn disclose(&self, mut message: v1::UseDisclosureRequest) -> Result<v1::DisclosedRecord, ClientError> {
        let id = settle(self, &mut message.request_id)?;
        self.unary(self.write(id), message, proto::rpc::disclosures::DISCLOSE).await
    }
}
