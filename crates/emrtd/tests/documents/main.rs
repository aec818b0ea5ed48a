//! The crate through its public interface.
#![allow(clippy::unwrap_used)]

mod chips;
mod files;
mod fuzz;
mod samples;
mod seals;
mod store;
mod tampering;

use std::path::{Path, PathBuf};

use emrtd::specimen::{Authority, Chip, Forgery, ZONE, pem};
use emrtd::*;

/// 2027-01-01.
const NOW: i64 = 1_798_761_600;
const FACE: &[u8] = b"\xff\xd8 a face \xff\xd9";
const TD1: &str = "I<UTOD231458907<<<<<<<<<<<<<<<\n7408122F3404159UTO<<<<<<<<<<<6\nERIKSSON<<ANNA<MARIA<<<<<<<<<<";
const TD2: &str = "I<UTOERIKSSON<<ANNA<MARIA<<<<<<<<<<<\nD231458907UTO7408122F3404159<<<<<<<6";
const VISA: &str = "V<UTOERIKSSON<<ANNA<MARIA<<<<<<<<<<<\nV123456784UTO7408122F3404159<<<<<<<<";
const ALGORITHMS: &[u8] = include_bytes!("algorithms.txt");

fn utopia() -> Authority {
    Authority::new("UTO", 1)
}

fn item(der: &[u8]) -> Item {
    Item::from_der(der).unwrap()
}

fn store_of(anchors: &[Vec<u8>], others: &[Vec<u8>]) -> TrustStore {
    let items = |all: &[Vec<u8>]| all.iter().map(|der| item(der)).collect();
    TrustStore::new(items(anchors), items(others))
}

/// The result and its codes, as one line.
fn line(result: Outcome, reasons: &[Reason]) -> String {
    reasons.iter().fold(result.to_string(), |line, reason| line + " " + reason.code)
}

fn judged(store: &TrustStore, chip: &Chip) -> String {
    let report = verify(store, &chip.sod, &chip.data_groups(), None, NOW).unwrap();
    line(report.result, &report.reasons)
}

fn find(bytes: &[u8], part: &[u8]) -> usize {
    bytes.windows(part.len()).position(|window| window == part).unwrap()
}

fn flipped(bytes: &[u8], at: usize, mask: u8) -> Vec<u8> {
    let mut bytes = bytes.to_vec();
    bytes[at] ^= mask;
    bytes
}

/// A folder of public samples, which are kept outside the repository.
fn shared(folder: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../shared/data/emrtd").join(folder)
}

fn entries(dir: &Path) -> Vec<PathBuf> {
    let mut paths: Vec<_> = std::fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path()).collect();
    paths.sort();
    paths
}

fn read(path: impl AsRef<Path>) -> Vec<u8> {
    std::fs::read(path).unwrap()
}

fn load(paths: impl IntoIterator<Item = PathBuf>) -> TrustStore {
    TrustStore::from_files(paths.into_iter().map(|path| read_trust_file(&read(path)).unwrap()).collect())
}

fn chip_in(dir: &Path) -> Chip {
    Chip { sod: read(dir.join("sod.bin")), dg1: read(dir.join("dg1.bin")), dg2: read(dir.join("dg2.bin")) }
}
