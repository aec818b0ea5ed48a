//! Carries out a referred party's inspections as its scripted story says, and writes the records that follow them.

use cli_base::error::CliError;
use client::v1::case_details::Of;
use client::v1::case_step::Step;
use client::{Client, v1};
use generator::border::port_of;
use generator::border::sample::{Paper, Person, Referred};

use super::messages;

pub(super) struct Inspection<'a> {
    referred: &'a Referred,
    /// The id of the lookout that really is about this party, if any. Matches with other lookouts are rejected.
    lookout: Option<String>,
    /// Each traveller's case, with its version.
    cases: Vec<(String, u64)>,
    memorandum: Option<v1::ChangeResponse>,
    seizure: Option<v1::ChangeResponse>,
}

impl<'a> Inspection<'a> {
    pub(super) fn new(
        referred: &'a Referred,
        lookout: Option<String>,
        opened: Vec<v1::OpenedCase>,
    ) -> Result<Self, CliError> {
        if opened.len() != referred.journey.people.len() {
            return Err(CliError::Failed("not every traveller got an inspection".into()));
        }
        let cases = opened.into_iter().map(|case| (case.id, 1)).collect();
        Ok(Self { referred, lookout, cases, memorandum: None, seizure: None })
    }

    pub(super) async fn take(&mut self, officer: &Client) -> Result<(), CliError> {
        officer.change_party(self.next_change(vec![vec![Step::Take(String::new())]; self.cases.len()])).await?;
        Ok(())
    }

    pub(super) async fn conclude(&mut self, officer: &Client) -> Result<(), CliError> {
        let (referred, mut steps) = (self.referred, Vec::new());
        for (index, ((id, _), person)) in self.cases.iter().zip(&referred.journey.people).enumerate() {
            let case = officer.get_secondary(v1::GetCaseRequest { id: id.clone(), version: 0 }).await?;
            steps.push(self.steps_for(person, index == 0, &case.matches));
        }
        let parent = officer.change_party(self.next_change(steps)).await?.id;
        for paper in referred.story.papers {
            let details = Some(v1::CaseDetails { of: Some(details(paper, referred)) });
            let request = v1::CreateCaseRequest { details, parent: parent.clone(), ..Default::default() };
            let created = officer.create_case(request).await?;
            match paper {
                Paper::Memorandum { .. } => {
                    let submission = messages::change(&created, Step::Submit(String::new()));
                    self.memorandum = Some(officer.change_case(submission).await?);
                }
                Paper::Seizure { .. } => self.seizure = Some(created),
                Paper::CurrencyReport | Paper::Warning { .. } => {}
            }
        }
        Ok(())
    }

    pub(super) async fn sign_off(&mut self, supervisor: &Client) -> Result<(), CliError> {
        supervisor.review_party(self.next_change(vec![vec![Step::SignOff(String::new())]; self.cases.len()])).await?;
        Ok(())
    }

    pub(super) async fn review_papers(&self, supervisor: &Client) -> Result<(), CliError> {
        if let Some(memorandum) = &self.memorandum {
            supervisor.review_case(messages::change(memorandum, Step::SignOff(String::new()))).await?;
        }
        if let Some(seizure) = &self.seizure {
            let custody = v1::Custody {
                item: 1,
                custodian: "Seized property vault".into(),
                text: "Counted, sealed and tagged".into(),
                ..Default::default()
            };
            supervisor.change_case(messages::change(seizure, Step::Custody(custody))).await?;
        }
        Ok(())
    }

    /// Builds the request with each traveller's steps, and increments the remembered version of every case.
    fn next_change(&mut self, steps: Vec<Vec<Step>>) -> v1::ChangePartyRequest {
        let mut members = Vec::new();
        for ((id, version), steps) in self.cases.iter_mut().zip(steps) {
            let steps = steps.into_iter().map(|step| v1::CaseStep { step: Some(step) }).collect();
            members.push(v1::MemberChange { id: id.clone(), expected_version: *version, steps });
            *version += 1;
        }
        v1::ChangePartyRequest { request_id: String::new(), members }
    }

    /// One traveller's steps. The story applies to the first traveller, and the others are cleared.
    fn steps_for(&self, person: &Person, is_first: bool, matches: &[v1::CaseMatch]) -> Vec<Step> {
        let Referred { journey, story, .. } = self.referred;
        let v1::Disposition { disposition, class_of_admission, .. } = messages::passing(journey, person);
        let mut outcome = v1::SecondaryOutcome { disposition, class_of_admission, ..Default::default() };
        let mut steps = Vec::new();
        if is_first {
            let (kind, text) = story.exam;
            let exam = v1::CaseExam { kind: kind.into(), positive: story.finding.is_some(), text: text.into() };
            steps.push(Step::Exam(exam));
            if let Some((kind, text)) = story.finding {
                steps.push(Step::Finding(v1::CaseFinding { kind: kind.into(), text: text.into() }));
                let (language, withheld_because) = ("English".into(), String::new());
                steps.push(Step::Notice(v1::SubjectNotice { written: true, oral: true, language, withheld_because }));
            }
            if let Some(disposition) = story.disposition {
                outcome = v1::SecondaryOutcome { disposition: disposition.into(), ..Default::default() };
            }
        }
        for found in matches {
            let decision = |reason: &str| v1::MatchDecision { lookout: found.lookout.clone(), reason: reason.into() };
            steps.push(match (self.lookout.as_ref() == Some(&found.lookout), found.vehicle) {
                (true, true) => Step::Confirm(decision("The plate and the registration agree")),
                (true, false) if is_first => Step::Confirm(decision("The passport and the date of birth agree")),
                _ => Step::Reject(decision("A different person: fingerprints compared")),
            });
        }
        steps.push(Step::Conclude(outcome));
        steps
    }
}

fn details(paper: &Paper, referred: &Referred) -> Of {
    let Referred { journey, amount, day, .. } = referred;
    match *paper {
        Paper::Seizure { statute, kind, item, unit, usd_each } => Of::Seizure(v1::SeizureDetails {
            seized: day.to_string(),
            statute: statute.into(),
            method: "Border search".into(),
            items: vec![v1::SeizedItem {
                kind: kind.into(),
                description: item.into(),
                quantity: amount.to_string(),
                unit: unit.into(),
                value_usd: (amount * usd_each).to_string(),
                ..Default::default()
            }],
            ..Default::default()
        }),
        Paper::Memorandum { category, narrative } => Of::Moir(v1::MoirDetails {
            category: category.into(),
            occurred: day.to_string(),
            place: port_of(journey.port).map(|port| format!("{}, secondary inspection", port.name)).unwrap_or_default(),
            narrative: narrative.into(),
            sar: None,
        }),
        Paper::CurrencyReport => Of::Cmir(v1::CmirDetails {
            direction: messages::direction(journey),
            instruments: vec![v1::Instrument { amount: amount.to_string(), undeclared: true, ..Default::default() }],
            ..Default::default()
        }),
        Paper::Warning { violation } => {
            let text = "First violation. The rules were explained, and no penalty was assessed.".into();
            Of::Warning(v1::WarningDetails { issued: day.to_string(), violation: violation.into(), text })
        }
    }
}
