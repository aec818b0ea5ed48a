//! A stolen disk (T29): an attacker with all stored data but without the root key cannot find a Social Security number
//! by trying all 10^9. The test tries 10^6, or all with `PORTCULLIS_LONG`.

use std::collections::HashSet;
use std::ops::Range;

use crate::cluster::people::{Person, call};
use crate::cluster::{Cluster, create, keyring};
use model::base::ids::GroupId;
use model::identity::number::{NumberForm, NumberKey, NumberKind};
use model::keys::seal::Keyring;
use proto::v1;
use sha2::{Digest, Sha256};

/// The number that is on record.
const NUMBER: u32 = 417_829_306;
const TRIED: Range<u32> = 417_000_000..418_000_000;
const TRIED_LONG: Range<u32> = 0..1_000_000_000;

/// Every part of a row key that may be a token.
fn tokens_on_disk(cluster: &Cluster) -> HashSet<[u8; 16]> {
    let mut found = HashSet::new();
    for group in cluster.node(1).groups().records() {
        let mut visit = |key: &[u8], _: &[u8]| {
            found.extend(key.windows(16).map(|window| <[u8; 16]>::try_from(window).unwrap()));
            true
        };
        group.read(|state| state.0.scan(&[], &[0xff; 64], &mut visit)).unwrap();
    }
    found
}

/// The key by which a number is found.
fn key(number: u32) -> NumberKey {
    NumberKey { kind: NumberKind::Document, form: NumberForm::Exact, text: format!("{number:09}") }
}

#[test]
fn t29_no_guessed_social_security_number_matches_a_token_on_a_stolen_disk() {
    let cluster = Cluster::start();
    cluster.run(1, async |channel| {
        let mut message = create("Olga Quillfeather");
        let number = NUMBER.to_string();
        let document = v1::Document { kind: "social-security".into(), number, ..Default::default() };
        message.lookout.as_mut().unwrap().documents.push(document);
        call!(&Person::new(&channel, "officer"), lookouts_client::LookoutsClient.create(message)).unwrap();
        // A linearizable read ensures that this node's state has the record.
        let query =
            v1::ScreenRequest { document: NUMBER.to_string(), freshness: "linearizable".into(), ..Default::default() };
        let found = call!(&Person::new(&channel, "officer"), screening_client::ScreeningClient.screen(query));
        assert_eq!(found.unwrap().hits.len(), 1);
    });
    let disk = tokens_on_disk(&cluster);
    assert!(disk.contains(&keyring().token(&key(NUMBER)).0), "with the key it is found at once");

    // An attacker's guesses at the key: all zeros, and the wrapped key in the directory.
    let directory = cluster.node(1).groups().get(GroupId::Directory).unwrap();
    let wrapped = directory.read(|state| state.data_keys()).unwrap().remove(0).wrapped.ciphertext;
    let guesses: [[u8; 32]; 2] = [[0; 32], wrapped[..32].try_into().unwrap()];
    let guesses = guesses.map(|guess| Keyring::single(1, guess));
    let matches = |number: u32| {
        let key = key(number);
        let plain: [u8; 16] = Sha256::digest(key.text.as_bytes())[..16].try_into().unwrap();
        disk.contains(&plain) || guesses.iter().any(|guess| disk.contains(&guess.token(&key).0))
    };
    let tried = if std::env::var("PORTCULLIS_LONG").is_ok() { TRIED_LONG } else { TRIED };
    let thieves = std::thread::available_parallelism().map_or(1, |threads| threads.get());
    let share = |thief: usize| tried.clone().skip(thief).step_by(thieves).filter(|number| matches(*number)).collect();
    let found: Vec<u32> = std::thread::scope(|scope| {
        let share = &share;
        let thieves: Vec<_> = (0..thieves).map(|thief| scope.spawn(move || -> Vec<u32> { share(thief) })).collect();
        thieves.into_iter().flat_map(|thief| thief.join().unwrap()).collect()
    });
    assert!(tried.contains(&NUMBER) && found.is_empty(), "{found:?}");
}
