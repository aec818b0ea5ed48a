//! A record check behind an agency's own decision on a benefit, a visa or an employee (F59).

use serde::{Deserialize, Serialize};

crate::coded! {
    /// What is being decided.
    pub enum CheckPurpose {
        1 "benefit" => Benefit,
        2 "visa" => Visa,
        3 "background" => Background,
    }
}

crate::coded! {
    /// The agency's decision.
    pub enum CheckOutcome {
        1 "favourable" => Favourable,
        2 "unfavourable" => Unfavourable,
        3 "withdrawn" => Withdrawn,
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Check {
    pub purpose: CheckPurpose,
    pub reference: String,
    pub result: Option<(CheckOutcome, String)>,
}
