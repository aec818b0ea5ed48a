//! The Latin spellings of a word in another script, by a beam search that builds only the texts that it may keep.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::ops::Range;

use super::{Channel, LETTERS_MAX, REPLACED};
use crate::normalise::text::equal_bytes;

/// The beam width, and the number of Latin letter sequences (runs) tried for each run of the word's own letters.
const SPELLINGS_MAX: usize = 14;
const RUNS_MAX: usize = 12;
/// Replaces both limits above for scripts whose letters are syllables or words: these have few letters with many
/// readings.
const READINGS_MAX: usize = 30;
const SPELLINGS_WITHIN: u32 = 1_100;
/// The cost of adding unwritten vowels around an `h`, as in `Shehata` and `Bahadori`. Without them, the `h` would merge
/// with the preceding consonant.
const SPOKEN: u32 = 100;

/// A function that appends a spelling's form to a buffer. The form is what the caller compares, such as a folded
/// spelling. Spellings with the same form count as one.
type Form<'a> = &'a dyn Fn(&[u8], &mut Vec<u8>);

/// The spelling of a prefix. Its text and form are ranges of [`Search::texts`] and [`Search::forms`].
#[derive(Default)]
struct Spelling {
    cost: u32,
    text: Range<usize>,
    form: Range<usize>,
    /// A hash of the form. Most forms in a beam begin alike, so their letters are slow to compare.
    hash: u64,
}

/// A kept spelling and a run that continues it.
#[derive(Clone, Copy)]
struct Step {
    cost: u32,
    after: u32,
    run: &'static str,
    /// Whether the run stands between two vowels.
    is_spoken: bool,
}

/// The state of one search.
struct Search<'a> {
    form: Form<'a>,
    /// The beam width.
    most: usize,
    /// The beams of all positions so far, in order.
    beams: Vec<Spelling>,
    texts: Vec<u8>,
    forms: Vec<u8>,
    /// The costs and indices of the steps that are still to be tried.
    queue: BinaryHeap<Reverse<u64>>,
}

impl Channel {
    /// The likeliest Latin spellings of a word, mapped by `form`, distinct and likeliest first. They serve only for
    /// comparison: unwritten letters (Arabic vowels) are not guessed, except around an `h`.
    pub fn spellings(&self, text: &str, form: impl Fn(&str) -> String) -> Vec<String> {
        let forms = self.forms(text, &|latin, to| to.extend(form(&String::from_utf8_lossy(latin)).bytes()));
        forms.into_vec().into_iter().map(String::from).collect()
    }

    /// Like [`Self::spellings`], but allocates no string for each spelling that is tried.
    pub(crate) fn forms(&self, text: &str, form: Form<'_>) -> Box<[Box<str>]> {
        let ends: Vec<usize> = text.char_indices().map(|(at, _)| at).chain([text.len()]).take(LETTERS_MAX).collect();
        let (most, tried) = if self.target_max == 1 { (READINGS_MAX, READINGS_MAX) } else { (SPELLINGS_MAX, RUNS_MAX) };
        let (spellings, queue) = (most * ends.len(), BinaryHeap::new());
        let [texts, forms] = [(); 2].map(|()| Vec::with_capacity(spellings * ends.len()));
        let mut search = Search { form, most, beams: Vec::with_capacity(spellings), texts, forms, queue };
        search.beams.push(Spelling::default());
        // Indexed by the position reached. Only the next few positions have steps, so the slots are reused in rotation.
        let mut steps: Vec<Vec<Step>> = (0..self.target_max).map(|_| Vec::with_capacity(most * tried)).collect();
        let (mut least, mut beam) = ([u32::MAX; LETTERS_MAX], 0);
        for at in 0..ends.len() - 1 {
            let Search { beams, texts, .. } = &mut search;
            beams[beam..].sort_unstable_by_key(|spelling| (spelling.cost, &texts[spelling.text.clone()]));
            beams.truncate(beam + most);
            for to in at + 1..=(at + self.target_max).min(ends.len() - 1) {
                let runs = self.latin_runs.get(&text[ends[at]..ends[to]]).map_or(&[][..], Vec::as_slice);
                let runs = if runs.is_empty() && to == at + 1 { &[("", REPLACED as u16)] } else { runs };
                let (steps, least) = (&mut steps[to % self.target_max], &mut least[to]);
                for (spelling, after) in beams[beam..].iter().zip(beam as u32..) {
                    for &(run, more) in runs.iter().take(tried) {
                        let cost = spelling.cost + u32::from(more);
                        *least = cost.min(*least);
                        if cost - *least > SPELLINGS_WITHIN {
                            break;
                        }
                        steps.push(Step { cost, after, run, is_spoken: false });
                        if self.abjad && run.starts_with('h') {
                            steps.push(Step { cost: cost + SPOKEN, after, run, is_spoken: true });
                        }
                    }
                }
            }
            beam = beams.len();
            let next = &mut steps[(at + 1) % self.target_max];
            search.add_cheapest(next);
            next.clear();
        }
        let Search { beams, forms, .. } = &mut search;
        beams[beam..].sort_unstable_by_key(|spelling| (spelling.cost, &forms[spelling.form.clone()]));
        let likeliest = beams[beam..].iter().take(most);
        likeliest.map(|spelling| Box::from(String::from_utf8_lossy(&forms[spelling.form.clone()]))).collect()
    }
}

impl Search<'_> {
    /// Keeps the cheapest spelling of each of the `most` cheapest forms, and of those that tie with the last.
    fn add_cheapest(&mut self, steps: &[Step]) {
        let Self { form, most, beams, texts, forms, queue } = self;
        queue.clear();
        queue.extend(steps.iter().zip(0u64..).map(|(step, at)| Reverse(u64::from(step.cost) << 32 | at)));
        // The rest of the word costs the same after any prefix, so a prefix too far behind the cheapest never catches
        // up.
        let mut limit = queue.peek().map_or(0, |Reverse(first)| (first >> 32) as u32 + SPELLINGS_WITHIN);
        let beam = beams.len();
        while let Some(Reverse(next)) = queue.pop() {
            let Step { cost, after, run, is_spoken } = steps[next as u32 as usize];
            if cost > limit {
                break;
            }
            let (text_from, form_from, vowel) = (texts.len(), forms.len(), is_spoken.then_some(b'a'));
            texts.extend_from_within(beams[after as usize].text.clone());
            texts.extend(vowel);
            texts.extend_from_slice(run.as_bytes());
            texts.extend(vowel);
            form(&texts[text_from..], forms);
            let new = &forms[form_from..];
            let hash = new.iter().fold(0u64, |hash, letter| hash.rotate_left(7) ^ u64::from(*letter));
            if beams[beam..].iter().any(|other| other.hash == hash && equal_bytes(&forms[other.form.clone()], new)) {
                texts.truncate(text_from);
                forms.truncate(form_from);
                continue;
            }
            beams.push(Spelling { cost, text: text_from..texts.len(), form: form_from..forms.len(), hash });
            if beams.len() - beam == *most {
                limit = cost;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::normalise::script::Script;
    use crate::normalise::skeleton;
    use crate::tables::frozen::Tables;

    /// Reference implementation: the same search, building every text.
    fn reference_spellings(channel: &Channel, text: &str, form: fn(&str) -> String) -> Vec<String> {
        let letters: Vec<char> = text.chars().take(LETTERS_MAX - 1).collect();
        let (most, tried) =
            if channel.target_max == 1 { (READINGS_MAX, READINGS_MAX) } else { (SPELLINGS_MAX, RUNS_MAX) };
        let mut reached = vec![Vec::<(u32, String)>::new(); letters.len() + 1];
        let mut beam = vec![(0u32, String::new())];
        for at in 0..letters.len() {
            beam.sort();
            beam.truncate(most);
            for to in at + 1..=(at + channel.target_max).min(letters.len()) {
                let written: String = letters[at..to].iter().collect();
                let mut runs = channel.latin_runs.get(written.as_str()).cloned().unwrap_or_default();
                runs.extend((runs.is_empty() && to == at + 1).then_some(("", REPLACED as u16)));
                for (cost, before) in &beam {
                    for (run, more) in runs.iter().take(tried) {
                        let cost = cost + u32::from(*more);
                        reached[to].push((cost, format!("{before}{run}")));
                        if channel.abjad && run.starts_with('h') {
                            reached[to].push((cost + SPOKEN, format!("{before}a{run}a")));
                        }
                    }
                }
            }
            reached[at + 1].sort_by_key(|(cost, _)| *cost);
            let (mut limit, mut forms) = (reached[at + 1][0].0 + SPELLINGS_WITHIN, Vec::new());
            beam.clear();
            for (cost, text) in &reached[at + 1] {
                if *cost <= limit && !forms.contains(&form(text)) {
                    forms.push(form(text));
                    beam.push((*cost, text.clone()));
                    limit = if beam.len() == most { *cost } else { limit };
                }
            }
        }
        let mut last: Vec<(u32, String)> = beam.into_iter().map(|(cost, text)| (cost, form(&text))).collect();
        last.sort();
        last.into_iter().take(most).map(|(_, form)| form).collect()
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(100))]

        #[test]
        fn the_search_finds_what_building_every_text_finds(word in "[а-я]{1,10}|[ب-غه]{1,7}|[α-ω]{1,8}|[王李明华国]{1,3}") {
            let script = Script::of(word.chars().next().expect("a letter"));
            let channel = Tables::shared().channel(script).expect("a channel");
            let forms: [fn(&str) -> String; 2] = [str::to_string, |latin| skeleton::of_folded(&skeleton::fold(latin))];
            for form in forms {
                prop_assert_eq!(channel.spellings(&word, form), reference_spellings(channel, &word, form));
            }
        }
    }
}
