//! An agency outside the department. The workload creates the agency, its agreement, a memorandum that opens records to
//! one of its users, and that user's account, with all required approvals. During the faults it then ends and renews
//! the agreement and the memorandum, with different terms each time.

use std::sync::atomic::Ordering;
use std::time::Duration;

use client::{Client, ClientError, ErrorKind, v1};
use model::access::function::Function;
use v1::change_user_request::Change;
use v1::grant::What;
use v1::memorandum_terms::Subject;
use v1::standing_fact::Fact;

use super::{Actor, CALL_DEADLINE, ClientEnv, client_of};
use crate::people;

const AGREEMENT: &str = "moa-1";
const SECOND_PERSON: &str = "second-person";
/// The validity period of agreements. It outlasts any run, so they end only when ended explicitly.
const FROM: &str = "2026-01-01";
const TO: &str = "2100-01-01";
/// The pause before retrying a change whose outcome is unknown.
const RETRY_PAUSE: Duration = Duration::from_millis(200);
/// Longest pause between two changes.
const PAUSE_MS: u64 = 3_000;

/// The clients of all users involved, and the current state.
struct Liaison {
    actor: Actor,
    /// National control officers.
    first: Client,
    second: Client,
    /// The control officer of the outside user's and the custodian's accounts.
    keeper: Client,
    chief: Client,
    author: Client,
    approver: Client,
    custodian: Client,
    /// The version of the agreement.
    agreement: u64,
    /// The number of memoranda drafted so far, and the latest one with its version while it is in force.
    drafted: u64,
    memorandum: Option<(String, u64)>,
}

/// Retries a change until its outcome is known. The request id makes it take effect only once.
macro_rules! settled {
    ($of:ident . $who:ident . $call:ident ( $message:expr )) => {{
        let mut message = $message;
        message.request_id = $of.$who.new_request_id().to_string();
        loop {
            let number = $of.actor.begin_operation(stringify!($call).replace('_', " "));
            let result = $of.$who.$call(message.clone()).await;
            match $of.actor.end_operation(number, result) {
                Err(error) if is_worth_retrying(&error) && !$of.actor.shared.is_closing() => {
                    tokio::time::sleep(RETRY_PAUSE).await
                }
                result => break result,
            }
        }
    }};
}

fn is_worth_retrying(error: &ClientError) -> bool {
    error.outcome_unknown || matches!(error.kind, ErrorKind::Unavailable | ErrorKind::Internal)
}

/// Ends and renews agreement and memorandum until the clients stop, using the clients of the supervisor, the author and
/// the approver.
pub(super) async fn work(actor: Actor, env: ClientEnv, [chief, author, approver]: [Client; 3]) {
    let world = actor.shared.world.clone();
    let client = |user: &str| client_of(&world, user, &env, CALL_DEADLINE);
    let (Some(second), Some(keeper), Some(custodian)) =
        (client(people::CONTROL[1]), client(people::LIAISON), client(people::CUSTODIAN))
    else {
        actor.shared.trace.mark("a client without a configuration");
        return;
    };
    let mut liaison = Liaison {
        first: actor.client.clone(),
        actor,
        second,
        keeper,
        chief,
        author,
        approver,
        custodian,
        agreement: 0,
        drafted: 0,
        memorandum: None,
    };
    if let Err(error) = liaison.begin().await {
        liaison.actor.shared.trace.mark(&format!("no agency outside the department: {}", error.code));
        return;
    }
    liaison.actor.shared.joined.store(true, Ordering::Relaxed);
    liaison.actor.shared.trace.mark("an agency outside the department");
    while liaison.actor.next().await {
        let pause = liaison.actor.rng.between(0, PAUSE_MS);
        tokio::time::sleep(Duration::from_millis(pause)).await;
        // A refused change is tried again in a later round.
        drop(if liaison.actor.rng.percent(50) { liaison.renew_agreement().await } else { liaison.reopen().await });
    }
}

fn change(user: &str, expected_version: u64, change: Change) -> v1::ChangeUserRequest {
    v1::ChangeUserRequest { user: user.to_string(), expected_version, change: Some(change), ..Default::default() }
}

fn texts(functions: &[Function]) -> Vec<String> {
    functions.iter().map(ToString::to_string).collect()
}

impl Liaison {
    async fn begin(&mut self) -> Result<(), ClientError> {
        for (id, external) in [(people::OUTSIDE, true), (people::CUSTODY, false)] {
            let (id, name) = (id.to_string(), format!("Simulated {id}"));
            let agency = v1::Agency { id, name, external, accepts_level_one: true, active: true, ..Default::default() };
            settled!(self.author.put_agency(v1::PutAgencyRequest { agency: Some(agency), ..Default::default() }))?;
        }
        let right = |function: Function, agency: &str| v1::AssignRight {
            function: function.to_string(),
            agency: agency.to_string(),
            dataset: "tecs".to_string(),
        };
        let mut rights: Vec<_> = people::OUTSIDER_FUNCTIONS.map(|function| right(function, people::OUTSIDE)).into();
        rights.push(right(Function::MemorandumAccept, people::CUSTODY));
        let rights = || Change::Assign(v1::AssignRights { rights: rights.clone() });
        // One officer proposes the change, and another confirms it by sending the same one.
        let proposed = settled!(self.first.change_user(change(people::LIAISON, 1, rights())))?;
        settled!(self.second.change_user(change(people::LIAISON, proposed.version, rights())))?;
        // Without an agreement in force, none of the agency's accounts is eligible.
        self.agree(&people::OUTSIDER_FUNCTIONS, "1").await?;
        let role = What::Role("outsider".to_string());
        self.account(people::OUTSIDER, role).await?;
        let accepts = What::Function(Function::MemorandumAccept.to_string());
        let version = self.account(people::CUSTODIAN, accepts).await?;
        let key = people::signing_key(people::CUSTODIAN).map(|key| key.verifier().bytes().to_vec()).unwrap_or_default();
        let register = || change(people::CUSTODIAN, version, Change::SigningKey(key.clone()));
        match settled!(self.keeper.change_user(register())) {
            Err(error) if error.code == SECOND_PERSON => settled!(self.first.change_user(register())),
            result => result,
        }?;
        self.open().await
    }

    /// Requests an account, makes it eligible, approves it and grants its functions. Returns its version.
    async fn account(&mut self, user: &str, what: What) -> Result<u64, ClientError> {
        let request = v1::RequestUserRequest {
            user: user.to_string(),
            agency: people::agency_of(user).to_string(),
            category: "general".to_string(),
            control_officer: people::LIAISON.to_string(),
            stations: vec![people::STATION.to_string()],
            datasets: vec!["tecs".to_string()],
            certificates: people::certificate_name(user).into_iter().collect(),
            personal: Some(v1::Personal { name: format!("Simulated {user}"), ..Default::default() }),
            ..Default::default()
        };
        let mut version = settled!(self.chief.request_user(request))?.version;
        let day = people::day_before();
        let background = v1::Background { kind: "bi".to_string(), completed: day.clone(), adjudicated: true };
        let nationality = v1::Nationality { national: true, foreign_service_national: false };
        for fact in [Fact::Background(background), Fact::Course(day), Fact::Nationality(nationality)] {
            let fact = Change::Standing(v1::StandingFact { fact: Some(fact) });
            version = settled!(self.author.change_user(change(user, version, fact)))?.version;
        }
        let approve = Change::Approve(v1::Nothing {});
        version = settled!(self.approver.change_user(change(user, version, approve)))?.version;
        let grant = Change::Grant(v1::Grant { what: Some(what) });
        match settled!(self.keeper.change_user(change(user, version, grant))) {
            Err(error) if error.code == SECOND_PERSON => self.approve_grant(user).await.map(|()| version + 1),
            result => result.map(|changed| changed.version),
        }
    }

    /// Approves a pending grant. Granting a function to a user who approves things needs a second person, so the server
    /// turned the grant into a proposal.
    async fn approve_grant(&mut self, user: &str) -> Result<(), ClientError> {
        let open = loop {
            let number = self.actor.begin_operation("list proposals".into());
            let result = self.second.list_proposals(v1::ListProposalsRequest::default()).await;
            match self.actor.end_operation(number, result) {
                Err(error) if is_worth_retrying(&error) && !self.actor.shared.is_closing() => {
                    tokio::time::sleep(RETRY_PAUSE).await
                }
                result => break result?.proposals,
            }
        };
        let grant = open.into_iter().find(|it| it.kind == "grant" && it.subjects == [user]).unwrap_or_default();
        let approval = v1::ApproveProposalRequest { request_id: String::new(), id: grant.id, text: grant.text };
        settled!(self.second.approve_proposal(approval))?;
        self.actor.shared.trace.mark("a grant is approved");
        Ok(())
    }

    /// Puts an agreement in force, which takes three people.
    async fn agree(&mut self, functions: &[Function], level: &str) -> Result<(), ClientError> {
        let terms = v1::AgreementTerms {
            kind: "moa".to_string(),
            functions: texts(functions),
            datasets: vec!["tecs".to_string()],
            levels: vec![level.to_string()],
            authority: "28 U.S.C. 533".to_string(),
            effective: FROM.to_string(),
            expires: TO.to_string(),
            ..Default::default()
        };
        let draft = v1::DraftAgreementRequest {
            agency: people::OUTSIDE.to_string(),
            agreement: AGREEMENT.to_string(),
            terms: Some(terms),
            expected_version: self.agreement,
            ..Default::default()
        };
        self.agreement = settled!(self.author.draft_agreement(draft))?.version;
        self.agreement = settled!(self.approver.advance_agreement(self.step("review")))?.version;
        self.agreement = settled!(self.chief.advance_agreement(self.step("approve")))?.version;
        self.actor.shared.trace.mark("agreement in force");
        Ok(())
    }

    fn step(&self, step: &str) -> v1::AdvanceAgreementRequest {
        v1::AdvanceAgreementRequest {
            agency: people::OUTSIDE.to_string(),
            agreement: AGREEMENT.to_string(),
            step: step.to_string(),
            expected_version: self.agreement,
            ..Default::default()
        }
    }

    /// Ends the agreement, and after a while puts another in force that omits some functions.
    async fn renew_agreement(&mut self) -> Result<(), ClientError> {
        let ended = settled!(self.chief.advance_agreement(self.step("end")));
        // It is already ended if the last renewal failed.
        if let Ok(ended) = ended {
            self.agreement = ended.version;
            self.actor.shared.trace.mark("agreement ended");
        }
        let pause = self.actor.rng.between(0, PAUSE_MS);
        tokio::time::sleep(Duration::from_millis(pause)).await;
        let mut functions = people::OUTSIDER_FUNCTIONS.to_vec();
        functions.retain(|_| self.actor.rng.percent(80));
        let level = if self.actor.rng.percent(80) { "1" } else { "3" };
        self.agree(&functions, level).await
    }

    /// Puts a memorandum in force that gives the outside user access to a class of records, or to the level 4 records
    /// that name that user, for one function or for all.
    async fn open(&mut self) -> Result<(), ClientError> {
        let subject = match self.actor.rng.percent(70) {
            true => Subject::Class(people::SHARED_CLASS.to_string()),
            false => Subject::LevelFour(v1::Nothing {}),
        };
        let verbs = if self.actor.rng.percent(50) {
            texts(&[Function::RecordView])
        } else {
            texts(&people::OUTSIDER_FUNCTIONS)
        };
        let terms = v1::MemorandumTerms {
            owner: people::AGENCY.to_string(),
            subject: Some(subject),
            to_users: vec![people::OUTSIDER.to_string()],
            verbs,
            from: FROM.to_string(),
            to: TO.to_string(),
            ..Default::default()
        };
        self.drafted += 1;
        let memorandum = format!("m-{}", self.drafted);
        let draft =
            v1::DraftMemorandumRequest { memorandum: memorandum.clone(), terms: Some(terms), ..Default::default() };
        let expected_version = settled!(self.author.draft_memorandum(draft))?.version;
        let accept = v1::AdvanceMemorandumRequest {
            memorandum: memorandum.clone(),
            step: "accept".to_string(),
            expected_version,
            ..Default::default()
        };
        let accepted = settled!(self.custodian.advance_memorandum(accept))?;
        self.memorandum = Some((memorandum, accepted.version));
        self.actor.shared.trace.mark("memorandum in force");
        Ok(())
    }

    /// Ends the memorandum if one is in force, and creates another after a while.
    async fn reopen(&mut self) -> Result<(), ClientError> {
        if let Some((memorandum, expected_version)) = self.memorandum.take() {
            let step = "end".to_string();
            let end = v1::AdvanceMemorandumRequest { memorandum, step, expected_version, ..Default::default() };
            settled!(self.author.advance_memorandum(end))?;
            self.actor.shared.trace.mark("memorandum ended");
        }
        let pause = self.actor.rng.between(0, PAUSE_MS);
        tokio::time::sleep(Duration::from_millis(pause)).await;
        self.open().await
    }
}
