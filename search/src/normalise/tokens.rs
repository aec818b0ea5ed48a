//! Turns a name into tokens. It applies NFKC, removes diacritics and invisible characters, folds case, splits words,
//! drops titles, canonicalises legal forms, joins Arabic compounds (`Abd al-Rahman`) and moves the part after a comma
//! first (`PUTIN, Vladimir`). A word stays in its own script, with letter variants folded; the learned tables match
//! across scripts.
//!
//! Any text gives at most [`READINGS_MAX`] readings of at most [`TOKENS_MAX`] tokens of at most [`TOKEN_CHARS_MAX`]
//! letters, in linear time. Text beyond [`NAME_CHARS_MAX`] is ignored, so callers must check that limit and tell the
//! user.

use std::borrow::{Borrow, Cow};
use std::sync::OnceLock;

use model::base::limits::NAME_CHARS_MAX;
use unicode_normalization::UnicodeNormalization;

use crate::compare::copy::Letters;
use crate::normalise::common;
use crate::normalise::compounds;
use crate::normalise::firms;
use crate::normalise::placeholders;
use crate::normalise::script::{self, Role, Script};
use crate::normalise::skeleton;
use crate::normalise::sound::Hashes;
use crate::normalise::text::{cut, equal_bytes, has_pair};
use crate::tables::channel::Target;
use crate::tables::frozen::{Class, Tables};
use crate::tables::learned::Variant;

/// The most tokens in one name.
pub const TOKENS_MAX: usize = 32;
/// The most letters in one token.
pub const TOKEN_CHARS_MAX: usize = 48;
/// The most readings of one text. A Han name does not show where the family name ends.
pub const READINGS_MAX: usize = 3;

/// One word of a name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Token {
    /// The word in its script: lower-case Latin letters and digits, or the folded letters of another script.
    pub text: Box<str>,
    pub script: Script,
    pub class: Class,
    /// Whether it is significant in this name. `Lê` is, although `le` is a particle elsewhere.
    pub carries: bool,
    /// Its rarity in hundredths of a bit, which is about the weight of an exact match.
    pub rarity: u16,
    /// Its rarity without the upper limit that `rarity` has. A misspelling of a common name is far above that limit.
    pub letters_rarity: u16,
    /// The folded form of a Latin word (`skeleton.rs`); otherwise the text.
    pub folded: Box<str>,
    /// The folded form with OCR errors undone, if a Latin word has letters that OCR confuses.
    pub print: Option<Box<str>>,
    /// Hashes of a Latin word's phonetic codes.
    pub(crate) sounds: Hashes,
    /// The skeleton of a Latin word; empty for other scripts.
    pub(crate) skeleton: Box<str>,
    /// The number of characters in `text`.
    pub(crate) letters: u32,
    /// See [`Token::target`].
    target: Derived<Option<Box<Target>>>,
    /// See [`Token::bones`].
    skeletons: Derived<Box<[Box<str>]>>,
    /// The classes of equivalent names that the word belongs to.
    pub variants: Box<[Variant]>,
}

/// A value computed lazily from a word's text. It is ignored in comparisons.
#[derive(Debug, Clone, Default)]
pub(crate) struct Derived<T>(pub OnceLock<T>);

impl<T> PartialEq for Derived<T> {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl<T> Eq for Derived<T> {}

impl Token {
    /// The consonant skeleton of a Latin word. For another script, the skeletons of its possible Latin spellings; for
    /// Han, those spellings themselves. Computed lazily, because that takes a thousand times longer than the rest of a
    /// token.
    pub fn bones(&self, tables: &Tables) -> &[Box<str>] {
        self.skeletons.0.get_or_init(|| match (self.script, tables.channel(self.script)) {
            (Script::Latin, _) => Box::from([self.skeleton.clone()]),
            (_, None) => Box::default(),
            (Script::Han, Some(channel)) => tables.han_readings.with_learned(&self.text, channel),
            (_, Some(channel)) => channel.forms(&self.text, &skeleton::append_skeleton),
        })
    }

    /// The word, prepared as the observed spelling for its script's model of spelling variation (a noisy channel).
    /// Computed lazily, because most words are never compared with another.
    pub(crate) fn target(&self, tables: &Tables) -> Option<&Target> {
        let target = || tables.channel(self.script).map(|channel| Box::new(channel.target(&self.text)));
        self.target.0.get_or_init(target).as_deref()
    }

    /// The token of a word that is already normalised.
    pub(crate) fn of(text: &str, tables: &Tables) -> Self {
        Self::new(text.to_string(), script_of(text), tables)
    }

    /// A token with only what an index row needs. It must never be compared with a query.
    pub(crate) fn bare(text: String, script: Script, tables: &Tables) -> Self {
        let class = tables.class(&text);
        let (text, carries) = (text.into(), class.carries());
        let (rarity, letters_rarity, folded, print, sounds, skeleton, letters, target, skeletons, variants) =
            Default::default();
        Self {
            text,
            script,
            class,
            carries,
            rarity,
            letters_rarity,
            folded,
            print,
            sounds,
            skeleton,
            letters,
            target,
            skeletons,
            variants,
        }
    }

    /// Whether [`Token::of`] recovers its script from its text.
    pub(crate) fn follows_from_text(&self) -> bool {
        self.script == script_of(&self.text)
    }

    pub(crate) fn carrying(&self, carries: bool) -> Self {
        Self { carries, ..self.clone() }
    }

    pub(crate) fn new(text: String, script: Script, tables: &Tables) -> Self {
        let class = tables.class(&text);
        let (letters_rarity, rarity) = tables.rarity(&text, class);
        Self::known(text.into(), script, class, letters_rarity, rarity, tables)
    }

    /// The token of a word whose class and rarities are known.
    pub(crate) fn known(
        text: Box<str>,
        script: Script,
        class: Class,
        letters_rarity: u16,
        rarity: u16,
        tables: &Tables,
    ) -> Self {
        let (folded, print, skeleton, sounds) = match script {
            Script::Latin => {
                let folded = skeleton::fold(&text);
                // Copying a short string is cheaper than shrinking it.
                let consonants: Box<str> = skeleton::of_folded(&folded).as_str().into();
                let confused = has_pair(&text, &[*b"rn", *b"cl", *b"vv"]);
                let print = confused.then(|| skeleton::fold_ocr(&text).into_boxed_str());
                (Box::<str>::from(folded.as_str()), print, consonants, Hashes::of(&text))
            }
            _ => (text.clone(), None, Box::default(), Hashes::default()),
        };
        let variants = if class == Class::Name { tables.variants(&text).collect() } else { Box::default() };
        let (carries, letters) = (class.carries(), text.chars().count() as u32);
        let (target, skeletons) = Default::default();
        Self {
            text,
            script,
            class,
            carries,
            rarity,
            letters_rarity,
            folded,
            print,
            sounds,
            skeleton,
            letters,
            target,
            skeletons,
            variants,
        }
    }

    /// Sets skeletons that were computed before.
    pub(crate) fn with_skeletons(self, skeletons: Box<[Box<str>]>) -> Self {
        Self { skeletons: Derived(OnceLock::from(skeletons)), ..self }
    }

    /// The folded form with OCR errors undone.
    pub(crate) fn ocr_folded(&self) -> &str {
        self.print.as_deref().unwrap_or(&self.folded)
    }

    /// Whether it is a Latin name with this folded form.
    pub(crate) fn folds_to(&self, folded: &[u8]) -> bool {
        self.script == Script::Latin && self.class.compared() && equal_bytes(self.folded.as_bytes(), folded)
    }

    /// Joins adjacent words into one.
    pub(crate) fn joined<T: Borrow<Self>>(parts: &[T], tables: &Tables) -> Self {
        let text: String = parts.iter().map(|part| &*part.borrow().text).collect();
        let text = tables.business(&text).map_or(text, str::to_string);
        Self::new(text, parts[0].borrow().script, tables)
    }
}

/// The tokens of a name's likeliest reading.
pub fn normalise(name: &str, tables: &Tables) -> Vec<Token> {
    Plain::of(name, tables).likeliest(Token::new, tables)
}

/// The ways in which a name may be read, the likeliest first; at least one.
pub fn readings(name: &str, tables: &Tables) -> Vec<Vec<Token>> {
    Plain::of(name, tables).readings(Token::new, tables)
}

/// Makes the token of a word.
pub(crate) type MakeToken = fn(String, Script, &Tables) -> Token;

/// A name whose characters are normalised, ready to be split into words.
pub(crate) struct Plain {
    /// See [`plain`].
    text: String,
    /// See [`marked`].
    marked: Vec<String>,
}

impl Plain {
    pub fn of(name: &str, tables: &Tables) -> Self {
        Self { text: plain(name), marked: marked(name, tables) }
    }

    /// The first of its [`Self::readings`].
    pub fn likeliest(&self, make: MakeToken, tables: &Tables) -> Vec<Token> {
        self.read(split_first, make, tables)
    }

    /// See [`readings`].
    pub fn readings(&self, make: MakeToken, tables: &Tables) -> Vec<Vec<Token>> {
        let mut all = vec![self.likeliest(make, tables)];
        if self.text.chars().any(script::syllabic) {
            for split in [split_second, split_all] {
                let other = self.read(split, make, tables);
                if !all.contains(&other) {
                    all.push(other);
                }
            }
        }
        all
    }

    fn read(&self, split: Split, make: MakeToken, tables: &Tables) -> Vec<Token> {
        of_particles_alone(reading(&self.text, &self.marked, tables, split, make), tables)
    }

    /// The letters of an all-Latin name as written, including titles, legal forms and compounds. The part after the
    /// first comma comes first.
    pub fn letters(&self) -> Option<Letters> {
        if self.text.chars().any(|c| Script::of(c) != Script::Latin) {
            return None;
        }
        let (family, given) = self.text.split_once(',').unwrap_or((&self.text, ""));
        let (mut row, mut begins) = (String::with_capacity(self.text.len()), 0u128);
        for word in [given, family].into_iter().flat_map(|part| part.split([' ', '.', '/', ','])) {
            begins |= 1u128.checked_shl(row.len() as u32).unwrap_or(0);
            word.chars().for_each(|c| script::latin(c, &mut row));
        }
        Letters::new(row.as_bytes().into(), begins)
    }
}

/// The prefix of a token made only of particles. It occurs in no name.
pub(crate) const OF_PARTICLES: &str = "_";

/// Whether a new word begins at syllable `at` of a Han or Hangul word.
type Split = fn(at: usize, syllables: usize, han: bool, whole: bool) -> bool;

/// The likeliest split of a whole name written as one word: the family name has one syllable, or two if the name has
/// four Han characters.
fn split_first(at: usize, syllables: usize, han: bool, whole: bool) -> bool {
    whole
        && match (syllables, han) {
            (2 | 3, _) | (4, false) => at == 1,
            (4, true) => at == 2,
            _ => false,
        }
}

fn split_second(at: usize, syllables: usize, han: bool, whole: bool) -> bool {
    whole
        && match (syllables, han) {
            (3, _) | (4, false) | (5, true) => at == 2,
            (4, true) => at == 1,
            _ => false,
        }
}

/// Splits every syllable, as romanised names often do: `Tsai Ing-wen`, `Kim Jong Un`.
fn split_all(_: usize, syllables: usize, _: bool, _: bool) -> bool {
    (2..=4).contains(&syllables)
}

fn reading(text: &str, marked: &[String], tables: &Tables, split: Split, make: MakeToken) -> Vec<Token> {
    let is_syllabic = |word: &&str| word.chars().any(script::syllabic);
    let whole = !text.is_ascii() && text.split([' ', ',']).filter(is_syllabic).count() == 1;
    let words_of = |part: &str| {
        let mut words = Vec::new();
        part.split_whitespace().for_each(|word| read_word(word, tables, split, whole, &mut words));
        words
    };
    let (words, order) = if text.contains(',') {
        in_order(text.split(',').filter(|part| !part.trim().is_empty()).map(words_of).collect(), marked, tables)
    } else {
        (firms::canonical_words(words_of(text), false, marked, tables), Order::AsWritten)
    };
    tokens_of(words, order, marked, make, tables)
}

/// The tokens of words that are already in their order and canonical form.
pub(super) fn of_words(words: Vec<Word>, make: MakeToken, tables: &Tables) -> Vec<Token> {
    of_particles_alone(tokens_of(words, Order::AsWritten, &[], make, tables), tables)
}

fn tokens_of(words: Vec<Word>, order: Order, marked: &[String], make: MakeToken, tables: &Tables) -> Vec<Token> {
    // Join after reordering: the compound in `REHMAN, Abdur` is `Abdur Rehman`.
    let mut words = compounds::joined(words);
    for (text, _) in &mut words {
        text.truncate(cut(text, TOKEN_CHARS_MAX).len());
    }
    let mut tokens: Vec<Token> = words.into_iter().map(|(text, script)| make(text, script, tables)).collect();
    let is_title = |token: &Token| tables.is_dropped(&token.text);
    // A name of titles alone is still a name.
    if !tokens.iter().all(is_title) {
        tokens.retain(|token| !is_title(token));
    }
    tokens.truncate(TOKENS_MAX);
    let names = particles_that_are_names(&tokens, order, marked, tables);
    // If a word counts as a name in one position, it does so wherever it occurs in this name.
    for at in names {
        let name = tokens[at].text.clone();
        tokens.iter_mut().filter(|token| token.text == name).for_each(|token| token.carries = true);
    }
    tokens
}

/// Whether the given names were moved first, from behind a comma.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Order {
    AsWritten,
    Reordered,
    /// The family name is one word.
    ReorderedWithOneWord,
}

/// The words of a name's comma-separated parts.
fn in_order(parts: Vec<Vec<Word>>, marked: &[String], tables: &Tables) -> (Vec<Word>, Order) {
    let is_reordered = parts.len() == 2 && !firms::forms_alone(&parts[1], tables);
    let mut parts: Vec<Vec<Word>> = (parts.into_iter().zip(0..))
        .map(|(words, at)| firms::canonical_words(words, is_reordered && at == 0, marked, tables))
        .collect();
    let order = match is_reordered {
        false => Order::AsWritten,
        true if parts[0].len() == 1 => Order::ReorderedWithOneWord,
        true => Order::Reordered,
    };
    if is_reordered {
        parts.swap(0, 1);
    }
    (parts.into_iter().flatten().collect(), order)
}

/// Whether a name that is already [`plain`] has no token.
pub(crate) fn is_blank(name: &str) -> bool {
    name.bytes().all(|byte| matches!(byte, b' ' | b'.' | b'/' | b','))
}

/// A quick check. If `true`, [`piece`] certainly turns `word` into a single token whose text is `text`.
pub(crate) fn is_read_as(word: &str, text: &str, tables: &Tables) -> bool {
    word.eq_ignore_ascii_case(text)
        && (1..=TOKEN_CHARS_MAX).contains(&text.len())
        && text.bytes().all(|byte| byte.is_ascii_lowercase())
        && matches!(letters_by_case(word), Cow::Borrowed(_))
        && !placeholders::is_hint(text.as_bytes())
        && compounds::in_one_word(text).is_none()
        && !tables.is_of_firms(text)
}

/// The bare tokens of a piece of a name, which need not be a name by itself.
pub(crate) fn piece(text: &str, tables: &Tables) -> Vec<Token> {
    reading(&plain(text), &marked(text, tables), tables, split_first, Token::bare)
}

/// A name made only of particles and legal forms (`Du Bin`) becomes one token that occurs in no other name. So the name
/// finds itself, and `bin` does not find every name that contains it.
fn of_particles_alone(tokens: Vec<Token>, tables: &Tables) -> Vec<Token> {
    let is_particle_or_form =
        |token: &Token| !token.carries && matches!(token.class, Class::Particle | Class::LegalForm);
    if tokens.is_empty() || !tokens.iter().all(is_particle_or_form) {
        return tokens;
    }
    let mut text = String::from(OF_PARTICLES);
    tokens.iter().for_each(|token| text.push_str(&token.text));
    vec![Token::of(cut(&text, TOKEN_CHARS_MAX), tables)]
}

/// The positions of particles that serve as a family name: those with diacritics (`Lê`), the last word, or the first of
/// three or more words without a comma. Also a title that is the whole family name (`SHEIKH, Muhammad Naeem`).
fn particles_that_are_names(tokens: &[Token], order: Order, marked: &[String], tables: &Tables) -> Vec<usize> {
    let last = tokens.len().saturating_sub(1);
    let is_family_name = |at: usize, token: &Token| match token.class {
        Class::Title => order == Order::ReorderedWithOneWord && last > 0 && at == last,
        Class::Particle if tables.may_be_name(&token.text) => {
            let first = at == 0 && order == Order::AsWritten && last >= 2 && tokens[1].class == Class::Name;
            last > 0 && (at == last || first) || marked.iter().any(|word| **word == *token.text)
        }
        _ => false,
    };
    tokens.iter().enumerate().filter(|(at, token)| is_family_name(*at, token)).map(|(at, _)| at).collect()
}

/// The words with diacritics that, without them, can be either a name or a particle or legal form.
fn marked(name: &str, tables: &Tables) -> Vec<String> {
    if name.is_ascii() {
        return Vec::new();
    }
    let words = name.split(|c: char| !common::is_alphanumeric(c) && !script::mark(c));
    let words = words.filter(|word| !word.is_ascii()).map(|word| (word, plain(word)));
    let words = words.filter(|(word, plain)| tables.may_be_name(plain.trim()) && word.chars().nfd().any(script::mark));
    words.map(|(_, plain)| plain.trim().to_string()).collect()
}

/// The text in lower case, without diacritics, placeholders and invisible characters. Separators become spaces, except
/// `.`, `/` and `,`, which later steps need.
pub(crate) fn plain(name: &str) -> String {
    let name = letters_by_case(name);
    if name.bytes().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b' ' | b',')) {
        return placeholders::without(name.to_ascii_lowercase());
    }
    let add = |c: char, text: &mut String| {
        common::lowercase(c, |c| match script::role(c) {
            Role::Letter => text.push(c),
            Role::Dropped => {}
            Role::Break if matches!(c, '.' | '/' | ',') => text.push(c),
            Role::Break => text.push(' '),
        });
    };
    let visible = || name.chars().filter(|c| !script::apostrophe(*c));
    let mut text = String::with_capacity(name.len());
    for c in visible() {
        let Some(c) = common::unmarked(c) else {
            text.clear();
            unmarked(visible()).chars().for_each(|c| add(c, &mut text));
            break;
        };
        add(c, &mut text);
    }
    placeholders::without(text)
}

/// The text in NFKC, without the diacritics that are optional in its script.
pub(super) fn unmarked(text: impl Iterator<Item = char>) -> String {
    let mut base = ' ';
    let stays = |c: &char| {
        let mark = script::mark(*c) || matches!(c, '\u{3099}' | '\u{309a}');
        base = if mark { base } else { *c };
        !mark || script::keeps_marks(base)
    };
    text.nfkc().nfd().take(4 * NAME_CHARS_MAX).filter(stays).nfc().collect()
}

/// The script of a word that is already normalised.
fn script_of(text: &str) -> Script {
    match text.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit()) {
        true => Script::Latin,
        false => text.chars().map(Script::of).find(|script| *script != Script::Latin).unwrap_or(Script::Other),
    }
}

/// A word and its script.
pub(crate) type Word = (String, Script);

/// Reads one word without spaces: `L.L.C.` and `A/S` are one token when they are a legal form, else they split.
fn read_word(word: &str, tables: &Tables, split: Split, whole: bool, words: &mut Vec<Word>) {
    if word.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        push(word, words);
        return;
    }
    if word.contains(['.', '/']) {
        let joined: String = word.chars().filter(|c| !matches!(c, '.' | '/')).collect();
        if tables.legal_form(&joined).is_some() {
            push(&joined, words);
            return;
        }
    }
    for part in word.split(['.', '/', ',']) {
        let syllables = if part.chars().all(script::syllabic) { part.chars().count() } else { 0 };
        let han = part.chars().any(script::han);
        let mut from = 0;
        for (count, (at, _)) in part.char_indices().enumerate().skip(1) {
            if syllables > 0 && split(count, syllables, han, whole) {
                push(&part[from..at], words);
                from = at;
            }
        }
        push(&part[from..], words);
    }
}

pub(super) fn push(word: &str, words: &mut Vec<Word>) {
    if word.is_empty() || words.len() > 2 * TOKENS_MAX {
        return;
    }
    let word = cut(word, TOKEN_CHARS_MAX);
    let mixed = word.bytes().any(|byte| byte.is_ascii_alphabetic());
    let script = if mixed { None } else { word.chars().map(Script::of).find(|script| *script != Script::Latin) };
    let latin = if matches!(script, None | Some(Script::Other)) { in_latin(word, mixed) } else { String::new() };
    match script {
        // Letters without a transliteration are kept as they are.
        None if latin.is_empty() => words.push((word.to_string(), Script::Other)),
        None => words.push((compounds::in_one_word(&latin).unwrap_or(latin), Script::Latin)),
        // The script has no learned table, so use the transliteration.
        Some(Script::Other) if !latin.is_empty() => words.push((latin, Script::Latin)),
        Some(script) => {
            let mut text = String::with_capacity(word.len());
            word.chars().for_each(|c| script::folded(c, &mut text));
            if text.is_empty() {
                words.push((word.to_string(), script));
            } else {
                // The letter that gave the script may have been dropped (`ー`), and an index stores only the text.
                let script = script_of(&text);
                words.push((text, script));
            }
        }
    }
}

/// A word in Latin letters and digits. `mixed` means that it already has some of `a` to `z`.
fn in_latin(word: &str, mixed: bool) -> String {
    let mut latin = String::with_capacity(word.len());
    for c in word.chars() {
        match (mixed && !c.is_ascii()).then(|| script::looks_latin(c)).flatten() {
            Some(letter) => latin.push(letter),
            None => script::latin(c, &mut latin),
        }
        if latin.len() >= TOKEN_CHARS_MAX {
            latin.truncate(TOKEN_CHARS_MAX);
            break;
        }
    }
    if mixed {
        letters_for_digits(&mut latin);
    }
    latin
}

/// Prefixes that a capital may follow: `McIntyre`.
const BEFORE_CAPITAL: [&str; 12] = ["Mc", "Mac", "De", "Di", "Da", "La", "Le", "Al", "El", "Fitz", "Van", "Ben"];

/// Fixes a misread `I` among small letters and `l` among capitals: `CaIhoun`, `CORPORATlON`.
fn letters_by_case(name: &str) -> Cow<'_, str> {
    let name = cut(name, NAME_CHARS_MAX);
    let bytes = name.as_bytes();
    let at = |at: usize| bytes.get(at).copied().unwrap_or(b' ');
    let word = |to: usize| &name[bytes[..to].iter().rposition(|b| !b.is_ascii_alphabetic()).map_or(0, |at| at + 1)..to];
    let misread = |here: usize| match bytes[here] {
        b'I' if here > 0 && at(here - 1).is_ascii_lowercase() => {
            !(at(here + 1).is_ascii_lowercase() && BEFORE_CAPITAL.contains(&word(here)))
        }
        b'I' => at(here + 1).is_ascii_lowercase() && word(here).len() == 1 && at(here - 1).is_ascii_uppercase(),
        b'l' if here > 0 && at(here - 1).is_ascii_uppercase() && at(here + 1).is_ascii_uppercase() => {
            !(at(here + 2).is_ascii_lowercase() && matches!(word(here), "A" | "E"))
        }
        _ => false,
    };
    if !(0..bytes.len()).any(misread) {
        return Cow::Borrowed(name);
    }
    let other = |(here, c): (usize, char)| match c {
        'I' if misread(here) => 'l',
        'l' if misread(here) => 'I',
        c => c,
    };
    name.char_indices().map(other).collect::<String>().into()
}

/// Fixes misread digits in a word and letters in a number: `Sm1th`, `0mar`, `29O4977`.
fn letters_for_digits(word: &mut String) {
    let digits = word.bytes().filter(u8::is_ascii_digit).count();
    let letters = word.len() - digits;
    let pairs = [('o', '0'), ('l', '1'), ('i', '1'), ('s', '5'), ('b', '8'), ('g', '6')];
    let letter_of = |c: char| pairs.iter().find(|(_, digit)| *digit == c).map(|(letter, _)| *letter);
    let digit_of = |c: char| pairs[..5].iter().find(|(letter, _)| *letter == c).map(|(_, digit)| *digit);
    let all = |fits: &dyn Fn(char) -> bool| word.chars().all(fits);
    if digits > 0 && letters >= 2 && letters > digits && all(&|c| !c.is_ascii_digit() || letter_of(c).is_some()) {
        let bytes = word.as_bytes();
        let vowel = |at: Option<usize>| at.and_then(|at| bytes.get(at)).is_some_and(|b| b"aeiouy".contains(b));
        let read = word.char_indices().map(|(at, c)| match c {
            // A `1` is an `l` next to a vowel, and an `i` otherwise.
            '1' if !vowel(at.checked_sub(1)) && !vowel(Some(at + 1)) => 'i',
            c => letter_of(c).unwrap_or(c),
        });
        *word = read.collect();
    } else if digits >= 3 && (1..=2).contains(&letters) && all(&|c| c.is_ascii_digit() || digit_of(c).is_some()) {
        *word = word.chars().map(|c| digit_of(c).unwrap_or(c)).collect();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn words(name: &str) -> Vec<String> {
        normalise(name, Tables::shared()).into_iter().map(|token| token.text.into()).collect()
    }

    #[test]
    fn names_become_words() {
        for (name, expected) in [
            ("Dr. Jörg MÜLLER-Lüdenscheidt", "jorg muller ludenscheidt"),
            ("PUTIN, Vladimir", "vladimir putin"),
            ("Владимир Путин", "владимир путин"),
            ("O\u{2019}Neill\u{200d}", "oneill"),
            ("ANGLO-CARIBBEAN CO., L.T.D.", "anglo caribbean company llc"),
            ("Maersk A/S", "maersk jsc"),
            ("Adam CaIhoun", "adam calhoun"),
            ("Sean McIntyre", "sean mcintyre"),
            ("Mohamed ElBaradei", "mohamed elbaradei"),
            ("Soe Win", "soe win"),
            ("Tanya Muchingur1", "tanya muchinguri"),
            ("29O4977 CANADA", "2904977 canada"),
            ("REHMAN, Abdur", "abdulrehman"),
            ("J.R. Smith", "j r smith"),
            ("11420 CORP.", "11420 corp"),
            ("ＡＢＣ １２", "abc 12"),
            ("习近平", "习 近平"),
            ("الظواهري", "ظواهري"),
            ("Abd al-Rahman al-Rashid", "abdulrahman al rashid"),
            ("Abdul Rahman", "abdulrahman"),
            ("Salah ud-Din", "salahuddin"),
            (
                "Abdurrahman Abdelrahman Abdallah Nureddine Nasrallah",
                "abdulrahman abdulrahman abdullah nuruddin nasrullah",
            ),
            ("NASR ALLAH, Hassan", "hassan nasrullah"),
            ("عبد الرحمن", "عبدالرحمن"),
            ("ガンダム", "がんだむ"),
            ("Рaul", "paul"),
            ("Sm1th 0mar A320 M16", "smith omar a320 m16"),
            ("a\u{202e}b\u{7}c\td", "abc d"),
            ("FNU, Deepak", "deepak"),
            ("Rustam Last Name Unknown", "rustam"),
            ("No Given Name Sarwendah", "sarwendah"),
            ("No Tae Woo", "no tae woo"),
            ("FNU LNU", ""),
            ("Dr. Mr.", "dr mr"),
            ("", ""),
            (" ,.;' ", ""),
        ] {
            assert_eq!(words(name).join(" "), expected, "{name}");
        }
    }

    #[test]
    fn t25_look_alike_letters_and_invisible_characters_do_not_change_a_name() {
        let marks = format!("Pa{}ul Petrow", "\u{301}".repeat(100));
        let cyrillic = ["\u{420}aul Petrow", "P\u{430}ul Petr\u{43e}w"];
        let hidden = ["Pa\u{202e}ul Petrow", "P\u{200b}a\u{ad}ul Petrow", "Pa\0ul Petrow", "\u{ff30}aul Petrow"];
        for written in cyrillic.into_iter().chain(hidden).chain([marks.as_str()]) {
            assert_eq!(words(written), words("Paul Petrow"), "{written:?}");
        }
    }

    #[test]
    fn a_word_of_han_is_read_in_three_ways() {
        let all: Vec<Vec<String>> = readings("山田太郎", Tables::shared())
            .into_iter()
            .map(|tokens| tokens.into_iter().map(|token| token.text.into()).collect())
            .collect();
        let words = |all: &[&str]| all.iter().map(|word| word.to_string()).collect::<Vec<_>>();
        assert_eq!(all, [words(&["山田", "太郎"]), words(&["山", "田太郎"]), words(&["山", "田", "太", "郎"])]);
        assert_eq!(readings("Müller", Tables::shared()).len(), 1);
        assert_eq!(readings("習 近平", Tables::shared()).len(), 2, "the space shows where the family name ends");
    }

    #[test]
    fn a_word_that_loses_its_script_letter_equals_the_token_of_its_text() {
        let tables = Tables::shared();
        for name in ["ーȜ", "・ȝ", "ءȝ", "ーa", "ーー", "ءء"] {
            for token in readings(name, tables).into_iter().flatten() {
                assert_eq!(token, Token { carries: token.carries, ..Token::of(&token.text, tables) }, "{name}");
            }
        }
    }

    proptest! {
        #[test]
        fn the_shortcuts_agree_with_reading_the_text(
            word in "[a-zIl]{1,8}|[A-Zl]{2,8}|FNU|No|Limited|Banco|Abdelrahman|Abd|Dr", rest in "[ ,.'é\\-]{0,3}",
        ) {
            let (tables, text) = (Tables::shared(), word.to_ascii_lowercase());
            let read: Vec<String> = piece(&word, tables).into_iter().map(|token| token.text.into()).collect();
            prop_assert!(!is_read_as(&word, &text, tables) || read == [text.clone()], "{:?}", read);
            for name in [format!("{word}{rest}"), rest] {
                prop_assert_eq!(is_blank(&plain(&name)), piece(&name, tables).is_empty(), "{}", name);
            }
        }

        #[test]
        fn t22_any_text_gives_bounded_tokens(text in any::<String>(), wild in proptest::collection::vec(any::<char>(), 0..700), latin in "([a-zé]{1,6}|van|bin|al|du|ltd|Ж|[,.'-]| ){1,8}") {
            let tables = Tables::shared();
            for name in [text, wild.into_iter().collect(), latin] {
                let all = readings(&name, tables);
                prop_assert!((1..=READINGS_MAX).contains(&all.len()));
                for tokens in &all {
                    prop_assert!(tokens.len() <= TOKENS_MAX);
                    for token in tokens {
                        prop_assert!(!token.text.is_empty());
                        prop_assert!(token.script != Script::Latin || token.text.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit()));
                        // An index stores only the text of a word.
                        prop_assert_eq!(token, &Token { carries: token.carries, ..Token::of(&token.text, tables) });
                    }
                }
                prop_assert_eq!(&all, &readings(&name, tables));
            }
        }
    }
}
