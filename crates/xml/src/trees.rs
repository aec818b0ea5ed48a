//! The streaming reader.

use std::io::{self, BufRead, Read};

use quick_xml::Reader;
use quick_xml::events::Event;

use crate::{Node, decoded};

/// The maximum nesting depth.
const DEPTH_MAX: usize = 32;
/// How far the root element is looked for.
const HEAD_BYTES_MAX: u64 = 64 * 1024;
/// Stands for every element's name.
const ANY: &str = "*";
const LOOSE: &str = "a list holds text outside its entries";

/// A reader that limits the bytes read between two resets, so that no token can exhaust memory.
struct LimitedReader<R> {
    inner: R,
    limit: usize,
    left: usize,
}

impl<R: BufRead> Read for LimitedReader<R> {
    fn read(&mut self, buf: &mut [u8]) -> io::Result<usize> {
        let available = self.fill_buf()?;
        let n = available.len().min(buf.len());
        buf[..n].copy_from_slice(&available[..n]);
        self.consume(n);
        Ok(n)
    }
}

impl<R: BufRead> BufRead for LimitedReader<R> {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        if self.left == 0 {
            return Err(io::Error::other(format!("an entry is larger than {} bytes", self.limit)));
        }
        let left = self.left;
        self.inner.fill_buf().map(|chunk| &chunk[..chunk.len().min(left)])
    }

    fn consume(&mut self, n: usize) {
        self.left -= n;
        self.inner.consume(n);
    }
}

/// Why a document cannot be read any further.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("byte {position}: {reason}")]
pub struct Error {
    /// In the document as UTF-8.
    pub position: u64,
    /// It may quote an element's name, but no value.
    pub reason: String,
}

/// Reads the elements with certain names as trees, and skips everything around them. Stop at the first error.
pub struct Trees<R> {
    reader: Reader<LimitedReader<R>>,
    root: &'static str,
    wanted: &'static [&'static str],
    containers: &'static [&'static str],
    buffer: Vec<u8>,
    seen_root: bool,
    depth: usize,
}

/// What is wrong, and at which byte.
type ErrorAt = (u64, String);

/// The local name of the root element, given the start of a document as UTF-8.
pub fn root(head: impl BufRead) -> Option<String> {
    let (mut reader, mut buffer) = (Reader::from_reader(head.take(HEAD_BYTES_MAX)), Vec::new());
    loop {
        match reader.read_event_into(&mut buffer).ok()? {
            Event::Start(tag) | Event::Empty(tag) => return Some(tag.local_name().as_ref().to_string()),
            Event::Eof => return None,
            _ => {}
        }
    }
}

/// Reads a small document whole, in any encoding.
pub fn parse(document: &[u8], bytes_max: usize) -> Result<Node, Error> {
    let mut trees = Trees::new(decoded(document), ANY, &[ANY], bytes_max);
    let root = trees.next().transpose()?.unwrap_or_default();
    trees.next().transpose().map(|_| root)
}

impl<R: BufRead> Iterator for Trees<R> {
    type Item = Result<Node, Error>;

    fn next(&mut self) -> Option<Self::Item> {
        // The parser quotes element names, which may be of any size.
        let error = |(position, reason): ErrorAt| Error { position, reason: reason.chars().take(200).collect() };
        self.read().map_err(error).transpose()
    }
}

impl<R: BufRead> Trees<R> {
    /// `input` is UTF-8, and `bytes_max` limits each tree.
    pub fn new(input: R, root: &'static str, wanted: &'static [&'static str], bytes_max: usize) -> Self {
        let mut reader = Reader::from_reader(LimitedReader { inner: input, limit: bytes_max, left: bytes_max });
        reader.config_mut().expand_empty_elements = true;
        Self { reader, root, wanted, containers: &[], buffer: Vec::new(), seen_root: false, depth: 0 }
    }

    /// Skips no element: enters the `containers`, whose names may be in any case, and reads every other one as a tree.
    /// Text directly in a container below the root is an error, because it may be an entry that has lost its tags.
    pub fn within(input: R, containers: &'static [&'static str], bytes_max: usize) -> Self {
        Self { containers, ..Self::new(input, ANY, &[ANY], bytes_max) }
    }

    /// The number of elements around the tree that was read last.
    pub fn depth(&self) -> usize {
        self.depth
    }

    /// The next wanted element.
    fn read(&mut self) -> Result<Option<Node>, ErrorAt> {
        let mut stack: Vec<Node> = Vec::new();
        loop {
            if stack.is_empty() {
                self.reader.get_mut().left = self.reader.get_ref().limit;
            }
            self.buffer.clear();
            let event = self.reader.read_event_into(&mut self.buffer);
            let position = self.reader.buffer_position();
            let bad = |reason: String| Err((position, reason));
            let is_in_list = stack.is_empty() && self.depth > 1 && !self.containers.is_empty();
            match event.map_err(|e| (position, e.to_string()))? {
                Event::Text(text) if is_in_list && !text.xml10_content().trim().is_empty() => return bad(LOOSE.into()),
                Event::CData(_) if is_in_list => return bad(LOOSE.into()),
                Event::Start(tag) => {
                    self.depth += 1;
                    let name = tag.local_name();
                    let name: &str = name.as_ref();
                    if self.seen_root && self.depth == 1 && self.root == ANY {
                        return bad("a second document follows the first".into());
                    }
                    if !self.seen_root && ![name, ANY].contains(&self.root) {
                        return bad(format!("the root element must be {}", self.root));
                    }
                    self.seen_root = true;
                    if self.depth > DEPTH_MAX {
                        return bad(format!("elements nest deeper than {DEPTH_MAX}"));
                    }
                    let is_wanted = || {
                        self.wanted.iter().any(|it| [name, ANY].contains(it))
                            && !self.containers.iter().any(|it| it.eq_ignore_ascii_case(name))
                    };
                    if !stack.is_empty() || is_wanted() {
                        stack.push(Node::new(&tag).map_err(|e| (position, e.to_string()))?);
                    }
                }
                Event::End(_) => {
                    self.depth = self.depth.saturating_sub(1);
                    if let Some(done) = stack.pop() {
                        match stack.last_mut() {
                            Some(parent) => parent.children.push(done),
                            None => return Ok(Some(done)),
                        }
                    }
                }
                Event::Text(text) => {
                    if let Some(node) = stack.last_mut() {
                        node.text.push_str(&text.xml10_content());
                    }
                }
                Event::CData(text) => {
                    if let Some(node) = stack.last_mut() {
                        node.text.push_str(&text.xml10_content());
                    }
                }
                Event::GeneralRef(reference) => {
                    let resolved = match reference.resolve_char_ref() {
                        Ok(Some(c)) => c,
                        Ok(None) => match &*reference {
                            "lt" => '<',
                            "gt" => '>',
                            "amp" => '&',
                            "apos" => '\'',
                            "quot" => '"',
                            _ => return bad("refers to a custom XML entity; these are not expanded".into()),
                        },
                        Err(e) => return bad(e.to_string()),
                    };
                    if let Some(node) = stack.last_mut() {
                        node.text.push(resolved);
                    }
                }
                Event::DocType(text) if text.contains(['[', '<']) || text.contains("ENTITY") => {
                    return bad("the DOCTYPE declares entities; none is expanded, remove the declaration".into());
                }
                Event::Eof if self.depth > 0 => return bad("the file ends inside an element, it is cut short".into()),
                Event::Eof if !self.seen_root && self.root == ANY => return bad("holds no XML element".into()),
                Event::Eof if !self.seen_root => return bad(format!("holds no element {}", self.root)),
                Event::Eof => return Ok(None),
                Event::Empty(_) | Event::DocType(_) | Event::Comment(_) | Event::Decl(_) | Event::PI(_) => {}
            }
        }
    }
}
