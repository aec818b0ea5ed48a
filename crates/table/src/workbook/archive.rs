//! Limits the zip file that holds an xlsx or ods workbook.

use std::io::{self, BufReader, Read};

use super::{damaged, within};
use crate::limits::*;
use crate::{Error, Input};

/// Real sheets pack to about a tenth. A large part that packs much better is a decompression bomb.
const RATIO_MAX: u64 = 200;
const RATIO_FROM_BYTES: u64 = 16 << 20;

pub(super) type Archive = zip::ZipArchive<BufReader<Input>>;

/// Checks the declared sizes first, and then that the parts have those sizes and their checksums.
pub(super) fn check(input: &Input) -> Result<Archive, Error> {
    let mut archive = zip::ZipArchive::new(BufReader::new(input.rewound())).map_err(damaged)?;
    if archive.len() > WORKBOOK_PARTS_MAX {
        return Err(Error::TooLarge { what: "the workbook", limit: format!("{WORKBOOK_PARTS_MAX} parts") });
    }
    let (mut all, mut held) = (0_u64, 0_u64);
    for index in 0..archive.len() {
        let part = archive.by_index_raw(index).map_err(damaged)?;
        let name = part.name_raw().to_ascii_lowercase();
        all = all.saturating_add(part.size());
        within("the unpacked workbook", all, workbook_bytes_max())?;
        if ["sharedstrings.xml", "styles.xml", "workbook.xml", ".rels"].iter().any(|it| name.ends_with(it.as_bytes())) {
            held += part.size();
            within("the shared text of the workbook", held, WORKBOOK_HELD_BYTES_MAX)?;
        }
        if part.size() > RATIO_FROM_BYTES && part.size() / RATIO_MAX > part.compressed_size() {
            return Err(Error::TooLarge {
                what: "the unpacked workbook",
                limit: format!("{RATIO_MAX} times its size"),
            });
        }
    }
    for index in 0..archive.len() {
        let part = archive.by_index(index).map_err(damaged)?;
        let declared = part.size();
        if io::copy(&mut part.take(declared + 1), &mut io::sink()).map_err(damaged)? != declared {
            return Err(damaged("a part does not have its declared size"));
        }
    }
    Ok(archive)
}
