//! The embedded files of the manual.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use include_dir::{Dir, include_dir};

use super::markdown::Page;

pub static DOCS: Dir<'_> = include_dir!("$CARGO_MANIFEST_DIR/../../docs");

/// The pages by file name, rendered on first use.
pub static PAGES: LazyLock<BTreeMap<&str, Page>> = LazyLock::new(|| {
    let (mut pages, mut folders) = (BTreeMap::new(), vec![&DOCS]);
    while let Some(folder) = folders.pop() {
        folders.extend(folder.dirs());
        let texts = folder.files().filter_map(|file| file.path().to_str().zip(file.contents_utf8()));
        pages.extend(
            texts.filter(|(file, _)| file.ends_with(".md")).map(|(file, text)| (file, Page::render(file, text))),
        );
    }
    pages
});

pub fn image_type(file: &str) -> Option<&'static str> {
    match file.rsplit('.').next()? {
        "svg" => Some("image/svg+xml"),
        "png" => Some("image/png"),
        "jpg" => Some("image/jpeg"),
        "webp" => Some("image/webp"),
        _ => None,
    }
}
