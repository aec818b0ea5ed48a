//! Records the delivery of a suspicious activity report (SAR) on the case that it came from, a memorandum of
//! information received (MOIR) (F58).

use model::access::interface::{DataType, Direction};
use model::audit::event::EventKind;
use model::base::error::{Invalid, RefusalCode};
use model::base::ids::RecordId;
use model::base::text::text;
use model::command::envelope::{Caller, Envelope};
use model::command::write_records::WriteRecords;
use model::command::{Changed, Command, Outcome};
use model::records::case::{Actor, Case, CaseState, Step};
use model::records::record::{RecordKind, Stamp};
use node_core::audit::Released;
use node_core::gate::Admitted;
use node_core::records::Heading;
use node_core::runtime::error::ApiError;
use node_core::services::writing::handlers::Reply;
use proto::v1;
use raft::error::GroupError;
use raft::outbox::of_the_cluster;

use crate::feeds::FeedService;
use crate::feeds::items::Items;

const RECEIPT_CHARS_MAX: usize = 200;

impl FeedService {
    pub(super) async fn confirm_sar_delivery(
        &self,
        admitted: &Admitted,
        request: v1::ConfirmSarRequest,
    ) -> Reply<v1::ChangeResponse> {
        let link = self.links.interface_link(admitted, &request.interface).await?;
        link.allow(Direction::Outbound, DataType::Sar)?;
        text("receipt", &request.receipt, RECEIPT_CHARS_MAX, true)?;
        let id: RecordId = request
            .reference
            .parse()
            .map_err(|_| Invalid::new("reference", "expected 32 hexadecimal digits".into()))?;
        let record = self.shards.fresh(admitted, id).await?.get(RecordKind::Moir.spec().dataset, id).await?;
        let items = Items::new(self, &link, 0)?;
        let is_sar = items.revision(&items.scope, record.as_ref()).await?.is_some_and(|it| it.class.0 == DataType::Sar);
        let record = record.filter(|_| is_sar).ok_or(ApiError::NoRecord)?;
        let (case, header) = (self.records.decrypt_as::<Case>(&record)?, record.header);
        let (version, call_id) = (header.version, self.gate.request_id());
        let receipt = format!("{}: {}", request.interface, request.receipt);
        let delivered = format!("Also delivered through {receipt}");
        let is_known = case.log.iter().any(|entry| {
            entry.stamp.by == admitted.caller.user && entry.text.contains(&format!("{}: ", request.interface))
        });
        let (step, reviews) = match case.state {
            CaseState::Nominated => (Step::SarSent(receipt), true),
            _ if is_known => return Ok(Released::by_outbox(&Changed { id, version, change: None }, Vec::new())),
            _ => (Step::Note(delivered), false),
        };
        let stamp = Stamp { by: admitted.caller.user.clone(), at: admitted.at };
        let case = case.after(step, &Actor { stamp, reviews, creator: header.created.by.clone() })?;
        // Only its owner changes a record, so the node writes on the owner's behalf. The event names the real caller.
        let caller = Some(Caller { agency: header.owner.clone(), ..admitted.caller.clone() });
        let draft = self.case_writer.case_draft(admitted, Heading::after(header), &case).await?;
        let (content, event) = (draft.content, self.writer.change_event(admitted, EventKind::CaseWrite, call_id)?);
        let command = Command::WriteRecords(WriteRecords { records: vec![(draft, Some(version))], content, event });
        let envelope = Envelope { request: call_id, caller, ..of_the_cluster(command) };
        let group = self.shards.writable(admitted, &[id.slot()]).await?.holder(id.slot())?.id();
        match self.groups.get(group)?.propose(&envelope, admitted.left()?).await? {
            Outcome::Changed(changed) => {
                admitted.mark_audited();
                Ok(Released::by_outbox(&changed, Vec::new()))
            }
            // The caller retries if the service is unavailable, and gives up on a refusal.
            Outcome::Refused(refusal)
                if matches!(
                    refusal.code,
                    RefusalCode::WrongGroup | RefusalCode::StaleVersion | RefusalCode::KeyReplaced
                ) =>
            {
                Err(GroupError::Unavailable { group, reason: refusal.to_string() }.into())
            }
            Outcome::Refused(refusal) => Err(refusal.into()),
            other => Err(ApiError::Internal(format!("unexpected outcome of a case change: {}", other.name()))),
        }
    }
}
