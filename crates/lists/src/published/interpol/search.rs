//! Finds every notice, although a query returns only its first results however it is paged.
//!
//! Queries are narrowed by filters until they fit. Filters overlap, and miss the notices that lack their field, so
//! nothing is concluded from them: a search is complete only if it found as many notices as the server reports.

use std::collections::{BTreeMap, BTreeSet};

use model::base::ids::check_code;
use model::identity::country::code_of;
use serde_json::Value;

use super::{Fetch, Gap, Kind, Service, object};
use crate::published::json_lines::{elements, text, texts};
use crate::shown;

const PAGE_SIZE: usize = 160;
const AGE_MAX: u32 = 120;
const NOTICES_MAX: usize = 50_000;
const REQUESTS_MAX: usize = 6_000;
/// The most queries spent on one slice, so that it cannot use up the requests of the others.
const SLICE_QUERIES_MAX: usize = 2_000;
/// The filters whose fields the results show.
const SHOWN: [(&str, &str); 4] =
    [("name", "name"), ("forename", "forename"), ("nationality", "nationalities"), ("unReference", "un_reference")];

/// A parameter of a query, and its value.
type Filter = (&'static str, String);

/// A notice as a result shows it.
pub(super) struct Summary {
    pub link: Result<String, Gap>,
    facts: [Filter; 4],
}

impl Summary {
    fn of(service: &Service, notice: &Value) -> Self {
        let fact = |field: &str| shown(&Vec::from_iter(texts(&notice[field])).join(" "), 200).to_uppercase();
        Self { link: service.link(notice, "self"), facts: SHOWN.map(|(filter, field)| (filter, fact(field))) }
    }

    fn is_known_to_match(&self, (filter, value): &Filter) -> bool {
        self.facts.iter().any(|(name, fact)| name == filter && fact.contains(value.as_str()))
    }
}

/// The notices that a query is known to match, and how many it matches.
#[derive(PartialEq)]
struct Slice {
    ids: BTreeSet<String>,
    total: usize,
}

impl Slice {
    fn is_whole(&self) -> bool {
        self.ids.len() >= self.total
    }
}

struct Search<'a, 'f> {
    service: &'a Service,
    fetch: &'a mut Fetch<'f>,
    requests_left: usize,
    found: BTreeMap<String, Summary>,
    /// The first failure. It does no harm if other queries find the notices.
    failure: Option<Gap>,
}

/// The notices by their ids, and why some may be missing. Fails if the first query does.
pub(super) fn search(
    service: &Service,
    fetch: &mut Fetch<'_>,
) -> Result<(BTreeMap<String, Summary>, Option<Gap>), Gap> {
    let mut search = Search { service, fetch, requests_left: REQUESTS_MAX, found: BTreeMap::new(), failure: None };
    let first = search.pages(&[])?;
    if !first.is_whole() {
        if service.kind != Kind::Un {
            search.by_age(0, AGE_MAX);
        }
        let ids = search.found.keys().cloned().collect();
        search.fill(&[], Slice { ids, total: first.total });
    }
    let (found, total) = (search.found.len(), first.total);
    let gap = if found == total {
        // A notice that was published meanwhile could make up for one that was missed.
        match search.pages(&[]) {
            Ok(last) => (last != first).then_some(Gap::Changed),
            Err(gap) => Some(gap),
        }
    } else {
        Some(search.failure.unwrap_or(Gap::Count { found, total }))
    };
    Ok((search.found, gap))
}

impl Search<'_, '_> {
    /// Reads a query's pages. Past the last one, the server repeats a page.
    fn pages(&mut self, filters: &[Filter]) -> Result<Slice, Gap> {
        let terms = String::from_iter(filters.iter().map(|(name, value)| format!("{name}={value}&")));
        let (mut ids, mut page) = (BTreeSet::new(), 1);
        loop {
            self.requests_left = self.requests_left.checked_sub(1).ok_or(Gap::Limit)?;
            let url = format!("{}?{terms}resultPerPage={PAGE_SIZE}&page={page}", self.service.url);
            let reply = object(self.fetch, &url)?;
            let total = reply["total"].as_u64().and_then(|total| usize::try_from(total).ok()).ok_or(Gap::Reply)?;
            let before = ids.len();
            for notice in elements(&reply["_embedded"]["notices"]) {
                if self.found.len() >= NOTICES_MAX {
                    return Err(Gap::Limit);
                }
                let id = text(&notice["entity_id"]);
                if check_code("entity_id", &id).is_err() {
                    continue;
                }
                self.found.insert(id.clone(), Summary::of(self.service, notice));
                ids.insert(id);
            }
            if ids.len() >= total || ids.len() == before || reply["_links"]["next"].is_null() {
                return Ok(Slice { ids, total });
            }
            page += 1;
        }
    }

    fn query(&mut self, filters: &[Filter]) -> Option<Slice> {
        let slice = self.pages(filters);
        if self.failure.is_none() {
            self.failure = slice.as_ref().err().cloned();
        }
        slice.ok()
    }

    /// Halves a range of ages until its notices fit in one query.
    fn by_age(&mut self, min: u32, max: u32) {
        let filters = [("ageMin", min.to_string()), ("ageMax", max.to_string())];
        let Some(slice) = self.query(&filters).filter(|slice| !slice.is_whole()) else { return };
        if min == max {
            return self.fill(&filters, slice);
        }
        let middle = (min + max) / 2;
        self.by_age(min, middle);
        self.by_age(middle + 1, max);
    }

    /// Adds filters to a query until its slice is whole. Of the parts that are still too large, the smallest is
    /// narrowed first, and those whose notices all seem to be known are skipped.
    fn fill(&mut self, base: &[Filter], mut slice: Slice) {
        let dimensions = dimensions(self.service.kind);
        let mut parts: BTreeSet<(usize, usize, Vec<Filter>)> = BTreeSet::from([(slice.total, 0, Vec::new())]);
        let mut queries = 0;
        while let Some((_, first_dimension, part)) = parts.pop_first() {
            for (at, (name, values)) in dimensions.iter().enumerate().skip(first_dimension) {
                for value in values {
                    if slice.is_whole() || queries == SLICE_QUERIES_MAX {
                        return;
                    }
                    queries += 1;
                    let mut narrower = part.clone();
                    narrower.push((*name, value.clone()));
                    let Some(answer) = self.query(&[base, narrower.as_slice()].concat()) else { continue };
                    let (is_whole, total) = (answer.is_whole(), answer.total);
                    slice.ids.extend(answer.ids);
                    if !is_whole && self.known(&slice, &narrower) < total {
                        parts.insert((total, at + 1, narrower));
                    }
                }
            }
        }
    }

    /// How many notices of a slice are known to match further filters.
    fn known(&self, slice: &Slice, filters: &[Filter]) -> usize {
        let summaries = slice.ids.iter().filter_map(|id| self.found.get(id));
        summaries.filter(|summary| filters.iter().all(|filter| summary.is_known_to_match(filter))).count()
    }
}

/// The filters other than age, with their values. A name filter matches any part of a name, so a few frequent letters
/// find nearly every notice.
fn dimensions(kind: Kind) -> Vec<(&'static str, Vec<String>)> {
    let each = |characters: &str| Vec::from_iter(characters.chars().map(String::from));
    let letters = each("AEIOURNLSMDHKTVBGCZYPFJWXQ");
    if kind == Kind::Un {
        return vec![("name", letters), ("unReference", each("0123456789"))];
    }
    let pairs = ('A'..='Z').flat_map(|first| ('A'..='Z').map(move |second| format!("{first}{second}")));
    let countries = Vec::from_iter(pairs.filter(|code| code_of(code).is_some()));
    let mut all = vec![
        ("name", letters.clone()),
        ("forename", letters),
        ("sexId", each("FUM")),
        ("nationality", countries.clone()),
    ];
    all.extend((kind == Kind::Red).then_some(("arrestWarrantCountryId", countries)));
    all
}
