//! Creates, fills, lists, extends and cancels subscriptions.

use model::audit::event::ChangeKind;
use model::base::error::Invalid;
use model::base::ids::RecordId;
use model::base::time::UnixMillis;
use model::command::Changed;
use model::identity::licence;
use model::records::case::Day;
use model::records::lookout::{bounded, text};
use model::screening::subscription::{NAME_CHARS_MAX, PART_BYTES_MAX, PART_QUERIES_MAX, PARTS_MAX, ROWS_MAX};
use node_core::audit::Released;
use node_core::gate::{Admitted, Delegation};
use node_core::records::entries::{Batch, Expect, is_conflict};
use node_core::runtime::error::ApiError;
use node_core::services::requests::{Call, request_id};
use node_core::services::search::input::QueryInput;
use node_core::services::writing::handlers::Reply;
use prost::Message;
use proto::v1 as message;

use crate::subscriptions::state::{ATTEMPTS, Added, Address, Edit, Head, Progress, part_key};
use crate::subscriptions::{ACKNOWLEDGE, ADD_ROWS, CANCEL, CREATE, EXTEND, LIST, SubscriptionService};

/// The most subscriptions that one owner may have.
const SUBSCRIPTIONS_MAX: usize = 50;
const DAYS_MAX: u32 = 366;
/// The size limit of one query. It is low because each hit stores a copy of its query.
const QUERY_BYTES_MAX: usize = 8 << 10;

fn last_day(until: &str, now: UnixMillis) -> Result<Day, Invalid> {
    let (day, today) = (Day::read("until", until)?, Day::of(now));
    let latest = today.plus(DAYS_MAX);
    if (today..=latest).contains(&day) {
        Ok(day)
    } else {
        Err(Invalid::new("until", format!("must be from {today} to {latest}")))
    }
}

fn not_ended(head: &Head, now: UnixMillis) -> Result<(), Invalid> {
    let ended = || Invalid::new("subscription", "has ended; subscribe the file again".into());
    if now < head.ends() { Ok(()) } else { Err(ended()) }
}

fn check_size(rows: &[message::SubscriptionRow]) -> Result<(), Invalid> {
    bounded("rows", rows.len(), PART_QUERIES_MAX)?;
    bounded("rows.queries", rows.iter().map(|row| row.queries.len()).sum(), PART_QUERIES_MAX)?;
    if rows.is_empty() || rows.iter().map(Message::encoded_len).sum::<usize>() > PART_BYTES_MAX {
        return Err(Invalid::new("rows", format!("expected at least one row and at most {PART_BYTES_MAX} bytes")));
    }
    match rows.iter().find(|row| row.queries.iter().any(|query| query.encoded_len() > QUERY_BYTES_MAX)) {
        Some(row) => Err(Invalid::new("rows", format!("row {}: a query has over {QUERY_BYTES_MAX} bytes", row.row))),
        None => Ok(()),
    }
}

impl SubscriptionService {
    pub(super) async fn create_subscription(
        &self,
        admitted: &Admitted,
        request: message::CreateSubscriptionRequest,
    ) -> Reply<message::ChangeResponse> {
        let (change_request, until) = (request_id(&request.request_id)?, last_day(&request.until, admitted.at)?);
        text("name", &request.name, NAME_CHARS_MAX, true)?;
        if !(1..=ROWS_MAX).contains(&(request.rows as usize)) {
            return Err(Invalid::new("rows", format!("is {}, must be 1 to {ROWS_MAX}", request.rows)).into());
        }
        let address = Address::own(admitted, RecordId::of_object("subscription", &change_request.to_string()));
        let others = self.own_subscriptions(admitted).await?.iter().filter(|head| head.address != address).count();
        if others >= SUBSCRIPTIONS_MAX {
            let reason = format!("you have {SUBSCRIPTIONS_MAX} already; cancel one");
            return Err(Invalid::new("subscription", reason).into());
        }
        let head = Head {
            address,
            owner: Delegation::of(admitted),
            name: request.name.clone(),
            created: admitted.at,
            until,
            rows: request.rows,
            added: Added::default(),
            progress: Progress::default(),
            cancelled: false,
        };
        let (mut batch, request_bytes) =
            (Batch::default(), [address.key().into_bytes(), request.encode_to_vec()].concat());
        batch.put_json(address.heads(), &address.key(), Expect::Absent, &head, None)?;
        let changed =
            self.writer.write_entries_audited(admitted, CREATE.kind, change_request, &request_bytes, batch).await?;
        Ok(Released::by_outbox(&Changed { id: address.id, ..changed }, Vec::new()))
    }

    pub(super) async fn add_subscription_rows(
        &self,
        admitted: &Admitted,
        mut request: message::AddSubscriptionRowsRequest,
    ) -> Reply<message::ChangeResponse> {
        check_size(&request.rows)?;
        let queries = request.rows.iter_mut().flat_map(|row| &mut row.queries);
        queries.filter(|it| licence::is_barcode(&it.mrz)).for_each(|it| it.mrz = licence::condensed(&it.mrz));
        let (mut warnings, mut unchecked) = (Vec::new(), 0);
        for row in &request.rows {
            let gaps = self.subscription_gaps(row, admitted.at);
            unchecked += u32::from(row.incomplete || !gaps.is_empty());
            if !gaps.is_empty() {
                warnings.push(message::Warning { field: format!("row {}", row.row), text: gaps.join("; ") });
            }
        }
        let encoded = request.encode_to_vec();
        let edit: &Edit<'_> = &|head, batch| {
            not_ended(head, admitted.at)?;
            let (ends, added) = (head.ends(), &mut head.added);
            for row in &request.rows {
                if row.row <= added.last_row {
                    return Err(
                        Invalid::new("rows", format!("row {} must be above {}", row.row, added.last_row)).into()
                    );
                }
                (added.last_row, added.rows) = (row.row, added.rows + 1);
            }
            if added.rows > head.rows || added.parts as usize >= PARTS_MAX {
                let reason = format!("the subscription takes {} rows, in at most {PARTS_MAX} calls", head.rows);
                return Err(Invalid::new("rows", reason).into());
            }
            batch.put(head.address.rows(), &part_key(added.parts), Expect::Absent, encoded.clone(), Some(ends));
            added.parts += 1;
            added.unchecked += unchecked;
            Ok(())
        };
        let ids = [request.request_id.as_str(), request.subscription.as_str()];
        Ok(Released::by_outbox(&self.change_subscription(admitted, ADD_ROWS, ids, &encoded, edit).await?, warnings))
    }

    /// The parts of a row that cannot be screened, apart from what the sender has already flagged as incomplete.
    fn subscription_gaps(&self, row: &message::SubscriptionRow, at: UnixMillis) -> Vec<String> {
        let mut gaps = Vec::from_iter((row.queries.is_empty() && !row.incomplete).then(|| "has no query".to_string()));
        for query in &row.queries {
            match QueryInput::read(query, at, &self.tables) {
                Ok(input) => gaps.extend(input.presented.checklist.unchecked().map(|part| part.to_string())),
                Err(invalid) => gaps.push(invalid.to_string()),
            }
        }
        gaps.dedup();
        gaps
    }

    pub(super) async fn list_subscriptions(
        &self,
        admitted: &Admitted,
        _: message::ListSubscriptionsRequest,
    ) -> Reply<message::ListSubscriptionsResponse> {
        let (heads, gap) = (self.own_subscriptions(admitted).await?, self.searcher.list_gap(admitted)?);
        let subscriptions = heads.iter().map(|it| it.message(admitted.at, gap.as_ref())).collect();
        self.reader
            .release_showing(admitted, LIST, &[], message::ListSubscriptionsResponse { subscriptions, audit: None })
            .await
    }

    pub(super) async fn extend_subscription(
        &self,
        admitted: &Admitted,
        request: message::ExtendSubscriptionRequest,
    ) -> Reply<message::ChangeResponse> {
        let until = last_day(&request.until, admitted.at)?;
        let edit: &Edit<'_> = &|head, batch| {
            not_ended(head, admitted.at)?;
            if until < head.until {
                return Err(Invalid::new("until", format!("is before the current last day, {}", head.until)).into());
            }
            // The owner may have moved to another station.
            (head.until, head.owner) = (until, Delegation::of(admitted));
            for part in 0..head.added.parts {
                batch.renew(head.address.rows(), &part_key(part), Expect::Any, Some(head.ends()));
            }
            Ok(())
        };
        let ids = [request.request_id.as_str(), request.subscription.as_str()];
        let changed = self.change_subscription(admitted, EXTEND, ids, &request.encode_to_vec(), edit).await?;
        Ok(Released::by_outbox(&changed, Vec::new()))
    }

    pub(super) async fn cancel_subscription(
        &self,
        admitted: &Admitted,
        request: message::CancelSubscriptionRequest,
    ) -> Reply<message::ChangeResponse> {
        let edit: &Edit<'_> = &|head, batch| {
            head.cancelled = true;
            (0..head.added.parts).for_each(|part| batch.delete(head.address.rows(), &part_key(part), Expect::Any));
            Ok(())
        };
        let ids = [request.request_id.as_str(), request.subscription.as_str()];
        let changed = self.change_subscription(admitted, CANCEL, ids, &request.encode_to_vec(), edit).await?;
        Ok(Released::by_outbox(&Changed { change: Some(ChangeKind::Removed), ..changed }, Vec::new()))
    }

    pub(super) async fn acknowledge_subscription(
        &self,
        admitted: &Admitted,
        request: message::AcknowledgeSubscriptionRequest,
    ) -> Reply<message::ChangeResponse> {
        let edit: &Edit<'_> = &|head, _| {
            let progress = &mut head.progress;
            if request.last > progress.hits {
                return Err(Invalid::new("last", format!("is above the last hit, {}", progress.hits)).into());
            }
            progress.acknowledged = progress.acknowledged.max(request.last);
            progress.noticed = progress.noticed.max(request.last);
            Ok(())
        };
        let ids = [request.request_id.as_str(), request.subscription.as_str()];
        let changed = self.change_subscription(admitted, ACKNOWLEDGE, ids, &request.encode_to_vec(), edit).await?;
        Ok(Released::by_outbox(&changed, Vec::new()))
    }

    /// Makes an audited change for the owner, once for a request id.
    async fn change_subscription(
        &self,
        admitted: &Admitted,
        call: Call,
        [request, subscription]: [&str; 2],
        encoded: &[u8],
        edit: &Edit<'_>,
    ) -> Result<Changed, ApiError> {
        let (change_request, address, mut attempt) = (request_id(request)?, Address::named(admitted, subscription)?, 1);
        let request_bytes = [call.name.as_bytes(), address.key().as_bytes(), encoded].concat();
        loop {
            self.entries.catch_up(address.heads(), admitted.left()?).await?;
            let batch = match self.subscription_batch(address, edit).await {
                Ok(batch) => batch,
                // A retry can fail validation because its first attempt already changed the state. Propose a batch
                // without writes, so that the log answers with the first attempt's outcome.
                Err(_) if self.store.remembers(address.heads().id, change_request).await? => {
                    let mut nothing = Batch::default();
                    nothing.check(address.heads(), &address.key(), Expect::Any);
                    nothing
                }
                Err(error) => return Err(error),
            };
            match self.writer.write_entries_audited(admitted, call.kind, change_request, &request_bytes, batch).await {
                Err(error) if is_conflict(&error) && attempt < ATTEMPTS => attempt += 1,
                written => return Ok(Changed { id: address.id, change: Some(ChangeKind::Updated), ..written? }),
            }
        }
    }
}
