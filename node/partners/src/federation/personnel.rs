//! Verifies an account holder's background investigation with the personnel security system, and files the result
//! (F17).

use model::access::governance::{Fact, Verification};
use model::access::interface::QueryService;
use model::access::people::profile::{Background, Profile};
use model::access::principal::BackgroundKind;
use model::base::error::{Invalid, Refusal, RefusalCode};
use model::base::ids::GroupId;
use model::base::time::UnixMillis;
use model::command::Command;
use model::command::governance::{Change, Govern};
use node_core::gate::Admitted;
use node_core::runtime::error::ApiError;
use node_core::services::partners::consult::{OutgoingQuery, no_query, term, wrong_state};
use node_core::services::partners::status::PartnerStatus;
use node_core::services::partners::stored::Query;
use node_core::services::requests::request_id;
use node_core::services::writing::change_answer;
use node_core::services::writing::handlers::Reply;
use prost::Message;
use proto::convert::governance_to::summary;
use proto::convert::people::user;
use proto::v1 as message;

use crate::federation::{ASK_PERSONNEL, FederationService, VERIFY};

/// How long a personnel query and its answer are kept. After that, the answer cannot be filed.
const KEPT_MS: u64 = 10 * 60 * 1_000;

pub fn investigation_from(found: &message::Background, now: UnixMillis) -> Result<Background, Invalid> {
    let kind = BackgroundKind::from_code(&found.kind);
    let kind = kind.ok_or_else(|| Invalid::new("investigation.kind", "must be anaci or bi".into()))?;
    let completed = UnixMillis::read("investigation.completed", &found.completed)?;
    if completed > now {
        return Err(Invalid::new("investigation.completed", "is in the future".into()));
    }
    Ok(Background { kind, completed, adjudicated: found.adjudicated })
}

impl FederationService {
    /// The account to verify, if the caller may record an investigation for it. This is checked before any personal
    /// data is sent.
    async fn account_to_verify(&self, admitted: &Admitted, name: &str) -> Result<Profile, ApiError> {
        let (user, caller) = (user("user", name)?, &admitted.caller);
        let (agency, account) =
            self.shards.directory(admitted, |state| Ok((state.agency(&caller.agency)?, state.profile(&user)?))).await?;
        if user == caller.user || !agency.is_some_and(|agency| agency.operator) {
            let text = "investigations are verified by another person of the operating agency";
            return Err(Refusal::new(RefusalCode::NotEntitled, text).into());
        }
        account.filter(|account| !account.is_closed()).ok_or(ApiError::NoRecord)
    }

    pub(super) async fn ask_personnel_system(
        &self,
        admitted: &Admitted,
        request: message::AskPersonnelRequest,
    ) -> Reply<message::ChangeResponse> {
        let call_id = request_id(&request.request_id)?;
        if admitted.is_system() {
            return Err(ApiError::NotAPerson);
        }
        let mut partners = self.current_partners(admitted).await?;
        partners.retain(|it| it.service == QueryService::Personnel);
        if partners.len() != 1 {
            let count = partners.len();
            return Err(wrong_state(&format!(
                "this needs one enabled personnel security interface; there are {count}"
            )));
        }
        let account = self.account_to_verify(admitted, &request.user).await?;
        let personal = self.records.decrypt_personal(&account)?;
        let subject = message::PartnerSubject {
            name: personal.name,
            birth_date: personal.birth_date.map(|date| date.to_string()).unwrap_or_default(),
            employee: personal.federal_id.or(personal.badge).unwrap_or_default(),
            ..Default::default()
        };
        let query = Query {
            subjects: vec![subject],
            account: account.user.to_string(),
            account_version: account.version,
            expires_ms: admitted.at.after(KEPT_MS).0,
            ..Query::default()
        };
        // The gateway's lease may be in any group.
        self.store.catch_up(None, admitted.left()?).await?;
        let request_bytes = request.encode_to_vec();
        Box::pin(self.queue_query(
            admitted,
            ASK_PERSONNEL.kind,
            call_id,
            &request_bytes,
            OutgoingQuery::new(query, &partners),
        ))
        .await
    }

    pub(super) async fn file_verification(
        &self,
        admitted: &Admitted,
        request: message::RecordVerificationRequest,
    ) -> Reply<message::ChangeResponse> {
        let (call_id, answers) = (request_id(&request.request_id)?, self.own_answers(admitted, &request.id).await?);
        let query = &answers.query;
        let system = query.recipients.first().filter(|_| !query.account.is_empty()).ok_or_else(no_query)?;
        let answer = answers.of(system, admitted.at)?;
        if PartnerStatus::of(&answer.status) != PartnerStatus::Checked {
            let text = format!("not verified with {}: {}; {}", system.partner, answer.status, answer.detail);
            return Err(wrong_state(text.trim_end_matches("; ")));
        }
        let account = self.account_to_verify(admitted, &query.account).await?;
        let found = answer.investigation.map(|it| investigation_from(&it, admitted.at)).transpose()?;
        let verification = Verification::new(system.partner.clone(), found, account.standing.background.as_ref());
        let (agrees, fact) = (verification.agrees, Fact::Verification(verification));
        let warning = (!agrees).then(|| message::Warning { field: "investigation".into(), text: summary(&fact) });
        let mut audited = admitted.clone();
        audited.terms.extend([term("user", &account.user), term("verification", summary(&fact))]);
        // Expect the account's version at the time of the query, so that an answer is filed only once, and only if the
        // account is unchanged.
        let change = Change::Record((account.user, fact, query.account_version));
        let command =
            Command::Govern(Govern { change, event: self.writer.change_event(&audited, VERIFY.kind, call_id)? });
        let outcome = Box::pin(self.writer.propose(GroupId::Directory, &audited, call_id, command)).await?;
        change_answer(outcome, Vec::from_iter(warning))
    }
}
