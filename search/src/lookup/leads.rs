//! One search over the indexes of all groups. It finds leads, which are candidates with an upper bound, and scores them
//! from memory on request. The caller then reads only the records that can enter the answer.

use std::borrow::Borrow;
use std::sync::Arc;

use model::access::labels::Labels;
use model::base::ids::RecordId;
use model::records::lookout::Action;
use model::screening::calibration::ListSize;
use model::screening::screen::Score;
use tantivy::DocId;

use crate::index::compartments::Views;
use crate::index::dictionary::{Dictionary, WordId};
use crate::index::labelled::{Caller, Sought};
use crate::index::parts::Part;
use crate::index::replica::IndexError;
use crate::index::segment::Live;
use crate::lookup::near::Matches;
use crate::lookup::row_match::RowMatch;
use crate::lookup::segments::{Admitted, Lookup};
use crate::normalise::tokens::Token;
use crate::query::prepared::{PreparedQuery, letter_sum};
use crate::score::candidate::Candidate;
use crate::score::grade::{Dates, Grade, Grader, Issued, NameFacts};
use crate::score::particulars::grade_by_place;
use crate::score::scorer::{NameFound, Scorer};
use crate::tables::frozen::Tables;

/// A candidate, with its best possible outcome.
#[derive(Debug, Clone, Copy)]
pub struct Lead {
    pub id: RecordId,
    /// The position of its group among the views.
    pub group: usize,
    pub action: Action,
    /// An upper bound on its score.
    pub most: Score,
    /// Whether it can be a hit. If not, it is at best a possible match.
    pub may_hit: bool,
    /// Whether it may have a number that the query gives, such as a document's. Only the stored record can confirm it.
    pub by_number: bool,
    /// The bound from the lookup. Scoring does not change it.
    bound: Score,
    source: u32,
    segment: u32,
    record: DocId,
}

impl From<Lead> for Candidate {
    fn from(Lead { id, most, .. }: Lead) -> Self {
        Self { id, most }
    }
}

/// Indexes that share a dictionary, and the matches of the query's words in it.
struct Source<'a> {
    dictionary: Arc<Dictionary>,
    segments: Vec<&'a Live>,
    /// Indexed by the reading of the query's name, then by the word in that reading.
    matches: Vec<Vec<Matches>>,
}

/// The leads of one search, in no order.
#[derive(Default)]
pub struct Leads<'a> {
    pub shown: Vec<Lead>,
    /// Leads that the caller may not see, kept only for the audit. Those of access level 4 need [`Self::add_hidden`].
    pub hidden: Vec<Lead>,
    sources: Vec<Source<'a>>,
}

/// A word of an indexed name.
struct Listed<'a> {
    id: WordId,
    shared: &'a Token,
    /// Set if the word's significance in this name differs from the dictionary's, as for a particle used as a family
    /// name.
    adjusted: Option<Box<Token>>,
}

impl Borrow<Token> for Listed<'_> {
    fn borrow(&self) -> &Token {
        self.adjusted.as_deref().unwrap_or(self.shared)
    }
}

impl<'a> Leads<'a> {
    /// Searches all groups. `still_wanted` is as for [`crate::View::candidates`].
    pub fn find(
        groups: &'a [Views],
        query: &PreparedQuery,
        sought: Sought<'_>,
        still_wanted: &dyn Fn() -> bool,
    ) -> Result<Self, IndexError> {
        let mut leads = Self::find_level_one(groups, query, sought, still_wanted)?;
        leads.add_classes(groups, query, sought, still_wanted)?;
        leads.add_named(groups, query, sought, false, still_wanted)?;
        Ok(leads)
    }

    /// Whether the caller sees every level 1 lookout and no other record of these groups. The result does not depend on
    /// records that were always hidden from the caller, but the time taken does.
    #[doc(hidden)]
    pub fn is_level_one_enough(groups: &[Views], sought: Sought<'_>) -> bool {
        let Some(caller) = Caller::of(sought).filter(Caller::sees_all_of_level_one) else { return false };
        let restricted = groups.iter().flat_map(|views| [classes(views), level_four(views), misplaced(views)]);
        !restricted.flat_map(|part| &part.segments).any(|live| live.segment.labelled.shown(Some(&caller)).has_any())
    }

    /// Like [`Self::find`], without touching a restricted record. It misses visible leads unless
    /// [`Self::is_level_one_enough`] holds for the same views, and hidden ones until [`Self::add_classes`].
    #[doc(hidden)]
    pub fn find_level_one(
        groups: &'a [Views],
        query: &PreparedQuery,
        sought: Sought<'_>,
        still_wanted: &dyn Fn() -> bool,
    ) -> Result<Self, IndexError> {
        let mut leads = Self::default();
        leads.add(groups.iter().map(level_one), query, sought, true, still_wanted)?;
        Ok(leads)
    }

    /// Adds levels 2 and 3 to the result of [`Self::find_level_one`]. After an error the leads must not be used.
    #[doc(hidden)]
    pub fn add_classes(
        &mut self,
        groups: &'a [Views],
        query: &PreparedQuery,
        sought: Sought<'_>,
        still_wanted: &dyn Fn() -> bool,
    ) -> Result<(), IndexError> {
        self.add(groups.iter().map(classes), query, sought, true, still_wanted)
    }

    /// Adds the hidden leads of level 4. Only for the audit, after the answer is made. After an error, the leads that
    /// remain can still be scored.
    #[doc(hidden)]
    pub fn add_hidden(
        &mut self,
        groups: &'a [Views],
        query: &PreparedQuery,
        sought: Sought<'_>,
        still_wanted: &dyn Fn() -> bool,
    ) -> Result<(), IndexError> {
        let shown = self.shown.len();
        let added = self.add_named(groups, query, sought, true, still_wanted);
        let sources = self.sources.len() as u32;
        self.shown.truncate(shown);
        self.hidden.retain(|lead| lead.source < sources);
        added
    }

    /// Searches every row of the level 4 indexes.
    fn add_named(
        &mut self,
        groups: &'a [Views],
        query: &PreparedQuery,
        sought: Sought<'_>,
        with_hidden: bool,
        still_wanted: &dyn Fn() -> bool,
    ) -> Result<(), IndexError> {
        self.add(groups.iter().map(level_four), query, sought, with_hidden, still_wanted)?;
        self.add(groups.iter().map(misplaced), query, sought, with_hidden, still_wanted)
    }

    /// Searches some parts. A lead's group is the position of its part among them.
    pub(crate) fn add(
        &mut self,
        parts: impl Iterator<Item = &'a Part>,
        query: &PreparedQuery,
        sought: Sought<'_>,
        with_hidden: bool,
        still_wanted: &dyn Fn() -> bool,
    ) -> Result<(), IndexError> {
        let parts: Vec<_> = parts.enumerate().filter(|(_, part)| !part.segments.is_empty()).collect();
        for sharing in parts.chunk_by(|one, next| Arc::ptr_eq(&one.1.vocabulary, &next.1.vocabulary)) {
            let (dictionary, tables) = (sharing[0].1.vocabulary.snapshot(), &sharing[0].1.tables);
            let all = sharing.iter().flat_map(|(group, part)| part.segments.iter().map(|live| (*group, live)));
            let (groups, segments): (Vec<usize>, Vec<&Live>) = all.unzip();
            let source = self.sources.len() as u32;
            let mut add = |at: usize, Admitted { record, most, by_number }, is_shown| {
                let segment = &segments[at].segment;
                let (id, body) = (segment.id(record), segment.body(record));
                let may_hit = !query.is_graded || Dates::best(&query.birth_dates, body.born()) != Dates::Different;
                let (group, segment, may_hit) = (groups[at], at as u32, may_hit || by_number);
                let lead = Lead {
                    id,
                    group,
                    action: body.action,
                    most,
                    may_hit,
                    by_number,
                    bound: most,
                    source,
                    segment,
                    record,
                };
                if is_shown { self.shown.push(lead) } else { self.hidden.push(lead) }
            };
            let lookup = Lookup { query, dictionary: &dictionary, tables, still_wanted };
            let matches = lookup.run(&segments, sought, with_hidden, &mut add)?;
            self.sources.push(Source { dictionary, segments, matches });
        }
        Ok(())
    }

    /// The labels that a lead was indexed with.
    pub fn labels(&self, lead: &Lead) -> &Labels {
        self.sources[lead.source as usize].segments[lead.segment as usize].segment.labelled.labels(lead.record)
    }

    /// Scores a lead from memory. `None` if it is certainly no match; otherwise the result is an upper bound.
    ///
    /// `scorer` must be that of the query. `list_size` is set if the default policy may apply.
    pub fn score(&self, lead: Lead, scorer: &mut Scorer<'_>, list_size: Option<ListSize>) -> Option<Lead> {
        self.score_and_name(lead, scorer, list_size).map(|(lead, _)| lead)
    }

    /// [`Self::score`], with the name that agrees best unless only the stored record can be scored.
    #[doc(hidden)]
    pub fn score_and_name(
        &self,
        lead: Lead,
        scorer: &mut Scorer<'_>,
        list_size: Option<ListSize>,
    ) -> Option<(Lead, Option<NameFound>)> {
        let Source { dictionary, segments, matches } = &self.sources[lead.source as usize];
        let (segment, query, tables) = (&segments[lead.segment as usize].segment, scorer.prepared, scorer.tables);
        let (body, words) = (segment.body(lead.record), segment.words(lead.record));
        if lead.by_number || body.is_irregular {
            return Some((lead, None));
        }
        let date = query.date_gain(body.born());
        if scorer.rules_out(&body, lead.bound, date) {
            return None;
        }
        let tokens = body.tokens(|word, carries| {
            let (id, shared) = (words[word], dictionary.token(words[word], tables));
            Listed { id, shared, adjusted: (carries != shared.carries).then(|| Box::new(shared.carrying(carries))) }
        });
        let names = body.names(&tokens);
        let compare = |reading: usize, word: usize, held: &Listed<'_>| {
            let known = matches[reading][word].likeness(held.id);
            known.unwrap_or_else(|| query.readings[reading].words[word].likeness(held.shared, tables))
        };
        let (score, name, is_compatriot) = scorer.score_row(&body, date, &names, compare)?;
        let grade = list_size.map_or(Grade::Nothing, |list_size| {
            let dates = Dates::best(&query.birth_dates, body.born());
            let is_anagram =
                || query.written.iter().any(|query_text| body.has_spelling(letter_sum(query_text.chars())));
            let is_within = &|edits| edits > 0 || is_anagram();
            let facts = NameFacts { score, dates, is_person: body.is_person, is_compatriot, is_within };
            let grader = Grader { prepared: query, issued: &Issued::default(), list_size, tables };
            // A row stores no places of birth, so assume that they match.
            let has_place = query.particulars.as_ref().is_some_and(|it| it.has_place());
            grade_by_place(&name, has_place, |name| {
                grader.by_any_date(name, names[name.prepared].tokens, facts, || body.born())
            })
        });
        let may_hit = grade == Grade::Hit || !query.is_graded && score >= scorer.query.threshold;
        (may_hit || grade != Grade::Nothing).then_some((Lead { most: score, may_hit, ..lead }, Some(name)))
    }

    /// The data needed to explain the result of [`Self::score_and_name`]. `None` if that needs the stored record.
    #[doc(hidden)]
    pub fn row_match(&self, lead: &Lead, name: NameFound, tables: &Tables) -> Option<RowMatch<'a>> {
        let Source { dictionary, segments, .. } = &self.sources[lead.source as usize];
        let live: &'a Live = segments[lead.segment as usize];
        let words = live.segment.words(lead.record);
        RowMatch::new(live.segment.body(lead.record), name, lead.most, |word, carries| {
            let shared = dictionary.shared_token(words[word], tables);
            if carries == shared.carries { Arc::clone(shared) } else { Arc::new(shared.carrying(carries)) }
        })
    }
}

fn level_one(views: &Views) -> &Part {
    &views.open.parts.level_one
}

/// The records of levels 2 and 3.
fn classes(views: &Views) -> &Part {
    &views.open.parts.restricted
}

fn level_four(views: &Views) -> &Part {
    &views.named.parts.restricted
}

/// Level 1 rows in the index of level 4. Only a fault puts one there, such as a wrong byte in a leader's prepared rows or
/// swapped directories. The self-test counts it as indexed, so it must be found.
fn misplaced(views: &Views) -> &Part {
    &views.named.parts.level_one
}
