//! The earlier crossings, issuer records, manifest entries and I-94s of a whole party, read together.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::sync::Arc;

use futures_util::future::{join, join_all};
use model::base::ids::RecordId;
use model::base::limits::{CROSSINGS_AT_THE_LANE_MAX, LIST_LOOKED_AT_MAX};
use model::base::time::UnixMillis;
use model::cluster::time::Hold;
use model::identity::licence::LicenceKind;
use model::records::crossing::{Crossing, Wanted};
use model::records::record::StoredRecord;
use model::records::travel_document::ShownDocument;
use model::screening::verdict::history_flags;
use model::storage::pointers::Sight;
use model::storage::view::Timed;
use raft::groups::Groups;
use raft::routing::Share;
use search::presented::Presented;
use tokio::time::Instant;

use crate::gate::Admitted;
use crate::records::lane_lists::{List, Listed, may_be_current};
use crate::records::{CROSSINGS, DATASET, Records};
use crate::runtime::env::Work;
use crate::runtime::error::ApiError;
use crate::services::crossings::padding::{Padding, Tick};
use crate::services::crossings::sight::{has_dataset, sight_of};
use crate::services::crossings::{CrossingReader, VisibleCrossing};
use crate::services::documents::{DocumentLookup, IssuerRecords, holders_of};
use crate::services::manifests::ManifestReader;
use crate::services::manifests::lane::{Entries, FURTHER_READ, FURTHER_ROUNDS_MAX, SOME_ENTRIES};
use crate::services::pointers::Pointers;
use crate::services::pointers::lists::Reading;
use crate::services::primary::crossings::before;
use crate::services::primary::lane::Party;
use crate::services::primary::unreadable_history::{LogFindings, UnreadableHistory};
use crate::services::search::input::QueryInput;
use crate::services::shards::reach::{Reach, is_up, out_of_reach};
use crate::services::stays::{EntryAdviser, StayReader, StayRows, person_of};

/// The most records in each further page of a list of crossings.
const FURTHER_MAX: usize = 160;

/// What the groups returned about a party.
pub struct Round {
    /// The groups that could be read. `reach.missing` includes those that failed during this round.
    pub reach: Reach,
    pub documents: IssuerRecords,
    /// For each traveller, the entries that may be theirs and current. None if they were not or could not be read.
    pub manifests: Vec<Option<Entries>>,
    /// One for each traveller.
    pub stays: Vec<StayRows>,
    /// For each traveller, then for the vehicle. None if it could not be read, and the lane must retry.
    pub crossings: Vec<Option<Vec<VisibleCrossing>>>,
    /// What the answer names as missing.
    pub missing: Vec<String>,
    pub(crate) unreadable: LogFindings,
}

impl Round {
    pub fn has_gap(&self) -> bool {
        !self.missing.is_empty() || self.crossings.iter().any(Option::is_none)
    }

    /// The crossings and issuer records, which an answer may show.
    pub(super) fn into_records(self) -> impl Iterator<Item = (RecordId, Option<StoredRecord>)> {
        let crossings = self.crossings.into_iter().flatten().flatten().map(|seen| (seen.header.id, Some(seen.stored)));
        crossings.chain(self.documents.into_records().map(|record| (record.header.id, Some(record))))
    }
}

/// The criteria for a traveller's earlier crossings: the document shown, or else name and date of birth.
pub(super) fn wanted(presented: &Presented) -> Wanted {
    let query = &presented.main.query;
    match presented.documents.first() {
        Some(shown) => {
            let issuer = shown.country.as_deref().and_then(model::identity::country::code_of).unwrap_or_default();
            // The kind distinguishes a licence from a travel document with the same number.
            let kind = shown.kind.as_deref().unwrap_or_default();
            let document = match LicenceKind::from_code(kind) {
                Some(licence) => licence.written(&shown.number),
                None if ["passport", "visa", "residence-permit"].contains(&kind) && !shown.number.contains(':') => {
                    format!("{kind}:{}:{issuer}", shown.number)
                }
                None => format!("{}:{issuer}", shown.number),
            };
            Wanted { document: Some(document), ..Wanted::default() }
        }
        None => {
            Wanted { person: query.name.clone().zip(query.birth_date), plate: query.plate.clone(), ..Wanted::default() }
        }
    }
}

/// A traveller with a document is also looked up as a person, or a second passport would hide a referral or refusal.
pub(super) fn wanted_as_person(presented: &Presented) -> Option<Wanted> {
    let query = presented.documents.first().map(|_| &presented.main.query)?;
    Some(Wanted { person: Some(query.name.clone().zip(query.birth_date)?), ..Wanted::default() })
}

/// Whether the newest crossings of a person may include one that their document's list lacks. That is also possible if
/// the first page is short although the list continues, as happens when pointers lead to void or corrected crossings.
fn may_have_others(list: &List, listed: &Listed, found: &[VisibleCrossing]) -> bool {
    (listed.continues_after.is_some() && listed.records.len() < list.limit)
        || listed.records.iter().any(|row| found.iter().all(|it| it.header.id != row.header.id))
}

/// Moves `others`, the crossings that a traveller made with other documents, into `found` if they raise a further flag.
fn add_if_flagged(
    groups: &Groups,
    found: &mut Vec<VisibleCrossing>,
    others: &mut Vec<VisibleCrossing>,
    now: UnixMillis,
) {
    others.retain(|other| found.iter().all(|it| it.header.id != other.header.id));
    let all = Vec::from_iter(found.iter().chain(others.iter()).map(|it| (it.header.created.at, &it.crossing)));
    let now = history_time(groups, now, &all);
    if !history_flags(&all, now).is_subset(&history_flags(&all[..found.len()], now)) {
        found.append(others);
        found.sort_by_key(|it| Reverse(it.header.created.at));
    }
}

/// The content of a record, if the caller was already found to see it.
fn opened_as(record: &StoredRecord, earlier: &[Option<Vec<VisibleCrossing>>]) -> Option<Crossing> {
    earlier.iter().flatten().flatten().find(|it| it.stored == *record).map(|it| it.crossing.clone())
}

fn numbers_of(all: Vec<&Presented>) -> Vec<&str> {
    all.into_iter().filter_map(|it| it.documents.first()).map(|shown| shown.number.as_str()).collect()
}

/// Whether a group may be asked for one of some lists. Lists of documents are only for other nodes, which an island
/// does not ask.
fn may_read_any(lists: &[List], on_island: bool) -> bool {
    lists.iter().any(|list| list.dataset != DATASET || !on_island)
}

/// How lists are read; see [`Reading`].
struct Scope<'a> {
    at: UnixMillis,
    sight: Option<&'a Sight>,
    reads_all_groups: bool,
    padding: &'a Padding,
}

/// The caller who reads a party's crossings.
#[derive(Clone, Copy)]
struct Reader<'a> {
    admitted: &'a Admitted,
    with_enhanced: bool,
    sight: Option<&'a Sight>,
    padding: &'a Padding,
    /// What was found for earlier members of the party.
    earlier: &'a [Option<Vec<VisibleCrossing>>],
}

/// Whether crossings raise a flag at any reference time. At time zero every crossing counts as recent.
fn may_raise_flag(crossings: &[(UnixMillis, &Crossing)]) -> bool {
    !history_flags(crossings, UnixMillis(0)).is_empty()
}

/// The reference time for recent crossings. An unconfirmed clock jump must not make a refusal or referral look old.
pub(super) fn history_time(groups: &Groups, now: UnixMillis, crossings: &[(UnixMillis, &Crossing)]) -> UnixMillis {
    if may_raise_flag(crossings) { confirmed_time(groups, now) } else { now }
}

/// `now`, or the time before a clock jump that is not confirmed.
pub(super) fn confirmed_time(groups: &Groups, now: UnixMillis) -> UnixMillis {
    match groups.time_hold() {
        Ok(Some(Hold::Unconfirmed(marked))) => now.min(marked),
        _ => now,
    }
}

/// Reads what all checks need of a party in one round to the groups.
pub struct RoundReader {
    pub(crate) groups: Groups,
    pub(crate) records: Records,
    pub(crate) documents: Arc<DocumentLookup>,
    pub(crate) crossings: Arc<CrossingReader>,
    pub(crate) manifests: Arc<ManifestReader>,
    pub(crate) stays: Arc<StayReader>,
    pub(crate) adviser: Arc<EntryAdviser>,
    pub(crate) pointers: Arc<Pointers>,
    pub(crate) unreadable: UnreadableHistory,
    pub(crate) work: Work,
}

impl RoundReader {
    /// The index lists that find travellers' valid papers (such as visas) on other nodes. Reading them asks every
    /// group. So where pointers would otherwise spare the inspection that, they are read only if needed: for the entry
    /// rules, to identify a visa's machine readable zone, or to see whether a revocation still counts.
    fn paper_lists(&self, admitted: &Admitted, reach: &Reach, all: &[&Presented], has_visa_zone: bool) -> Vec<List> {
        // An installation that may have no papers does not wait for a group that is down.
        let may_ask = || self.adviser.has_data() || reach.routing.shares().all(|share| is_up(share.group()));
        let needs_them = |it: &&Presented| {
            it.documents.first().is_some_and(ShownDocument::has_passport_number)
                || self.documents.may_be_barred(&admitted.visibility, it, admitted.at)
                || (self.adviser.needs_papers(admitted, it) && may_ask())
        };
        if reach.routing.shares().all(|share| share.group().has_all_documents())
            || (self.pointers.are_in_use(reach) && !has_visa_zone && !all.iter().any(needs_them))
        {
            return Vec::new();
        }
        self.documents.paper_lists(&Vec::from_iter(all.iter().flat_map(|it| holders_of(it))))
    }

    /// The issuer records of a query's documents and papers, outside an inspection.
    pub(super) async fn read_documents(&self, admitted: &Admitted, reach: Reach, input: &QueryInput) -> Round {
        let papers = self.paper_lists(admitted, &reach, &[&input.presented], false);
        let sight = (reach.is_sharded() && !self.crossings.sees_enhanced_documents(admitted)).then(Sight::default);
        let reads_all_groups = sight.is_some() && !admitted.visibility.at_the_lane();
        let padding = Padding::default();
        let scope = Scope { at: admitted.at, sight: sight.as_ref(), reads_all_groups, padding: &padding };
        self.read_lists(scope, reach, &mut Vec::new(), numbers_of(input.by_document()), papers).await.0
    }

    /// Reads lists, and the papers and issuer records that this node may lack.
    async fn read_lists(
        &self,
        Scope { at, sight, reads_all_groups, padding }: Scope<'_>,
        mut reach: Reach,
        lists: &mut Vec<List>,
        mut numbers: Vec<&str>,
        papers: Vec<List>,
    ) -> (Round, Vec<Listed>) {
        let (routing, count) = (reach.routing.clone(), lists.len());
        let documents_of =
            BTreeSet::from_iter(routing.shares().filter(|share| !share.group().has_all_documents()).map(Share::id));
        if documents_of.is_empty() {
            numbers.clear();
        }
        let numbers = Vec::from_iter(numbers.iter().filter_map(|number| self.documents.document_number_token(number)));
        lists.extend(numbers.iter().copied().map(List::documents));
        lists.extend_from_slice(&papers);
        let reading = Reading { lists, sight, reads_all_groups, documents_of: &documents_of, at, padding };
        let mut listed = self.pointers.read(&mut reach, &reading).await;
        let of_papers = listed.split_off(count + numbers.len());
        let answered =
            routing.shares().filter(|it| documents_of.contains(&it.id()) && !reach.missing.contains(&it.id()));
        let documents = IssuerRecords {
            groups: answered.map(|share| (share.id(), share.slots())).collect(),
            by_number: numbers.into_iter().zip(listed.drain(count..).map(|it| it.records)).collect(),
            by_list: papers.into_iter().zip(of_papers).map(|(list, it)| (list.tokens, it.records)).collect(),
            may_lag: true,
        };
        (
            Round {
                reach,
                documents,
                manifests: Vec::new(),
                stays: Vec::new(),
                crossings: Vec::new(),
                missing: Vec::new(),
                unreadable: LogFindings::default(),
            },
            listed,
        )
    }

    /// The newest visible crossings of a party, whose travellers may each show a visa beside their document.
    ///
    /// Crossings that are hidden from the caller must not show in the time taken or in what is missing. So the groups
    /// filter records and pointers by what the caller may see, and such a caller gets a tick. It is still running,
    /// because the checks work on hidden documents too: `Checks::run` holds it.
    pub(super) async fn read(
        &self,
        admitted: &Admitted,
        reach: Reach,
        party: &Party,
        with_manifests: bool,
    ) -> (Round, Option<Tick>) {
        let (begun, ring) = (Instant::now(), self.records.keys().ring());
        let with_enhanced = self.crossings.sees_enhanced_documents(admitted);
        let sight = sight_of(admitted, with_enhanced);
        let (may_have_hidden, sight) = (sight.is_some(), sight.filter(|_| self.pointers.has_level()));
        let padding = Padding::default();
        let (has_crossings, limit) = (has_dataset(admitted, CROSSINGS), CROSSINGS_AT_THE_LANE_MAX);
        let all: Vec<Wanted> = party.all().map(|input| wanted(&input.presented)).collect();
        let people = Vec::from_iter(party.all().map(|input| wanted_as_person(&input.presented)));
        let (mut lists, mut families) = (Vec::new(), Vec::new());
        let mut criteria = Vec::from_iter(all.iter().map(|wanted| (wanted, None)));
        for (input, person) in party.all().zip(&people) {
            let is_visitor = person.is_some() && !self.stays.is_citizen(&input.presented);
            let family = if is_visitor { person_of(&input.presented).family_way() } else { None };
            criteria.extend(person.as_ref().map(|person| (person, family.clone())));
            families.push(family);
        }
        for (wanted, family) in criteria {
            let mut ways = wanted.ways();
            ways.extend(family);
            ways.sort_unstable();
            ways.dedup();
            let tokens = ways.iter().filter(|_| has_crossings).map(|way| ring.crossing(way)).collect();
            lists.push(List {
                dataset: CROSSINGS,
                tokens,
                // A recheck reads only crossings from before the inspection, so that later ones cannot fill the page
                // and push out those that the lane should have seen.
                after: admitted.recheck.map(|_| before(admitted.at)),
                limit,
                is_by_document: wanted.document.is_some(),
            });
        }
        let (histories, mut has_manifest_list) = (lists.len(), Vec::new());
        for input in &party.travellers {
            let list = with_manifests.then(|| self.manifests.lane_list(admitted, &input.presented)).flatten();
            has_manifest_list.push(list.is_some());
            lists.extend(list);
        }
        let (manifests, mut stays, mut has_stay_list) = (lists.len(), Vec::new(), Vec::new());
        let has_level = self.pointers.has_level();
        for (index, (input, family)) in party.travellers.iter().zip(families).enumerate() {
            let list = has_level.then(|| self.stays.lane_list(admitted, &input.presented, family)).flatten();
            has_stay_list.push(list.is_some());
            lists.extend(list);
            stays.push(StayRows { visa: party.visas.get(index).cloned().flatten(), ..StayRows::default() });
        }
        let mut numbers = numbers_of(party.presented());
        numbers.extend(party.visas.iter().flatten().map(|visa| visa.number.as_str()));
        // A recheck follows the delivery of decisions, whose pointers may not be stored yet.
        let reads_all_groups = admitted.recheck.is_some();
        let has_visa_zone = party.visas.iter().flatten().any(|visa| visa.holder.is_some());
        let papers = self.paper_lists(admitted, &reach, &party.presented(), has_visa_zone);
        let scope = Scope { at: admitted.at, sight: sight.as_ref(), reads_all_groups, padding: &padding };
        let at_start = reach.clone();
        let of_groups = Box::pin(self.read_lists(scope, reach, &mut lists, numbers, papers));
        let of_logs = Box::pin(self.unreadable.find(admitted, &at_start, party));
        let ((mut round, mut listed), mut unreadable) = join(of_groups, of_logs).await;
        if at_start.missing.is_empty() && !round.reach.missing.is_empty() {
            unreadable.travellers.extend(Box::pin(self.unreadable.met_earlier(admitted, &round.reach, party)).await);
        }
        let mut i94s = listed.split_off(manifests).into_iter();
        for (rows, has_list) in stays.iter_mut().zip(has_stay_list) {
            rows.i94s = has_list.then(|| i94s.next()).flatten();
        }

        let reader = Reader { admitted, with_enhanced, sight: sight.as_ref(), padding: &padding, earlier: &[] };
        let entries = listed.split_off(histories);
        let (reach, mut of_people) = (&round.reach, lists[all.len()..].iter().zip(listed.split_off(all.len())));
        let mut missing = Vec::from_iter(reach.missing.iter().filter(|_| reach.is_sharded()).map(ToString::to_string));
        let mut crossings: Vec<Option<Vec<VisibleCrossing>>> = Vec::new();
        for ((wanted, person), (list, listed)) in all.iter().zip(&people).zip(lists.iter().zip(listed)) {
            let reader = Reader { earlier: &crossings, ..reader };
            // A slot that is between two groups was not read, even if the search has found it since.
            let (mut found, mut read) = (Vec::new(), reach.routing.whole().map_err(ApiError::from));
            if listed != Listed::default() {
                read = read.and(Box::pin(self.visible_history(reader, &round, wanted, list, listed, &mut found)).await);
            }
            if let Some(person) = person
                && let Some((list, listed)) = of_people.next()
                && may_have_others(list, &listed, &found)
            {
                let mut others = Vec::new();
                read =
                    read.and(Box::pin(self.visible_history(reader, &round, person, list, listed, &mut others)).await);
                add_if_flagged(&self.groups, &mut found, &mut others, admitted.at);
                if let Some(rows) = stays.get_mut(crossings.len()) {
                    rows.other_crossings = others;
                }
            }
            if let Some(rows) = stays.get_mut(crossings.len()) {
                rows.has_gap = read.is_err() || !reach.missing.is_empty();
            }
            match &read {
                Err(error) if error.is_storage_failure() => reach.note_damage(error),
                Err(error) => tracing::debug!(code = error.code(), "cannot read a crossing history"),
                Ok(()) => {}
            }
            if read.is_err() && reach.may_defer && missing.is_empty() {
                missing.push("some crossings".into());
            }
            crossings.push((reach.may_defer || (read.is_ok() && reach.missing.is_empty())).then_some(found));
        }
        // Read the manifests after the crossings, so that a long list of journeys cannot use up their time.
        let entries = self.manifest_entries(reader, reach, &lists[histories..manifests], entries).await;
        missing.extend(entries.iter().any(|it| !it.is_complete).then(|| SOME_ENTRIES.to_string()));
        let mut entries = entries.into_iter();
        round.manifests.extend(has_manifest_list.into_iter().map(|has_list| has_list.then(|| entries.next())?));
        round.stays = stays;
        // The checks find enhanced documents on this node, by number and by holder, even if no list is read.
        let reads_hidden = !with_enhanced || has_crossings || may_read_any(&lists[histories..], admitted.on_island);
        let tick = (may_have_hidden && reads_hidden)
            .then(|| padding.tick_from(begun, sight.as_ref(), &round.reach.routing, self.work));
        (Round { crossings, missing, unreadable, ..round }, tick)
    }

    /// Adds the visible crossings that match `wanted` to `found`. Only those count towards the limit, so further pages
    /// are read if unrelated crossings fill the first.
    async fn visible_history(
        &self,
        reader: Reader<'_>,
        round: &Round,
        wanted: &Wanted,
        list: &List,
        mut listed: Listed,
        found: &mut Vec<VisibleCrossing>,
    ) -> Result<(), ApiError> {
        let Reader { admitted, with_enhanced, earlier, .. } = reader;
        // A vehicle's crossings are mostly those of its travellers. A document's list opens its own, because it must
        // see a number that was removed from theirs.
        let earlier: &[Option<Vec<VisibleCrossing>>] = if list.is_by_document { &[] } else { earlier };
        let (mut limit, mut looked_at, mut is_all_hidden) = (list.limit, 0, false);
        let mut decrypted = Ok(());
        loop {
            for record in listed.records {
                let opened = match opened_as(&record, earlier) {
                    Some(crossing) => {
                        Ok(Some(VisibleCrossing { header: record.header.clone(), crossing, stored: record }))
                    }
                    None => self.crossings.open_crossing(admitted, Some(record), true).await,
                };
                let mut seen = match opened {
                    Ok(Some(seen)) => seen,
                    Ok(None) => continue,
                    // Read on, because the next crossing may refer the traveller.
                    Err(error) => {
                        round.reach.note_damage(&error);
                        decrypted = Err(error);
                        continue;
                    }
                };
                if !with_enhanced {
                    seen.crossing = seen.crossing.without_enhanced_document();
                    if let Some(document) = &seen.crossing.document
                        && self.is_enhanced_within(&round.reach, &round.documents, &document.number).await?
                    {
                        // The rest of the list has the same hidden number. Reading on would reveal that there are more
                        // such crossings.
                        is_all_hidden |= list.is_by_document && wanted.is(&seen.crossing);
                        seen.crossing.document = None;
                    }
                }
                found.extend((wanted.is(&seen.crossing) || wanted.is_respelt(&seen.crossing)).then_some(seen));
                if found.len() == CROSSINGS_AT_THE_LANE_MAX {
                    return decrypted;
                }
            }
            looked_at += limit;
            if listed.continues_after.is_none() || is_all_hidden || looked_at >= LIST_LOOKED_AT_MAX {
                return decrypted;
            }
            limit = (2 * limit).min(FURTHER_MAX);
            let next_page = List { after: listed.continues_after, limit, ..list.clone() };
            listed = self.read_on(reader, &round.reach, next_page).await?;
        }
    }

    /// The entries of each list, or nothing while a group or a slot is missing.
    async fn manifest_entries(
        &self,
        reader: Reader<'_>,
        reach: &Reach,
        lists: &[List],
        starts: Vec<Listed>,
    ) -> Vec<Entries> {
        if !reach.missing.is_empty() || reach.routing.whole().is_err() {
            return Vec::new();
        }
        if starts.iter().all(|it| !it.is_unknown && it.continues_after.is_none()) {
            return Vec::from_iter(starts.into_iter().map(|it| Entries { records: it.records, is_complete: true }));
        }
        let mut calls = Vec::new();
        for (list, start) in lists.iter().zip(starts) {
            calls.push(Box::pin(self.with_older_entries(reader, reach, list, start)));
        }
        join_all(calls).await
    }

    /// Reads a person's manifest entries as far as they may still be current: a frequent traveller's booking can lie
    /// behind many newer ones.
    async fn with_older_entries(&self, reader: Reader<'_>, reach: &Reach, list: &List, start: Listed) -> Entries {
        // A list that did not fit beside the party's others is read again from its start.
        let (mut records, mut next) =
            if start.is_unknown { (Vec::new(), list.after) } else { (start.records, start.continues_after) };
        let rest = |next: Option<Timed>| next.filter(|position| may_be_current(position.at, reader.admitted.at));
        for _ in 0..FURTHER_ROUNDS_MAX {
            let after @ Some(_) = rest(next) else { break };
            match self.read_on(reader, reach, List { after, limit: FURTHER_READ, ..list.clone() }).await {
                Ok(next_page) if !next_page.is_unknown => {
                    records.extend(next_page.records);
                    next = next_page.continues_after;
                }
                _ => break,
            }
        }
        Entries { records, is_complete: rest(next).is_none() }
    }

    /// The next part of a list. It needs every group that may have some of it.
    async fn read_on(&self, reader: Reader<'_>, reach: &Reach, list: List) -> Result<Listed, ApiError> {
        let (Reader { admitted, sight, padding, .. }, reads_all_groups) = (reader, reader.admitted.recheck.is_some());
        admitted.left()?;
        let (mut reach, mut listed) = (reach.clone(), Vec::new());
        if reach.missing.is_empty() {
            let (lists, documents_of) = (&[list], &BTreeSet::new());
            let reading = Reading { lists, sight, reads_all_groups, documents_of, at: admitted.at, padding };
            listed = self.pointers.read(&mut reach, &reading).await;
        }
        reach.routing.whole()?;
        reach.missing.first().map_or(Ok(listed.pop().unwrap_or_default()), |group| Err(out_of_reach(*group)))
    }

    /// [`DocumentLookup::is_primary_only`], asking other nodes only if the local documents do not decide it.
    pub(super) async fn is_enhanced_within(
        &self,
        reach: &Reach,
        fetched: &IssuerRecords,
        number: &str,
    ) -> Result<bool, ApiError> {
        let known = self.documents.known_documents(number, None, fetched)?;
        if known.unchecked.is_none() && reach.routing.whole().is_ok() {
            return known.has_enhanced();
        }
        if !reach.missing.is_empty() || reach.routing.whole().is_err() {
            return reach.of_all(Box::pin(self.documents.is_primary_only(number))).await;
        }
        let (now, sight, mut lists) = (self.records.keys().now(), Sight::default(), Vec::new());
        let padding = Padding::default();
        let scope = Scope { at: now, sight: Some(&sight), reads_all_groups: false, padding: &padding };
        let (round, _) = Box::pin(self.read_lists(scope, reach.clone(), &mut lists, vec![number], Vec::new())).await;
        self.documents.known_documents(number, None, &round.documents)?.has_enhanced()
    }
}

#[cfg(test)]
mod tests {
    use model::base::ids::{PortId, RequestId, Token};
    use model::records::crossing::{Direction, Mode};

    use super::*;

    #[test]
    fn the_reference_time_matters_for_a_refusal_or_referral_of_any_age() {
        for (disposition, expected) in [("admitted", false), ("refused", true), ("referred", true)] {
            let crossing = Crossing {
                encounter: RequestId::default(),
                place: 1,
                port: PortId::new("2404").expect("a port"),
                lane: "1".into(),
                direction: Direction::Inbound,
                mode: Mode::Land,
                name: None,
                birth_date: None,
                nationality: None,
                document: None,
                plate: None,
                conveyance: None,
                disposition: disposition.into(),
                class_of_admission: None,
                referral: None,
                comment: None,
            };
            for at in [0, 1_800_000_000_000, u64::MAX] {
                assert_eq!(may_raise_flag(&[(UnixMillis(at), &crossing)]), expected, "{disposition} at {at}");
            }
        }
    }

    #[test]
    fn an_island_waits_for_no_list_of_documents() {
        let documents = [List::documents(Token([1; 16]))];
        let crossings = [List { dataset: CROSSINGS, ..documents[0].clone() }];
        assert!(!may_read_any(&documents, true) && !may_read_any(&[], false));
        assert!(may_read_any(&documents, false) && may_read_any(&crossings, true));
    }
}
