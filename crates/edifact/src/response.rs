//! The contents of a CUSRES message: boarding results for a carrier.

use serde::Serialize;

use crate::{Envelope, Leg};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Response {
    pub envelope: Envelope,
    /// The message reference of UNH.
    pub reference: String,
    pub kind: ResponseKind,
    /// RFF+TN of the message that is answered.
    pub transaction: String,
    pub revision: Option<u32>,
    pub legs: Vec<Leg>,
    /// Why the message as a whole was not accepted (ERP+1, ERC+1).
    pub error: Option<String>,
    pub results: Vec<TravellerResult>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum ResponseKind {
    /// BGM+962: the answer to a PAXLST.
    #[default]
    Answer,
    /// BGM+132: a change to an earlier answer.
    Unsolicited,
    /// BGM+312: the carrier's receipt for such a change.
    Acknowledgement,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct TravellerResult {
    /// RFF+AVF.
    pub locator: String,
    /// RFF+ABO.
    pub reference: String,
    pub boarding: Boarding,
    /// FTX+AAP; left out if empty.
    pub text: String,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Boarding {
    Board,
    DoNotBoard,
    Advisory,
    /// The traveller was not checked. A missing or unknown code is read as this.
    #[default]
    InsufficientData,
}

impl Boarding {
    pub const ALL: [Self; 4] = [Self::Board, Self::DoNotBoard, Self::Advisory, Self::InsufficientData];

    /// The code in ERC.
    pub fn code(self) -> &'static str {
        match self {
            Self::Board => "0Z",
            Self::DoNotBoard => "1Z",
            Self::Advisory => "2Z",
            Self::InsufficientData => "4Z",
        }
    }
}
