//! A traveller's chip, seals, visa and stays.

use cli_base::text::wrapped;
use client::v1;
use serde_json::{Map, Value, json};

#[derive(Debug, Clone, Default)]
pub(crate) struct Evidence {
    chip: Option<v1::ChipCheck>,
    seals: Vec<v1::SealCheck>,
    visa: Option<v1::VisaStanding>,
    stay: Option<v1::StayStanding>,
}

impl Evidence {
    pub fn take(answer: &mut v1::TravellerAnswer) -> Self {
        let seals = std::mem::take(&mut answer.seals);
        Self { chip: answer.chip.take(), seals, visa: answer.visa.take(), stay: answer.stay.take() }
    }

    /// The parts that are present, with the protocol's names.
    pub fn to_json(&self) -> Map<String, Value> {
        let seals = (!self.seals.is_empty()).then(|| Value::from_iter(self.seals.iter().map(seal_json)));
        let parts = [
            ("chip", self.chip.as_ref().map(chip_json)),
            ("seals", seals),
            ("visa", self.visa.as_ref().map(visa_json)),
            ("stay", self.stay.as_ref().map(stay_json)),
        ];
        parts.into_iter().filter_map(|(key, value)| Some((key.to_string(), value?))).collect()
    }

    pub fn write(&self, text: &mut String) {
        if let Some(chip) = &self.chip {
            let details = match chip.zone.as_str() {
                "matches" => "matches the traveller's details".to_string(),
                "differs" => format!("DIFFERS in {}", chip.differing_fields.join(", ")),
                _ => "not compared with the page".to_string(),
            };
            let cloned = if chip.result == "valid" { "; a clone is not detected" } else { "" };
            text.push_str(&wrapped(3, &format!("Chip {}, {details}{cloned}", result(&chip.result))));
            text.extend(chip.reasons.iter().map(|reason| wrapped(5, &reason.text)));
            if chip.zone == "not-compared" && !chip.mrz.is_empty() {
                text.push_str(&wrapped(5, "The chip's zone, for --mrz of the decision:"));
                text.extend(chip.mrz.lines().map(|line| wrapped(7, line)));
            }
        }
        for seal in &self.seals {
            let holder = match seal.holder.as_str() {
                "matches" => "names this traveller",
                "differs" => "NAMES ANOTHER HOLDER OR DOCUMENT",
                _ => "holder not compared",
            };
            text.push_str(&wrapped(3, &format!("Seal ({}) {}, {holder}", seal.kind, result(&seal.result))));
            text.extend(seal.reasons.iter().map(|reason| wrapped(5, &reason.text)));
        }
        text.extend(
            self.visa.iter().map(visa_line).chain(self.stay.iter().flat_map(stay_lines)).map(|it| wrapped(3, &it)),
        );
    }
}

/// Anything but `valid` stands out.
fn result(code: &str) -> String {
    if code == "valid" { code.to_string() } else { code.replace('-', " ").to_uppercase() }
}

fn visa_line(visa: &v1::VisaStanding) -> String {
    let mut line = format!("Visa {} {}", visa.number, result(&visa.state));
    for (label, value) in [("class", &visa.visa_class), ("from", &visa.valid_from), ("until", &visa.expires)] {
        line.extend((!value.is_empty()).then(|| format!(", {label} {value}")));
    }
    match visa.entries.as_str() {
        "" => line,
        "multiple" => format!("{line}, multiple entries"),
        entries => format!("{line}, entries used: {} of {entries}", visa.entries_used),
    }
}

fn stay_lines(stay: &v1::StayStanding) -> Vec<String> {
    let mut lines = Vec::new();
    for open in &stay.open {
        let term = match (open.admit_until.as_str(), open.days_over) {
            ("", _) => String::new(),
            ("D/S", _) => ", for the duration of status".to_string(),
            (until, 0) => format!(", until {until}, days left: {}", open.days_left),
            (until, over) => format!(", until {until}, DAYS OVER: {over}"),
        };
        lines
            .push(format!("Open I-94 {} ({}), admitted {}{term}", open.number, open.class_of_admission, open.admitted));
    }
    for v1::StayLine { number, admit_until, departed, days_over, .. } in &stay.overstays {
        lines.push(format!(
            "Earlier overstay: I-94 {number}, until {admit_until}, left {departed}, days over: {days_over}"
        ));
    }
    for v1::StayAllowance { class_of_admission, days, window_days, days_used, days_left, last_day } in &stay.allowances
    {
        let until = if last_day.is_empty() { String::new() } else { format!(", until {last_day}") };
        let rule = format!("{class_of_admission} allows {days} days in any {window_days}");
        lines.push(format!("{rule}: {days_used} used, {days_left} left{until}"));
    }
    lines.extend(stay.incomplete.then(|| "Some earlier stays could not be read".to_string()));
    lines
}

fn reasons_json(reasons: &[v1::AuthenticityReason]) -> Value {
    reasons.iter().map(|it| json!({"code": it.code, "text": it.text})).collect()
}

fn chip_json(it: &v1::ChipCheck) -> Value {
    json!({
        "result": it.result, "signature_valid": it.signature_valid, "hashes_valid": it.hashes_valid,
        "reasons": reasons_json(&it.reasons), "zone": it.zone, "differing_fields": it.differing_fields,
        "signer": it.signer, "mrz": it.mrz,
    })
}

fn seal_json(it: &v1::SealCheck) -> Value {
    json!({
        "result": it.result, "reasons": reasons_json(&it.reasons), "kind": it.kind, "holder": it.holder,
        "signer": it.signer,
    })
}

fn visa_json(it: &v1::VisaStanding) -> Value {
    json!({
        "state": it.state, "id": it.id, "number": it.number, "visa_class": it.visa_class, "valid_from": it.valid_from,
        "expires": it.expires, "entries": it.entries, "entries_used": it.entries_used,
    })
}

fn stay_json(stay: &v1::StayStanding) -> Value {
    let line = |it: &v1::StayLine| {
        json!({
            "id": it.id, "number": it.number, "class_of_admission": it.class_of_admission, "admitted": it.admitted,
            "admit_until": it.admit_until, "departed": it.departed, "days_left": it.days_left, "days_over": it.days_over,
        })
    };
    let allowance = |it: &v1::StayAllowance| {
        json!({
            "class_of_admission": it.class_of_admission, "days": it.days, "window_days": it.window_days,
            "days_used": it.days_used, "days_left": it.days_left, "last_day": it.last_day,
        })
    };
    json!({
        "open": Value::from_iter(stay.open.iter().map(line)),
        "overstays": Value::from_iter(stay.overstays.iter().map(line)),
        "allowances": Value::from_iter(stay.allowances.iter().map(allowance)),
        "incomplete": stay.incomplete,
    })
}
