//! Loads: subject records and crossings of another system, in bulk, by the steps of an import (`mod.rs`).

use std::collections::BTreeMap;

use futures_util::future::join_all;
use model::access::function::Function;
use model::audit::event::EventKind;
use model::base::error::Invalid;
use model::base::ids::{GroupId, RecordId, SourceList, check_code};
use model::base::limits::IMPORT_BATCH_MAX;
use model::command::load::{LoadRecords, Loaded};
use model::command::{Command, Outcome};
use model::records::lookout::bounded;
use model::records::record::{AccessLevel, Draft, RecordKind, Source};
use model::records::retention::Basis;
use model::records::subject::check_narratives;
use node_core::gate::{Admitted, Need};
use node_core::keys::expiry::bucket_of_crossing;
use node_core::records::{CROSSINGS, DATASET, Heading};
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::reference::Codes;
use node_core::services::requests::Call;
use node_core::services::writing::propose::unexpected;
use node_core::services::writing::writer;
use proto::convert::subjects::subject_from;
use proto::v1 as message;
use proto::v1::load_request;
use tonic::{Request, Response, Status, Streaming};

use crate::imports::{Begin, ImportKind, ImportService, Progress, Step, add, fitting};

const LOAD: Call = Call::new("load", EventKind::Load, Function::ListImport);

impl From<load_request::Step> for Step {
    fn from(step: load_request::Step) -> Self {
        match step {
            load_request::Step::Begin(message::ImportBegin { source, import_id }) => {
                Self::Begin(Begin { source, import_id, import_kind: ImportKind::Records })
            }
            load_request::Step::Batch(batch) => Self::Load(batch.entries),
            load_request::Step::Finish(_) => Self::Finish,
        }
    }
}

rpcs! { loads_server::Loads for ImportService, |service, admitted, call, it| {
}
    type LoadStream = Progress;

    async fn load(&self, request: Request<Streaming<message::LoadRequest>>) -> Result<Response<Progress>, Status> {
        self.import_stream(LOAD, request, |message| message.step.map(Step::from)).await
    }
}

impl ImportService {
    /// Loads one batch. An invalid entry is rejected without affecting the others.
    pub(super) async fn load(
        &self,
        admitted: &Admitted,
        source: &SourceList,
        entries: Vec<message::LoadEntry>,
    ) -> Result<message::ImportProgress, ApiError> {
        bounded("entries", entries.len(), IMPORT_BATCH_MAX)?;
        self.may_load(admitted, &entries).await?;
        let (mut progress, mut codes, mut all) =
            (message::ImportProgress::default(), Codes::new(&self.groups, &self.gate), Vec::new());
        for entry in entries {
            let row = entry.row;
            match self.loaded(admitted, source, entry, &mut codes).await {
                Ok(loaded) => all.push((row, loaded)),
                Err(ApiError::Invalid(Invalid { field, reason })) => {
                    progress.rejected.push(message::ImportRejection { row, field, reason });
                }
                Err(error) => return Err(error),
            }
        }
        let slots: Vec<_> = all.iter().map(|(_, loaded)| loaded.draft.id.slot()).collect();
        let (routing, mut shares) = (self.shards.writable(admitted, &slots).await?, BTreeMap::<GroupId, Vec<_>>::new());
        let wanted = Vec::from_iter(all.iter().map(|(_, it)| (it.draft.dataset, it.draft.id, None)));
        let traces = self.store.traces(&wanted).await?;
        for ((slot, loaded), trace) in slots.into_iter().zip(all).zip(traces) {
            // Skip a purged record here. The group would skip it too, but by then its log and the backups would hold a
            // copy.
            if trace.was_purged {
                progress.unchanged += 1;
                continue;
            }
            shares.entry(routing.holder(slot)?.id()).or_default().push(loaded);
        }
        for done in join_all(shares.iter().map(|(group, share)| self.load_share(admitted, *group, share))).await {
            let done = done?;
            progress.created += done.created;
            progress.unchanged += done.unchanged;
            progress.rejected.extend(done.rejected);
        }
        Ok(progress)
    }

    /// A bulk load needs the same permissions as individual writes.
    async fn may_load(&self, admitted: &Admitted, entries: &[message::LoadEntry]) -> Result<(), ApiError> {
        self.writer.may_enter(admitted, AccessLevel::One)?;
        for (is_in_batch, function, dataset) in [
            (entries.iter().any(|entry| entry.subject.is_some()), Function::RecordCreate, DATASET),
            (entries.iter().any(|entry| entry.crossing.is_some()), Function::CrossingRecord, CROSSINGS),
        ] {
            if is_in_batch {
                let mut maker = admitted.clone();
                self.gate.authorise(&mut maker, Need::Function(function)).await?;
                self.writer.may_make(&maker, dataset, AccessLevel::One, &[])?;
                self.records.keys().ready_for(dataset, admitted.left()?).await?;
            }
        }
        Ok(())
    }

    async fn loaded(
        &self,
        admitted: &Admitted,
        list: &SourceList,
        entry: message::LoadEntry,
        codes: &mut Codes<'_>,
    ) -> Result<Loaded, ApiError> {
        let message::LoadEntry { row: _, source_ref: reference, subject, crossing } = entry;
        check_code("source_ref", &reference)?;
        let owner = admitted.caller.agency.clone();
        // Codes contain no spaces, so these ids cannot collide with a list's or another agency's.
        let id = |kind: RecordKind| RecordId::of_source(&format!("{kind} {owner} {list}"), &reference);
        let source = Some(Source { list: list.clone(), reference: reference.clone() });
        match (subject, crossing) {
            (Some(subject), None) => {
                let body = subject_from(subject, &writer(admitted, admitted.request))?;
                check_narratives(&body.narratives, &[], &admitted.caller.user)?;
                let heading = Heading { source, ..Heading::new(id(RecordKind::Subject), &body, owner) };
                Ok(Loaded { draft: self.records.encrypt(heading, &body)?, at: None })
            }
            (None, Some(past)) => {
                let id = id(RecordKind::Crossing);
                let (at, crossing) = self.dispositions.past_crossing(admitted, id, &past, codes)?;
                self.records.keys().provide(bucket_of_crossing(Basis::of_crossing(&crossing, at))).await?;
                let draft = Draft { source, ..self.records.crossing_draft_at(at, id, &crossing, owner)? };
                Ok(Loaded { draft, at: Some(at) })
            }
            _ => Err(Invalid::new("subject", "an entry is either a subject record or a crossing".into()).into()),
        }
    }

    async fn load_share(
        &self,
        admitted: &Admitted,
        group: GroupId,
        share: &[(u64, Loaded)],
    ) -> Result<message::ImportProgress, ApiError> {
        let (mut progress, mut rest) = (message::ImportProgress::default(), share);
        while !rest.is_empty() {
            let (part, others) = rest.split_at(fitting(rest.iter().map(|(_, loaded)| &loaded.draft)));
            rest = others;
            let (request, records) = (self.gate.request_id(), part.iter().map(|(_, loaded)| loaded.clone()).collect());
            let command = LoadRecords { records, event: self.writer.change_event(admitted, LOAD.kind, request)? };
            match self.writer.propose(group, admitted, request, Command::LoadRecords(command)).await? {
                Outcome::Imported(imported) => add(&mut progress, &imported),
                other => return Err(unexpected(other)),
            }
        }
        if progress.unchanged == 0 {
            return Ok(progress);
        }
        // An entry with different content must not be counted as unchanged.
        self.groups.get(group)?.linearize(admitted.left()?).await?;
        let wanted = Vec::from_iter(share.iter().map(|(_, it)| (it.draft.dataset, it.draft.id, Some(1))));
        for ((row, Loaded { draft, .. }), first) in share.iter().zip(self.store.get_many(&wanted).await?) {
            if first.is_some_and(|first| first.header.content != draft.content) {
                let reason = format!("was loaded with different content as record {}; a load only adds", draft.id);
                progress.rejected.push(message::ImportRejection { row: *row, field: "ref".into(), reason });
                progress.unchanged = progress.unchanged.saturating_sub(1);
            }
        }
        Ok(progress)
    }
}
