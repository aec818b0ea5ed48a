//! The Latin spellings of a word in another script, by a beam search that builds only the texts that it may keep.

use super::{Channel, LETTERS_MAX, REPLACED};

/// The beam width, and the Latin runs tried for each run of the word.
const SPELLINGS_MAX: usize = 14;
const RUNS_MAX: usize = 12;
/// Both limits for scripts whose letters are syllables or words: these have few letters with many readings.
const READINGS_MAX: usize = 30;
const SPELLINGS_WITHIN: u32 = 1_100;
/// The cost of an `h` between unwritten vowels, which would otherwise merge with the preceding consonant: `Shehata`,
/// `Bahadori`.
const SPOKEN: u32 = 100;

/// The spelling of a prefix. Ordered by cost, then text.
#[derive(Default, PartialEq, Eq, PartialOrd, Ord)]
struct Spelling {
    cost: u32,
    text: String,
    form: String,
}

/// A kept spelling and a run that continues it.
#[derive(Clone, Copy)]
struct Step {
    cost: u32,
    after: usize,
    run: &'static str,
    vowel: &'static str,
}

impl Channel {
    /// The likeliest Latin spellings of a word, mapped by `form`, distinct and likeliest first. They serve only for
    /// comparison: unwritten letters (Arabic vowels) are not guessed, except around an `h`.
    pub fn spellings(&self, text: &str, form: impl Fn(&str) -> String) -> Vec<String> {
        let ends: Vec<usize> = text.char_indices().map(|(at, _)| at).chain([text.len()]).take(LETTERS_MAX).collect();
        let (most, tried) = if self.target_max == 1 { (READINGS_MAX, READINGS_MAX) } else { (SPELLINGS_MAX, RUNS_MAX) };
        // Indexed by the position reached.
        let (mut steps, mut least) = (vec![Vec::new(); ends.len()], vec![u32::MAX; ends.len()]);
        let (mut kept, mut beam) = (Vec::new(), vec![Spelling::default()]);
        for at in 0..ends.len() - 1 {
            beam.sort_unstable();
            beam.truncate(most);
            for to in at + 1..=(at + self.target_max).min(ends.len() - 1) {
                let runs = self.stand_for.get(&text[ends[at]..ends[to]]).map_or(&[][..], Vec::as_slice);
                let runs = if runs.is_empty() && to == at + 1 { &[("", REPLACED as u16)] } else { runs };
                for (spelling, after) in beam.iter().zip(kept.len()..) {
                    for &(run, more) in runs.iter().take(tried) {
                        let cost = spelling.cost + u32::from(more);
                        least[to] = least[to].min(cost);
                        if cost - least[to] > SPELLINGS_WITHIN {
                            break;
                        }
                        steps[to].push(Step { cost, after, run, vowel: "" });
                        if self.abjad && run.starts_with('h') {
                            steps[to].push(Step { cost: cost + SPOKEN, after, run, vowel: "a" });
                        }
                    }
                }
            }
            kept.append(&mut beam);
            beam = cheapest(&mut steps[at + 1], &kept, most, &form);
        }
        beam.sort_unstable_by(|a, b| (a.cost, &a.form).cmp(&(b.cost, &b.form)));
        beam.into_iter().take(most).map(|spelling| spelling.form).collect()
    }
}

/// The cheapest spelling of each of the `most` cheapest forms, and of those that tie with the last.
fn cheapest(steps: &mut [Step], kept: &[Spelling], most: usize, form: &dyn Fn(&str) -> String) -> Vec<Spelling> {
    steps.sort_by_key(|step| step.cost);
    // The rest costs the same after any prefix, so a prefix too far behind the cheapest never catches up.
    let mut limit = steps.first().map_or(0, |step| step.cost + SPELLINGS_WITHIN);
    let (mut beam, mut text) = (Vec::<Spelling>::with_capacity(most), String::new());
    for &Step { cost, after, run, vowel } in &*steps {
        if cost > limit {
            break;
        }
        text.clear();
        text.extend([&kept[after].text, vowel, run, vowel]);
        let form = form(&text);
        if beam.iter().all(|other| other.form != form) {
            beam.push(Spelling { cost, text: text.clone(), form });
            if beam.len() == most {
                limit = cost;
            }
        }
    }
    beam
}
