//! Scores a record for a query. Numbers, name, birth date and nationality each add or subtract evidence, in that order
//! and in hundredths of a bit. The sum is mapped to the scale described in `docs/internals/matching.md`. The score
//! never saturates, more evidence ranks higher, and a conflict lowers a score without excluding the record.
//!
//! Scoring is pure and uses only integers. `prepared` and `record` must come from `query` and `lookout` with these
//! tables.

use std::borrow::{Borrow, Cow};
use std::cmp::Reverse;

use model::base::date::BirthDate;
use model::records::lookout::{CountryRole, DocumentState, Lookout};
use model::screening::screen::{Evidence, Query, Score, THRESHOLD_COMPLETE, THRESHOLD_DEFAULT};

use crate::compare::align::{Alignment, JOINED, Known, Met, align_with};
use crate::compare::birth;
use crate::compare::copy::Slip;
use crate::compare::kinship::{self, Kinship};
use crate::compare::pair::{How, Likeness};
use crate::index::keys;
use crate::index::row::Body;
use crate::normalise::tokens::Token;
use crate::query::prepared::{ListedName, PreparedName, PreparedQuery, PreparedRecord, rarity};
use crate::score::evidence::{Field, Tally, name_note};
use crate::score::firm::{self, Weight};
use crate::score::firm_numbers;
use crate::score::grade::KINSHIP_FROM;
use crate::score::numbers;
use crate::tables::frozen::{Class, Tables};

/// When a number matches: the largest penalty for a different name, and the least weight at which a name supports the
/// match.
const NAME_CONFLICT: i32 = -500;
const NAME_AGREES: i32 = 200;
/// The evidence from the queried nationality: the record has it, has another tie to that country (such as residence or
/// birth), or has only other nationalities.
const COUNTRY_SAME: i32 = 150;
const COUNTRY_LIVED: i32 = 75;
const COUNTRY_OTHER: i32 = -100;

// Fitted on real aliases, synthetic variations and unlisted people (`bench/matching/train/fit.py`).
/// The percentage of the words' total weight that counts, since the words of a name are not independent.
pub(crate) const WORDS: i64 = 57;
/// The percentage of the matches' spelling cost that is subtracted.
pub(crate) const COST: i64 = 14;
const TURN: i32 = -285;
const WEAK: i32 = -100;
/// The bonus for a matching initial in the query. A record's initial gets none, because it matches too many words.
pub(crate) const INITIAL_FITS: i32 = 160;
/// The penalty for each unmatched word of the query and of the record, by the number of matched words: one, two or
/// more. Business words cost nothing. `bound.rs` relies on this array being ascending and the next one descending.
pub(crate) const QUERY_UNMATCHED: [i32; 3] = [-145, -95, -30];
pub(crate) const LISTED_UNMATCHED: [i32; 3] = [-55, -130, -220];
/// The record's family name is known and unmatched.
const FAMILY_UNMATCHED: [i32; 3] = [-90, -110, 0];
/// The first word is unmatched. Names gain and lose words in the middle and at the end; another first word suggests a
/// sibling.
pub(crate) const QUERY_FIRST_UNMATCHED: [i32; 3] = [0, -210, -210];
const LISTED_FIRST_UNMATCHED: i32 = -120;
/// A person's last word, usually the family name, is unmatched. Applies to a record only if its family name is unknown.
const QUERY_LAST_UNMATCHED: [i32; 3] = [0, -45, -45];
const LISTED_LAST_UNMATCHED: [i32; 3] = [0, -90, -90];
/// A person's initial matches no word, although the other name has an unmatched word that it could have stood for.
const OTHER_INITIAL: i32 = -95;
/// The penalty for an inexact match of words written together, since such a join easily resembles some word by chance.
const LOOSE_JOIN: i32 = -185;
/// The only matched word is the given name on one side but not on the other.
const CROSSED: i32 = -160;
/// The most unmatched words that are penalised.
pub(crate) const UNMATCHED_MAX: u32 = 6;
/// A company against a person who shares its name: `IGNATIA LLC` is not Ignatia Daniels.
const COMPANY: i32 = -175;
/// The bonus for a whole match, in which every significant word of both names matched.
pub(crate) const WHOLE: i32 = 130;
/// The least weight of a whole match, so that it is a hit at the default threshold however frequent its words are. Each
/// letter beyond the fourth adds [`WHOLE_LETTER`], and [`WHOLE_COST`] percent of the spelling cost is subtracted. A
/// single word gets no letter bonus, because it may match by chance.
const WHOLE_LEAST: i32 = 805;
const WHOLE_LETTER: i32 = 30;
const WHOLE_LETTERS: std::ops::Range<u32> = 4..13;
const WHOLE_COST: i32 = 32;
/// The penalty for each change of word order.
const WHOLE_TURN: i32 = -80;
/// The spelling cost per word that is free.
const WHOLE_SPELLING: u32 = 100;
/// The least weight of a copy, by [`Slip`]. A copy is a query with the letters of a listed name, ignoring word
/// boundaries and up to two typos (`compare::copy`). Each letter beyond the fourth adds [`COPY_LETTER`], and
/// [`COPY_RARITY`] percent of the rarity above [`RARITY_FREQUENT`] is added. Starting at another word adds
/// [`COPY_TURN`].
const COPY: [i32; 4] = [1_090, 840, 660, 420];
const COPY_LETTER: i32 = 48;
const COPY_LETTERS: std::ops::Range<u32> = 4..16;
const COPY_RARITY: i32 = 19;
const RARITY_FREQUENT: i32 = 1_500;
const RARITY_MAX: u32 = 5_000;
/// The most that a typo can add to a name's rarity. It is low enough that a misspelt name never outweighs the correct
/// one.
const TYPO_RARITY: u32 = 1_100;
const COPY_TURN: i32 = -130;
// The bound of an exact copy is no lower than that of a whole match, which `Scorer::rules_out` relies on.
const _: () = assert!(COPY[0] - RARITY_FREQUENT * COPY_RARITY / 100 >= WHOLE_LEAST);
/// Copies are ranked by their words: this percentage of their spelling cost is subtracted, and a match that is not
/// whole costs [`BROKEN`].
const COPY_COST: u32 = 2;
const BROKEN: u32 = 2_000;
/// The weight of names that have nothing in common.
const NOTHING: i32 = -300;
/// Below this weight, which no usual threshold accepts, many records share only one word with the query. They are
/// ranked by the percentage of letters that they share with the query, capped at [`IN_COMMON_MAX`]. Each point above
/// [`IN_COMMON_USUAL`] closes 1% of the gap to this weight, and each point below widens the gap by 1%.
const RANKED_BELOW: i32 = 500;
const IN_COMMON_USUAL: u32 = 40;
const IN_COMMON_MAX: u32 = 90;
/// The most that a birth date can add beyond the name's weight. If the names barely match, equal dates are probably a
/// coincidence.
const DATE_EXCESS_MAX: i32 = 1_200;

/// A score with its parts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Scored {
    pub score: Score,
    pub evidence: Vec<Evidence>,
    /// The name of the record that agrees best.
    pub name: Option<NameFound>,
    /// The reported state of a document whose number matches exactly.
    pub document_state: Option<DocumentState>,
}

/// How a listed name matches the query's name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NameFound {
    /// The index of the name in the lookout.
    pub name: usize,
    /// The indices of the query's reading and of the record's prepared name.
    pub(crate) reading: usize,
    pub(crate) prepared: usize,
    pub weak: bool,
    pub alignment: Alignment,
    pub copy: Option<Copied>,
    /// The highest percentage of letters that the query shares with any name of the record. Only for Latin names.
    pub in_common: Option<u32>,
    /// Whether the match is explained by its letters instead of its words. Set if it weighs more as a copy and not all
    /// its words match.
    pub(crate) explained_as_copy: bool,
    /// Its weight, in hundredths of a bit.
    pub bits: i32,
    /// Why the name could be a relative's. Not checked for a weight below [`KINSHIP_FROM`].
    pub(crate) kinship: Option<Kinship>,
    /// The weight of the record's best name, excluding those that could equally be a relative's or a sister firm's.
    pub(crate) bits_beyond_doubt: i32,
    /// The weight of the record's best name that is no weak alias.
    pub(crate) bits_of_real_name: i32,
    /// Whether it was compared as a person's name.
    pub(crate) is_personal: bool,
}

/// How a query is a copy of a listed name (`compare::copy`).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Copied {
    pub slip: Slip,
    /// Whether it begins at another word.
    pub turned: bool,
    /// The letters of the shorter name, and the total rarity of the words in hundredths of a bit.
    pub letters: u32,
    pub rarity: u32,
}

/// Maps evidence in hundredths of a bit to a score in millionths, by linear interpolation. Up to 0.97 the score
/// approximates the share of true pairs among the best hits, for equally many listed and unlisted people on a list of
/// 9,000, with or without dates (`docs/internals/matching.md`, `bench/matching/train/scale.py`).
const SCALE: [(i32, u32); 17] = [
    (NOTHING, 0),
    (-100, 50_000),
    (200, 60_000),
    (400, 120_000),
    (500, 210_000),
    (600, 390_000),
    (700, 590_000),
    (800, 750_000),
    (900, 850_000),
    (1_000, 930_000),
    (1_100, 965_000),
    (1_200, 978_000),
    (1_500, 985_000),
    (2_000, 986_000),
    (14_000, 998_500),
    (40_000, 999_900),
    (200_000, 1_000_000),
];

/// The score for this evidence. It is never 1, and rises strictly up to 140 bits, which no name and date reach
/// together.
pub(crate) fn scaled(bits: i32) -> Score {
    let bits = bits.clamp(NOTHING, 199_999);
    let above = SCALE.iter().position(|(from, _)| *from > bits).unwrap_or(SCALE.len() - 1).max(1);
    let ((low, from), (high, to)) = (SCALE[above - 1], SCALE[above]);
    Score::from_parts(from + ((i64::from(to - from) * i64::from(bits - low)) / i64::from(high - low)) as u32)
}

/// Adjusts weak evidence by the letters that two names share; see [`RANKED_BELOW`]. Monotonic in both arguments.
fn ranked(bits: i32, in_common: u32) -> i32 {
    let beyond = in_common.min(IN_COMMON_MAX) as i32 - IN_COMMON_USUAL as i32;
    bits + (RANKED_BELOW - bits).max(0) * beyond / 100
}

/// The most that [`ranked`] can give. Letters are compared only for queries in Latin letters.
fn ranked_most(bits: i32, in_latin: bool) -> i32 {
    if in_latin { ranked(bits, IN_COMMON_MAX) } else { bits }
}

/// The least evidence, in hundredths of a bit, that can reach the threshold.
pub(crate) fn enough(threshold: Score, in_latin: bool) -> i32 {
    let threshold = threshold.max(THRESHOLD_COMPLETE);
    let (mut low, mut high) = (2 * NOTHING - RANKED_BELOW, 200_000);
    while low < high {
        let middle = low + (high - low) / 2;
        if scaled(ranked_most(middle, in_latin)) >= threshold { high = middle } else { low = middle + 1 }
    }
    low
}

/// The most that the nationality can add.
pub(crate) fn country_most(query: &Query) -> i32 {
    if query.nationality.is_some() { COUNTRY_SAME } else { 0 }
}

impl PreparedQuery {
    /// The weight that a name needs for a hit, given the evidence from the birth dates.
    pub(crate) fn need(&self, date: Option<i32>) -> i32 {
        let rest = self.enough - self.country_most;
        match date {
            None => rest,
            // The name's weight caps the date's; see `date_most`.
            Some(gain) if gain > 0 => (rest - gain).max((rest - DATE_EXCESS_MAX).div_euclid(2)),
            Some(gain) => rest - gain,
        }
    }

    /// The highest score of a record whose name weighs at most `name`.
    pub(crate) fn most_with(&self, name: i32, date: Option<i32>) -> Score {
        let bits = name + date.map_or(0, |gain| gain.min(date_most(name))) + self.country_most;
        scaled(ranked_most(bits, self.originals.is_some()))
    }

    /// The highest weight of a copy with this typo, provided that no date conflicts.
    pub(crate) fn copy_most(&self, slip: Slip) -> i32 {
        let letters = self.originals.as_ref().map_or(0, |originals| originals.letters.count());
        Copied { slip, turned: false, letters, rarity: self.rarity }.most()
    }

    /// How the query is a copy of a name.
    fn copy_of<T: Borrow<Token>>(&self, name: &ListedName<'_, T>) -> Option<Copied> {
        let (queried, held) = self.originals.as_ref().zip(name.letters.as_ref())?;
        let (slip, turned) = queried.typo_from(held)?;
        let rarity = self.rarity.min(rarity(name.tokens) + if slip == Slip::None { 0 } else { TYPO_RARITY });
        Some(Copied { slip, turned, letters: queried.letters.count().min(held.count()), rarity })
    }
}

impl Copied {
    fn most(self) -> i32 {
        let letters = self.letters.clamp(COPY_LETTERS.start, COPY_LETTERS.end) - COPY_LETTERS.start;
        let rarer = self.rarity.min(RARITY_MAX) as i32 - RARITY_FREQUENT;
        COPY[self.slip as usize] + letters as i32 * COPY_LETTER + rarer * COPY_RARITY / 100
    }

    /// The weight of the copy, given how its words align.
    fn bits(self, alignment: &Alignment) -> i32 {
        let joined = alignment.met.iter().filter(|met| met.likeness.how == How::Joined).count() as u32;
        let cost = alignment.whole.map_or(BROKEN, |cost| (cost + joined * JOINED).min(BROKEN));
        self.most() + if self.turned { COPY_TURN } else { 0 } - (cost * COPY_COST / 100) as i32
    }
}

/// The most that a date can add to a name of this weight.
fn date_most(name: i32) -> i32 {
    (name + DATE_EXCESS_MAX).max(0)
}

/// Scores many records for one query, comparing each pair of words only once.
pub struct Scorer<'a> {
    pub(crate) query: &'a Query,
    pub(crate) prepared: &'a PreparedQuery,
    pub(crate) tables: &'a Tables,
    /// The cached word comparisons for each reading of the query.
    known: Vec<Known>,
}

/// The part of a word's weight that counts in the sum.
pub(crate) fn counted(bits: u32) -> i32 {
    (i64::from(bits) * WORDS / 100) as i32
}

/// Scores one record for a query.
pub fn score(
    query: &Query,
    prepared: &PreparedQuery,
    lookout: &Lookout,
    record: &PreparedRecord,
    tables: &Tables,
) -> Scored {
    Scorer::new(query, prepared, tables).score(lookout, record)
}

impl<'a> Scorer<'a> {
    pub fn new(query: &'a Query, prepared: &'a PreparedQuery, tables: &'a Tables) -> Self {
        let known = prepared.readings.iter().map(|_| Known::default()).collect();
        Self { query, prepared, tables, known }
    }

    /// Scores a record; the same as [`score`].
    pub fn score(&mut self, lookout: &Lookout, record: &PreparedRecord) -> Scored {
        self.score_with(lookout, |scorer, date| scorer.name(lookout, record, date))
    }

    /// Scores a lookout. `best_name` is given the evidence from the birth dates, and returns the name that agrees best
    /// with its text.
    pub(crate) fn score_with<'l>(
        &mut self,
        lookout: &'l Lookout,
        best_name: impl FnOnce(&mut Self, Option<i32>) -> Option<(NameFound, &'l str)>,
    ) -> Scored {
        let (query, mut tally) = (self.query, Tally::default());
        let (document_state, missing) = numbers::add(query, self.prepared, lookout, &mut tally);
        let by_number = tally.bits() > 0;
        let born = self.prepared.birth_dates.iter();
        let born = born.filter_map(|queried| Some((*queried, birth::best(*queried, &lookout.birth_dates)?)));
        // On a tie, the first date wins.
        let born = born.min_by_key(|(_, (_, verdict))| Reverse(verdict.gain));
        let date = born.map(|(_, (_, verdict))| verdict.gain);
        let mut name = None;
        if let Some(queried) = query.name.as_deref()
            && let Some((found, text)) = best_name(self, date)
        {
            add_name(&found, queried, text, &mut tally);
            name = Some(found);
        }
        let bits = name.as_ref().map_or(0, |name| name.bits);
        if by_number || name.as_ref().is_some_and(|name| name.alignment.words > 0 || name.explained_as_copy) {
            numbers::add_missing(&missing, &mut tally);
            if let Some(name) = name.as_ref().filter(|name| !name.is_personal) {
                let queried = Vec::from_iter(self.prepared.numbers.iter().chain(&*self.prepared.other_numbers));
                firm_numbers::compare(
                    &queried,
                    lookout,
                    name.alignment.whole.is_some() || name.copy.is_some(),
                    &mut tally,
                );
            }
            if let Some((queried, (found, verdict))) = born {
                birth_date(
                    queried,
                    found,
                    verdict,
                    if by_number { birth::GAIN_MAX } else { date_most(bits) },
                    &mut tally,
                );
            }
            nationality(&self.prepared.countries, lookout, &mut tally);
            if let Some(particulars) = &self.prepared.particulars {
                particulars.compare(lookout, self.tables, &mut tally);
            }
            if let Some(in_common) = name.as_ref().and_then(|name| name.in_common).filter(|_| !by_number) {
                let why = format_args!("{in_common} % of the letters in common");
                tally.amend("name", ranked(tally.bits(), in_common), why);
            }
        }
        let (score, evidence) = tally.finish();
        Scored { score, evidence, name, document_state }
    }

    /// Whether an index row is certainly no match, because its countries and numbers add less than its `bound` assumed.
    /// The row must share no number with the query, and `date` is the evidence from its birth dates.
    pub(crate) fn rules_out(&self, body: &Body<'_>, bound: Score, date: Option<i32>) -> bool {
        let prepared = self.prepared;
        let shortfall = prepared.country_most
            - self.country_of_row(body)
            - numbers::all_missing(prepared.number_kinds & body.number_kinds);
        // Below both the query's and the default threshold, the only match is an exact name with a different birth
        // date. The last condition keeps such rows: their dates conflict, or their bound is at least a whole match's.
        (THRESHOLD_COMPLETE..=THRESHOLD_DEFAULT).contains(&self.query.threshold)
            && bound < prepared.most_with(prepared.need(None) + shortfall, None)
            && date.is_none_or(|gain| gain >= 0 && bound < prepared.most_with(WHOLE_LEAST, date))
    }

    /// The evidence from the countries of an index row.
    fn country_of_row(&self, body: &Body<'_>) -> i32 {
        let queried = &self.prepared.countries;
        let of_country =
            |(as_nationality, held): (bool, u32)| match (as_nationality, queried.iter().any(|(_, key)| *key == held)) {
                (true, true) => Some(COUNTRY_SAME),
                (false, true) => Some(COUNTRY_LIVED),
                (true, false) => (!queried.is_empty()).then_some(COUNTRY_OTHER),
                (false, false) => None,
            };
        body.countries().filter_map(of_country).max().unwrap_or(0)
    }

    /// [`Self::score`] without evidence, for an index row that shares no number with the query. Also returns the best
    /// name, and whether the nationality agrees.
    pub(crate) fn score_row<T: Borrow<Token>>(
        &mut self,
        body: &Body<'_>,
        date: Option<i32>,
        names: &[ListedName<'_, T>],
        compare: impl Fn(usize, usize, &T) -> Option<Likeness>,
    ) -> Option<(Score, NameFound, bool)> {
        let name = self.best_name(names, body.is_person, date, compare)?;
        if name.alignment.words == 0 && !name.explained_as_copy {
            return Some((scaled(name.bits), name, false));
        }
        let country = self.country_of_row(body);
        let bits = name.bits
            + numbers::all_missing(self.prepared.number_kinds & body.number_kinds)
            + date.map_or(0, |gain| gain.min(date_most(name.bits)))
            + country;
        let bits = name.in_common.map_or(bits, |in_common| ranked(bits, in_common));
        Some((scaled(bits), name, country == COUNTRY_SAME))
    }

    /// The best matching name. `date` is the evidence from the birth dates. `compare` takes a reading, one of its words
    /// and a listed word.
    fn best_name<T: Borrow<Token>>(
        &mut self,
        names: &[ListedName<'_, T>],
        is_person: bool,
        date: Option<i32>,
        compare: impl Fn(usize, usize, &T) -> Option<Likeness>,
    ) -> Option<NameFound> {
        let (mut best, mut bits_beyond_doubt) = (None::<NameFound>, NOTHING);
        let (mut bits_of_real_name, conflict) = (NOTHING, date.is_some_and(|gain| gain < 0));
        let has_own_date = !self.prepared.birth_dates.is_empty() && date.is_none_or(|gain| gain <= 0);
        let counts = |name: &ListedName<'_, T>| !(self.query.without_weak_aliases && name.is_weak);
        let in_common = |name: &ListedName<'_, T>| Some(self.prepared.originals.as_ref()?.in_common(name.letters?.row));
        let in_common = names.iter().filter(|name| counts(name)).filter_map(in_common).max();
        let readings = self.prepared.readings.iter().zip(&mut self.known).enumerate();
        for (at, (reading, known)) in readings.filter(|(at, _)| self.prepared.applies(*at, is_person)) {
            for (prepared, name) in names.iter().enumerate().filter(|(_, name)| counts(name)) {
                let alignment = align_with(
                    reading,
                    name.tokens,
                    name.family,
                    known,
                    |word, held| compare(at, word, held),
                    self.tables,
                );
                let weak = name.is_weak;
                let copy = self.prepared.copy_of(name);
                let by_words = if is_person { by_words } else { by_words_of_firm }(&alignment, conflict);
                // Skip the reading that splits compounds if the letters are identical, so that such names are ranked
                // and explained as they were written.
                if is_person && self.prepared.split == Some(at) && copy.is_some_and(|copy| copy.slip == Slip::None) {
                    continue;
                }
                let as_copy = copy.filter(|_| !conflict).map(|copy| copy.bits(&alignment));
                let explained_as_copy = as_copy > by_words && alignment.whole.is_none();
                let weight = as_copy.max(by_words).map(|most| match is_person {
                    true => Weight::certain(most),
                    false => firm::Pair { alignment: &alignment, asked: &reading.tokens, name, copy, has_own_date }
                        .weight(most, self.tables),
                });
                let of_alias = |bits: Option<i32>| bits.map_or(NOTHING, |bits| if weak { bits + WEAK } else { bits });
                let bits = of_alias(weight.map(|weight| weight.bits));
                let kinship = (is_person && copy.is_none() && bits >= KINSHIP_FROM && bits > bits_beyond_doubt)
                    .then(|| kinship::of(&alignment, &reading.tokens, name.tokens))
                    .flatten();
                if kinship.is_none() {
                    bits_beyond_doubt = bits_beyond_doubt.max(of_alias(weight.map(|weight| weight.beyond_doubt)));
                }
                if !weak {
                    bits_of_real_name = bits_of_real_name.max(bits);
                }
                // On a tie, the record's first name wins.
                if best.as_ref().is_none_or(|best| bits > best.bits) {
                    let name = name.name.into();
                    best = Some(NameFound {
                        name,
                        reading: at,
                        prepared,
                        weak,
                        alignment,
                        copy,
                        in_common,
                        explained_as_copy,
                        bits,
                        kinship,
                        bits_beyond_doubt,
                        bits_of_real_name,
                        is_personal: is_person,
                    });
                } else {
                    known.reuse(alignment);
                }
            }
        }
        best.map(|best| NameFound { bits_beyond_doubt, bits_of_real_name, ..best })
    }

    /// The name of a record that agrees best, and its text.
    fn name<'l>(
        &mut self,
        lookout: &'l Lookout,
        record: &PreparedRecord,
        date: Option<i32>,
    ) -> Option<(NameFound, &'l str)> {
        let (readings, tables) = (&self.prepared.readings, self.tables);
        let compare = |reading: usize, word: usize, held: &Token| readings[reading].words[word].likeness(held, tables);
        let names: Vec<_> = record.names.iter().map(PreparedName::borrowed).collect();
        let found = self.best_name(&names, record.traits.is_person, date, compare)?;
        let text = text_of(&record.names[found.prepared], lookout);
        Some((found, text))
    }
}

/// Adds the evidence from a name, given the texts of the query's and of the listed one.
fn add_name(name: &NameFound, queried: &str, found: &str, tally: &mut Tally) {
    let (bits, by_number) = (name.bits, tally.bits() > 0);
    let mut note = name_note(name, by_number);
    let counted = match by_number {
        true if bits < NAME_AGREES => {
            note = format!("same number under another name: {note}");
            NAME_CONFLICT * (NAME_AGREES - bits.max(0)) / NAME_AGREES
        }
        _ => bits,
    };
    tally.add(counted, Field { name: "name", asked: queried, found, agreement: scaled(bits).parts(), note });
}

/// The weight of an aligned name; `None` if only initials and particles match, which is chance. A whole match gets its
/// least weight only if no date conflicts.
fn by_words(alignment: &Alignment, conflict: bool) -> Option<i32> {
    let met = (alignment.words as usize).checked_sub(1)?.min(2);
    let left = |count: u32, each: [i32; 3]| each[met] * count.min(UNMATCHED_MAX) as i32;
    let turns = alignment.turns.min(2) as i32;
    let (queried, held) = left_bits(alignment, true);
    let against = [
        (alignment.family_left, FAMILY_UNMATCHED[met]),
        (alignment.asked_first_left, QUERY_FIRST_UNMATCHED[met]),
        (alignment.held_first_left, LISTED_FIRST_UNMATCHED),
        (alignment.crossed, CROSSED),
        (alignment.company && alignment.asked_left > 0, COMPANY),
    ];
    let bits = counted(alignment.total) - (i64::from(alignment.cost) * COST / 100) as i32
        + TURN * turns
        + LOOSE_JOIN * alignment.loose_joins as i32
        + INITIAL_FITS * alignment.asked_initials as i32
        + left(alignment.asked_left - alignment.asked_business, QUERY_UNMATCHED)
        + left(alignment.held_left - alignment.held_business, LISTED_UNMATCHED)
        + (queried.last + queried.other_initial + held.last + held.other_initial)
        + against.iter().filter(|(holds, _)| *holds).map(|(_, bits)| bits).sum::<i32>();
    Some(match alignment.whole {
        Some(_) if conflict => bits + WHOLE,
        Some(cost) => (bits + WHOLE).max(whole_least(cost, alignment.words, alignment.letters) + WHOLE_TURN * turns),
        None => bits,
    })
}

/// The highest weight that the aligned words of a firm's name can have, ignoring their order. It mirrors `bound.rs`.
/// `firm.rs` computes the actual weight, capped at this.
fn by_words_of_firm(alignment: &Alignment, conflict: bool) -> Option<i32> {
    let met = (alignment.words as usize).checked_sub(1)?.min(2);
    let left = |count: u32, each: i32| each * count.min(UNMATCHED_MAX) as i32;
    let bits = counted(alignment.total) - (i64::from(alignment.cost) * COST / 100) as i32
        + left(alignment.asked_left - alignment.asked_business, QUERY_UNMATCHED[met])
        + left(alignment.held_left - alignment.held_business, LISTED_UNMATCHED[0])
        + INITIAL_FITS * alignment.asked_initials as i32
        + if alignment.asked_first_left { QUERY_FIRST_UNMATCHED[met] } else { 0 };
    Some(match alignment.whole {
        Some(_) if conflict => bits + WHOLE,
        Some(cost) => (bits + WHOLE).max(whole_least(cost, alignment.words, alignment.letters)),
        None => bits,
    })
}

/// The least weight of a whole match; see [`WHOLE_LEAST`].
pub(crate) fn whole_least(cost: u32, words: u32, letters: u32) -> i32 {
    let letters = letters.clamp(WHOLE_LETTERS.start, WHOLE_LETTERS.end) - WHOLE_LETTERS.start;
    let more = if words > 1 { letters as i32 * WHOLE_LETTER } else { 0 };
    let cost = cost.saturating_sub(words * WHOLE_SPELLING);
    WHOLE_LEAST + more - (i64::from(cost) * i64::from(WHOLE_COST) / 100) as i32
}

/// What one match adds to the sum. `asked` is its first query token, and `carries` is whether it is significant.
pub(crate) fn met_bits(met: &Met, queried: &Token, carries: bool) -> i32 {
    let fits = if met.likeness.how == How::Initial && queried.class == Class::Initial { INITIAL_FITS } else { 0 };
    let cost = if carries { (i64::from(met.likeness.cost) * COST / 100) as i32 } else { 0 };
    counted(met.likeness.bits) + fits - cost + if met.is_loose_join() { LOOSE_JOIN } else { 0 }
}

/// The penalties for the unmatched words of a name.
pub(crate) struct Left {
    /// For each word, up to [`UNMATCHED_MAX`] of them. Business words cost nothing.
    pub each: i32,
    /// Extra for the first word.
    pub first: i32,
    /// Extra for the last word, and if the other side has a different initial. 0 where that does not apply.
    pub last: i32,
    pub other_initial: i32,
}

/// The penalties for the query and for the record.
pub(crate) fn left_bits(alignment: &Alignment, is_person: bool) -> (Left, Left) {
    let met = (alignment.words.max(1) as usize - 1).min(2);
    let if_so = |holds: bool, bits: i32| if is_person && holds { bits } else { 0 };
    (
        Left {
            each: QUERY_UNMATCHED[met],
            first: QUERY_FIRST_UNMATCHED[met],
            last: if_so(alignment.asked_last_left, QUERY_LAST_UNMATCHED[met]),
            other_initial: if_so(alignment.asked_other_initial, OTHER_INITIAL),
        },
        Left {
            each: LISTED_UNMATCHED[met],
            first: LISTED_FIRST_UNMATCHED,
            last: if_so(alignment.held_last_left, LISTED_LAST_UNMATCHED[met]),
            other_initial: if_so(alignment.held_other_initial, OTHER_INITIAL),
        },
    )
}

fn text_of<'a>(name: &PreparedName, lookout: &'a Lookout) -> &'a str {
    let Some(held) = lookout.names.get(usize::from(name.name)) else { return "" };
    if name.original { held.original.as_deref().unwrap_or(&held.full) } else { &held.full }
}

fn birth_date(queried: BirthDate, found: BirthDate, verdict: birth::Verdict, most: i32, tally: &mut Tally) {
    let (queried, found) = (queried.to_string(), found.to_string());
    let (agreement, note) = (verdict.agreement, verdict.note.to_string());
    tally.add(verdict.gain.min(most), Field { name: "birth_date", asked: &queried, found: &found, agreement, note });
}

/// Adds the nationality that agrees best.
fn nationality(queried: &[(String, u32)], lookout: &Lookout, tally: &mut Tally) {
    let Some((first, _)) = queried.first() else { return };
    let listed =
        |as_nationality: bool| lookout.countries.iter().filter(move |held| is_nationality(held.role) == as_nationality);
    let shared = |as_nationality: bool| {
        let mut codes = queried.iter().map(|(text, _)| (text, country(text)));
        codes
            .find(|(text, code)| listed(as_nationality).any(|held| held.code == **text || country(&held.code) == *code))
    };
    let (bits, agreement, (queried, found), note) = if let Some(same) = shared(true) {
        (COUNTRY_SAME, 1_000_000, same, "same nationality")
    } else if let Some(same) = shared(false) {
        (COUNTRY_LIVED, 600_000, same, "lived or was born there")
    } else if let Some(held) = listed(true).next() {
        (COUNTRY_OTHER, 0, (first, Cow::Borrowed(held.code.as_str())), "another nationality")
    } else {
        return;
    };
    tally.add(bits, Field { name: "nationality", asked: queried, found: &found, agreement, note: note.into() });
}

pub(crate) fn is_nationality(role: CountryRole) -> bool {
    matches!(role, CountryRole::Nationality | CountryRole::Citizenship | CountryRole::Flag)
}

/// A 31-bit hash of a country.
pub(crate) fn country_key(text: &str) -> u32 {
    keys::of_text(&country(text)) as u32 & (u32::MAX >> 1)
}

/// Alpha-3 where a table knows the country, else the text as written.
fn country(text: &str) -> Cow<'static, str> {
    model::identity::country::code_of(text).map_or_else(|| text.trim().to_uppercase().into(), Cow::Borrowed)
}

#[cfg(test)]
#[path = "scorer_test.rs"]
mod tests;
