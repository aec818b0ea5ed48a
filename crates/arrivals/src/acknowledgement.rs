//! Our own answer to a message, which also carries boarding results that change later.

use xml::escaped;

use crate::Journey;

const NAMESPACE: &str = "urn:portcullis:arrivals:1";

/// Why an acknowledgement is sent.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Status {
    /// The message is stored. That clears nobody: each traveller has a result.
    Accepted,
    #[default]
    Rejected,
    /// A traveller's result has changed.
    Changed,
}

/// A traveller's boarding result.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Outcome {
    pub id: String,
    pub surname: String,
    pub given_names: String,
    pub locator: String,
    pub result: String,
    pub sequence: u32,
    pub problems: Vec<String>,
}

/// The element `Acknowledgement` of `arrivals.xsd`. Empty values are left out.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Acknowledgement {
    pub status: Status,
    /// The digest of the message that it answers.
    pub message: String,
    pub notice_id: String,
    pub error: String,
    pub warnings: Vec<String>,
    pub journey: Option<Journey>,
    pub travellers: Vec<Outcome>,
}

fn elements<'a>(indent: &str, values: impl IntoIterator<Item = (&'a str, &'a String)>) -> String {
    let stated = values.into_iter().filter(|(_, value)| !value.is_empty());
    String::from_iter(stated.map(|(name, value)| format!("{indent}<{name}>{}</{name}>\n", escaped(value))))
}

impl Acknowledgement {
    /// The document, in UTF-8.
    pub fn to_xml(&self) -> String {
        let status = String::from(match self.status {
            Status::Accepted => "accepted",
            Status::Rejected => "rejected",
            Status::Changed => "changed",
        });
        let mut text = format!("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n<Acknowledgement xmlns=\"{NAMESPACE}\">\n");
        let head =
            [("Status", &status), ("Message", &self.message), ("NoticeId", &self.notice_id), ("Error", &self.error)];
        text += &elements("  ", head.into_iter().chain(self.warnings.iter().map(|it| ("Warning", it))));
        if let Some(Journey { mode, carrier, number, origin, destination, departure, arrival }) = &self.journey {
            let names = ["Mode", "Carrier", "Number", "Origin", "Destination", "Departure", "Arrival"];
            let values = names.into_iter().zip([mode, carrier, number, origin, destination, departure, arrival]);
            text += &format!("  <Journey>\n{}  </Journey>\n", elements("    ", values));
        }
        for Outcome { id, surname, given_names, locator, result, sequence, problems } in &self.travellers {
            let (names, sequence) =
                (["Id", "Surname", "GivenNames", "Locator", "Result", "Sequence"], sequence.to_string());
            let values = names.into_iter().zip([id, surname, given_names, locator, result, &sequence]);
            let values = values.chain(problems.iter().map(|it| ("Problem", it)));
            text += &format!("  <Traveller>\n{}  </Traveller>\n", elements("    ", values));
        }
        text + "</Acknowledgement>\n"
    }
}
