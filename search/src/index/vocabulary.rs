//! A dictionary that several indexes share and extend. Queries read snapshots, so they never wait for a writer.

use std::sync::{Arc, Mutex, PoisonError, RwLock};

use rustc_hash::FxHashMap;

use crate::compare::sums::Sum;
use crate::index::dictionary::{Dictionary, WordId};
use crate::index::sum_filter::SumFilter;
use crate::tables::frozen::Tables;

#[derive(Default)]
pub struct Vocabulary {
    current: RwLock<Arc<Dictionary>>,
    /// The sums (order-independent hashes of names) in the dictionary's filter, kept to rebuild the filter when it
    /// grows. This lock is taken before `writing`.
    sums: Mutex<Vec<Sum>>,
    /// The id of each word in the dictionary. During an import the dictionary has many key tables, so this is faster.
    /// This lock is taken before `writing`, and held while words are added.
    known: Mutex<FxHashMap<Box<str>, WordId>>,
    writing: Mutex<()>,
    merging: Mutex<()>,
}

impl Vocabulary {
    /// A dictionary with the words and sums of every segment built so far.
    pub fn snapshot(&self) -> Arc<Dictionary> {
        self.current.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// The id of each word; unknown words are added.
    pub fn ids<'a>(&self, texts: impl Iterator<Item = &'a str>, tables: &Tables) -> Vec<WordId> {
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        let first_new = self.snapshot().count();
        let (mut new, mut new_ids) = (Vec::<&str>::new(), FxHashMap::<&str, WordId>::default());
        let mut ids = Vec::new();
        for text in texts {
            ids.push(match known.get(text) {
                Some(id) => *id,
                None => *new_ids.entry(text).or_insert_with(|| {
                    new.push(text);
                    first_new + new.len() as WordId - 1
                }),
            });
        }
        if !new.is_empty() {
            self.change(|dictionary| Arc::make_mut(dictionary).add(&new, tables));
            // Only now, so that a panic leaves no id without its word.
            known.extend(new.into_iter().map(Box::<str>::from).zip(first_new..));
        }
        ids
    }

    /// Adds the sums of names. A segment with these names must be published only afterwards.
    pub fn add_sums(&self, new: &[Sum]) {
        let mut all = self.sums.lock().unwrap_or_else(PoisonError::into_inner);
        all.extend_from_slice(new);
        let filter = self.snapshot().sums.clone();
        if all.len() <= filter.room() {
            filter.add(new);
            return;
        }
        all.sort_unstable();
        all.dedup();
        let filter = Arc::new(SumFilter::of(&all));
        self.change(|dictionary| Arc::make_mut(dictionary).sums = filter);
    }

    /// Merges the key tables that are due, concurrently with readers and writers. Returns whether there were any.
    pub fn merge_due(&self, ratio: u64) -> bool {
        let _merging = self.merging.lock().unwrap_or_else(PoisonError::into_inner);
        let merge = self.snapshot().merge_due(ratio);
        merge.map(|merge| self.change(|dictionary| Arc::make_mut(dictionary).finish(merge))).is_some()
    }

    fn change<T>(&self, change: impl FnOnce(&mut Arc<Dictionary>) -> T) -> T {
        let _writing = self.writing.lock().unwrap_or_else(PoisonError::into_inner);
        let mut dictionary = self.snapshot();
        let result = change(&mut dictionary);
        // The old dictionary is freed after the lock is released.
        std::mem::swap(&mut dictionary, &mut self.current.write().unwrap_or_else(PoisonError::into_inner));
        result
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::compare::pair::QueryWord;
    use crate::compare::sums::mixed;
    use crate::index::keys;
    use crate::normalise::tokens::{TOKEN_CHARS_MAX, Token, normalise};

    /// The dictionary stores a word's byte length in a `u8`. The longest words are compounds, which grow with every
    /// joined word, and words of four-byte letters.
    #[test]
    fn the_longest_word_is_kept_whole() {
        let (tables, words) = (Tables::shared(), Vocabulary::default());
        for name in ["нур ".to_string() + &"дин ".repeat(31), "𐐀".repeat(256), "nur ".to_string() + &"din ".repeat(31)]
        {
            for token in normalise(&name, tables) {
                assert!(token.text.chars().count() <= TOKEN_CHARS_MAX);
                let id = words.ids([&*token.text].into_iter(), tables)[0];
                assert_eq!(words.snapshot().token(id, tables), &token);
                assert_eq!(words.snapshot().number(&token.text), Some(id));
            }
        }
    }

    #[test]
    fn words_are_found_in_every_page_and_a_snapshot_stays_as_it_is() {
        let (tables, words) = (Tables::shared(), Vocabulary::default());
        let letter = |digit: u8| char::from(digit - b'0' + b'a');
        let texts: Vec<String> =
            (0..5_100).map(|n| format!("{n:04}").bytes().map(letter).collect::<String>() + "stein").collect();
        words.ids(texts[..5_000].iter().map(String::as_str), tables);
        let before = words.snapshot();
        assert!(words.ids(texts.iter().map(String::as_str), tables).into_iter().eq(0..5_100));
        assert_eq!(before.number(&texts[5_000]), None);
        for (text, id) in texts.iter().zip(0..) {
            let misspelt = QueryWord::new(Token::of(&format!("{text}x"), tables), false, tables);
            assert!(words.snapshot().found(&keys::of_query(&misspelt, tables)).contains(&id), "{text}");
        }
    }

    #[test]
    fn the_filter_keeps_every_sum_as_it_grows_and_passes_few_others() {
        let words = Vocabulary::default();
        let sum = |n: u32| Sum { areas: mixed(n % 2_500 + 1), letters: mixed(!n) };
        let may_have = |filter: &SumFilter, sum: &Sum| filter.within(sum.areas).is_some_and(|has| has(sum.letters));
        let sums: Vec<Sum> = (0..5_000).map(sum).collect();
        for (round, some) in sums.chunks(100).enumerate() {
            // Records that are indexed again add the same sums.
            words.add_sums(some);
            words.add_sums(&sums[..100]);
            let filter = words.snapshot().sums.clone();
            assert!(sums[..100 * (round + 1)].iter().all(|sum| may_have(&filter, sum)), "{round}");
        }
        let filter = words.snapshot().sums.clone();
        assert!((5_000..10_000).map(sum).filter(|sum| may_have(&filter, sum)).count() < 150);
        assert!((2_501..7_501).filter(|n| filter.within(mixed(*n)).is_some()).count() < 500);
        assert!(filter.room() < 3 * sums.len());
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(30))]

        #[test]
        fn merged_or_not_the_same_words_are_found(texts in proptest::collection::btree_set("[a-d]{1,8}", 1..60), query_text in "[a-d]{1,8}") {
            let (tables, apart, merged) = (Tables::shared(), Vocabulary::default(), Vocabulary::default());
            for (text, id) in texts.iter().zip(0..) {
                for words in [&apart, &merged] {
                    prop_assert_eq!(words.ids([&**text; 2].into_iter(), tables), [id; 2]);
                }
                merged.merge_due(crate::index::merging::RATIO);
            }
            let (keys, merged) = (keys::of_query(&QueryWord::new(Token::of(&query_text, tables), false, tables), tables), merged.snapshot());
            prop_assert_eq!(apart.snapshot().found(&keys), merged.found(&keys));
            for (text, id) in texts.iter().zip(0..) {
                prop_assert_eq!(merged.number(text), Some(id));
                prop_assert_eq!(merged.token(id, tables), &Token::of(text, tables));
            }
        }
    }
}
