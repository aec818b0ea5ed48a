//! Finds candidate crossings and primary queries for a person: those that share a document, plate, date of birth or
//! full name. The matcher decides whether they match.

use std::collections::BTreeSet;
use std::ops::Range;

use model::audit::found_by::FoundBy;
use model::audit::subject::Subject;
use model::base::ids::{PortId, RecordId, RequestId};
use model::base::limits::PASSAGES_MAX;
use model::base::time::UnixMillis;
use model::identity::number::plate_with_state;
use model::records::crossing::{Crossing, Way};
use model::records::lookout::Lookout;
use model::records::record::StoredRecord;
use model::records::retention::CrossingTerms;
use model::screening::screen::Query;
use proto::v1 as message;

use crate::gate::Admitted;
use crate::runtime::error::ApiError;
use crate::services::crossings::VisibleCrossing;
use crate::services::primary::lane;
use crate::services::primary::queries::{QueryHistory, is_query};
use crate::services::requests::fields::given;
use crate::services::shards::log_reads::Order;
use crate::services::shards::logs::{Logs, MergedLeaf};

/// The most keys that one search tries to rule out.
const KEYS_TOGETHER: usize = 64;
/// A person with more keys is not searched together with others. Those searches could use up every turn of look-backs,
/// and each turn repeats them for the people who are still waiting. One plate can have eight keys.
const PERSON_KEYS_MAX: usize = 16;
/// The events for each key that the first page of such a search has room for. Every further page repeats the search.
const EVENTS_PER_KEY: usize = 8;

/// A crossing or a primary query, as the caller sees it.
pub struct Passage {
    /// The id and version of the crossing. None if this is a primary query.
    pub crossing: Option<(RecordId, u64)>,
    pub encounter: RequestId,
    pub at: UnixMillis,
    pub port: PortId,
    /// The query for each traveller, with the plate of their vehicle.
    pub who: Vec<Query>,
    /// The lookouts that a query hit.
    pub hits: Vec<RecordId>,
}

impl From<VisibleCrossing> for Passage {
    fn from(VisibleCrossing { header, crossing, .. }: VisibleCrossing) -> Self {
        Self {
            crossing: Some((header.id, header.version)),
            encounter: crossing.encounter,
            at: header.created.at,
            who: vec![crossing.question()],
            port: crossing.port,
            hits: Vec::new(),
        }
    }
}

/// The crossings or primary queries that a search found. `is_cut` is set if others may exist that were not read.
#[derive(Default)]
pub struct Passages {
    pub all: Vec<Passage>,
    pub is_cut: bool,
}

/// The range of leaves in each audit log from a given time on. Finding it takes a binary search, so several searches
/// share one `Period`.
pub struct Period {
    pub from: UnixMillis,
    logs: Logs,
    leaves: Vec<Range<u64>>,
    terms: CrossingTerms,
    /// Keys that no primary query of the period has.
    absent: BTreeSet<Subject>,
}

impl QueryHistory {
    /// The period from a time until now.
    pub async fn period_from(&self, from: UnixMillis) -> Result<Period, ApiError> {
        let logs = self.shards.reachable_logs().await?;
        let leaves = logs.within(Some(from), None).await?;
        Ok(Period { from, logs, leaves, terms: self.crossing_terms()?, absent: BTreeSet::new() })
    }

    /// Prepares a period for [`Self::queries_like`] of these people, and returns for each whether it is certain that the
    /// period has no candidate query or crossing. Every search of the audit index reads its newest part whole, and most
    /// keys find nothing, so one search for many keys can spare a search for each.
    ///
    /// After a failure nothing is ruled out, and the search for each key reports it.
    #[doc(hidden)]
    pub async fn rule_out_together(&self, period: &mut Period, people: &[Lookout]) -> Vec<bool> {
        let keys_of_each = Vec::from_iter(people.iter().map(keys));
        for searched in joint_searches(&keys_of_each) {
            if self.lacks_queries(period, &searched).await {
                period.absent.extend(searched);
            }
        }
        let (mut ruled_out, mut ways) = (Vec::new(), Vec::<Way>::new());
        for (person, own_keys) in people.iter().zip(&keys_of_each) {
            let has_no_query = period.logs.lost.is_empty() && own_keys.is_subset(&period.absent);
            if has_no_query {
                ways.extend(crossing_ways(person));
            }
            ruled_out.push(has_no_query);
        }
        for searched in ways.chunks(KEYS_TOGETHER) {
            if !self.lacks_crossings(period.from, searched).await {
                return vec![false; people.len()];
            }
        }
        ruled_out
    }

    /// Whether it is certain that no primary query of a period has any of these keys. Other events are skipped: a new
    /// lookout's name always finds the event of its own creation.
    async fn lacks_queries(&self, period: &Period, keys: &[Subject]) -> bool {
        let ways = Vec::from_iter(keys.iter().map(|key| FoundBy::Token(self.records.keys().ring().asked(key))));
        let mut reading =
            period.logs.read(&ways, period.leaves.clone(), Order::OldestFirst).expecting(keys.len() * EVENTS_PER_KEY);
        for _ in 0..PASSAGES_MAX {
            let Ok(next) = reading.next().await else { return false };
            let Some(MergedLeaf { index, stored, .. }) = next else { return true };
            let is_other_event = stored.open(index).is_ok_and(|leaf| !is_query(&leaf.header));
            if !is_other_event {
                return false;
            }
        }
        false
    }

    /// Whether it is certain that no crossing since a time has any of these keys.
    async fn lacks_crossings(&self, from: UnixMillis, ways: &[Way]) -> bool {
        let tokens = Vec::from_iter(ways.iter().map(|way| self.records.keys().ring().crossing(way)));
        let newest = self.crossings.store.timeline(&tokens, None, 1).await;
        newest.is_ok_and(|rows| rows.iter().all(|position| position.at < from))
    }

    /// The candidate crossings for a person since a time.
    pub async fn crossings_like(
        &self,
        admitted: &Admitted,
        lookout: &Lookout,
        from: UnixMillis,
    ) -> Result<Passages, ApiError> {
        let (mut passages, mut ids) = (Passages::default(), BTreeSet::new());
        for way in crossing_ways(lookout) {
            // A number that is hidden from the caller finds nothing, not even that there are more results (R19).
            let is_shown = |crossing: &Crossing| crossing.ways().contains(&way);
            let (seen, next) = self
                .crossings
                .crossings_by(admitted, std::slice::from_ref(&way), &is_shown, (Some(from), None), PASSAGES_MAX)
                .await?;
            passages.is_cut |= next.is_some() && !seen.is_empty();
            passages.all.extend(seen.into_iter().filter(|seen| ids.insert(seen.header.id)).map(Passage::from));
        }
        Ok(passages)
    }

    /// The crossings among some records that the caller may see.
    pub async fn passages_among(
        &self,
        admitted: &Admitted,
        records: Vec<StoredRecord>,
    ) -> Result<Vec<Passage>, ApiError> {
        let (with_enhanced, mut passages) = (self.crossings.sees_enhanced_documents(admitted), Vec::new());
        for record in records {
            admitted.left()?;
            passages
                .extend(self.crossings.open_crossing(admitted, Some(record), with_enhanced).await?.map(Passage::from));
        }
        Ok(passages)
    }

    /// The candidate primary queries for a person in a period.
    pub async fn queries_like(
        &self,
        admitted: &Admitted,
        lookout: &Lookout,
        period: &Period,
    ) -> Result<Passages, ApiError> {
        let (mut passages, mut leaves) = (Passages::default(), BTreeSet::new());
        let mut redaction = self.redactor.redaction(admitted);
        let mut encounters = BTreeSet::new();
        passages.is_cut |= !period.logs.lost.is_empty();
        for key in keys(lookout).difference(&period.absent) {
            let way = [FoundBy::Token(self.records.keys().ring().asked(key))];
            let (mut reading, mut queries) = (period.logs.read(&way, period.leaves.clone(), Order::NewestFirst), 0);
            // Events of other kinds are found by the same tokens but do not count towards the limit, because they may
            // be about hidden records.
            while queries < PASSAGES_MAX
                && let Some(MergedLeaf { group, index, stored, .. }) = reading.next().await?
            {
                admitted.left()?;
                if !leaves.insert((group, index)) {
                    continue;
                }
                let Some((encounter, query)) = self.any_query(index, &stored, &period.terms, &mut redaction).await?
                else {
                    continue;
                };
                let passage = self.passage_of(encounter, &query)?;
                if passage.who.iter().any(|who| shares_a_key(who, lookout)) && encounters.insert(encounter) {
                    passages.all.push(passage);
                    queries += 1;
                }
            }
            passages.is_cut |= queries >= PASSAGES_MAX;
        }
        Ok(passages)
    }

    fn passage_of(&self, encounter: RequestId, query: &message::QueryRecord) -> Result<Passage, ApiError> {
        let (at, plate) = (UnixMillis::read("at", &query.at)?, given(&query.plate).map(plate_with_state));
        // A traveller who presented only hidden data cannot be parsed and is skipped.
        let read = query.travellers.iter().filter_map(|traveller| lane::traveller(traveller, at, &self.tables).ok());
        let mut who: Vec<Query> =
            read.filter(|input| !input.presented.is_empty()).map(|input| input.presented.main.query).collect();
        if who.is_empty() {
            who.push(Query::default());
        }
        who.iter_mut().for_each(|who| who.plate.clone_from(&plate));
        let hits = query.hits.iter().filter_map(|id| id.parse().ok()).collect();
        Ok(Passage { crossing: None, encounter, at, port: PortId::new(&query.port)?, who, hits })
    }
}

/// The keys of each search that tries to rule out the keys of several people.
fn joint_searches(people: &[BTreeSet<Subject>]) -> Vec<Vec<Subject>> {
    let all = people.iter().filter(|keys| keys.len() <= PERSON_KEYS_MAX).flatten().cloned();
    // At a busy border every birth date has events, which must not spoil the test of the other keys.
    let (born, others): (Vec<Subject>, Vec<Subject>) = all.partition(|key| matches!(key, Subject::Born(_)));
    let searches = born.chunks(KEYS_TOGETHER).chain(others.chunks(KEYS_TOGETHER));
    searches.filter(|keys| keys.len() > 1).map(<[Subject]>::to_vec).collect()
}

/// The keys that index crossings of a person.
fn crossing_ways(lookout: &Lookout) -> Vec<Way> {
    let documents = lookout.documents.iter().flat_map(|document| Way::document(&document.number));
    let plates = plate_writings(lookout).map(Way::Plate);
    let born = lookout.birth_dates.iter().map(|date| Way::Born(date.to_string()));
    // Search by name too, so that a common date of birth cannot crowd out the person's own crossings.
    let named = lookout
        .names
        .first()
        .into_iter()
        .flat_map(|name| lookout.birth_dates.iter().filter_map(|date| Way::person(&name.full, *date)));
    documents.chain(plates).chain(born).chain(named).collect()
}

/// The keys that index events about a person.
fn keys(lookout: &Lookout) -> BTreeSet<Subject> {
    let names = lookout.names.iter().filter_map(|name| Subject::name(&name.full));
    let documents = lookout.documents.iter().filter_map(|document| Subject::number(&document.number));
    let plates = plate_writings(lookout).map(Subject::Number);
    let born = lookout.birth_dates.iter().map(|date| Subject::Born(date.to_string()));
    names.chain(documents).chain(plates).chain(born).collect()
}

/// Whether a traveller's visible data shares a key with the person. A redacted number matches nothing (R19).
fn shares_a_key(who: &Query, lookout: &Lookout) -> bool {
    !keys(&who.likeness()).is_disjoint(&keys(lookout))
}

fn plate_writings(lookout: &Lookout) -> impl Iterator<Item = String> {
    let plates = lookout.plates.iter().flat_map(|plate| std::iter::once(plate.clone()).chain(plate.reversed()));
    plates.flat_map(|plate| plate.comparable().writings())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_person_with_many_names_adds_no_joint_search() {
        let names = |numbers: Range<usize>| numbers.map(|number| Subject::Name(number.to_string()));
        let born = |date: &str| Subject::Born(date.into());
        let people = [
            BTreeSet::from_iter(names(0..1).chain([born("1970")])),
            BTreeSet::from_iter(names(2..200)),
            BTreeSet::from_iter(names(1..2).chain([born("1980")])),
        ];
        assert_eq!(joint_searches(&people), [vec![born("1970"), born("1980")], Vec::from_iter(names(0..2))]);
    }
}
