//! A report of currency or monetary instruments that cross the border (FinCEN Form 105).

use serde::{Deserialize, Serialize};

use super::{Cents, require};
use crate::base::error::Invalid;
use crate::base::text::bounded;
use crate::records::crossing::Direction;

/// More than this at one time must be reported (31 U.S.C. 5316).
pub const THRESHOLD: Cents = Cents(10_000 * 100);
const INSTRUMENTS_MAX: usize = 100;

crate::coded! {
    /// The form that money takes.
    pub enum InstrumentKind {
        1 "currency" => Currency,
        2 "coin" => Coin,
        3 "travellers-cheque" => TravellersCheque,
        4 "money-order" => MoneyOrder,
        5 "cheque" => Cheque,
        6 "security" => Security,
        7 "other" => Other,
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Instrument {
    /// Who carries it, counted from 1.
    pub person: u32,
    pub kind: InstrumentKind,
    pub currency: String,
    pub amount: Cents,
    pub usd: Cents,
    pub undeclared: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cmir {
    pub direction: Direction,
    pub origin: String,
    pub destination: String,
    pub shipment: String,
    pub on_behalf_of: String,
    pub instruments: Vec<Instrument>,
}

/// What a party carries in one direction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PartyTotal {
    pub usd: Cents,
    pub report_required: bool,
    /// Zero unless a report is required.
    pub undeclared: Cents,
}

impl Cmir {
    /// The sum over everyone in this report and in the party's others.
    pub fn party_total(&self, others: &[Self]) -> PartyTotal {
        let reports = others.iter().filter(|other| other.direction == self.direction).chain([self]);
        let instruments = reports.flat_map(|report| &report.instruments);
        let usd: Cents = instruments.clone().map(|it| it.usd).sum();
        let report_required = usd > THRESHOLD;
        let undeclared = instruments.filter(|it| report_required && it.undeclared).map(|it| it.usd).sum();
        PartyTotal { usd, report_required, undeclared }
    }

    pub(super) fn validate(&self, people: usize) -> Result<(), Invalid> {
        require(!self.instruments.is_empty(), "instruments", "is empty: give at least one amount")?;
        bounded("instruments", self.instruments.len(), INSTRUMENTS_MAX)?;
        for (at, it) in self.instruments.iter().enumerate() {
            let field = |name| format!("instruments[{at}].{name}");
            let is_code = it.currency.len() == 3 && it.currency.bytes().all(|letter| letter.is_ascii_uppercase());
            require(is_code, &field("currency"), "expected three letters, such as USD or EUR")?;
            require((1..=people).contains(&(it.person as usize)), &field("person"), &format!("must be 1 to {people}"))?;
            require(it.amount.0 > 0, &field("amount"), "must be more than 0")?;
            require(it.usd.0 > 0, &field("usd"), "must be more than 0")?;
            require(it.currency != "USD" || it.usd == it.amount, &field("usd"), "differs from the amount in USD")?;
        }
        Ok(())
    }
}
