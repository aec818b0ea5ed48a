//! The flags of `primary inspect` for chips, seals and visas.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read;
use std::path::Path;

use clap::{Arg, ArgAction, ArgMatches};
use cli_base::error::CliError;
use client::faces::is_dg2;
use client::v1;

const SOD: &str = "sod";
const DG: &str = "dg";
const SEAL: &str = "seal";
const VISA: &str = "visa";

/// The values of `--sod`, `--dg`, `--seal` and `--visa`. Each may begin with `N=`, the position of its traveller.
#[derive(Debug, Default)]
pub(crate) struct ScanFlags {
    sod: Vec<String>,
    data_groups: Vec<String>,
    seals: Vec<String>,
    visas: Vec<String>,
}

impl ScanFlags {
    pub fn definitions() -> [Arg; 4] {
        [
            (SOD, "[N=]FILE", "EF.SOD of the chip of traveller N, by default the first"),
            (DG, "[N=]FILE", "A data group of that chip (repeatable); without --mrz, DG1 is screened"),
            (SEAL, "[N=]FILE", "The bytes of a visible digital seal (repeatable)"),
            (VISA, "[N=]VISA", "A visa shown with the passport: the text of its zone, or NUMBER[:COUNTRY]"),
        ]
        .map(|(name, value, help)| Arg::new(name).long(name).value_name(value).action(ArgAction::Append).help(help))
    }

    pub fn of(matches: &ArgMatches) -> Self {
        let values = |flag: &str| Vec::from_iter(matches.get_many::<String>(flag).into_iter().flatten().cloned());
        Self { sod: values(SOD), data_groups: values(DG), seals: values(SEAL), visas: values(VISA) }
    }

    /// Reads the files. Chip data for the position after the last traveller adds a new traveller to the party.
    pub fn read(&self, travellers: &mut Vec<v1::Traveller>) -> Result<Vec<v1::DocumentScan>, CliError> {
        let mut scans = BTreeMap::<u32, v1::DocumentScan>::new();
        for (flag, values) in [(SOD, &self.sod), (DG, &self.data_groups), (SEAL, &self.seals), (VISA, &self.visas)] {
            let refused = |reason: String| CliError::flag(&format!("--{flag}"), reason);
            let mut given = Vec::new();
            for (traveller, value) in values.iter().map(|value| split_position(value)) {
                if [SOD, VISA].contains(&flag) && given.contains(&traveller) {
                    return Err(refused(format!(
                        "is given twice for traveller {traveller}; write 2={value} for the second"
                    )));
                }
                given.push(traveller);
                let scan =
                    scans.entry(traveller).or_insert_with(|| v1::DocumentScan { traveller, ..Default::default() });
                match flag {
                    SOD => scan.sod = bytes_of(value, emrtd::MAX_SOD_BYTES)?,
                    DG => scan.data_groups.push(bytes_of(value, emrtd::MAX_DATA_GROUP_BYTES)?),
                    SEAL => scan.seals.push(bytes_of(value, emrtd::MAX_SEAL_BYTES)?),
                    _ => scan.visa = value.to_string(),
                }
                // The protocol cannot distinguish an empty EF.SOD from an absent one, so add an empty data group, which
                // the node does report.
                if flag == SOD
                    && scan.sod.is_empty()
                    && self.data_groups.iter().all(|it| split_position(it).0 != traveller)
                {
                    scan.data_groups.push(Vec::new());
                }
            }
        }
        for scan in scans.values() {
            if scan.traveller as usize == travellers.len() + 1 && !scan.data_groups.is_empty() {
                travellers.push(v1::Traveller::default());
            }
        }
        Ok(scans.into_values().collect())
    }

    /// Pairs of a traveller and the path of their data group 2. `scans` is the result of [`Self::read`].
    pub fn dg2_files(&self, scans: &[v1::DocumentScan]) -> Vec<(u32, &str)> {
        let mut found = Vec::new();
        for scan in scans {
            let files = self.data_groups.iter().map(|it| split_position(it)).filter(|it| it.0 == scan.traveller);
            found.extend(files.zip(&scan.data_groups).find(|(_, group)| is_dg2(group)).map(|(file, _)| file));
        }
        found
    }
}

/// The traveller that a value names, and the rest of it.
pub(super) fn split_position(value: &str) -> (u32, &str) {
    value.split_once('=').and_then(|(position, rest)| Some((position.parse().ok()?, rest))).unwrap_or((1, value))
}

/// Reads a file, stopping one byte over the limit. The node refuses the oversized data, but still screens the
/// traveller.
fn bytes_of(path: &str, limit: usize) -> Result<Vec<u8>, CliError> {
    let mut bytes = Vec::new();
    let read = File::open(path).and_then(|file| file.take(limit as u64 + 1).read_to_end(&mut bytes));
    read.map_err(|error| CliError::path(Path::new(path), error))?;
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(flags: &[&str], travellers: usize) -> Result<(Vec<v1::DocumentScan>, usize), String> {
        let command = clap::Command::new("inspect").no_binary_name(true).args(ScanFlags::definitions());
        let flags = ScanFlags::of(&command.try_get_matches_from(flags).expect("parses"));
        let mut travellers = vec![v1::Traveller::default(); travellers];
        let scans = flags.read(&mut travellers).map_err(|error| error.to_string())?;
        Ok((scans, travellers.len()))
    }

    #[test]
    fn each_part_goes_to_its_traveller_and_an_oversized_one_stays_oversized() {
        let dir = tempfile::tempdir().expect("a directory");
        let path = dir.path().join("a=b.bin");
        std::fs::write(&path, vec![7; 2 * emrtd::MAX_SOD_BYTES]).expect("writes");
        let (first, second) = (path.display().to_string(), format!("2={}", path.display()));
        let flags = ["--seal", &first, "--visa", "V1:USA", "--sod", &second, "--dg", &second, "--dg", &second];
        let (scans, travellers) = read(&flags, 1).expect("reads");
        let parts =
            scans.iter().map(|it| (it.traveller, it.sod.len(), it.data_groups.len(), it.seals.len(), &*it.visa));
        assert_eq!(Vec::from_iter(parts), [(1, 0, 0, 1, "V1:USA"), (2, emrtd::MAX_SOD_BYTES + 1, 2, 0, "")]);
        assert_eq!(travellers, 2, "the chip adds its holder");
        assert!(read(&["--sod", &first, "--sod", &first], 2).expect_err("twice").contains("--sod: is given twice"));
    }
}
