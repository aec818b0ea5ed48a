//! Reads excerpts of the real lists, which are kept outside the repository.

use std::collections::BTreeMap;
use std::path::Path;

use clap::ValueEnum;

use super::test_support::read;
use crate::Format;
use crate::format::detect;

#[derive(serde::Deserialize)]
struct Expected {
    format: String,
    entries: usize,
    names: Vec<String>,
}

fn words(name: &str) -> Vec<String> {
    let mut words: Vec<String> = name.replace(',', " ").split_whitespace().map(str::to_lowercase).collect();
    words.sort();
    words
}

#[test]
#[ignore = "needs ../shared/data/lists"]
fn public_samples_give_their_parties() {
    let dir = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../shared/data/lists");
    let expected = std::fs::read(dir.join("expected.json")).expect("reads");
    for (file, expected) in serde_json::from_slice::<BTreeMap<String, Expected>>(&expected).expect("parses") {
        let format = detect(&dir.join(&file)).expect("recognised");
        assert_eq!(Ok(format), Format::from_str(&expected.format, false), "{file}");
        let list = read(format, &dir.join(&file)).expect("reads");
        assert_eq!((list.entries.len(), list.rejections), (expected.entries, Vec::new()), "{file}");
        let names =
            Vec::from_iter(list.entries.iter().flat_map(|entry| &entry.content.names).map(|name| words(&name.full)));
        for name in expected.names {
            assert!(names.contains(&words(&name)), "{file}: {name}");
        }
    }
}
