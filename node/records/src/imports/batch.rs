//! Writes one batch of an import. A changed entry is encrypted and written. An unchanged one is only marked with the
//! import's id, and one that already has that mark does not reach the log. If an entry would weaken a record beyond the
//! source's limit, only its additions are written.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use model::base::error::RefusalCode;
use model::base::ids::{GroupId, RecordId};
use model::command::import::{ImportBatch, Seen};
use model::command::{Command, Imported, Outcome};
use model::records::record::{Dataset, Draft, Source};
use model::records::source::limit::HELD_FIELD;
use node_core::gate::Admitted;
use node_core::records::{DATASET, Heading, RecordType};
use node_core::runtime::error::ApiError;
use node_core::services::writing::propose::unexpected;
use proto::v1 as message;

use crate::imports::{ActiveImport, Entry, ImportKind, ImportService, LEVEL, add, fitting};
use crate::sources::compare::{Body, Compared, Listed, Tally, Unchanged, Weakened};

/// One group's part of a batch.
#[derive(Default)]
struct Share {
    drafts: Vec<Draft>,
    unchanged: Vec<Unchanged>,
    /// Records that stay as they are. They only get the import's mark, so that the sweep does not remove them.
    kept: Vec<(Dataset, RecordId)>,
}

impl ImportService {
    pub(super) async fn import_batch(
        &self,
        admitted: &Admitted,
        running: &ActiveImport,
        batch: (Vec<Entry>, Vec<String>),
    ) -> Result<message::ImportProgress, ApiError> {
        // The lock is fair, so a stream prepares its batches in order and occupies one thread.
        let parked = admitted.park();
        let (mut total, mut tally) = (running.tally.lock().await, Tally::default());
        drop(parked);
        let Compared { mut changed, weakened, unchanged, mut kept, mut rejected, .. } =
            self.runs.compare_batch(admitted, running, batch, &mut tally).await?;
        let is_allowed = self.runs.count_batch(admitted, running, &mut total, &tally).await?;
        for Weakened { row, listed, at_once } in weakened {
            let Some(refusal) = total.held.as_ref().filter(|_| !is_allowed) else {
                changed.push(listed);
                continue;
            };
            rejected.push(message::ImportRejection { row, field: HELD_FIELD.into(), reason: refusal.text.clone() });
            match at_once {
                Some(lookout) => changed.push(Listed { body: Body::Lookout(lookout), ..listed }),
                None => kept.push(listed.id),
            }
        }
        let papers = Vec::from_iter(changed.iter().filter_map(|it| match &it.body {
            Body::Document(paper) => paper.valid_paper(),
            Body::Lookout(_) => None,
        }));
        self.writer.mark_papers(admitted, &papers).await?;
        let drafts = self.encrypt_listed(admitted, running, changed).await?;
        if running.import_kind == ImportKind::Lookouts && !drafts.is_empty() {
            let _parked = admitted.park();
            self.replicas.pace_import().await;
        }
        drop(total);

        let ids = drafts.iter().map(|draft| &draft.id).chain(unchanged.iter().map(|it| &it.listed.id)).chain(&kept);
        let slots: Vec<_> = ids.map(|id| id.slot()).collect();
        let (routing, mut shares) = (self.shards.writable(admitted, &slots).await?, BTreeMap::<GroupId, Share>::new());
        for draft in drafts {
            shares.entry(routing.holder(draft.id.slot())?.id()).or_default().drafts.push(draft);
        }
        for entry in unchanged {
            shares.entry(routing.holder(entry.listed.id.slot())?.id()).or_default().unchanged.push(entry);
        }
        for id in kept {
            shares.entry(routing.holder(id.slot())?.id()).or_default().kept.push((DATASET, id));
        }
        let mut progress = message::ImportProgress { rejected, ..message::ImportProgress::default() };
        let sent = shares.into_iter().map(|(group, share)| self.import_share(admitted, running, group, share));
        for imported in join_all(sent).await {
            add(&mut progress, &imported?);
        }
        Ok(progress)
    }

    async fn encrypt_listed(
        &self,
        admitted: &Admitted,
        running: &ActiveImport,
        entries: Vec<Listed>,
    ) -> Result<Vec<Draft>, ApiError> {
        if entries.is_empty() {
            return Ok(Vec::new());
        }
        self.records.keys().ready_for(DATASET, admitted.left()?).await?;
        let (records, owner, list) = (self.records.clone(), admitted.caller.agency.clone(), running.source.clone());
        let encrypt_entry = move |Listed { id, reference, body }| {
            let source = Some(Source { list: list.clone(), reference });
            match body {
                Body::Lookout(lookout) => records.draft(id, &lookout, owner.clone(), LEVEL, Vec::new(), source),
                Body::Document(paper) => {
                    let (level, labels) = paper.audience(&owner);
                    records
                        .encrypt(Heading { source, level, labels, ..Heading::new(id, &*paper, owner.clone()) }, &*paper)
                }
            }
        };
        let encrypted =
            self.work.run(move || entries.into_iter().map(encrypt_entry).collect::<Result<Vec<_>, _>>()).await;
        encrypted.unwrap_or_else(|| Err(ApiError::Internal("encrypting a batch panicked".into())))
    }

    /// Proposes a share in commands of bounded size.
    async fn import_share(
        &self,
        admitted: &Admitted,
        running: &ActiveImport,
        group: GroupId,
        Share { mut drafts, mut unchanged, mut kept }: Share,
    ) -> Result<Imported, ApiError> {
        let mut total =
            Imported { unchanged: self.skip_marked(running, group, &mut unchanged)?, ..Imported::default() };
        while !(drafts.is_empty() && unchanged.is_empty() && kept.is_empty()) {
            let count = fitting(drafts.iter());
            let part: Vec<Draft> = drafts.drain(..count).collect();
            let drafts_to_resend = (!unchanged.is_empty()).then(|| part.clone());
            let command = ImportBatch {
                source: running.source.clone(),
                import: running.import,
                drafts: part,
                seen: unchanged
                    .iter()
                    .map(|it| Seen { dataset: DATASET, id: it.listed.id, content: it.content })
                    .collect(),
                kept: kept.clone(),
                event: self.import_event(admitted, running)?,
            };
            let outcome =
                self.writer.propose(group, admitted, self.gate.request_id(), Command::ImportBatch(command)).await?;
            match (outcome, drafts_to_resend) {
                (Outcome::Imported(imported), _) => {
                    total.created += imported.created;
                    total.updated += imported.updated;
                    total.unchanged += imported.unchanged;
                    unchanged.clear();
                    kept.clear();
                }
                // A stored record changed after the comparison. Resend the entries that looked unchanged with their
                // full content, and let the state machine compare them.
                (Outcome::Refused(refusal), Some(part)) if refusal.code == RefusalCode::StaleVersion => {
                    let entries = unchanged.drain(..).map(|it| it.listed).collect();
                    drafts.extend(part);
                    drafts.extend(self.encrypt_listed(admitted, running, entries).await?);
                }
                (other, _) => return Err(unexpected(other)),
            }
        }
        Ok(total)
    }

    /// Takes out the entries that need no write, and returns their number.
    fn skip_marked(
        &self,
        running: &ActiveImport,
        group: GroupId,
        unchanged: &mut Vec<Unchanged>,
    ) -> Result<u32, ApiError> {
        let Some(first) = unchanged.first_mut() else { return Ok(0) };
        // Send one entry anyway if the state machine must refuse a superseded import, or learn that the list is not
        // empty.
        let state = self.groups.get(group)?.read(|state| state.import(&running.source))?;
        first.is_marked &= state.is_some_and(|state| state.import == running.import && state.named > 0);
        let before = unchanged.len();
        unchanged.retain(|entry| !entry.is_marked);
        Ok((before - unchanged.len()) as u32)
    }
}
