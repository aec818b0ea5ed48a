//! Re-encrypts bodies under a newer key, in the background. Readers see no change: there is no new version or stamp,
//! and the only event is that of the key rotation itself.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::access::people::Credential;
use crate::base::ids::UserId;
use crate::command::Outcome;
use crate::command::entries::is_fenced;
use crate::command::remember::is_on_its_way;
use crate::crypto::sealed::Sealed;
pub use crate::keys::body::Body;
use crate::records::life::PendingEdit;
use crate::storage::Slotted;
use crate::storage::handles::{
    CREDENTIALS, DATA_KEYS, DISCLOSURE_CASES, ENTRIES, IMAGES, JOB_PARTS, OVERRIDES, PENDING_EDITS, PROFILES,
    PROPOSED_USERS, RECORDS, VERSIONS,
};
use crate::storage::view::{Effects, Read, View};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reseal {
    pub bodies: Vec<Resealed>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Resealed {
    pub body: Body,
    /// The key and nonce of the ciphertext that was decrypted. If the stored one differs by now, it is left alone.
    pub from: (u32, [u8; 12]),
    pub sealed: Sealed,
}

impl Resealed {
    /// Replaces the stored ciphertext if it is still the one that was decrypted, and returns whether it was.
    fn replaces(&self, existing: &mut Sealed) -> bool {
        let is_unchanged = (existing.key, existing.nonce) == self.from;
        if is_unchanged {
            existing.clone_from(&self.sealed);
        }
        is_unchanged
    }
}

/// Handles each body independently, skipping those that have changed meanwhile.
pub fn decide(view: &dyn View, command: &Reseal) -> Read<Effects> {
    // One row has both factors of an account.
    let (mut writes, mut credentials) = (Vec::new(), BTreeMap::<UserId, Credential>::new());
    for reencrypted in &command.bodies {
        match &reencrypted.body {
            Body::Version((_, id, _)) | Body::Override((_, id, _)) | Body::Image((_, id))
                if is_on_its_way(view, *id)? => {}
            Body::Version((_, id, PendingEdit::BODY_VERSION)) => {
                if !is_fenced(view, &reencrypted.sealed)?
                    && let Some(mut edit) = PENDING_EDITS.read(view, &Slotted(*id))?
                    && reencrypted.replaces(&mut edit.proposal.sealed)
                {
                    writes.push(PENDING_EDITS.put(&Slotted(*id), &edit)?);
                }
            }
            Body::Version((dataset, id, version)) => {
                if let Some(mut record) = VERSIONS.read(view, &(*dataset, Slotted(*id), *version))?
                    && reencrypted.replaces(&mut record.sealed)
                {
                    let newest = RECORDS
                        .read(view, &(*dataset, Slotted(*id)))?
                        .is_some_and(|newest| newest.header.version == *version);
                    writes.push(RECORDS.replace_version(record, newest));
                }
            }
            Body::Override((dataset, lookout, id)) => {
                let existing = OVERRIDES.of_lookout(view, *dataset, *lookout)?;
                if let Some(mut found) = existing.into_iter().find(|found| found.header.id == *id)
                    && reencrypted.replaces(&mut found.sealed)
                {
                    writes.push(OVERRIDES.put(found));
                }
            }
            Body::Image((dataset, id)) => {
                if let Some(mut image) = IMAGES.read(view, &(*dataset, Slotted(*id)))?
                    && reencrypted.replaces(&mut image.sealed)
                {
                    writes.push(IMAGES.put(image));
                }
            }
            Body::JobPart(id) => {
                if !is_on_its_way(view, id.owner)?
                    && let Some(mut part) = JOB_PARTS.read(view, id)?
                    && reencrypted.replaces(&mut part.sealed)
                {
                    writes.push(JOB_PARTS.put(id, &part)?);
                }
            }
            Body::Entry(id) => {
                if !is_on_its_way(view, id.collection)?
                    && !is_fenced(view, &reencrypted.sealed)?
                    && let Some(mut entry) = ENTRIES.read(view, id)?
                    && reencrypted.replaces(&mut entry.sealed)
                {
                    writes.push(ENTRIES.put(id, &entry)?);
                }
            }
            Body::DataKey((id, _)) => {
                if let Some(mut key) = DATA_KEYS.read(view, id)?
                    && reencrypted.replaces(&mut key.wrapped)
                {
                    writes.push(DATA_KEYS.put(key));
                }
            }
            Body::Account(user) => {
                if let Some(mut profile) = PROFILES.read(view, user)?
                    && reencrypted.replaces(&mut profile.personal)
                {
                    writes.push(PROFILES.put(profile));
                }
                if let Some(mut proposed) = PROPOSED_USERS.read(view, user)?
                    && proposed.personal.as_mut().is_some_and(|personal| reencrypted.replaces(personal))
                {
                    writes.push(PROPOSED_USERS.put(user, &proposed)?);
                }
            }
            Body::Password(user) | Body::Codes(user) => {
                let changed = credentials.get(user).cloned();
                let existing = if changed.is_some() { changed } else { CREDENTIALS.read(view, user)? };
                if let Some(mut credential) = existing
                    && let Some(factors) = &mut credential.factors
                    && reencrypted.replaces(if matches!(reencrypted.body, Body::Codes(_)) {
                        &mut factors.codes
                    } else {
                        &mut factors.password
                    })
                {
                    credentials.insert(user.clone(), credential);
                }
            }
            Body::DisclosureCase(id) => {
                if let Some(mut case) = DISCLOSURE_CASES.read(view, id)?
                    && reencrypted.replaces(&mut case.text)
                {
                    writes.push(DISCLOSURE_CASES.put(case));
                }
            }
        }
    }
    writes.extend(credentials.into_values().map(|credential| CREDENTIALS.put(credential)));
    Ok(Effects { writes, outcome: Outcome::Done(()) })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::access::people::Profile;
    use crate::access::people::credential::Factors;
    use crate::base::ids::OverrideId;
    use crate::base::time::UnixMillis;
    use crate::command::Command;
    use crate::command::make_key::MakeKey;
    use crate::command::testing::*;
    use crate::keys::data_key::Bucket;
    use crate::keys::data_key::{DATA_KEY_FIRST, KeySet, Month};
    use crate::keys::seal::WRAPPED_KEY_BYTES;
    use crate::records::record::Dataset;
    use crate::storage::tables::CREDENTIALS;

    fn of(sealed: &Sealed) -> (u32, [u8; 12]) {
        (sealed.key, sealed.nonce)
    }

    fn reencrypted(byte: u8) -> Sealed {
        Sealed { algorithm: 1, key: 16, nonce: [byte; 12], ciphertext: vec![byte] }
    }

    fn reseal(body: Body, from: &Sealed, byte: u8) -> crate::command::envelope::Envelope {
        system(Command::Reseal(Reseal { bodies: vec![Resealed { body, from: of(from), sealed: reencrypted(byte) }] }))
    }

    #[test]
    fn each_version_is_re_encrypted_once_and_otherwise_unchanged() {
        let mut world = World::default();
        let id = world.created("one");
        let update = world.update(id, 1, "two");
        world.apply(&update);
        let at = |world: &World, version| world.version(Dataset::Tecs, id, version).expect("reads").expect("there");
        for version in [1, 2] {
            let before = at(&world, version);
            let body = Body::Version((Dataset::Tecs, id, version));
            let posts = world.posts();
            assert_eq!(world.apply(&reseal(body.clone(), &before.sealed, 7)), Outcome::Done(()));
            let after = at(&world, version);
            assert_eq!((&after.header, &after.sealed), (&before.header, &reencrypted(7)));
            assert_eq!(world.posts(), posts, "no event");
            // A re-encryption based on the earlier ciphertext has no effect.
            world.apply(&reseal(body, &before.sealed, 8));
            assert_eq!(at(&world, version).sealed, reencrypted(7));
        }
        assert_eq!(world.record(Dataset::Tecs, id).expect("reads").expect("there"), at(&world, 2));
        assert_eq!(world.history(id), [1, 2]);
        let missing = Body::Version((Dataset::Tecs, id, 3));
        assert_eq!(world.apply(&reseal(missing, &reencrypted(7), 8)), Outcome::Done(()));
    }

    #[test]
    fn an_override_is_re_encrypted_unless_it_was_replaced() {
        let mut world = World::default();
        let lookout = world.created("one");
        let record = world.record_override(lookout, 1, 1_000_000);
        world.apply(&record);
        let id = OverrideId::of_request(record.request);
        let existing = |world: &World| world.overrides(Dataset::Tecs, lookout).expect("reads")[0].clone();
        let before = existing(&world);
        let body = Body::Override((Dataset::Tecs, lookout, id));
        world.apply(&reseal(body.clone(), &reencrypted(9), 7));
        assert_eq!(existing(&world), before);
        world.apply(&reseal(body, &before.sealed, 7));
        assert_eq!((existing(&world).header, existing(&world).sealed), (before.header, reencrypted(7)));
    }

    #[test]
    fn an_account_and_its_factors_are_re_encrypted_together_and_a_newer_password_stays() {
        let mut world = World::with_people();
        let officer = UserId::new("officer").expect("code");
        let factors = Factors { password: sealed("hash"), codes: sealed("codes"), set: UnixMillis(0) };
        let credential = Credential { factors: Some(factors), ..Credential::none(officer.clone()) };
        world.set(CREDENTIALS, officer.clone(), credential);
        let before = world.account("officer");
        let of_account = |world: &mut World, byte: u8| {
            let bodies =
                [Body::Account(officer.clone()), Body::Password(officer.clone()), Body::Codes(officer.clone())];
            let bodies =
                bodies.map(|body| Resealed { body, from: of(&sealed("")), sealed: reencrypted(byte) }).to_vec();
            assert_eq!(world.apply(&system(Command::Reseal(Reseal { bodies }))), Outcome::Done(()));
            world.all(CREDENTIALS)[&officer].factors.clone().expect("factors")
        };
        let after = of_account(&mut world, 7);
        assert_eq!((after.password, after.codes, after.set), (reencrypted(7), reencrypted(7), UnixMillis(0)));
        assert_eq!(world.account("officer"), Profile { personal: reencrypted(7), ..before });

        world.edit_row(CREDENTIALS, officer.clone(), |it| {
            it.factors.as_mut().expect("factors").codes = sealed("other codes")
        });
        let after = of_account(&mut world, 8);
        assert_eq!((after.password, after.codes), (reencrypted(7), reencrypted(8)));
    }

    #[test]
    fn a_data_key_is_unchanged_under_a_new_root_key() {
        let mut world = World::directory();
        let bucket = Bucket { set: KeySet::Tecs, expires: Month(1) };
        let wrapped = Sealed { ciphertext: vec![0; WRAPPED_KEY_BYTES], ..sealed("") };
        let make = MakeKey { id: DATA_KEY_FIRST, bucket, replaces: None, wrapped: wrapped.clone() };
        world.apply(&system(Command::MakeKey(make)));
        let key = |world: &World| world.data_key(DATA_KEY_FIRST).expect("reads").expect("made");
        let before = key(&world);
        world.apply(&reseal(Body::DataKey((DATA_KEY_FIRST, bucket)), &wrapped, 7));
        assert_eq!(key(&world), crate::keys::data_key::DataKey { wrapped: reencrypted(7), ..before });
    }
}
