//! Small logs for the tests of this crate and of the command line.

use model::audit::event::{EventDraft, EventHeader, EventKind, EventPayload};
use model::audit::leaf::{Numbers, StoredLeaf};
use model::audit::shard::Shard;
use model::base::codec;
use model::base::ids::{AgencyId, NodeId, PortId, Purpose, RequestId, UserId};
use model::base::time::UnixMillis;
use model::command::envelope::Caller;
use model::keys::seal::{Keyring, Scope};

use crate::chain::RawLeaf;

pub fn log(size: u64) -> Vec<RawLeaf> {
    year(Shard::default(), UnixMillis(2_000), size)
}

/// `size` leaves of a year, the first recorded at `begun`.
pub fn year(shard: Shard, begun: UnixMillis, size: u64) -> Vec<RawLeaf> {
    let caller = Caller {
        user: UserId::new("officer").expect("code"),
        agency: AgencyId::new("CBP").expect("code"),
        port: PortId::new("2404").expect("code"),
        purpose: Purpose::new("primary").expect("code"),
        node: NodeId(1),
    };
    let leaf = |at: u64| {
        let index = shard.first + at;
        let id = [index as u8; 16];
        let header = EventHeader::new(EventKind::Query, RequestId(id), &caller, UnixMillis(1_000 + index));
        let text = Some(format!("event {index}"));
        let payload = EventPayload { text, ..EventPayload::default() }.to_cbor();
        let payload = Keyring::single(1, [7; 32]).seal(Scope::Event(id), [index as u8; 12], &payload);
        let draft = EventDraft { header, payload: payload.expect("seals"), tokens: Vec::new() };
        let stored = StoredLeaf::record(
            &draft,
            index,
            begun.after(at),
            Some(Numbers { session: None, port: index + 1 }),
            shard.follows.filter(|_| at == 0),
        )
        .expect("records");
        let payload = codec::encode(&draft.payload).expect("encodes");
        RawLeaf { index, leaf: stored.bytes, payload }
    };
    (0..size).map(leaf).collect()
}
