//! Finds words and `CODE/value` fields in what a partner wrote.

use xml::Node;

/// The letters and digits of a text as words, in capitals.
pub fn words(text: &str) -> Vec<String> {
    text.split(|c: char| !c.is_alphanumeric()).filter(|it| !it.is_empty()).map(str::to_uppercase).collect()
}

/// Whether the words of a phrase follow each other somewhere.
pub fn has_phrase(words: &[String], phrase: &str) -> bool {
    let phrase = Vec::from_iter(phrase.split(' '));
    words.windows(phrase.len()).any(|it| it == phrase)
}

/// The values of a field such as `NIC/`, each up to the next blank or full stop, in capitals.
pub fn field(text: &str, code: &str) -> Vec<String> {
    let value = |part: &str| {
        let (name, value) = part.split_once('/')?;
        (name.eq_ignore_ascii_case(code) && !value.is_empty()).then(|| value.to_uppercase())
    };
    text.split(|c: char| c.is_whitespace() || c == '.').filter_map(value).collect()
}

/// An element and all below it, in the document's order.
pub fn descendants(node: &Node) -> Vec<&Node> {
    let (mut all, mut stack) = (Vec::new(), vec![node]);
    while let Some(next) = stack.pop() {
        all.push(next);
        stack.extend(next.children.iter().rev());
    }
    all
}

/// All text in and below an element, on one line.
pub fn content(node: &Node) -> String {
    Vec::from_iter(descendants(node).into_iter().filter_map(Node::line)).join(" ")
}

/// The values of a field in the text of `data`, and of the elements whose name passes a test. Each is given once.
pub fn values(data: &Node, code: &str, is_element: impl Fn(&str) -> bool) -> Vec<String> {
    let mut found = field(&content(data), code);
    let elements = descendants(data).into_iter().filter(|it| is_element(&it.name));
    found.extend(elements.filter_map(|it| it.value("IdentificationID").or(it.line())).map(|it| it.to_uppercase()));
    found.sort();
    found.dedup();
    found
}

/// Ten letters and digits that stand for a text: 50 bits of its FNV-1a hash, mixed.
pub fn tag(text: &str) -> String {
    let hash = text
        .bytes()
        .fold(0xcbf2_9ce4_8422_2325_u64, |hash, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3));
    let hash = hash ^ (hash >> 32);
    (0..10).map(|at| char::from(b"0123456789ABCDEFGHJKMNPQRSTVWXYZ"[(hash >> (5 * at)) as usize % 32])).collect()
}
