//! Backup data reads back unchanged or not at all, is stored once, and is removed with the last backup that uses it.

use std::collections::BTreeMap;

use model::base::ids::{Epoch, GroupId, NodeId, from_hex, to_hex};
use model::base::time::UnixMillis;
use model::cluster::backup::{File, Mark, Part, State};

use super::*;
use crate::backup::Directory;
use crate::backup::prune::Retention;
use crate::backup::take::Stored;

const WRITTEN: UnixMillis = UnixMillis(1_800_000_000_000);
const LATER: UnixMillis = UnixMillis(WRITTEN.0 + 1);

fn archive(dir: &tempfile::TempDir) -> Archive {
    Archive { vault: Arc::new(Directory(dir.path().into())), ring: Arc::new(Keyring::single(1, [5; 32])) }
}

/// Writes a backup of a state with these files, and a piece of log after it. Returns the bytes that its state took.
fn back_up(archive: &Archive, files: &[&str]) -> u64 {
    let (name, mut written) = (archive.next().expect("lists"), 0);
    let file = |text: &&str| {
        let (object, bytes) = archive.put(OBJECTS, text.as_bytes()).expect("writes");
        written += bytes;
        File {
            name: "000001.sst".into(),
            length: text.len() as u64,
            sha256: Digest::of(text.as_bytes()),
            objects: vec![object],
        }
    };
    let (end, time) = (Mark { term: 1, node: 2, index: 3 }, WRITTEN);
    let state = Some(State { at: Some(end), time, files: files.iter().map(file).collect() });
    let manifest = |previous, state, log| Manifest {
        behind: Vec::new(),
        format: FORMAT,
        cluster: ClusterId([7; 16]),
        epoch: Epoch::FOUNDED,
        node: NodeId(1),
        previous,
        time,
        salvaged: false,
        root_key: 1,
        groups: [(GroupId::Directory, Part { state, log, end, tree: None })].into(),
    };
    let first = archive.seal(&name, 0, &manifest(None, state, Vec::new())).expect("writes");
    let (entries, _) = archive.put(&name, b"entries").expect("writes");
    archive.seal(&name, 1, &manifest(Some(first), None, vec![entries])).expect("writes");
    written
}

fn keeping(keep: usize, before: UnixMillis) -> Retention {
    Retention { keep, before, held: [GroupId::Directory].into(), ..Retention::default() }
}

fn numbers(archive: &Archive) -> Vec<u64> {
    archive.folders().expect("lists").iter().filter_map(|name| number_of(name)).collect()
}

fn verified(archive: &Archive) -> Result<u64> {
    archive.backups()?.iter().try_fold(0, |bytes, name| match archive.find(name)? {
        (_, Some(fault)) => Err(fault),
        (found, None) => Ok(bytes + found.expect("a manifest").verify()?),
    })
}

fn files(archive: &Archive) -> Vec<(String, Vec<u8>)> {
    let within =
        |folder: String| archive.list(&folder).expect("lists").into_iter().map(move |file| format!("{folder}/{file}"));
    let read = |name: String| (name.clone(), archive.read(&name).expect("reads").expect("is there"));
    archive.list("").expect("lists").into_iter().flat_map(within).map(read).collect()
}

#[test]
fn t14_a_change_of_any_byte_of_a_backup_is_found_and_so_is_a_file_that_is_missing() {
    let dir = tempfile::tempdir().expect("a directory");
    let archive = archive(&dir);
    back_up(&archive, &["rows of a state"]);
    assert_eq!(verified(&archive).expect("is intact"), 22);
    for (name, bytes) in files(&archive) {
        let path = dir.path().join(&name);
        let flipped = (0..bytes.len()).flat_map(|at| [1, 0x20].map(|bit| (at, bit))).map(|(at, bit)| {
            let mut bytes = bytes.clone();
            bytes[at] ^= bit;
            bytes
        });
        for other in flipped.chain([bytes[..bytes.len() - 1].to_vec(), [&bytes[..], b"\n"].concat()]) {
            std::fs::write(&path, &other).expect("writes");
            assert!(matches!(verified(&archive), Err(BackupError::Damaged { .. })), "{name}: {}", to_hex(&other));
        }
        std::fs::remove_file(&path).expect("removes");
        // Without its last manifest, a backup is a valid earlier one.
        assert_eq!(verified(&archive).is_ok(), name.ends_with("00000001.manifest"), "without {name}");
        std::fs::write(&path, &bytes).expect("writes");
    }
    let other = Archive { ring: Arc::new(Keyring::single(1, [6; 32])), ..archive };
    assert!(verified(&other).is_err_and(|error| error.to_string().contains("another cluster")));
}

#[test]
fn shared_objects_are_stored_once_repaired_and_pruned_with_the_last_backup() {
    let dir = tempfile::tempdir().expect("a directory");
    let archive = archive(&dir);
    let objects = || archive.list(OBJECTS).expect("lists");
    let one = back_up(&archive, &["first"]);
    assert_eq!(back_up(&archive, &["first", "other"]), one);
    objects().iter().for_each(|object| std::fs::write(dir.path().join(OBJECTS).join(object), "rot").expect("writes"));
    assert_eq!(back_up(&archive, &["other", "first"]), 2 * one);
    verified(&archive).expect("all three are intact");
    back_up(&archive, &["other"]);
    assert_eq!(
        archive.prune(&keeping(2, WRITTEN)).expect("prunes").len(),
        4,
        "recent backups stay, however many follow"
    );
    assert_eq!((archive.prune(&keeping(2, LATER)).expect("prunes").len(), objects().len()), (2, 2));

    // A damaged backup does not count, and no object that it may name is removed.
    back_up(&archive, &["third"]);
    std::fs::write(dir.path().join("backup-00000005/00000000.manifest"), "rot").expect("writes");
    archive.prune(&keeping(1, LATER)).expect("prunes");
    assert_eq!(
        (archive.backups().expect("lists").join(" "), objects().len()),
        ("backup-00000004 backup-00000005".into(), 3)
    );
    back_up(&archive, &["other"]);
    archive.prune(&keeping(1, LATER)).expect("prunes");
    assert_eq!((verified(&archive).expect("is intact"), objects().len()), (12, 1));
}

#[test]
fn a_backup_store_belongs_to_the_first_node_that_claims_it() {
    let dir = tempfile::tempdir().expect("a directory");
    let claims = ["node 1", "node 2", "node 1"].map(|owner| archive(&dir).claim(owner).is_ok());
    assert_eq!(claims, [true, false, true]);
}

#[test]
fn the_backup_fixture_is_readable_and_matches_the_written_format() {
    let dirs = [(); 2].map(|()| tempfile::tempdir().expect("a directory"));
    let (written, from_fixture, fixture) =
        (archive(&dirs[0]), archive(&dirs[1]), include_str!("../../../../formats/backup.txt"));
    back_up(&written, &["rows of a state"]);
    let lines: String = files(&written).iter().map(|(name, bytes)| format!("{name} {}\n", to_hex(bytes))).collect();
    assert!(lines == fixture, "the current format is:\n{lines}");
    for (name, bytes) in fixture.lines().filter_map(|line| line.split_once(' ')) {
        from_fixture.vault.write(name, &from_hex(bytes).expect("hexadecimal")).expect("writes");
    }
    assert_eq!(verified(&from_fixture).expect("is intact"), 22);
}

#[test]
fn the_last_backup_of_a_moved_group_stays_until_another_node_has_passed_it() {
    let dir = tempfile::tempdir().expect("a directory");
    let (archive, moved) = (archive(&dir), GroupId::Records(1));
    back_up(&archive, &["rows"]);
    let (_, plain) = archive.manifest("backup-00000001", 0).expect("reads").expect("is there");
    let with_group = |index| {
        let (mut manifest, mut part) = (plain.clone(), plain.groups[&GroupId::Directory].clone());
        part.end.index = index;
        manifest.groups.insert(moved, part);
        manifest
    };
    let without = Manifest { behind: vec![moved], ..plain.clone() };
    for (backup, number, manifest) in
        [(2, 0, with_group(3)), (3, 0, with_group(5)), (3, 1, with_group(9)), (4, 0, without)]
    {
        archive.seal(&format!("backup-{backup:08}"), number, &manifest).expect("writes");
    }
    for (end, expected) in [(None, vec![3, 4]), (Some(8), vec![3, 4]), (Some(9), vec![4])] {
        let elsewhere = BTreeMap::from_iter(end.map(|end| (moved, end)));
        archive.prune(&Retention { elsewhere, ..keeping(1, LATER) }).expect("prunes");
        assert_eq!(numbers(&archive), expected, "{end:?}");
    }
}

#[test]
fn backups_are_counted_for_each_group_and_an_open_one_is_never_pruned() {
    let dir = tempfile::tempdir().expect("a directory");
    let (archive, gained) = (archive(&dir), GroupId::Records(1));
    back_up(&archive, &["older"]);
    back_up(&archive, &["rows"]);
    let (_, whole) = archive.manifest("backup-00000002", 0).expect("reads").expect("is there");
    let single = Manifest { groups: [(gained, whole.groups[&GroupId::Directory].clone())].into(), ..whole };
    for number in 3..=5 {
        archive.seal(&format!("backup-{number:08}"), 0, &single).expect("writes");
    }
    archive.put("backup-00000006", b"entries of a backup that was never finished").expect("writes");
    let retention = Retention { held: [GroupId::Directory, gained].into(), ..keeping(1, LATER) };
    let open = ["backup-00000001".to_string()].into();
    archive.prune(&Retention { open, ..retention.clone() }).expect("prunes");
    assert_eq!((numbers(&archive), archive.objects().expect("lists").len()), (vec![1, 2, 5], 2));

    back_up(&archive, &["rows"]);
    archive.prune(&retention).expect("prunes");
    assert_eq!(numbers(&archive), [5, 6]);
    archive.prune(&Retention { removed: [gained].into(), ..keeping(1, LATER) }).expect("prunes");
    assert_eq!((numbers(&archive), verified(&archive).expect("is intact")), (vec![6], 11));
}

#[test]
fn a_stored_file_is_reused_only_if_its_objects_are_there_under_the_root_key_in_force() {
    let dir = tempfile::tempdir().expect("a directory");
    let (archive, backups) = (archive(&dir), BTreeSet::from(["backup-00000001".to_string()]));
    back_up(&archive, &["first", "other"]);
    let reused = || {
        let stored = Stored::read(&archive, &backups).expect("reads");
        ["first", "other"].map(|text| stored.objects_of(Digest::of(text.as_bytes())).is_some())
    };
    assert_eq!(reused(), [true, true]);
    let (object, _) = archive.put(OBJECTS, b"other").expect("is there");
    archive.remove(&format!("{OBJECTS}/{object}")).expect("removes");
    assert_eq!(reused(), [true, false]);
    assert!(archive.expect_objects(&[object]).is_err());
    let (_, first) = archive.manifest("backup-00000001", 0).expect("reads").expect("is there");
    archive.seal("backup-00000001", 0, &Manifest { root_key: 0, ..first }).expect("writes");
    assert_eq!(reused(), [false, false]);
}

#[test]
fn an_incarnation_counts_only_intact_and_for_its_owner() {
    let dir = tempfile::tempdir().expect("a directory");
    let (archive, file) = (archive(&dir), dir.path().join(INCARNATION));
    let of = |owner: &str| archive.incarnation(owner).expect("reads");
    assert_eq!(of("node 1\n"), None);
    for incarnation in [b"first", b"later"] {
        archive.keep_incarnation("node 1\n", incarnation).expect("writes");
        assert_eq!((of("node 1\n"), of("node 2\n")), (Some(incarnation.to_vec()), None));
    }
    let intact = std::fs::read(&file).expect("reads");
    for at in 0..intact.len() {
        let mut flipped = intact.clone();
        flipped[at] ^= 1;
        for damaged in [&flipped[..], &intact[..at]] {
            std::fs::write(&file, damaged).expect("writes");
            assert_eq!(of("node 1\n"), None, "byte {at}");
        }
    }
}
