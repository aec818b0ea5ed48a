//! Stores and lists dead letters: the messages of an interface that could not be delivered or processed. A full queue
//! stops the interface's traffic instead of losing a letter.

use std::collections::BTreeSet;

use model::access::interface::{BODY_BYTES_MAX, Direction, ITEMS_MAX};
use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::base::ids::check_code;
use model::base::text::bounded;
use node_core::audit::Released;
use node_core::gate::Admitted;
pub(crate) use node_core::records::entries::queues::Letters;
use node_core::records::entries::{Batch, Entry, Expect, Span, is_full};
use node_core::runtime::error::Result;
use node_core::services::partners::link::{Link, one_line, unknown, wrong_state};
use node_core::services::requests::page_size;
use node_core::services::writing::{codes, present};
use prost::Message;
use proto::v1;
use serde::{Deserialize, Serialize};

use crate::interfaces::{InterfaceService, Reply};

/// A dead letter without its body.
#[derive(Serialize, Deserialize)]
pub(crate) struct Head {
    pub direction: Direction,
    pub reason: String,
    pub attempts: u32,
    pub size: u32,
    pub replayable: bool,
    /// The version of the interface when it was stored. That version decides who may see the body.
    pub declared: u64,
}

impl InterfaceService {
    pub(super) async fn put_letter(
        &self,
        admitted: &Admitted,
        request: v1::PutDeadLetterRequest,
    ) -> Reply<v1::ExchangeResponse> {
        let link = self.links.interface_link(admitted, &request.interface).await?;
        let mut letter = present("letter", request.letter)?;
        check_code("letter.id", &letter.id)?;
        bounded("letter.items", letter.items.len(), ITEMS_MAX)?;
        let direction = Direction::from_code(&letter.direction)
            .ok_or_else(|| codes("letter.direction", Direction::ALL.iter().map(|it| it.code())))?;
        if direction == Direction::Outbound {
            // A replay reads the records again, and a copy would outlive their correction or purge.
            letter.items.iter_mut().for_each(|item| item.data.clear());
        }
        if letter.payload.len() + letter.items.iter().map(|it| it.encoded_len()).sum::<usize>() > BODY_BYTES_MAX {
            return Err(Invalid::new("letter", format!("has a body of more than {BODY_BYTES_MAX} bytes")).into());
        }
        self.store_letters(&link, direction, vec![letter]).await?;
        Ok(Released::without_record_data(v1::ExchangeResponse {}))
    }

    /// Stores letters with distinct ids. One that exists is replaced, and is no longer marked for replay.
    pub(super) async fn store_letters(
        &self,
        link: &Link,
        direction: Direction,
        new: Vec<v1::DeadLetter>,
    ) -> Result<()> {
        let (letters, mut batch) = (Letters::of(&link.declaration.name), Batch::default());
        self.entries.catch_up(letters.heads, link.admitted.left()?).await?;
        for v1::DeadLetter { id, reason, items, payload, .. } in new {
            // An outbound letter with only a raw payload cannot be replayed: it may be outdated, such as an old
            // boarding result that would follow a newer one.
            let replayable = !items.is_empty() || (direction == Direction::Inbound && !payload.is_empty());
            let body = v1::DeadLetter { items, payload, ..Default::default() }.encode_to_vec();
            if batch.bytes() + body.len() > BODY_BYTES_MAX {
                self.write_letters(&link.admitted, std::mem::take(&mut batch)).await?;
            }
            let before = self.entries.get(letters.heads, &id).await?.map(|it| it.json::<Head>()).transpose()?;
            let attempts = before.map_or(1, |it| it.attempts.saturating_add(1));
            let (reason, size) = (one_line(&reason), body.len() as u32);
            let head = Head { direction, reason, attempts, size, replayable, declared: link.version };
            batch.put_json(letters.heads, &id, Expect::Any, &head, None)?;
            batch.put(letters.bodies, &id, Expect::Any, body, None);
            batch.delete(letters.replays, &id, Expect::Any);
        }
        self.write_letters(&link.admitted, batch).await
    }

    /// Writes a change of dead letters together with its audit event.
    pub(super) async fn write_letters(&self, admitted: &Admitted, batch: Batch) -> Result<()> {
        if batch.is_empty() {
            return Ok(());
        }
        let request = self.entries.new_id();
        match Box::pin(self.writer.write_entries_audited(admitted, EventKind::DeadLetter, request, &[], batch)).await {
            Err(error) if is_full(&error) => {
                Err(wrong_state("the interface has no room for more dead letters: replay or discard some".into()))
            }
            written => written.map(drop),
        }
    }

    pub(super) async fn list_letters(
        &self,
        admitted: &Admitted,
        request: v1::ListDeadLettersRequest,
    ) -> Reply<v1::DeadLettersResponse> {
        self.managed_interface(admitted, &request.interface).await?;
        let (queue, after) =
            (Letters::of(&request.interface), Some(request.page_token.as_str()).filter(|it| !it.is_empty()));
        after.map_or(Ok(()), |token| check_code("page_token", token))?;
        let page =
            self.entries.list(queue.heads, Span { after, ..Span::new("", page_size(request.page_size)?) }).await?;
        let marks = self.entries.all(queue.replays, "").await?;
        let marked: BTreeSet<String> = marks.into_iter().map(|mark| mark.key).collect();
        let letters = page
            .rows
            .iter()
            .map(|head| Self::letter_summary(head, marked.contains(&head.key)))
            .collect::<Result<_>>()?;
        let next_page_token = page.rows.last().filter(|_| page.cut).map(|it| it.key.clone()).unwrap_or_default();
        let body = v1::DeadLettersResponse { letters, next_page_token, audit: None };
        self.release_interface(admitted, EventKind::InterfaceView, body, Vec::new()).await
    }

    pub(super) async fn letter_head(&self, letters: Letters, id: &str) -> Result<Entry> {
        check_code("id", id)?;
        self.entries.get(letters.heads, id).await?.ok_or_else(|| unknown("dead letter", id))
    }

    fn letter_summary(head: &Entry, replay: bool) -> Result<v1::DeadLetter> {
        let Head { direction, reason, attempts, size, .. } = head.json()?;
        Ok(v1::DeadLetter {
            id: head.key.clone(),
            direction: direction.to_string(),
            reason,
            at: head.updated.rfc3339_seconds(),
            attempts,
            replay,
            size,
            ..Default::default()
        })
    }

    pub(super) async fn whole_letter(&self, letters: Letters, head: &Entry) -> Result<v1::DeadLetter> {
        let body =
            self.entries.get(letters.bodies, &head.key).await?.map(|it| it.message::<v1::DeadLetter>()).transpose()?;
        let v1::DeadLetter { items, payload, .. } = body.unwrap_or_default();
        let replay = self.entries.get(letters.replays, &head.key).await?.is_some();
        Ok(v1::DeadLetter { items, payload, ..Self::letter_summary(head, replay)? })
    }
}
