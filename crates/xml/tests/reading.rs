//! Encodings, limits and refusals of the reader.

use xml::{Trees, decoded, escaped, parse, root};

const LIMIT: usize = 4_096;
const SAMPLE: &str = "<?xml version=\"1.0\" encoding=\"ISO-8859-1\"?>\n<p:list xmlns:p=\"urn:x\"><!-- a note -->\
    <p:item id=\" 1 \"><name>Zo\u{eb}\r\n &amp; <![CDATA[<Al>]]>&#x21;</name></p:item><other/><item/></p:list>";

fn refusal(document: &str) -> String {
    parse(document.as_bytes(), LIMIT).expect_err("refused").reason
}

#[test]
fn every_encoding_gives_the_same_tree() {
    let clean = parse(SAMPLE.as_bytes(), LIMIT).expect("readable");
    assert_eq!(clean.children[0].attribute("id"), "1");
    assert_eq!(clean.at(&["item", "name"])[0].line().as_deref(), Some("Zo\u{eb} & <Al>!"));
    assert_eq!(parse(&Vec::from_iter(SAMPLE.chars().map(|it| it as u8)), LIMIT).as_ref(), Ok(&clean));
    for text in [SAMPLE.to_string(), format!("\u{feff}{SAMPLE}")] {
        let utf16 = |bytes: fn(u16) -> [u8; 2]| Vec::from_iter(text.encode_utf16().flat_map(bytes));
        for variant in [utf16(u16::to_le_bytes), utf16(u16::to_be_bytes), text.clone().into_bytes()] {
            assert_eq!(root(decoded(&variant)).as_deref(), Some("list"));
            assert_eq!(parse(&variant, LIMIT).as_ref(), Ok(&clean));
        }
    }
    assert!(parse(b"<a>Zo\xeb</a>", LIMIT).is_err(), "no encoding is guessed");
}

#[test]
fn entities_damage_and_excess_are_refused() {
    assert!(refusal("<!DOCTYPE a [<!ENTITY b \"c\">]><a>&b;</a>").contains("declares entities"));
    assert!(refusal("<a>&b;</a>").contains("not expanded"));
    assert!(refusal("<a><b/>").contains("cut short"));
    assert!(refusal("<a/><a/>").contains("second document"));
    assert!(refusal("text").contains("no XML element"));
    assert!(refusal(&"<a>".repeat(33)).contains("nest deeper"));
    assert!(refusal(&format!("<a>{}</a>", "<b/>".repeat(LIMIT))).contains("larger than"));
}

#[test]
fn the_limit_applies_to_each_tree() {
    let document = format!("<list>{}</list>", "<item>1</item><other/>".repeat(LIMIT));
    let items: Result<Vec<_>, _> = Trees::new(document.as_bytes(), "list", &["item"], 64).collect();
    assert_eq!(items.expect("readable").len(), LIMIT);
    assert!(Trees::new(document.as_bytes(), "table", &["item"], 64).next().is_some_and(|it| it.is_err()));
}

#[test]
fn everything_within_the_containers_is_read() {
    let mut trees = Trees::within("<A><x><b/></x><b><y/></b></A>".as_bytes(), &["a", "b"], LIMIT);
    let mut next = || trees.next().map(|tree| (tree.expect("readable").name, trees.depth()));
    assert_eq!([next(), next(), next()], [Some(("x".into(), 1)), Some(("y".into(), 2)), None]);
}

#[test]
fn fuzz_documents() {
    bolero::check!().for_each(|input: &[u8]| {
        let mut document = Vec::from(SAMPLE);
        for edit in input.chunks_exact(3).take(4) {
            let at = usize::from(edit[0]) % (document.len() + 1);
            document.splice(at..document.len().min(at + usize::from(edit[1] % 8)), [edit[2]]);
        }
        for document in [&document[..], input] {
            match parse(document, LIMIT) {
                Ok(tree) => assert_eq!(root(decoded(document)), Some(tree.name)),
                Err(error) => assert!(error.reason.chars().count() <= 200),
            }
        }
        let text = String::from_utf8_lossy(input);
        let written = format!("<a b=\"{0}\">{0}</a>", escaped(&text));
        let tree = parse(written.as_bytes(), usize::MAX).expect("escaped text is readable");
        let plain = |text: &str| String::from_iter(text.chars().filter(char::is_ascii_graphic));
        assert_eq!([plain(&tree.text), plain(tree.attribute("b"))], [plain(&text), plain(&text)]);
    });
}
