//! The party as rows. Each carries its lines of the scan box, which the lane's script rewrites when the row is edited.

use model::base::time::UnixMillis;
use model::identity::{licence, mrz};
use serde_json::{Value, json};

use super::party::{Party, Traveller};
use super::scans;
use crate::screens::search::dates::{self, Date};
use crate::web::Form;

/// The values of `lane/roster.html`. They come from the input alone, so a party that could not be checked has them too.
pub fn of(party: &Party, form: &Form, now: UnixMillis) -> Value {
    let travellers: Vec<_> = party.travellers.iter().enumerate().map(|(place, it)| row(place, it, form, now)).collect();
    json!({
        "travellers": travellers,
        "vehicle": { "plate": party.plate, "conveyance": party.conveyance, "lines": party.vehicle_lines() },
        "redress_number": party.unassigned_redress,
    })
}

fn row(place: usize, traveller: &Traveller, form: &Form, now: UnixMillis) -> Value {
    let zone = mrz::read(&traveller.mrz, now).ok();
    let is_verified = zone.as_ref().is_some_and(|zone| zone.unverified().next().is_none());
    let scanned = zone.map_or(json!({}), |zone| {
        let born = zone.birth_date.map(|date| date.to_string());
        json!({ "name": zone.name, "birth_date": born, "nationality": zone.nationality, "document": zone.number })
    });
    let (count, lost) = (scans::files(form, &traveller.files).len(), scans::are_lost(form, traveller));
    json!({
        "is_barcode": licence::is_barcode(&traveller.mrz), "visa": traveller.visa,
        "files": { "id": traveller.files, "count": count, "lost": lost },
        "place": place, "typed": traveller, "scanned": scanned, "lines": traveller.lines(),
        "incomplete": traveller.lacks_a_line(), "misread": !traveller.mrz.is_empty() && !is_verified,
        "unclear_date": unclear_date(&traveller.birth_date),
    })
}

/// Null if the date is clear or absent. Otherwise the days that it could mean, as pairs of value and words.
fn unclear_date(text: &str) -> Value {
    match dates::in_field(text) {
        _ if text.is_empty() => Value::Null,
        Date::Known(_) => Value::Null,
        Date::Either(both) => json!({ "readings": both.map(|date| (date.to_string(), dates::in_words(date))) }),
        Date::ShortYear | Date::Impossible(_) | Date::Other => json!({ "readings": [] }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_show_what_was_scanned_and_what_needs_correcting() {
        let zone = "P<SWEERIKSSON<<ANNA<MARIA<<<<<<<<<<<<<<<<<<<\nL898902C36SWE7408122F1204159ZE184226B<<<<<10";
        let misread = zone.replace("740812", "740813");
        let party = Party::parse(&format!("{zone}\n{misread}\nBo Ek; 03/04/1988\nCy Oh; soon")).expect("valid");
        let rows = of(&party, &Form::default(), UnixMillis(1_800_000_000_000))["travellers"].take();
        assert_eq!(rows[0]["scanned"]["birth_date"], "1974-08-12");
        assert_eq!([0_usize, 1, 2].map(|place| rows[place]["misread"] == true), [false, true, false]);
        assert!(rows[0]["unclear_date"].is_null());
        assert_eq!(rows[2]["unclear_date"]["readings"][1], json!(["1988-04-03", "3 April 1988"]));
        assert_eq!(rows[3]["unclear_date"], json!({ "readings": [] }));
    }
}
