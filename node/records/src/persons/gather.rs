//! Looks up the records that share an identifier with a group (the records taken to be about one person), by the exact
//! keys that they are stored under.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::base::ids::{RecordId, Token};
use model::base::limits::{HITS_MAX, PASSAGES_MAX};
use model::records::case::{CaseKey, MatchVerdict};
use model::records::crossing::Way;
use model::records::record::RecordKind;
use model::records::travel_document::key_of;
use model::screening::manifest::Listing;
use model::screening::screen::Query;
use node_core::records::DATASET;
use node_core::runtime::error::{ApiError, Result};
use node_core::screening::query::Rules;
use node_core::services::search::input::{Freshness, QueryInput};
use proto::v1 as message;

use super::grouping::Grouping;
use super::identity::{Key, Keys};
use super::pool::{Pool, TOO_MANY};
use super::seen::{Body, Seen};

/// How often the identifiers of newly found records are looked up in turn.
const ROUNDS_MAX: usize = 4;
/// Identifiers in one round.
const KEYS_MAX: usize = 128;
/// Lookouts, subject records and documents in one round.
const DESCRIPTIVE_RECORDS_MAX: usize = 300;
/// Names and dates of a lookout under which its confirmed matches are looked for.
const SPELLINGS_MAX: usize = 8;
const OLDER: &str = "older crossings, flights and cases: there are many; the traveller's timeline shows all";
const SOME_LOOKOUTS: &str = "some lookouts: the search for them was incomplete";
const OLDER_MATCHES: &str = "confirmed matches in older cases: the name is very common";

/// What crossings, cases and manifest entries with an identifier are stored under.
fn ways(key: &Key, written: &str) -> Vec<Way> {
    match key {
        Key::Document(number) => Way::document(number),
        Key::Person(_, born) => Vec::from_iter(Way::person(written, *born)),
    }
}

impl Pool<'_> {
    /// Adds to the pool the records about one person, and those that resemble them. The person is the one at position
    /// `place` among the people that `record` names.
    pub async fn gather(&mut self, (record, place): (RecordId, usize)) -> Result<Grouping> {
        let (mut round, mut known_lookouts) = (0, BTreeSet::new());
        loop {
            let grouping = self.group().await?;
            let start = grouping.find(record, place).ok_or(ApiError::NoRecord)?;
            let keys = self.new_keys(&grouping, &[start]);
            let mut lookouts = grouping.members(start).to_vec();
            lookouts.retain(|at| {
                let mention = &grouping.mentions[*at];
                mention.kind == RecordKind::Lookout && known_lookouts.insert(mention.record)
            });
            if keys.is_empty() && lookouts.is_empty() {
                return Ok(grouping);
            }
            if round == ROUNDS_MAX {
                self.gaps.insert(TOO_MANY);
                return Ok(grouping);
            }
            self.add_descriptive_records(&keys).await?;
            self.add_events(&keys).await?;
            self.add_confirmed(&grouping, &lookouts).await?;
            round += 1;
        }
    }

    /// Adds the lookouts, subject records and documents of the groups that contain `mentions`, so that warnings about
    /// those people can be shown. Then groups all records again.
    pub async fn complete(&mut self, grouping: Grouping, mentions: &[usize]) -> Result<Grouping> {
        let (keys, before) = (self.new_keys(&grouping, mentions), self.records.len());
        self.add_descriptive_records(&keys).await?;
        self.add_verdicts(&keys).await?;
        if self.records.len() == before { Ok(grouping) } else { self.group().await }
    }

    /// The identifiers not yet looked up, of the groups that contain `mentions`. A mention is one person in
    /// one record.
    fn new_keys(&mut self, grouping: &Grouping, mentions: &[usize]) -> Keys {
        let mut keys = Keys::new();
        for &member in mentions.iter().flat_map(|at| grouping.members(*at)) {
            for (key, written) in grouping.mentions[member].identity.keys() {
                if self.searched.contains(&key) {
                    continue;
                }
                if keys.len() == KEYS_MAX {
                    self.gaps.insert(TOO_MANY);
                    return keys;
                }
                self.searched.insert(key.clone());
                keys.insert(key, written);
            }
        }
        keys
    }

    async fn add_descriptive_records(&mut self, keys: &Keys) -> Result<()> {
        let (service, admitted) = (self.service, self.readers.admitted);
        if keys.is_empty() || self.readers.records.is_none() {
            return Ok(());
        }
        let mut tokens = BTreeSet::<Token>::new();
        for key in keys.keys() {
            tokens.extend(match key {
                Key::Document(number) => service.records.numbers(&Vec::from_iter(key_of(number).ok())),
                // Look up by birth date alone: far fewer records share it than share the sound of a name.
                Key::Person(_, born) => service
                    .records
                    .blocking_key_tokens(&Query { birth_date: Some(*born), ..Query::default() }.likeness()),
            });
        }
        let tokens = Vec::from_iter(tokens.into_iter().map(|token| (token, 1)));
        let mut ids = self.lookouts_named(keys).await?;
        let found = service.store.candidates(tokens, 1, admitted.left()? / 2).await?;
        found.missing.map_or(Ok(()), Err)?;
        for (_, of_group) in found.groups {
            ids.extend(of_group?);
        }
        let wanted = Vec::from_iter(ids.into_iter().map(|id| (DATASET, id, None)));
        if self.add(wanted, DESCRIPTIVE_RECORDS_MAX, &|seen: &Seen| seen.has_any(keys)).await? {
            self.gaps.insert(TOO_MANY);
        }
        Ok(())
    }

    /// Lookouts have no stored key for a name, so the search index proposes them.
    async fn lookouts_named(&mut self, keys: &Keys) -> Result<BTreeSet<RecordId>> {
        let (service, admitted) = (self.service, self.readers.admitted);
        let rules = Rules { list_size: None, ..service.searcher.rules(admitted.caller.purpose.clone())? };
        let mut queries = Vec::new();
        for (key, name) in keys {
            let Key::Person(_, born) = key else { continue };
            let (name, birth_date, limit) = (name.clone(), born.to_string(), HITS_MAX as u32);
            let request = message::ScreenRequest { name, birth_date, limit, ..Default::default() };
            match QueryInput::read(&request, admitted.at, &service.tables) {
                Ok(input) => {
                    queries.push(input.screening_query(admitted.at, &rules, &admitted.visibility, &service.tables))
                }
                Err(_) => self.gaps.extend([SOME_LOOKOUTS]),
            }
        }
        if queries.is_empty() {
            return Ok(BTreeSet::new());
        }
        let found = service.searcher.search(admitted, &Arc::new(queries), Freshness::Local).await?;
        self.gaps.extend((found.partial || found.shortened.is_some()).then_some(SOME_LOOKOUTS));
        Ok(found.hits.into_iter().flatten().map(|hit| hit.id).collect())
    }

    /// Crossings, cases and manifest entries.
    async fn add_events(&mut self, keys: &Keys) -> Result<()> {
        let (service, admitted) = (self.service, self.readers.admitted);
        let mut walk = service.case_reader.walk_cases(admitted, &[], (None, None));
        for (key, written) in keys {
            for way in ways(key, written) {
                let of_cases = CaseKey::traveller(&way);
                let tokens = [
                    (&self.readers.crossings, service.records.keys().ring().crossing(&way)),
                    (&self.readers.records, service.records.case_token(&of_cases)),
                    (&self.readers.manifests, service.records.case_token(&Listing::Person(of_cases).key())),
                ];
                walk.tokens.extend(tokens.into_iter().filter(|(reader, _)| reader.is_some()).map(|(_, token)| token));
            }
        }
        if walk.tokens.is_empty() {
            return Ok(());
        }
        // A document number that is hidden from the caller must find nothing, and must not cause the notice that older
        // records were left out (R19).
        let (_, is_truncated) = self.add_newest(walk, PASSAGES_MAX, &|seen: &Seen| seen.has_any(keys)).await?;
        self.gaps.extend(is_truncated.then_some(OLDER));
        Ok(())
    }

    /// Adds the cases that have one of these identifiers and a verdict on a lookout that has one too. Without the case
    /// that rejected the match, a cleared namesake would be grouped with the lookout.
    async fn add_verdicts(&mut self, keys: &Keys) -> Result<()> {
        let mut lookouts = BTreeSet::new();
        for (id, seen) in &self.records {
            if matches!(seen.body, Body::Lookout(_)) && seen.has_any(keys) {
                lookouts.insert(*id);
            }
        }
        if lookouts.is_empty() {
            return Ok(());
        }
        let (service, admitted, mut of_cases) = (self.service, self.readers.admitted, Vec::new());
        for (key, written) in keys {
            of_cases.extend(ways(key, written).iter().map(CaseKey::traveller));
        }
        let walk = service.case_reader.walk_cases(admitted, &of_cases, (None, None));
        let decides = |seen: &Seen| seen.has_any(keys) && seen.statements().iter().any(|it| lookouts.contains(&it.to));
        let (_, is_truncated) = self.add_newest(walk, PASSAGES_MAX, &decides).await?;
        self.gaps.extend(is_truncated.then_some(TOO_MANY));
        Ok(())
    }

    /// The cases that confirmed a match with one of these lookouts, and have one of its names or dates of birth.
    async fn add_confirmed(&mut self, grouping: &Grouping, lookouts: &[usize]) -> Result<()> {
        let Some(reader) = self.readers.records.clone().filter(|_| !lookouts.is_empty()) else { return Ok(()) };
        let (service, mut ids, mut keys) = (self.service, BTreeSet::new(), Vec::<CaseKey>::new());
        for at in lookouts {
            let (mention, identity) = (&grouping.mentions[*at], &grouping.mentions[*at].identity);
            ids.insert(mention.record);
            keys.extend(identity.names.iter().take(SPELLINGS_MAX).filter_map(|name| CaseKey::name(name)));
            for born in identity.birth_dates.iter().take(SPELLINGS_MAX) {
                keys.push(CaseKey::traveller(&Way::Born(born.to_string())));
            }
        }
        self.gaps.extend((keys.len() > KEYS_MAX).then_some(TOO_MANY));
        keys.truncate(KEYS_MAX);
        let (mut walk, mut wanted, mut case_count) =
            (service.case_reader.walk_cases(&reader, &keys, (None, None)), Vec::new(), 0);
        while let Some(seen) = walk.next().await? {
            case_count += 1;
            if case_count > PASSAGES_MAX {
                self.gaps.insert(OLDER_MATCHES);
                break;
            }
            let confirms =
                seen.case.matches.iter().any(|it| it.verdict == MatchVerdict::Confirmed && ids.contains(&it.lookout));
            if confirms && !seen.result_only {
                wanted.push((seen.header.dataset, seen.header.id, None));
            }
        }
        self.add(wanted, PASSAGES_MAX, &|_: &Seen| true).await.map(drop)
    }
}
