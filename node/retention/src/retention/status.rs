//! Reads the schedule, purge certificates and expired keys.

use std::collections::BTreeMap;

use model::base::error::Invalid;
use model::base::ids::{AgencyId, GroupId, Token};
use model::base::limits::PAGE_MAX;
use model::keys::data_key::Bucket;
use model::records::retention::{Class, Purge, Schedule, Tally, Term};
use model::storage::Page;
use model::storage::ledger::TallyKey;
use model::storage::tables::{PROPOSED_TERM, PURGE_TALLIES, PURGES, SCHEDULES};
use node_core::audit::Released;
use node_core::gate::Admitted;
use node_core::runtime::queries::queries;
use node_core::services::requests::page_size;
use proto::v1 as message;

use crate::retention::visibility::Viewer;
use crate::retention::{Result, RetentionService};

type Counts = BTreeMap<Class, u64>;

queries! {
    /// The tallies of the purges from `first` to just before `end`.
    heavy PurgeTallies { first: u64, end: u64, after: Option<TallyKey> } -> Page<(TallyKey, Tally)> = |state, _| {
        let start_of = |purge: u64| (purge, GroupId::Directory, Token(Default::default()));
        let tallies = PURGE_TALLIES.scan(state.0).from(&start_of(*first)).before(&start_of(*end));
        tallies.after(*after).page_of(PAGE_MAX, |key, tally| (key, tally))
    };
}

fn or_empty(value: Option<impl ToString>) -> String {
    value.map(|value| value.to_string()).unwrap_or_default()
}

fn term_message(class: Class, owner: Option<&AgencyId>, term: Term) -> message::RetentionTerm {
    message::RetentionTerm {
        class: class.to_string(),
        owner: or_empty(owner),
        years: term.years.into(),
        days: term.days.into(),
        counted_from: class.counted_from().into(),
    }
}

fn key_message(key: u32, bucket: Bucket, state: &str) -> message::ExpiredKey {
    let (set, expires) = (bucket.set.to_string(), bucket.expires.to_string());
    message::ExpiredKey { key, set, expires, state: state.into(), ..Default::default() }
}

fn certificate(purge: &Purge, counts: Counts) -> message::PurgeCertificate {
    let count = |(class, records): (Class, u64)| message::RetentionCount {
        class: class.to_string(),
        status: "purged".into(),
        records,
    };
    message::PurgeCertificate {
        number: purge.number,
        state: purge.state().into(),
        on: purge.scope.on.to_string(),
        schedule_version: purge.schedule,
        classes: match purge.scope.is_handover() {
            true => vec!["handover".into()],
            false => purge.scope.classes.iter().map(Class::to_string).collect(),
        },
        ordered_by: purge.ordered.by.to_string(),
        ordered_at: purge.ordered.at.rfc3339(),
        finished_at: or_empty(purge.finished),
        counts: counts.into_iter().map(count).collect(),
        request_id: purge.request.to_string(),
    }
}

impl RetentionService {
    pub(super) async fn show_schedule(
        &self,
        admitted: &Admitted,
        message::GetScheduleRequest { version }: message::GetScheduleRequest,
    ) -> Result<Released<message::RetentionSchedule>> {
        let newest = self.current_schedule(admitted).await?.version;
        let version = if version == 0 { newest } else { version };
        let read =
            self.shards.directory(admitted, |it| Ok((SCHEDULES.get(it.0, &version)?, PROPOSED_TERM.get(it.0, &())?)));
        let (schedule, proposal) = read.await?;
        let schedule = schedule.or_else(|| (version == 1).then(Schedule::default));
        let Schedule { terms, set, .. } =
            schedule.ok_or_else(|| Invalid::new("version", format!("must be 1 to {newest}")))?;
        let proposal = proposal.filter(|_| version == newest);
        let body = message::RetentionSchedule {
            version,
            terms: terms.iter().map(|((class, owner), term)| term_message(*class, owner.as_ref(), *term)).collect(),
            set_at: or_empty(set.last().map(|stamp| stamp.at)),
            set_by: set.iter().map(|stamp| stamp.by.to_string()).collect(),
            proposed: proposal.as_ref().map(|it| term_message(it.rule.class, it.rule.owner.as_ref(), it.rule.term)),
            proposed_by: or_empty(proposal.map(|it| it.proposed.by)),
            audit: None,
        };
        self.release_retention(admitted, body, Vec::new()).await
    }

    pub(super) async fn list_purges(
        &self,
        admitted: &Admitted,
        request: message::ListPurgeCertificatesRequest,
    ) -> Result<Released<message::ListPurgeCertificatesResponse>> {
        self.current_schedule(admitted).await?;
        let (size, viewer) = (page_size(request.page_size)?, Viewer::of(self, admitted));
        let end = if request.up_to == 0 { u64::MAX } else { request.up_to.saturating_add(1) };
        let purges =
            self.shards.directory(admitted, |state| PURGES.scan(state.0).before(&end).reversed().values(size)).await?;
        // Catch up with the records groups after reading the directory, so that the counts of a finished purge are
        // final.
        self.shards.current(admitted).await?;
        let mut counts = match purges.last() {
            Some(oldest) => self.purge_counts(oldest.number, end, &viewer).await?,
            None => BTreeMap::new(),
        };
        let certificates =
            purges.iter().map(|it| certificate(it, counts.remove(&it.number).unwrap_or_default())).collect();
        let body = message::ListPurgeCertificatesResponse { certificates, audit: None };
        self.release_retention(admitted, body, Vec::new()).await
    }

    /// By purge, the purged records that a caller may know of.
    async fn purge_counts(&self, first: u64, end: u64, viewer: &Viewer) -> Result<BTreeMap<u64, Counts>> {
        let (mut counts, mut counted) = (BTreeMap::<u64, Counts>::new(), BTreeMap::<TallyKey, u64>::new());
        let mut groups = Vec::from_iter(self.groups.catalogue()?.shards().map(|shard| shard.group().clone()));
        // Query the directory too: a restore that lacks a records group leaves that group's counts there.
        groups.retain(|group| !matches!(group.id(), GroupId::Audit(_)));
        for group in groups {
            let (mut after, mut more) = (None, true);
            while more {
                let page = group.query(&PurgeTallies { first, end, after }).await?;
                (after, more) = (page.rows.last().map(|(key, _)| *key), page.cut);
                for (key, tally) in page.rows.iter().filter(|(_, tally)| viewer.counts(tally)) {
                    // While a group is being removed, its tallies are in two places.
                    let before = counted.entry(*key).or_default();
                    let new = tally.records.saturating_sub(*before);
                    *before += new;
                    *counts.entry(key.0).or_default().entry(tally.class).or_default() += new;
                }
            }
        }
        Ok(counts)
    }

    pub(super) async fn list_expired_keys(
        &self,
        admitted: &Admitted,
        _: message::ListExpiredKeysRequest,
    ) -> Result<Released<message::ListExpiredKeysResponse>> {
        let schedule = self.current_schedule(admitted).await?;
        let (stored, retired) =
            self.shards.directory(admitted, |state| Ok((state.data_keys()?, state.retired_keys()?))).await?;
        let mut keys = BTreeMap::new();
        for key in stored.iter().filter(|key| key.bucket.has_expired(admitted.at, &schedule)) {
            keys.insert(key.id, key_message(key.id, key.bucket, "expired"));
        }
        for key in retired {
            let state = match (&key.approved, key.destroyed) {
                (None, _) => "requested",
                (_, None) => "approved",
                _ => "destroyed",
            };
            let shown = message::ExpiredKey {
                requested_by: key.requested.by.to_string(),
                approved_by: or_empty(key.approved.map(|stamp| stamp.by)),
                destroyed_at: or_empty(key.destroyed),
                ..key_message(key.id, key.bucket, state)
            };
            keys.insert(key.id, shown);
        }
        let body = message::ListExpiredKeysResponse { keys: keys.into_values().collect(), audit: None };
        self.release_retention(admitted, body, Vec::new()).await
    }
}
