//! Queries and records prepared once for many comparisons: their tokens, their numbers and the evidence that a hit
//! needs.
//!
//! Everything that is compared must be prepared with the same version of the tables.

use std::borrow::Borrow;
use std::sync::Arc;

use model::base::date::BirthDate;
use model::identity::number::{Number, NumberKey};
use model::records::lookout::{Action, Lookout, Name, NameKind, SubjectKind};
use model::screening::screen::Query;

use crate::compare::copy::{Fingerprint, Letters, Originals};
use crate::compare::sums::mixed;
use crate::normalise::apart;
use crate::normalise::common::{self, is_alphanumeric};
use crate::normalise::compounds;
use crate::normalise::firm_name::{self, FirmReadings, Side};
use crate::normalise::repair;
use crate::normalise::rewrite;
use crate::normalise::script::Script;
use crate::normalise::spellings;
use crate::normalise::tokens::{MakeToken, Plain, TOKENS_MAX, Token, readings};
use crate::query::words::{Kind, Reading};
use crate::score::numbers;
use crate::score::particulars::Particulars;
use crate::score::scorer;
use crate::tables::frozen::{Class, Tables};

/// A query, prepared for comparison with records.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PreparedQuery {
    /// The readings of the name, which are the alternative ways to split it into tokens; empty without a name.
    pub(crate) readings: Vec<Reading>,
    /// The name without spaces or punctuation: as written, in each alternative spelling, and in each reading as a
    /// person's name without titles.
    pub(crate) written: Vec<String>,
    /// The first `personal` readings are compared with the names of people. The rest are only for firms and vessels.
    pub(crate) personal: usize,
    /// A bit for each of those personal readings that does not apply to firms and vessels.
    only_personal: u64,
    /// The index of the reading in which compound words are written apart ([`apart::split`]).
    pub(crate) split: Option<usize>,
    /// Whether a record with exactly this name is a candidate whatever its birth date.
    pub(crate) namesakes: bool,
    /// Whether the default policy grades every record.
    pub(crate) is_graded: bool,
    /// The nationalities, each with its [`scorer::country_key`]. The one that agrees best counts.
    pub(crate) countries: Vec<(String, u32)>,
    /// See [`numbers::query_kinds`].
    pub(crate) number_kinds: u8,
    /// Set only for a name in Latin letters.
    pub(crate) originals: Option<Originals>,
    /// See [`rarity`].
    pub(crate) rarity: u32,
    /// The evidence that a hit needs, and the most that the nationality can add, in hundredths of a bit.
    pub(crate) enough: i32,
    pub(crate) country_most: i32,
    /// The possible birth dates. The one that agrees best counts.
    pub(crate) birth_dates: Vec<BirthDate>,
    pub(crate) numbers: Vec<Number>,
    number_keys: Vec<NumberKey>,
    /// The numbers of the same entity that other searches look up.
    pub(crate) other_numbers: Arc<[Number]>,
    pub(crate) particulars: Option<Arc<Particulars>>,
}

impl PreparedQuery {
    /// Prepares a query.
    pub fn new(query: &Query, tables: &Tables) -> Self {
        let numbers: Vec<_> = query.numbers().into_iter().map(|(kind, number)| Number::new(kind, number)).collect();
        let mut this = Self {
            readings: Vec::new(),
            written: Vec::new(),
            personal: 0,
            only_personal: 0,
            split: None,
            namesakes: false,
            is_graded: false,
            countries: query.nationality.iter().map(keyed_country).collect(),
            number_kinds: numbers::query_kinds(query, &numbers),
            originals: None,
            rarity: 0,
            enough: 0,
            country_most: scorer::country_most(query),
            birth_dates: Vec::from_iter(query.birth_date),
            number_keys: numbers.iter().flat_map(Number::query_keys).collect(),
            numbers,
            other_numbers: Arc::default(),
            particulars: None,
        };
        if let Some(name) = &query.name {
            this.read_name(name, tables);
        }
        this.enough = scorer::enough(query.threshold, this.originals.is_some());
        this
    }

    fn read_name(&mut self, name: &str, tables: &Tables) {
        let (plain, of_person) = (Plain::of(name, tables), rewrite::of_person(name, tables));
        let mut read = plain.readings(Token::new, tables);
        read.retain(|tokens| !tokens.is_empty());
        add_readings(&mut read, &of_person, Token::new, tables);
        let unsplit = read.len();
        add_readings(&mut read, apart::split(name, tables).as_slice(), Token::new, tables);
        self.split = (read.len() > unsplit).then_some(unsplit);
        let other_spellings = spellings::of(name, tables);
        for tokens in other_spellings.iter().flat_map(|spelling| readings(spelling, tables)) {
            add_new(&mut read, tokens);
        }
        self.personal = read.len();
        let without_titles = |tokens: &Vec<Token>| -> String {
            tokens.iter().filter(|token| token.class != Class::Title).map(|token| &*token.text).collect()
        };
        let spelt = std::iter::once(name).chain(of_person.iter().chain(&other_spellings).map(String::as_str));
        self.written = spelt.map(written_letters).chain(read.iter().map(without_titles)).collect();
        let of_firm = FirmReadings::of(name, &other_spellings, Side::Query, Token::new, tables);
        let is_only_personal = |tokens: &Vec<Token>| !of_firm.has_personal && !of_firm.readings.contains(tokens);
        self.only_personal = read.iter().zip(0..u64::BITS).map(|(it, at)| u64::from(is_only_personal(it)) << at).sum();
        of_firm.readings.into_iter().for_each(|tokens| add_new(&mut read, tokens));
        self.readings = read.into_iter().map(|tokens| Reading::new(tokens, tables)).collect();
        let has_unattested = self.readings[..self.personal]
            .iter()
            .flat_map(|reading| &reading.words)
            .any(|word| word.kind == Kind::Single && word.asked.unattested);
        // Airlines join any number of given names into one word, which only a comparison by letters can match.
        let is_airline = name.contains('/') && name.split_whitespace().count() <= 2;
        let repaired = repair::repaired(name);
        let spelt = of_person.first().filter(|_| is_airline).or(repaired.as_ref());
        let letters = spelt.map_or(plain, |name| Plain::of(name, tables)).letters();
        self.originals = letters.map(|letters| Originals::of(letters, has_unattested));
        self.rarity = self.readings.first().map_or(0, |reading| rarity(&reading.tokens));
    }

    /// Also finds records with exactly this name and another birth date; see [`crate::score::grade`].
    pub fn with_namesakes(self) -> Self {
        Self { namesakes: true, ..self }
    }

    /// Declares that [`crate::score::grade`] judges every record, so that a different birth date rules out most
    /// candidates.
    pub fn graded(self) -> Self {
        Self { is_graded: true, ..self }
    }

    /// Adds alternative birth dates and nationalities, but only for fields that the query already has.
    pub fn with_alternatives(mut self, birth_dates: &[BirthDate], nationalities: &[String]) -> Self {
        if let Some(&main_value) = self.birth_dates.first() {
            self.birth_dates.extend(birth_dates.iter().filter(|date| **date != main_value));
        }
        if let Some((main_value, _)) = self.countries.first().cloned() {
            self.countries.extend(nationalities.iter().filter(|code| **code != main_value).map(keyed_country));
        }
        self
    }

    /// Adds all numbers of the entity. They are not looked up, and only tell one firm from another.
    #[doc(hidden)]
    pub fn with_numbers(self, other_numbers: Arc<[Number]>) -> Self {
        Self { other_numbers, ..self }
    }

    /// Adds the sex and the places of birth. They change grades and evidence, but no score.
    #[doc(hidden)]
    pub fn with_particulars(self, particulars: Arc<Particulars>) -> Self {
        Self { particulars: Some(particulars), ..self }
    }

    /// Whether a reading is compared with the names of people, or else with those of firms and vessels.
    pub(crate) fn applies(&self, reading: usize, is_person: bool) -> bool {
        if is_person { reading < self.personal } else { self.only_personal.unbounded_shr(reading as u32) & 1 == 0 }
    }

    /// The keys of the queried numbers, at most `number::KEYS_MAX` per number. Every record with one of them is scored.
    pub fn number_keys(&self) -> &[NumberKey] {
        &self.number_keys
    }
}

fn keyed_country(code: impl AsRef<str>) -> (String, u32) {
    (code.as_ref().to_string(), scorer::country_key(code.as_ref()))
}

fn words_as_written(name: &str) -> impl Iterator<Item = &str> {
    name.split(|c| !is_alphanumeric(c)).filter(|word| !word.is_empty())
}

/// The words of a name in lower case, otherwise as written.
pub(crate) fn written_words(name: &str) -> Vec<String> {
    words_as_written(name).map(str::to_lowercase).collect()
}

/// The [`written_words`] without spaces.
fn written_letters(name: &str) -> String {
    if !name.is_ascii() {
        return written_words(name).concat();
    }
    let mut letters = name.to_ascii_lowercase();
    letters.retain(|c| c.is_ascii_alphanumeric());
    letters
}

/// `sunil` for `Sunil Sunil`: forms that need two names make people repeat their only one.
pub(crate) fn repeated_word(name: &str) -> Option<String> {
    let mut words = words_as_written(name);
    let (one, other) = (words.next()?, words.next()?);
    let differ_plainly = name.is_ascii() && !one.eq_ignore_ascii_case(other);
    if differ_plainly || words.next().is_some() {
        return None;
    }
    Some(one.to_lowercase()).filter(|one| *one == other.to_lowercase())
}

/// A listed name, prepared for comparison.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PreparedName<T = Token> {
    pub(crate) tokens: Box<[T]>,
    /// A bit for each token of the family name, where it is known.
    pub(crate) family: u32,
    /// Set only for a name in Latin letters that is not an original-script form.
    pub(crate) letters: Option<Letters>,
    pub(crate) kind: NameKind,
    /// The index of the name in the lookout.
    pub(crate) name: u16,
    /// Whether it is that name in its original script.
    pub(crate) original: bool,
    /// Whether it is a firm's name reduced to one word: its initials, or all its words run together.
    pub(crate) is_abbreviation: bool,
}

impl PreparedName {
    pub(crate) fn borrowed(&self) -> ListedName<'_, Token> {
        let (letters, is_weak) = (self.letters.as_ref().map(Letters::borrowed), self.kind == NameKind::WeakAlias);
        ListedName {
            tokens: &self.tokens,
            family: self.family,
            letters,
            is_weak,
            is_abbreviation: self.is_abbreviation,
            name: self.name,
        }
    }
}

/// What scoring needs of a [`PreparedName`], or of a name in an index row.
pub(crate) struct ListedName<'a, T> {
    pub tokens: &'a [T],
    pub family: u32,
    pub letters: Option<Letters<&'a [u8]>>,
    /// Whether it is a weak alias.
    pub is_weak: bool,
    pub is_abbreviation: bool,
    pub name: u16,
}

/// A record, prepared for comparison with queries.
#[derive(Debug, Clone)]
pub struct PreparedRecord {
    pub(crate) names: Box<[PreparedName]>,
    /// Sorted.
    pub(crate) numbers: Box<[NumberKey]>,
    pub(crate) birth_dates: Box<[BirthDate]>,
    pub(crate) traits: Traits,
}

/// What scoring and grading need of a lookout besides its names and dates. A hash collision can only raise an estimate.
#[derive(Debug, Clone)]
pub(crate) struct Traits {
    pub action: Action,
    pub is_person: bool,
    /// See [`numbers::listed_kinds`].
    pub number_kinds: u8,
    /// Whether each country is a nationality, and its [`scorer::country_key`].
    pub countries: Box<[(bool, u32)]>,
    /// The [`letter_sum`] of each name as written.
    pub spellings: Box<[u32]>,
}

impl Traits {
    fn of(lookout: &Lookout, tables: &Tables) -> Self {
        let countries =
            lookout.countries.iter().map(|it| (scorer::is_nationality(it.role), scorer::country_key(&it.code)));
        Self {
            action: lookout.action,
            is_person: is_person(lookout, tables),
            number_kinds: numbers::listed_kinds(lookout),
            countries: countries.collect(),
            spellings: written_forms(lookout).map(|(.., text)| spelling_sum(text)).collect(),
        }
    }
}

/// Whether a lookout's names are a person's. A home-made list may not say which entries are firms, so one that has only
/// names with a legal form and no birth date is taken for a firm.
fn is_person(lookout: &Lookout, tables: &Tables) -> bool {
    let is_firm = || lookout.names.iter().all(|name| firm_name::has_legal_form(&name.full, tables));
    lookout.subject == SubjectKind::Person
        && !(lookout.birth_dates.is_empty() && !lookout.names.is_empty() && is_firm())
}

/// The texts of a lookout's names, each with the index of its name and whether it is in the original script.
pub(crate) fn written_forms(lookout: &Lookout) -> impl Iterator<Item = (usize, bool, &str)> {
    lookout.names.iter().enumerate().flat_map(|(at, name)| {
        let original = name.original.as_deref().map(|text| (at, true, text));
        std::iter::once((at, false, name.full.as_str())).chain(original)
    })
}

/// The [`letter_sum`] of a name as written.
pub(crate) fn spelling_sum(name: &str) -> u32 {
    let mut sum = 0u32;
    for c in name.chars().filter(|c| is_alphanumeric(*c)) {
        common::lowercase(c, |c| sum = sum.wrapping_add(letter_term(c)));
    }
    sum
}

/// A hash of lower-case letters that ignores their order.
pub(crate) fn letter_sum(letters: impl Iterator<Item = char>) -> u32 {
    letters.map(letter_term).fold(0, u32::wrapping_add)
}

fn letter_term(c: char) -> u32 {
    // Lower-casing a word and its single letters differ in the final sigma.
    mixed(if c == 'ς' { 'σ' } else { c }.into())
}

impl PreparedRecord {
    /// Prepares a record.
    pub fn new(lookout: &Lookout, tables: &Tables) -> Self {
        Self::with(lookout, Token::new, tables)
    }

    pub(crate) fn with(lookout: &Lookout, make: MakeToken, tables: &Tables) -> Self {
        let traits = Traits::of(lookout, tables);
        let mut names = Vec::with_capacity(traits.spellings.len());
        let reader = NameReader { is_person: traits.is_person, make, tables };
        lookout.names.iter().zip(0..).for_each(|(name, at)| reader.read(name, at, &mut names));
        let birth_dates = lookout.birth_dates.clone().into();
        Self { names: names.into(), numbers: lookout.number_keys().into(), birth_dates, traits }
    }

    /// The same record without its weak aliases.
    pub(crate) fn without_weak_aliases(&self) -> Self {
        let names = self.names.iter().filter(|name| name.kind != NameKind::WeakAlias).cloned().collect();
        Self { names, ..self.clone() }
    }

    /// The fingerprints of its names.
    pub(crate) fn fingerprints(&self) -> impl Iterator<Item = Fingerprint> + Clone {
        self.names.iter().filter_map(|name| Some(name.letters.as_ref()?.fingerprint))
    }

    /// The words of all names, each once, sorted.
    pub(crate) fn words(&self) -> Vec<&Token> {
        let mut words: Vec<&Token> = Vec::with_capacity(self.names.iter().map(|name| name.tokens.len()).sum());
        for token in self.names.iter().flat_map(|name| &name.tokens) {
            if let Err(at) = words.binary_search_by(|word| word.text.bytes().cmp(token.text.bytes())) {
                words.insert(at, token);
            }
        }
        words
    }
}

/// Reads the names of one lookout.
struct NameReader<'a> {
    is_person: bool,
    make: MakeToken,
    tables: &'a Tables,
}

impl NameReader<'_> {
    /// Adds the readings of the lookout's name at an index.
    fn read(&self, name: &Name, at: u16, names: &mut Vec<PreparedName>) {
        let Self { is_person, make, tables } = *self;
        let prepared = |tokens: Vec<Token>| PreparedName {
            tokens: tokens.into(),
            family: 0,
            letters: None,
            kind: name.kind,
            name: at,
            original: false,
            is_abbreviation: false,
        };
        let (plain, mut family) = (Plain::of(&name.full, tables), 0);
        let read = self.readings(&name.full, |other_spellings| {
            let (tokens, of_family) = full_tokens(name, &plain, make, tables);
            let mut read = vec![tokens];
            if is_person {
                add_readings(&mut read, &rewrite::of_person(&name.full, tables), make, tables);
                add_readings(&mut read, repeated_word(&name.full).as_slice(), make, tables);
            }
            add_readings(&mut read, other_spellings, make, tables);
            family = of_family;
            read
        });
        // The family name is known only in the first reading.
        let mut with_letters =
            |tokens| PreparedName { family: std::mem::take(&mut family), letters: plain.letters(), ..prepared(tokens) };
        names.extend(read.into_iter().map(&mut with_letters).filter(|name| !name.tokens.is_empty()));
        let shortenings = if is_person { [None, None] } else { firm_name::shortenings(&name.full, tables) };
        for letters in shortenings.into_iter().flatten() {
            names.push(PreparedName { is_abbreviation: true, ..prepared(vec![make(letters, Script::Latin, tables)]) });
        }
        if let Some(original) = &name.original {
            let read = self.readings(original, |other_spellings| {
                let spellings = std::iter::once(original).chain(other_spellings);
                spellings.flat_map(|spelling| Plain::of(spelling, tables).readings(make, tables)).collect()
            });
            let read = read.into_iter().filter(|tokens| !tokens.is_empty());
            names.extend(read.map(|tokens| PreparedName { original: true, ..prepared(tokens) }));
        }
    }

    /// The readings of a text. `personal` reads it as a person's name, given its further spellings.
    fn readings(&self, text: &str, personal: impl FnOnce(&[String]) -> Vec<Vec<Token>>) -> Vec<Vec<Token>> {
        let other_spellings = spellings::of(text, self.tables);
        if self.is_person {
            return personal(&other_spellings);
        }
        let of_firm = FirmReadings::of(text, &other_spellings, Side::Listed, self.make, self.tables);
        let mut read = if of_firm.has_personal { personal(&other_spellings) } else { Vec::new() };
        of_firm.readings.into_iter().for_each(|tokens| add_new(&mut read, tokens));
        read
    }
}

/// Adds the spellings that read differently from all before.
fn add_readings(read: &mut Vec<Vec<Token>>, spellings: &[String], make: MakeToken, tables: &Tables) {
    spellings.iter().for_each(|name| add_new(read, Plain::of(name, tables).likeliest(make, tables)));
}

fn add_new(read: &mut Vec<Vec<Token>>, tokens: Vec<Token>) {
    if !tokens.is_empty() && !read.contains(&tokens) {
        read.push(tokens);
    }
}

/// The total uncapped rarity of a name's words, in hundredths of a bit.
pub(crate) fn rarity<T: Borrow<Token>>(tokens: &[T]) -> u32 {
    tokens.iter().map(|token| u32::from(token.borrow().letters_rarity)).sum()
}

/// The tokens of a name, and a bit for each that belongs to the family name. A family name missing from the full name
/// is appended, because sources differ in what they call full.
fn full_tokens(name: &Name, full: &Plain, make: MakeToken, tables: &Tables) -> (Vec<Token>, u32) {
    let mut tokens = full.likeliest(make, tables);
    let family = name.family.as_ref().map(|text| Plain::of(text, tables).likeliest(make, tables)).unwrap_or_default();
    // `REHMAN, Abdur` is one word.
    let holds = |token: &Token, word: &Token| token.text == word.text || compounds::ends_with(&token.text, &word.text);
    for word in &family {
        if !tokens.iter().any(|token| holds(token, word)) {
            tokens.push(word.clone());
        }
    }
    tokens.truncate(TOKENS_MAX);
    let of_family = |token: &Token| family.iter().any(|word| holds(token, word));
    let bits = tokens.iter().enumerate().fold(0, |bits, (at, token)| bits | u32::from(of_family(token)) << at);
    (tokens, bits)
}
