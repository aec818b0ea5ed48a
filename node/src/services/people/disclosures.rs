//! Disclosures other than answers: those entered by hand and those made under cases (R28), and whose records are
//! accounted for. `ledger.rs` reads the accounting.

use access::{Act, Object};
use model::access::admit::Hidden;
use model::audit::disclosure::case::CaseDecision;
use model::audit::disclosure::rule::nature;
use model::audit::disclosure::{Basis, CaseText, DisclosedRecord, Disclosure, DisclosureCase, Origin};
use model::audit::event::{EventDraft, EventPayload, ResultRef, Term};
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
use prost::Message;
use proto::convert::disclosure::{basis_from, case_text_from, case_to, disclosure_from, id, told_to};
use proto::v1 as message;
use tonic::{Request, Response, Status};

use super::{calls, page_after, result_of};
use crate::audit::Released;
use crate::gate::Admitted;
use crate::records::{DATASET, unopened};
use crate::runtime::error::ApiError;
use crate::services::lookouts::sighted;
use crate::services::v1::disclosures_server::Disclosures;
use crate::services::{Api, Call, page_size, request_id};

fn of(case: &DisclosureCase) -> ResultRef {
    result_of(case.id, case.version)
}

impl Api {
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
        let results = disclosure.records.iter().map(|one| result_of(RecordId(one.id), one.version)).collect();
        let payload = EventPayload { results, disclosure: Some(disclosure), ..admitted.payload() };
        Ok(self.0.pipeline.draft(header, &payload)?)
    }

    /// A record as it appears in an accounting entry.
    fn as_disclosed(&self, record: &StoredRecord) -> Result<DisclosedRecord, ApiError> {
        Ok(DisclosedRecord::new(&record.header, &self.0.records.whom(record)?))
    }

    async fn record_disclosure(
        &self,
        admitted: &Admitted,
        request: message::RecordDisclosureRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let request_id = request_id(&request.request_id)?;
        let mut disclosure = disclosure_from(&request, admitted.caller.user.as_str(), admitted.at)?;
        let record = id("record", &request.record)?;
        let record = self.fresh(admitted, record).await?.any(record, 0).await?;
        // An image is accounted for under its record, where the person concerned finds it.
        let record = record
            .filter(|record| ![RecordKind::Image, RecordKind::Biometric].contains(&record.header.kind))
            .ok_or(ApiError::NoRecord)?;
        let record = admitted.cut.admit(Hidden::new(record)).map_err(ApiError::Hidden)?;
        disclosure.records.push(self.as_disclosed(record.get())?);
        // Digest only the request, so that a retry matches even if the record or the clock has changed.
        let said = message::RecordDisclosureRequest { request_id: String::new(), ..request };
        let content = self.0.records.keys().ring().content(&said.encode_to_vec());
        // It has happened, so it is accounted for even without authority. The event and the answer say so.
        let fault = self.transfer_fault(admitted, &record.get().header, &disclosure.to.agency, None)?;
        let mut flagged = admitted.clone();
        flagged.terms.extend(fault.iter().map(|it| Term { field: "unauthorised".into(), value: it.reason.clone() }));
        let warnings = Vec::from_iter(fault.map(|it| message::Warning { field: it.field, text: it.reason }));
        let event = self.disclosing_event(calls::DISCLOSURE_RECORD, &flagged, request_id, disclosure)?;
        let command = Command::RecordDisclosure(RecordDisclosure { content, event });
        self.change_by(admitted, request_id, command, warnings).await
    }

    async fn request_case(
        &self,
        admitted: &Admitted,
        request: message::RequestDisclosureRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let (own, text) = (request_id(&request.request_id)?, case_text_from(&request)?);
        let record = self.seen(admitted, id("record", &request.record)?).await?.get().header.id;
        let plain = codec::encode(&text).map_err(|error| ApiError::Internal(error.to_string()))?;
        let content = self.0.records.keys().ring().content(&[&record.0[..], &plain].concat());
        let scope = Scope::DisclosureCase(DisclosureCase::id_of(own));
        let text = self.0.records.keys().seal(scope, &plain).map_err(|error| unopened("a case", &error))?;
        self.change_powers(calls::DISCLOSURE_REQUEST, admitted, &request.request_id, |event| {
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
        self.change_powers(calls::DISCLOSURE_DECIDE, admitted, &request.request_id, |event| {
            Command::DecideDisclosure(DecideDisclosure { case, basis, event })
        })
        .await
    }

    /// Discloses the record of a case: the entry first, then the record, in the version that the entry names.
    async fn use_case(
        &self,
        admitted: &Admitted,
        request: message::UseDisclosureRequest,
    ) -> Result<Released<message::DisclosedRecord>, ApiError> {
        let (own, case) = (request_id(&request.request_id)?, id("case", &request.case)?);
        let (case, text) = self.case(admitted, case).await?;
        let used = case.used.as_ref().map(|used| used.record_version);
        let record = self.of_version(admitted, &case, used).await?;
        if let Some(decided) = case.decided.as_ref().filter(|_| case.is_open(admitted.at)) {
            self.transfer_fault(admitted, &record.header, &text.to.agency, Some(&decided.agency))?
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
        let event = self.disclosing_event(calls::DISCLOSURE_USE, admitted, own, disclosure)?;
        let (id, record_version) = (case.id, record.header.version);
        let command = Command::UseDisclosure(UseDisclosure { case: id, record_version, event });
        self.0.groups.get(GroupId::Directory)?.linearize(admitted.left()?).await?;
        let changed = match self.propose(GroupId::Directory, admitted, own, command).await? {
            Outcome::Changed(changed) => changed,
            Outcome::Refused(refusal) => return Err(refusal.into()),
            other => return Err(ApiError::Internal(format!("a disclosure was answered with {}", other.name()))),
        };
        // An earlier attempt of this request may have committed with another version.
        let (case, _) = self.case(admitted, id).await?;
        let used = case.used.as_ref().map(|used| used.record_version);
        let record = if used == Some(record_version) { record } else { self.of_version(admitted, &case, used).await? };
        let record = self.0.records.message(&sighted(&admitted.cut, Some(record))?)?;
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
        let newest = self.seen(admitted, case.record).await?.into_inner();
        let object = Object { owner_approves: case.owner_approves(&newest.header.owner), ..Object::of(&newest.header) };
        self.0.gate.may(admitted, Act::Export, object)?;
        match version {
            Some(version) if version != newest.header.version => {
                let found = self.fresh(admitted, case.record).await?.version(DATASET, case.record, version);
                Ok(sighted(&admitted.cut, found.await?)?.into_inner())
            }
            _ => Ok(newest),
        }
    }

    /// A case and its decrypted content.
    async fn case(&self, admitted: &Admitted, id: RecordId) -> Result<(DisclosureCase, CaseText), ApiError> {
        let case = self.directory(admitted, |state| state.disclosure_case(id)).await?.ok_or(ApiError::NoRecord)?;
        let text = self.open_case(&case)?;
        Ok((case, text))
    }

    fn open_case(&self, case: &DisclosureCase) -> Result<CaseText, ApiError> {
        let plain = self.0.records.keys().open(Scope::DisclosureCase(case.id), &case.text);
        let plain = plain.map_err(|error| unopened(&format!("case {}", case.id), &error))?;
        codec::decode(&plain).map_err(|error| ApiError::Internal(format!("case {}: {error}", case.id)))
    }

    async fn get_case(
        &self,
        admitted: &Admitted,
        request: message::GetDisclosureCaseRequest,
    ) -> Result<Released<message::DisclosureCaseRecord>, ApiError> {
        let call = calls::DISCLOSURE_CASE_GET;
        let reader = self.reader(call, admitted).await?;
        if reader.agency.external {
            return Err(ApiError::NoRecord);
        }
        let (case, text) = self.case(admitted, id("case", &request.case)?).await?;
        let body = message::DisclosureCaseRecord { case: Some(case_to(&case, &text)), audit: None };
        self.release_powers(call, admitted, body, vec![of(&case)]).await
    }

    async fn list_cases(
        &self,
        admitted: &Admitted,
        request: message::ListDisclosureCasesRequest,
    ) -> Result<Released<message::ListDisclosureCasesResponse>, ApiError> {
        let call = calls::DISCLOSURE_CASE_LIST;
        let after = page_after(&request.page_token, |text| text.parse::<RecordId>())?;
        let reader = self.reader(call, admitted).await?;
        let (found, next) = self.seen_rows(
            admitted,
            (after, page_size(request.page_size)?),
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
        self.release_powers(call, admitted, body, found.iter().map(of).collect()).await
    }

    async fn get_scope(&self, admitted: &Admitted) -> Result<Released<message::DisclosureScopeRecord>, ApiError> {
        let call = calls::DISCLOSURE_SCOPE_GET;
        self.reader(call, admitted).await?;
        let (found, everybody) =
            self.directory(admitted, |state| Ok((state.accounting()?, state.0.accounts_for_everybody()?))).await?;
        let set = found.as_ref().map(|it| &it.set);
        let body = message::DisclosureScopeRecord {
            everybody,
            set: set.map(|set| message::StampRecord { by: set.by.to_string(), at: set.at.rfc3339() }),
            version: found.as_ref().map_or(0, |it| it.version),
            audit: None,
        };
        self.release_powers(call, admitted, body, Vec::new()).await
    }

    async fn set_scope(
        &self,
        admitted: &Admitted,
        request: message::SetDisclosureScopeRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let message::SetDisclosureScopeRequest { request_id, everybody, expected_version } = request;
        self.change_powers(calls::DISCLOSURE_SCOPE, admitted, &request_id, |event| {
            Command::SetAccounting(SetAccounting { everybody, expected_version, event })
        })
        .await
    }
}

#[tonic::async_trait]
impl Disclosures for Api {
    async fn list(
        &self,
        request: Request<message::ListDisclosuresRequest>,
    ) -> Result<Response<Released<message::ListDisclosuresResponse>>, Status> {
        let call = calls::DISCLOSURE_LIST;
        self.serve(call, request, async |admitted, request| self.list_disclosures(admitted, request).await).await
    }

    async fn record(
        &self,
        request: Request<message::RecordDisclosureRequest>,
    ) -> Result<Response<Released<message::ChangeResponse>>, Status> {
        let call = calls::DISCLOSURE_RECORD;
        self.serve(call, request, async |admitted, request| self.record_disclosure(admitted, request).await).await
    }

    async fn request(
        &self,
        request: Request<message::RequestDisclosureRequest>,
    ) -> Result<Response<Released<message::ChangeResponse>>, Status> {
        let call = calls::DISCLOSURE_REQUEST;
        self.serve(call, request, async |admitted, request| self.request_case(admitted, request).await).await
    }

    async fn decide(
        &self,
        request: Request<message::DecideDisclosureRequest>,
    ) -> Result<Response<Released<message::ChangeResponse>>, Status> {
        let call = calls::DISCLOSURE_DECIDE;
        self.serve(call, request, async |admitted, request| self.decide_case(admitted, request).await).await
    }

    async fn disclose(
        &self,
        request: Request<message::UseDisclosureRequest>,
    ) -> Result<Response<Released<message::DisclosedRecord>>, Status> {
        let call = calls::DISCLOSURE_USE;
        self.serve(call, request, async |admitted, request| self.use_case(admitted, request).await).await
    }

    async fn get_case(
        &self,
        request: Request<message::GetDisclosureCaseRequest>,
    ) -> Result<Response<Released<message::DisclosureCaseRecord>>, Status> {
        let call = calls::DISCLOSURE_CASE_GET;
        self.serve(call, request, async |admitted, request| Api::get_case(self, admitted, request).await).await
    }

    async fn list_cases(
        &self,
        request: Request<message::ListDisclosureCasesRequest>,
    ) -> Result<Response<Released<message::ListDisclosureCasesResponse>>, Status> {
        let call = calls::DISCLOSURE_CASE_LIST;
        self.serve(call, request, async |admitted, request| Api::list_cases(self, admitted, request).await).await
    }

    async fn get_scope(
        &self,
        request: Request<message::GetDisclosureScopeRequest>,
    ) -> Result<Response<Released<message::DisclosureScopeRecord>>, Status> {
        let call = calls::DISCLOSURE_SCOPE_GET;
        self.serve(call, request, async |admitted, _| Api::get_scope(self, admitted).await).await
    }

    async fn set_scope(
        &self,
        request: Request<message::SetDisclosureScopeRequest>,
    ) -> Result<Response<Released<message::ChangeResponse>>, Status> {
        let call = calls::DISCLOSURE_SCOPE;
        self.serve(call, request, async |admitted, request| Api::set_scope(self, admitted, request).await).await
    }
}
