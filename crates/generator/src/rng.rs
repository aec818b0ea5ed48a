//! A small generator of pseudo-random numbers (SplitMix64): a counter, mixed. Not for secrets.

/// A stream of numbers that depends on its seed alone.
#[derive(Debug, Clone)]
pub struct Rng(u64);

impl Rng {
    /// The stream of one item; `domain` keeps subjects and travellers of the same number apart.
    pub fn new(seed: u64, domain: u64, index: u64) -> Self {
        let mut rng = Self(seed);
        for part in [domain, index] {
            rng.0 = rng.next_u64() ^ part;
        }
        rng
    }

    /// The stream that starts at this state.
    #[doc(hidden)]
    pub fn from_state(state: u64) -> Self {
        Self(state)
    }

    /// The next number.
    #[doc(hidden)]
    pub fn next_u64(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// A number below `bound`. The modulo bias is negligible with 64 bits.
    pub fn below(&mut self, bound: usize) -> usize {
        (self.next_u64() % bound.max(1) as u64) as usize
    }

    /// A number in an inclusive range.
    pub(crate) fn between(&mut self, from: usize, to: usize) -> usize {
        from + self.below(to - from + 1)
    }

    /// True with a probability of `percent` in 100.
    pub(crate) fn percent(&mut self, percent: usize) -> bool {
        self.below(100) < percent
    }

    /// A random element; None if the slice is empty.
    pub(crate) fn pick<'a, T>(&mut self, of: &'a [T]) -> Option<&'a T> {
        of.get(self.below(of.len()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stream_is_the_published_one() {
        // Reference values of SplitMix64 for the seed 1234567.
        let mut rng = Rng(1_234_567);
        assert_eq!([rng.next_u64(), rng.next_u64()], [6_457_827_717_110_365_317, 3_203_168_211_198_807_973]);
    }

    #[test]
    fn streams_differ_by_domain_and_index() {
        let first = |domain, index| Rng::new(7, domain, index).next_u64();
        assert_ne!(first(1, 2), first(2, 1));
        assert_ne!(first(1, 1), first(1, 2));
    }
}
