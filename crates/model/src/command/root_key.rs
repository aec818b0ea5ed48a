//! Root key rotation. Nodes report the keys that they have, an administrator puts a newer one in force, and each group
//! reports when it has no data under earlier keys. From the moment of replacement, ciphertext under a replaced key is
//! refused. Re-encryption therefore misses no row, and a key that is out of use stays so.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::base::error::{Refusal, RefusalCode};
use crate::base::ids::{GroupId, NodeId};
use crate::command::decide::Context;
use crate::command::{Command, Outcome};
use crate::keys::root_register::{RootMark, RootRegister};
use crate::storage::handles::{CLUSTER, ROOT_REGISTER, SCALE};
use crate::storage::view::{Effects, Read, View};

/// A node's report of the root keys that it was started with.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HoldRootKeys {
    pub node: NodeId,
    pub keys: Vec<RootMark>,
}

/// Puts a root key in force that every member has.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplaceRootKey {
    pub by: RootMark,
    /// The members of the cluster, as the proposer sees them.
    pub members: BTreeSet<NodeId>,
}

/// Reports that a full scan of a group found no data under root keys before this one.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClearRootKeys {
    pub group: GroupId,
    pub in_force: u32,
}

pub fn hold(view: &dyn View, command: &HoldRootKeys) -> Read<Effects> {
    let mut register = ROOT_REGISTER.read(view, &())?;
    register.held.insert(command.node, command.keys.clone());
    Ok(put(register))
}

pub fn replace(view: &dyn View, context: Context, command: &ReplaceRootKey) -> Read<Effects> {
    let (mut register, by) = (ROOT_REGISTER.read(view, &())?, command.by);
    if by.id == register.in_force {
        // A retry finds the key already in force.
        return Ok(Effects { writes: Vec::new(), outcome: Outcome::Done(()) });
    }
    if by.id < register.in_force {
        let text = format!("root key {} has taken the place of {}, for good", register.in_force, by.id);
        return Ok(Effects::refused(RefusalCode::WrongState, text));
    }
    if SCALE.read(view, &())?.open().is_some() {
        // A slot move could carry data under an earlier key into a group that has already reported itself clear.
        return Ok(Effects::refused(
            RefusalCode::WrongState,
            "slots are being moved; wait for it (`portcullis slots status`)",
        ));
    }
    let without: Vec<String> = register.without(&by, &command.members).iter().map(ToString::to_string).collect();
    if !without.is_empty() {
        let text = format!(
            "not every node has this root key {}: start {} with the new key file, and give the command again",
            by.id,
            without.join(", ")
        );
        return Ok(Effects::refused(RefusalCode::WrongState, text));
    }
    (register.in_force, register.replaced) = (by.id, Some((by.check, context.time)));
    register.clear = view.state().removed_groups().map_err(crate::storage::view::unreadable)?;
    Ok(put(register))
}

pub fn clear(view: &dyn View, command: &ClearRootKeys) -> Read<Effects> {
    let (mut register, cluster) = (ROOT_REGISTER.read(view, &())?, CLUSTER.read(view, &())?);
    let is_news = command.in_force == register.in_force && register.awaits(command.group);
    let Some(cluster) = cluster.filter(|_| is_news) else {
        return Ok(Effects { writes: Vec::new(), outcome: Outcome::Done(()) });
    };
    register.clear.insert(command.group);
    if register.left(&cluster).is_empty() {
        register.oldest = register.in_force;
        register.clear.clear();
    }
    Ok(put(register))
}

fn put(register: RootRegister) -> Effects {
    Effects { writes: vec![ROOT_REGISTER.put(register)], outcome: Outcome::Done(()) }
}

/// Refuses ciphertext under a replaced root key, from a node that had not learned of the replacement. The refusal is
/// not remembered, so the same request can be re-encrypted and retried.
pub fn outdated(view: &dyn View, command: &Command) -> Read<Option<Refusal>> {
    let sealed = command.spec().under_root_key;
    if sealed.is_empty() {
        return Ok(None);
    }
    let register = ROOT_REGISTER.read(view, &())?;
    if !sealed.iter().any(|sealed| register.is_replaced(sealed.key)) {
        return Ok(None);
    }
    let text = format!("root key {} is in force since this was sealed; it must be sealed again", register.in_force);
    Ok(Some(Refusal::new(RefusalCode::KeyReplaced, text)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::ids::Token;
    use crate::command::make_key::MakeKey;
    use crate::command::people::user::SealedPersonal;
    use crate::command::people::user::UserChange;
    use crate::command::testing::*;
    use crate::crypto::sealed::Sealed;
    use crate::keys::data_key::{Bucket, DATA_KEY_FIRST, KeySet, Month};
    use crate::keys::seal::WRAPPED_KEY_BYTES;

    fn mark(id: u32) -> RootMark {
        RootMark { id, check: Token([id as u8; 16]) }
    }

    fn report_keys(world: &mut World, node: u64, keys: &[u32]) {
        let keys = keys.iter().map(|id| mark(*id)).collect();
        world.apply(&system(Command::HoldRootKeys(HoldRootKeys { node: NodeId(node), keys })));
    }

    fn replaced(world: &mut World, by: RootMark) -> Outcome {
        let members = BTreeSet::from([NodeId(1), NodeId(2), NodeId(3)]);
        world.apply(&system(Command::ReplaceRootKey(ReplaceRootKey { by, members })))
    }

    fn cleared(world: &mut World, group: GroupId, in_force: u32) -> u32 {
        world.apply(&system(Command::ClearRootKeys(ClearRootKeys { group, in_force })));
        world.root_register().expect("reads").oldest
    }

    #[test]
    fn a_root_key_comes_into_force_once_every_member_was_started_with_it() {
        let mut world = World::directory();
        for (node, keys) in [(1, &[1, 2][..]), (2, &[1][..]), (4, &[1][..])] {
            report_keys(&mut world, node, keys);
        }
        let Outcome::Refused(refusal) = replaced(&mut world, mark(2)) else { panic!("two members lack it") };
        assert!(refusal.text.contains("2, 3"), "{refusal}");
        report_keys(&mut world, 2, &[1, 2]);
        report_keys(&mut world, 3, &[1, 2]);
        let other = RootMark { check: Token([9; 16]), ..mark(2) };
        assert_eq!(code(&replaced(&mut world, other)), Some(RefusalCode::WrongState), "another key of the same number");
        assert_eq!(world.root_register().expect("reads").in_force, 1);
        for _ in 0..2 {
            assert_eq!(replaced(&mut world, mark(2)), Outcome::Done(()));
            let register = world.root_register().expect("reads");
            assert_eq!((register.in_force, register.oldest), (2, 1));
            assert_eq!(register.replaced.map(|(check, _)| check), Some(mark(2).check));
        }
        assert_eq!(code(&replaced(&mut world, mark(1))), Some(RefusalCode::WrongState), "an earlier key cannot return");
    }

    #[test]
    fn an_earlier_root_key_is_needed_until_every_group_is_clear_of_it() {
        let mut world = World::directory();
        (1..=3).for_each(|node| report_keys(&mut world, node, &[1, 2, 3]));
        assert_eq!(cleared(&mut world, GroupId::Directory, 1), 1, "there is no earlier root key");
        replaced(&mut world, mark(2));
        assert_eq!(cleared(&mut world, GroupId::Directory, 2), 1);
        // Earlier scans no longer count once the key is replaced again.
        replaced(&mut world, mark(3));
        for (group, in_force, oldest) in [
            (GroupId::Records(0), 3, 1),
            (GroupId::Records(1), 3, 1),
            (GroupId::Directory, 2, 1),
            (GroupId::Directory, 3, 3),
        ] {
            assert_eq!(cleared(&mut world, group, in_force), oldest, "{group} by {in_force}");
        }
    }

    #[test]
    fn ciphertext_under_a_replaced_root_key_is_refused_and_can_be_retried() {
        let mut world = World::with_people();
        let under = |key: u32| Sealed { key, ciphertext: vec![0; WRAPPED_KEY_BYTES], ..sealed("") };
        let personal = |key| UserChange::Personal(SealedPersonal { content: Token([7; 16]), sealed: under(key) });
        let make = |id, key| {
            let bucket = Bucket { set: KeySet::Tecs, expires: Month(1) };
            let replaces = (id > DATA_KEY_FIRST).then_some(DATA_KEY_FIRST);
            system(Command::MakeKey(MakeKey { id, bucket, replaces, wrapped: under(key) }))
        };
        assert_eq!(code(&world.change("opr", "officer", personal(1))), None);
        assert_eq!(code(&world.apply(&make(DATA_KEY_FIRST, 1))), None);
        (1..=3).for_each(|node| report_keys(&mut world, node, &[1, 2]));
        replaced(&mut world, mark(2));
        let posts = world.posts();
        assert_eq!(code(&world.change("opr", "officer", personal(1))), Some(RefusalCode::KeyReplaced));
        assert_eq!(code(&world.apply(&make(DATA_KEY_FIRST + 1, 1))), Some(RefusalCode::KeyReplaced));
        assert_eq!((world.posts(), world.data_keys().expect("reads").len()), (posts, 1), "nothing is done");
        assert_eq!(code(&world.change("opr", "officer", personal(2))), None);
        assert_eq!(world.account("officer").personal.key, 2);
        world.apply(&make(DATA_KEY_FIRST + 1, 2));
        assert_eq!(world.data_keys().expect("reads").len(), 2);
    }
}
