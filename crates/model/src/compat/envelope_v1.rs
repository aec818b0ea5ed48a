//! Earlier layouts of a log entry. Version 1 had no epochs in decisions, and version 2 had no signature. They are read
//! but never written.

use serde::Deserialize;

use crate::base::caller::Epochs;
use crate::base::caller::{Caller, Decision};
use crate::base::ids::RequestId;
use crate::base::time::UnixMillis;
use crate::command::Command;
use crate::command::envelope::Envelope;

#[derive(Deserialize)]
struct DecisionV1 {
    made_at: UnixMillis,
    directory_index: u64,
    profile_version: u64,
    agreement_version: u64,
    policy_version: u64,
}

#[derive(Deserialize)]
pub(crate) struct EnvelopeV1 {
    request: RequestId,
    caller: Option<Caller>,
    decision: Option<DecisionV1>,
    time: UnixMillis,
    command: Command,
}

#[derive(Deserialize)]
pub(crate) struct EnvelopeV2 {
    request: RequestId,
    caller: Option<Caller>,
    decision: Option<Decision>,
    time: UnixMillis,
    command: Command,
}

impl From<EnvelopeV2> for Envelope {
    fn from(stored: EnvelopeV2) -> Self {
        let EnvelopeV2 { request, caller, decision, time, command } = stored;
        Self { request, caller, decision, time, command, signature: None }
    }
}

impl From<EnvelopeV1> for Envelope {
    fn from(stored: EnvelopeV1) -> Self {
        // No `..`, so that a new field must be handled here.
        let EnvelopeV1 { request, caller, decision, time, command } = stored;
        let decision = decision.map(|decision| {
            let DecisionV1 { made_at, directory_index, profile_version, agreement_version, policy_version } = decision;
            let epochs = Epochs::default();
            Decision { made_at, directory_index, profile_version, agreement_version, policy_version, epochs }
        });
        Self { request, caller, decision, time, command, signature: None }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::codec::{self, Stored};
    use crate::base::ids::{RecordId, from_hex};
    use crate::command::testing::{caller, remove_command};

    /// An entry as written by version 1.
    const STORED: &str = concat!(
        "0500010ab9f62701a3185c50000000000000000000000101076f66666963657203434250043234303404746573740101fd01",
        "505c18a301000007fb2c010405fd00505c18a301000003010303030303030303030303030303030301020105050505050505",
        "050505050505050505040101010432343034076f666669636572034342500474657374000000010001010000000000000000",
        "00000000077061796c6f6164",
    );

    /// The offset in its payload at which later layouts have a decision's epochs.
    const EPOCHS_AT: usize = 56;

    #[test]
    fn a_version_1_envelope_decodes_with_epoch_0() {
        let bytes = from_hex(STORED).expect("hexadecimal");
        assert_eq!(bytes[2], 1);
        let envelope: Envelope = codec::decode(&bytes).expect("reads");
        let time = UnixMillis(1_800_000_000_000);
        let mut random = [0; 16];
        random[15] = 1;
        let decision = Decision {
            made_at: UnixMillis(1_800_000_000_001),
            directory_index: 7,
            profile_version: 300,
            agreement_version: 4,
            policy_version: 5,
            epochs: Epochs { user: 0, agency: 0 },
        };
        let request = RequestId::new(time, random);
        let mut command = remove_command(RecordId([3; 16]), Some(2));
        if let Command::RemoveRecord(remove) = &mut command {
            // Its header was of version 1 as well.
            remove.event.header.version = 1;
        }
        let signature = None;
        let expected = Envelope { request, caller: Some(caller()), decision: Some(decision), time, command, signature };
        assert_eq!(envelope, expected);
        let mut later = expected;
        later.decision.as_mut().expect("there").epochs = Epochs { user: 8, agency: 9 };
        let bytes = codec::encode(&later).expect("encodes");
        assert_eq!((bytes[2], codec::decode::<Envelope>(&bytes)), (3, Ok(later)));
    }

    /// The same entry as written by version 2, with epochs 8 and 9.
    #[test]
    fn a_version_2_envelope_decodes_without_a_signature() {
        let first = from_hex(STORED).expect("hexadecimal");
        // The only change was the epochs, which follow the policy version.
        let (head, rest) = first[7..].split_at(EPOCHS_AT);
        let payload = [head, &[8, 9], rest].concat();
        let envelope: Envelope = Envelope::of_version(2, &payload).expect("is known").expect("reads");
        let decision = envelope.decision.expect("there");
        assert_eq!((decision.policy_version, decision.epochs), (5, Epochs { user: 8, agency: 9 }));
        assert_eq!((envelope.signature, envelope.time), (None, UnixMillis(1_800_000_000_000)));
        assert_eq!(Envelope::of_version(4, &payload), None);
    }
}
