//! Partners' answers to a federated query.

use batch::answer::AuditRef;
use cli_base::output::Colour;
use cli_base::text::{optional, wrapped};
use client::federation::status;
use client::v1;
use serde::Serialize;

/// The partners' answers that have arrived so far for a query.
#[derive(Debug, Clone, Default, Serialize)]
pub struct Federated {
    pub id: Option<String>,
    pub outcome: String,
    pub pending: bool,
    pub partners: Vec<Partner>,
    pub unchecked: Vec<String>,
    pub expires_at: Option<String>,
    pub audit: Option<AuditRef>,
}

/// One partner's answer, or why there is none.
#[derive(Debug, Clone, Serialize)]
pub struct Partner {
    pub partner: String,
    pub status: String,
    pub detail: String,
    pub hits: Vec<Hit>,
}

/// A partner's record that matches.
#[derive(Debug, Clone, Serialize)]
pub struct Hit {
    /// The position of the matching traveller in the query, from 1; 0 is the vehicle.
    pub traveller: u32,
    pub reference: String,
    pub category: String,
    pub name: String,
    pub birth_date: String,
    pub summary: String,
    pub agency: String,
    pub dangerous: bool,
    pub advisory: bool,
    pub confirmation: String,
    pub confirmation_due: Option<String>,
    pub answered_by: Option<String>,
    pub remarks: Option<String>,
}

impl From<v1::PartnerMatch> for Hit {
    fn from(it: v1::PartnerMatch) -> Self {
        let v1::PartnerHit { reference, category, name, birth_date, summary, agency, dangerous, advisory, .. } =
            it.record.unwrap_or_default();
        let answer = it.answer.unwrap_or_default();
        Self {
            traveller: it.traveller,
            reference,
            category,
            name,
            birth_date,
            summary,
            agency,
            dangerous,
            advisory,
            confirmation: it.confirmation,
            confirmation_due: optional(it.confirmation_due),
            answered_by: optional(answer.by),
            remarks: optional(answer.remarks),
        }
    }
}

impl From<v1::FederatedResult> for Federated {
    fn from(it: v1::FederatedResult) -> Self {
        let partner = |v1::PartnerResult { partner, status, detail, hits }| Partner {
            partner,
            status,
            detail,
            hits: hits.into_iter().map(Hit::from).collect(),
        };
        Self {
            id: optional(it.id),
            outcome: it.outcome,
            pending: it.pending,
            partners: it.partners.into_iter().map(partner).collect(),
            unchecked: it.unchecked,
            expires_at: optional(it.expires_at),
            audit: it.audit.map(AuditRef::from),
        }
    }
}

impl Hit {
    /// Whether this hit is a reason to refer the traveller to secondary inspection.
    pub fn refers(&self) -> bool {
        !self.advisory && self.confirmation != "denied"
    }

    /// A criminal history is no warrant, so nobody confirms it.
    fn awaits_confirmation(&self) -> bool {
        self.refers() && self.confirmation == "unconfirmed" && self.category != "criminal-history"
    }

    fn to_text(&self) -> String {
        let Self { reference, category, name, birth_date, summary, agency, .. } = self;
        let who = if self.traveller == 0 { "the vehicle".into() } else { format!("traveller {}", self.traveller) };
        let due = self.confirmation_due.as_deref().unwrap_or_default();
        let state = match self.confirmation.as_str() {
            "confirmed" => "CONFIRMED HIT".into(),
            "denied" => "DENIED BY ITS HOLDER: hit".into(),
            "requested" => format!("UNCONFIRMED HIT (confirmation due {due})"),
            "overdue" => format!("UNCONFIRMED HIT (confirmation OVERDUE since {due})"),
            _ if self.advisory => "For information".into(),
            _ => "UNCONFIRMED HIT".to_string(),
        };
        let safety = if self.dangerous { "SAFETY: ARMED AND DANGEROUS" } else { "" };
        let holder = if agency.is_empty() { String::new() } else { format!(", held by {agency}") };
        let remarks = self.remarks.as_deref().unwrap_or_default();
        let answer = self.answered_by.as_ref().map(|by| format!("Answered by {by}. {remarks}")).unwrap_or_default();
        // A rap sheet has lines, whose indentation is its structure.
        let line = |line: &str| wrapped(5 + line.bytes().take_while(|it| *it == b' ').take(24).count(), line);
        let details: [&str; 4] = [safety, summary, &format!("Record {reference}{holder}"), &answer];
        wrapped(3, &format!("{state} on {who}: {category} {name} {birth_date}"))
            + &details.into_iter().flat_map(str::lines).map(line).collect::<String>()
    }
}

impl Partner {
    fn gap(&self) -> Option<String> {
        let detail = if self.detail.is_empty() { String::new() } else { format!(" ({})", self.detail) };
        (self.status != status::CHECKED).then(|| self.status.replace('-', " ") + &detail)
    }

    /// Its status, then its hits.
    pub fn to_text(&self) -> String {
        let checked = if self.hits.is_empty() { "checked, no hit" } else { "checked" };
        let status = self.gap().map_or(checked.into(), |gap| format!("NOT CHECKED: {gap}"));
        wrapped(0, &format!("{}: {status}", self.partner)) + &self.hits.iter().map(Hit::to_text).collect::<String>()
    }
}

impl Federated {
    /// The initial state, in which all these partners are pending.
    pub fn awaiting(names: Vec<String>) -> Self {
        let partner =
            |partner| Partner { partner, status: status::PENDING.into(), detail: String::new(), hits: Vec::new() };
        Self {
            outcome: "pending".into(),
            pending: true,
            partners: names.into_iter().map(partner).collect(),
            ..Self::default()
        }
    }

    /// Stops waiting, and keeps what has arrived.
    pub fn give_up(&mut self, why: &str, detail: &str) {
        for partner in self.partners.iter_mut().filter(|it| it.status == status::PENDING) {
            (partner.status, partner.detail) = (why.into(), detail.into());
        }
        self.pending = false;
        if self.outcome != "hit" {
            self.outcome = "incomplete".into();
        }
    }

    /// The hits of all partners.
    pub fn hits(&self) -> impl Iterator<Item = &Hit> {
        self.partners.iter().flat_map(|it| &it.hits)
    }

    /// What was not checked, and why.
    pub fn gaps(&self) -> Vec<String> {
        let partners = self.partners.iter().filter_map(|it| Some(format!("partner {}: {}", it.partner, it.gap()?)));
        partners.chain(self.unchecked.iter().map(|gap| format!("partners: {gap}"))).collect()
    }

    /// The outcome in a line, and its colour.
    pub fn head(&self) -> (String, Colour) {
        match self.outcome.as_str() {
            "hit" => ("PARTNER HIT".into(), Colour::Red),
            "clear" => ("Partners: all checked, no hit.".into(), Colour::Green),
            _ => ("PARTNERS NOT FULLY CHECKED: this is not a clear answer.".into(), Colour::Yellow),
        }
    }

    /// What was not checked, and the next command to run.
    pub fn footer(&self) -> String {
        let gaps: String = self.unchecked.iter().map(|gap| wrapped(0, &format!("Not checked: {gap}"))).collect();
        match &self.id {
            Some(id) if self.hits().any(|it| it.awaits_confirmation()) => {
                let mut lines = vec![format!("{gaps}Before you act on a hit, have it confirmed:")];
                for it in &self.partners {
                    for hit in it.hits.iter().filter(|hit| hit.awaits_confirmation()) {
                        let (partner, record) = (argument(&it.partner, "PARTNER"), argument(&hit.reference, "RECORD"));
                        lines.push(format!("portcullis partner confirm {id} {partner} {record}"));
                    }
                }
                lines.dedup();
                lines.join("\n")
            }
            Some(id) => format!("{gaps}Partner query {id}"),
            None => gaps,
        }
    }
}

/// A partner's text if it is safe to paste into a shell, and otherwise a placeholder.
fn argument<'a>(text: &'a str, placeholder: &'a str) -> &'a str {
    let is_plain = text.starts_with(|c: char| c.is_ascii_alphanumeric())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_.:/".contains(c));
    if is_plain { text } else { placeholder }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_plain_text_enters_a_suggested_command() {
        assert_eq!(argument("V123456789:26-42", "RECORD"), "V123456789:26-42");
        for text in ["", "--output", "a b", "a;b", "a$(b)", "a\u{1b}[2J"] {
            assert_eq!(argument(text, "RECORD"), "RECORD");
        }
    }
}
