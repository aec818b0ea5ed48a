//! Disclosures of records to other agencies: those recorded by hand, and those made under an approved case (R28). Also
//! the setting that says whose records need an accounting of disclosures. `ledger.rs` reads the accounting.

pub(crate) mod ledger;

use std::sync::Arc;

use access::{Act, Object};
use model::access::admit::Hidden;
use model::access::function::Function;
use model::audit::disclosure::case::CaseDecision;
use model::audit::disclosure::rule::nature;
use model::audit::disclosure::{Basis, CaseText, DisclosedRecord, Disclosure, DisclosureCase, Origin};
use model::audit::event::{EventDraft, EventKind, EventPayload, ResultRef, Term};
use model::base::codec;
use model::base::ids::{GroupId, RecordId, RequestId};
use model::command::disclosure::decide_case::DecideDisclosure;
use model::command::disclosure::record::RecordDisclosure;
use model::command::disclosure::request_case::RequestDisclosure;
use model::command::disclosure::scope::SetAccounting;
use model::command::disclosure::use_case::UseDisclosure;
use model::command::{Command, Outcome};
use model::keys::seal::Scope;
use model::records::record::{RecordKind, StoredRecord};
use node_core::audit::{Pipeline, Released};
use node_core::gate::{Admitted, Gate};
use node_core::records::{DATASET, Records, crypto_error};
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::audit_events::visibility::AuditRedactor;
use node_core::services::reading::{RecordReader, audit_reference, require_visible};
use node_core::services::requests::terms::disclosure::{basis, yes};
use node_core::services::requests::terms::number;
use node_core::services::requests::{Call, Requests, page_size, request_id};
use node_core::services::shards::Shards;
use node_core::services::writing::RecordWriter;
use prost::Message;
use proto::convert::disclosure::{basis_from, case_text_from, case_to, disclosure_from, id, told_to};
use proto::v1 as message;
use raft::groups::Groups;

use crate::people::{PeopleReader, page_after};

fn reference_to(case: &DisclosureCase) -> ResultRef {
    audit_reference(case.id, case.version)
}

/// Serves disclosures and their accounting.
#[derive(Clone)]
pub struct DisclosureService {
    pub(crate) gate: Arc<Gate>,
    pub(crate) groups: Groups,
    pub(crate) pipeline: Pipeline,
    pub(crate) records: Records,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) reader: Arc<RecordReader>,
    pub(crate) writer: Arc<RecordWriter>,
    pub(crate) redactor: Arc<AuditRedactor>,
    pub(crate) people: Arc<PeopleReader>,
}

rpcs! { disclosures_server::Disclosures for DisclosureService, |service, admitted, call, it| {
    list as DISCLOSURE_LIST: Call::new("disclosure_list", EventKind::DisclosureView, Function::DisclosureRead),
        audit [
            "of_record" = it.record.clone(),
            "to_agency" = it.agency.clone(),
            "component" = it.component.clone(),
            "since" = it.since.clone(),
            "until" = it.until.clone(),
            "for_subject" = yes(it.for_subject),
            "from" = it.from.map(|from| from.to_string()).unwrap_or_default(),
            "limit" = number(it.limit),
        ]
        => service.list_disclosures(admitted, it).await;
    record as DISCLOSURE_RECORD: Call::new("disclosure_record", EventKind::DisclosureRecord, Function::DisclosureCase),
        audit [
            "record" = it.record.clone(),
            "inquiry" = it.inquiry.clone(),
            "basis" = basis(&it.basis),
            "disclosed_at" = it.disclosed_at.clone(),
        ]
        => service.record_disclosure(admitted, it).await;
    request as DISCLOSURE_REQUEST:
        Call::new("disclosure_request", EventKind::DisclosureRequest, Function::DisclosureCase),
        audit ["record" = it.record.clone(), "inquiry" = it.inquiry.clone()]
        => service.request_case(admitted, it).await;
    decide as DISCLOSURE_DECIDE:
        Call::new("disclosure_decide", EventKind::DisclosureDecide, Function::DisclosureApprove),
        audit [
            "case" = it.case.clone(),
            "decision" = if it.basis.is_some() { "approve" } else { "refuse" }.to_string(),
            "basis" = basis(&it.basis),
        ]
        => service.decide_case(admitted, it).await;
    disclose as DISCLOSURE_USE: Call::new("disclosure_use", EventKind::DisclosureUse, Function::Export),
        audit ["case" = it.case.clone()]
        => service.use_case(admitted, it).await;
    get_case as DISCLOSURE_CASE_GET:
        Call::new("disclosure_case_get", EventKind::DisclosureView, Function::DisclosureRead),
        audit ["case" = it.case.clone()]
        => service.get_case(admitted, it).await;
    list_cases as DISCLOSURE_CASE_LIST:
        Call::new("disclosure_case_list", EventKind::DisclosureView, Function::DisclosureRead),
        audit ["page_token" = it.page_token.clone(), "page_size" = number(it.page_size)]
        => service.list_cases(admitted, it).await;
    get_scope as DISCLOSURE_SCOPE_GET:
        Call::new("disclosure_scope_get", EventKind::DisclosureView, Function::DisclosureRead),
        audit []
        => service.get_scope(admitted).await;
    set_scope as DISCLOSURE_SCOPE:
        Call::new("disclosure_scope", EventKind::DisclosureScope, Function::DisclosureApprove),
        audit [
            "everybody" = if it.everybody { "yes" } else { "no" }.to_string(),
            "expected_version" = number(it.expected_version),
        ]
        => service.set_scope(admitted, it).await;
} }

impl DisclosureService {
    /// The event of a disclosure, with its entry.
    fn disclosing_event(
        &self,
        call: Call,
        admitted: &Admitted,
        request: RequestId,
        disclosure: Disclosure,
    ) -> Result<EventDraft, ApiError> {
        let mut header = admitted.event(call.kind);
        header.id = request.0;
        let results = disclosure.records.iter().map(|one| audit_reference(RecordId(one.id), one.version)).collect();
        let payload = EventPayload { results, disclosure: Some(disclosure), ..admitted.payload() };
        Ok(self.pipeline.draft(header, &payload)?)
    }

    /// A record as it appears in an accounting entry.
    fn as_disclosed(&self, record: &StoredRecord) -> Result<DisclosedRecord, ApiError> {
        Ok(DisclosedRecord::new(&record.header, &self.records.display_name(record)?))
    }

    async fn record_disclosure(
        &self,
        admitted: &Admitted,
        request: message::RecordDisclosureRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let request_id = request_id(&request.request_id)?;
        let mut disclosure = disclosure_from(&request, admitted.caller.user.as_str(), admitted.at)?;
        let record = id("record", &request.record)?;
        let record = self.shards.fresh(admitted, record).await?.any(record, 0).await?;
        // An image is accounted for under its record, where the person concerned finds it.
        let record = record
            .filter(|record| ![RecordKind::Image, RecordKind::Biometric].contains(&record.header.kind))
            .ok_or(ApiError::NoRecord)?;
        let record = admitted.visibility.admit(Hidden::new(record)).map_err(ApiError::Hidden)?;
        disclosure.records.push(self.as_disclosed(record.get())?);
        // Digest only the request, so that a retry matches even if the record or the clock has changed.
        let without_id = message::RecordDisclosureRequest { request_id: String::new(), ..request };
        let content = self.records.keys().ring().content(&without_id.encode_to_vec());
        // The disclosure has already happened, so it is accounted for even if unauthorised. The event and the response
        // say so.
        let fault = self.writer.transfer_fault(admitted, &record.get().header, &disclosure.to.agency, None)?;
        let mut flagged = admitted.clone();
        flagged.terms.extend(fault.iter().map(|it| Term { field: "unauthorised".into(), value: it.reason.clone() }));
        let warnings = Vec::from_iter(fault.map(|it| message::Warning { field: it.field, text: it.reason }));
        let event = self.disclosing_event(DISCLOSURE_RECORD, &flagged, request_id, disclosure)?;
        let command = Command::RecordDisclosure(RecordDisclosure { content, event });
        self.writer.change_privileges_with(admitted, request_id, command, warnings).await
    }

    async fn request_case(
        &self,
        admitted: &Admitted,
        request: message::RequestDisclosureRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let (id_of_request, text) = (request_id(&request.request_id)?, case_text_from(&request)?);
        let record = self.reader.get_visible(admitted, id("record", &request.record)?).await?.get().header.id;
        let plain = codec::encode(&text).map_err(|error| ApiError::Internal(error.to_string()))?;
        let content = self.records.keys().ring().content(&[&record.0[..], &plain].concat());
        let scope = Scope::DisclosureCase(DisclosureCase::id_of(id_of_request));
        let text = self.records.keys().seal(scope, &plain).map_err(|error| crypto_error("a case", &error))?;
        self.writer
            .change_privileges(DISCLOSURE_REQUEST, admitted, &request.request_id, |event| {
                Command::RequestDisclosure(RequestDisclosure { record, content, text, event })
            })
            .await
    }

    async fn decide_case(
        &self,
        admitted: &Admitted,
        request: message::DecideDisclosureRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let (case, basis) = (id("case", &request.case)?, request.basis.map(basis_from).transpose()?);
        self.writer
            .change_privileges(DISCLOSURE_DECIDE, admitted, &request.request_id, |event| {
                Command::DecideDisclosure(DecideDisclosure { case, basis, event })
            })
            .await
    }

    /// Discloses the record of a case. The accounting entry is committed first, and then the version of the record that
    /// it names is returned.
    async fn use_case(
        &self,
        admitted: &Admitted,
        request: message::UseDisclosureRequest,
    ) -> Result<Released<message::DisclosedRecord>, ApiError> {
        let (id_of_request, case) = (request_id(&request.request_id)?, id("case", &request.case)?);
        let (case, text) = self.case(admitted, case).await?;
        let used = case.used.as_ref().map(|used| used.record_version);
        let record = self.of_version(admitted, &case, used).await?;
        if let Some(decided) = case.decided.as_ref().filter(|_| case.is_open(admitted.at)) {
            self.writer
                .transfer_fault(admitted, &record.header, &text.to.agency, Some(&decided.agency))?
                .map_or(Ok(()), Err)?;
        }
        let disclosure = Disclosure {
            origin: Origin::Case.number(),
            inquiry: text.inquiry.number(),
            at_ms: admitted.at.0,
            to: text.to.clone(),
            given_by: admitted.caller.user.to_string(),
            purpose: text.intended_use.clone(),
            nature: nature(None).to_string(),
            // An undecided case discloses nothing; the state machine refuses it.
            basis: match &case.decided {
                Some(CaseDecision { basis: Some(basis), .. }) => basis.clone(),
                _ => Basis { condition: 0, reference: String::new() },
            },
            records: vec![self.as_disclosed(&record)?],
        };
        let event = self.disclosing_event(DISCLOSURE_USE, admitted, id_of_request, disclosure)?;
        let (id, record_version) = (case.id, record.header.version);
        let command = Command::UseDisclosure(UseDisclosure { case: id, record_version, event });
        self.groups.get(GroupId::Directory)?.linearize(admitted.left()?).await?;
        let changed = match self.writer.propose(GroupId::Directory, admitted, id_of_request, command).await? {
            Outcome::Changed(changed) => changed,
            Outcome::Refused(refusal) => return Err(refusal.into()),
            other => return Err(ApiError::Internal(format!("a disclosure was answered with {}", other.name()))),
        };
        // An earlier attempt of this request may have committed with another version.
        let (case, _) = self.case(admitted, id).await?;
        let used = case.used.as_ref().map(|used| used.record_version);
        let record = if used == Some(record_version) { record } else { self.of_version(admitted, &case, used).await? };
        let record = self.records.message(&require_visible(&admitted.visibility, Some(record))?)?;
        let body = message::DisclosedRecord { case: id.to_string(), to: Some(told_to(&text)), record: Some(record) };
        Ok(Released::disclosed(&changed, body))
    }

    /// A case's record, in the newest or a given version, if the caller may pass it on (R27).
    async fn of_version(
        &self,
        admitted: &Admitted,
        case: &DisclosureCase,
        version: Option<u64>,
    ) -> Result<StoredRecord, ApiError> {
        let newest = self.reader.get_visible(admitted, case.record).await?.into_inner();
        let object = Object { owner_approves: case.owner_approves(&newest.header.owner), ..Object::of(&newest.header) };
        if !self.gate.list_allows(admitted, Act::Export, &newest.header, &object) {
            self.gate.may(admitted, Act::Export, object)?;
        }
        match version {
            Some(version) if version != newest.header.version => {
                let found = self.shards.fresh(admitted, case.record).await?.version(DATASET, case.record, version);
                Ok(require_visible(&admitted.visibility, found.await?)?.into_inner())
            }
            _ => Ok(newest),
        }
    }

    /// A case and its decrypted content.
    async fn case(&self, admitted: &Admitted, id: RecordId) -> Result<(DisclosureCase, CaseText), ApiError> {
        let case =
            self.shards.directory(admitted, |state| state.disclosure_case(id)).await?.ok_or(ApiError::NoRecord)?;
        let text = self.open_case(&case)?;
        Ok((case, text))
    }

    fn open_case(&self, case: &DisclosureCase) -> Result<CaseText, ApiError> {
        let plain = self.records.keys().open(Scope::DisclosureCase(case.id), &case.text);
        let plain = plain.map_err(|error| crypto_error(&format!("case {}", case.id), &error))?;
        codec::decode(&plain).map_err(|error| ApiError::Internal(format!("case {}: {error}", case.id)))
    }

    async fn get_case(
        &self,
        admitted: &Admitted,
        request: message::GetDisclosureCaseRequest,
    ) -> Result<Released<message::DisclosureCaseRecord>, ApiError> {
        let call = DISCLOSURE_CASE_GET;
        let reader = self.people.reader(call, admitted).await?;
        if reader.agency.external {
            return Err(ApiError::NoRecord);
        }
        let (case, text) = self.case(admitted, id("case", &request.case)?).await?;
        let body = message::DisclosureCaseRecord { case: Some(case_to(&case, &text)), audit: None };
        self.people.release_objects(call, admitted, body, vec![reference_to(&case)]).await
    }

    async fn list_cases(
        &self,
        admitted: &Admitted,
        request: message::ListDisclosureCasesRequest,
    ) -> Result<Released<message::ListDisclosureCasesResponse>, ApiError> {
        let call = DISCLOSURE_CASE_LIST;
        let after = page_after(&request.page_token, |text| text.parse::<RecordId>())?;
        let reader = self.people.reader(call, admitted).await?;
        let (found, next) = self.people.visible_rows(
            admitted,
            after,
            page_size(request.page_size)?,
            |state, after, limit| state.disclosure_cases(after, limit),
            |case| case.id,
            |_| !reader.agency.external,
        )?;
        let case = |case: &DisclosureCase| Ok::<_, ApiError>(case_to(case, &self.open_case(case)?));
        let body = message::ListDisclosureCasesResponse {
            cases: found.iter().map(case).collect::<Result<_, _>>()?,
            next_page_token: next.map(|id| id.to_string()).unwrap_or_default(),
            audit: None,
        };
        self.people.release_objects(call, admitted, body, found.iter().map(reference_to).collect()).await
    }

    async fn get_scope(&self, admitted: &Admitted) -> Result<Released<message::DisclosureScopeRecord>, ApiError> {
        let call = DISCLOSURE_SCOPE_GET;
        self.people.reader(call, admitted).await?;
        let (found, everybody) = self
            .shards
            .directory(admitted, |state| Ok((state.accounting()?, state.0.accounts_for_everybody()?)))
            .await?;
        let set = found.as_ref().map(|it| &it.set);
        let body = message::DisclosureScopeRecord {
            everybody,
            set: set.map(|set| message::StampRecord { by: set.by.to_string(), at: set.at.rfc3339() }),
            version: found.as_ref().map_or(0, |it| it.version),
            audit: None,
        };
        self.people.release_objects(call, admitted, body, Vec::new()).await
    }

    async fn set_scope(
        &self,
        admitted: &Admitted,
        request: message::SetDisclosureScopeRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let message::SetDisclosureScopeRequest { request_id, everybody, expected_version } = request;
        self.writer
            .change_privileges(DISCLOSURE_SCOPE, admitted, &request_id, |event| {
                Command::SetAccounting(SetAccounting { everybody, expected_version, event })
            })
            .await
    }
}
