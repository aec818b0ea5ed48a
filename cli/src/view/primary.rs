//! A primary inspection as an officer reads it: the action first, then the reason, then the evidence.

use std::fmt::Write;

use batch::answer::verdict::{Verdict, headline, safety_line};
use batch::answer::{AsOf, AuditRef, DocumentCheck, Hit, WITHHELD, Warning};
use cli_base::output::Colour;
use cli_base::text::{optional, percent, wrapped};
use client::v1;
use serde::{Serialize, Serializer};

use super::crossing::Crossing;
use super::document::Standing;
use super::evidence::Evidence;

/// The result for a party at a lane. The verdicts are not part of it: read them from the response.
#[derive(Debug, Clone, PartialEq)]
pub struct Inspection {
    pub encounter: String,
    /// `refer`, `ask-again` or `go`.
    pub advice: String,
    pub refer: bool,
    pub reason: String,
    pub referral: Option<String>,
    pub safety: Vec<String>,
    pub travellers: Vec<Traveller>,
    /// The lookouts that match the vehicle.
    pub vehicle: Vec<Hit>,
    /// More lookouts matched than are listed. Omitted from the JSON if false.
    pub more_vehicle_hits: bool,
    /// Weaker matches, which cause no referral.
    pub vehicle_possible: Vec<Hit>,
    pub more_vehicle_possible: bool,
    pub vehicle_crossings: Vec<Crossing>,
    pub unchecked: Vec<String>,
    pub partial: bool,
    pub policy_version: u64,
    pub as_of: Option<AsOf>,
    pub audit: Option<AuditRef>,
}

/// An inspection with its verdicts, which are absent if the node is too old to give them. Commands print this.
#[derive(Debug, Clone)]
pub(crate) struct AdvisedInspection {
    pub view: Inspection,
    pub verdict: Option<Verdict>,
    /// In the order of the travellers.
    traveller_verdicts: Vec<Option<Verdict>>,
    evidence: Vec<Evidence>,
}

/// The JSON form of [`Inspection`] and [`AdvisedInspection`]. It is a separate struct because `flatten` cannot put a
/// verdict into each traveller and keep the order of the keys.
#[derive(Serialize)]
struct InspectionJson<'a> {
    encounter: &'a str,
    advice: &'a str,
    refer: bool,
    reason: &'a str,
    referral: Option<&'a str>,
    safety: &'a [String],
    travellers: Vec<TravellerJson<'a>>,
    vehicle: &'a [Hit],
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    more_vehicle_hits: bool,
    vehicle_possible: &'a [Hit],
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    more_vehicle_possible: bool,
    vehicle_crossings: &'a [Crossing],
    unchecked: &'a [String],
    partial: bool,
    policy_version: u64,
    as_of: Option<&'a AsOf>,
    audit: Option<&'a AuditRef>,
    #[serde(skip_serializing_if = "Option::is_none")]
    verdict: Option<&'a Verdict>,
}

#[derive(Serialize)]
struct TravellerJson<'a> {
    #[serde(flatten)]
    view: &'a Traveller,
    #[serde(flatten)]
    evidence: Option<&'a Evidence>,
    #[serde(skip_serializing_if = "Option::is_none")]
    verdict: Option<&'a Verdict>,
}

impl Serialize for Inspection {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.json_with(None, &[], &[]).serialize(serializer)
    }
}

impl Serialize for AdvisedInspection {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.view.json_with(self.verdict.as_ref(), &self.traveller_verdicts, &self.evidence).serialize(serializer)
    }
}

/// The result for one traveller.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Traveller {
    /// The traveller's name, or else their document number.
    pub who: String,
    pub refer: bool,
    pub reason: String,
    pub referral: Option<String>,
    pub hits: Vec<Hit>,
    /// More lookouts matched than are listed. Omitted from the JSON if false.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub more_hits: bool,
    /// Weaker matches, which cause no referral.
    pub possible: Vec<Hit>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub more_possible: bool,
    /// The status of the presented document.
    pub document: Option<Standing>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub document_checks: Vec<DocumentCheck>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Warning>,
    pub crossings: Vec<Crossing>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub manifest: Option<super::manifest::Match>,
}

impl Traveller {
    fn new(message: v1::TravellerAnswer, requested: Option<&v1::Traveller>) -> Self {
        let v1::TravellerAnswer {
            refer, reason, referral, hits, document, document_checks, warnings, crossings, ..
        } = message;
        let document_checks: Vec<DocumentCheck> = document_checks.into_iter().map(DocumentCheck::from).collect();
        let read = |field: &str| document_checks.iter().find(|check| check.field == field).map(|check| &check.value);
        let typed = requested.map(|requested| [&requested.name, &requested.document]).into_iter().flatten();
        let who = typed.chain(read("name")).chain(read("document_number")).find(|text| !text.trim().is_empty());
        let who = who.cloned().unwrap_or_default();
        Self {
            who,
            refer,
            reason,
            referral: optional(referral),
            hits: hits.into_iter().map(Hit::from).collect(),
            more_hits: message.more_hits,
            possible: message.possible.into_iter().map(Hit::from).collect(),
            more_possible: message.more_possible,
            manifest: message.manifest.map(Into::into),
            document: document.map(Standing::from),
            document_checks,
            warnings: warnings.into_iter().map(Warning::from).collect(),
            crossings: crossings.into_iter().map(Crossing::from).collect(),
        }
    }

    fn write(&self, number: usize, evidence: Option<&Evidence>, text: &mut String) {
        let Self { who, reason, hits, document, document_checks, warnings, crossings, .. } = self;
        text.push_str(&wrapped(0, &format!("{number}. {who}: {reason}")));
        write_hits("", hits, self.more_hits, text);
        write_hits(POSSIBLE, &self.possible, self.more_possible, text);
        if let Some(Standing { state, holder_differs, .. }) = document.as_ref().filter(|it| it.state != "unknown") {
            let differs = if *holder_differs { ", issued to somebody else" } else { "" };
            text.push_str(&wrapped(3, &format!("Document {state}{differs}")));
        }
        for DocumentCheck { field, result, note, .. } in document_checks.iter().filter(|check| check.result != "ok") {
            text.push_str(&wrapped(3, &format!("{} {result}: {note}", field.replace('_', " "))));
        }
        warnings.iter().for_each(|warning| text.push_str(&wrapped(3, &warning.to_line())));
        if let Some(evidence) = evidence {
            evidence.write(text);
        }
        text.extend(self.manifest.iter().map(|manifest| wrapped(3, &manifest.to_line())));
        write_crossings(crossings, text);
    }
}

impl Inspection {
    /// Combines the response with the travellers in the request.
    pub fn new(message: v1::InspectResponse, requested: &[v1::Traveller]) -> Self {
        let v1::InspectResponse { encounter, advice, refer, reason, referral, safety, travellers, vehicle, .. } =
            message;
        let travellers = travellers.into_iter().enumerate();
        Self {
            encounter,
            advice,
            refer,
            reason,
            referral: optional(referral),
            safety,
            travellers: travellers.map(|(index, answer)| Traveller::new(answer, requested.get(index))).collect(),
            vehicle: vehicle.into_iter().map(Hit::from).collect(),
            more_vehicle_hits: message.more_vehicle_hits,
            vehicle_possible: message.vehicle_possible.into_iter().map(Hit::from).collect(),
            more_vehicle_possible: message.more_vehicle_possible,
            vehicle_crossings: message.vehicle_crossings.into_iter().map(Crossing::from).collect(),
            unchecked: message.unchecked,
            partial: message.partial,
            policy_version: message.policy_version,
            as_of: message.as_of.map(AsOf::from),
            audit: message.audit.map(AuditRef::from),
        }
    }

    /// The action to take, and its colour.
    pub fn head(&self) -> (String, Colour) {
        self.head_with(None)
    }

    fn head_with(&self, verdict: Option<&Verdict>) -> (String, Colour) {
        match headline(verdict.map_or(&self.advice, |it| &it.state), self.referral.as_deref()) {
            (head, Colour::Green) if !self.safety.is_empty() || !self.unchecked.is_empty() => (head, Colour::Yellow),
            head => head,
        }
    }

    fn json_with<'a>(
        &'a self,
        verdict: Option<&'a Verdict>,
        traveller_verdicts: &'a [Option<Verdict>],
        evidence: &'a [Evidence],
    ) -> InspectionJson<'a> {
        let verdict_at = |index: usize| traveller_verdicts.get(index).and_then(Option::as_ref);
        let travellers = self.travellers.iter().enumerate();
        InspectionJson {
            encounter: &self.encounter,
            advice: &self.advice,
            refer: self.refer,
            reason: &self.reason,
            referral: self.referral.as_deref(),
            safety: &self.safety,
            travellers: travellers
                .map(|(index, view)| TravellerJson { view, evidence: evidence.get(index), verdict: verdict_at(index) })
                .collect(),
            vehicle: &self.vehicle,
            more_vehicle_hits: self.more_vehicle_hits,
            vehicle_possible: &self.vehicle_possible,
            more_vehicle_possible: self.more_vehicle_possible,
            vehicle_crossings: &self.vehicle_crossings,
            unchecked: &self.unchecked,
            partial: self.partial,
            policy_version: self.policy_version,
            as_of: self.as_of.as_ref(),
            audit: self.audit.as_ref(),
            verdict,
        }
    }

    /// The action alone on the first line, followed by the reason, officer safety warnings, and the evidence.
    pub fn to_text(&self) -> String {
        self.text_with(None, &[])
    }

    fn text_with(&self, verdict: Option<&Verdict>, evidence: &[Evidence]) -> String {
        let mut text = self.head_with(verdict).0 + "\n";
        text.push_str(&wrapped(0, &self.reason));
        text.push_str(&safety_line(&self.safety));
        text.extend(verdict.map(Verdict::instruction_lines));
        let offline = AsOf::warning(&self.as_of);
        text.push_str(&offline);
        if !offline.is_empty() {
            text.push_str("Refusals and referrals on unreachable nodes are not checked.\n");
        }
        self.unchecked.iter().for_each(|what| text.push_str(&wrapped(0, &format!("Not checked: {what}"))));
        for (index, traveller) in self.travellers.iter().enumerate() {
            text.push('\n');
            traveller.write(index + 1, evidence.get(index), &mut text);
        }
        if !(self.vehicle.is_empty() && self.vehicle_possible.is_empty() && self.vehicle_crossings.is_empty()) {
            text.push_str("\nVehicle\n");
            write_hits("", &self.vehicle, self.more_vehicle_hits, &mut text);
            write_hits(POSSIBLE, &self.vehicle_possible, self.more_vehicle_possible, &mut text);
            write_crossings(&self.vehicle_crossings, &mut text);
        }
        let _ = writeln!(text, "\nEncounter {}", self.encounter);
        text
    }
}

impl AdvisedInspection {
    pub fn new(mut message: v1::InspectResponse, requested: &[v1::Traveller]) -> Self {
        let verdict = message.verdict.take().map(Verdict::from);
        let traveller_verdicts = message.travellers.iter_mut().map(|it| it.verdict.take().map(Verdict::from)).collect();
        let evidence = message.travellers.iter_mut().map(Evidence::take).collect();
        Self { view: Inspection::new(message, requested), verdict, traveller_verdicts, evidence }
    }

    pub fn head(&self) -> (String, Colour) {
        self.view.head_with(self.verdict.as_ref())
    }

    pub fn to_text(&self) -> String {
        self.view.text_with(self.verdict.as_ref(), &self.evidence)
    }

    /// Replaces the verdicts with those that the node gave after the partners had answered.
    pub fn update(&mut self, party: Verdict, travellers: Vec<v1::Verdict>) {
        let view = &mut self.view;
        view.unchecked.retain(|line| self.verdict.as_ref().is_none_or(|old| !old.unchecked.contains(line)));
        view.unchecked.extend_from_slice(&party.unchecked);
        for ((shown, stored_verdict), verdict) in
            view.travellers.iter_mut().zip(&mut self.traveller_verdicts).zip(travellers)
        {
            (shown.refer, shown.reason) = (verdict.advice == "refer", verdict.reason.clone());
            (shown.referral, *stored_verdict) = (optional(verdict.referral.clone()), Some(verdict.into()));
        }
        let Verdict { advice, reason, referral, safety, .. } = party.clone();
        (view.refer, view.advice, view.reason, view.referral) = (advice == "refer", advice, reason, referral);
        (view.safety, self.verdict) = (safety, Some(party));
    }
}

const POSSIBLE: &str = "POSSIBLE MATCH: ";

pub(super) fn write_hits(band: &str, hits: &[Hit], more: bool, text: &mut String) {
    for Hit { action, score, name, reason, sentence, overridden, document_state, overdue, .. } in hits {
        let action = match overridden {
            None => action.replace('-', " ").to_uppercase(),
            Some(_) => "OVERRIDDEN (not this person)".to_string(),
        };
        let state = document_state.as_ref().map(|state| format!(", document reported {state}")).unwrap_or_default();
        let late = if *overdue { ", APPROVAL OVERDUE" } else { "" };
        text.push_str(&wrapped(3, &format!("{band}{action}  {} %  {name}{state}{late}", percent(*score))));
        text.push_str(&wrapped(5, if reason.is_empty() { WITHHELD } else { reason }));
        text.push_str(&wrapped(5, sentence));
    }
    if more {
        text.push_str(&wrapped(3, "LIST SHORTENED: more lookouts match. The advice covers all of them."));
    }
}

fn write_crossings(crossings: &[Crossing], text: &mut String) {
    crossings.iter().for_each(|crossing| text.push_str(&wrapped(3, &crossing.to_line())));
}

/// The crossings that were recorded.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Disposed {
    pub crossings: Vec<String>,
    pub request_id: String,
}

impl Disposed {
    /// One line for each crossing.
    pub fn to_text(&self) -> String {
        self.crossings.iter().map(|id| format!("recorded crossing {id}")).collect::<Vec<_>>().join("\n")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(advice: &str) -> v1::InspectResponse {
        let hit = v1::Hit {
            name: "Ivan PETROV".into(),
            score: 0.934,
            action: "armed-and-dangerous".into(),
            reason: "warrant 17/2025 of the district court, for robbery; do not approach him alone".into(),
            sentence: "Same name.".into(),
            ..v1::Hit::default()
        };
        let refer = advice == "refer";
        let traveller = v1::TravellerAnswer {
            refer,
            reason: "Armed and dangerous: keep your distance".into(),
            hits: if refer { vec![hit] } else { Vec::new() },
            ..Default::default()
        };
        v1::InspectResponse {
            encounter: "0e".into(),
            advice: advice.into(),
            refer,
            reason: "Armed and dangerous: keep your distance".into(),
            referral: if refer { "other".into() } else { String::new() },
            safety: if refer { vec!["armed-and-dangerous".into()] } else { Vec::new() },
            travellers: vec![traveller],
            ..Default::default()
        }
    }

    fn requested() -> [v1::Traveller; 1] {
        [v1::Traveller { name: "Iwan Petrow".into(), ..Default::default() }]
    }

    #[test]
    fn the_first_line_says_what_to_do_and_the_rest_why_within_eighty_columns() {
        let text = Inspection::new(answer("refer"), &requested()).to_text();
        let expected = "\
REFER (other)
Armed and dangerous: keep your distance
SAFETY: ARMED AND DANGEROUS

1. Iwan Petrow: Armed and dangerous: keep your distance
   ARMED AND DANGEROUS 93 % Ivan PETROV
     warrant 17/2025 of the district court, for robbery; do not approach him
     alone
     Same name.

Encounter 0e
";
        assert_eq!(text, expected);
        assert!(text.lines().all(|line| line.chars().count() <= 80));
        assert_eq!(Inspection::new(answer("refer"), &requested()).head().1, Colour::Red);
    }

    #[test]
    fn f50_a_hit_whose_approval_is_overdue_says_so_at_the_lane() {
        let mut late = answer("refer");
        late.travellers[0].hits[0].overdue = true;
        let text = Inspection::new(late, &requested()).to_text();
        assert!(text.contains("93 % Ivan PETROV, APPROVAL OVERDUE\n"), "{text}");
    }

    #[test]
    fn what_is_not_known_to_be_clear_never_reads_as_go() {
        let first = |advice: &str| {
            let text = Inspection::new(answer(advice), &[]).to_text();
            text.lines().next().map(str::to_string)
        };
        assert_eq!(first("go").as_deref(), Some("GO"));
        for advice in ["ask-again", "", "of a later node"] {
            assert_eq!(first(advice).as_deref(), Some("NOT FULLY CHECKED: ASK AGAIN"), "{advice}");
        }
    }

    #[test]
    fn the_verdicts_end_the_json_of_each_traveller_and_of_the_party() {
        let verdict = |state: &str| v1::Verdict { state: state.into(), ..Default::default() };
        let assert_shows = |shown: &AdvisedInspection, state: &str, head: &str| {
            let json = cli_base::output::json(shown).expect("encodes");
            for before in [r#""crossings":[]"#, r#""audit":null"#] {
                assert!(json.contains(&format!(r#"{before},"verdict":{{"advice":"","state":"{state}","#)), "{json}");
            }
            assert_eq!(shown.to_text().lines().next(), Some(head));
        };
        let mut message = answer("go");
        (message.verdict, message.travellers[0].verdict) = (Some(verdict("compare")), Some(verdict("compare")));
        let mut shown = AdvisedInspection::new(message, &requested());
        assert_shows(&shown, "compare", "COMPARE");
        shown.update(verdict("refer").into(), vec![verdict("refer")]);
        assert_shows(&shown, "refer", "REFER");
    }

    #[test]
    fn a_chip_and_an_overstay_show_under_their_traveller() {
        let mut message = answer("go");
        let reasons = vec![v1::AuthenticityReason { code: "no-crl".into(), text: "No revocation list".into() }];
        let chip =
            v1::ChipCheck { result: "undetermined".into(), zone: "matches".into(), reasons, ..Default::default() };
        let open = vec![v1::StayLine { admit_until: "2020-01-02".into(), days_over: 3, ..Default::default() }];
        message.travellers[0].chip = Some(chip);
        message.travellers[0].stay = Some(v1::StayStanding { open, ..Default::default() });
        let shown = AdvisedInspection::new(message, &requested());
        let text = shown.to_text();
        assert!(
            text.contains("   Chip UNDETERMINED, matches the traveller's details\n     No revocation list\n"),
            "{text}"
        );
        assert!(text.contains("until 2020-01-02, DAYS OVER: 3"), "{text}");
        let json = serde_json::to_value(&shown).expect("encodes");
        let traveller = &json["travellers"][0];
        assert_eq!(traveller["chip"]["reasons"][0]["code"], "no-crl");
        assert_eq!(traveller["stay"]["open"][0]["days_over"], 3);
        assert!(traveller.get("visa").is_none() && traveller.get("seals").is_none());
    }

    #[test]
    fn an_inspection_has_the_documented_json_form() {
        let json = cli_base::output::json(&Inspection::new(answer("go"), &requested())).expect("encodes");
        let expected = concat!(
            r#"{"encounter":"0e","advice":"go","refer":false,"reason":"Armed and dangerous: keep your distance","#,
            r#""referral":null,"safety":[],"travellers":[{"who":"Iwan Petrow","refer":false,"#,
            r#""reason":"Armed and dangerous: keep your distance","referral":null,"hits":[],"possible":[],"document":null,"#,
            r#""crossings":[]}],"vehicle":[],"vehicle_possible":[],"vehicle_crossings":[],"unchecked":[],"partial":false,"#,
            r#""policy_version":0,"as_of":null,"audit":null}"#,
        );
        assert_eq!(json, expected);
    }
}
