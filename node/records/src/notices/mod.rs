//! Lists notices for their owners and the owners' supervisors.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::access::function::Function;
use model::access::proposal::VALID_MS;
use model::access::team::REFRESH_USER;
use model::audit::event::{EventKind, EventPayload, ResultRef};
use model::base::error::Invalid;
use model::base::ids::{GroupId, UserId};
use model::base::limits::{LIST_LOOKED_AT_MAX, PAGE_MAX};
use model::base::time::UnixMillis;
use model::command::notices::ReadNotices;
use model::command::{Command, Outcome};
use model::records::life::notice::Review;
use model::records::life::{Mailbox, Notice, NoticeKind};
use model::records::record::RecordKind;
use node_core::audit::{Released, Unreleased};
use node_core::gate::{Admitted, Gate};
use node_core::records::Records;
use node_core::records::near::Colleagues;
use node_core::records::notices::Mailboxes;
use node_core::records::store::RecordStore;
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::requests::{Call, Requests, page_size};
use node_core::services::shards::Shards;
use node_core::services::writing::RecordWriter;
use proto::v1 as message;
use raft::groups::Groups;

use crate::subscriptions::SubscriptionService;
use crate::subscriptions::hits::notice_of;
use node_core::services::reading::{require_visible_as, result_of};

/// The most mailboxes in one query. The answer must fit in one message even if all of them are full.
const MAILBOXES_AT_A_TIME: usize = 32;

/// A notice and its mailbox.
struct Found {
    group: GroupId,
    owner: UserId,
    notice: Notice,
}

impl Found {
    /// A sort key that gives the same order on every node.
    fn age(&self) -> (UnixMillis, GroupId, &UserId, u64) {
        (self.notice.at, self.group, &self.owner, self.notice.number)
    }

    fn message(self, name: String) -> message::Notice {
        let Self { group, owner, notice } = self;
        let review = Review::of(&notice).map(|review| review.to_string());
        let Notice { number, kind, change, record, version, at, port, by, read, cause, .. } = notice;
        let key = <sha2::Sha256 as sha2::Digest>::digest(format!("{owner} {cause} {record} {version} {kind}"));
        message::Notice {
            key: model::base::ids::to_hex(&key[..16]),
            id: format!("{group}/{number}"),
            owner: owner.to_string(),
            kind: review.or(change.map(|change| change.to_string())).unwrap_or(kind.to_string()),
            at: at.rfc3339(),
            port: port.map(|port| port.to_string()).unwrap_or_default(),
            by: by.map(|by| by.to_string()).unwrap_or_default(),
            record: record.to_string(),
            version,
            name,
            read,
        }
    }
}

/// Serves the notices of users.
#[derive(Clone)]
pub struct NoticeService {
    pub(crate) gate: Arc<Gate>,
    pub(crate) groups: Groups,
    pub(crate) records: Records,
    pub(crate) store: Arc<dyn RecordStore>,
    pub(crate) colleagues: Arc<Colleagues>,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) writer: Arc<RecordWriter>,
    pub(crate) subscriptions: Arc<SubscriptionService>,
}

rpcs! { notices_server::Notices for NoticeService, |service, admitted, call, it| {
    list as LIST: Call::new("notice_list", EventKind::NoticeList, Function::RecordList),
        audit ["read" = if it.read { "yes".to_string() } else { String::new() }]
        => service.list_notices(admitted, it).await;
    read as READ: Call::new("notice_read", EventKind::NoticeRead, Function::RecordList),
        audit ["notices" = it.ids.join(", ")]
        => service.read_notices(admitted, it).await;
} }

impl NoticeService {
    async fn list_notices(
        &self,
        admitted: &Admitted,
        request: message::ListNoticesRequest,
    ) -> Result<Released<message::ListNoticesResponse>, ApiError> {
        let size = page_size(request.page_size)?;
        // Mailboxes are found by name, and a system may have the same name as a user. So a system gets no mailbox, only
        // the notices of its subscriptions.
        let (found, dropped) = match admitted.is_system() {
            true if self.gate.with_function(admitted, Function::BatchVetting).is_none() => {
                return Err(ApiError::NotAPerson);
            }
            true => (Vec::new(), 0),
            false => self.notices_for(admitted, request.read).await?,
        };
        let found = found.into_iter().filter(|one| !request.own || one.owner == admitted.caller.user);
        let reads_history = self.gate.with_function(admitted, Function::QueryHistory).is_some();
        let found: Vec<Found> = found
            .filter(|one| {
                reads_history || !matches!(one.notice.kind, NoticeKind::MetBefore | NoticeKind::LookBackIncomplete)
            })
            .collect();
        let mut notices = self.subscriptions.subscription_notices(admitted, request.read).await?;
        let (mut results, mut more) = (Vec::<ResultRef>::new(), notices.len() > size);
        notices.truncate(size);
        for (number, one) in found.into_iter().enumerate() {
            if number >= LIST_LOOKED_AT_MAX {
                more = true;
                break;
            }
            let Notice { dataset, record, .. } = one.notice;
            let (kind, read) = match Review::of(&one.notice) {
                Some(Review::LiftRequested) => (RecordKind::TravelDocument, self.store.get(dataset, record).await?),
                _ => (RecordKind::Lookout, self.store.watched(record, None)?),
            };
            // A hidden record's notice is skipped, whoever created the record, and does not count as a further result.
            let Ok(record) = require_visible_as(&admitted.visibility, kind, read) else { continue };
            if notices.len() >= size {
                more = true;
                break;
            }
            results.push(result_of(&record));
            notices.push(one.message(self.records.display_name(record.get())?));
        }
        let payload = EventPayload { results, ..admitted.payload() };
        let body = message::ListNoticesResponse { notices, more, dropped, audit: None };
        self.requests.release(admitted, Unreleased::new(body, None, admitted.event(LIST.kind), payload)).await
    }

    /// The notices of the caller and of the users they supervise, newest first, and how many of the caller's own were
    /// lost unread. A supervisor also sees notices that their owners have read.
    async fn notices_for(&self, admitted: &Admitted, read: bool) -> Result<(Vec<Found>, u64), ApiError> {
        let me = &admitted.caller.user;
        let directory = self.groups.get(GroupId::Directory)?;
        let mut supervised = self.colleagues.supervised_by(me, directory, admitted.at)?;
        let approvers = Review::approvers(&admitted.caller.agency);
        if self.gate.with_function(admitted, Function::LookoutApprove).is_some() {
            // The automatic refresh of lists runs under an account that no person uses, so its notices go to those who
            // approve its agency's lookouts.
            let refresh = UserId::new(REFRESH_USER)?;
            let account = directory.read(|state| state.profile(&refresh))?;
            let refresh = account.is_some_and(|it| it.agency == admitted.caller.agency).then_some(refresh);
            let shared = refresh.into_iter().chain(approvers.clone());
            let shared = Vec::from_iter(shared.filter(|it| it != me && !supervised.contains(it)));
            supervised.extend(shared);
        }
        let (mut found, mut lost) = (Vec::new(), 0);
        // Mailboxes stay in their group when the records move.
        let routing = self.shards.current(admitted).await?;
        let owners: Vec<UserId> = std::iter::once(me).chain(&supervised).cloned().collect();
        for owners in owners.chunks(MAILBOXES_AT_A_TIME) {
            let answers = routing.query_all(&Mailboxes { owners: owners.to_vec() }).await?;
            let boxes = routing.shares().zip(answers).flat_map(|(share, all)| std::iter::repeat(share.id()).zip(all));
            for (group, Mailbox { owner, notices, dropped, .. }) in boxes {
                let is_own = owner == *me;
                lost += if is_own { dropped } else { 0 };
                let shown = notices.into_iter().filter(|notice| !is_own || read || !notice.read);
                found.extend(shown.map(|notice| Found { group, owner: owner.clone(), notice }));
            }
        }
        // A request's notice in the approvers' shared mailbox is shown only while the request is valid, and only if the
        // caller does not already see the same request in another mailbox.
        let is_shared = |one: &Found| Some(&one.owner) == approvers.as_ref();
        let others = BTreeSet::from_iter(found.iter().filter(|one| !is_shared(one)).map(|one| one.notice.cause));
        found.retain(|one| {
            !is_shared(one) || (admitted.at.since(one.notice.at) < VALID_MS && !others.contains(&one.notice.cause))
        });
        found.sort_by(|one, other| other.age().cmp(&one.age()));
        Ok((found, lost))
    }

    async fn read_notices(
        &self,
        admitted: &Admitted,
        request: message::ReadNoticesRequest,
    ) -> Result<Released<message::ReadNoticesResponse>, ApiError> {
        let count = request.ids.len();
        if count > PAGE_MAX {
            return Err(Invalid::new("ids", format!("has {count} entries, at most {PAGE_MAX} are allowed")).into());
        }
        let mut of_group: BTreeMap<GroupId, Vec<u64>> = BTreeMap::new();
        let mut of_subscriptions = Vec::new();
        for (at, id) in request.ids.iter().enumerate() {
            if let Some(notice) = notice_of(id) {
                of_subscriptions.push(notice);
                continue;
            }
            let (group, number) = parse_notice_id(id).ok_or_else(|| {
                Invalid::new(format!("ids[{at}]"), "is not a notice ID, such as records-0/7".to_string())
            })?;
            of_group.entry(group).or_default().push(number);
        }
        if admitted.is_system() && !of_group.is_empty() {
            return Err(ApiError::NotAPerson);
        }
        if !of_subscriptions.is_empty() {
            self.subscriptions.read_subscription_notices(admitted, &of_subscriptions).await?;
        }
        for (group, numbers) in of_group {
            let command = Command::ReadNotices(ReadNotices { owner: admitted.caller.user.clone(), numbers });
            match self.writer.propose(group, admitted, admitted.request, command).await? {
                Outcome::Done(()) => {}
                Outcome::Refused(refusal) => return Err(refusal.into()),
                other => return Err(ApiError::Internal(format!("reading was answered with {}", other.name()))),
            }
        }
        let body = message::ReadNoticesResponse { read: count as u32, audit: None };
        let (header, payload) = (admitted.event(READ.kind), admitted.payload());
        self.requests.release(admitted, Unreleased::new(body, None, header, payload)).await
    }
}

/// The group and number in a notice's id.
fn parse_notice_id(id: &str) -> Option<(GroupId, u64)> {
    let (group, number) = id.split_once('/')?;
    let group = group.parse::<GroupId>().ok().filter(|group| group.is_records())?;
    Some((group, number.parse().ok()?))
}
