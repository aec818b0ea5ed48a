//! The distinct words of the indexes, in memory and searchable by key. It is rebuilt from the rows at startup.
//!
//! Words are only added; a word that no record uses stays until a restart. A clone is a cheap snapshot.

use std::cmp::Reverse;
use std::sync::{Arc, OnceLock};

use model::base::known_bugs::{KnownBug, planted};

use crate::compare::pair::{self, Likeness, QueryWord, Shape};
use crate::index::key_table::{Hash, KeyTable, hash};
use crate::index::keys::{self, Key};
use crate::index::merging;
use crate::index::sum_filter::SumFilter;
use crate::normalise::script::Script;
use crate::normalise::sound::Marks;
use crate::normalise::text::{equal, equal_bytes};
use crate::normalise::tokens::{TOKEN_CHARS_MAX, Token};
use crate::query::words::Word;
use crate::tables::frozen::{Class, Tables};

/// Words per page. Adding words copies the last page.
const PAGE: WordId = 256;
/// The initial capacity for the keys of each word.
const KEYS_CAPACITY: usize = 80;

pub type WordId = u32;

/// A word with its precomputed properties. Its text, folded form, OCR form (if any) and skeletons are stored
/// consecutively in [`Page::letters`].
#[derive(Debug, Clone)]
struct Known {
    from: u32,
    text: u8,
    folded: u8,
    ocr_folded: u8,
    /// The length of all its skeletons, each followed by a space.
    skeletons: u16,
    script: Script,
    class: Class,
    rarity: u16,
    letters_rarity: u16,
    has_variants: bool,
    sounds: Marks,
    /// Made when a query first needs it.
    token: OnceLock<Arc<Token>>,
}

#[derive(Debug, Clone, Default)]
struct Page {
    words: Vec<Known>,
    letters: String,
}

/// The words of indexes.
#[derive(Debug, Clone, Default)]
pub struct Dictionary {
    pages: Vec<Arc<Page>>,
    count: WordId,
    /// One key table for each batch of words, until they are merged.
    keys: Vec<Arc<KeyTable>>,
    /// A Bloom filter of the listed names' sums, which are order-independent hashes of their letters. Snapshots share
    /// it, so a snapshot may see sums that were added after it was taken.
    pub sums: Arc<SumFilter>,
}

/// The key tables to merge, and the merged table that replaces them.
pub struct Merge(Vec<Arc<KeyTable>>, KeyTable);

impl Page {
    fn push(&mut self, token: &Token, tables: &Tables) {
        let Token { text, script, class, rarity, letters_rarity, folded, print, sounds, skeleton, .. } = token;
        let print = print.as_deref().unwrap_or_default();
        const { assert!(4 * TOKEN_CHARS_MAX <= u8::MAX as usize) };
        let (from, length) = (self.letters.len() as u32, |form: &str| form.len() as u8);
        [&**text, &**folded, print].into_iter().for_each(|form| self.letters.push_str(form));
        // Skeletons are slow to compute, and every query with a similar word needs them.
        let all = if *script == Script::Latin { std::slice::from_ref(skeleton) } else { token.bones(tables) };
        let before = self.letters.len();
        for skeleton in all {
            self.letters.push_str(skeleton);
            self.letters.push(' ');
        }
        self.words.push(Known {
            from,
            text: length(text),
            folded: length(folded),
            ocr_folded: length(print),
            skeletons: (self.letters.len() - before) as u16,
            script: *script,
            class: *class,
            rarity: *rarity,
            letters_rarity: *letters_rarity,
            has_variants: !token.variants.is_empty(),
            sounds: sounds.marks(),
            token: OnceLock::new(),
        });
    }
}

impl Dictionary {
    /// How many words it holds, which is the id of the next.
    pub fn count(&self) -> WordId {
        self.count
    }

    pub fn number(&self, text: &str) -> Option<WordId> {
        let key = hash(keys::of_text(text));
        self.keys.iter().flat_map(|table| table.get(key)).find(|id| equal(self.shape(*id).text, text))
    }

    /// Adds distinct words that it does not hold.
    pub fn add(&mut self, texts: &[&str], tables: &Tables) {
        let mut entries: Vec<(Hash, WordId)> = Vec::with_capacity(KEYS_CAPACITY * texts.len());
        for text in texts {
            let (token, id) = (Token::of(text, tables), self.count);
            self.pages.resize_with((id / PAGE) as usize + 1, Arc::default);
            Arc::make_mut(&mut self.pages[(id / PAGE) as usize]).push(&token, tables);
            self.count += 1;
            entries.extend(keys::of_listed(&token, tables).into_iter().map(|key| (hash(key), id)));
        }
        if planted(KnownBug::KeyMissing) {
            entries.retain(|(hash, _)| hash >> 16 & 1 == 0);
        }
        self.keys.push(Arc::new(KeyTable::new(&entries)));
    }

    /// Merges the key tables that are due, for [`Self::finish`].
    pub fn merge_due(&self, ratio: u64) -> Option<Merge> {
        let sizes: Vec<_> = self.keys.iter().map(|table| (table.entries() as u32, 0)).collect();
        let due: Vec<_> = merging::to_merge(&sizes, ratio)?.into_iter().map(|at| self.keys[at].clone()).collect();
        let merged = KeyTable::merged(&due.iter().map(Arc::as_ref).collect::<Vec<_>>());
        Some(Merge(due, merged))
    }

    pub fn finish(&mut self, Merge(old, merged): Merge) {
        self.keys.retain(|table| !old.iter().any(|old| Arc::ptr_eq(old, table)));
        self.keys.push(Arc::new(merged));
        self.keys.sort_by_key(|table| Reverse(table.entries()));
    }

    /// The ids of the words with any of these keys, sorted and distinct. May include false positives.
    pub fn found(&self, keys: &[Key]) -> Vec<WordId> {
        let mut found = Vec::with_capacity(2 * keys.len());
        for table in &self.keys {
            table.get_all(keys.iter().copied().map(hash), |_, id| found.push(id));
        }
        found.sort_unstable();
        found.dedup();
        found
    }

    /// The Latin names with this folded form.
    pub fn with_folded(&self, folded: &[u8]) -> Vec<WordId> {
        let key = hash(keys::of_folded(folded));
        let mut found: Vec<WordId> =
            self.keys.iter().flat_map(|table| table.get(key)).filter(|id| self.folds_to(*id, folded)).collect();
        found.sort_unstable();
        found.dedup();
        found
    }

    /// A word, and the letters of its page.
    #[inline]
    fn word(&self, id: WordId) -> (&Known, &str) {
        let page = &self.pages[(id / PAGE) as usize];
        (&page.words[(id % PAGE) as usize], &page.letters)
    }

    /// Those of `words` whose likeness to a Latin query word may exceed [`pair::FAR_MAX`].
    pub fn close(&self, words: &[WordId], query_word: &QueryWord) -> Vec<WordId> {
        self.fetch(words);
        let is_close = |id: &WordId| {
            let Known { script, rarity, .. } = *self.word(*id).0;
            script != Script::Latin || u32::from(rarity) > pair::FAR_MAX && query_word.is_close_to(self.shape(*id))
        };
        words.iter().copied().filter(is_close).collect()
    }

    /// Touches the letters of the words, so that their cache misses overlap.
    pub fn fetch(&self, words: &[WordId]) {
        std::hint::black_box(words.iter().fold(0, |all, id| all ^ self.first_letter(*id)));
    }

    fn first_letter(&self, id: WordId) -> u8 {
        let (word, letters) = self.word(id);
        letters.as_bytes().get(word.from as usize).copied().unwrap_or_default()
    }

    /// The forms of a word.
    #[inline]
    fn shape(&self, id: WordId) -> Shape<'_> {
        let (word, letters) = self.word(id);
        let (text, rest) = letters[word.from as usize..].split_at(word.text.into());
        let (folded, rest) = rest.split_at(word.folded.into());
        let (ocr_folded, rest) = rest.split_at(word.ocr_folded.into());
        let ocr_folded = if ocr_folded.is_empty() { folded } else { ocr_folded };
        let skeleton = if word.script == Script::Latin { &rest[..usize::from(word.skeletons) - 1] } else { "" };
        Shape {
            text,
            folded,
            ocr_folded,
            skeleton,
            rarity: word.rarity,
            has_variants: word.has_variants,
            sounds: word.sounds,
        }
    }

    /// The token of a word, built on first use.
    pub fn token(&self, id: WordId, tables: &Tables) -> &Token {
        self.shared_token(id, tables)
    }

    pub fn shared_token(&self, id: WordId, tables: &Tables) -> &Arc<Token> {
        self.word(id).0.token.get_or_init(|| Arc::new(self.new_token(id, tables)))
    }

    fn new_token(&self, id: WordId, tables: &Tables) -> Token {
        let (word, letters) = self.word(id);
        let Known { from, text, folded, ocr_folded, skeletons, script, class, rarity, letters_rarity, .. } = *word;
        let token = Token::known(self.shape(id).text.into(), script, class, letters_rarity, rarity, tables);
        if script == Script::Latin {
            return token;
        }
        let from =
            [text, folded, ocr_folded].into_iter().fold(from as usize, |from, length| from + usize::from(length));
        let skeletons = &letters[from..from + usize::from(skeletons)];
        token.with_skeletons(skeletons.split_terminator(' ').map(Box::from).collect())
    }

    /// The likeness of a query word and a dictionary word.
    pub fn likeness(&self, id: WordId, query_word: &Word, tables: &Tables) -> Option<Likeness> {
        let (known, shape) = (self.word(id).0, self.shape(id));
        let token = &query_word.asked.token;
        let latin = known.script == Script::Latin && token.script == Script::Latin;
        // Avoid building a token when the stored forms are enough.
        if latin && known.class.compared() && token.class.compared() && !equal(&token.text, shape.text) {
            return query_word.likeness_in_latin(shape, tables);
        }
        query_word.likeness(self.token(id, tables), tables)
    }

    /// Whether a word is a Latin name with this folded form.
    fn folds_to(&self, id: WordId, folded: &[u8]) -> bool {
        let word = self.word(id).0;
        word.script == Script::Latin && word.class.compared() && equal_bytes(self.shape(id).folded.as_bytes(), folded)
    }
}
