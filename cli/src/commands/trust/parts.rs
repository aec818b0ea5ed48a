//! Divides files that are too large for one import, such as a download of the ICAO directory, and joins the reports.

use std::collections::{BTreeMap, BTreeSet};

use cli_base::error::CliError;
use cli_base::output::note;
use client::convert::trust::NEEDS_APPROVAL;
use client::v1;
use emrtd::{ItemKind, read_trust_file};
use model::storage::trust::{IMPORT_BYTES_MAX, IMPORT_FILES_MAX};

/// An item that is reported by several parts of an import gets whichever of its outcomes comes first in this list.
const OUTCOMES: [&str; 6] = [NEEDS_APPROVAL, "new", "known", "superseded", "distrusted", "unusable"];

/// A master list or a single item.
struct Piece {
    file: v1::TrustFile,
    items: usize,
    /// Whether it is usable only after its CA was imported, which may be in another part.
    is_dependent: bool,
}

/// Divides the files into parts, one for each import call. If all files fit into one call, they are sent unchanged.
pub(super) fn divide(files: Vec<v1::TrustFile>) -> Result<Vec<Vec<v1::TrustFile>>, CliError> {
    let bytes: usize = files.iter().map(|file| file.content.len()).sum();
    if bytes <= IMPORT_BYTES_MAX && files.len() <= IMPORT_FILES_MAX {
        return Ok(vec![files]);
    }
    pack(pieces(files), IMPORT_BYTES_MAX)
}

/// Splits files into master lists and single items. Document signer certificates are left out: each chip carries its
/// own, and the ICAO directory has more of them than the trust store can hold.
fn pieces(files: Vec<v1::TrustFile>) -> Vec<Piece> {
    let (mut pieces, mut seen, mut signers) = (Vec::new(), BTreeSet::new(), 0_usize);
    for v1::TrustFile { name, content } in files {
        let read = match read_trust_file(&content) {
            Ok(read) => read,
            Err(error) => {
                note(format!("warning: {name}: left out: {error}"));
                continue;
            }
        };
        if !read.unreadable.is_empty() {
            let count = read.unreadable.len();
            note(format!("warning: {name}: unreadable entries: {count}; see `portcullis document trust check`"));
        }
        let file = |content: Vec<u8>| v1::TrustFile { name: name.clone(), content };
        for (at, item) in read.items.into_iter().enumerate() {
            if read.master_lists.iter().any(|list| list.items.contains(&at)) || !seen.insert(item.fingerprint) {
                continue;
            }
            if item.kind == ItemKind::Signer && !item.may_sign_seals() {
                signers += 1;
            } else {
                pieces.push(Piece { is_dependent: item.kind != ItemKind::Root, file: file(item.der), items: 1 });
            }
        }
        for list in read.master_lists {
            pieces.push(Piece { items: list.items.len().max(1), file: file(list.der), is_dependent: false });
        }
    }
    if signers > 0 {
        note(format!(
            "Document signers left out, since chips carry their own: {signers}. A smaller import takes them."
        ));
    }
    pieces.sort_by_key(|piece| piece.is_dependent);
    pieces
}

fn pack(pieces: Vec<Piece>, bytes_max: usize) -> Result<Vec<Vec<v1::TrustFile>>, CliError> {
    let (mut parts, mut bytes, mut items) = (Vec::<Vec<v1::TrustFile>>::new(), 0, 0);
    for Piece { file, items: count, .. } in pieces {
        let size = file.content.len();
        if size > bytes_max {
            return Err(CliError::Usage(format!("{}: has a master list of more than {bytes_max} bytes", file.name)));
        }
        (bytes, items) = (bytes + size, items + count);
        match parts.last_mut() {
            Some(part) if bytes <= bytes_max && items <= IMPORT_FILES_MAX => part.push(file),
            _ => {
                (bytes, items) = (size, count);
                parts.push(vec![file]);
            }
        }
    }
    Ok(parts)
}

/// One report of all parts, with each item once.
pub(super) fn join(reports: Vec<v1::TrustImportResponse>) -> v1::TrustImportResponse {
    let rank = |entry: &v1::TrustImportEntry| OUTCOMES.iter().take_while(|it| **it != entry.outcome).count();
    let (mut all, mut index_by_fingerprint) = (v1::TrustImportResponse::default(), BTreeMap::<String, usize>::new());
    for report in reports {
        all.files.extend(report.files);
        all.version = report.version;
        for entry in report.entries {
            let fingerprint = entry.item.as_ref().map(|item| item.fingerprint.clone()).unwrap_or_default();
            let at = *index_by_fingerprint.entry(fingerprint).or_insert(all.entries.len());
            if at == all.entries.len() {
                all.entries.push(entry);
            } else if rank(&entry) < rank(&all.entries[at]) {
                all.entries[at] = entry;
            }
        }
    }
    all.entries.sort_by_cached_key(|entry| entry.item.as_ref().map(|item| item.state.clone()));
    all
}

#[cfg(test)]
mod tests {
    use emrtd::specimen::{Authority, pem};

    use super::*;

    #[test]
    fn a_large_file_is_sent_as_whole_master_lists_and_single_items_without_document_signers() {
        let (one, other) = (Authority::new("UT", 1), Authority::new("SE", 2));
        let list = other.master_list(&[other.csca()]);
        let text = one.trust_pem().repeat(2) + &pem("CERTIFICATE", &one.signer()) + &pem("CMS", &list);
        let file = |text: String| vec![v1::TrustFile { name: "download".into(), content: text.into_bytes() }];
        assert_eq!(divide(file(text.clone())).ok(), Some(vec![file(text.clone())]));

        let contents = |parts: Vec<Vec<v1::TrustFile>>| -> Vec<Vec<Vec<u8>>> {
            parts.into_iter().map(|part| part.into_iter().map(|file| file.content).collect()).collect()
        };
        let (first, second) = (vec![one.csca(), list.clone()], vec![one.seal_signer(), one.crl()]);
        let large = file(text.clone() + &" ".repeat(IMPORT_BYTES_MAX));
        assert_eq!(divide(large).ok().map(contents), Some(vec![[first.clone(), second.clone()].concat()]));
        let limit = first.concat().len();
        assert_eq!(pack(pieces(file(text.clone())), limit).ok().map(contents), Some(vec![first, second]));
        assert!(pack(pieces(file(text)), list.len() - 1).is_err());
    }

    #[test]
    fn an_item_of_several_parts_is_reported_once() {
        let entry = |fingerprint: &str, outcome: &str| v1::TrustImportEntry {
            item: Some(v1::TrustItem { fingerprint: fingerprint.into(), ..Default::default() }),
            outcome: outcome.into(),
            ..Default::default()
        };
        let report = |version: u64, entries: Vec<v1::TrustImportEntry>| v1::TrustImportResponse {
            version,
            entries,
            ..Default::default()
        };
        let first = report(1, vec![entry("a", "unusable"), entry("b", "new")]);
        let second = report(2, vec![entry("b", "known"), entry("a", NEEDS_APPROVAL)]);
        assert_eq!(join(vec![first, second]), report(2, vec![entry("a", NEEDS_APPROVAL), entry("b", "new")]));
    }
}
