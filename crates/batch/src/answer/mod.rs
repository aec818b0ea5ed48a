//! The answer to a screening query, as it is printed. Its JSON is a stable interface.

mod parts;
#[doc(hidden)]
pub mod verdict;

use std::fmt::Write;

use cli_base::text::{optional, percent, span, weight};
use client::{metadata, v1};
use serde::Serialize;

pub use self::parts::{AuditRef, Overridden, Warning};
use self::verdict::{Advised, Verdict};

/// What a query found. The advice and the verdict are not part of it: read them from the response.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Answer {
    pub hits: Vec<Hit>,
    /// More lookouts matched than are listed. Omitted from the JSON if false.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub more_hits: bool,
    /// Weaker matches, which cause no referral.
    pub possible: Vec<Hit>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub more_possible: bool,
    /// Fields that were not understood.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unchecked: Vec<String>,
    /// What the issuer's feed reports of the document.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub document_state: Option<String>,
    pub as_of: Option<AsOf>,
    pub audit: Option<AuditRef>,
    pub partial: bool,
    /// The version of the matching policies that were applied.
    pub policy_version: u64,
    /// Check results for the fields of a machine readable zone.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub document_checks: Vec<DocumentCheck>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Warning>,
}

/// The check of one field of a machine readable zone.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct DocumentCheck {
    pub field: String,
    pub value: String,
    pub result: String,
    pub note: String,
}

/// The log position that the answer reflects.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct AsOf {
    pub token: String,
    pub time: String,
    /// `connected`, or `island`: the node had no quorum in reach.
    pub mode: String,
    /// The staleness of the replica; present only in island mode.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub age_seconds: Option<u64>,
}

impl From<v1::AsOf> for AsOf {
    fn from(v1::AsOf { token, time, mode, age_seconds, .. }: v1::AsOf) -> Self {
        Self { age_seconds: (mode == metadata::ISLAND).then_some(age_seconds), token, time, mode }
    }
}

impl AsOf {
    /// A warning line for an answer given in island mode; otherwise empty.
    pub fn warning(as_of: &Option<Self>) -> String {
        let age = as_of.as_ref().and_then(|as_of| as_of.age_seconds).map(span);
        age.map(|age| format!("ISLAND: cut off; lookouts of the last {age} are not known here.\n")).unwrap_or_default()
    }
}

/// A record that matches the query.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Hit {
    pub id: String,
    pub source: Option<String>,
    pub source_ref: Option<String>,
    pub name: String,
    pub score: f64,
    pub action: String,
    pub reason: String,
    pub explanation: Vec<Evidence>,
    pub version: u64,
    /// The explanation in one sentence.
    pub sentence: String,
    /// Present if the match is recorded as false for this traveller.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub overridden: Option<Overridden>,
    /// What is reported of the queried document, if anything.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub document_state: Option<String>,
    /// The lookout's term on primary has ended without a new approval.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub overdue: bool,
    /// The lookout is not shown at lanes.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub off_primary: bool,
}

/// How one field counted for or against the match.
#[derive(Debug, Clone, PartialEq, Serialize)]
pub struct Evidence {
    pub field: String,
    pub asked: String,
    pub found: String,
    pub agreement: f64,
    pub weight: f64,
    pub note: String,
    /// For a name: which words were paired.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub words: Vec<WordMet>,
}

/// A word of the query and the record's word that it matched. One side is null for an unmatched word.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct WordMet {
    pub asked: Option<String>,
    pub found: Option<String>,
    pub how: String,
    pub edits: u32,
    /// What the pair adds to or subtracts from the name's evidence, in hundredths of a bit.
    pub bits: i32,
    pub swapped: bool,
}

impl From<v1::Evidence> for Evidence {
    fn from(message: v1::Evidence) -> Self {
        let v1::Evidence { field, asked, found, agreement, weight, note, words } = message;
        let word = |word: v1::WordMet| {
            let v1::WordMet { asked, found, how, edits, bits, swapped } = word;
            WordMet { asked: optional(asked), found: optional(found), how, edits, bits, swapped }
        };
        Self { field, asked, found, agreement, weight, note, words: words.into_iter().map(word).collect() }
    }
}

impl From<v1::DocumentCheck> for DocumentCheck {
    fn from(message: v1::DocumentCheck) -> Self {
        let v1::DocumentCheck { field, value, result, note } = message;
        Self { field, value, result, note }
    }
}

impl From<v1::ScreenResponse> for Answer {
    fn from(message: v1::ScreenResponse) -> Self {
        let v1::ScreenResponse {
            hits,
            more_hits,
            as_of,
            audit,
            partial,
            document_checks,
            warnings,
            policy_version,
            possible,
            more_possible,
            unchecked,
            document_state,
            advice: _,
            verdict: _,
        } = message;
        Self {
            hits: hits.into_iter().map(Hit::from).collect(),
            more_hits,
            possible: possible.into_iter().map(Hit::from).collect(),
            more_possible,
            unchecked,
            document_state: optional(document_state),
            as_of: as_of.map(AsOf::from),
            audit: audit.map(AuditRef::from),
            partial,
            policy_version,
            document_checks: document_checks.into_iter().map(DocumentCheck::from).collect(),
            warnings: warnings.into_iter().map(Warning::from).collect(),
        }
    }
}

impl From<v1::ScreenResponse> for Advised<Answer> {
    fn from(mut message: v1::ScreenResponse) -> Self {
        let advice = optional(std::mem::take(&mut message.advice));
        let verdict = message.verdict.take().map(Verdict::from);
        Self { view: message.into(), advice, verdict }
    }
}

impl Advised<Answer> {
    /// The answer for an officer, with the verdict.
    pub fn to_text(&self) -> String {
        self.view.text_with(self.verdict.as_ref())
    }
}

impl From<v1::Hit> for Hit {
    fn from(message: v1::Hit) -> Self {
        let v1::Hit { id, source, source_ref, name, score, action, reason, explanation, version, .. } = message;
        let explanation = explanation.into_iter().map(Evidence::from).collect();
        let (source, source_ref) = (optional(source), optional(source_ref));
        let (sentence, overridden) = (message.sentence, message.overridden.map(Overridden::from));
        let document_state = optional(message.document_state);
        Self {
            id,
            source,
            source_ref,
            name,
            score,
            action,
            reason,
            explanation,
            version,
            sentence,
            overridden,
            document_state,
            overdue: message.overdue,
            off_primary: message.off_primary,
        }
    }
}

impl Answer {
    /// Whether nothing was found but something was left unchecked, so that the answer is not a clearance.
    pub fn is_not_fully_checked(&self) -> bool {
        !self.gaps().is_empty() && self.hits.is_empty()
    }

    /// What was not checked; empty if everything was.
    pub fn gaps(&self) -> String {
        let partial = self.partial.then_some("part of the records did not answer in time");
        partial.into_iter().chain(self.unchecked.iter().map(String::as_str)).collect::<Vec<_>>().join("; ")
    }

    /// The answer for an officer: the action first, then the person, then the reasons.
    pub fn to_text(&self) -> String {
        self.text_with(None)
    }

    fn text_with(&self, verdict: Option<&Verdict>) -> String {
        let mut text = String::new();
        if let Some(state) = &self.document_state {
            let _ = writeln!(text, "DOCUMENT REPORTED {} by its issuer", state.to_uppercase());
        }
        for warning in &self.warnings {
            let _ = writeln!(text, "{}", warning.to_line());
        }
        if !self.warnings.is_empty() && !self.hits.is_empty() {
            text.push('\n');
        }
        for hit in &self.hits {
            hit.write(&mut text);
            text.push('\n');
        }
        for hit in &self.possible {
            text.push_str("POSSIBLE MATCH, not a hit. The lookout says:\n");
            hit.write(&mut text);
            text.push('\n');
        }
        let summary = match (self.hits.len(), self.gaps().as_str()) {
            (0, "") if !self.possible.is_empty() => "No hit.".to_string(),
            (0, "") => "No lookout found.".to_string(),
            (0, gaps) if verdict.is_some_and(|it| it.state == "refer") => format!("No lookout found; {gaps}."),
            (0, gaps) => format!("NOT FULLY CHECKED: {gaps}. This is not a clear answer; ask again."),
            (1, "") => "1 lookout found.".to_string(),
            (n, "") => format!("{n} lookouts found."),
            (n, gaps) => format!("{n} found, NOT FULLY CHECKED: {gaps}."),
        };
        text.push_str(&summary);
        let overridden = self.hits.iter().filter(|hit| hit.overridden.is_some()).count();
        if overridden > 0 {
            let _ = write!(text, " Of these overridden: {overridden}.");
        }
        if !self.possible.is_empty() {
            let more = if self.more_possible { ", and more that are not shown" } else { "" };
            let _ = write!(text, " Possible matches: {}{more}.", self.possible.len());
        }
        text.push('\n');
        if self.more_hits {
            text.push_str(
                "LIST SHORTENED: more lookouts match. The most severe are shown; raise --limit or narrow the query.\n",
            );
        }
        text.extend(verdict.map(|it| format!("Advice: {}\n{}", it.head().0, it.details())));
        text.push_str(&AsOf::warning(&self.as_of));
        for (at, check) in self.document_checks.iter().enumerate() {
            let label = if at == 0 { "Document" } else { "" };
            let (field, note) = (check.field.replace('_', " "), &check.note);
            let note = if note.is_empty() { String::new() } else { format!(" ({note})") };
            let line = format!("{label:<10} {field:<16} {:<10} {}{note}", check.result, check.value);
            let _ = writeln!(text, "{}", line.trim_end());
        }
        if let Some(as_of) = &self.as_of {
            let _ = write!(text, "As of {}. ", as_of.time);
        }
        if let Some(audit) = &self.audit {
            let _ = write!(text, "Audited ({}), receipt {}.", audit.released_by, audit.receipt);
        }
        text
    }
}

impl Hit {
    #[doc(hidden)]
    pub fn write(&self, text: &mut String) {
        if let Some(state) = &self.document_state {
            let _ = writeln!(text, "DOCUMENT REPORTED {}", state.to_uppercase());
        }
        let (action, score) = (self.action.replace('-', " "), percent(self.score));
        match &self.overridden {
            None => {
                let _ = writeln!(text, "{:<24} {score:>4} %  {}", action.to_uppercase(), self.name);
            }
            Some(Overridden { id, reason, recorded_by, agency, expires }) => {
                let reason = if reason.is_empty() { WITHHELD } else { reason };
                let _ = writeln!(text, "OVERRIDDEN (not this person): {reason}, until {expires}");
                let by = if recorded_by.is_empty() { String::new() } else { format!(" by {recorded_by} of {agency}") };
                let _ = writeln!(text, "  {:<12} {id}{by}", "Override");
                let _ = writeln!(text, "  {:<12} {}, {score} %, action `{action}`", "Lookout", self.name);
            }
        }
        let reason = if self.reason.is_empty() { WITHHELD } else { &self.reason };
        let _ = writeln!(text, "  {:<12} {reason}", "Reason");
        if self.overdue {
            let _ = writeln!(text, "  {:<12} APPROVAL OVERDUE: its term on primary has ended", "Primary");
        }
        if self.off_primary {
            let _ = writeln!(text, "  {:<12} off primary: no lane shows it", "Primary");
        }
        match (&self.source, &self.source_ref) {
            (Some(source), Some(reference)) => {
                let _ = writeln!(text, "  {:<12} {source} {reference}", "List");
            }
            (Some(source), None) => {
                let _ = writeln!(text, "  {:<12} {source}", "List");
            }
            _ => {}
        }
        write_reasons(text, &self.sentence, &self.explanation);
        let _ = writeln!(text, "  {:<12} {} version {}", "Record", self.id, self.version);
    }
}

/// Writes the summary sentence and each field's contribution to the score.
#[doc(hidden)]
pub fn write_reasons(text: &mut String, sentence: &str, explanation: &[Evidence]) {
    if !sentence.is_empty() {
        let _ = writeln!(text, "  {:<12} {sentence}", "Because");
    }
    for (at, evidence) in explanation.iter().enumerate() {
        let label = if at == 0 && sentence.is_empty() { "Because" } else { "" };
        let field = evidence.field.replace('_', " ");
        if field == model::screening::screen::DOUBT {
            let _ = writeln!(text, "  {label:<12} {field}: {}, {}", evidence.note, weight(evidence.weight));
            continue;
        }
        let _ = write!(text, "  {label:<12} {field}: asked `{}`, found `{}`", evidence.asked, evidence.found);
        let _ = write!(text, ", {} % alike, {}", percent(evidence.agreement), weight(evidence.weight));
        let _ = match evidence.note.as_str() {
            "" => writeln!(text),
            note => writeln!(text, " ({note})"),
        };
    }
}

/// Shown instead of a reason that the caller may not see. Every lookout has a reason.
#[doc(hidden)]
pub const WITHHELD: &str = "(not shown to you: do as the action says)";

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(hits: usize, partial: bool) -> Answer {
        let hit = v1::Hit {
            id: "0a".into(),
            source: "ofac-sdn".into(),
            source_ref: "306".into(),
            name: "Ivan PETROV".into(),
            score: 0.934,
            action: "armed-and-dangerous".into(),
            reason: "SDGT".into(),
            explanation: vec![v1::Evidence {
                field: "birth_date".into(),
                asked: "1970".into(),
                found: "1970-01-02".into(),
                agreement: 1.0,
                weight: 0.2,
                note: "same year".into(),
                words: Vec::new(),
            }],
            version: 2,
            sentence: "Same year of birth.".into(),
            ..v1::Hit::default()
        };
        Answer::from(v1::ScreenResponse {
            hits: vec![hit; hits],
            as_of: Some(v1::AsOf {
                partners: None,
                token: "t".into(),
                time: "2026-01-02T03:04:05Z".into(),
                mode: "connected".into(),
                age_seconds: 0,
            }),
            audit: Some(v1::AuditRef { receipt: "r".into(), released_by: "quorum".into(), group: String::new() }),
            partial,
            policy_version: 3,
            ..v1::ScreenResponse::default()
        })
    }

    #[test]
    fn an_answer_has_the_documented_json_form() {
        let json = cli_base::output::json(&answer(1, false)).expect("encodes");
        assert_eq!(
            json,
            r#"{"hits":[{"id":"0a","source":"ofac-sdn","source_ref":"306","name":"Ivan PETROV","score":0.934,"action":"armed-and-dangerous","reason":"SDGT","explanation":[{"field":"birth_date","asked":"1970","found":"1970-01-02","agreement":1.0,"weight":0.2,"note":"same year"}],"version":2,"sentence":"Same year of birth."}],"possible":[],"as_of":{"token":"t","time":"2026-01-02T03:04:05Z","mode":"connected"},"audit":{"receipt":"r","released_by":"quorum"},"partial":false,"policy_version":3}"#
        );
    }

    #[test]
    fn the_advice_and_the_verdict_follow_the_answer() {
        let verdict = Some(v1::Verdict { advice: "refer".into(), state: "refer".into(), ..Default::default() });
        let answer =
            Advised::<Answer>::from(v1::ScreenResponse { advice: "refer".into(), verdict, ..Default::default() });
        let json = cli_base::output::json(&answer).expect("encodes");
        assert!(json.contains(r#""policy_version":0,"advice":"refer","verdict":{"advice":"refer","#), "{json}");
        assert!(answer.to_text().starts_with("No lookout found.\nAdvice: REFER\n"));
    }

    #[test]
    fn text_says_first_what_to_do_and_then_why() {
        let text = answer(1, false).to_text();
        let expected = "\
ARMED AND DANGEROUS        93 %  Ivan PETROV
  Reason       SDGT
  List         ofac-sdn 306
  Because      Same year of birth.
               birth date: asked `1970`, found `1970-01-02`, 100 % alike, +0.20 (same year)
  Record       0a version 2

1 lookout found.
As of 2026-01-02T03:04:05Z. Audited (quorum), receipt r.";
        assert_eq!(text, expected);
    }

    #[test]
    fn a_primary_only_hit_shows_the_action_and_that_details_are_withheld() {
        let mut minimal = answer(1, false);
        let hit = &mut minimal.hits[0];
        (hit.reason, hit.source, hit.source_ref) = (String::new(), None, None);
        let mark = |hit: &mut Hit| {
            let text = String::new;
            let (id, expires) = ("0b".into(), "2027-01-31T00:00:00Z".into());
            hit.overridden = Some(Overridden { id, reason: text(), recorded_by: text(), agency: text(), expires });
        };
        let text = minimal.to_text();
        assert!(text.contains("Reason       (not shown to you: do as the action says)\n"), "{text}");
        assert!(!text.contains("List"), "{text}");
        mark(&mut minimal.hits[0]);
        let text = minimal.to_text();
        assert!(text.contains("OVERRIDDEN (not this person): (not shown to you"), "{text}");
        assert!(text.contains("Override     0b\n"), "{text}");
    }

    #[test]
    fn an_overridden_hit_is_listed_without_emphasis() {
        let mut overridden = answer(2, false);
        overridden.hits[1].overridden = Some(Overridden {
            id: "0b".into(),
            reason: "another man".into(),
            recorded_by: "supervisor".into(),
            agency: "CBP".into(),
            expires: "2027-06-30T00:00:00Z".into(),
        });
        let text = overridden.to_text();
        let expected = "\
OVERRIDDEN (not this person): another man, until 2027-06-30T00:00:00Z
  Override     0b by supervisor of CBP
  Lookout      Ivan PETROV, 93 %, action `armed and dangerous`
  Reason       SDGT
";
        assert!(text.contains(expected), "{text}");
        assert_eq!(text.matches("ARMED AND DANGEROUS").count(), 1, "only the other hit has a warning: {text}");
        assert!(text.contains("2 lookouts found. Of these overridden: 1.\n"), "{text}");
        let json = cli_base::output::json(&overridden).expect("encodes");
        let mark = r#""sentence":"Same year of birth.","overridden":{"id":"0b","reason":"another man","recorded_by":"supervisor","agency":"CBP","expires":"2027-06-30T00:00:00Z"}}"#;
        assert!(json.contains(mark), "{json}");
    }

    #[test]
    fn the_document_status_is_shown_before_and_after_the_hits_even_without_hits() {
        let check = |field: &str, value: &str, result: &str, note: &str| v1::DocumentCheck {
            field: field.into(),
            value: value.into(),
            result: result.into(),
            note: note.into(),
        };
        let message = v1::ScreenResponse {
            document_checks: vec![
                check("document_number", "L898902C3", "ok", ""),
                check("expiry", "2012-04-15", "ok", "expired on 2012-04-15"),
            ],
            warnings: vec![v1::Warning { field: "expiry".into(), text: "the document expired on 2012-04-15".into() }],
            ..v1::ScreenResponse::default()
        };
        let expected = "\
WARNING expiry: the document expired on 2012-04-15
No lookout found.
Document   document number  ok         L898902C3
           expiry           ok         2012-04-15 (expired on 2012-04-15)
";
        assert_eq!(Answer::from(message.clone()).to_text(), expected);
        let json = cli_base::output::json(&Answer::from(message)).expect("encodes");
        let tail = r#""partial":false,"policy_version":0,"document_checks":[{"field":"document_number","value":"L898902C3","result":"ok","note":""},{"field":"expiry","value":"2012-04-15","result":"ok","note":"expired on 2012-04-15"}],"warnings":[{"field":"expiry","text":"the document expired on 2012-04-15"}]}"#;
        assert!(json.ends_with(tail), "{json}");
        let mut reported = answer(1, false);
        reported.hits[0].document_state = Some("stolen".into());
        assert!(reported.to_text().starts_with("DOCUMENT REPORTED STOLEN\nARMED AND DANGEROUS"));
        let json = cli_base::output::json(&reported).expect("encodes");
        assert!(json.contains(r#""sentence":"Same year of birth.","document_state":"stolen"}"#), "{json}");
    }

    #[test]
    fn f50_what_is_overdue_or_off_primary_says_so() {
        let mut late = answer(1, false);
        late.hits[0].overdue = true;
        assert!(late.to_text().contains("Primary      APPROVAL OVERDUE"), "{}", late.to_text());
        let json = cli_base::output::json(&late).expect("encodes");
        assert!(json.contains(r#""sentence":"Same year of birth.","overdue":true}"#), "{json}");
        (late.hits[0].overdue, late.hits[0].off_primary) = (false, true);
        assert!(late.to_text().contains("Primary      off primary"), "{}", late.to_text());
    }

    #[test]
    fn a_partial_answer_without_a_hit_is_never_clear() {
        assert!(answer(0, false).to_text().starts_with("No lookout found."));
        assert!(answer(0, true).to_text().starts_with("NOT FULLY CHECKED"));
        assert!(answer(0, true).is_not_fully_checked() && !answer(1, true).is_not_fully_checked());
        assert!(answer(2, true).to_text().contains("2 found, NOT FULLY CHECKED"));
    }
}
