//! What an answer showed beside the records that it found. Who asks the audit who looked at a passport must find the
//! lane that was told how it stands.

use minicbor::bytes::ByteArray;
use minicbor::{Decode, Decoder, Encode, Encoder, decode, encode};
use serde::{Deserialize, Serialize};

use crate::base::ids::{RecordId, RequestId};

/// What an answer told of, in no version in particular and without a score.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
#[cbor(array)]
pub struct Beside {
    /// A document that was checked, a traveller's crossings, a lookout whose words are quoted.
    #[n(0)]
    pub records: Vec<RecordId>,
    /// Rows of the history of primary queries, by the ids of their events.
    #[n(1)]
    pub queries: Vec<RequestId>,
}

impl Beside {
    /// Each once; None where there is nothing, which then takes no byte.
    pub fn of(mut records: Vec<RecordId>, queries: Vec<RequestId>) -> Option<Self> {
        records.sort_unstable();
        records.dedup();
        Some(Self { records, queries }).filter(|beside| *beside != Self::default())
    }
}

/// What an inspection found of one traveller, or of the vehicle: enough to build its answer once more.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize, Encode, Decode)]
#[cbor(array)]
pub struct Inspected {
    /// How many of the event's results are his.
    #[n(0)]
    pub hits: usize,
    /// How his document stood, as the answer encoded it.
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
