//! The Latin to Latin channel (the model of what it costs to spell one word as another) as dense tables. Runs of
//! letters have at most two letters, so each cell of the cost matrix has a fixed number of predecessors and needs no
//! branch. The cost of each letter at each position of the query word is precomputed (a [`Profile`]), so the compiler
//! can vectorise a row. A property test checks that it agrees with `Channel::cost`.

use std::array::from_fn;

use super::{ADJACENT_KEY, ADJACENT_KEYS, Channel, DELETED, INSERTED, REPLACED, SWAPPED, TARGET_RUN};

/// The cells of a row: one before the first target letter, and one after each.
const ROW_CELLS: usize = 16;
/// The cost of an impossible step, at which sums saturate. A word of at most [`SOURCE_MAX`] letters costs less, even if
/// every letter is replaced.
const NEVER: Cost = Cost::MAX;
const SOURCE_MAX: usize = NEVER as usize / REPLACED as usize;

/// Signed, because every CPU has a vector minimum for signed 16-bit numbers.
type Cost = i16;
type Row = [Cost; ROW_CELLS];

fn narrow(cost: u32) -> Cost {
    cost.try_into().unwrap_or(NEVER)
}

/// A source run.
#[derive(Debug, Clone)]
struct Run {
    /// The cost of omitting the run from the target.
    left_out: Cost,
    /// The cost of the run by itself, whatever it is written as. The source's total is subtracted from a spelling's
    /// cost.
    alone: u32,
}

/// The source side of a pair.
#[derive(Debug, Clone, Copy)]
enum SourceSide {
    Nothing,
    /// A letter, by its position in the alphabet.
    One(u8),
    /// Two letters, by the id of their run.
    Two(u16),
}

/// The source runs that pair with one target run, with their joint costs. They are listed by kind, so that reading them
/// needs no branch.
#[derive(Debug, Clone)]
struct Pairs {
    /// With the empty run.
    added: Cost,
    /// See [`SourceSide::One`].
    ones: Vec<(u8, Cost)>,
    /// See [`SourceSide::Two`].
    twos: Vec<(u16, Cost)>,
}

#[derive(Debug)]
pub(super) struct Latin {
    /// The id of each two-letter run; row 0 holds the one-letter runs. Id 0 means no run.
    numbers: [[u16; 32]; 32],
    runs: Vec<Run>,
    /// By the id of the target run.
    pairs: Vec<Pairs>,
}

/// The costs of a source run at each target position, in two rows: when it is written as the one target letter that
/// ends there, and as the two that end there.
type Written = [Row; TARGET_RUN];

/// The costs of one source letter at each target position.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Letter {
    written: Written,
    /// The cost of inserting the target letter at each position next to this source letter.
    added: Row,
}

/// The precomputed costs of a target word.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Profile {
    length: usize,
    /// The letter that ends at each position, and the one before it.
    last_two: [Row; 2],
    /// By position in the alphabet.
    letters: Vec<Letter>,
    /// The two-letter source runs that pair with a run of the word. The first entry stands for all others.
    twos: Vec<Written>,
    /// The index in `twos` of each source run.
    two_indices: Vec<u16>,
}

impl Latin {
    /// `None` if the channel has runs that do not fit the tables.
    pub fn of(channel: &Channel) -> Option<Self> {
        let empty = channel.sources.empty().unwrap_or(0);
        let adds_two = channel.targets.iter().any(|(code, run)| code >> 12 != 0 && channel.pair(empty, *run).is_some());
        if channel.source_max > 2 || adds_two {
            return None;
        }
        let (mut numbers, mut meant) = ([[0; 32]; 32], vec![SourceSide::Nothing; channel.alone.len()]);
        for (one, other) in (1..32u8).flat_map(|one| (1..32u8).map(move |other| (one, other))) {
            channel.sources.walk(&[one, other], |run_length, run| {
                let (before, letter, side) =
                    if run_length == 1 { (0, one, SourceSide::One(one)) } else { (one, other, SourceSide::Two(run)) };
                numbers[usize::from(before)][usize::from(letter)] = run;
                meant[usize::from(run)] = side;
            });
        }
        let run = |(number, (alone, _)): (u16, &(u16, u16))| {
            let left_out = channel.targets.get(&0).and_then(|none| channel.pair(number, *none));
            Run { left_out: left_out.map_or(NEVER, narrow), alone: (*alone).into() }
        };
        let mut pairs = vec![Pairs { added: NEVER, ones: Vec::new(), twos: Vec::new() }; channel.targets.len() + 1];
        for ((source, target), cost) in &channel.pairs {
            let (of_target, cost) = (&mut pairs[usize::from(*target)], narrow((*cost).into()));
            match meant[usize::from(*source)] {
                SourceSide::Nothing => lower(&mut of_target.added, cost),
                SourceSide::One(letter) => of_target.ones.push((letter, cost)),
                SourceSide::Two(id) => of_target.twos.push((id, cost)),
            }
        }
        Some(Self { numbers, runs: (0..).zip(&channel.alone).map(run).collect(), pairs })
    }

    /// The profile of a word, from its letters and the runs that begin at each. `None` if it is longer than a row.
    pub fn profile(&self, word: &[u16], begun: &[[u16; TARGET_RUN]]) -> Option<Profile> {
        let length = Some(word.len()).filter(|length| *length < ROW_CELLS)?;
        let mut added = [narrow(INSERTED); ROW_CELLS];
        let unknown = Letter { written: [[narrow(REPLACED); ROW_CELLS], [NEVER; ROW_CELLS]], added };
        let (mut letters, mut two_indices) = (vec![unknown; ADJACENT_KEYS.len()], vec![0u16; self.runs.len()]);
        let twos_max: usize = begun.as_flattened().iter().map(|run| self.pairs[usize::from(*run)].twos.len()).sum();
        let (mut twos, mut last_index) = (vec![[[NEVER; ROW_CELLS]; TARGET_RUN]; twos_max + 1], 0u16);
        for (from, runs) in begun.iter().enumerate() {
            // No pair adds two letters.
            lower(&mut added[from + 1], self.pairs[usize::from(runs[0])].added);
            for (more, run) in runs.iter().enumerate() {
                let (pairs, at) = (&self.pairs[usize::from(*run)], from + more + 1);
                for &(letter, cost) in &pairs.ones {
                    lower(&mut letters[usize::from(letter)].written[more][at], cost);
                }
                for &(id, cost) in &pairs.twos {
                    // Gives a new run the next index, without a branch.
                    let two_index = &mut two_indices[usize::from(id)];
                    let is_new = u16::from(*two_index == 0);
                    last_index += is_new;
                    *two_index += is_new * last_index;
                    twos[usize::from(*two_index)][more][at] = cost;
                }
            }
        }
        letters.iter_mut().for_each(|letter| letter.added = added);
        for (written, at) in word.iter().zip(1..) {
            let mut keys = ADJACENT_KEYS[usize::from(written & 31)];
            while keys != 0 {
                let letter = &mut letters[keys.trailing_zeros() as usize];
                lower(&mut letter.written[0][at], narrow(ADJACENT_KEY));
                lower(&mut letter.added[at], narrow(ADJACENT_KEY));
                keys &= keys - 1;
            }
        }
        let letter = |at: usize| word.get(at).map_or(NEVER, |letter| narrow((*letter).into()));
        let last_two = [1, 2].map(|back| from_fn(|at| letter(at.wrapping_sub(back))));
        Some(Profile { length, last_two, letters, twos, two_indices })
    }

    /// The cost of writing `source` as `target`; `None` if the source is so long that the cost could saturate.
    pub fn cost(&self, source: &[u8], target: &Profile) -> Option<u32> {
        (source.len() <= SOURCE_MAX).then(|| match target.length < ROW_CELLS / 2 {
            true => self.cost_within::<{ ROW_CELLS / 2 }>(source, target),
            false => self.cost_within::<ROW_CELLS>(source, target),
        })
    }

    /// The target must have fewer than `N` letters.
    fn cost_within<const N: usize>(&self, source: &[u8], target: &Profile) -> u32 {
        let letter = |at: usize| source.get(at).map_or(0, |letter| usize::from(letter & 31));
        let part = |row: &Row| -> [Cost; N] { from_fn(|at| row[at]) };
        let first = from_fn(|at| if at == 0 { 0 } else { NEVER });
        let (mut two_up, mut up) = ([NEVER; N], with_added(first, part(&target.letters[letter(0)].added)));
        let (mut alone, mut before) = ([u32::MAX / 2, 0], 0);
        for position in 0..source.len() {
            let this = letter(position);
            let [one, two] = [0, before].map(|before| usize::from(self.numbers[before][this]));
            let [two_as_one, two_as_two] = &target.twos[usize::from(target.two_indices[two])];
            let (one, two) = (&self.runs[one], &self.runs[two]);
            let (current, next) = (&target.letters[this], &target.letters[letter(position + 1)]);
            let is = |row: &Row, letter: usize| -> [Cost; N] {
                from_fn(|at| if row[at] == letter as Cost { narrow(SWAPPED) } else { NEVER })
            };
            let (here, ahead) = (is(&target.last_two[0], before), is(&target.last_two[1], this));
            let swapped = from_fn(|at| here[at].max(ahead[at]));
            let as_none = least(sum(up, [one.left_out.min(narrow(DELETED)); N]), sum(two_up, [two.left_out; N]));
            let as_one =
                least(sum(moved::<N, 1>(up), part(&current.written[0])), sum(moved::<N, 1>(two_up), part(two_as_one)));
            let two_as_two = least(part(two_as_two), swapped);
            let as_two =
                least(sum(moved::<N, 2>(up), part(&current.written[1])), sum(moved::<N, 2>(two_up), two_as_two));
            let row = with_added(least(as_none, least(as_one, as_two)), least(part(&current.added), part(&next.added)));
            alone = [alone[1], (alone[1] + one.alone.min(REPLACED)).min(alone[0] + two.alone)];
            (two_up, up, before) = (up, row, this);
        }
        u32::from(up[target.length].unsigned_abs()).saturating_sub(alone[1])
    }
}

fn lower(cell: &mut Cost, cost: Cost) {
    *cell = cost.min(*cell);
}

#[inline(always)]
fn least<const N: usize>(one: [Cost; N], other: [Cost; N]) -> [Cost; N] {
    from_fn(|at| one[at].min(other[at]))
}

#[inline(always)]
fn sum<const N: usize>(one: [Cost; N], other: [Cost; N]) -> [Cost; N] {
    from_fn(|at| one[at].saturating_add(other[at]))
}

/// Shifts a row by `BY` cells.
#[inline(always)]
fn moved<const N: usize, const BY: usize>(row: [Cost; N]) -> [Cost; N] {
    from_fn(|at| if at < BY { NEVER } else { row[at - BY] })
}

/// Lets each cell also be reached from earlier cells by insertions: a prefix scan in steps of 1, 2, 4 and 8.
#[inline(always)]
fn with_added<const N: usize>(row: [Cost; N], added: [Cost; N]) -> [Cost; N] {
    #[inline(always)]
    fn step<const N: usize, const BY: usize>((row, added): ([Cost; N], [Cost; N])) -> ([Cost; N], [Cost; N]) {
        (least(row, sum(moved::<N, BY>(row), added)), sum(moved::<N, BY>(added), added))
    }
    step::<N, 8>(step::<N, 4>(step::<N, 2>(step::<N, 1>((row, added))))).0
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use crate::normalise::script::Script;
    use crate::tables::frozen::Tables;

    proptest! {
        #[test]
        fn the_dense_tables_agree_with_the_channel(words in proptest::collection::vec("[aeshc]{1,6}|[a-z]{1,9}|[a-z0-9]{1,40}", 8)) {
            let channel = Tables::shared().channel(Script::Latin).expect("a channel");
            prop_assert!(channel.table.is_some());
            for (a, b) in words.iter().flat_map(|a| words.iter().map(move |b| (a, b))) {
                for limit in [1_500, 100_000] {
                    let target = channel.target(b);
                    let (dense, usual) = (channel.cost_in_latin(a, &target, limit), channel.cost(&channel.source(a), &target, limit));
                    prop_assert_eq!(dense, usual, "{} {}", a, b);
                }
            }
        }
    }
}
