//! Everything about one person: `Persons.Get`.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use model::audit::event::{EventPayload, ResultRef};
use model::base::error::Invalid;
use model::base::ids::RecordId;
use model::base::limits::PAGE_BYTES_MAX;
use model::records::record::Dataset;
use node_core::audit::Unreleased;
use node_core::gate::Admitted;
use node_core::runtime::error::{ApiError, Result};
use node_core::services::reading::{audit_reference, record_id};
use node_core::services::requests::{TICK, tick_after};
use node_core::services::writing::handlers::Reply;
use prost::Message;
use proto::v1 as message;
use tokio::time::Instant;

use super::grouping::{Claim, Grouping, Reason};
use super::messages::sources;
use super::pool::Pool;
use super::{GET, PersonService, limited};

/// The default and the maximum number of listed records of one kind.
const LIMIT_DEFAULT: usize = 20;
const LIMIT_MAX: usize = 100;
/// The maximum number of listed records of all kinds together.
const LISTED_MAX: usize = 400;
const APART_MAX: usize = 10;
const CORRECTIONS_MAX: usize = 30;

impl PersonService {
    pub(super) async fn get_person(
        &self,
        admitted: &Admitted,
        request: message::GetPersonRequest,
    ) -> Reply<message::GetPersonResponse> {
        let (id, place, begun) = (record_id(request.id.trim())?, request.place as usize, Instant::now());
        let limit = limited("limit", request.limit, LIMIT_DEFAULT, LIMIT_MAX)?;
        let mut pool = Pool::new(self, admitted);
        let seen = self.requested(&pool.readers, id).await?;
        let mentions = seen.mentions();
        if mentions.is_empty() {
            return Err(Invalid::new("id", "this record does not name a person".into()).into());
        }
        if mentions.iter().all(|it| it.place != place) {
            return Err(Invalid::new("place", "this record has no such person".into()).into());
        }
        let named = Vec::from_iter(seen.people.iter().map(|it| it.names.first().cloned().unwrap_or_default()));
        pool.records.insert(id, seen);
        let mut body = if request.alone {
            let alone = Grouping::of(mentions, &BTreeSet::new());
            pool.own_records(&alone, start_of(&alone, (id, place))?, limit).await?
        } else {
            // A missing group may hold a warning or a correction, so the page is whole or fails.
            self.shards.current(admitted).await?.whole()?;
            Box::pin(pool.whole_page((id, place), limit)).await?
        };
        body.named = named;
        let payload = EventPayload { results: pool.shown(id, &body)?, ..admitted.payload() };
        // Round the duration up: the audit event records it, and it must not reveal the time spent on hidden records.
        self.work.hold_until(tick_after(begun, Instant::now(), TICK)).await;
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(GET.kind), payload)).await
    }
}

fn start_of(grouping: &Grouping, (id, place): (RecordId, usize)) -> Result<usize> {
    grouping.find(id, place).ok_or(ApiError::NoRecord)
}

impl Pool<'_> {
    async fn whole_page(&mut self, requested: (RecordId, usize), limit: usize) -> Result<message::GetPersonResponse> {
        let grouping = self.gather(requested).await?;
        let (start, before) = (start_of(&grouping, requested)?, self.records.len());
        let journeys = self.add_journeys(&grouping, start).await?;
        let grouping = if self.records.len() == before { grouping } else { self.group().await? };
        let companions = self.listed_companions(&grouping, start_of(&grouping, requested)?, &journeys)?;
        let grouping = self.complete(grouping, &companions).await?;
        let start = start_of(&grouping, requested)?;
        let mut body = self.own_records(&grouping, start, limit).await?;
        (body.companions, body.more_companions) = self.companion_messages(&grouping, start, &journeys).await?;
        for apart in grouping.kept_apart(start).into_iter().take(APART_MAX) {
            let person = Some(self.person_message(&grouping, vec![apart.mention]).await?);
            let record = Some(self.record_message(&grouping.mentions[apart.mention])?);
            let (reason, document) = (apart.obstacle.code().into(), apart.document.unwrap_or_default());
            body.apart.push(message::PersonApart { person, record, reason, document });
        }
        body.corrections = self.correction_messages(&grouping, start)?;
        body.unchecked =
            self.inaccessible_parts().into_iter().chain(self.gaps.iter().copied()).map(String::from).collect();
        Ok(body)
    }

    /// The person, and the newest records of each kind together with the records that connect them to the requested
    /// one.
    async fn own_records(&self, grouping: &Grouping, start: usize, limit: usize) -> Result<message::GetPersonResponse> {
        let ties = grouping.ties_towards(start);
        let (mut listed, mut totals) = (BTreeSet::from([start]), BTreeMap::new());
        for &at in grouping.members(start) {
            let total: &mut usize = totals.entry(grouping.mentions[at].kind).or_default();
            *total += 1;
            let is_listed = *total <= limit || !self.get(grouping.mentions[at].record)?.warnings.is_empty();
            let mut next = is_listed.then_some(at);
            while let Some(at) = next.filter(|at| listed.len() < LISTED_MAX && !listed.contains(at)) {
                listed.insert(at);
                next = ties.get(&at).map(|(towards, _)| *towards);
            }
        }
        let (mut records, mut bytes) = (Vec::new(), 0);
        for &at in &listed {
            let mut record = self.record_message(&grouping.mentions[at])?;
            if let Some(&(towards, reason)) = ties.get(&at) {
                let other = Some(&grouping.mentions[towards]).filter(|_| listed.contains(&towards));
                record.tie = Some(message::GroupingTie {
                    reason: reason.code().into(),
                    document: if let Reason::Document(number) = reason { number.clone() } else { String::new() },
                    other: other.map(|it| it.record.to_string()).unwrap_or_default(),
                    other_place: other.map_or(0, |it| it.place as u32),
                });
            }
            if bytes < PAGE_BYTES_MAX {
                Box::pin(self.add_details(grouping.mentions[at].record, &mut record)).await?;
            }
            bytes += record.encoded_len();
            records.push(record);
        }
        listed.remove(&start);
        let start_first = Vec::from_iter([start].into_iter().chain(listed));
        let person = Some(self.person_message(grouping, start_first).await?);
        let totals =
            totals.into_iter().map(|(kind, it)| message::GroupedTotal { kind: kind.to_string(), records: it as u32 });
        Ok(message::GetPersonResponse { person, records, totals: totals.collect(), ..Default::default() })
    }

    fn correction_messages(&self, grouping: &Grouping, start: usize) -> Result<Vec<message::GroupingCorrection>> {
        let is_own = |at: &usize| grouping.group_id(*at) == grouping.group_id(start);
        let mut corrections = Vec::from_iter(self.corrections.values());
        corrections.sort_by_key(|it| Reverse((it.header.created.at, it.header.id)));
        let mut messages = Vec::new();
        for correction in corrections {
            let [from, to] = [correction.statement.from, correction.statement.to].map(|id| grouping.of_record(id));
            let end = |all: &[usize]| all.iter().copied().find(is_own).or(all.first().copied());
            let Some((record, other)) = end(from).zip(end(to)) else { continue };
            if (!is_own(&record) && !is_own(&other)) || messages.len() == CORRECTIONS_MAX {
                continue;
            }
            messages.push(message::GroupingCorrection {
                id: correction.header.id.to_string(),
                verdict: correction.verdict().into(),
                record: Some(self.record_message(&grouping.mentions[record])?),
                other: Some(self.record_message(&grouping.mentions[other])?),
                reason: correction.reason.clone(),
                owner: correction.header.owner.to_string(),
                created_by: correction.header.created.by.to_string(),
                created_at: correction.header.created.at.rfc3339_seconds(),
                applied: correction.statement.claim == Claim::Different
                    || (is_own(&record) && is_own(&other) && (from.len(), to.len()) == (1, 1)),
            });
        }
        Ok(messages)
    }

    /// What the caller's account cannot search. It does not depend on whether there are such records.
    fn inaccessible_parts(&self) -> Vec<&'static str> {
        let readers = &self.readers;
        let parts = [
            (
                &readers.records,
                Dataset::Tecs,
                "lookouts, subject records, documents and cases: your account may not view them",
            ),
            (&readers.crossings, Dataset::Bci, "crossings: your account may not view them"),
            (&readers.manifests, Dataset::Apis, "flights: your account may not view them"),
            (&readers.records, Dataset::Niis, "I-94s: your account may not view them"),
            (&readers.records, Dataset::Seacats, "seizures: your account may not view them"),
        ];
        let lacks = |dataset: &Dataset| {
            readers.admitted.authorised.as_ref().is_some_and(|on| !on.known.principal.datasets.contains(dataset))
        };
        parts.into_iter().filter(|(reader, dataset, _)| reader.is_none() || lacks(dataset)).map(|it| it.2).collect()
    }

    /// Every record that an answer shows, the requested one first.
    fn shown(&self, requested: RecordId, body: &message::GetPersonResponse) -> Result<Vec<ResultRef>> {
        let companions = body.companions.iter().map(|it| &it.person);
        let persons = companions.chain(body.apart.iter().map(|it| &it.person)).chain([&body.person]);
        let mut ids = BTreeSet::from_iter(persons.flat_map(|it| sources(it.as_ref())));
        let mut links = Vec::new();
        for shown in &body.corrections {
            let Some(correction) = self.corrections.get(&record_id(&shown.id)?) else { continue };
            ids.extend([correction.statement.from, correction.statement.to]);
            links.push(audit_reference(correction.header.id, correction.header.version));
        }
        ids.remove(&requested);
        let mut results = Vec::new();
        for id in [requested].into_iter().chain(ids) {
            results.push(audit_reference(id, self.get(id)?.header().version));
        }
        results.extend(links);
        Ok(results)
    }
}
