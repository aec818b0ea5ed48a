//! What a lane's decision recorded, and the referrals that still wait for one.

use std::fmt::Write;

use batch::answer::{AuditRef, Warning};
use cli_base::text::{optional, wrapped};
use client::v1;
use serde::Serialize;

use super::crossing::Crossing;
use super::page_text;
use super::primary::Disposed;

/// The crossings of a decision, with the cases that it opened.
#[derive(Debug, Serialize)]
pub struct Recorded {
    #[serde(flatten)]
    disposed: Disposed,
    cases: Vec<Opened>,
    warnings: Vec<Warning>,
    pending: bool,
}

#[derive(Debug, Serialize)]
struct Opened {
    traveller: u32,
    kind: String,
    id: String,
    number: String,
    admit_until: Option<String>,
}

impl Recorded {
    /// The answer to a request.
    pub fn new(
        v1::DisposeResponse { crossings, cases, warnings, pending }: v1::DisposeResponse,
        request_id: String,
    ) -> Self {
        let opened = |v1::OpenedCase { traveller, kind, id, number, admit_until }| Opened {
            traveller,
            kind,
            id,
            number,
            admit_until: optional(admit_until),
        };
        Self {
            disposed: Disposed { crossings, request_id },
            cases: cases.into_iter().map(opened).collect(),
            warnings: warnings.into_iter().map(Warning::from).collect(),
            pending,
        }
    }

    /// One line for each record and warning.
    pub fn to_text(&self) -> String {
        let mut text = self.disposed.to_text() + "\n";
        for Opened { traveller, kind, number, admit_until, .. } in &self.cases {
            let kind = if kind == "i94" { "I-94" } else { "secondary inspection" };
            let until = admit_until.as_ref().map(|until| format!(", admit until {until}")).unwrap_or_default();
            let _ = writeln!(text, "traveller {traveller}: {kind} {number}{until}");
        }
        text.extend(self.warnings.iter().map(|warning| wrapped(0, &warning.to_line())));
        if self.pending {
            text.push_str("PENDING: stored at this port or in the audit log, and delivered later.\n");
        }
        text
    }
}

/// The undecided referrals of a port, oldest first.
#[derive(Debug, Serialize)]
pub struct Referrals {
    referrals: Vec<Referral>,
    more: bool,
    offline: bool,
    audit: Option<AuditRef>,
}

#[derive(Debug, Serialize)]
struct Referral {
    id: String,
    number: String,
    crossing: Crossing,
    reason: String,
    safety: Vec<String>,
    screening_incomplete: bool,
    pending: bool,
    waiting_seconds: u64,
    instructions: Vec<String>,
    unchecked_partners: Vec<String>,
}

impl From<v1::ReferralsResponse> for Referrals {
    fn from(v1::ReferralsResponse { referrals, more, offline, audit }: v1::ReferralsResponse) -> Self {
        let referral = |it: v1::OpenReferral| {
            let v1::OpenReferral { id, number, reason, safety, screening_incomplete, pending, waiting_seconds, .. } =
                it;
            let crossing = it.crossing.unwrap_or_default().into();
            let (instructions, unchecked_partners) = (it.instructions, it.unchecked_partners);
            Referral {
                id,
                number,
                crossing,
                reason,
                safety,
                screening_incomplete,
                pending,
                waiting_seconds,
                instructions,
                unchecked_partners,
            }
        };
        Self {
            referrals: referrals.into_iter().map(referral).collect(),
            more,
            offline,
            audit: audit.map(AuditRef::from),
        }
    }
}

impl Referral {
    fn write(&self, text: &mut String) {
        let pending = if self.pending { ", pending delivery" } else { "" };
        let _ = writeln!(text, "{}  waiting {} min{pending}", self.number, self.waiting_seconds / 60);
        for warning in &self.safety {
            let _ = writeln!(text, "OFFICER SAFETY: {}", warning.replace('-', " ").to_uppercase());
        }
        if self.screening_incomplete {
            text.push_str("NOT FULLY CHECKED: safety warnings may be missing\n");
        }
        text.extend(self.instructions.iter().map(|it| wrapped(0, &format!("INSTRUCTION: {it}"))));
        if !self.unchecked_partners.is_empty() {
            let _ = writeln!(text, "PARTNERS NOT CHECKED: {}", self.unchecked_partners.join(", "));
        }
        self.crossing.write(text);
        let _ = writeln!(text, "{}    encounter {}\n", wrapped(4, &self.reason), self.crossing.encounter);
    }
}

impl Referrals {
    /// A paragraph for each, with safety warnings first.
    pub fn to_text(&self) -> String {
        let head = if self.offline { "ISLAND: only the referrals that this node knows.\n\n" } else { "" };
        let tail = if self.more { "\nINCOMPLETE: there are more referrals than can be listed." } else { "" };
        format!("{head}{}{tail}", page_text(&self.referrals, Referral::write, None, "No undecided referrals."))
    }
}
