//! A request for access, amendment or relief from misidentification, with its deadlines and appeal (F68 to F70).

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::step::headed;
use super::{Day, require};
use crate::base::error::Invalid;
use crate::records::record::Stamp;

/// Working days for an access request or its appeal (5 U.S.C. 552(a)(6)(A)).
const ACCESS_DAYS: u8 = 20;
/// Working days for other requests and appeals: the limit of 5 U.S.C. 552a(d)(3) for reviews, applied to both.
const OTHER_DAYS: u8 = 30;
const EXTENSION_DAYS: u8 = 10;
/// Calendar days to appeal.
const APPEAL_DAYS: u32 = 90;

crate::coded! {
    /// What the person asks for.
    pub enum RedressRequest {
        1 "access" => Access,
        2 "amendment" => Amendment,
        3 "misidentification" => Misidentification,
    }
}

crate::coded! {
    /// How the request arrived.
    pub enum Route {
        1 "foia" => Foia,
        2 "privacy-act" => PrivacyAct,
        3 "trip" => Trip,
    }
}

crate::coded! {
    /// The result of a request or appeal.
    pub enum RedressOutcome {
        1 "granted" => Granted,
        2 "partly-granted" => PartlyGranted,
        3 "denied" => Denied,
        4 "no-record" => NoRecord,
    }
}

crate::coded! {
    /// Exemptions of the Privacy Act and the Freedom of Information Act.
    pub enum Exemption {
        1 "j2" => J2,
        2 "k1" => K1,
        3 "k2" => K2,
        4 "b6" => B6,
        5 "b7a" => B7a,
        6 "b7c" => B7c,
        7 "b7e" => B7e,
    }
}

impl Exemption {
    /// Its section of title 5 of the United States Code.
    pub fn citation(self) -> &'static str {
        match self {
            Self::J2 => "552a(j)(2)",
            Self::K1 => "552a(k)(1)",
            Self::K2 => "552a(k)(2)",
            Self::B6 => "552(b)(6)",
            Self::B7a => "552(b)(7)(A)",
            Self::B7c => "552(b)(7)(C)",
            Self::B7e => "552(b)(7)(E)",
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Decision {
    pub outcome: RedressOutcome,
    pub exemptions: BTreeSet<Exemption>,
    pub explanation: String,
    pub stamp: Stamp,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Appeal {
    pub received: Day,
    pub grounds: String,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Redress {
    pub request: RedressRequest,
    pub route: Route,
    pub received: Day,
    pub statement: String,
    /// Whether the current deadline was extended.
    pub extended: bool,
    pub decision: Option<Decision>,
    pub appeal: Option<Appeal>,
    pub appeal_decision: Option<Decision>,
}

impl Redress {
    /// The last day to decide the request or its appeal; None if neither is pending.
    pub fn due(&self) -> Option<Day> {
        let from = match (&self.decision, &self.appeal, &self.appeal_decision) {
            (None, ..) => self.received,
            (_, Some(appeal), None) => appeal.received,
            _ => return None,
        };
        let days = if self.request == RedressRequest::Access { ACCESS_DAYS } else { OTHER_DAYS };
        Some(from.plus_working_days(days + if self.extended { EXTENSION_DAYS } else { 0 }))
    }

    /// The last day on which an appeal can be received.
    pub fn appeal_by(&self) -> Option<Day> {
        self.decision.as_ref().filter(|_| self.appeal.is_none()).map(|it| Day::of(it.stamp.at).plus(APPEAL_DAYS))
    }

    /// Whether the latest decision grants anything.
    pub fn is_granted(&self) -> bool {
        let latest = self.appeal_decision.as_ref().or(self.decision.as_ref());
        latest.is_some_and(|it| matches!(it.outcome, RedressOutcome::Granted | RedressOutcome::PartlyGranted))
    }

    pub(super) fn decide(&mut self, decision: Decision, corrected: bool) -> Result<String, Invalid> {
        use RedressOutcome::{Denied, Granted, PartlyGranted};
        let (outcome, exempt) = (decision.outcome, !decision.exemptions.is_empty());
        match (self.request, outcome) {
            (RedressRequest::Access, Denied | PartlyGranted) => {
                require(exempt, "exemptions", "are required to withhold records")?
            }
            (RedressRequest::Amendment, Granted | PartlyGranted) => {
                require(corrected, "outcome", "correct the record before granting an amendment")?
            }
            _ => {}
        }
        require(outcome != Granted || !exempt, "exemptions", "are not allowed when everything is granted")?;
        let text = headed(outcome.to_string(), &decision.explanation);
        *(if self.appeal.is_some() { &mut self.appeal_decision } else { &mut self.decision }) = Some(decision);
        Ok(text)
    }

    pub(super) fn receive_appeal(&mut self, appeal: Appeal) -> Result<String, Invalid> {
        if let Some(last) = self.appeal_by() {
            require(appeal.received <= last, "received", &format!("is after the last day to appeal, {last}"))?;
            require(appeal.received.plus(APPEAL_DAYS + 1) >= last, "received", "is before the decision")?;
        }
        let text = format!("Received on {}", appeal.received);
        (self.appeal, self.extended) = (Some(appeal), false);
        Ok(text)
    }
}
