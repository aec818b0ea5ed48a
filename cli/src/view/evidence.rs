//! A traveller's chip, seals, visa and stays.

use cli_base::text::wrapped;
use client::v1;
use serde_json::{Map, Value};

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
        let seals = self.seals.iter().map(|it| json("SealCheck", it));
        let parts = [
            ("chip", self.chip.as_ref().map(|it| json("ChipCheck", it))),
            ("seals", (!self.seals.is_empty()).then(|| Value::from_iter(seals))),
            ("visa", self.visa.as_ref().map(|it| json("VisaStanding", it))),
            ("stay", self.stay.as_ref().map(|it| json("StayStanding", it))),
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

/// The conversion fails only for a name that the protocol lacks, which the test below rules out.
fn json(name: &str, message: &impl prost::Message) -> Value {
    crate::messages::to_json_verbatim(name, message).unwrap_or_default()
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_part_is_printed_and_keeps_its_empty_fields() {
        let evidence = Evidence {
            chip: Some(Default::default()),
            seals: vec![Default::default()],
            visa: Some(Default::default()),
            stay: Some(Default::default()),
        };
        let printed = Value::Object(evidence.to_json());
        assert_eq!(printed["chip"]["signer"], "");
        assert_eq!(printed["seals"][0]["holder"], "");
        assert_eq!(printed["visa"]["entries_used"], 0);
        assert_eq!(printed["stay"]["incomplete"], false);
    }
}
