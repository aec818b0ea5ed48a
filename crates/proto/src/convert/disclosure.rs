//! Disclosures: converts requests to model types, and entries and cases to response messages.

use model::audit::disclosure::{
    Basis, CaseText, Condition, DisclosedRecord, Disclosure, DisclosureCase, Inquiry, Origin, Recipient,
};
use model::base::error::Invalid;
use model::base::ids::RecordId;
use model::base::limits::AUTHORITY_CHARS_MAX;
use model::base::time::UnixMillis;
use model::records::record::Stamp;

use crate::v1;

/// The id of a record or case in a field.
pub fn id(field: &str, text: &str) -> Result<RecordId, Invalid> {
    text.parse().map_err(|error: Invalid| Invalid::new(field, error.reason))
}

/// Parses the recipient of a disclosure.
pub fn recipient_from(message: Option<v1::DisclosureRecipient>) -> Result<Recipient, Invalid> {
    let v1::DisclosureRecipient { name, agency, address } = message.unwrap_or_default();
    let to = Recipient { name, agency, address };
    to.validate().map_err(|error| error.within("to"))?;
    Ok(to)
}

/// Parses the legal basis of a disclosure.
pub fn basis_from(message: v1::DisclosureBasis) -> Result<Basis, Invalid> {
    let basis = || -> Result<Basis, Invalid> {
        let basis = Basis::new(coded!(Condition, "condition", message.condition)?, message.reference);
        basis.validate()?;
        Ok(basis)
    };
    basis().map_err(|error| error.within("basis"))
}

/// Parses how an external requester made their inquiry.
fn inquiry(text: &str) -> Result<Inquiry, Invalid> {
    match Inquiry::from_code(text) {
        Some(inquiry) if inquiry != Inquiry::Online => Ok(inquiry),
        _ => Err(Invalid::new("inquiry", "must be written or oral".into())),
    }
}

/// Parses the text of a case.
pub fn case_text_from(message: &v1::RequestDisclosureRequest) -> Result<CaseText, Invalid> {
    let text = CaseText {
        inquiry: inquiry(&message.inquiry)?,
        to: recipient_from(message.to.clone())?,
        need: message.need.clone(),
        intended_use: message.intended_use.clone(),
        authority: message.authority.clone(),
    };
    text.validate()?;
    Ok(text)
}

/// Parses a past oral or written disclosure. The caller adds its record.
pub fn disclosure_from(
    message: &v1::RecordDisclosureRequest,
    given_by: &str,
    now: UnixMillis,
) -> Result<Disclosure, Invalid> {
    let at = match message.disclosed_at.as_str() {
        "" => now,
        text => UnixMillis::read("disclosed_at", text)?,
    };
    if at > now {
        return Err(Invalid::new("disclosed_at", "is in the future".into()));
    }
    for (field, text) in [("purpose", &message.purpose), ("nature", &message.nature)] {
        let length = text.chars().count();
        if text.trim().is_empty() || length > AUTHORITY_CHARS_MAX {
            let reason = format!("has {length} characters, must have 1 to {AUTHORITY_CHARS_MAX}");
            return Err(Invalid::new(field, reason));
        }
    }
    Ok(Disclosure {
        origin: Origin::ByHand.number(),
        inquiry: inquiry(&message.inquiry)?.number(),
        at_ms: at.0,
        to: recipient_from(message.to.clone())?,
        given_by: given_by.to_string(),
        purpose: message.purpose.clone(),
        nature: message.nature.clone(),
        basis: basis_from(message.basis.clone().unwrap_or_default())?,
        records: Vec::new(),
    })
}

fn recipient_to(to: &Recipient) -> v1::DisclosureRecipient {
    v1::DisclosureRecipient { name: to.name.clone(), agency: to.agency.clone(), address: to.address.clone() }
}

fn basis_to(basis: &Basis) -> v1::DisclosureBasis {
    let condition = basis.condition().map_or(basis.condition.to_string(), |condition| condition.to_string());
    v1::DisclosureBasis { condition, reference: basis.reference.clone() }
}

/// Converts an entry to a message. The caller adds its position in the log.
pub fn entry_to(disclosure: &Disclosure, record: &DisclosedRecord) -> v1::DisclosureEntry {
    let v1::DisclosureBasis { condition, reference } = basis_to(&disclosure.basis);
    let (origin, inquiry) = (disclosure.origin, disclosure.inquiry);
    v1::DisclosureEntry {
        disclosed_at: UnixMillis(disclosure.at_ms).rfc3339(),
        origin: Origin::from_number(origin).map_or(origin.to_string(), |origin| origin.to_string()),
        inquiry: Inquiry::from_number(inquiry).map_or(inquiry.to_string(), |inquiry| inquiry.to_string()),
        record: RecordId(record.id).to_string(),
        version: record.version,
        subject: record.subject.clone(),
        to: Some(recipient_to(&disclosure.to)),
        given_by: disclosure.given_by.clone(),
        purpose: disclosure.purpose.clone(),
        nature: disclosure.nature.clone(),
        system: record.system().to_string(),
        component: record.component.clone(),
        condition,
        reference,
        ..Default::default()
    }
}

/// Converts a case and its text to a message.
pub fn case_to(case: &DisclosureCase, text: &CaseText) -> v1::DisclosureCase {
    let stamp = |stamp: &Stamp| v1::StampRecord { by: stamp.by.to_string(), at: stamp.at.rfc3339() };
    let decided = case.decided.as_ref();
    v1::DisclosureCase {
        id: case.id.to_string(),
        stage: case.stage().to_string(),
        record: case.record.to_string(),
        to: Some(recipient_to(&text.to)),
        inquiry: text.inquiry.to_string(),
        need: text.need.clone(),
        intended_use: text.intended_use.clone(),
        authority: text.authority.clone(),
        basis: decided.and_then(|decided| decided.basis.as_ref()).map(basis_to),
        requested: Some(stamp(&case.requested)),
        decided: decided.map(|decided| stamp(&decided.by)),
        used: case.used.as_ref().map(|used| stamp(&used.by)),
        record_version: case.used.as_ref().map_or(0, |used| used.record_version),
        version: case.version,
    }
}

/// Converts a case's recipient to a message.
pub fn told_to(text: &CaseText) -> v1::DisclosureRecipient {
    recipient_to(&text.to)
}
