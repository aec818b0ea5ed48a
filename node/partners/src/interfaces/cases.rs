//! Reads a partner's currency reports, I-94s and results of secondary inspections.

use model::access::interface::ItemKind;
use model::access::reference::TableName;
use model::base::error::Invalid;
use model::base::ids::{PortId, RecordId};
use model::base::text::bounded;
use model::base::time::UnixMillis;
use model::records::case::i94::{DepartureSource, I94};
use model::records::case::secondary::Secondary;
use model::records::case::{Case, CaseState, Day, Details, LogEntry, Step, StepKind};
use model::records::disposition::Disposition;
use model::records::record::Stamp;
use node_core::gate::Admitted;
use node_core::runtime::error::Result;
use node_core::services::reference::Codes;
use node_core::services::writing::present;
use proto::convert::cases::{details_from, people_from, reason, step_from};
use proto::v1;
use proto::v1::case_details::Of;
use proto::v1::case_step::Step as RequestedStep;

use crate::interfaces::InterfaceService;
use crate::interfaces::item::{Body, past, within};

/// The most exams in one inspection, and likewise the most findings.
const ENTRIES_MAX: usize = 100;

/// A case reduced to the facts that its sender states. Fields that the sender computes on each read are cleared,
/// because they can differ between two copies of the same case.
pub(super) fn stated(message: v1::CaseRecord) -> v1::CaseRecord {
    let v1::CaseRecord { state, port, created_at, people, mut details, .. } = message;
    match details.as_mut().and_then(|it| it.of.as_mut()) {
        Some(Of::I94(it)) => it.days_over = 0,
        Some(Of::Cmir(it)) => (it.party_usd, it.undeclared_usd, it.report_required) = Default::default(),
        _ => {}
    }
    let state = if state == CaseState::Void.code() { state } else { String::new() };
    v1::CaseRecord { state, port, created_at, people, details, ..Default::default() }
}

/// A time that may be empty, but not in the future.
fn past_time(field: &str, text: &str, now: UnixMillis) -> Result<Option<UnixMillis>> {
    let at = (!text.is_empty()).then(|| UnixMillis::read(field, text)).transpose()?;
    if at.is_some_and(|at| at > now) {
        return Err(Invalid::new(field, "lies in the future".into()).into());
    }
    Ok(at)
}

fn complete_i94(i94: &mut I94, sent: &v1::I94Details, now: UnixMillis, codes: &mut Codes<'_>) -> Result<()> {
    i94.class = codes.in_force("class_of_admission", TableName::ClassesOfAdmission, &i94.class)?;
    if !sent.departed.is_empty() {
        let source = DepartureSource::from_code(&sent.departure_source).unwrap_or(DepartureSource::Manual);
        i94.departure = Some((Day::read_past("departed", &sent.departed, now)?, source));
    }
    Ok(())
}

impl InterfaceService {
    pub(super) fn inbound_case(
        &self,
        admitted: &Admitted,
        id: RecordId,
        kind: ItemKind,
        message: &v1::CaseRecord,
        codes: &mut Codes<'_>,
    ) -> Result<Body> {
        let (port, people) = (PortId::new(&message.port)?, people_from(&message.people)?);
        let (at, sent) =
            (past_time("created_at", &message.created_at, admitted.at)?, present("details", message.details.as_ref())?);
        let stamp = Stamp { by: admitted.caller.user.clone(), at: admitted.at };
        let details = match (kind, &sent.of) {
            (ItemKind::Secondary, Some(Of::Secondary(it))) => {
                let referral = referral(message, it, at.unwrap_or(admitted.at))?;
                let (_, crossing) = self.dispositions.past_crossing(admitted, id, &past(referral), codes)?;
                let read = inspection(Secondary::new(RecordId::default(), crossing), it, &stamp, codes);
                Details::Secondary(read.map_err(|error| within("details.secondary", error))?)
            }
            (ItemKind::Cmir, Some(Of::Cmir(_))) | (ItemKind::I94, Some(Of::I94(_))) => {
                details_from(&codes.with_usual_term(sent)?, &stamp).map_err(|error| error.within("details"))?
            }
            _ => return Err(Invalid::new(format!("details.{kind}"), "is missing".into()).into()),
        };
        let mut case = Case::new(id, port, people, details);
        match (&mut case.details, &sent.of) {
            (Details::I94(i94), Some(Of::I94(it))) => {
                complete_i94(i94, it, admitted.at, codes).map_err(|error| within("details.i94", error))?;
                case.state = if i94.departure.is_some() { CaseState::Departed } else { CaseState::Admitted };
            }
            // A received inspection is stored as closed, so that it never enters a port's queue.
            (_, Some(Of::Secondary(it))) => {
                let closed = past_time("details.secondary.closed_at", &it.closed_at, admitted.at)?;
                let stamp = Stamp { at: closed.or(at).unwrap_or(admitted.at), ..stamp };
                case.log.push(LogEntry { stamp, step: StepKind::SignOff, text: String::new(), record: None });
                case.state = CaseState::Closed;
            }
            _ => {}
        }
        if message.state == CaseState::Void.code() {
            case.state = CaseState::Void;
        }
        case.validate()?;
        Ok(Body::Case(Box::new(case), at))
    }
}

/// The referral that an inspection keeps a copy of. It is not stored as a crossing.
fn referral(case: &v1::CaseRecord, sent: &v1::SecondaryDetails, at: UnixMillis) -> Result<v1::CrossingRecord> {
    let v1::CasePerson { name, birth_date, nationality, document, .. } =
        present("people", case.people.first())?.clone();
    let v1::SecondaryDetails { lane, direction, plate, referral, referral_comment: comment, .. } = sent.clone();
    let (at, port, disposition) = (at.rfc3339(), case.port.clone(), Disposition::Referred.to_string());
    Ok(v1::CrossingRecord {
        at,
        port,
        lane,
        direction,
        name,
        birth_date,
        nationality,
        document,
        plate,
        disposition,
        referral,
        comment,
        ..Default::default()
    })
}

/// Reads the parts of an inspection as the steps that an officer would have taken.
fn inspection(
    mut it: Secondary,
    sent: &v1::SecondaryDetails,
    stamp: &Stamp,
    codes: &mut Codes<'_>,
) -> Result<Secondary> {
    bounded("exams", sent.exams.len(), ENTRIES_MAX)?;
    bounded("findings", sent.findings.len(), ENTRIES_MAX)?;
    let mut outcome = present("outcome", sent.outcome.clone())?;
    outcome.disposition = codes.in_force("outcome.disposition", TableName::Dispositions, &outcome.disposition)?;
    if Disposition::of(&outcome.disposition) == Disposition::Referred {
        return Err(Invalid::new("outcome.disposition", "must be final, so it cannot be `referred`".into()).into());
    }
    let class = &mut outcome.class_of_admission;
    if !class.is_empty() {
        *class = codes.in_force("outcome.class_of_admission", TableName::ClassesOfAdmission, class)?;
    }
    let steps = sent
        .exams
        .iter()
        .cloned()
        .map(RequestedStep::Exam)
        .chain(sent.findings.iter().cloned().map(RequestedStep::Finding));
    for step in steps.chain(sent.notice.clone().map(RequestedStep::Notice)).chain([RequestedStep::Conclude(outcome)]) {
        match step_from(&v1::CaseStep { step: Some(step) }, stamp)? {
            Step::Exam(exam) => it.exams.push(exam),
            Step::Finding(finding) => it.findings.push(finding),
            Step::Notice(notice) => it.notice = Some(notice),
            Step::Conclude(outcome) => it.outcome = Some(outcome),
            _ => {}
        }
    }
    if !sent.reason.is_empty() {
        it.reason = reason("reason", &sent.reason)?;
    }
    it.screening_incomplete = sent.screening_incomplete;
    Ok(it)
}
