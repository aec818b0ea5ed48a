//! The Latin to Latin channel as dense tables. Runs have at most two letters, so each cell has a fixed number of
//! predecessors and needs no branch. The cost of each letter at each position of the query word is precomputed (a
//! [`Profile`]), so the compiler can vectorise a row. A property test checks that it agrees with `Channel::cost`.

use std::array::from_fn;

use super::{ADJACENT_KEY, BESIDE, Channel, DELETED, INSERTED, REPLACED, SWAPPED, TARGET_RUN};

/// The capacity for target runs; id 0 means no run.
const WIDTH: usize = 512;
/// The cells of a row: one before the first target letter, and one after each.
const PLACES: usize = 16;
/// Sums saturate here. That is more than a word of [`SOURCE_MAX`] letters costs as typos alone.
const NEVER: Cost = Cost::MAX;
const SOURCE_MAX: usize = NEVER as usize / REPLACED as usize;

/// Signed, because every CPU has a vector minimum for signed 16-bit numbers.
type Cost = i16;
type Row = [Cost; PLACES];

fn narrow(cost: u32) -> Cost {
    cost.try_into().unwrap_or(NEVER)
}

/// A source run.
#[derive(Debug, Clone)]
struct Run {
    /// Its joint cost with each target run.
    written_as: [Cost; WIDTH],
    left_out: Cost,
    alone: u32,
}

impl Run {
    fn written_as<const N: usize>(&self, runs: &[u16; PLACES]) -> [Cost; N] {
        from_fn(|at| self.written_as[usize::from(runs[at]) % WIDTH])
    }
}

#[derive(Debug)]
pub(super) struct Latin {
    /// The id of each two-letter run; row 0 holds the one-letter runs.
    numbers: [[u16; 32]; 32],
    runs: Vec<Run>,
    /// The id of the empty run.
    empty: usize,
}

/// The costs of one source letter at each target position.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Letter {
    /// When written as the one or two letters that end there.
    as_one: Row,
    as_two: Row,
    /// The cost of the target letter there as an insertion next to it.
    added: Row,
    /// [`SWAPPED`] where it equals the target letter there, or the one before.
    here: Row,
    before: Row,
}

/// The precomputed costs of a target word.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Profile {
    length: usize,
    /// The ids of the one-letter and two-letter runs that end at each position.
    runs: [[u16; PLACES]; 2],
    /// By position in the alphabet.
    letters: Box<[Letter]>,
}

impl Latin {
    /// `None` if the channel has runs that do not fit the tables.
    pub fn of(channel: &Channel) -> Option<Self> {
        let empty = channel.sources.empty().unwrap_or(0);
        let adds_two = channel.targets.iter().any(|(code, run)| code >> 12 != 0 && channel.pair(empty, *run).is_some());
        if channel.source_max > 2 || channel.targets.len() >= WIDTH || adds_two {
            return None;
        }
        let mut numbers = [[0; 32]; 32];
        for (one, other) in (1..32).flat_map(|one| (1..32).map(move |other| (one, other))) {
            channel.sources.walk(&[one as u8, other as u8], |taken, run| match taken {
                1 => numbers[0][one] = run,
                _ => numbers[one][other] = run,
            });
        }
        let run = |(number, (alone, _)): (u16, &(u16, u16))| {
            let left_out = channel.targets.get(&0).and_then(|none| channel.pair(number, *none));
            Run { written_as: [NEVER; WIDTH], left_out: left_out.map_or(NEVER, narrow), alone: (*alone).into() }
        };
        let mut runs: Vec<Run> = (0..).zip(&channel.alone).map(run).collect();
        for ((source, target), cost) in &channel.pairs {
            runs[usize::from(*source)].written_as[usize::from(*target)] = narrow((*cost).into());
        }
        Some(Self { numbers, runs, empty: empty.into() })
    }

    /// The profile of a word, from its letters and the runs that begin at each. `None` if it is longer than a row.
    pub fn profile(&self, word: &[u16], begun: &[[u16; TARGET_RUN]]) -> Option<Profile> {
        let length = Some(word.len()).filter(|length| *length < PLACES)?;
        let runs = [1, 2].map(|back| from_fn(|at| begun.get(at.wrapping_sub(back)).map_or(0, |runs| runs[back - 1])));
        let written: [[u16; PLACES]; 2] =
            [1, 2].map(|back| from_fn(|at| word.get(at.wrapping_sub(back)).copied().unwrap_or(u16::MAX)));
        let keys = written[0].map(|letter| 1u32 << (letter & 31));
        let besides: Row = self.runs[self.empty].written_as(&runs[0]);
        let letter = |letter: usize| {
            let by_keys =
                |else_| from_fn(|at| narrow(if BESIDE[letter] & keys[at] != 0 { ADJACENT_KEY } else { else_ }));
            let is = |row: &[u16; PLACES]| from_fn(|at| if row[at] == letter as u16 { narrow(SWAPPED) } else { NEVER });
            let run = self.run(0, letter);
            Letter {
                as_one: least(run.written_as(&runs[0]), by_keys(REPLACED)),
                as_two: run.written_as(&runs[1]),
                added: least(besides, by_keys(INSERTED)),
                here: is(&written[0]),
                before: is(&written[1]),
            }
        };
        Some(Profile { length, runs, letters: (0..BESIDE.len()).map(letter).collect() })
    }

    fn run(&self, before: usize, letter: usize) -> &Run {
        &self.runs[usize::from(self.numbers[before][letter])]
    }

    /// The cost of writing `source` as `target`; `None` if the source is so long that the cost could saturate.
    pub fn cost(&self, source: &[u8], target: &Profile) -> Option<u32> {
        (source.len() <= SOURCE_MAX).then(|| match target.length < PLACES / 2 {
            true => self.cost_within::<{ PLACES / 2 }>(source, target),
            false => self.cost_within::<PLACES>(source, target),
        })
    }

    /// The target must have fewer than `N` letters.
    fn cost_within<const N: usize>(&self, source: &[u8], target: &Profile) -> u32 {
        let letter = |at: usize| source.get(at).map_or(0, |letter| usize::from(letter & 31));
        let part = |row: &Row| -> [Cost; N] { from_fn(|at| row[at]) };
        let first = from_fn(|at| if at == 0 { 0 } else { NEVER });
        let (mut two_up, mut up) = ([NEVER; N], with_added(first, part(&target.letters[letter(0)].added)));
        let (mut alone, mut before) = ([u32::MAX / 2, 0], 0);
        for place in 0..source.len() {
            let this = letter(place);
            let (one, two, own) = (self.run(0, this), self.run(before, this), &target.letters[this]);
            let (last, next) = (&target.letters[before], &target.letters[letter(place + 1)]);
            let swapped = from_fn(|at| last.here[at].max(own.before[at]));
            let as_none = least(sum(up, [one.left_out.min(narrow(DELETED)); N]), sum(two_up, [two.left_out; N]));
            let as_one = least(
                sum(moved::<N, 1>(up), part(&own.as_one)),
                sum(moved::<N, 1>(two_up), two.written_as(&target.runs[0])),
            );
            let two_as_two = least(two.written_as(&target.runs[1]), swapped);
            let as_two = least(sum(moved::<N, 2>(up), part(&own.as_two)), sum(moved::<N, 2>(two_up), two_as_two));
            let row = with_added(least(as_none, least(as_one, as_two)), least(part(&own.added), part(&next.added)));
            alone = [alone[1], (alone[1] + one.alone.min(REPLACED)).min(alone[0] + two.alone)];
            (two_up, up, before) = (up, row, this);
        }
        u32::from(up[target.length].unsigned_abs()).saturating_sub(alone[1])
    }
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
        fn the_dense_tables_say_what_the_channel_says(words in proptest::collection::vec("[aeshc]{1,6}|[a-z]{1,9}|[a-z0-9]{1,40}", 8)) {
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
