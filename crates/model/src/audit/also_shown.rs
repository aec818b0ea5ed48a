//! What an answer showed in addition to its results. An auditor who searches for the readers of a passport must also
//! find the lane that was only shown its status.

use minicbor::bytes::ByteArray;
use minicbor::{Decode, Decoder, Encode, Encoder, decode, encode};
use serde::{Deserialize, Serialize};

use crate::base::ids::{RecordId, RequestId};

/// Records and queries that an answer mentioned, without a version or score.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
#[cbor(array)]
pub struct AlsoShown {
    /// For example a checked document, a traveller's crossings, or a quoted lookout.
    #[n(0)]
    pub records: Vec<RecordId>,
    /// Rows of the history of primary queries, by the ids of their events.
    #[n(1)]
    pub queries: Vec<RequestId>,
}

impl AlsoShown {
    /// Removes duplicate records. Returns `None` if both lists are empty, so that the event stores nothing.
    pub fn of(mut records: Vec<RecordId>, queries: Vec<RequestId>) -> Option<Self> {
        records.sort_unstable();
        records.dedup();
        Some(Self { records, queries }).filter(|shown| *shown != Self::default())
    }
}

/// What an inspection found about one traveller or the vehicle: enough to reconstruct its answer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
#[cbor(array)]
pub struct Inspected {
    /// How many of the event's results belong to this traveller.
    #[n(0)]
    pub hits: usize,
    /// The status of the traveller's document, encoded as in the answer.
    #[n(1)]
    #[cbor(with = "minicbor::bytes")]
    pub standing: Option<Vec<u8>>,
    #[n(2)]
    pub crossings: Vec<RecordId>,
}

macro_rules! as_bytes {
    ($($id:ident),+) => { $(
        impl<C> Encode<C> for $id {
            fn encode<W: encode::Write>(&self, to: &mut Encoder<W>, _: &mut C) -> Result<(), encode::Error<W::Error>> {
                to.bytes(&self.0)?.ok()
            }
        }

        impl<C> Decode<'_, C> for $id {
            fn decode(from: &mut Decoder<'_>, _: &mut C) -> Result<Self, decode::Error> {
                Ok(Self(from.decode::<ByteArray<16>>()?.into()))
            }
        }
    )+ };
}

as_bytes!(RecordId, RequestId);
