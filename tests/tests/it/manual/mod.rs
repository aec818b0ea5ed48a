//! The manual's links, index, code lists and Rust example agree with the repository.

#[allow(dead_code, reason = "the test calls `run` in place of `main`")]
mod example;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use model::access::session::BANNER;
use model::audit::event::{EventKind, ReleasedBy, Verdict};
use model::records::change::ChangeKind;
use portcullis_tests::{Playground, workspace_root};
use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd};

use crate::inspector::blocks;

/// Build output and third-party files.
const FOREIGN_FOLDERS: [&str; 3] = ["target", "node_modules", "uswds"];
/// Folders whose pages the index leaves to the folder's own `README.md`.
const FOLDERS_WITH_AN_INDEX: [&str; 2] = ["docs/reference/commands", "docs/internals/decisions"];

#[derive(Default)]
struct Page {
    /// The targets of relative links and images, as written.
    links: Vec<String>,
    anchors: BTreeSet<String>,
}

impl Page {
    fn parse(markdown: &str) -> Self {
        let (mut page, mut text) = (Self::default(), String::new());
        for event in Parser::new_ext(markdown, Options::ENABLE_TABLES) {
            match event {
                Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. }) if !dest_url.contains(':') => {
                    page.links.push(dest_url.to_string());
                }
                Event::Start(Tag::Heading { .. }) => text.clear(),
                Event::Text(part) | Event::Code(part) => text.push_str(&part),
                Event::End(TagEnd::Heading(_)) => page.add_anchor(&text),
                _ => {}
            }
        }
        page
    }

    /// Follows GitHub, which numbers repeated headings.
    fn add_anchor(&mut self, heading: &str) {
        let mut base = heading.to_lowercase().replace(' ', "-");
        base.retain(|it| it.is_alphanumeric() || it == '-' || it == '_');
        let (mut anchor, mut repeats) = (base.clone(), 0);
        while !self.anchors.insert(anchor) {
            repeats += 1;
            anchor = format!("{base}-{repeats}");
        }
    }
}

fn root() -> PathBuf {
    workspace_root().canonicalize().unwrap()
}

fn read(file: &str) -> String {
    std::fs::read_to_string(root().join(file)).unwrap()
}

/// Every Markdown file in and below a folder.
fn pages(folder: &Path) -> BTreeMap<PathBuf, Page> {
    let mut found = BTreeMap::new();
    for entry in std::fs::read_dir(folder).unwrap().map(Result::unwrap) {
        let (path, name) = (entry.path(), entry.file_name().to_string_lossy().into_owned());
        if entry.file_type().unwrap().is_dir() && !name.starts_with('.') && !FOREIGN_FOLDERS.contains(&name.as_str()) {
            found.extend(pages(&path));
        } else if name.ends_with(".md") {
            let page = Page::parse(&std::fs::read_to_string(&path).unwrap());
            found.insert(path, page);
        }
    }
    found
}

/// The file or folder that a link leads to, if it exists, and the link's anchor.
fn resolve<'a>(from: &Path, link: &'a str) -> Option<(PathBuf, &'a str)> {
    let (path, anchor) = link.split_once('#').unwrap_or((link, ""));
    let target = if path.is_empty() { from.to_path_buf() } else { from.parent()?.join(path).canonicalize().ok()? };
    Some((target, anchor))
}

#[test]
fn every_relative_link_and_anchor_resolves() {
    let root = root();
    let pages = pages(&root);
    let resolves = |from: &Path, link: &str| {
        resolve(from, link).is_some_and(|(target, anchor)| {
            let has_anchor = pages.get(&target).is_some_and(|page| page.anchors.contains(anchor));
            target.starts_with(&root) && (anchor.is_empty() || has_anchor)
        })
    };
    let links = pages.iter().flat_map(|(file, page)| page.links.iter().map(move |link| (file, link)));
    assert!(links.clone().count() > 500, "too few links were found");
    let broken: Vec<_> = links.filter(|(file, link)| !resolves(file, link)).collect();
    assert!(broken.is_empty(), "broken links: {broken:#?}");

    let index = root.join("docs/README.md");
    assert!(resolves(&index, "#start") && !resolves(&index, "#missing") && !resolves(&index, "missing.md"));
}

#[test]
fn the_index_names_every_page() {
    let root = root();
    let pages = pages(&root.join("docs"));
    let mut named = BTreeSet::from([root.join("docs/README.md")]);
    for folder in ["docs"].into_iter().chain(FOLDERS_WITH_AN_INDEX).map(|folder| root.join(folder)) {
        let index = folder.join("README.md");
        assert!(named.contains(&index), "docs/README.md lacks {}", index.display());
        let targets = pages[&index].links.iter().filter_map(|link| resolve(&index, link)).map(|(target, _)| target);
        named.extend(targets.filter(|target| target.starts_with(&folder)));
    }
    let missing: Vec<_> = pages.keys().filter(|page| !named.contains(*page)).collect();
    assert!(missing.is_empty(), "add these to the index: {missing:#?}");
}

#[test]
fn the_verification_script_knows_every_code_of_an_event() {
    let script = read("docs/security/audit-script.md");
    let listed = |name: &str| -> BTreeSet<(u16, &str)> {
        let (_, rest) = script.split_once(&format!("\n{name} = numbered(")).unwrap();
        let words: Vec<_> = rest.split(')').next().unwrap().trim_matches('"').split_whitespace().collect();
        words.chunks(2).map(|pair| (pair[0].parse().unwrap(), pair[1])).collect()
    };
    let declared: [(&str, BTreeSet<_>); 4] = [
        ("KINDS", EventKind::ALL.iter().map(|it| (it.number(), it.code())).collect()),
        ("VERDICTS", Verdict::ALL.iter().map(|it| (it.number(), it.code())).collect()),
        ("CHANGES", ChangeKind::ALL.iter().map(|it| (it.number(), it.code())).collect()),
        ("PATHS", ReleasedBy::ALL.iter().map(|it| (it.number(), it.code())).collect()),
    ];
    for (name, codes) in declared {
        let different: Vec<_> = listed(name).symmetric_difference(&codes).copied().collect();
        assert!(different.is_empty(), "update {name} in docs/security/audit-script.md: {different:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_program_of_the_rust_tutorial_prints_what_its_page_says() {
    let page = read("docs/start/tutorials/rust.md");
    let texts = |info: &str| -> Vec<String> {
        blocks(&page).into_iter().filter(|block| block.info == info).map(|block| block.text).collect()
    };
    let (_, code) = include_str!("example.rs").split_once("\n\n").unwrap();
    assert_eq!(texts("rust").join("\n"), code, "the page differs from example.rs");

    let (playground, mut printed) = (Playground::start(), Vec::new());
    example::run(&playground.data_dir(), &mut printed).await.unwrap();
    assert_eq!(String::from_utf8(printed).unwrap(), format!("{BANNER}\n{}", texts("text").concat()));
}
