//! Finds the messages among envelopes, telex headers and mail footers, and cuts them into segments.

use super::segment::{ENVELOPE_TAGS, Segment, Separators};
use super::text::Text;
use super::{dates, repair};
use crate::date::number;
use crate::problem::check_limit;
use crate::{Envelope, MAX_MESSAGES, MAX_SEGMENT_BYTES, MAX_SEGMENTS, Parties, Problem, ReadError};

/// No valid envelope segment is longer.
const ENVELOPE_BYTES: usize = 512;
/// The components of a party in UNB, in syntax version 4.
const PARTY_COMPONENTS: usize = 4;
const MISSING_TRAILER: &str = "the message ends here without UNT; travellers may be missing";

pub struct Message<'a> {
    pub envelope: Envelope,
    pub parties: Parties,
    /// Letters outside ASCII are in a character set that was not decoded.
    pub unknown_charset: bool,
    pub header: Segment<'a>,
    pub body: Vec<Segment<'a>>,
    /// UNT, or why it was not reached.
    pub trailer: Result<Segment<'a>, Problem>,
}

/// Returns the messages in a text, and the problems that suggest that other messages were lost.
pub fn frame(text: &Text) -> Result<(Vec<Message<'_>>, Vec<Problem>), ReadError> {
    let mut framer = Framer {
        guessed: text.guessed,
        separators: Separators::DEFAULT,
        announced: false,
        interchange: None,
        after_header: usize::MAX,
        segments: 0,
        envelope_segments: 0,
        messages: Vec::new(),
        lost: Vec::new(),
    };
    let mut rest = text.unfolded.as_str();
    while let Some(first) = rest.chars().next() {
        rest = &rest[framer.step(rest)?.max(first.len_utf8())..];
    }
    framer.abandon_interchange();
    if framer.messages.is_empty() { Err(ReadError::NoMessage) } else { Ok((framer.messages, framer.lost)) }
}

#[derive(Clone, Default)]
struct Interchange {
    envelope: Envelope,
    parties: Parties,
    unknown_charset: bool,
    messages_before: usize,
}

struct Framer<'a> {
    /// Some bytes were not Unicode and were read as Windows-1252.
    guessed: bool,
    separators: Separators,
    /// A UNA has set the separators of the next interchange.
    announced: bool,
    interchange: Option<Interchange>,
    /// The length of the text that remains after the latest UNB or UNG. While more remains, the scan is inside that
    /// segment.
    after_header: usize,
    segments: usize,
    envelope_segments: usize,
    messages: Vec<Message<'a>>,
    lost: Vec<Problem>,
}

impl<'a> Framer<'a> {
    /// Looks at one position outside a message, and returns the length of the message that starts there, or 0.
    /// Envelope segments are not skipped, so that one without a terminator cannot hide what follows it.
    fn step(&mut self, rest: &'a str) -> Result<usize, ReadError> {
        if !rest.starts_with(['U', 'N', 'T']) {
            return Ok(0);
        }
        if let Some(separators) = Separators::announced(rest) {
            (self.separators, self.announced) = (separators, true);
        } else if let Some(implied) = Separators::implied(rest)
            && (!self.announced || implied.element != self.separators.element)
        {
            self.separators = implied;
        }
        let Some((tag, after)) = rest.split_at_checked(3) else { return Ok(0) };
        let next = after.bytes().find(|byte| *byte != b' ');
        let separated = next == Some(self.separators.element);
        // The name of a sender or recipient may end in a tag (NEPTUNE ends in UNE), so ignore tags inside UNB and UNG.
        if rest.len() > self.after_header && !(tag == "UNH" && self.names_message_type(rest)) {
            return Ok(0);
        }
        match tag {
            "UNH" if separated => return self.message(rest),
            "UNB" | "UNG" | "UNE" | "UNZ" if separated => self.envelope(rest)?,
            "NAD" | "TIF" if separated || next == Some(b'+') => self.lose("there are travellers outside any message"),
            _ => {}
        }
        Ok(0)
    }

    fn names_message_type(&self, rest: &'a str) -> bool {
        let raw = self.up_to_terminator(rest, ENVELOPE_BYTES).0;
        self.separators.split(raw, self.separators.element).nth(2).is_some_and(repair::is_message_type)
    }

    fn envelope(&mut self, rest: &'a str) -> Result<(), ReadError> {
        self.envelope_segments += 1;
        check_limit(self.envelope_segments, 4 * MAX_MESSAGES, "envelope segments")?;
        let segment = self.segment(self.up_to_terminator(rest, ENVELOPE_BYTES).0, 0, true);
        if matches!(segment.tag, "UNB" | "UNG") {
            self.after_header = rest.len() - segment.raw.len();
        }
        if segment.tag == "UNB" {
            self.abandon_interchange();
            let date = dates::year_first(&segment.code(4, 0), dates::HORIZON);
            let envelope = Envelope {
                sender: segment.text(2, 0),
                recipient: segment.text(3, 0),
                prepared: date.and_then(|date| dates::with_time(date, &segment.code(4, 1))),
                reference: segment.text(5, 0),
                // Version 4 adds a syntax test, an echo request and an echo response.
                test: matches!(segment.code(11, 0).as_str(), "1" | "2" | "3" | "4"),
            };
            let party = |element| segment.components(element).take(PARTY_COMPONENTS).collect();
            let parties = Parties::new(party(2), party(3));
            let latin = matches!(segment.qualifier().as_str(), "UNOA" | "UNOB" | "UNOC" | "IATA" | "IATB");
            let (unknown_charset, messages_before) = (self.guessed && !latin, self.messages.len());
            self.interchange = Some(Interchange { envelope, parties, unknown_charset, messages_before });
            self.announced = false;
            return Ok(());
        }
        let received = self.messages.len() - self.interchange.as_ref().map_or(0, |open| open.messages_before);
        if segment.tag != "UNG" && number(&segment.qualifier()).is_some_and(|count: usize| count > received) {
            self.lose("the interchange counts more messages than it holds");
        }
        if segment.tag == "UNZ" {
            self.interchange = None;
        }
        Ok(())
    }

    fn abandon_interchange(&mut self) {
        if self.interchange.take().is_some() {
            self.lose("the interchange ends without UNZ; messages may be missing");
        }
    }

    fn lose(&mut self, cause: &str) {
        let cause = match self.messages.len() {
            0 => format!("before the first message, {cause}"),
            count => format!("after message {count}, {cause}"),
        };
        if self.lost.last().is_none_or(|last| last.cause != cause) {
            self.lost.push(Problem { message: 0, segment: 0, tag: "", cause });
        }
    }

    /// Reads from UNH up to the next envelope segment, and returns the length read.
    fn message(&mut self, text: &'a str) -> Result<usize, ReadError> {
        check_limit(self.messages.len() + 1, MAX_MESSAGES, "messages")?;
        let (mut segments, mut at) = (Vec::new(), 0);
        let trailer = 'message: loop {
            at = text.len() - text[at..].trim_start().len();
            if at == text.len() || Separators::announced(&text[at..]).is_some() {
                break Err(MISSING_TRAILER.to_string());
            }
            let (raw, terminated) = self.up_to_terminator(&text[at..], MAX_SEGMENT_BYTES);
            for piece in repair::pieces(raw, self.separators).into_iter().filter(|piece| !piece.is_empty()) {
                let whole = terminated && piece.end == raw.len();
                let segment = self.segment(&raw[piece.clone()], segments.len() + 1, whole);
                if !segments.is_empty() && ENVELOPE_TAGS.contains(&segment.tag) {
                    at += piece.start;
                    break 'message if segment.tag == "UNT" { Ok(segment) } else { Err(MISSING_TRAILER.to_string()) };
                }
                segments.push(segment);
            }
            check_limit(self.segments + segments.len(), MAX_SEGMENTS, "segments")?;
            at += raw.len() + usize::from(terminated);
            if !terminated && at < text.len() {
                break Err(format!("no terminator within {MAX_SEGMENT_BYTES} bytes; the rest was not read"));
            }
        };
        self.segments += segments.len();
        if let Some(last) = segments.last() {
            let trailer = trailer.map_err(|cause| last.problem(cause));
            let Interchange { envelope, parties, unknown_charset, .. } = self.interchange.clone().unwrap_or_default();
            let header = segments.remove(0);
            self.messages.push(Message { envelope, parties, unknown_charset, header, body: segments, trailer });
        }
        Ok(at)
    }

    /// At most `limit` bytes, and whether a terminator follows them.
    fn up_to_terminator(&self, text: &'a str, limit: usize) -> (&'a str, bool) {
        let window = (0..=limit.min(text.len())).rev().find_map(|end| text.get(..end)).unwrap_or_default();
        let end = self.separators.find(window.as_bytes(), self.separators.terminator);
        end.map_or((window, false), |end| (&window[..end], true))
    }

    fn segment(&self, raw: &'a str, number: usize, terminated: bool) -> Segment<'a> {
        let (message, separators) = (self.messages.len() as u32 + 1, self.separators);
        Segment { message, number: number as u32, tag: separators.tag(raw), raw, separators, terminated }
    }
}
