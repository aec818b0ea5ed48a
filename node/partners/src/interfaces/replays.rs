//! Replays and discards dead letters, the messages that an interface failed to process. A manager marks a letter for
//! replay, and the gateway that holds the interface's lease replays it.

use std::collections::BTreeSet;

use model::access::interface::{BODY_BYTES_MAX, DEAD_LETTERS_MAX, Direction};
use model::audit::event::{EventKind, EventPayload};
use model::base::error::Invalid;
use model::base::ids::check_code;
use model::base::limits::COMMENT_CHARS_MAX;
use model::base::text::{bounded, text};
use node_core::audit::{Released, Unreleased};
use node_core::gate::Admitted;
use node_core::records::entries::{Batch, Entry, Expect, Span};
use node_core::runtime::error::Result;
use node_core::services::partners::link::one_line;
use node_core::services::writing::codes;
use prost::Message;
use proto::v1;

use crate::interfaces::dead_letters::{Head, Letters};
use crate::interfaces::lease::fenced;
use crate::interfaces::{InterfaceService, Reply, term};

/// The most letters that one command changes, and therefore that one audit event lists.
const CHUNK: usize = 100;
/// Letters that a gateway gets at a time.
const REPLAYS_MAX: usize = 32;

impl InterfaceService {
    pub(super) async fn resolve_letters(
        &self,
        admitted: &Admitted,
        request: v1::ResolveDeadLettersRequest,
    ) -> Reply<v1::ResolveDeadLettersResponse> {
        self.managed_interface(admitted, &request.interface).await?;
        let is_replay = match request.action.as_str() {
            "replay" => true,
            "discard" => text("reason", &request.reason, COMMENT_CHARS_MAX, false).map(|()| false)?,
            _ => return Err(codes("action", ["replay", "discard"].into_iter()).into()),
        };
        let (letters, mut heads) = (Letters::of(&request.interface), Vec::new());
        let held = self.entries.held(letters.heads).await?;
        for head in self.chosen_letters(letters, &request).await? {
            if !is_replay && request.all && held.contains(&head.key) {
                continue;
            }
            if !is_replay || head.json::<Head>()?.replayable {
                heads.push(head);
            } else if !request.all {
                let reason = format!("{} cannot be replayed: it is an outbound message, or has no body", head.key);
                return Err(Invalid::new("ids", reason).into());
            }
        }
        for chunk in heads.chunks(CHUNK) {
            let (mut batch, mut admitted) = (Batch::default(), admitted.clone());
            for head in chunk {
                admitted.terms.push(term("letter", head.key.as_str()));
                if is_replay {
                    batch.check(letters.heads, &head.key, Expect::Version(head.version));
                    batch.put(letters.replays, &head.key, Expect::Any, Vec::new(), None);
                } else {
                    letters.delete(&mut batch, head);
                }
            }
            self.write_letters(&admitted, batch).await?;
        }
        let body = v1::ResolveDeadLettersResponse { count: heads.len() as u32, audit: None };
        self.release_interface(admitted, EventKind::DeadLetter, body, vec![term("count", heads.len())]).await
    }

    async fn chosen_letters(&self, letters: Letters, request: &v1::ResolveDeadLettersRequest) -> Result<Vec<Entry>> {
        bounded("ids", request.ids.len(), DEAD_LETTERS_MAX)?;
        match (request.all, request.ids.is_empty()) {
            (true, true) => self.entries.all(letters.heads, "").await,
            (false, false) => {
                let mut heads = Vec::new();
                for id in BTreeSet::from_iter(&request.ids) {
                    heads.push(self.letter_head(letters, id).await?);
                }
                Ok(heads)
            }
            _ => Err(Invalid::new("ids", "give either ids or all".into()).into()),
        }
    }

    pub(super) async fn letters_to_replay(
        &self,
        admitted: &Admitted,
        request: v1::ReplaysRequest,
    ) -> Reply<v1::DeadLettersResponse> {
        let link = self.links.interface_link(admitted, &request.interface).await?;
        self.check_lease_epoch(admitted, &request.interface, request.epoch).await?;
        let (letters, mut body, mut results) =
            (Letters::of(&request.interface), v1::DeadLettersResponse::default(), Vec::new());
        for mark in self.entries.list(letters.replays, Span::new("", REPLAYS_MAX)).await?.rows {
            let Some(head) = self.entries.get(letters.heads, &mark.key).await? else { continue };
            let mut letter = self.whole_letter(letters, &head).await?;
            if letter.direction == Direction::Outbound.code() {
                let (items, shown) = Box::pin(self.feeds.resend_items(&link, &letter.items)).await?;
                (letter.items, letter.payload) = (items, Vec::new());
                results.extend(shown);
            }
            body.letters.push(letter);
            if body.encoded_len() > BODY_BYTES_MAX || results.len() >= REPLAYS_MAX {
                break;
            }
        }
        let payload = EventPayload { results, ..admitted.payload() };
        self.requests
            .release(
                &self.feeds.as_feed_reader(&link)?,
                Unreleased::new(body, None, admitted.event(EventKind::DeadLetter), payload),
            )
            .await
    }

    pub(super) async fn settle_letter(
        &self,
        admitted: &Admitted,
        request: v1::SettleReplayRequest,
    ) -> Reply<v1::ExchangeResponse> {
        let v1::SettleReplayRequest { interface, epoch, id, error } = request;
        self.links.interface_link(admitted, &interface).await?;
        check_code("id", &id)?;
        self.check_lease_epoch(admitted, &interface, epoch).await?;
        let (letters, mut batch) = (Letters::of(&interface), fenced(&interface, epoch)?);
        let (entry, mark) =
            (self.entries.get(letters.heads, &id).await?, self.entries.get(letters.replays, &id).await?);
        if let Some(entry) = entry.filter(|_| mark.is_some()) {
            if error.is_empty() && self.entries.held(letters.heads).await?.contains(&id) {
                batch.delete(letters.replays, &id, Expect::Any);
            } else if error.is_empty() {
                letters.delete(&mut batch, &entry);
            } else {
                let head: Head = entry.json()?;
                let head = Head { reason: one_line(&error), attempts: head.attempts.saturating_add(1), ..head };
                batch.put_json(letters.heads, &id, Expect::Version(entry.version), &head, None)?;
                batch.delete(letters.replays, &id, Expect::Any);
            }
            self.write_letters(admitted, batch).await?;
        }
        Ok(Released::without_record_data(v1::ExchangeResponse {}))
    }
}
