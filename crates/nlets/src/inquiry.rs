//! All messages about the subjects of one query, and the answer that their replies make.

use std::collections::BTreeSet;

use crate::error::{Error, invalid};
use crate::message::{BYTES_MAX, Header, element};
use crate::query::{Query, Question, Subject, Term};
use crate::reply::{self, Record};
use crate::sender::Sender;
use crate::text::tag;

/// The most messages of one inquiry.
const MESSAGES_MAX: usize = 512;
/// The most text in the records of one answer.
const TEXT_BYTES_MAX: usize = 4 << 20;

/// Why a criminal history is asked for.
#[derive(Debug, Clone)]
pub struct Purpose {
    /// One letter, such as C for criminal justice.
    pub code: String,
    /// Who asks.
    pub attention: String,
}

/// What the replies said.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Answer {
    pub records: Vec<Record>,
    /// What was not checked, and why. It quotes no value.
    pub gaps: BTreeSet<String>,
    /// How many replies were understood.
    pub understood: usize,
}

impl Answer {
    /// Whether everything was checked, and nothing is a reason to refer.
    pub fn is_clear(&self) -> bool {
        self.gaps.is_empty() && self.records.iter().all(|it| it.category.is_advisory())
    }
}

/// Send what [`Inquiry::unsent`] gives until it gives nothing, and hand each reply to [`Inquiry::receive`].
pub struct Inquiry<'a> {
    sender: &'a Sender,
    id: &'a str,
    purpose: Option<Purpose>,
    asked: Vec<(usize, Question)>,
    unsent: Vec<Query>,
    /// The control fields of the messages without a reply.
    open: BTreeSet<String>,
    answer: Answer,
}

impl<'a> Inquiry<'a> {
    /// `id` is unique to the query. With a purpose, only criminal histories are asked for.
    pub fn new(sender: &'a Sender, id: &'a str, subjects: &[Subject], purpose: Option<Purpose>) -> Self {
        let (is_history, answer) = (purpose.is_some(), Answer::default());
        let mut inquiry = Self { sender, id, purpose, asked: vec![], unsent: vec![], open: BTreeSet::new(), answer };
        if subjects.is_empty() {
            inquiry.gap("the query has no subject");
        }
        for (at, subject) in subjects.iter().enumerate() {
            for questions in subject.questions(sender, is_history) {
                match questions {
                    Ok(questions) => questions.into_iter().for_each(|it| inquiry.ask(at, it)),
                    Err(error) => inquiry.gap(format!("not sent: {error}")),
                }
            }
        }
        inquiry
    }

    fn gap(&mut self, text: impl Into<String>) {
        self.answer.gaps.insert(text.into());
    }

    fn ask(&mut self, subject: usize, question: Question) {
        if self.asked.iter().any(|(of, it)| *of == subject && *it == question) {
            return;
        }
        if self.asked.len() >= MESSAGES_MAX {
            return self.gap(format!("not sent: messages beyond the first {MESSAGES_MAX}"));
        }
        let (key, to, term) = &question;
        let control = tag(&format!("{} {} {question:?}", self.id, self.asked.len()));
        let header = Header { key: key.to_string(), from: self.sender.ori.clone(), to: to.clone(), control };
        let purpose = self.purpose.as_ref().map(|it| {
            element("n2:PurposeCode", &it.code) + &element("n2:ResponseAttentionDescriptionText", &it.attention)
        });
        let xml = header.write(&(purpose.unwrap_or_default() + &term.xml()));
        self.open.insert(header.control.clone());
        self.unsent.push(Query { header, subject, echoes: term.echoes(to), xml });
        self.asked.push((subject, question));
    }

    /// The messages to send now. A reply can lead to more.
    pub fn unsent(&mut self) -> Vec<Query> {
        std::mem::take(&mut self.unsent)
    }

    /// Notes why a message got no reply.
    pub fn fail(&mut self, query: &Query, cause: &impl std::fmt::Display) {
        self.open.remove(&query.header.control);
        self.gap(format!("{}: {cause}", query.key()));
    }

    pub fn receive(&mut self, query: &Query, reply: &[u8]) {
        let read = xml::parse(reply, BYTES_MAX).map_err(Error::from);
        let reading = match read.and_then(|root| reply::read(query, &root, &self.sender.valid)) {
            Ok(reading) => reading,
            Err(error) => return self.fail(query, &error),
        };
        self.open.remove(&query.header.control);
        match &reading.doubt {
            Some(doubt) => self.fail(query, doubt),
            None => self.answer.understood += 1,
        }
        for id in reading.state_ids {
            self.ask(query.subject, ("FQ", id.chars().take(2).collect(), Term::StateId(id)));
        }
        for record in reading.records {
            let records = &mut self.answer.records;
            if records.iter().map(|it| it.text.len()).sum::<usize>() > TEXT_BYTES_MAX {
                return self.fail(query, &invalid("the replies", "have more text than can be kept"));
            }
            if !records.contains(&record) {
                records.push(record);
            }
        }
    }

    pub fn finish(mut self) -> Answer {
        if !self.open.is_empty() {
            self.gap(format!("{} of {} messages have no reply", self.open.len(), self.asked.len()));
        }
        self.answer
    }
}
