//! The messages of a case's people and details. The node removes what its caller may not see.

use model::base::time::UnixMillis;
use model::identity::ssn;
use model::records::case::cmir::Cmir;
use model::records::case::redress::{Decision, Redress};
use model::records::case::secondary::Secondary;
use model::records::case::seizure::{Item, Seizure};
use model::records::case::{Case, Day, Details, Person, StepKind};

use crate::v1;
use crate::v1::case_details::Of;

fn shown(value: Option<impl ToString>) -> String {
    value.map(|value| value.to_string()).unwrap_or_default()
}

/// The message of a person.
pub fn person_to(person: &Person) -> v1::CasePerson {
    let document = person.document.as_ref().map(|it| match &it.country {
        Some(country) => format!("{}:{country}", ssn::guarded(&it.number)),
        None => ssn::guarded(&it.number),
    });
    v1::CasePerson {
        name: person.name.clone(),
        birth_date: shown(person.birth_date),
        nationality: shown(person.nationality.as_ref()),
        document: document.unwrap_or_default(),
        address: person.address.clone(),
    }
}

/// The details as of `now`. `party` holds the other currency reports of the case's encounter.
pub fn details_to(case: &Case, (created, now): (UnixMillis, UnixMillis), party: &[Cmir]) -> Of {
    let today = Day::of(now);
    match case.details.clone() {
        Details::Secondary(it) => Of::Secondary(secondary(case, it, created, now)),
        Details::Moir(it) => {
            let sent = case.log.iter().find(|entry| entry.step == StepKind::SarSent);
            let sar = it.sar.map(|sar| v1::SarNomination {
                behaviours: sar.behaviours.iter().map(ToString::to_string).collect(),
                nexus: sar.nexus,
                reviewer: shown(case.first(&[StepKind::Nominate]).map(|stamp| &stamp.by)),
                sent_at: shown(sent.map(|entry| entry.stamp.at.rfc3339_seconds())),
                receipt: shown(sent.map(|entry| &entry.text)),
            });
            let occurred = it.occurred.to_string();
            Of::Moir(v1::MoirDetails { category: it.category, occurred, place: it.place, narrative: it.narrative, sar })
        }
        Details::Cmir(it) => Of::Cmir(cmir(it, party)),
        Details::Seizure(it) => Of::Seizure(seizure(it)),
        Details::Warning(it) => {
            Of::Warning(v1::WarningDetails { issued: it.issued.to_string(), violation: it.violation, text: it.text })
        }
        Details::I94(it) => Of::I94(v1::I94Details {
            days_over: if case.first(&[StepKind::Void]).is_some() { 0 } else { it.days_over(today) },
            arrived: it.arrived.to_string(),
            class_of_admission: it.class,
            admit_until: shown(it.until),
            conveyance: it.conveyance,
            visa: it.visa,
            form: it.form.to_string(),
            departed: shown(it.departure.map(|(day, _)| day)),
            departure_source: shown(it.departure.map(|(_, source)| source)),
        }),
        Details::Redress(it) => Of::Redress(redress(it.due().filter(|_| case.state.is_open()), it, today)),
        Details::Check(it) => Of::Check(v1::CheckDetails {
            purpose: it.purpose.to_string(),
            reference: it.reference,
            result: it.result.map(|(outcome, text)| v1::CheckResult { outcome: outcome.to_string(), text }),
        }),
    }
}

fn secondary(case: &Case, it: Secondary, created: UnixMillis, now: UnixMillis) -> v1::SecondaryDetails {
    let closed = case.first(&[StepKind::SignOff]);
    let exams =
        it.exams.into_iter().map(|it| v1::CaseExam { kind: it.kind.to_string(), positive: it.positive, text: it.text });
    let findings = it.findings.into_iter().map(|it| v1::CaseFinding { kind: it.kind.to_string(), text: it.text });
    v1::SecondaryDetails {
        crossing: it.crossing_id.to_string(),
        lane: it.crossing.lane,
        direction: it.crossing.direction.to_string(),
        referral: it.crossing.referral.unwrap_or_default(),
        reason: it.reason,
        referral_comment: it.crossing.comment.unwrap_or_default(),
        safety: it.safety,
        screening_incomplete: it.screening_incomplete,
        plate: it.crossing.plate.unwrap_or_default(),
        redress_number: it.redress_number,
        redress_status: String::new(),
        waited_seconds: case.first(&[StepKind::Take]).map_or(now, |stamp| stamp.at).since(created) / 1_000,
        officer: shown(it.officer),
        exams: exams.collect(),
        findings: findings.collect(),
        notice: it.notice.map(|it| v1::SubjectNotice {
            written: it.written,
            oral: it.oral,
            language: it.language,
            withheld_because: it.withheld_because,
        }),
        outcome: it.outcome.map(|it| v1::SecondaryOutcome {
            disposition: it.disposition,
            class_of_admission: it.class_of_admission.unwrap_or_default(),
            admit_until: shown(it.admit_until),
            comment: it.comment,
        }),
        closed_at: shown(closed.map(|stamp| stamp.at.rfc3339_seconds())),
        closed_by: shown(closed.map(|stamp| &stamp.by)),
    }
}

fn cmir(it: Cmir, party: &[Cmir]) -> v1::CmirDetails {
    let (this_report, party) = (it.party_total(&[]), it.party_total(party));
    let instruments = it.instruments.into_iter().map(|it| v1::Instrument {
        person: it.person,
        kind: it.kind.to_string(),
        currency: it.currency,
        amount: it.amount.to_string(),
        usd: it.usd.to_string(),
        undeclared: it.undeclared,
    });
    v1::CmirDetails {
        direction: it.direction.to_string(),
        origin: it.origin,
        destination: it.destination,
        shipment: it.shipment,
        on_behalf_of: it.on_behalf_of,
        instruments: instruments.collect(),
        total_usd: this_report.usd.to_string(),
        party_usd: party.usd.to_string(),
        report_required: party.report_required,
        undeclared_usd: party.undeclared.to_string(),
    }
}

fn seizure(it: Seizure) -> v1::SeizureDetails {
    v1::SeizureDetails {
        total_usd: it.total().to_string(),
        seized: it.seized.to_string(),
        statute: it.statute,
        method: it.method,
        warrant: it.warrant,
        items: (1..).zip(it.items).map(item).collect(),
        dates: Some(v1::SeizureDates {
            notice: shown(it.dates.notice),
            petition: shown(it.dates.petition),
            forfeiture: shown(it.dates.forfeiture),
            limitation: shown(it.dates.limitation),
            closed: shown(it.dates.closed),
            penalty_usd: shown(it.dates.penalty),
        }),
    }
}

fn item((number, it): (u32, Item)) -> v1::SeizedItem {
    let custody = it.custody.into_iter().map(|it| v1::Custody {
        item: number,
        custodian: it.custodian,
        disposal: shown(it.disposal),
        text: it.text,
        at: it.stamp.at.rfc3339_seconds(),
        by: it.stamp.by.to_string(),
    });
    v1::SeizedItem {
        kind: it.kind.to_string(),
        description: it.description,
        quantity: it.quantity,
        unit: it.unit,
        value_usd: shown(it.value),
        hts: it.hts,
        custody: custody.collect(),
    }
}

fn redress(due: Option<Day>, it: Redress, today: Day) -> v1::RedressDetails {
    let decision = |it: Decision| v1::RedressDecision {
        outcome: it.outcome.to_string(),
        exemptions: it.exemptions.iter().map(ToString::to_string).collect(),
        explanation: it.explanation,
        at: it.stamp.at.rfc3339_seconds(),
        by: it.stamp.by.to_string(),
    };
    v1::RedressDetails {
        due: shown(due),
        overdue: due.is_some_and(|due| due < today),
        appeal_by: shown(it.appeal_by()),
        request: it.request.to_string(),
        route: it.route.to_string(),
        received: it.received.to_string(),
        statement: it.statement,
        decision: it.decision.map(decision),
        appeal: it.appeal.map(|it| v1::RedressAppeal { received: it.received.to_string(), grounds: it.grounds }),
        appeal_decision: it.appeal_decision.map(decision),
    }
}
