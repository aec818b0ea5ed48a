//! Request signing. A change that grants privileges carries the caller's signature over a statement of that change.
//! Replicas rebuild the statement from the command, so messages are parsed here exactly as nodes parse them.

use model::access::budget::Budgets;
use model::audit::note::SignerKey;
use model::base::error::Invalid;
use model::base::ids::{AgencyId, ClusterId, PortId, RequestId, Token, UserId};
use model::base::time::UnixMillis;
use model::command::signed::{Act, Signature, Statement};
use model::crypto::certificate::CertificateName;
use proto::convert::disclosure::{basis_from, id};
use proto::convert::governance::Governing;
use proto::convert::people::{
    account_from, agency, agency_from, agreement, agreement_step, agreement_terms_from, change_from, functions,
    memorandum, memorandum_step, memorandum_terms_from, role, text_digest, user,
};
use proto::convert::retention::{handover_order, key_order, purge_order, term_order};
use proto::v1;
use sha2::{Digest, Sha256};

use crate::Client;
use crate::call::Plan;

/// A change that is sent by `calls!`.
pub(crate) trait Signable {
    /// What the caller must sign, if anything.
    fn act(&self) -> Result<Option<Act>, Invalid>;
}

impl Client {
    /// The plan for a change, with the caller's signature if the change needs one and a key is configured.
    pub(crate) fn signed(&self, request: RequestId, message: &impl Signable) -> Plan {
        // An invalid message is sent unsigned, so that the node can report what is wrong with it.
        let signature = self.shared.config.signing_key.as_ref().and_then(|key| {
            let cluster = key.name().parse::<CertificateName>().ok()?.cluster;
            self.sign(key, Some(cluster), request, &message.act().ok()??).ok()
        });
        Plan { signature, ..self.write(request) }
    }

    /// Signs the act of a request.
    pub(crate) fn sign(
        &self,
        key: &SignerKey,
        cluster: Option<ClusterId>,
        request: RequestId,
        act: &Act,
    ) -> Result<Signature, Invalid> {
        let config = &self.shared.config;
        let (user, agency) = (UserId::new(&config.user)?, AgencyId::new(&config.agency)?);
        let statement = Statement { cluster, request, user: &user, agency: &agency, act };
        Ok(Signature::new(key, &statement, self.shared.clock.local()))
    }
}

macro_rules! signable {
    ($($message:ident($it:ident) => $act:expr;)+) => {
        $(impl Signable for v1::$message {
            fn act(&self) -> Result<Option<Act>, Invalid> {
                let $it = self;
                Ok($act)
            }
        })+

        /// What the caller of a request must sign, given the name of its message type and its encoding.
        pub fn act_of(message: &str, encoded: &[u8]) -> Result<Option<Act>, Invalid> {
            let undecodable = |error: prost::DecodeError| Invalid::new("request", error.to_string());
            match message {
                $(stringify!($message) => <v1::$message as prost::Message>::decode(encoded).map_err(undecodable)?.act(),)+
                _ => Ok(None),
            }
        }
    };
}

signable! {
    CreateCaseRequest(_it) => None;
    ChangeCaseRequest(_it) => None;
    ChangePartyRequest(_it) => None;
    DecideHitRequest(_it) => None;
    EscalateHitRequest(_it) => None;
    OverrideMatchRequest(_it) => None;
    RequestUserRequest(it) => Some(Act::request_user(&account_from(it, Token([0; 16]))?));
    ChangeUserRequest(it) => {
        Act::change_user(&user("user", &it.user)?, &change_from(it.change.clone())?, it.expected_version)
    };
    SetPersonalRequest(_it) => None;
    AskPartnersRequest(_it) => None;
    AnswerFaceTaskRequest(_it) => None;
    ConfirmHitRequest(_it) => None;
    AskPersonnelRequest(_it) => None;
    AnswerPartnerTaskRequest(_it) => None;
    PutRegisterRequest(it) => Act::govern(&it.change()?);
    WithdrawRegisterRequest(it) => Act::govern(&it.change()?);
    LoadAgenciesRequest(it) => Act::govern(&it.change()?);
    RecordPersonnelRequest(it) => Act::govern(&it.change()?);
    AcknowledgeNoticeRequest(it) => Act::govern(&it.change()?);
    TakeTestRequest(it) => Act::govern(&it.change()?);
    AuthoriseIslandRequest(it) => match it.until.as_str() {
        "" => None,
        until => Some(Act::authorise_island(&PortId::new(&it.port)?, UnixMillis::read("until", until)?)),
    };
    PutAgencyRequest(it) => Some(Act::put_agency(&agency_from(it.agency.clone())?, it.expected_version));
    PutRoleRequest(it) => {
        Some(Act::put_role(&role("role", &it.role)?, &functions("functions", &it.functions)?, it.expected_version))
    };
    DraftAgreementRequest(it) => {
        let (agency_id, name) = (agency("agency", &it.agency)?, agreement("agreement", &it.agreement)?);
        Some(Act::draft_agreement((&agency_id, &name), &agreement_terms_from(it.terms.clone())?, it.expected_version))
    };
    AdvanceAgreementRequest(it) => {
        let (agency_id, name) = (agency("agency", &it.agency)?, agreement("agreement", &it.agreement)?);
        Act::advance_agreement((&agency_id, &name), agreement_step(&it.step)?, it.expected_version)
    };
    DraftMemorandumRequest(it) => {
        let name = memorandum("memorandum", &it.memorandum)?;
        Some(Act::draft_memorandum(&name, &memorandum_terms_from(it.terms.clone())?))
    };
    AdvanceMemorandumRequest(it) => {
        let name = memorandum("memorandum", &it.memorandum)?;
        Act::advance_memorandum(&name, memorandum_step(&it.step)?, it.expected_version)
    };
    ProposeAccessPoliciesRequest(it) => {
        let version = it.expected_version.saturating_add(1);
        Some(Act::propose_policies(version, &Sha256::digest(it.text.as_bytes()).into()))
    };
    ApproveAccessPoliciesRequest(it) => Some(Act::approve_policies(it.version, &text_digest(&it.text_sha256)));
    PutBudgetsRequest(it) => {
        let budgets: Budgets =
            serde_json::from_str(&it.budgets).map_err(|error| Invalid::new("budgets", error.to_string()))?;
        Some(Act::put_budgets(&budgets, it.expected_version))
    };
    ProposePasskeyRequirementRequest(it) => Act::propose(&model::access::proposal::Bundle::Passkeys(it.required));
    RemovePasskeyRequest(_it) => None;
    IssueApiKeyRequest(it) => Some(Act::issue_api_key(&proto::convert::api_keys::terms_from(it)?));
    PutInterfaceRequest(it) => {
        Some(Act::put_interface(&proto::convert::interfaces::declaration_put(it)?, it.expected_version))
    };
    ProposeRequest(it) => Act::propose(&proto::convert::proposals::bundle_from(it)?);
    ProposeReplacementRequest(it) => Act::propose(&proto::convert::proposals::replacement_from(it)?.0);
    ApproveProposalRequest(it) => {
        let (proposal, text) = proto::convert::proposals::approval_from(it)?;
        Some(Act::approve_proposal(proposal, &text))
    };
    RejectProposalRequest(_it) => None;
    WithdrawProposalRequest(_it) => None;
    DisableInterfaceRequest(_it) => None;
    RevokeApiKeyRequest(_it) => None;
    SetTermRequest(it) => Act::retention(&term_order(it)?);
    StartPurgeRequest(it) => Act::retention(&purge_order(it)?);
    DestroyKeyRequest(it) => Act::retention(&key_order(it));
    DeleteHandoverRequest(it) => if it.withdraw { None } else { Act::retention(&handover_order(it)?) };
    StopPurgeRequest(_it) => None;
    ChangeLegalHoldRequest(_it) => None;
    PutJobPartRequest(_it) => None;
    DeleteJobRequest(_it) => None;
    ClearMatchRequest(_it) => None;
    WithdrawClearedMatchRequest(_it) => None;
    CreateSubscriptionRequest(_it) => None;
    AddSubscriptionRowsRequest(_it) => None;
    ExtendSubscriptionRequest(_it) => None;
    CancelSubscriptionRequest(_it) => None;
    AcknowledgeSubscriptionRequest(_it) => None;
    CreateSubjectRequest(_it) => None;
    UpdateSubjectRequest(_it) => None;
    RemoveSubjectRequest(_it) => None;
    NoteDiscrepancyRequest(_it) => None;
    SettleDiscrepancyRequest(_it) => None;
    AttachImageRequest(_it) => None;
    DetachImageRequest(_it) => None;
    DecideBoardingRequest(_it) => None;
    CorrectCrossingRequest(_it) => None;
    AddBiometricRequest(_it) => None;
    RemoveBiometricRequest(_it) => None;
    RecordDisclosureRequest(_it) => None;
    RequestDisclosureRequest(_it) => None;
    DecideDisclosureRequest(it) => {
        let basis = it.basis.clone().map(basis_from).transpose()?;
        Some(Act::decide_disclosure(id("case", &it.case)?, basis.as_ref()))
    };
    SetDisclosureScopeRequest(it) => Some(Act::set_accounting(it.everybody, it.expected_version));
}
