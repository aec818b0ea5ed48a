//! Exact amounts of money.

use std::fmt;
use std::iter::Sum;

use serde::{Deserialize, Serialize};

use crate::base::error::Invalid;

const DIGITS_MAX: usize = 14;

/// Hundredths of a currency's unit.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Cents(pub u64);

impl Cents {
    /// Parses `10000`, `10,000.5` or `$10,000.50`. It refuses `10.000` and `10,50`, which mean other amounts elsewhere.
    pub fn read(field: &str, text: &str) -> Result<Self, Invalid> {
        let text = text.trim();
        super::require(!text.is_empty(), field, "is missing")?;
        let text = text.strip_prefix('$').unwrap_or(text);
        let (whole, fraction) = text.split_once('.').unwrap_or((text, "0"));
        let is_grouped = whole.split_once(',').is_none_or(|(first, rest)| {
            (1..=3).contains(&first.len()) && !first.starts_with('0') && rest.split(',').all(|group| group.len() == 3)
        });
        let whole = whole.replace(',', "");
        let digits = |text: &str, max| (1..=max).contains(&text.len()) && text.bytes().all(|it| it.is_ascii_digit());
        match format!("{whole}{fraction:0<2}").parse() {
            Ok(cents) if is_grouped && digits(&whole, DIGITS_MAX) && digits(fraction, 2) => Ok(Self(cents)),
            _ => Err(Invalid::new(
                field,
                format!("expected an amount such as 10000.50, of at most {DIGITS_MAX} digits and two decimals"),
            )),
        }
    }
}

impl Sum for Cents {
    fn sum<I: Iterator<Item = Self>>(amounts: I) -> Self {
        Self(amounts.fold(0, |sum, amount| sum.saturating_add(amount.0)))
    }
}

impl fmt::Display for Cents {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{:02}", self.0 / 100, self.0 % 100)
    }
}
