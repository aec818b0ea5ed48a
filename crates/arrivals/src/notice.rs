//! What a message says, whatever its format. Text that was not sent is empty, and codes are those of the API.

/// The kind of a message.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Enoad,
    Eapis,
    Cancellation,
}

impl Kind {
    /// Its name for people.
    pub fn name(self) -> &'static str {
        match self {
            Self::Enoad => "eNOAD",
            Self::Eapis => "eAPIS",
            Self::Cancellation => "Cancellation",
        }
    }
}

/// What a message does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    /// Adds or corrects its travellers, and removes nobody.
    List,
    Cancel,
    CancelJourney,
}

/// One message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Notice {
    pub kind: Kind,
    pub action: Action,
    /// The sender's `NOTICE_ID`.
    pub id: String,
    pub journey: Journey,
    pub travellers: Vec<Traveller>,
    pub warnings: Vec<String>,
}

/// One trip. Times are local.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Journey {
    pub mode: String,
    pub carrier: String,
    pub number: String,
    pub origin: String,
    pub destination: String,
    pub departure: String,
    pub arrival: String,
}

/// A passenger or a member of the crew.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Traveller {
    pub surname: String,
    pub given_names: String,
    /// Further names in the same element, as when two persons were merged. They are screened too.
    pub other_names: Vec<String>,
    pub birth_date: String,
    pub sex: String,
    pub nationality: String,
    /// Passports come first.
    pub documents: Vec<Document>,
    pub is_crew: bool,
    pub locator: String,
    pub cabin: String,
    pub residence: String,
    pub embarkation: String,
    pub debarkation: String,
    pub address: String,
    /// Why the data cannot be relied on. Any problem prevents the result `board`.
    pub problems: Vec<String>,
}

/// A document that a traveller holds.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Document {
    /// `passport`, `visa`, or empty, which matches a lookout's document of any kind.
    pub kind: &'static str,
    pub number: String,
    pub country: String,
    pub expires: String,
}

/// Why a message cannot be read. It quotes no value.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error("XML: {0}")]
    Syntax(#[from] xml::Error),
    #[error("{field}: {cause}")]
    Field { field: String, cause: String },
}

impl Error {
    /// An error in the element or attribute at a path.
    pub fn field(field: impl Into<String>, cause: impl Into<String>) -> Self {
        Self::Field { field: field.into(), cause: cause.into() }
    }
}
