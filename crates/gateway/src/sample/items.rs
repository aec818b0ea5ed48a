//! Checks items as a node does, except against its records, reference tables and agreements.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use model::access::interface::{BODY_BYTES_MAX, Declaration, ItemKind};
use model::base::error::Invalid;
use model::base::ids::{PortId, UserId};
use model::base::limits::IMAGE_BYTES_MAX;
use model::base::time::UnixMillis;
use model::records::record::Stamp;
use prost::Message;
use proto::convert::cases::{details_from, people_from};
use proto::convert::subjects::Writer;
use proto::items::{Operation, classify, document, lookout, read, subject, take_photograph};
use proto::v1;
use proto::v1::case_details::Of;

use super::{Flaw, Report, manifests};
use crate::format::Decoded;

pub(super) fn check(report: &mut Report, declaration: &Declaration, decoded: Decoded, now: UnixMillis) {
    report.faults.extend(decoded.rejected.iter().map(|it| Flaw::of_reason(&it.reason)));
    report.read += decoded.items.len();
    if decoded.items.is_empty() && decoded.rejected.is_empty() {
        report.warnings.push(Flaw::of_file("the message has no items, so it only shows that the partner is alive"));
    }
    for (item, row) in decoded.items.into_iter().zip(decoded.rows.into_iter().chain(1..)) {
        match problems(declaration, item, now) {
            Ok(problems) => report.faults.extend(problems.into_iter().map(|it| Flaw::of(Some(row), it))),
            Err(error) => report.faults.push(Flaw::of(Some(row), error)),
        }
    }
}

/// Fails if the item would be refused. Otherwise returns the faults of its photograph or its travellers.
fn problems(declaration: &Declaration, mut item: v1::InterfaceItem, now: UnixMillis) -> Result<Vec<Invalid>, Invalid> {
    if item.encoded_len() > BODY_BYTES_MAX {
        return Err(Invalid::new("data", format!("is larger than {} KiB", BODY_BYTES_MAX >> 10)));
    }
    let (data_type, kind) = classify(declaration, &mut item)?;
    if Operation::of(&item) == Operation::Delete {
        return Ok(Vec::new());
    }
    let photograph = take_photograph(kind, &mut item.data);
    let (name, data, user) = (kind.message(), item.data.as_str(), UserId::new("sample")?);
    let content = match kind {
        ItemKind::Lookout => lookout(read(name, data)?).map(drop),
        ItemKind::Subject => {
            let writer = Writer { user, agency: declaration.partner.clone(), written: now, now };
            subject(read(name, data)?, &writer).map(drop)
        }
        ItemKind::TravelDocument => document(data_type, read(name, data)?, now).map(drop),
        ItemKind::Crossing => crossing(&read(name, data)?, now),
        ItemKind::Secondary | ItemKind::Cmir | ItemKind::I94 | ItemKind::Moir => {
            case(kind, &read(name, data)?, &Stamp { by: user, at: now })
        }
        ItemKind::Manifest => {
            let travellers = manifests::problems(read(name, data)?, now).map_err(|error| error.within("data"))?;
            let each = travellers.into_iter().enumerate().flat_map(|(at, problems)| {
                problems.into_iter().map(move |it| it.within(&format!("data.travellers[{at}]")))
            });
            return Ok(each.collect());
        }
    };
    content.map_err(|error| error.within("data"))?;
    Ok(Vec::from_iter(photograph.and_then(|it| check_photograph(it.as_str()).err())))
}

/// An empty photograph is valid, and removes the stored one.
fn check_photograph(text: Option<&str>) -> Result<(), Invalid> {
    let invalid = |cause: String| Invalid::new("data.photograph", cause);
    let content = text.and_then(|text| STANDARD.decode(text).ok()).ok_or_else(|| invalid("is not Base64".into()))?;
    if !content.is_empty() {
        portrait::viewable(&content, IMAGE_BYTES_MAX, || false).map_err(|error| invalid(error.to_string()))?;
    }
    Ok(())
}

fn missing(field: &str) -> Invalid {
    Invalid::new(field, "is missing".into())
}

fn check_past(field: &str, text: &str, now: UnixMillis) -> Result<(), Invalid> {
    if UnixMillis::read(field, text)? > now { Err(Invalid::new(field, "lies in the future".into())) } else { Ok(()) }
}

fn crossing(it: &v1::CrossingRecord, now: UnixMillis) -> Result<(), Invalid> {
    check_past("at", &it.at, now)?;
    PortId::new(&it.port)?;
    if it.name.is_empty() && it.document.is_empty() && it.plate.is_empty() {
        return Err(Invalid::new("name", "is missing, and so are document and plate".into()));
    }
    if it.disposition.trim().is_empty() { Err(missing("disposition")) } else { Ok(()) }
}

fn case(kind: ItemKind, it: &v1::CaseRecord, stamp: &Stamp) -> Result<(), Invalid> {
    PortId::new(&it.port)?;
    people_from(&it.people)?;
    if !it.created_at.is_empty() {
        check_past("created_at", &it.created_at, stamp.at)?;
    }
    let details = it.details.as_ref().ok_or_else(|| missing("details"))?;
    match (kind, &details.of) {
        (ItemKind::Secondary, Some(Of::Secondary(_))) if it.people.is_empty() => Err(missing("people")),
        (ItemKind::Secondary, Some(Of::Secondary(sent))) => {
            sent.outcome.as_ref().map(|_| ()).ok_or_else(|| missing("details.secondary.outcome"))
        }
        (ItemKind::Cmir, Some(Of::Cmir(_))) | (ItemKind::I94, Some(Of::I94(_))) => {
            // A node takes a term that is not stated from its reference table.
            let lacks_term = matches!(&details.of, Some(Of::I94(sent)) if sent.admit_until.trim().is_empty());
            match details_from(details, stamp) {
                Err(error) if !(lacks_term && error.field.ends_with("admit_until")) => Err(error.within("details")),
                _ => Ok(()),
            }
        }
        _ => Err(missing(&format!("details.{kind}"))),
    }
}
