//! Reads excerpts of the real lists, if they are beside the repository.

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
fn every_sample_gives_its_parties() {
    let mut places = Path::new(env!("CARGO_MANIFEST_DIR")).ancestors().map(|dir| dir.join("shared/data/lists"));
    let Some(dir) = places.find(|dir| dir.is_dir()) else {
        eprintln!("skipped: ../shared/data/lists is absent");
        return;
    };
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
