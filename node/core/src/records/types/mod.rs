//! [`RecordType`]: what a kind of record supplies to the shared handlers.

mod biometric;
mod case;
mod document;
mod image;
mod manifest;
mod subject;

use model::base::codec::Stored;
use model::base::error::Warning;
use model::base::ids::Token;
use model::records::case::Case;
use model::records::crossing::Crossing;
use model::records::image::Image;
use model::records::lookout::SubjectKind;
use model::records::record::{Draft, RecordHeader, RecordKind, StoredRecord};
use model::records::subject::{Discrepancy, SubjectRecord};
use model::records::travel_document::TravelDocument;
use model::screening::entry::PaperKind;
use model::screening::manifest::Passenger;

use super::{Heading, Records};
use crate::runtime::error::ApiError;

/// The body of a kind of record. The handlers in `services/writing/handlers.rs` create, read, list and change it, with
/// history, visibility, audit and disclosure accounting.
pub trait RecordType: Stored + Send + Sync {
    const KIND: RecordKind;
    /// One version as the API returns it.
    type Message: Send;

    /// The name that disclosure accounting and link graphs show; empty if it has none.
    fn name(&self) -> &str;
    /// The tokens that find it.
    fn tokens(&self, records: &Records) -> Vec<Token>;
    /// Converts it for a caller who may see it.
    fn message(self, header: &RecordHeader) -> Self::Message;

    /// Overridden where one body type serves two kinds.
    fn kind(&self) -> RecordKind {
        Self::KIND
    }

    /// What the record is about. Defaults to a person, which is safe because showing a person's record counts as a
    /// disclosure.
    fn subject(&self) -> SubjectKind {
        SubjectKind::Person
    }

    /// Warnings for the writer about content that is stored but should be checked.
    fn warnings(&self) -> Vec<Warning> {
        Vec::new()
    }

    /// The kind and the issuer, if it is a visa or a travel authorisation that is neither reported nor denied.
    fn valid_paper(&self) -> Option<(PaperKind, String)> {
        None
    }
}

impl Records {
    /// Encrypts a body for a command. Await `Keys::ready_for` its dataset first.
    pub fn encrypt(&self, heading: Heading, body: &impl RecordType) -> Result<Draft, ApiError> {
        let mut tokens = body.tokens(self);
        tokens.sort_unstable();
        Ok(Draft { tokens, ..self.draft_of(heading, body, &[])? })
    }

    /// The name in a record of any kind.
    pub fn display_name(&self, record: &StoredRecord) -> Result<String, ApiError> {
        match record.header.kind {
            RecordKind::Subject => self.name_in::<SubjectRecord>(record),
            RecordKind::Note => self.name_in::<Discrepancy>(record),
            RecordKind::TravelDocument | RecordKind::EnhancedDocument => self.name_in::<TravelDocument>(record),
            RecordKind::Image => self.name_in::<Image>(record),
            RecordKind::Lookout => Ok(self.decrypt_lookout(record)?.display_name().to_owned()),
            RecordKind::Crossing => Ok(self.decrypt_as::<Crossing>(record)?.name.unwrap_or_default()),
            RecordKind::Secondary
            | RecordKind::Moir
            | RecordKind::Cmir
            | RecordKind::Seizure
            | RecordKind::Warning
            | RecordKind::I94
            | RecordKind::Redress
            | RecordKind::Check => self.name_in::<Case>(record),
            RecordKind::Manifest => self.name_in::<Passenger>(record),
            RecordKind::Link | RecordKind::Biometric | RecordKind::Flight => Ok(String::new()),
        }
    }

    fn name_in<T: RecordType>(&self, record: &StoredRecord) -> Result<String, ApiError> {
        Ok(self.decrypt_as::<T>(record)?.name().to_owned())
    }
}
