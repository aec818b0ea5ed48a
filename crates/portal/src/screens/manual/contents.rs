//! The table of contents, read from the manual's index.

use std::sync::LazyLock;

use pulldown_cmark::{Event, HeadingLevel, Parser, Tag, TagEnd};
use serde::Serialize;

use super::library::DOCS;

pub static CHAPTERS: LazyLock<Vec<Chapter>> =
    LazyLock::new(|| chapters(DOCS.get_file("README.md").and_then(|file| file.contents_utf8()).unwrap_or_default()));

#[derive(Default, Serialize)]
pub struct Chapter {
    title: String,
    pages: Vec<Entry>,
}

#[derive(Serialize)]
struct Entry {
    file: String,
    title: String,
    is_nested: bool,
}

/// Each second-level heading starts a chapter, whose pages are the links in its lists.
fn chapters(index: &str) -> Vec<Chapter> {
    let (mut chapters, mut text, mut target, mut depth) = (Vec::new(), String::new(), String::new(), 0);
    for event in Parser::new(index) {
        match event {
            Event::Start(Tag::List(_)) => depth += 1,
            Event::End(TagEnd::List(_)) => depth -= 1,
            Event::Start(Tag::Heading { .. }) => text.clear(),
            Event::Start(Tag::Link { dest_url, .. }) => {
                text.clear();
                target = dest_url.to_string();
            }
            Event::Text(part) | Event::Code(part) => text.push_str(&part),
            Event::End(TagEnd::Heading(HeadingLevel::H2)) => {
                chapters.push(Chapter { title: text.clone(), ..Chapter::default() });
            }
            Event::End(TagEnd::Link) if depth > 0 => {
                if let Some(chapter) = chapters.last_mut() {
                    chapter.pages.push(Entry { file: target.clone(), title: text.clone(), is_nested: depth > 1 });
                }
            }
            _ => {}
        }
    }
    chapters
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn chapters_are_the_headings_and_list_links_of_the_index() {
        let index = "# A\n\n- [b](b.md)\n\n## C\n\n[d](d.md)\n\n- [E `f`](c/e.md): g\n  - [H](c/e/h.md)\n\n## I\n";
        let pages = json!([
            { "file": "c/e.md", "title": "E f", "is_nested": false },
            { "file": "c/e/h.md", "title": "H", "is_nested": true },
        ]);
        assert_eq!(json!(chapters(index)), json!([{ "title": "C", "pages": pages }, { "title": "I", "pages": [] }]));
    }

    #[test]
    fn the_manual_has_seven_chapters_of_embedded_pages() {
        let titles: Vec<_> = CHAPTERS.iter().map(|chapter| chapter.title.as_str()).collect();
        assert_eq!(titles, ["Start", "Use", "Integrate", "Operate", "Security", "Reference", "Internals"]);
        for page in CHAPTERS.iter().flat_map(|chapter| &chapter.pages) {
            assert!(DOCS.get_file(&page.file).is_some(), "{}", page.file);
        }
    }
}
