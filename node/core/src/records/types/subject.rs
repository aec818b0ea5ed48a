//! Subject records, and notes on records of any kind.

use model::base::error::Warning;
use model::base::ids::Token;
use model::records::lookout::SubjectKind;
use model::records::record::{RecordHeader, RecordKind};
use model::records::subject::{Discrepancy, SubjectRecord};
use proto::convert::subjects::{discrepancy_shown, subject_shown};
use proto::v1;

use crate::records::{RecordType, Records, message_of};

impl RecordType for SubjectRecord {
    const KIND: RecordKind = RecordKind::Subject;
    type Message = v1::SubjectRecord;

    fn name(&self) -> &str {
        self.display_name()
    }

    fn tokens(&self, records: &Records) -> Vec<Token> {
        [records.numbers(&self.number_keys()), records.blocking_key_tokens(&self.likeness())].concat()
    }

    fn message(self, header: &RecordHeader) -> Self::Message {
        v1::SubjectRecord { subject: Some(subject_shown(&self)), ..message_of!(SubjectRecord, header) }
    }

    fn subject(&self) -> SubjectKind {
        self.details.subject()
    }

    fn warnings(&self) -> Vec<Warning> {
        SubjectRecord::warnings(self)
    }
}

impl RecordType for Discrepancy {
    const KIND: RecordKind = RecordKind::Note;
    type Message = v1::DiscrepancyNote;

    fn name(&self) -> &str {
        &self.name
    }

    fn tokens(&self, records: &Records) -> Vec<Token> {
        vec![records.keys().ring().noted(self.record)]
    }

    fn message(self, header: &RecordHeader) -> Self::Message {
        v1::DiscrepancyNote {
            id: header.id.to_string(),
            noted_at: header.created.at.rfc3339(),
            noted_by: header.created.by.to_string(),
            ..discrepancy_shown(&self)
        }
    }
}
