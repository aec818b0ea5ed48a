//! Hands a partner's messages to the cluster. Each part is stored or becomes a dead letter; if neither is possible, the
//! transport keeps the whole message.

pub mod files;
pub mod https;
pub mod notices;
pub mod queue;

use arrivals::Kind;
use bytes::Bytes;
use client::{Client, ClientError, ErrorKind, v1};
use model::access::interface::{BODY_BYTES_MAX, Direction, ITEMS_MAX};
use model::base::error::RefusalCode;
use prost::Message;
use serde::Serialize;

use crate::fault::{Fault, blocking};
use crate::link::{Link, id_of};
use crate::outbound::Outlet;
use crate::wire::Wire;

pub const MESSAGE_BYTES_MAX: usize = crate::format::BYTES_MAX;
const BATCH_BYTES_MAX: usize = 1 << 20;
const EDIFACT_BYTES_MAX: usize = model::base::limits::MESSAGE_BYTES_MAX - 1_024;
const REASONS_MAX: usize = 100;

/// What became of a message. A partner that posts it gets this as JSON.
#[derive(Default, Serialize)]
pub struct Receipt {
    accepted: usize,
    /// Items of which the cluster already had this version or a later one.
    duplicates: usize,
    refused: usize,
    /// The reasons for the first refusals.
    reasons: Vec<String>,
    /// Why the cluster has no copy of some part.
    #[serde(rename = "error", skip_serializing_if = "Option::is_none")]
    pub not_kept: Option<String>,
    #[serde(skip)]
    is_unreadable: bool,
    /// What a carrier is sent, in its own format.
    #[serde(skip)]
    pub answer: Option<String>,
}

impl Receipt {
    fn refuse(&mut self, reason: String) {
        self.refused += 1;
        if self.reasons.len() < REASONS_MAX {
            self.reasons.push(reason);
        }
    }
}

/// The processing of one message. After a failure, it is safe to process the message again.
pub struct Intake<'a> {
    link: &'a Link,
    client: &'a Client,
    receipt: Receipt,
}

impl<'a> Intake<'a> {
    pub fn new(link: &'a Link, client: &'a Client) -> Self {
        Self { link, client, receipt: Receipt::default() }
    }

    pub async fn message(mut self, body: Bytes) -> Result<Receipt, Fault> {
        if self.link.is_carrier() {
            return match self.link.format {
                Wire::Enoad => self.notice(Kind::Enoad, body).await,
                Wire::Eapis => self.notice(Kind::Eapis, body).await,
                Wire::Items(_) | Wire::NistItl => self.manifest(body).await,
            };
        }
        let (format, inbound, bytes) = (self.link.format, self.link.declaration.inbound.clone(), body.clone());
        match blocking(move || format.decode(&inbound, &bytes)).await? {
            Ok(decoded) => {
                for row in decoded.rejected {
                    self.store_dead_letter(row.reason, &row.payload).await?;
                }
                self.items(decoded.items, decoded.rows).await
            }
            Err(error) => {
                self.store_dead_letter(error.to_string(), &body).await?;
                Ok(Receipt { is_unreadable: true, ..self.receipt })
            }
        }
    }

    async fn manifest(mut self, body: Bytes) -> Result<Receipt, Fault> {
        if body.len() > EDIFACT_BYTES_MAX {
            return Ok(Receipt {
                not_kept: Some("the manifest is too large; send it in parts".into()),
                ..self.receipt
            });
        }
        let request =
            v1::SubmitManifestRequest { edifact: body.into(), interface: self.link.name(), ..Default::default() };
        let answer = match self.client.submit_manifest(request).await {
            Ok(answer) => answer,
            Err(error) => return self.not_kept(error).await.map(|()| self.receipt),
        };
        self.link.state.current().counts.received += answer.receipts.len();
        if !answer.quarantined.is_empty() {
            self.link.state.current().counts.refused += 1;
            self.receipt.refuse(answer.error);
        }
        // Without an outbound direction, a changed boarding result could not be sent later. Such a partner therefore
        // gets no boarding results at all.
        let is_answered = !self.link.declaration.outbound.is_empty() && !answer.cusres.is_empty();
        let accepted = answer.receipts.iter().filter(|receipt| receipt.changed).count();
        Ok(Receipt {
            accepted,
            duplicates: answer.receipts.len() - accepted,
            is_unreadable: answer.receipts.is_empty() && !answer.quarantined.is_empty(),
            answer: is_answered.then_some(answer.cusres),
            ..self.receipt
        })
    }

    /// Stores items in batches. `rows` has each item's row in its message; if it is empty, they are numbered from 1.
    pub async fn items(mut self, items: Vec<v1::InterfaceItem>, rows: Vec<u64>) -> Result<Receipt, Fault> {
        let (mut batch, mut bytes) = (Vec::new(), 0);
        for (item, row) in items.into_iter().zip(rows.into_iter().chain(1..)) {
            if item.encoded_len() > BODY_BYTES_MAX {
                let reason = format!("row {row}: data: is larger than {} KiB", BODY_BYTES_MAX >> 10);
                self.receipt.refuse(reason.clone());
                self.receipt.not_kept = Some(reason);
                continue;
            }
            if batch.len() == ITEMS_MAX || bytes >= BATCH_BYTES_MAX {
                self.store(std::mem::take(&mut batch)).await?;
                bytes = 0;
            }
            bytes += item.encoded_len();
            batch.push((item, row));
        }
        // A message without items is a heartbeat.
        if !batch.is_empty() || self.receipt.refused == 0 {
            self.store(batch).await?;
        }
        Ok(self.receipt)
    }

    async fn store(&mut self, batch: Vec<(v1::InterfaceItem, u64)>) -> Result<(), Fault> {
        let (items, rows): (Vec<_>, Vec<_>) = batch.into_iter().unzip();
        let results = match self.client.receive_items(v1::ReceiveRequest { interface: self.link.name(), items }).await {
            Ok(answer) => answer.results,
            Err(error) => return self.not_kept(error).await,
        };
        let mut current = self.link.state.current();
        for (result, row) in results.into_iter().zip(rows) {
            match result.outcome.as_str() {
                "refused" => {
                    current.counts.refused += 1;
                    self.receipt.refuse(format!("row {row}: {}: {}", result.field, result.reason));
                    continue;
                }
                "unchanged" | "superseded" => self.receipt.duplicates += 1,
                _ => self.receipt.accepted += 1,
            }
            current.counts.received += 1;
        }
        Ok(())
    }

    async fn store_dead_letter(&mut self, reason: String, payload: &[u8]) -> Result<(), Fault> {
        self.receipt.refuse(reason.clone());
        if payload.len() > BODY_BYTES_MAX || self.receipt.not_kept.is_some() {
            self.receipt.not_kept.get_or_insert(reason);
            return Ok(());
        }
        let letter = v1::DeadLetter { id: id_of(payload), payload: payload.to_vec(), ..Default::default() };
        match self.link.dead_letter(Direction::Inbound, &reason, letter).await {
            Ok(()) => Ok(()),
            Err(error) => self.not_kept(error).await,
        }
    }

    /// Handles a failure to store a dead letter. Continues if a retry would not help, so that one bad message cannot
    /// hold up later lookouts.
    async fn not_kept(&mut self, error: ClientError) -> Result<(), Fault> {
        if error.code == RefusalCode::WrongState.code() {
            // This code means that the interface was stopped or has no space for dead letters. To find out which,
            // release a lease that nobody holds: that changes nothing, and fails only if the interface was stopped.
            let (interface, holder) = (self.link.name(), "nobody".into());
            self.client
                .lease_interface(v1::InterfaceLeaseRequest { interface, holder, release: true, ..Default::default() })
                .await?;
        } else if error.kind != ErrorKind::Invalid {
            return Err(error.into());
        }
        self.receipt.not_kept.get_or_insert(error.to_string());
        Ok(())
    }
}

/// Why a message is refused unread.
fn too_large(link: &Link) -> String {
    format!("the message is larger than {} MiB", link.format.bytes_max() >> 20)
}

/// Processes a message from a folder or queue, and answers a carrier. Returns a reason if the cluster could not store
/// all of it, in which case the transport must keep the message.
async fn process(link: &Link, outlet: &mut Outlet<'_>, body: Bytes) -> Result<Option<String>, Fault> {
    let _order = link.boarding_order.lock().await;
    let receipt = Intake::new(link, &link.client).message(body).await?;
    if let Some(answer) = receipt.answer {
        outlet.send(&id_of(answer.as_bytes()), answer.as_bytes(), 1).await?;
    }
    Ok(receipt.not_kept)
}

/// Stores a dead letter without a body, which tells operators where to find a message that the cluster could not store.
async fn report_kept(link: &Link, location: &str, reason: &str) -> Result<(), Fault> {
    let reason = format!("kept {location}: {reason}");
    let letter = v1::DeadLetter { id: id_of(reason.as_bytes()), ..Default::default() };
    tracing::warn!(interface = link.state.name, dead_letter = letter.id, "a message was rejected");
    match link.dead_letter(Direction::Inbound, &reason, letter).await {
        Ok(()) => Ok(()),
        Err(error) => Intake::new(link, &link.client).not_kept(error).await,
    }
}
