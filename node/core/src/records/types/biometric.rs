//! Biometric references. They share their crossing's token with its photographs, and are purged with them.

use model::base::ids::Token;
use model::records::biometric::Biometric;
use model::records::record::{RecordHeader, RecordKind};
use proto::v1;

use crate::records::{RecordType, Records};

impl RecordType for Biometric {
    const KIND: RecordKind = RecordKind::Biometric;
    type Message = v1::BiometricReference;

    fn name(&self) -> &str {
        ""
    }

    fn tokens(&self, records: &Records) -> Vec<Token> {
        vec![records.keys().ring().pictured(self.crossing)]
    }

    fn message(self, header: &RecordHeader) -> Self::Message {
        v1::BiometricReference {
            id: header.id.to_string(),
            modality: self.modality.to_string(),
            system: self.system,
            reference: self.reference,
            recorded_at: header.created.at.rfc3339_seconds(),
            recorded_by: header.created.by.to_string(),
        }
    }
}
