//! Reads the details of a new or revised case.

use model::base::error::Invalid;
use model::base::limits::NARRATIVE_CHARS_MAX;
use model::base::time::UnixMillis;
use model::records::case::check::{Check, CheckPurpose};
use model::records::case::cmir::{Cmir, Instrument, InstrumentKind};
use model::records::case::i94::{AdmitUntil, Form, I94, RESIDENT_CLASSES};
use model::records::case::moir::Moir;
use model::records::case::redress::{Redress, RedressRequest, Route};
use model::records::case::seizure::{Custody, Dates, Item, ItemKind, Seizure};
use model::records::case::warning::WrittenWarning;
use model::records::case::{Cents, Day, Details};
use model::records::crossing::Direction;
use model::records::record::Stamp;

use super::{each, line, maybe, prose, remark};
use crate::v1;
use crate::v1::case_details::Of;

/// Errors name a field under the kind, such as `cmir.direction`.
pub fn details_from(details: &v1::CaseDetails, stamp: &Stamp) -> Result<Details, Invalid> {
    let now = stamp.at;
    let (kind, details) = match &details.of {
        None => return Err(Invalid::new("of", "give one of moir, cmir, seizure, warning, i94, redress, check".into())),
        Some(Of::Secondary(_)) => return Err(Invalid::new("secondary", "is opened by a referral at primary".into())),
        Some(Of::Moir(it)) => ("moir", moir(it, now).map(Details::Moir)),
        Some(Of::Cmir(it)) => ("cmir", cmir(it).map(Details::Cmir)),
        Some(Of::Seizure(it)) => ("seizure", seizure(it, stamp).map(Details::Seizure)),
        Some(Of::Warning(it)) => ("warning", warning(it, now).map(Details::Warning)),
        Some(Of::I94(it)) => ("i94", i94(it, now).map(Details::I94)),
        Some(Of::Redress(it)) => ("redress", redress(it, now).map(Details::Redress)),
        Some(Of::Check(it)) => ("check", check(it).map(Details::Check)),
    };
    details.map_err(|error| error.within(kind))
}

fn moir(it: &v1::MoirDetails, now: UnixMillis) -> Result<Moir, Invalid> {
    Ok(Moir {
        category: line("category", &it.category)?,
        occurred: Day::read_past("occurred", &it.occurred, now)?,
        place: remark("place", &it.place)?,
        narrative: prose("narrative", &it.narrative, NARRATIVE_CHARS_MAX)?,
        sar: None,
    })
}

fn cmir(it: &v1::CmirDetails) -> Result<Cmir, Invalid> {
    Ok(Cmir {
        direction: coded!(Direction, "direction", it.direction)?,
        origin: remark("origin", &it.origin)?,
        destination: remark("destination", &it.destination)?,
        shipment: remark("shipment", &it.shipment)?,
        on_behalf_of: remark("on_behalf_of", &it.on_behalf_of)?,
        instruments: each("instruments", &it.instruments, instrument)?,
    })
}

fn instrument(it: &v1::Instrument) -> Result<Instrument, Invalid> {
    let currency = maybe(&it.currency, |code| Ok(code.to_ascii_uppercase()))?.unwrap_or_else(|| "USD".into());
    let amount = Cents::read("amount", &it.amount)?;
    Ok(Instrument {
        person: it.person.max(1),
        kind: maybe(&it.kind, |code| coded!(InstrumentKind, "kind", code))?.unwrap_or(InstrumentKind::Currency),
        usd: if currency == "USD" && it.usd.trim().is_empty() { amount } else { Cents::read("usd", &it.usd)? },
        currency,
        amount,
        undeclared: it.undeclared,
    })
}

fn seizure(it: &v1::SeizureDetails, stamp: &Stamp) -> Result<Seizure, Invalid> {
    Ok(Seizure {
        seized: Day::read_past("seized", &it.seized, stamp.at)?,
        statute: line("statute", &it.statute)?,
        method: remark("method", &it.method)?,
        warrant: remark("warrant", &it.warrant)?,
        items: each("items", &it.items, |one| item(one, stamp))?,
        dates: dates(&it.dates.clone().unwrap_or_default(), stamp.at).map_err(|error| error.within("dates"))?,
    })
}

pub(super) fn item(it: &v1::SeizedItem, stamp: &Stamp) -> Result<Item, Invalid> {
    let quantity = line("quantity", &it.quantity)?;
    let is_decimal = quantity.bytes().all(|it| it.is_ascii_digit() || it == b'.');
    if !is_decimal || !quantity.parse().is_ok_and(|number: f64| number > 0.0 && number.is_finite()) {
        return Err(Invalid::new("quantity", "expected a positive number such as 2 or 0.125".into()));
    }
    let (hts, digits) = (remark("hts", &it.hts)?, it.hts.replace(['.', ' '], ""));
    if !matches!(digits.len(), 0 | 4 | 6 | 8 | 10) || !digits.bytes().all(|it| it.is_ascii_digit()) {
        return Err(Invalid::new("hts", "expected 4, 6, 8 or 10 digits, such as 9102.11.25".into()));
    }
    Ok(Item {
        kind: coded!(ItemKind, "kind", it.kind)?,
        description: line("description", &it.description)?,
        quantity,
        unit: remark("unit", &it.unit)?,
        value: maybe(&it.value_usd, |text| Cents::read("value_usd", text))?,
        hts,
        custody: vec![Custody {
            stamp: stamp.clone(),
            custodian: stamp.by.to_string(),
            disposal: None,
            text: String::new(),
        }],
    })
}

pub(super) fn dates(it: &v1::SeizureDates, now: UnixMillis) -> Result<Dates, Invalid> {
    let past = |field, text| maybe(text, |text| Day::read_past(field, text, now));
    Ok(Dates {
        notice: past("notice", &it.notice)?,
        petition: past("petition", &it.petition)?,
        forfeiture: past("forfeiture", &it.forfeiture)?,
        limitation: maybe(&it.limitation, |text| Day::read("limitation", text))?,
        closed: past("closed", &it.closed)?,
        penalty: maybe(&it.penalty_usd, |text| Cents::read("penalty_usd", text))?,
    })
}

fn warning(it: &v1::WarningDetails, now: UnixMillis) -> Result<WrittenWarning, Invalid> {
    Ok(WrittenWarning {
        issued: Day::read_past("issued", &it.issued, now)?,
        violation: line("violation", &it.violation)?,
        text: maybe(&it.text, |text| prose("text", text, NARRATIVE_CHARS_MAX))?.unwrap_or_default(),
    })
}

fn i94(it: &v1::I94Details, now: UnixMillis) -> Result<I94, Invalid> {
    let arrived = Day::read_past("arrived", &it.arrived, now)?;
    let class = line("class_of_admission", &it.class_of_admission)?.to_ascii_uppercase();
    if RESIDENT_CLASSES.contains(&class.as_str()) {
        return Err(Invalid::new("class_of_admission", "citizens and permanent residents get no I-94".into()));
    }
    let until = AdmitUntil::read(&it.admit_until)?.or(AdmitUntil::usual(&class, arrived));
    let missing = || Invalid::new("admit_until", "is missing, and this class has no usual term".into());
    Ok(I94 {
        form: maybe(&it.form, |code| coded!(Form, "form", code))?.unwrap_or(Form::Standard),
        arrived,
        class,
        until: Some(until.ok_or_else(missing)?),
        conveyance: remark("conveyance", &it.conveyance)?,
        visa: remark("visa", &it.visa)?,
        crossing: None,
        departure: None,
    })
}

fn redress(it: &v1::RedressDetails, now: UnixMillis) -> Result<Redress, Invalid> {
    Ok(Redress {
        request: coded!(RedressRequest, "request", it.request)?,
        route: coded!(Route, "route", it.route)?,
        received: Day::read_past("received", &it.received, now)?,
        statement: prose("statement", &it.statement, NARRATIVE_CHARS_MAX)?,
        extended: false,
        decision: None,
        appeal: None,
        appeal_decision: None,
    })
}

fn check(it: &v1::CheckDetails) -> Result<Check, Invalid> {
    let purpose = coded!(CheckPurpose, "purpose", it.purpose)?;
    Ok(Check { purpose, reference: line("reference", &it.reference)?, result: None })
}
