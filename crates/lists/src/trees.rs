//! The entries of an XML list, with errors that name the file.

use std::io::BufRead;

use model::base::limits::IMPORT_ENTRY_BYTES_MAX;
use xml::{Error, Node, Trees};

use super::{ImportError, shown};

/// Reads the elements with certain names from UTF-8, and skips everything around them.
pub(super) fn trees<R: BufRead>(
    file: String,
    input: R,
    root: &'static str,
    wanted: &'static [&'static str],
) -> impl Iterator<Item = Result<Node, ImportError>> {
    Trees::new(input, root, wanted, IMPORT_ENTRY_BYTES_MAX).map(move |tree| {
        tree.map_err(|Error { position, reason }| ImportError::Xml {
            file: file.clone(),
            position,
            reason: shown(&reason, 200),
        })
    })
}
