//! Travel documents. One that has expired stays active, so that a lane is told that it has expired.

use model::base::date::PartialDate;
use model::base::ids::Token;
use model::identity::number::normalise_number;
use model::records::record::{RecordHeader, RecordKind, Source};
use model::records::travel_document::paper::Paper;
use model::records::travel_document::{DocumentStatus, TravelDocument, TravelDocumentKind, feed_of};
use model::screening::entry::PaperKind;
use proto::convert::documents::travel_document_to;
use proto::convert::papers::paper_to;
use proto::v1;

use crate::records::{RecordType, Records};

impl Records {
    /// The token of a full date of birth, as it appears among the blocking keys of [`Self::blocking_key_tokens`].
    pub(crate) fn birth_token(&self, date: PartialDate) -> Token {
        self.keys().ring().clue(&date.to_string())
    }

    /// The token that all reported or denied visas and travel authorisations share.
    pub(crate) fn report_marker(&self) -> Token {
        self.keys().ring().clue("#reported-paper")
    }

    fn marker_of(&self, paper: &TravelDocument) -> Option<Token> {
        (paper.status != DocumentStatus::Valid).then(|| self.report_marker())
    }

    /// The token of the visas and travel authorisations that are tied to a passport with this number. It differs from
    /// the passport's own number token.
    pub fn passport_token(&self, number: &str) -> Token {
        self.keys().ring().clue(&format!("#passport {}", normalise_number(number)))
    }
}

impl RecordType for TravelDocument {
    const KIND: RecordKind = RecordKind::TravelDocument;
    type Message = v1::TravelDocumentRecord;

    fn name(&self) -> &str {
        self.display_name()
    }

    fn tokens(&self, records: &Records) -> Vec<Token> {
        // An enhanced document is found only by its number (R19).
        let blocking_keys =
            if self.kind.is_enhanced() { Vec::new() } else { records.blocking_key_tokens(&self.likeness()) };
        let is_visa = self.kind == TravelDocumentKind::Visa;
        let marker = Vec::from_iter(records.marker_of(self).filter(|_| is_visa));
        [records.numbers(&self.number_keys()), blocking_keys, marker].concat()
    }

    fn kind(&self) -> RecordKind {
        self.record_kind()
    }

    fn valid_paper(&self) -> Option<(PaperKind, String)> {
        let is_valid_visa = self.kind == TravelDocumentKind::Visa && self.status == DocumentStatus::Valid;
        is_valid_visa.then(|| (PaperKind::Visa, self.country.clone()))
    }

    fn message(self, header: &RecordHeader) -> Self::Message {
        let source = header.source.as_ref();
        let feed = |source: &Source| feed_of(&source.list).unwrap_or(source.list.as_str()).to_string();
        v1::TravelDocumentRecord {
            id: header.id.to_string(),
            version: header.version,
            state: header.state.to_string(),
            owner: header.owner.to_string(),
            source: source.map(feed).unwrap_or_default(),
            source_ref: source.map(|source| source.reference.clone()).unwrap_or_default(),
            created_at: header.created.at.rfc3339(),
            created_by: header.created.by.to_string(),
            updated_at: header.updated.at.rfc3339(),
            updated_by: header.updated.by.to_string(),
            document: Some(travel_document_to(&self)),
            audit: None,
        }
    }
}

impl RecordType for Paper {
    const KIND: RecordKind = RecordKind::TravelDocument;
    type Message = v1::PaperRecord;

    fn name(&self) -> &str {
        self.document.display_name()
    }

    fn tokens(&self, records: &Records) -> Vec<Token> {
        let mut tokens = self.document.tokens(records);
        tokens.extend(self.annex.passport.as_ref().map(|it| records.passport_token(&it.number)));
        tokens.extend(records.marker_of(&self.document).filter(|_| self.is_authorisation()));
        tokens
    }

    fn kind(&self) -> RecordKind {
        self.document.record_kind()
    }

    fn valid_paper(&self) -> Option<(PaperKind, String)> {
        if self.is_authorisation() && self.document.status == DocumentStatus::Valid {
            return Some((PaperKind::Authorisation, self.document.country.clone()));
        }
        self.document.valid_paper()
    }

    fn message(self, header: &RecordHeader) -> Self::Message {
        let v1::Paper { document, passport_number, passport_country, restricted } = paper_to(&self);
        let record = Some(v1::TravelDocumentRecord { document, ..self.document.message(header) });
        v1::PaperRecord { record, passport_number, passport_country, restricted, audit: None }
    }
}
