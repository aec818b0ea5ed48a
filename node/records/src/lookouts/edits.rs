//! Pending edits of approved lookouts: read, list and decide.

use access::Act;
use model::access::admit::Visible;
use model::access::denial::Denial;
use model::access::function::Function;
use model::access::people::duty;
use model::audit::event::{EventKind, EventPayload};
use model::base::error::Invalid;
use model::base::ids::RecordId;
use model::base::limits::{LIST_LOOKED_AT_MAX, PAGE_BYTES_MAX};
use model::cluster::feature::Feature;
use model::command::Command;
use model::command::edit_lookout::{DecideEdit, EditDecision};
use model::command::later::Later;
use model::records::life::PendingEdit;
use model::records::life::weakening::split;
use model::records::record::{RecordKind, StoredRecord};
use node_core::audit::{Answer, Released, Unreleased};
use node_core::gate::Admitted;
use node_core::records::DATASET;
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::reading::{audit_reference, record_id, require_visible};
use node_core::services::requests::terms::number;
use node_core::services::requests::{Call, page_size, request_id};
use node_core::services::writing::{change_answer, codes};
use prost::Message;
use proto::convert::lookout_shown;
use proto::v1 as message;

use crate::lookouts::LookoutService;

const DECIDE: Call = Call::new("lookout_edit_decide", EventKind::Advance, Function::LookoutApprove);
const WITHDRAW: Call = Call::new("lookout_edit_withdraw", EventKind::Advance, Function::LookoutUpdate);

rpcs! { lookout_edits_server::LookoutEdits for LookoutService, |service, admitted, call, it| {
    get as GET: Call::new("lookout_edit_get", EventKind::History, Function::RecordView),
        audit ["id" = it.id.clone()]
        => service.get_edit(admitted, it).await;
    list as LIST: Call::new("lookout_edit_list", EventKind::List, Function::RecordList),
        audit ["page_token" = it.page_token.clone(), "page_size" = number(it.page_size)]
        => service.list_edits(admitted, it).await;
    decide: {
        let withdraws = EditDecision::from_code(&it.decision) == Some(EditDecision::Withdraw);
        if withdraws { WITHDRAW } else { DECIDE }
    },
        audit [
            "id" = it.id.clone(),
            "decision" = it.decision.clone(),
            "expected_version" = number(it.expected_version),
            "reason" = it.reason.trim().to_string(),
        ]
        => service.decide_edit(admitted, it).await;
} }

impl LookoutService {
    /// Whether a lookout's group is at the feature level at which edits wait for approval.
    pub(super) fn holds_edits(&self, id: RecordId) -> Result<bool, ApiError> {
        let routing = self.shards.routing()?;
        Ok(routing.holder(id.slot())?.group().read(|state| state.level())?.has(Feature::ApprovedEdits))
    }

    /// The pending edit of a lookout that was just read. The edit may be newer than `record`. That is safe, because the
    /// log refuses any command based on the outdated version.
    pub(super) async fn pending_edit(&self, record: &StoredRecord) -> Result<Option<PendingEdit>, ApiError> {
        let id = record.header.id;
        if record.header.version == 1 || !self.holds_edits(id)? {
            return Ok(None);
        }
        self.store.pending_edit(id).await
    }

    /// The pending edit of a lookout as its agency sees it.
    async fn edit_message(
        &self,
        admitted: &Admitted,
        record: &Visible<StoredRecord>,
    ) -> Result<Option<message::LookoutEdit>, ApiError> {
        let (stored, records) = (record.get(), &self.records);
        if stored.header.owner != admitted.caller.agency {
            return Ok(None);
        }
        let Some(edit) = self.pending_edit(stored).await? else { return Ok(None) };
        let approved = match edit.approved {
            Some(version) => self.store.version(DATASET, edit.id, version).await?,
            None => None,
        };
        let (before, proposal) =
            (records.decrypt_lookout(approved.as_ref().unwrap_or(stored))?, records.open_proposal(&edit)?);
        Ok(Some(message::LookoutEdit {
            record: Some(records.message(record)?),
            before: Some(lookout_shown(&before)),
            after: Some(lookout_shown(&proposal.lookout)),
            weakened: split(&records.decrypt_lookout(stored)?, &proposal.lookout)
                .weakened
                .into_iter()
                .map(String::from)
                .collect(),
            off_primary: edit.proposal.off_primary,
            off_primary_reason: proposal.off_primary.filter(|_| edit.proposal.off_primary).unwrap_or_default(),
            editors: edit.editors.iter().map(ToString::to_string).collect(),
            edited_at: edit.edited.rfc3339(),
        }))
    }

    /// Releases an answer that shows the edits of these versions of lookouts.
    async fn release_edits<T: Answer>(
        &self,
        admitted: &Admitted,
        call: Call,
        shown: Vec<(RecordId, u64)>,
        body: T,
    ) -> Result<Released<T>, ApiError> {
        let results = shown.into_iter().map(|(id, version)| audit_reference(id, version)).collect();
        let payload = EventPayload { results, ..admitted.payload() };
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(call.kind), payload)).await
    }

    async fn get_edit(
        &self,
        admitted: &Admitted,
        request: message::GetLookoutEditRequest,
    ) -> Result<Released<message::GetLookoutEditResponse>, ApiError> {
        let record = self.reader.read_record(admitted, RecordKind::Lookout, &request.id, 0).await?;
        let (edit, header) = (self.edit_message(admitted, &record).await?, &record.get().header);
        let shown = edit.iter().map(|_| (header.id, header.version)).collect();
        self.release_edits(admitted, GET, shown, message::GetLookoutEditResponse { edit, audit: None }).await
    }

    async fn list_edits(
        &self,
        admitted: &Admitted,
        request: message::ListLookoutEditsRequest,
    ) -> Result<Released<message::ListLookoutEditsResponse>, ApiError> {
        let (size, after) = (page_size(request.page_size)?, self.reader.page_position(&request.page_token)?);
        let mut holds_edits = true;
        for share in self.shards.current(admitted).await?.shares() {
            holds_edits &= share.group().read(|state| state.level())?.has(Feature::ApprovedEdits);
        }
        let ids = if holds_edits { self.store.pending_edits(after, LIST_LOOKED_AT_MAX).await? } else { Vec::new() };
        let mut next = ids.last().copied().filter(|_| ids.len() == LIST_LOOKED_AT_MAX);
        let (mut edits, mut shown, mut bytes) = (Vec::new(), Vec::<(RecordId, u64)>::new(), 0);
        for id in ids {
            let Ok(record) = require_visible(&admitted.visibility, self.store.watched(id, None)?) else { continue };
            let Some(edit) = self.edit_message(admitted, &record).await? else { continue };
            bytes += edit.encoded_len();
            if edits.len() >= size || (bytes > PAGE_BYTES_MAX && !edits.is_empty()) {
                next = shown.last().map(|(id, _)| *id);
                break;
            }
            shown.push((id, record.get().header.version));
            edits.push(edit);
        }
        let next_page_token = next.map(|id| self.records.encrypt_page_token(&id.0)).transpose()?.unwrap_or_default();
        let body = message::ListLookoutEditsResponse { edits, next_page_token, audit: None };
        self.release_edits(admitted, LIST, shown, body).await
    }

    async fn decide_edit(
        &self,
        admitted: &Admitted,
        request: message::DecideLookoutEditRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let (operation_id, id) = (request_id(&request.request_id)?, record_id(&request.id)?);
        let decision = EditDecision::from_code(&request.decision)
            .ok_or_else(|| codes("decision", EditDecision::ALL.iter().map(|it| it.code())))?;
        let expected_version = request.expected_version;
        if expected_version == 0 {
            return Err(
                Invalid::new("expected_version", "is missing: give the version that you reviewed".into()).into()
            );
        }
        let seen = match decision {
            EditDecision::Approve => self.reader.get_visible_for(admitted, Act::Approve, id).await?,
            EditDecision::Withdraw => self.reader.get_visible_for(admitted, Act::Update, id).await?,
            // Do not apply the approval policy to a rejection, because it would bar the lookout's creator. The state
            // machine checks the caller's agency.
            EditDecision::Reject => {
                let seen = self.reader.get_visible(admitted, id).await?;
                if admitted.authorised.as_ref().is_some_and(|on| !on.known.supervises()) {
                    return Err(ApiError::denied(Denial::Approval));
                }
                seen
            }
        };
        let (seen, mut draft) = (seen.into_inner(), None);
        if decision == EditDecision::Approve
            && let Some(edit) = self.pending_edit(&seen).await?
        {
            if let Some(on) = &admitted.authorised {
                let approver = on.known.as_holder_of(Function::LookoutApprove);
                let may = |editor| duty::may_approve(editor, &seen.header.owner, &approver);
                edit.editors.iter().try_for_each(may).map_err(ApiError::denied)?;
            }
            self.records.keys().ready_for(DATASET, admitted.left()?).await?;
            draft = Some(self.records.redraft(&seen.header, &self.records.open_proposal(&edit)?.lookout)?);
        }
        let event = self.writer.change_event(admitted, EventKind::Advance, operation_id)?;
        let command =
            Command::Later(Later::DecideEdit(Box::new(DecideEdit { id, expected_version, decision, draft, event })));
        change_answer(self.writer.propose_about(id, admitted, operation_id, command).await?, Vec::new())
    }
}
