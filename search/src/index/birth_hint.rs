//! A record's birth dates in four bytes, kept in every posting, so that most records are ruled out without being read.

use std::ops::Range;

use model::base::date::BirthDate;
use model::identity::birth_date::is_doubtful_in_record;

use crate::compare::birth;

const FIRST_YEAR: i32 = 1850;
/// Dates at least this many years apart may be the same date with a wrong century.
const CENTURY: u8 = 99;
/// The largest difference between the last and the first year of a span that counts as short, such as the span of an
/// approximate year.
const SHORT_SPAN: u8 = 4;

/// The years that the dates span, and the month and day if exactly one of them is complete.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Hint {
    first: u8,
    last: u8,
    /// May include the flags [`VAGUE`] and [`MISSING`].
    month: u8,
    day: u8,
}

/// One of the dates is not complete.
const VAGUE: u8 = 0x10;
const MISSING: u8 = 0x20;

impl Hint {
    pub const NO_DATE: Self = Self { month: MISSING, ..Self::ANY };
    const ANY: Self = Self { first: 0, last: u8::MAX, month: VAGUE, day: 0 };

    pub fn of(dates: impl Iterator<Item = BirthDate>) -> Self {
        dates.map(Self::of_one).reduce(Self::or).unwrap_or(Self::NO_DATE)
    }

    fn of_one(date: BirthDate) -> Self {
        if is_doubtful_in_record(date) {
            return Self::ANY;
        }
        let ((from, ..), (to, ..)) = birth::span(date);
        let (month, day) = birth::day(date.from).filter(|_| date.to.is_none() && !date.circa).unwrap_or((VAGUE, 0));
        match (u8::try_from(from - FIRST_YEAR), u8::try_from(to - FIRST_YEAR)) {
            (Ok(first), Ok(last)) if first <= last => Self { first, last, month, day },
            _ => Self::ANY,
        }
    }

    fn or(self, other: Self) -> Self {
        if self.day != 0 && other.day != 0 {
            return Self::ANY;
        }
        let (first, last) = (self.first.min(other.first), self.last.max(other.last));
        Self { first, last, month: self.month | other.month, day: self.day | other.day }
    }

    /// Years between the two spans.
    #[inline]
    fn gap(self, other: Self) -> u8 {
        self.first.max(other.first).saturating_sub(self.last.min(other.last))
    }

    #[inline]
    fn has_birthday_of(self, other: Self) -> bool {
        self.day != 0 && self.day == other.day && (self.month ^ other.month) & 15 == 0
    }

    /// A hash of the month and day; 0 if there is none.
    fn birthday(self) -> u8 {
        if self.day == 0 { 0 } else { 1 + ((u16::from(self.month & 15) * 31 + u16::from(self.day)) % 255) as u8 }
    }

    /// Years from the first of both spans to the last.
    #[inline]
    fn total_span(self, other: Self) -> u8 {
        self.last.max(other.last) - self.first.min(other.first)
    }

    #[inline]
    fn may_be_ethiopian(self, other: Self) -> bool {
        self.gap(other) <= 8 && (self.may_be_ethiopian_for(other) || other.may_be_ethiopian_for(self))
    }

    /// Ethiopian years begin on 11 or 12 September and count seven or eight less. Their months have 30 days.
    fn may_be_ethiopian_for(self, gregorian: Self) -> bool {
        let later = |base: u8, other: u8| i16::from(other) - i16::from(base);
        later(self.first, gregorian.last) >= 7
            && self.day.min(gregorian.day) != 0
            && matches!(later(self.month & 15, gregorian.month & 15), 8 | 9 | -4 | -3)
            && matches!(later(self.day, gregorian.day), 6..=11 | -25..=-19)
    }

    /// The sort key of a segment's records. Adjacent records span nearly the same years.
    pub fn rank(self) -> (u8, u8) {
        let span = self.last - self.first;
        (u8::from(span > 0) + u8::from(span > SHORT_SPAN), self.first)
    }

    /// If `false`, certainly no pair of the dates supports a match.
    #[inline]
    pub fn may_gain(self, other: Self) -> bool {
        match self.gap(other) {
            _ if self.may_be_ethiopian(other) => true,
            2.. => self.has_birthday_of(other),
            1 => self.day != 0 && self.day == other.day,
            0 if (self.month | other.month) >= VAGUE => (self.month | other.month) & MISSING == 0,
            0 => self.month == other.month || self.day % 10 == other.day % 10 || self.month == other.day,
        }
    }

    /// If `true`, every pair of the dates is certainly a [`birth::CONFLICT`], and none is graded as a typo.
    #[inline]
    pub fn conflicts(self, other: Self) -> bool {
        self.gap(other) >= 2
            && !self.has_birthday_of(other)
            && !self.may_be_ethiopian(other)
            && self.total_span(other) < CENTURY
    }
}

/// A summary of consecutive hints, by which a scan skips those that conflict with a query.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Block {
    first: u8,
    last: u8,
    birthdays: [u8; Block::LEN],
}

impl Block {
    pub const LEN: usize = 16;

    /// Takes at most [`Self::LEN`] hints.
    pub fn of(hints: impl Iterator<Item = Hint>) -> Self {
        let mut block = Self { first: u8::MAX, last: 0, birthdays: [0; Self::LEN] };
        for (hint, at) in hints.zip(0..Self::LEN) {
            (block.first, block.last) = (block.first.min(hint.first), block.last.max(hint.last));
            block.birthdays[at] = hint.birthday();
        }
        block
    }

    /// The range of positions whose hints may be compatible with `query_hint`. None if all hints conflict with it.
    #[inline]
    pub fn unconflicting(&self, query_hint: Hint) -> Option<Range<usize>> {
        let all = Hint { first: self.first, last: self.last, ..Hint::ANY };
        let (gap, total_span) = (query_hint.gap(all), query_hint.total_span(all));
        if gap < 2 || total_span >= CENTURY || (query_hint.day != 0 && gap <= 8 && total_span >= 7) {
            return Some(0..Self::LEN);
        }
        let birthday_hash = query_hint.birthday();
        // Without an early exit, this is one vector comparison.
        if birthday_hash == 0 || !self.birthdays.iter().fold(false, |any, other| any | (*other == birthday_hash)) {
            return None;
        }
        let is_same_birthday = |other: &u8| *other == birthday_hash;
        Some(self.birthdays.iter().position(is_same_birthday)?..self.birthdays.iter().rposition(is_same_birthday)? + 1)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::score::grade::Dates;

    const DATE: &str = "(circa )?(18|19|19|19|20)(01|02|10|11|12)(-(01|02|10|11|12)(-(01|02|10|11|12|21))?)?(/1913)?";

    proptest! {
        #[test]
        fn a_hint_never_contradicts_the_dates(
            texts in proptest::collection::vec(prop_oneof![DATE, "19(01|10|11)-(01|02|10|11|12)(-[012][012])?"], 60),
        ) {
            let dates: Vec<BirthDate> = texts.iter().filter_map(|text| text.parse().ok()).collect();
            let queries = dates.windows(1).chain(dates.chunks(2));
            for (query, listed) in queries.flat_map(|query| (1..4).flat_map(|n| dates.windows(n)).map(move |listed| (query, listed))) {
                let (one, other) = (Hint::of(query.iter().copied()), Hint::of(listed.iter().copied()));
                let gain = query.iter().filter_map(|query| birth::best(*query, listed)).map(|it| it.1.gain).max().expect("a date");
                prop_assert!(gain <= 0 || one.may_gain(other), "{:?} {:?}", query, listed);
                let differ = gain == birth::CONFLICT.gain && Dates::best(query, listed.iter().copied()) == Dates::Different;
                prop_assert!(differ || !one.conflicts(other), "{:?} {:?}", query, listed);
            }
        }
    }

    proptest! {
        #[test]
        fn a_block_skips_only_hints_that_conflict(
            texts in proptest::collection::vec(prop_oneof![DATE, "(19|19|20)(1[0-9]|20)-(01|02|09|10)-(0[2-4]|1[0-2])"], 40),
            length in 1usize..=Block::LEN,
        ) {
            let mut hints: Vec<Hint> = texts.iter().map(|text| Hint::of(text.parse().into_iter())).collect();
            hints.sort_by_key(|hint| hint.rank());
            for (query_hint, some) in hints.iter().flat_map(|query_hint| hints.chunks(length).map(move |some| (*query_hint, some))) {
                let kept = Block::of(some.iter().copied()).unconflicting(query_hint).unwrap_or_default();
                for (at, hint) in some.iter().enumerate() {
                    prop_assert!(kept.contains(&at) || query_hint.conflicts(*hint), "{:?} {:?}", query_hint, hint);
                    prop_assert!(!(query_hint.may_gain(*hint) && query_hint.conflicts(*hint)), "{:?} {:?}", query_hint, hint);
                }
            }
        }
    }

    #[test]
    fn no_hint_rules_out_an_ethiopian_date() {
        let year =
            |year| (1..=12).flat_map(move |month| (1..=31).map(move |day| format!("{year}-{month:02}-{day:02}")));
        let dates = |years: [u16; 2]| years.into_iter().flat_map(year).filter_map(|text| text.parse().ok());
        let (gregorian, mut pairs): (Vec<BirthDate>, _) = (dates([1987, 1988]).collect(), 0);
        for (one, other) in dates([1979, 1980]).flat_map(|one| gregorian.iter().map(move |other| (one, *other))) {
            if birth::compare(one, other).note.contains("Ethiopian") {
                let [one, other] = [one, other].map(|date| Hint::of([date].into_iter()));
                assert!(one.may_gain(other) && other.may_gain(one) && !one.conflicts(other), "{one:?}");
                pairs += 1;
            }
        }
        assert!(pairs > 500, "{pairs}");
    }

    #[test]
    fn distant_dates_conflict_and_a_missing_one_does_not() {
        let [query, listed] = ["1970-03-04", "circa 1990"].map(|text| Hint::of(text.parse().into_iter()));
        assert!(query.conflicts(listed) && !query.may_gain(listed));
        assert!(!query.conflicts(Hint::NO_DATE) && !query.may_gain(Hint::NO_DATE));
    }
}
