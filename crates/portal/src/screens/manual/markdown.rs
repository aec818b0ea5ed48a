//! Renders Markdown as HTML that is safe to include: raw HTML becomes text, and headings get GitHub's anchors.

use std::collections::BTreeMap;

use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd};
use serde::Serialize;

/// Styles tables, whose inline styles the content security policy forbids. Text cannot match, as its `<` is escaped.
const TABLE_MARKUP: [(&str, &str); 4] = [
    ("<table>", r#"<div class="scroll" tabindex="0"><table class="usa-table usa-table--borderless">"#),
    ("</table>", "</table></div>"),
    (r#"<th style="text-align: "#, r#"<th class="align-"#),
    (r#"<td style="text-align: "#, r#"<td class="align-"#),
];

pub struct Page {
    pub html: String,
    pub sections: Vec<Section>,
}

#[derive(Default, Serialize)]
pub struct Section {
    level: usize,
    pub heading: String,
    pub anchor: String,
    /// Without markup, for searching.
    #[serde(skip)]
    pub text: String,
}

impl Page {
    pub fn render(file: &str, markdown: &str) -> Self {
        let events: Vec<_> = Parser::new_ext(markdown, Options::ENABLE_TABLES).collect();
        let sections = sections(&events);
        let mut anchors = sections.iter().map(|section| section.anchor.clone().into());
        let (mut html, mut is_linked) = (String::new(), false);
        let safe = events.into_iter().filter_map(|event| match event {
            Event::Html(text) | Event::InlineHtml(text) => Some(Event::Text(text)),
            Event::Start(Tag::Heading { level, classes, attrs, .. }) => {
                Some(Event::Start(Tag::Heading { level, id: anchors.next(), classes, attrs }))
            }
            Event::Start(Tag::Link { ref dest_url, .. }) => {
                is_linked = can_follow(file, dest_url);
                is_linked.then_some(event)
            }
            Event::End(TagEnd::Link) => is_linked.then_some(event),
            _ => Some(event),
        });
        pulldown_cmark::html::push_html(&mut html, safe);
        Self { html: TABLE_MARKUP.iter().fold(html, |html, (from, to)| html.replace(from, to)), sections }
    }

    pub fn title(&self) -> &str {
        self.sections.first().map_or("Untitled", |section| &section.heading)
    }
}

/// Links to source files outside the manual are shown as plain text.
fn can_follow(file: &str, target: &str) -> bool {
    let stays_inside = target.split('/').filter(|part| *part == "..").count() <= file.matches('/').count();
    target.starts_with("https://") || (stays_inside && !target.contains(':'))
}

fn sections(events: &[Event<'_>]) -> Vec<Section> {
    let (mut sections, mut in_heading, mut used) = (Vec::<Section>::new(), false, BTreeMap::new());
    for event in events {
        if let Event::Start(Tag::Heading { level, .. }) = event {
            sections.push(Section { level: *level as usize, ..Section::default() });
            in_heading = true;
        }
        let Some(section) = sections.last_mut() else { continue };
        match event {
            Event::Text(text) | Event::Code(text) if in_heading => section.heading.push_str(text),
            Event::Text(text) | Event::Code(text) => section.text.push_str(text),
            Event::End(TagEnd::Heading(_)) => {
                let mut anchor = section.heading.to_lowercase().replace(' ', "-");
                anchor.retain(|it| it.is_alphanumeric() || it == '-' || it == '_');
                let earlier = *used.entry(anchor.clone()).and_modify(|count| *count += 1).or_insert(0);
                section.anchor = if earlier == 0 { anchor } else { format!("{anchor}-{earlier}") };
                in_heading = false;
            }
            Event::SoftBreak | Event::End(TagEnd::Paragraph | TagEnd::Item | TagEnd::TableCell) => {
                section.text.push(' ')
            }
            _ => {}
        }
    }
    sections
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn raw_html_and_unusable_links_become_text() {
        let page = Page::render("use/a.md", "<b>a</b> [b](javascript:x) [c](../../src/lib.rs) [d](../b.md#e)");
        assert_eq!(page.html, "<p>&lt;b&gt;a&lt;/b&gt; b c <a href=\"../b.md#e\">d</a></p>\n");
    }

    #[test]
    fn anchors_are_unique_and_tables_have_no_inline_style() {
        let html = Page::render("a.md", "# A, `b`\n## A b\n\n| n |\n| -: |\n| 1 |").html;
        assert!(html.contains("<h1 id=\"a-b\">") && html.contains("<h2 id=\"a-b-1\">") && !html.contains("style="));
    }
}
