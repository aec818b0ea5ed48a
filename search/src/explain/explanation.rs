//! Explains why a query does or does not return a record. The verdict comes from [`is_candidate`] and [`Scorer`], as in
//! a real search, and a property test checks it against an index.

use model::records::lookout::{CountryRole, Lookout};
use model::screening::policy::Weighing;
use model::screening::screen::{Evidence, Outcome, Query, Score};

use crate::explain::sentence::sentence;
use crate::explain::word_matches::{WordTeller, words_of};
use crate::index::keys;
use crate::normalise::tokens::Token;
use crate::query::prepared::{PreparedName, PreparedQuery, PreparedRecord};
use crate::query::words::{Kind, Reading, Word};
use crate::score::bound;
use crate::score::candidate::{find, find_all, is_candidate};
use crate::score::scorer::{Scorer, counted};
use crate::tables::frozen::Tables;

/// How one record fares against a query.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Explained {
    /// `Found`, `BelowThreshold` or `NoCandidate`; the other outcomes are decided outside this crate.
    pub outcome: Outcome,
    /// The outcome in one sentence.
    pub reason: String,
    /// The upper bound on its score by name; `None` if no significant word matches.
    pub bound: Option<Score>,
    /// The best match of each query word in the record.
    pub words: Vec<WordFound>,
    pub score: Score,
    pub evidence: Vec<Evidence>,
    /// The evidence in one sentence.
    pub sentence: String,
    /// The higher scores that the query would reach with values taken from the record.
    pub supposed: Vec<Supposed>,
}

/// The best match of a query word among all words of a record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WordFound {
    /// The query word as written. Adjacent words that match as one are listed together.
    pub asked: String,
    /// The best matching listed word, as written; empty if none shares a key with it.
    pub found: String,
    /// Its highest contribution to the sum, in hundredths of a bit; 0 if the words are too far apart.
    pub bits: i32,
}

/// The query with values taken from the record.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Supposed {
    /// What was taken from the record: `birth_date` and `nationality`, with their values.
    pub fields: Vec<(&'static str, String)>,
    pub score: Score,
    /// Whether the record would be returned.
    pub found: bool,
}

/// Explains an active record. `prepared` and `record` must come from `query` and `lookout` with these tables, and
/// `query` must have only fields that the policy weighs.
pub fn explain(
    query: &Query,
    prepared: &PreparedQuery,
    (lookout, record): (&Lookout, &PreparedRecord),
    weighing: Weighing,
    tables: &Tables,
) -> Explained {
    // Aliases that the policy ignores are left out of the explanation too.
    let without = record.without_weak_aliases();
    let record = if weighing.weak_aliases { record } else { &without };
    let mut scored = Scorer::new(query, prepared, tables).score(lookout, record);
    let mut teller = WordTeller::new(query, prepared, tables);
    teller.tell(lookout, record, scored.name.as_ref(), &mut scored.evidence);
    let outcome = outcome(query, prepared, record, scored.score, tables);
    let (bound, words) = by_words(prepared, lookout, record, &mut teller, tables);
    let reason = reason(query, outcome, scored.score, bound, &words);
    let supposed = match outcome {
        Outcome::Found => Vec::new(),
        _ => supposed(query, lookout, record, weighing, scored.score, tables),
    };
    let sentence = sentence(&scored.evidence);
    Explained { outcome, reason, bound, words, score: scored.score, evidence: scored.evidence, sentence, supposed }
}

/// A search returns a candidate whose score reaches the threshold and is above zero.
fn outcome(query: &Query, prepared: &PreparedQuery, record: &PreparedRecord, score: Score, tables: &Tables) -> Outcome {
    if !is_candidate(prepared, record, tables) {
        Outcome::NoCandidate
    } else if score >= query.threshold && score > Score::default() {
        Outcome::Found
    } else {
        Outcome::BelowThreshold
    }
}

/// The highest bound of any reading, and the matches of that reading's words.
fn by_words(
    prepared: &PreparedQuery,
    lookout: &Lookout,
    record: &PreparedRecord,
    teller: &mut WordTeller<'_>,
    tables: &Tables,
) -> (Option<Score>, Vec<WordFound>) {
    let held = record.words();
    let date = prepared.date_gain(record.birth_dates.iter().copied());
    let conflict = date.is_some_and(|gain| gain < 0);
    let slip =
        record.fingerprints().filter_map(|fingerprint| prepared.may_copy(fingerprint)).min().filter(|_| !conflict);
    let bound = |reading: &Reading| {
        let (found, held) = find_all(reading, &held, record.outline(), tables);
        let by_words = Some(bound::upper_bound(reading, &found, held, conflict)).filter(|name| *name > i32::MIN);
        by_words.max(slip.map(|slip| prepared.copy_most(slip))).map(|name| prepared.most_with(name, date))
    };
    let bounds = prepared.readings.iter().enumerate().map(|(at, reading)| (bound(reading), std::cmp::Reverse(at)));
    let Some((most, std::cmp::Reverse(best))) = bounds.max() else { return (None, Vec::new()) };
    let reading = &prepared.readings[best];
    let query_text = teller.asked(best);
    let described = reading.words.iter().filter_map(|word| {
        let (found, bits, shares_key) = best_of(word, record, tables)?;
        // Derived words are listed only if they match.
        if word.kind != Kind::Single && bits == 0 {
            return None;
        }
        let query_text = query_text[word.from..word.from + word.len].join(" ");
        let found = if shares_key { written_of(found, lookout, record, tables) } else { String::new() };
        Some(WordFound { asked: query_text, found, bits: counted(bits) })
    });
    (most, described.collect())
}

/// The listed word that best matches a query word, its weight, and whether they share a key.
fn best_of<'a>(word: &Word, record: &'a PreparedRecord, tables: &Tables) -> Option<(&'a Token, u32, bool)> {
    let query_keys = keys::of_query(&word.asked, tables);
    let judge = |held: &'a Token| {
        let word_match = find(word, held, tables);
        let shares_key = word_match.bits > 0
            || word_match.initial
            || keys::of_listed(held, tables).iter().any(|key| query_keys.contains(key));
        (held, word_match.bits, shares_key)
    };
    let all = record.words().into_iter().map(judge);
    // On a tie, the first word wins.
    all.reduce(|best, next| if (next.1, next.2) > (best.1, best.2) { next } else { best })
}

/// A listed word as it is written at its first occurrence.
fn written_of(token: &Token, lookout: &Lookout, record: &PreparedRecord, tables: &Tables) -> String {
    let position_in = |name: &PreparedName| name.tokens.iter().position(|other| other.text == token.text);
    let first = record.names.iter().find_map(|name| Some((name, position_in(name)?)));
    let words = first.map(|(name, at)| words_of(name, lookout, tables).swap_remove(at));
    words.unwrap_or_else(|| token.text.to_string())
}

fn reason(query: &Query, outcome: Outcome, score: Score, bound: Option<Score>, words: &[WordFound]) -> String {
    let threshold = fraction(query.threshold);
    match (outcome, bound) {
        (Outcome::NoCandidate, _) if query.name.is_none() => {
            "no number in the query equals a number of the record".to_string()
        }
        (Outcome::NoCandidate, _) if words.is_empty() => "the record has no name".to_string(),
        (Outcome::NoCandidate, _) if words.iter().all(|word| word.found.is_empty()) => {
            "no word in the query shares a search key with a word of the record".to_string()
        }
        (Outcome::NoCandidate, _) if words.iter().all(|word| word.bits == 0) => {
            "the words that have a key in common are too far apart to say anything".to_string()
        }
        (Outcome::NoCandidate, None) => "initials and particles are all that the names have in common".to_string(),
        (Outcome::NoCandidate, Some(bound)) => {
            format!("by its words it scores {} at most, below the threshold {threshold}", fraction(bound))
        }
        (Outcome::BelowThreshold, _) if score == Score::default() => "there is no evidence of a match".to_string(),
        (Outcome::BelowThreshold, _) => {
            let shortfall = Score::from_parts(query.threshold.parts().saturating_sub(score.parts()));
            format!("it scores {}, {} below the threshold {threshold}", fraction(score), fraction(shortfall))
        }
        _ => format!("it scores {}, and the threshold is {threshold}", fraction(score)),
    }
}

/// The scores with the record's first birth date, its nationality, and both, where these are higher.
fn supposed(
    query: &Query,
    lookout: &Lookout,
    record: &PreparedRecord,
    weighing: Weighing,
    score: Score,
    tables: &Tables,
) -> Vec<Supposed> {
    let date = lookout.birth_dates.first().filter(|date| weighing.birth_date && query.birth_date != Some(**date));
    let is_nationality = |role| matches!(role, CountryRole::Nationality | CountryRole::Citizenship | CountryRole::Flag);
    let country = lookout.countries.iter().find(|country| is_nationality(country.role)).map(|country| &country.code);
    let country = country.filter(|code| weighing.nationality && query.nationality.as_ref() != Some(code));
    let both = date.zip(country).map(|(date, country)| (Some(date), Some(country)));
    let with = [date.map(|date| (Some(date), None)), country.map(|country| (None, Some(country))), both];
    let judged = with.into_iter().flatten().map(|(date, country)| {
        let mut other = query.clone();
        other.birth_date = date.copied().or(query.birth_date);
        other.nationality = country.cloned().or(query.nationality.clone());
        let prepared = PreparedQuery::new(&other, tables);
        let score = Scorer::new(&other, &prepared, tables).score(lookout, record).score;
        let found = outcome(&other, &prepared, record, score, tables) == Outcome::Found;
        let fields = date.map(|date| ("birth_date", date.to_string())).into_iter();
        let fields = fields.chain(country.map(|code| ("nationality", code.clone()))).collect();
        Supposed { fields, score, found }
    });
    let mut more: Vec<Supposed> = judged.filter(|supposed| supposed.score > score).collect();
    // If one field is enough, the combination adds nothing.
    if more.iter().any(|supposed| supposed.found && supposed.fields.len() == 1) {
        more.retain(|supposed| supposed.fields.len() == 1);
    }
    more
}

/// Formats a score with up to three decimals, or more if those would show zero. It truncates, so that a score below a
/// threshold never appears to reach it.
fn fraction(score: Score) -> String {
    let parts = score.parts();
    let text = if parts == 0 || parts >= 1_000 {
        format!("{}.{:03}", parts / 1_000_000, parts / 1_000 % 1_000)
    } else {
        format!("0.{parts:06}")
    };
    let wanted = text.trim_end_matches('0').len().max("0.00".len());
    text[..wanted].to_string()
}

#[cfg(test)]
#[path = "explanation_test.rs"]
mod tests;
