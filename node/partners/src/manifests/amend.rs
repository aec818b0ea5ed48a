//! The one way in which manifests change: read the entries, edit, screen, and write unless they have changed meanwhile.
//!
//! An entry is read before it is screened, so an older screening can never replace a newer one.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use futures_util::future::BoxFuture;
use model::audit::event::{EventKind, EventPayload};
use model::base::error::{Invalid, RefusalCode};
use model::base::ids::{AgencyId, RecordId};
use model::command::write_manifest::{ENTRIES_MAX, WriteManifest};
use model::command::{Command, Outcome};
use model::records::record::{Draft, Stamp};
use model::screening::manifest::{Count, FLIGHT_ENTRIES_MAX, Flight, Passenger};
use model::screening::screen::Hit;
use node_core::gate::Admitted;
use node_core::records::{Heading, notices};
use node_core::runtime::error::{ApiError, Result};
use node_core::services::manifests::{APIS, Opened};
use node_core::services::monitoring::manifests::TURNS;
use node_core::services::search::messages::results;
use tokio::time::Instant;

use crate::manifests::restored::renumber;
use crate::manifests::screen::{ManifestScreening, Screened};

/// No further entry is added to a command once its entries exceed this size. The limit leaves room for the last entry
/// and the flight.
const ENTRIES_BYTES_MAX: usize = 320 << 10;
const FLIGHT_BYTES_MAX: usize = 320 << 10;
/// Upper bounds on the bytes that a header, a token and a hit add to a command.
const HEADER_BYTES: usize = 192;
const TOKEN_BYTES: usize = 16;
const HIT_BYTES: usize = 64;

/// Makes the next state of an entry from the stored one. None leaves it alone.
type EditEntry<'a> = dyn Fn(RecordId, Option<&Opened<Passenger>>) -> Result<Option<Passenger>> + Sync + 'a;

/// Whether edited entries are screened.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Screen {
    No,
    /// Entries that are not screened by this deadline are stored as unchecked.
    Until(Instant),
    /// Entries are screened again. An incomplete screening that finds nothing new leaves the earlier result.
    Again,
    /// Like `Again`, with one search for each entry. Entries that are not reached are listed in [`Amended::postponed`].
    AgainSeparately,
}

/// A change of one flight. Both edits may run several times.
pub(crate) struct Amendment<'a> {
    pub flight: RecordId,
    pub sender: &'a AgencyId,
    pub kind: EventKind,
    pub screen: Screen,
    pub edit_flight: &'a (dyn Fn(&mut Flight) + Sync),
    pub edit_entry: &'a EditEntry<'a>,
}

fn keep_flight(_: &mut Flight) {}

fn keep_entry(_: RecordId, stored: Option<&Opened<Passenger>>) -> Result<Option<Passenger>> {
    Ok(stored.map(|stored| stored.body.clone()))
}

impl<'a> Amendment<'a> {
    /// An amendment that only makes entries consistent with their flight.
    pub fn of(flight: RecordId, sender: &'a AgencyId) -> Self {
        let (kind, screen) = (EventKind::ManifestWrite, Screen::No);
        Self { flight, sender, kind, screen, edit_flight: &keep_flight, edit_entry: &keep_entry }
    }
}

/// The result of an amendment.
#[derive(Default)]
pub(crate) struct Amended {
    pub flight: Flight,
    pub entries: BTreeMap<RecordId, Passenger>,
    /// Whether the carrier's data changed: `restated` for any entry, `replanned` for the flight.
    pub restated: bool,
    pub replanned: bool,
    /// Whether the flight was not stored before.
    pub created: bool,
    pub incomplete: bool,
    /// Entries whose screening could not search all lookouts and reported documents, or met an unreadable document.
    pub unsearched: Vec<RecordId>,
    /// Entries that were neither screened nor written, and need another amendment.
    pub postponed: Vec<RecordId>,
}

struct Edit {
    id: RecordId,
    before: Option<Opened<Passenger>>,
    after: Passenger,
    new_hits: Vec<Hit>,
}

fn version_of<T>(record: &Option<Opened<T>>) -> u64 {
    record.as_ref().map_or(0, |record| record.header.version)
}

/// The content of one command: as many of the pending edits as fit.
#[derive(Default)]
struct Commit {
    records: Vec<(Draft, u64)>,
    entries: Vec<(RecordId, Passenger)>,
    /// Entries that another writer has changed since they were read.
    stale: Vec<RecordId>,
    hits: Vec<Hit>,
    restated: bool,
}

impl ManifestScreening {
    /// Applies an amendment to a flight and to distinct entries. The request's deadline limits the attempts.
    pub(super) fn amend_flight<'a>(
        &'a self,
        admitted: &'a Admitted,
        amendment: Amendment<'a>,
        entries: Vec<RecordId>,
    ) -> BoxFuture<'a, Result<Amended>> {
        Box::pin(async move {
            self.records.keys().ready_for(APIS, admitted.left()?).await?;
            let (mut waiting, mut edits, mut done) = (VecDeque::from(entries), Vec::new(), Amended::default());
            loop {
                if edits.is_empty() {
                    let ids = Vec::from_iter(waiting.drain(..waiting.len().min(ENTRIES_MAX)));
                    edits = self.edit_entries(admitted, &amendment, ids, &mut done).await?;
                }
                let commit = self.commit_entries(admitted, &amendment, &edits, &mut done).await?;
                edits.drain(..commit.entries.len() + commit.stale.len());
                self.notices.send(&admitted.caller.user, notices::requested(admitted, &commit.hits, false));
                done.restated |= commit.restated;
                done.entries.extend(commit.entries);
                waiting.extend(commit.stale);
                if edits.is_empty() && waiting.is_empty() {
                    return Ok(done);
                }
            }
        })
    }

    async fn edit_entries(
        &self,
        admitted: &Admitted,
        amendment: &Amendment<'_>,
        ids: Vec<RecordId>,
        done: &mut Amended,
    ) -> Result<Vec<Edit>> {
        let mut edits = Vec::new();
        let wanted = Vec::from_iter(ids.iter().map(|id| (APIS, *id, None)));
        for (id, stored) in ids.into_iter().zip(self.store.get_many(&wanted).await?) {
            let before = self.manifests.open_apis_record::<Passenger>(stored)?;
            if let Some(after) = (amendment.edit_entry)(id, before.as_ref())? {
                edits.push(Edit { id, before, after, new_hits: Vec::new() });
            }
        }
        let until = match amendment.screen {
            Screen::No => return Ok(edits),
            Screen::Until(until) => until,
            Screen::Again | Screen::AgainSeparately => Instant::now() + admitted.left()? / 2,
        };
        let entries: Vec<&Passenger> = edits.iter().map(|edit| &edit.after).collect();
        let screened =
            self.screen_identities(admitted, &entries, until, amendment.screen == Screen::AgainSeparately).await?;
        done.postponed.extend(edits.drain(screened.len()..).map(|edit| edit.id));
        for (edit, Screened { screening, mut hits, is_searched, has_unreadable }) in edits.iter_mut().zip(screened) {
            let new = &screening.findings - &edit.after.vetting.screening.findings;
            done.incomplete |= !screening.is_complete;
            done.unsearched.extend((!is_searched || has_unreadable).then_some(edit.id));
            if screening.is_complete || matches!(amendment.screen, Screen::Until(_)) || !new.is_empty() {
                hits.retain(|hit| new.iter().any(|finding| finding.lookout == Some(hit.id)));
                edit.new_hits = hits;
                edit.after.vetting.screened(screening);
            }
        }
        Ok(edits)
    }

    /// Writes the flight with as many of the edits as fit one command, unless nothing would change.
    async fn commit_entries(
        &self,
        admitted: &Admitted,
        amendment: &Amendment<'_>,
        edits: &[Edit],
        done: &mut Amended,
    ) -> Result<Commit> {
        let id = amendment.flight;
        let _turn = self.metrics.manifests.turns[usize::from(id.slot().0) % TURNS].lock().await;
        loop {
            self.shards.fresh(admitted, id).await?;
            let stored = self.manifests.apis_record::<Flight>(id).await?;
            let (version, before) = (version_of(&stored), stored.map(|it| it.body).unwrap_or_default());
            let mut flight = before.clone();
            (amendment.edit_flight)(&mut flight);
            // An entry under a legal hold can outlast its flight.
            if flight == Flight::default() {
                return Err(Invalid::new("id", "its flight has been purged".into()).into());
            }
            let mut commit = self.settle_edits(admitted, &mut flight, version, edits).await?;
            let draft = self.records.encrypt(Heading::new(id, &flight, amendment.sender.clone()), &flight)?;
            let is_full = draft.sealed.ciphertext.len() > FLIGHT_BYTES_MAX
                || flight.counts.get(Count::Entries) > FLIGHT_ENTRIES_MAX;
            if is_full && matches!(amendment.screen, Screen::Until(_)) {
                let reason =
                    format!("has over {FLIGHT_ENTRIES_MAX} travellers, or too many cancellations and revisions");
                return Err(Invalid::new("journey", reason).into());
            }
            let is_unchanged = commit.records.is_empty() && flight == before;
            commit.records.push((draft, version));
            if is_unchanged || self.propose_entries(admitted, amendment, &mut commit).await? {
                done.replanned |= version > 0 && flight.plan() != before.plan();
                done.created |= version == 0;
                done.flight = flight;
                return Ok(commit);
            }
            let mut pause = [0];
            self.gate.fill(&mut pause);
            tokio::time::sleep(Duration::from_millis(u64::from(pause[0] % 8))).await;
        }
    }

    async fn settle_edits(
        &self,
        admitted: &Admitted,
        flight: &mut Flight,
        version: u64,
        edits: &[Edit],
    ) -> Result<Commit> {
        let (plan, mut commit, mut bytes) = (flight.plan(), Commit::default(), 0);
        let wanted = Vec::from_iter(edits.iter().map(|edit| (APIS, edit.id, None)));
        for (edit, stored) in edits.iter().zip(self.store.get_many(&wanted).await?) {
            let (replaces, before) = (version_of(&edit.before), edit.before.as_ref().map(|it| &it.body));
            if bytes > ENTRIES_BYTES_MAX {
                break;
            }
            if stored.map_or(0, |it| it.header.version) != replaces {
                commit.stale.push(edit.id);
                continue;
            }
            let mut after = edit.after.clone();
            after.settle(flight, &plan, admitted.at);
            if after.assignee().is_some() && !after.is_open() {
                let made = Stamp { by: admitted.caller.user.clone(), at: admitted.at };
                after.end_assignment(&made, self.gate.request_id());
            }
            let is_restored = self.groups.router().epoch() != model::base::ids::Epoch::FOUNDED;
            if is_restored || self.groups.records().any(|group| group.log_start() > 0) {
                let departure = after.journey.first_day().start();
                renumber(&mut after.vetting, before.map(|it| &it.vetting), departure, admitted.at);
            }
            if before != Some(&after) {
                if before
                    .is_none_or(|before| before.journey != after.journey || before.identities() != after.identities())
                {
                    (after.stated_in, commit.restated) = (replaces + 1, true);
                }
                after.written_after = version;
                before.into_iter().flat_map(Passenger::counts).for_each(|count| flight.counts.add(count, -1));
                after.counts().into_iter().for_each(|count| flight.counts.add(count, 1));
                let draft = self.records.encrypt(Heading::new(edit.id, &after, after.sender.clone()), &after)?;
                bytes += HEADER_BYTES + draft.sealed.ciphertext.len();
                bytes += TOKEN_BYTES * draft.tokens.len() + HIT_BYTES * edit.new_hits.len();
                commit.records.push((draft, replaces));
                commit.hits.extend_from_slice(&edit.new_hits);
            }
            commit.entries.push((edit.id, after));
        }
        Ok(commit)
    }

    /// Returns false if another writer came first.
    async fn propose_entries(
        &self,
        admitted: &Admitted,
        amendment: &Amendment<'_>,
        commit: &mut Commit,
    ) -> Result<bool> {
        let payload = EventPayload { results: results(&commit.hits), ..admitted.payload() };
        let event = self.pipeline.draft(admitted.event(amendment.kind), &payload)?;
        let command = Command::WriteManifest(WriteManifest { records: std::mem::take(&mut commit.records), event });
        match Box::pin(self.writer.propose_about(amendment.flight, admitted, self.gate.request_id(), command)).await? {
            Outcome::Refused(refusal) if refusal.code == RefusalCode::StaleVersion => Ok(false),
            Outcome::Refused(refusal) => Err(ApiError::Refused(refusal)),
            _ => Ok(true),
        }
    }
}
