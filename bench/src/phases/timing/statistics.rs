//! Tests whether the two sides of a row take different times.
//!
//! The unit is the pair of names, since repeating a query says nothing new about other names. A coin chose the stored
//! name of each pair. So if records do not affect the time, swapping the sides of any pairs gives an equally likely
//! result, however much the names differ. Each p-value is the share of such swaps that look at least as different.

use generator::Rng;
use serde::Serialize;

const RESAMPLES: usize = 2_000;
const PERMUTATIONS: u32 = 20_000;
/// A test stops early after this many permutations that are as extreme as the measurement (Besag and Clifford).
const EXTREME_MAX: u32 = 50;
/// The greatest chance that a run reports a difference although there is none.
const FALSE_ALARMS: f64 = 0.05;
const TESTS: usize = 5;
/// An answer this much later than the row's first quartile is an overrun. It is less than the shortest tick.
const OVERRUN_US: f64 = 4_000.0;
/// The resolution of tokio's timer, below which a sleep can keep the duration of the work before it.
const TIMER_US: f64 = 1_000.0;

/// The times of two consecutive queries, in microseconds.
#[derive(Debug, Clone, Copy)]
pub struct Times {
    pub hidden: f64,
    pub absent: f64,
}

/// The sizes of a row's times and of their difference.
#[derive(Debug, Clone, Serialize)]
pub struct Summary {
    pub questions: usize,
    pub pairs_of_names: usize,
    pub median_hidden_ms: f64,
    pub median_absent_ms: f64,
    /// The median over all pairs of the mean hidden time minus the mean absent time, and its 95% bootstrap interval.
    pub difference_us: f64,
    pub difference_us_between: (f64, f64),
    /// Wilcoxon's signed-rank statistic of those differences in standard deviations, not corrected for other tests.
    pub signed_rank_z: f64,
    /// The same difference and interval, of each pair's medians.
    pub median_difference_us: f64,
    pub median_difference_us_between: (f64, f64),
    pub overruns_hidden_percent: f64,
    pub overruns_absent_percent: f64,
}

impl Summary {
    /// Summarises the samples of each pair. No pair may be empty.
    pub fn of(pairs: &[Vec<Times>], rng: &mut Rng) -> Self {
        let (means, medians) = (each(pairs, mean_difference), each(pairs, median_difference));
        let (all, late) = (pairs.concat(), overrun_limit(pairs));
        let overruns = |side: fn(&Times) -> f64| {
            all.iter().filter(|it| side(it) > late).count() as f64 * 100.0 / all.len().max(1) as f64
        };
        Self {
            questions: 2 * all.len(),
            pairs_of_names: pairs.len(),
            median_hidden_ms: median(all.iter().map(|it| it.hidden).collect()) / 1e3,
            median_absent_ms: median(all.iter().map(|it| it.absent).collect()) / 1e3,
            difference_us_between: interval(&means, rng),
            signed_rank_z: signed_rank_z(&means),
            difference_us: median(means),
            median_difference_us_between: interval(&medians, rng),
            median_difference_us: median(medians),
            overruns_hidden_percent: overruns(|it| it.hidden),
            overruns_absent_percent: overruns(|it| it.absent),
        }
    }
}

/// The p-value of each test, before correction.
#[derive(Debug, Serialize)]
pub struct PValues {
    /// Wilcoxon's signed-rank test of each pair's means, and of its medians.
    pub means: f64,
    pub medians: f64,
    /// The Kolmogorov-Smirnov test of the times, and of the times modulo 1 ms.
    pub distribution: f64,
    pub modulo_1_ms: f64,
    pub overruns: f64,
}

impl PValues {
    /// Tests the samples of each pair. No pair may be empty.
    pub fn of(pairs: &[Vec<Times>], rng: &mut Rng) -> Self {
        let late = overrun_limit(pairs);
        let is_late = |time: f64| f64::from(u8::from(time > late));
        let overruns = each(pairs, |times| times.iter().map(|it| is_late(it.hidden) - is_late(it.absent)).sum());
        Self {
            means: test_sum(&signed_ranks(&each(pairs, mean_difference)), rng),
            medians: test_sum(&signed_ranks(&each(pairs, median_difference)), rng),
            distribution: test_distribution(pairs, |time| time, rng),
            modulo_1_ms: test_distribution(pairs, |time| time % TIMER_US, rng),
            overruns: test_sum(&overruns, rng),
        }
    }

    pub fn all(&self) -> [f64; TESTS] {
        [self.means, self.medians, self.distribution, self.modulo_1_ms, self.overruns]
    }

    pub fn any_below(&self, threshold: f64) -> bool {
        self.all().iter().any(|p| *p < threshold)
    }
}

/// The p-value below which a test is significant in a run of this many rows (Bonferroni's correction).
pub fn threshold(rows: usize) -> f64 {
    FALSE_ALARMS / (TESTS * rows.max(1)) as f64
}

/// Whether this many pairs can give a significant result at all.
pub fn are_enough(pairs: usize, threshold: f64) -> bool {
    (1.0 - pairs as f64).exp2() < threshold
}

pub fn median(values: Vec<f64>) -> f64 {
    quantile(values, 0.5)
}

fn quantile(mut values: Vec<f64>, share: f64) -> f64 {
    values.sort_by(f64::total_cmp);
    values.get((values.len() as f64 * share) as usize).copied().unwrap_or(0.0)
}

fn each(pairs: &[Vec<Times>], of: impl Fn(&[Times]) -> f64) -> Vec<f64> {
    pairs.iter().map(|times| of(times.as_slice())).collect()
}

fn mean_difference(times: &[Times]) -> f64 {
    times.iter().map(|it| it.hidden - it.absent).sum::<f64>() / times.len() as f64
}

fn median_difference(times: &[Times]) -> f64 {
    median(times.iter().map(|it| it.hidden).collect()) - median(times.iter().map(|it| it.absent).collect())
}

/// The quartile is of both sides together, so it stays on the first tick even if one side always overruns.
fn overrun_limit(pairs: &[Vec<Times>]) -> f64 {
    quantile(pairs.iter().flatten().flat_map(|it| [it.hidden, it.absent]).collect(), 0.25) + OVERRUN_US
}

/// The 95% bootstrap interval of the median.
fn interval(values: &[f64], rng: &mut Rng) -> (f64, f64) {
    let medians: Vec<f64> =
        (0..RESAMPLES).map(|_| median(values.iter().map(|_| values[rng.below(values.len())]).collect())).collect();
    (quantile(medians.clone(), 0.025), quantile(medians, 0.975))
}

/// The rank of each difference by size, with its sign. Zeros are left out.
fn signed_ranks(differences: &[f64]) -> Vec<f64> {
    let mut ranked: Vec<f64> = differences.iter().copied().filter(|difference| *difference != 0.0).collect();
    ranked.sort_by(|one, other| one.abs().total_cmp(&other.abs()));
    ranked.iter().zip(1_u32..).map(|(difference, rank)| f64::from(rank).copysign(*difference)).collect()
}

/// Wilcoxon's signed-rank statistic, by its normal approximation.
fn signed_rank_z(differences: &[f64]) -> f64 {
    let ranks = signed_ranks(differences);
    let deviation = ranks.iter().map(|rank| rank * rank).sum::<f64>().sqrt();
    if deviation == 0.0 { 0.0 } else { ranks.iter().sum::<f64>() / deviation }
}

/// The p-value of a statistic, which takes a sign for each pair: -1 swaps its sides.
fn permute(pairs: usize, rng: &mut Rng, statistic: impl Fn(&[f64]) -> f64) -> f64 {
    let mut signs = vec![1.0; pairs];
    // The measurement counts as the first permutation.
    let (measured, mut extreme, mut tried) = (statistic(&signs), 1_u32, 1_u32);
    while tried < PERMUTATIONS && extreme < EXTREME_MAX {
        signs.fill_with(|| if rng.below(2) == 0 { 1.0 } else { -1.0 });
        extreme += u32::from(statistic(&signs) >= measured);
        tried += 1;
    }
    f64::from(extreme) / f64::from(tried)
}

/// Tests whether the sum of one value for each pair differs from zero.
fn test_sum(values: &[f64], rng: &mut Rng) -> f64 {
    permute(values.len(), rng, |signs| values.iter().zip(signs).map(|(value, sign)| value * sign).sum::<f64>().abs())
}

/// One time's step in the difference between the two sides' cumulative counts.
struct Step {
    at: f64,
    pair: usize,
    height: f64,
}

/// Tests the greatest distance between the two sides' distributions of a function of the time.
fn test_distribution(pairs: &[Vec<Times>], of: fn(f64) -> f64, rng: &mut Rng) -> f64 {
    let mut steps = Vec::new();
    for (pair, times) in pairs.iter().enumerate() {
        steps.extend(times.iter().map(|it| Step { at: of(it.hidden), pair, height: 1.0 }));
        steps.extend(times.iter().map(|it| Step { at: of(it.absent), pair, height: -1.0 }));
    }
    steps.sort_by(|one, other| one.at.total_cmp(&other.at));
    let ties: Vec<&[Step]> = steps.chunk_by(|one, other| one.at == other.at).collect();
    permute(pairs.len(), rng, |signs| {
        let (mut distance, mut greatest) = (0.0_f64, 0.0_f64);
        for equal in &ties {
            distance += equal.iter().map(|step| step.height * signs[step.pair]).sum::<f64>();
            greatest = greatest.max(distance.abs());
        }
        greatest
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rng(stream: u64) -> Rng {
        Rng::new(1, 0x7469_6d65, stream)
    }

    /// Each pair of names has its own random difference, with noise around it.
    fn drawn(set: u64, pairs: usize, slower: f64) -> Vec<Vec<Times>> {
        let mut rng = rng(set);
        let mut one = || -> Vec<Times> {
            let offset = rng.below(200) as f64 - 99.5 + slower;
            (0..20)
                .map(|_| Times { hidden: rng.below(1_000) as f64 + offset, absent: rng.below(1_000) as f64 })
                .collect()
        };
        (0..pairs).map(|_| one()).collect()
    }

    /// 30 pairs of ten samples, each a function of its turn plus up to 50 µs of noise.
    fn shaped(of: impl Fn(usize) -> Times) -> Vec<Vec<Times>> {
        let mut rng = rng(0);
        let mut noisy = |Times { hidden, absent }: Times| Times {
            hidden: hidden + rng.below(50) as f64,
            absent: absent + rng.below(50) as f64,
        };
        (0..30).map(|_| (0..10).map(|turn| noisy(of(turn))).collect()).collect()
    }

    #[test]
    fn only_a_real_difference_is_significant() {
        // One test in twenty is a false positive.
        let beyond = |set: &u64| signed_rank_z(&each(&drawn(*set, 200, 0.0), mean_difference)).abs() > 1.96;
        let distinguished = (0..60).filter(beyond).count();
        assert!(distinguished <= 8, "{distinguished} of 60");
        let slower = Summary::of(&drawn(0, 200, 100.0), &mut rng(100));
        assert!(slower.signed_rank_z > 1.96 && slower.difference_us_between.0 > 0.0, "{slower:?}");
        assert!((50.0..150.0).contains(&slower.difference_us), "{slower:?}");
    }

    #[test]
    fn names_that_differ_by_chance_raise_few_alarms() {
        let alarms = |set: &u64| PValues::of(&drawn(*set, 20, 0.0), &mut rng(100)).any_below(threshold(1));
        let count = (0..40).filter(alarms).count();
        assert!(count <= 7, "{count} of 40");
        let equal = vec![vec![Times { hidden: 5.0, absent: 5.0 }]; 20];
        assert_eq!(PValues::of(&equal, &mut rng(100)).all(), [1.0; TESTS]);
    }

    #[test]
    fn a_timer_that_keeps_the_fraction_of_a_millisecond_is_detected_although_the_means_are_equal() {
        // After work that ends this many tenths into a millisecond, as many answers in ten come 1 ms earlier.
        let woken =
            |tenths: usize, turn: usize| 25_000.0 + 100.0 * tenths as f64 - if turn < tenths { 1_000.0 } else { 0.0 };
        let pairs = shaped(|turn| Times { hidden: woken(4, turn), absent: woken(1, turn) });
        let (p, limit) = (PValues::of(&pairs, &mut rng(100)), threshold(12));
        assert!(p.medians < limit && p.distribution < limit && p.modulo_1_ms < limit, "{p:?}");
        assert!(p.means > limit && p.overruns > limit, "{p:?}");
        let summary = Summary::of(&pairs, &mut rng(100));
        assert!(summary.difference_us.abs() < 20.0 && summary.median_difference_us_between.0 > 250.0, "{summary:?}");
    }

    #[test]
    fn rare_overruns_are_counted_and_detected() {
        let pairs = shaped(|turn| Times { hidden: if turn == 0 { 25_000.0 } else { 4_000.0 }, absent: 4_000.0 });
        let summary = Summary::of(&pairs, &mut rng(100));
        assert_eq!((summary.overruns_hidden_percent, summary.overruns_absent_percent), (10.0, 0.0));
        assert!(PValues::of(&pairs, &mut rng(100)).overruns < threshold(12));
        let always = shaped(|_| Times { hidden: 25_000.0, absent: 4_000.0 });
        assert_eq!(Summary::of(&always, &mut rng(100)).overruns_hidden_percent, 100.0);
    }

    #[test]
    fn more_rows_need_more_evidence() {
        let p = PValues { means: 0.5, medians: 0.5, distribution: 0.005, modulo_1_ms: 0.5, overruns: 1.0 };
        assert!(p.any_below(threshold(1)) && !p.any_below(threshold(3)));
        assert!(are_enough(8, threshold(1)) && !are_enough(8, threshold(12)));
        // Of the 16 ways to give signs to four values, two are as extreme as all positive.
        assert!((0.07..0.2).contains(&test_sum(&[1.0, 2.0, 3.0, 4.0], &mut rng(100))));
    }
}
