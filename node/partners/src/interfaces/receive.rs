//! Exchange.Receive: stores a batch of inbound items, with a result for each.

use std::collections::{BTreeMap, BTreeSet};

use access::Act;
use futures_util::future::join_all;
use model::access::interface::{BODY_BYTES_MAX, Direction, ITEMS_MAX, ItemKind};
use model::audit::event::{ChangeKind, EventKind};
use model::base::error::{Invalid, RefusalCode};
use model::base::ids::{GroupId, RecordId, to_hex};
use model::base::text::bounded;
use model::command::interface::receive::ReceiveRecords;
use model::command::{Command, Outcome};
use node_core::gate::Admitted;
use node_core::records::RecordType;
use node_core::runtime::error::{ApiError, Result};
use node_core::services::partners::link::{Link, one_line};
use node_core::services::reference::Codes;
use node_core::services::writing::propose::unexpected;
use prost::Message;
use proto::items::take_photograph;
use proto::v1;
use serde_json::Value;

use crate::interfaces::change_limit::Reserved;
use crate::interfaces::item::{Body, Item, classify};
use crate::interfaces::letter_visibility::partner_record;
use crate::interfaces::plan::{Plan, Planned, Unwritten};
use crate::interfaces::{ATTEMPTS, InterfaceService, Reply, contended, term};

/// The size limit for the records of one command. A single record may exceed it.
const COMMAND_BYTES: usize = 384 * 1024;

/// The results so far, by the item's position.
type Results = BTreeMap<usize, v1::ItemResult>;

/// The photographs of items, with the positions and records of those items.
type Photographs = Vec<(usize, RecordId, Value)>;

/// Writes with the positions of their items.
type Writes = Vec<(usize, Box<Planned>)>;

fn done(id: RecordId, outcome: &str) -> v1::ItemResult {
    v1::ItemResult { outcome: outcome.into(), record: id.to_string(), ..Default::default() }
}

/// Bad input refuses one item. Any other error fails the call, which the sender repeats.
fn refusal(error: ApiError) -> Result<v1::ItemResult> {
    match error {
        ApiError::Invalid(Invalid { field, reason }) => {
            let outcome = Unwritten::Refused.to_string();
            Ok(v1::ItemResult { outcome, field, reason: one_line(&reason), ..Default::default() })
        }
        other => Err(other),
    }
}

impl InterfaceService {
    pub(super) async fn receive_items(
        &self,
        admitted: &Admitted,
        request: v1::ReceiveRequest,
    ) -> Reply<v1::ReceiveResponse> {
        let link = self.links.interface_link(admitted, &request.interface).await?;
        bounded("items", request.items.len(), ITEMS_MAX)?;
        // An oversized item fails the whole call, because it could not be kept as a dead letter.
        if let Some(at) = request.items.iter().position(|it| it.encoded_len() > BODY_BYTES_MAX) {
            return Err(Invalid::new(format!("items[{at}]"), format!("has more than {BODY_BYTES_MAX} bytes")).into());
        }
        let (mut results, mut photographs) = (Results::new(), Photographs::new());
        let pending = Box::pin(self.read_items(&link, &request.items, &mut results, &mut photographs)).await?;
        let papers = Vec::from_iter(pending.iter().filter_map(|(_, item)| match &item.body {
            Some(Body::Document { document, .. }) => document.valid_paper(),
            _ => None,
        }));
        Box::pin(self.writer.mark_papers(&link.admitted, &papers)).await?;
        Box::pin(self.store_items(&link, pending, &mut results)).await?;
        for (at, record, photograph) in photographs {
            let unstored = [Unwritten::Refused.code(), Unwritten::Superseded.code()];
            if results.get(&at).is_some_and(|it| !unstored.contains(&it.outcome.as_str()))
                && let Err(error) = Box::pin(self.store_photograph(&link, record, photograph)).await
            {
                results.insert(at, refusal(error)?);
            }
        }
        let mut results: Vec<_> = results.into_values().collect();
        // An empty batch is a heartbeat. A batch with only refused items does not count as an arrival, so the interface
        // can still become stale.
        if results.is_empty() || results.iter().any(|it| it.outcome != Unwritten::Refused.code()) {
            self.note_arrival(admitted, &request.interface).await?;
        }
        Box::pin(self.keep_refused_items(&link, request.items, &mut results)).await?;
        let mut counts = BTreeMap::<String, usize>::new();
        results.iter().for_each(|it| *counts.entry(it.outcome.clone()).or_default() += 1);
        let counts = counts.into_iter().map(|(outcome, count)| term(&outcome, count)).collect();
        self.release_interface(
            admitted,
            EventKind::InterfaceReceive,
            v1::ReceiveResponse { results, audit: None },
            counts,
        )
        .await
    }

    /// Returns the items that are still to be stored. Manifests have their own rules, and are stored at once.
    async fn read_items(
        &self,
        link: &Link,
        sent: &[v1::InterfaceItem],
        results: &mut Results,
        photographs: &mut Photographs,
    ) -> Result<Vec<(usize, Item)>> {
        let (mut pending, mut codes) = (Vec::new(), Codes::new(&self.groups, &self.gate));
        for (at, mut item) in sent.iter().cloned().enumerate() {
            let result = match classify(link, &mut item) {
                Ok((_, ItemKind::Manifest)) => {
                    Box::pin(self.manifest_service.receive_manifest_item(link, &item)).await.map(Some)
                }
                Ok((data_type, kind)) => self
                    .writer
                    .may_enter(&link.admitted, link.declaration.level)
                    .and_then(|()| {
                        let photograph = take_photograph(kind, &mut item.data);
                        Ok((self.read_item(link, data_type, kind, &item, &mut codes)?, photograph))
                    })
                    .map(|(item, photograph)| {
                        photographs.extend(photograph.filter(|_| item.body.is_some()).map(|it| (at, item.id, it)));
                        pending.push((at, item));
                        None
                    }),
                Err(error) => Err(error),
            };
            if let Some(result) = result.transpose() {
                results.insert(at, result.or_else(refusal)?);
            }
            tokio::task::coop::consume_budget().await;
        }
        Ok(pending)
    }

    /// Works in rounds, each with at most one change of a record, until every item has a result.
    async fn store_items(&self, link: &Link, mut pending: Vec<(usize, Item)>, results: &mut Results) -> Result<()> {
        if pending.iter().any(|(_, item)| item.kind == ItemKind::Lookout) {
            self.replicas.pace_import().await;
        }
        let (_turn, mut conflicts) = (self.admission.turn(&link.admitted).await, 0);
        while !pending.is_empty() {
            let slots: Vec<_> = pending.iter().map(|(_, item)| item.id.slot()).collect();
            self.shards.current(&link.admitted).await?;
            let routing = self.shards.writable(&link.admitted, &slots).await?;
            let mut shares = BTreeMap::<GroupId, Writes>::new();
            for (at, planned) in Box::pin(self.plan_round(link, &pending, results)).await? {
                shares.entry(routing.holder(planned.incoming.id.slot())?.id()).or_default().push((at, planned));
            }
            let proposed = shares.into_iter().map(|(group, writes)| self.write_inbound(link, group, writes));
            for written in join_all(proposed).await {
                results.extend(written?);
            }
            let before = pending.len();
            pending.retain(|(at, _)| !results.contains_key(at));
            conflicts += usize::from(pending.len() == before);
            if conflicts == ATTEMPTS {
                return Err(contended());
            }
        }
        Ok(())
    }

    async fn plan_round(&self, link: &Link, pending: &[(usize, Item)], results: &mut Results) -> Result<Writes> {
        let (mut writes, mut ids) = (Writes::new(), BTreeSet::new());
        let round = Vec::from_iter(pending.iter().filter(|(_, item)| ids.insert(item.id)));
        let wanted = Vec::from_iter(round.iter().map(|(_, item)| (item.kind.dataset(), item.id, None)));
        // Read the records before their traces (what is known of an id even without a record): if a change comes
        // between the two reads, the log refuses the write.
        let stored = self.store.get_many(&wanted).await?;
        let traces = self.store.traces(&wanted).await?;
        for (((at, item), stored), trace) in round.into_iter().zip(stored).zip(traces) {
            match self.plan_item(link, item, stored, trace).await {
                Ok(Plan::Write(planned)) => writes.push((*at, planned)),
                Ok(Plan::Skip(outcome)) => drop(results.insert(*at, done(item.id, outcome.code()))),
                Err(error) => drop(results.insert(*at, refusal(error)?)),
            }
            tokio::task::coop::consume_budget().await;
        }
        self.may_write_inbound(link, &writes)?;
        let harmful: Vec<usize> = writes.iter().filter(|(_, it)| it.harms).map(|(at, _)| *at).collect();
        let Reserved { granted, limit } = self.reserve_changes(link, harmful.len() as u32).await?;
        for at in harmful.into_iter().skip(granted as usize) {
            let reason = format!("removes or weakens a record, beyond the change limit of {limit} a day");
            results.insert(at, refusal(Invalid::new("operation", reason).into())?);
        }
        writes.retain(|(at, _)| !results.contains_key(at));
        Ok(writes)
    }

    /// Asks the access policies once for each dataset and kind of change.
    fn may_write_inbound(&self, link: &Link, writes: &Writes) -> Result<()> {
        let changes: BTreeSet<_> =
            writes.iter().filter_map(|(_, it)| Some((it.incoming.dataset, it.change?))).collect();
        for (dataset, change) in changes {
            let act = match change {
                ChangeKind::Created => Act::Create,
                ChangeKind::Removed => Act::Remove,
                _ => Act::Update,
            };
            let record = partner_record(&link.admitted, &link.declaration, dataset, link.declaration.level);
            self.gate.may(&link.admitted, act, record)?;
        }
        Ok(())
    }

    /// Returns the results of the stored items. An item that met a conflict has no result, and is planned again.
    async fn write_inbound(&self, link: &Link, group: GroupId, mut writes: Writes) -> Result<Results> {
        let mut results = Results::new();
        while !writes.is_empty() {
            let (mut records, mut outcomes, count) = (Vec::new(), Results::new(), fitting(&writes));
            for (at, planned) in writes.drain(..count) {
                let outcome = planned.change.map_or(Unwritten::Unchanged.code(), ChangeKind::code);
                outcomes.insert(at, done(planned.incoming.id, outcome));
                records.push(planned.incoming);
            }
            let request = self.gate.request_id();
            let event = self.writer.change_event(&link.admitted, EventKind::InterfaceReceive, request)?;
            let command = Command::ReceiveRecords(ReceiveRecords { records, event });
            match Box::pin(self.writer.propose(group, &link.admitted, request, command)).await? {
                Outcome::Done(()) => results.extend(outcomes),
                Outcome::Refused(it) if matches!(it.code, RefusalCode::StaleVersion | RefusalCode::WrongGroup) => {}
                other => return Err(unexpected(other)),
            }
        }
        Ok(results)
    }

    /// Stores the refused items as dead letters. A letter's id is the keyed digest of its item, so a repeated call
    /// makes no second letter.
    async fn keep_refused_items(
        &self,
        link: &Link,
        sent: Vec<v1::InterfaceItem>,
        results: &mut [v1::ItemResult],
    ) -> Result<()> {
        let mut letters = BTreeMap::new();
        for (item, result) in
            sent.into_iter().zip(results).filter(|(_, result)| result.outcome == Unwritten::Refused.code())
        {
            let (id, reason) =
                (to_hex(&self.case_writer.request_digest(&item).0), format!("{}: {}", result.field, result.reason));
            result.dead_letter.clone_from(&id);
            letters.insert(id.clone(), v1::DeadLetter { id, reason, items: vec![item], ..Default::default() });
        }
        if letters.is_empty() {
            return Ok(());
        }
        self.store_letters(link, Direction::Inbound, letters.into_values().collect()).await
    }
}

/// How many of the first writes go into one command.
fn fitting(writes: &Writes) -> usize {
    let mut bytes = 0;
    let fit = writes.iter().take_while(|(_, it)| {
        let draft = it.incoming.draft.as_ref();
        bytes += 384 + draft.map_or(0, |it| it.sealed.ciphertext.len() + size_of_val(&it.tokens[..]));
        bytes <= COMMAND_BYTES
    });
    fit.count().max(1)
}
