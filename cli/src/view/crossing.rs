//! Crossings: who crossed, where and when, and the decision.

use std::fmt::Write;

use batch::answer::AuditRef;
use cli_base::text::{optional, wrapped};
use client::v1;
use serde::Serialize;

use super::image::Image;
use super::manifest::{CarrierData, entry};
use super::page_text;

/// A crossing.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Crossing {
    pub id: String,
    pub encounter: String,
    pub at: String,
    pub port: String,
    pub lane: String,
    pub direction: String,
    pub mode: String,
    pub officer: String,
    pub name: Option<String>,
    pub birth_date: Option<String>,
    pub nationality: Option<String>,
    pub document: Option<String>,
    pub plate: Option<String>,
    pub conveyance: Option<String>,
    pub disposition: String,
    pub class_of_admission: Option<String>,
    pub referral: Option<String>,
    pub comment: Option<String>,
}

impl From<v1::CrossingRecord> for Crossing {
    fn from(message: v1::CrossingRecord) -> Self {
        let v1::CrossingRecord { id, encounter, at, port, lane, direction, mode, officer, name, .. } = message;
        Self {
            id,
            encounter,
            at,
            port,
            lane,
            direction,
            mode,
            officer,
            name: optional(name),
            birth_date: optional(message.birth_date),
            nationality: optional(message.nationality),
            document: optional(message.document),
            plate: optional(message.plate),
            conveyance: optional(message.conveyance),
            disposition: message.disposition,
            class_of_admission: optional(message.class_of_admission),
            referral: optional(message.referral),
            comment: optional(message.comment),
        }
    }
}

impl Crossing {
    /// When, where and what was decided, on one line.
    pub fn to_line(&self) -> String {
        let Self { at, port, lane, direction, disposition, .. } = self;
        let class = self.class_of_admission.as_ref().map(|class| format!(" {class}")).unwrap_or_default();
        let referral = self.referral.as_ref().map(|to| format!(" to {to}")).unwrap_or_default();
        format!("{at}  {port} lane {lane}  {direction}  {disposition}{class}{referral}")
    }

    /// Writes the summary line, followed by the traveller's identity.
    pub(super) fn write(&self, text: &mut String) {
        let _ = writeln!(text, "{}", self.to_line());
        let who = [&self.name, &self.birth_date, &self.nationality, &self.document, &self.plate, &self.conveyance];
        let who: Vec<&str> = who.into_iter().flatten().map(String::as_str).collect();
        text.push_str(&wrapped(4, &who.join(", ")));
        if let Some(comment) = &self.comment {
            text.push_str(&wrapped(4, comment));
        }
        text.push_str(&wrapped(4, &format!("{} by {}", self.id, self.officer)));
    }
}

/// A crossing with what is attached to it.
#[derive(Debug, Serialize)]
pub struct Detail {
    #[serde(flatten)]
    crossing: Crossing,
    images: Vec<Image>,
    biometrics: Vec<v1::BiometricReference>,
    #[serde(skip_serializing_if = "Option::is_none")]
    carrier_data: Option<CarrierData>,
    audit: Option<AuditRef>,
}

impl From<v1::GetCrossingResponse> for Detail {
    fn from(
        v1::GetCrossingResponse { crossing, images, biometrics, carrier_data, audit }: v1::GetCrossingResponse,
    ) -> Self {
        Self {
            crossing: crossing.unwrap_or_default().into(),
            images: images.into_iter().map(Image::from).collect(),
            biometrics,
            carrier_data: carrier_data.map(CarrierData),
            audit: audit.map(AuditRef::from),
        }
    }
}

impl Detail {
    /// The crossing, then a line for each attachment.
    pub fn to_text(&self) -> String {
        let mut text = String::new();
        self.crossing.write(&mut text);
        if let Some(CarrierData(passenger)) = &self.carrier_data {
            let _ = writeln!(text, "manifest   {}  {}", passenger.id, entry(passenger));
        }
        for image in &self.images {
            let _ = writeln!(text, "photograph {}", image.to_line());
        }
        for v1::BiometricReference { id, modality, system, reference, recorded_at, recorded_by } in &self.biometrics {
            let _ = writeln!(text, "biometric  {id}  {modality}, {system} {reference}, {recorded_at} by {recorded_by}");
        }
        text
    }
}

/// One page of crossings, newest first.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Page {
    pub crossings: Vec<Crossing>,
    pub next_page_token: Option<String>,
    pub audit: Option<AuditRef>,
}

impl From<v1::CrossingsResponse> for Page {
    fn from(message: v1::CrossingsResponse) -> Self {
        let v1::CrossingsResponse { crossings, next_page_token, audit } = message;
        Self {
            crossings: crossings.into_iter().map(Crossing::from).collect(),
            next_page_token: optional(next_page_token),
            audit: audit.map(AuditRef::from),
        }
    }
}

impl Page {
    /// The crossings, and how to get the next page.
    pub fn to_text(&self) -> String {
        page_text(&self.crossings, Crossing::write, self.next_page_token.as_deref(), "No crossings.")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_crossing_says_when_where_and_what_first_and_then_who() {
        let crossing = v1::CrossingRecord {
            id: "0a".into(),
            at: "2026-11-02T08:14:05Z".into(),
            port: "2404".into(),
            lane: "4".into(),
            direction: "inbound".into(),
            officer: "officer".into(),
            name: "Anna ERIKSSON".into(),
            document: "L898902C3".into(),
            disposition: "admitted".into(),
            class_of_admission: "B2".into(),
            ..v1::CrossingRecord::default()
        };
        let page = Page::from(v1::CrossingsResponse { crossings: vec![crossing], ..Default::default() });
        let expected = "\
2026-11-02T08:14:05Z  2404 lane 4  inbound  admitted B2
    Anna ERIKSSON, L898902C3
    0a by officer
";
        assert_eq!(page.to_text(), expected);
        assert_eq!(Page::from(v1::CrossingsResponse::default()).to_text(), "No crossings.");
    }
}
