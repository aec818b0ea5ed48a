//! Notices of vessels and private aircraft. The gateway reads them, and submits ordinary manifests.

use arrivals::{Acknowledgement, Kind, Notice};
use bytes::Bytes;
use client::v1;

use super::{Intake, Receipt};
use crate::fault::{Fault, blocking};
use crate::link::id_of;

/// Reads a notice of the interface's kind, or a cancellation.
pub fn read(expected: Kind, message: &[u8]) -> Result<Notice, arrivals::Error> {
    let notice = arrivals::read(message)?;
    if [expected, Kind::Cancellation].contains(&notice.kind) {
        return Ok(notice);
    }
    let cause = format!("is that of {}, but the interface takes {}", notice.kind.name(), expected.name());
    Err(arrivals::Error::field("root element", cause))
}

impl Intake<'_> {
    pub(super) async fn notice(mut self, kind: Kind, body: Bytes) -> Result<Receipt, Fault> {
        let bytes = body.clone();
        let (message, is_recognised, notice) =
            blocking(move || (id_of(&bytes), arrivals::recognise(&bytes).is_some(), read(kind, &bytes))).await?;
        let answer = match notice {
            Ok(notice) => self.submit_notice(notice).await?,
            Err(error) => {
                self.store_dead_letter(error.to_string(), &body).await?;
                self.receipt.is_unreadable = true;
                Acknowledgement { error: error.to_string(), ..Acknowledgement::default() }
            }
        };
        // A partner that could not be told of a changed result gets no results at all. Other documents are not
        // answered, because one may be the partner's own answer, which would start an endless exchange.
        let is_answered = is_recognised && !self.link.declaration.outbound.is_empty();
        Ok(Receipt { answer: is_answered.then(|| Acknowledgement { message, ..answer }.to_xml()), ..self.receipt })
    }

    async fn submit_notice(&mut self, notice: Notice) -> Result<Acknowledgement, Fault> {
        let (notice_id, warnings) = (notice.id.clone(), notice.warnings.clone());
        let manifest = Some(notice.into_manifest());
        let request = v1::SubmitManifestRequest { manifest, interface: self.link.name(), ..Default::default() };
        let mut response = match self.client.submit_manifest(request).await {
            Ok(response) => response,
            Err(refusal) => {
                let error = refusal.to_string();
                self.not_kept(refusal).await?;
                return Ok(Acknowledgement { notice_id, error, ..Acknowledgement::default() });
            }
        };
        self.link.state.current().counts.received += response.receipts.len();
        self.receipt.accepted = response.receipts.iter().filter(|receipt| receipt.changed).count();
        self.receipt.duplicates = response.receipts.len() - self.receipt.accepted;
        response.warnings.extend(warnings);
        Ok(Acknowledgement::accepting(notice_id, &response))
    }
}
