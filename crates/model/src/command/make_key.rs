//! Creates or replaces a data encryption key: when a node needs one and finds none, when the current key is too old, or
//! on an administrator's order. In a race the first key wins, and the other node uses it.

use serde::{Deserialize, Serialize};

use crate::base::known_bugs::{KnownBug, planted};
use crate::base::limits::DATA_KEYS_MAX;
use crate::command::Outcome;
use crate::command::decide::Context;
use crate::crypto::sealed::Sealed;
use crate::keys::data_key::{Bucket, DATA_KEY_FIRST, DataKey, newest};
use crate::keys::seal::WRAPPED_KEY_BYTES;
use crate::storage::handles::{DATA_KEYS, RETIRED_KEYS};
use crate::storage::view::{Effects, Read, View};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct MakeKey {
    pub id: u32,
    pub bucket: Bucket,
    /// The bucket's current key, as the proposer saw it.
    pub replaces: Option<u32>,
    pub wrapped: Sealed,
}

/// Writes nothing if the bucket's key has changed or the id is taken. The proposer then reads the keys again.
pub fn decide(view: &dyn View, context: Context, command: &MakeKey) -> Read<Effects> {
    let MakeKey { id, bucket, replaces, wrapped } = command.clone();
    let keys = DATA_KEYS.all(view)?;
    let existing = newest(&keys, bucket).map(|key| key.id);
    let is_id_used = keys.iter().any(|key| key.id >= id) || RETIRED_KEYS.read(view, &id)?.is_some();
    let wins = (existing == replaces && !is_id_used) || planted(KnownBug::SecondKeyStands);
    let well_formed = id >= DATA_KEY_FIRST && wrapped.ciphertext.len() == WRAPPED_KEY_BYTES;
    let mut writes = Vec::new();
    if wins && well_formed && keys.len() < DATA_KEYS_MAX {
        writes.push(DATA_KEYS.put(DataKey { id, bucket, made: context.time, wrapped }));
    }
    Ok(Effects { writes, outcome: Outcome::Done(()) })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::Command;
    use crate::command::testing::*;
    use crate::keys::data_key::{KeySet, Month};
    use crate::keys::seal::AES_256_GCM;

    fn make(id: u32, expires: u16, replaces: Option<u32>) -> Command {
        let wrapped = Sealed { algorithm: AES_256_GCM, key: 1, nonce: [0; 12], ciphertext: vec![0; WRAPPED_KEY_BYTES] };
        let bucket = Bucket { set: KeySet::Tecs, expires: Month(expires) };
        Command::MakeKey(MakeKey { id, bucket, replaces, wrapped })
    }

    #[test]
    fn the_first_key_of_a_bucket_wins_and_only_a_proposer_that_saw_it_replaces_it() {
        let mut world = World::directory();
        let ids = |world: &World| world.data_keys().expect("reads").iter().map(|key| key.id).collect::<Vec<_>>();
        for (id, expires, replaces, expected) in [
            (DATA_KEY_FIRST - 1, 1, None, vec![]),
            (16, 1, None, vec![16]),
            (17, 1, None, vec![16]),
            (16, 2, None, vec![16]),
            (17, 2, None, vec![16, 17]),
            (18, 1, Some(17), vec![16, 17]),
            (18, 1, Some(16), vec![16, 17, 18]),
            (19, 1, Some(16), vec![16, 17, 18]),
        ] {
            let made = world.apply(&system(make(id, expires, replaces)));
            assert_eq!(made, Outcome::Done(()));
            assert_eq!(ids(&world), expected, "{id} for {expires} after {replaces:?}");
        }
        let keys = world.data_keys().expect("reads");
        assert_eq!(newest(&keys, keys[0].bucket).map(|key| key.id), Some(18));
    }

    #[test]
    fn a_malformed_wrapped_key_is_refused() {
        let mut world = World::directory();
        let Command::MakeKey(mut short) = make(16, 1, None) else { unreachable!("it is one") };
        short.wrapped.ciphertext.pop();
        world.apply(&system(Command::MakeKey(short)));
        assert_eq!(world.data_keys().expect("reads"), []);
    }
}
