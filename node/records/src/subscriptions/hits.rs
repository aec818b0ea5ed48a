//! Delivers hits and their notices. A stored hit only names its record, which is read under the owner's current access.

use std::collections::BTreeSet;

use model::access::admit::{Hidden, Visible};
use model::access::function::Function;
use model::base::ids::RecordId;
use model::base::limits::PAGE_BYTES_MAX;
use model::records::lookout::Action;
use model::records::record::{RecordKind, RecordState, StoredRecord};
use model::records::travel_document::{DocumentStatus, TravelDocument};
use model::screening::primary::{Cause, of_document};
use model::screening::subscription::NOTICE_KIND;
use model::screening::verdict::Findings;
use node_core::gate::Admitted;
use node_core::records::DATASET;
use node_core::records::entries::{Batch, Expect, Span};
use node_core::runtime::error::ApiError;
use node_core::services::requests::page_size;
use node_core::services::search::input::QueryInput;
use node_core::services::search::messages::evidence_message;
use node_core::services::writing::handlers::Reply;
use prost::Message;
use proto::convert::verdict::verdict_to;
use proto::v1 as message;
use search::PreparedRecord;
use search::grade::Grade;

use crate::subscriptions::state::{Address, Edit, Progress, hit_key, reported_key};
use crate::subscriptions::{HITS, SubscriptionService};

const PAGE_HITS_MAX: usize = 100;

struct HitsPage {
    body: message::SubscriptionHitsResponse,
    shown: Vec<Visible<StoredRecord>>,
    /// The keys of the reported matches whose hits are withheld or withdrawn.
    undelivered: BTreeSet<String>,
}

/// The subscription and the number of hits in the id of a notice, if it is such a notice.
pub fn notice_of(id: &str) -> Option<(RecordId, u32)> {
    let (subscription, hits) = id.split_once('/')?;
    Some((subscription.parse().ok()?, hits.parse().ok()?))
}

fn verdict_of(hit: &message::SubscriptionHit) -> message::Verdict {
    let action = hit.lookout.as_ref().and_then(|lookout| Action::from_code(&lookout.action));
    let of_document = of_document(1, &hit.document_state, false).into_iter().map(|ground| ground.cause);
    let causes = action.map(|action| Cause::of(action, hit.possible)).into_iter().chain(of_document);
    verdict_to(Findings::new(causes, Vec::new(), true).verdict())
}

impl SubscriptionService {
    pub(super) async fn subscription_hits(
        &self,
        admitted: &Admitted,
        request: message::SubscriptionHitsRequest,
    ) -> Reply<message::SubscriptionHitsResponse> {
        let address = Address::named(admitted, &request.subscription)?;
        loop {
            let HitsPage { body, shown, undelivered } = self.subscription_page(admitted, address, &request).await?;
            // Forget the matches whose hits were withheld or withdrawn, so that they are reported again if they recur.
            let mut forget = Batch::default();
            for key in undelivered {
                if self.entries.get(address.results(), &key).await?.is_some() {
                    forget.delete(address.results(), &key, Expect::Any);
                }
            }
            if forget.is_empty() {
                return self.reader.release_showing(admitted, HITS, &shown, body).await;
            }
            // The page is then read again: if a match has returned meanwhile, the worker treated it as already
            // reported.
            self.entries.write(forget, None, admitted.left()?).await?;
        }
    }

    async fn subscription_page(
        &self,
        admitted: &Admitted,
        address: Address,
        request: &message::SubscriptionHitsRequest,
    ) -> Result<HitsPage, ApiError> {
        let size = page_size(request.page_size)?;
        self.entries.catch_up(address.heads(), admitted.left()?).await?;
        let (head, _) = self.subscription_head(address).await?;
        // Catch up after reading the head, so that this node's copy of a record is never older than its hit. With an
        // older copy, the hit would wrongly count as withheld or withdrawn.
        self.store.catch_up(None, admitted.left()?).await?;
        let last = request.after.unwrap_or(head.progress.acknowledged).min(head.progress.hits);
        let (after, size) = (hit_key(last), size.min(PAGE_HITS_MAX).min((head.progress.hits - last) as usize));
        let page =
            self.entries.list(address.results(), Span { after: Some(&after), ..Span::new("hit/", size) }).await?;
        let subscription = Some(head.message(admitted.at, self.searcher.list_gap(admitted)?.as_ref()));
        let mut body = message::SubscriptionHitsResponse { subscription, last, ..Default::default() };
        let (mut shown, mut bytes, mut undelivered) = (Vec::new(), 0, BTreeSet::new());
        let (mut hits, mut wanted) = (Vec::new(), Vec::new());
        for entry in page.rows {
            let hit: message::SubscriptionHit = entry.message()?;
            wanted.push((DATASET, hit.record.parse::<RecordId>()?, None));
            hits.push(hit);
        }
        for (mut hit, record) in hits.into_iter().zip(self.store.get_many(&wanted).await?) {
            body.last = hit.number;
            let record = record.filter(|record| record.header.kind != RecordKind::EnhancedDocument);
            let Some(record) = record.and_then(|record| admitted.visibility.admit(Hidden::new(record)).ok()) else {
                body.withheld += 1;
                undelivered.insert(reported_key(hit.row, &hit.record));
                continue;
            };
            self.describe_subscription_hit(admitted, &mut hit, record.get())?;
            hit.verdict = (!hit.withdrawn).then(|| verdict_of(&hit));
            undelivered.extend(hit.withdrawn.then(|| reported_key(hit.row, &hit.record)));
            bytes += hit.encoded_len();
            body.hits.push(hit);
            shown.push(record);
            if bytes > PAGE_BYTES_MAX {
                break;
            }
            tokio::task::yield_now().await;
        }
        body.more = body.last < head.progress.hits;
        Ok(HitsPage { body, shown, undelivered })
    }

    /// Adds the record's current content to a hit. If the record no longer matches, the hit is only marked as
    /// withdrawn.
    fn describe_subscription_hit(
        &self,
        admitted: &Admitted,
        hit: &mut message::SubscriptionHit,
        record: &StoredRecord,
    ) -> Result<(), ApiError> {
        let (header, tables) = (&record.header, &*self.tables);
        hit.withdrawn = header.state != RecordState::Active;
        if hit.withdrawn {
            return Ok(());
        }
        if header.kind != RecordKind::Lookout {
            hit.withdrawn = self.records.decrypt_as::<TravelDocument>(record)?.status == DocumentStatus::Valid;
            return Ok(());
        }
        let (lookout, source) = (self.records.decrypt_lookout(record)?, header.source.as_ref());
        let input = QueryInput::read(&hit.query.clone().unwrap_or_default(), admitted.at, tables)?;
        let query = input.screening_query(
            admitted.at,
            &self.searcher.rules(admitted.caller.purpose.clone())?,
            &admitted.visibility,
            tables,
        );
        let prepared = PreparedRecord::new(&lookout, tables);
        let (query, list) = (query.with_possible(), source.map(|it| &it.list));
        hit.withdrawn = query.searches.iter().filter(|it| query.is_judged_by(it, list)).all(|it| {
            let scored = search::score(&it.query, &it.prepared, &lookout, &prepared, tables);
            query.grade(it, list, &lookout, &prepared, &scored, tables) == Grade::Nothing
        });
        if hit.withdrawn {
            return Ok(());
        }
        let (_, explained) = query.explain(list, &lookout, &prepared, tables);
        let presence = header.life.presence(admitted.at);
        hit.lookout = Some(message::Hit {
            id: hit.record.clone(),
            version: header.version,
            source: source.map(|source| source.list.to_string()).unwrap_or_default(),
            source_ref: source.map(|source| source.reference.clone()).unwrap_or_default(),
            name: lookout.display_name().to_string(),
            score: explained.score.fraction(),
            action: lookout.action.to_string(),
            reason: lookout.reason,
            explanation: explained.evidence.into_iter().map(evidence_message).collect(),
            sentence: explained.sentence,
            overridden: None,
            document_state: hit.document_state.clone(),
            overdue: presence.overdue,
            off_primary: !presence.on_primary,
        });
        Ok(())
    }

    /// One notice for each of the caller's subscriptions that has hits. The notices are derived from the stored
    /// subscription state, so none can be lost.
    pub(crate) async fn subscription_notices(
        &self,
        admitted: &Admitted,
        with_read: bool,
    ) -> Result<Vec<message::Notice>, ApiError> {
        let mut notices = Vec::new();
        if self.gate.with_function(admitted, Function::BatchVetting).is_none() {
            return Ok(notices);
        }
        for head in self.own_subscriptions(admitted).await? {
            let Progress { hits, last_hit, noticed, .. } = head.progress;
            let (id, read) = (format!("{}/{hits}", head.address.id), noticed >= hits);
            if hits > 0 && (with_read || !read) {
                notices.push(message::Notice {
                    key: RecordId::of_object(NOTICE_KIND, &format!("{id}/{}", last_hit.0)).to_string(),
                    id,
                    owner: admitted.caller.user.to_string(),
                    kind: NOTICE_KIND.into(),
                    at: last_hit.rfc3339(),
                    record: head.address.id.to_string(),
                    version: hits.into(),
                    name: head.name,
                    read,
                    ..Default::default()
                });
            }
        }
        Ok(notices)
    }

    /// Marks notices as read. Their hits stay unread.
    pub(crate) async fn read_subscription_notices(
        &self,
        admitted: &Admitted,
        notices: &[(RecordId, u32)],
    ) -> Result<(), ApiError> {
        for head in self.own_subscriptions(admitted).await? {
            let hits = notices.iter().filter(|(id, _)| *id == head.address.id).map(|(_, hits)| *hits).max();
            let Some(hits) = hits else { continue };
            let edit: &Edit<'_> = &|head, _| {
                head.progress.noticed = head.progress.noticed.max(hits.min(head.progress.hits));
                Ok(())
            };
            self.update_subscription(head.address, None, edit).await?;
        }
        Ok(())
    }
}
