//! Keeps unreadable messages, encrypted, until an officer deals with them or the retention term of manifests ends. A
//! message under a legal hold is kept in either case.

use std::cmp::Reverse;

use access::Act;
use model::access::function::Function;
use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::base::ids::AgencyId;
use model::base::limits::REASON_CHARS_MAX;
use model::base::text::text;
use model::base::time::UnixMillis;
use model::records::case::Day;
use model::records::retention::Class;
use node_core::gate::Admitted;
use node_core::records::entries::queues::{PIECE_BYTES, piece_keys, pieces, quarantine_index};
use node_core::records::entries::{Batch, Expect};
use node_core::runtime::error::{ApiError, Result};
use node_core::services::manifests::is_operator;
use node_core::services::reading::record_id;
use node_core::services::requests::page_size;
use node_core::services::writing::handlers::Reply;
use prost::Message;
use proto::v1;

use crate::manifests::ManifestService;
use crate::manifests::submit::{Origin, truncate_response};

const KIND: EventKind = EventKind::ManifestQuarantine;

fn missing() -> ApiError {
    Invalid::new("id", "is not in the quarantine; it may have been dealt with".into()).into()
}

impl ManifestService {
    /// Stores an input once, however often it is sent, and returns its id.
    pub(super) async fn put_in_quarantine(&self, admitted: &Admitted, input: &[u8], error: &str) -> Result<String> {
        let sender = admitted.caller.agency.as_str();
        let message = v1::QuarantinedMessage {
            id: self.records.keys().ring().content(&[sender.as_bytes(), b"\n", input].concat()).to_string(),
            sender: sender.into(),
            submitted_by: admitted.caller.user.to_string(),
            received_at: admitted.at.rfc3339_seconds(),
            error: error.into(),
            size: input.len() as u32,
        };
        self.entries.catch_up(quarantine_index(), admitted.left()?).await?;
        if self.entries.get(quarantine_index(), &message.id).await?.is_some() {
            return Ok(message.id);
        }
        let expires = Some(Class::Manifest.built_in().last_day(Day::of(admitted.at)).plus(1).start());
        let mut listing = Batch::default();
        for (key, piece) in piece_keys(&message).into_iter().zip(input.chunks(PIECE_BYTES)) {
            let mut batch = Batch::default();
            batch.put(pieces(sender), &key, Expect::Any, piece.to_vec(), expires);
            self.writer.write_entries(admitted, batch).await?;
        }
        listing.put(quarantine_index(), &message.id, Expect::Any, message.encode_to_vec(), expires);
        self.writer.write_entries_audited(admitted, KIND, admitted.request, message.id.as_bytes(), listing).await?;
        self.metrics.manifests.quarantined.inc();
        Ok(message.id)
    }

    /// All messages with the time of receipt, newest first.
    pub(super) async fn all_quarantined(&self) -> Result<Vec<(UnixMillis, v1::QuarantinedMessage)>> {
        let mut all = self.entries.all(quarantine_index(), "").await?;
        all.sort_by_key(|entry| (Reverse(entry.updated), entry.key.clone()));
        all.iter().map(|entry| Ok((entry.updated, entry.message()?))).collect()
    }

    async fn require_quarantine_access(&self, admitted: &Admitted, to_change: bool) -> Result<()> {
        self.manifests.require_manifests(admitted, Act::Read).await?;
        if !is_operator(admitted) {
            return Err(ApiError::only_for("the operating agency"));
        }
        if to_change && self.gate.with_function(admitted, Function::ManifestSubmit).is_none() {
            return Err(admitted.also_needs(Function::ManifestSubmit));
        }
        self.entries.catch_up(quarantine_index(), admitted.left()?).await
    }

    async fn quarantined(&self, id: &str) -> Result<v1::QuarantinedMessage> {
        self.entries.get(quarantine_index(), &record_id(id.trim())?.to_string()).await?.ok_or_else(missing)?.message()
    }

    async fn quarantined_input(&self, message: &v1::QuarantinedMessage) -> Result<Vec<u8>> {
        let mut input = Vec::new();
        for key in piece_keys(message) {
            input.extend(self.entries.get(pieces(&message.sender), &key).await?.ok_or_else(missing)?.value);
        }
        Ok(input)
    }

    async fn delete_quarantined(&self, admitted: &Admitted, message: &v1::QuarantinedMessage) -> Result<()> {
        let mut batch = Batch::default();
        batch.delete(quarantine_index(), &message.id, Expect::Any);
        for key in piece_keys(message) {
            batch.delete(pieces(&message.sender), &key, Expect::Any);
        }
        self.writer
            .write_entries_audited(admitted, KIND, admitted.request, message.id.as_bytes(), batch)
            .await
            .map(drop)
    }

    pub(super) async fn list_quarantine(
        &self,
        admitted: &Admitted,
        request: v1::ListQuarantineRequest,
    ) -> Reply<v1::ListQuarantineResponse> {
        self.require_quarantine_access(admitted, false).await?;
        let (size, mut all) = (page_size(request.page_size)?, self.all_quarantined().await?);
        if !request.page_token.is_empty() {
            let first =
                request.page_token.split_once('-').and_then(|(at, id)| Some((Reverse(at.parse::<u64>().ok()?), id)));
            let first = first.ok_or_else(|| Invalid::new("page_token", "is not a token from this list".into()))?;
            all.retain(|(at, message)| (Reverse(at.0), message.id.as_str()) >= first);
        }
        let next_page_token = all.get(size).map(|(at, message)| format!("{}-{}", at.0, message.id)).unwrap_or_default();
        let messages = all.into_iter().take(size).map(|(_, message)| message).collect();
        self.manifests
            .release_apis(
                admitted,
                KIND,
                Vec::new(),
                v1::ListQuarantineResponse { messages, next_page_token, audit: None },
            )
            .await
    }

    pub(super) async fn read_quarantined(
        &self,
        admitted: &Admitted,
        request: v1::GetQuarantinedRequest,
    ) -> Reply<v1::GetQuarantinedResponse> {
        self.require_quarantine_access(admitted, false).await?;
        let message = self.quarantined(&request.id).await?;
        let body = v1::GetQuarantinedResponse {
            edifact: self.quarantined_input(&message).await?,
            message: Some(message),
            audit: None,
        };
        self.manifests.release_apis(admitted, KIND, Vec::new(), body).await
    }

    pub(super) async fn resubmit_quarantined(
        &self,
        admitted: &Admitted,
        request: v1::ResubmitQuarantinedRequest,
    ) -> Reply<v1::SubmitManifestResponse> {
        self.require_quarantine_access(admitted, true).await?;
        let message = self.quarantined(&request.id).await?;
        let input = if request.edifact.is_empty() { self.quarantined_input(&message).await? } else { request.edifact };
        let (sender, received) =
            (AgencyId::new(&message.sender)?, UnixMillis::read("received_at", &message.received_at)?);
        let origin = Origin { sender: &sender, interface: "", received, misses_response: true };
        let response = self.take_edifact(admitted, &origin, &input).await?;
        if !response.error.is_empty() {
            return Err(Invalid::new("edifact", format!("stays in the quarantine: {}", response.error)).into());
        }
        if !self.entries.held(quarantine_index()).await?.contains(&message.id) {
            self.delete_quarantined(admitted, &message).await?;
        }
        let flights = response.receipts.iter().filter_map(|receipt| receipt.flight.parse().ok()).collect();
        self.manifests.release_apis(admitted, KIND, flights, truncate_response(response)).await
    }

    pub(super) async fn dismiss_quarantined(
        &self,
        admitted: &Admitted,
        request: v1::DismissQuarantinedRequest,
    ) -> Reply<v1::DismissQuarantinedResponse> {
        self.require_quarantine_access(admitted, true).await?;
        text("reason", &request.reason, REASON_CHARS_MAX, false)?;
        self.delete_quarantined(admitted, &self.quarantined(&request.id).await?).await?;
        self.manifests.release_apis(admitted, KIND, Vec::new(), v1::DismissQuarantinedResponse::default()).await
    }
}
