//! Sorts the files that chip and seal readers saved for a traveller into the parts of a `DocumentScan`. Only the node
//! judges their content.

use client::faces::is_dg2;
use client::v1;

use super::party::{Party, Traveller};
use crate::web::{Form, Upload};

/// The maximum size of a lane's check request, including its files. The node's message limit leaves room for the party
/// as well.
pub const REQUEST_BYTES_MAX: usize = 3_500_000;
/// The maximum size of one file. The lane's script cuts a larger file to one byte more, which shows that it was too
/// large.
const FILE_BYTES_MAX: usize = 512 * 1024;

#[derive(Debug, PartialEq)]
enum Kind {
    SecurityObject,
    /// EF.SOD from a reader that strips its tag, or EF.CardSecurity.
    Untagged,
    DataGroup,
    Seal,
    /// EF.COM and EF.CardAccess, which readers save too. Nothing in them is signed.
    Unsigned,
    Unknown,
}

/// Identifies a file by its first byte, because every reader names its files differently.
fn kind_of(content: &[u8]) -> Kind {
    match content.first() {
        Some(0x77) => Kind::SecurityObject,
        Some(0x30) => Kind::Untagged,
        Some(0x61 | 0x63 | 0x65..=0x70 | 0x75 | 0x76) => Kind::DataGroup,
        Some(0xdc) => Kind::Seal,
        Some(0x60 | 0x31) => Kind::Unsigned,
        _ => Kind::Unknown,
    }
}

/// The files that arrived for the ID of a `files:` line.
pub fn files<'a>(form: &'a Form, id: &str) -> Vec<&'a Upload> {
    form.files.iter().filter(|file| !id.is_empty() && file.field.strip_prefix("files-") == Some(id)).collect()
}

/// Data group 2, which holds the photograph.
pub fn face<'a>(form: &'a Form, id: &str) -> Option<&'a [u8]> {
    files(form, id).into_iter().map(|file| &*file.content).find(|content| is_dg2(content))
}

/// Whether files were added for a traveller but are missing from the form, as happens after the session was locked.
pub fn are_lost(form: &Form, traveller: &Traveller) -> bool {
    !traveller.files.is_empty() && files(form, &traveller.files).is_empty()
}

/// The scans of a party, and for each traveller what the officer must know about single files.
pub fn of(form: &Form, party: &Party) -> (Vec<v1::DocumentScan>, Vec<Vec<String>>) {
    let (mut scans, mut notes) = (Vec::new(), Vec::new());
    for (number, traveller) in (1..).zip(&party.travellers) {
        let files = files(form, &traveller.files);
        let (scan, own_notes) = sorted(&files);
        notes.push(own_notes);
        if !files.is_empty() || !traveller.visa.is_empty() {
            scans.push(v1::DocumentScan { traveller: number, visa: traveller.visa.clone(), ..scan });
        }
    }
    (scans, notes)
}

fn sorted(files: &[&Upload]) -> (v1::DocumentScan, Vec<String>) {
    let (mut sod, mut groups, mut seals, mut notes) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    let mut others = Vec::new();
    let has = |kind: Kind| files.iter().any(|it| kind_of(&it.content) == kind);
    for file in files {
        let (content, kind) = (file.content.to_vec(), kind_of(&file.content));
        let mut note = |text: &str| notes.push(format!("“{}” {text}.", file.name));
        if file.content.len() > FILE_BYTES_MAX {
            note(&format!("is larger than {} KiB, and so cannot be read", FILE_BYTES_MAX / 1024));
        }
        match kind {
            Kind::SecurityObject if sod.is_empty() => sod = content,
            Kind::Untagged if sod.is_empty() && !has(Kind::SecurityObject) => sod = content,
            Kind::DataGroup => groups.push(content),
            Kind::Seal => seals.push(content),
            Kind::Unsigned if has(Kind::SecurityObject) || has(Kind::Untagged) => {}
            // Any other file is sent as a seal, so the node reports it without it affecting the chip's result.
            _ => {
                note(match kind {
                    Kind::SecurityObject => "is a second EF.SOD; these may be the files of two chips",
                    Kind::Unsigned => "proves nothing without EF.SOD",
                    _ => "is not a chip’s file or a seal",
                });
                others.push(content);
            }
        }
    }
    // The node checks only the first few seals, so the real ones go first.
    seals.append(&mut others);
    (v1::DocumentScan { sod, data_groups: groups, seals, ..Default::default() }, notes)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn form(files: &[(&str, &[u8])]) -> Form {
        let upload = |(id, content): &(&str, &[u8])| Upload {
            field: format!("files-{id}"),
            name: "x.bin".into(),
            content: content.to_vec().into(),
        };
        Form { fields: Vec::new(), files: files.iter().map(upload).collect() }
    }

    #[test]
    fn files_are_sorted_by_their_tags_and_reach_only_their_traveller() {
        let party = Party::parse("Ann Lee;\nBo Ek;\nfiles: b\nCy Oh;\nvisa: V1:USA").expect("valid");
        let form = form(&[("b", b"\x75"), ("b", b"\x60"), ("b", b"\xdc"), ("b", b"\x77"), ("earlier", b"\x61")]);
        let (scans, notes) = of(&form, &party);
        let expected = json!([
            { "traveller": 2, "sod": "dw==", "data_groups": ["dQ=="], "seals": ["3A=="], "visa": "" },
            { "traveller": 3, "sod": "", "data_groups": [], "seals": [], "visa": "V1:USA" },
        ]);
        assert_eq!(json!(scans), expected);
        assert!(notes.iter().all(Vec::is_empty));
        assert_eq!(face(&form, "b"), Some(&b"\x75"[..]));
    }

    #[test]
    fn a_file_that_fits_nowhere_is_named_and_still_sent() {
        let party = Party::parse("Bo Ek;\nfiles: b").expect("valid");
        let (scans, notes) = of(&form(&[("b", b"\x77"), ("b", b"\x77\x01"), ("b", b"%PDF"), ("b", b"")]), &party);
        assert_eq!(scans[0].sod, [0x77_u8]);
        assert_eq!(scans[0].seals, [b"\x77\x01".to_vec(), b"%PDF".to_vec(), Vec::new()]);
        assert_eq!(notes[0].len(), 3);
    }

    #[test]
    fn a_security_object_without_its_tag_is_checked_unless_another_has_it() {
        let party = Party::parse("Bo Ek;\nfiles: b").expect("valid");
        let (scans, notes) = of(&form(&[("b", b"\x60"), ("b", b"\x30")]), &party);
        assert_eq!((&scans[0].sod, notes[0].len()), (&vec![0x30_u8], 0));
        let (scans, notes) = of(&form(&[("b", b"\x30"), ("b", b"\x77")]), &party);
        assert_eq!((&scans[0].sod, notes[0].len()), (&vec![0x77_u8], 1));
    }

    #[test]
    fn files_that_did_not_arrive_are_reported_as_lost() {
        let party = Party::parse("Ann Lee;\nfiles: a\nBo Ek;\nfiles: b\nCy Oh;").expect("valid");
        let form = form(&[("b", b"\x77")]);
        assert_eq!(Vec::from_iter(party.travellers.iter().map(|it| are_lost(&form, it))), [true, false, false]);
    }
}
