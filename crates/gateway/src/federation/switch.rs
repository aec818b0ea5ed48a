//! A message switch that speaks Nlets' NIEM XML, as docs/integrate/nlets.md describes.

use client::v1;
use futures_util::{StreamExt, stream};
use model::access::interface::QueryService;
use model::base::printable::is_active;
use nlets::{Confirmation, Inquiry, Purpose, Sender};
use proto::federation::{HISTORY_BYTES_MAX, TEXT_BYTES_MAX, kind, status};
use tokio::time::Instant;

use super::answer::{Failure, checked, confirmation, cut, fit, found};
use super::partner::Partner;

/// Messages of one query that are sent at a time.
const AT_A_TIME: usize = 8;
/// The most text in the criminal histories of one answer, which must fit into one command of the cluster.
const HISTORIES_BYTES_MAX: usize = 8 * HISTORY_BYTES_MAX;
const MEDIA_TYPE: &str = "application/xml";
/// The status by which a switch says that the holder has not replied yet.
const ACCEPTED: u16 = 202;

/// Drops the accents of Latin letters. Other scripts stay and are not sent: a guessed spelling could clear a wanted person.
fn without_accents(name: &str) -> String {
    let mut plain = String::new();
    for c in name.chars() {
        match c {
            '\u{a0}'..='\u{36f}' | '\u{1e00}'..='\u{1eff}' | '\u{2010}'..='\u{2019}' => {
                plain.push_str(any_ascii::any_ascii_char(c));
            }
            _ => plain.push(c),
        }
    }
    plain
}

fn subject(it: &v1::PartnerSubject) -> nlets::Subject {
    let issuer = it.document_kind.split_once(':').map(|(_, issuer)| issuer);
    nlets::Subject {
        name: without_accents(&it.name),
        birth_date: it.birth_date.clone(),
        licence: issuer.map(|issuer| (issuer.to_string(), it.document.clone())),
        plate: it.plate.clone(),
        vin: it.registration.clone(),
    }
}

/// Fits what the replies said into an answer. Only a criminal history keeps its lines, and is longer than a summary.
fn answer(answer: nlets::Answer, subjects: usize, is_history: bool) -> v1::PartnerAnswer {
    let nlets::Answer { mut records, mut gaps, understood } = answer;
    // `found` keeps this order, so that each hit has the position of its record.
    records.sort_by_key(|it| (it.category.is_advisory(), !it.dangerous));
    let hit = |it: &nlets::Record| v1::PartnerHit {
        subject: it.subject as u32,
        reference: it.reference.clone(),
        category: it.category.code().into(),
        summary: it.text.lines().map(str::trim).collect::<Vec<_>>().join("; "),
        agency: it.holder.clone(),
        dangerous: it.dangerous,
        advisory: it.category.is_advisory(),
        ..Default::default()
    };
    let mut fitted = found(records.iter().map(hit).collect(), subjects, None);
    if is_history {
        let share = (HISTORIES_BYTES_MAX / fitted.hits.len().max(1)).min(HISTORY_BYTES_MAX);
        for (hit, record) in fitted.hits.iter_mut().zip(&records) {
            hit.summary = record.text.replace(is_active, " ").trim().into();
            if cut(&mut hit.summary, share) {
                gaps.insert("a criminal history is too long, and was cut".into());
            }
        }
    }
    let is_cut = |it: &v1::PartnerHit| it.category == nlets::Category::Unread.code() && it.summary.ends_with("[cut]");
    if fitted.hits.iter().any(is_cut) {
        gaps.insert("a reply that is not understood was cut: ask its sender for the rest".into());
    }
    if !gaps.is_empty() {
        gaps.extend(Some(std::mem::take(&mut fitted.detail)).filter(|it| !it.is_empty()));
        fitted.detail = Vec::from_iter(gaps).join("; ");
        fit(&mut fitted.detail, TEXT_BYTES_MAX);
        fitted.status = if understood == 0 { status::FAILED } else { status::PARTIAL }.into();
    }
    fitted
}

/// Fails only if no message got any reply. A reply that is not understood may be due to one user's input, so it must
/// not open the circuit.
async fn query(
    partner: &Partner,
    sender: &Sender,
    task: &v1::PartnerTask,
    end: Instant,
) -> Result<v1::PartnerAnswer, Failure> {
    let is_history = partner.service() == QueryService::Iii.code();
    let attention = format!("{} {} {}", task.user, task.agency, task.port);
    let purpose = is_history.then(|| Purpose { code: task.purpose_code.clone(), attention });
    let subjects: Vec<_> = task.subjects.iter().map(subject).collect();
    let (mut inquiry, mut failed, mut has_reply) = (Inquiry::new(sender, &task.id, &subjects, purpose), None, false);
    loop {
        let queries = inquiry.unsent();
        if queries.is_empty() {
            break;
        }
        let calls: Vec<_> = queries.iter().map(|it| partner.send("", MEDIA_TYPE, it.xml().into(), end)).collect();
        let mut replies = stream::iter(calls).buffered(AT_A_TIME);
        let mut at = 0;
        while let Some(reply) = replies.next().await {
            match reply {
                Ok(body) => {
                    inquiry.receive(&queries[at], &body);
                    has_reply = true;
                }
                Err(failure) => {
                    inquiry.fail(&queries[at], &failure);
                    failed = Some(failure);
                }
            }
            at += 1;
        }
    }
    match failed {
        Some(failure) if !has_reply => Err(failure),
        _ => Ok(answer(inquiry.finish(), subjects.len(), is_history)),
    }
}

/// The answer has no confirmation while that is pending.
async fn confirm(
    partner: &Partner,
    sender: &Sender,
    task: &v1::PartnerTask,
    end: Instant,
) -> Result<v1::PartnerAnswer, Failure> {
    let unreadable = |error: nlets::Error| Failure::Unreadable(error.to_string());
    let about = task.subjects.first().map(subject).unwrap_or_default();
    let hit = (task.reference.as_str(), task.holder.as_str());
    let request = Confirmation::new(sender, &task.id, hit, &about, &task.user, task.priority == "urgent")
        .map_err(|_| Failure::Unsupported)?;
    let decision = match partner.send("", MEDIA_TYPE, request.xml().into(), end).await {
        Err(Failure::Status(ACCEPTED)) => None,
        reply => request.read(&reply?).map_err(unreadable)?,
    };
    Ok(decision.map_or_else(checked, |it| confirmation(it.confirmed, it.by, it.remarks)))
}

/// Answers a query or a confirmation.
pub async fn ask(partner: &Partner, task: &v1::PartnerTask, end: Instant) -> Result<v1::PartnerAnswer, Failure> {
    let sender = partner.sender.as_ref().ok_or(Failure::NoSender)?;
    match task.kind.as_str() {
        kind::QUERY => query(partner, sender, task, end).await,
        kind::CONFIRMATION => confirm(partner, sender, task, end).await,
        _ => Err(Failure::Unsupported),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn history(text: String) -> nlets::Answer {
        let (category, reference, holder) = (nlets::Category::CriminalHistory, "FQ-1".into(), "TX0000000".into());
        let record = nlets::Record { subject: 0, category, reference, holder, text, dangerous: false };
        nlets::Answer { records: vec![record], understood: 1, ..Default::default() }
    }

    #[test]
    fn a_criminal_history_keeps_its_lines_and_is_partial_if_it_is_cut() {
        let whole = answer(history("Arrest\n  Burglary\u{1b}\n".repeat(100)), 1, true);
        assert_eq!((&*whole.status, whole.hits[0].summary.lines().count()), ("checked", 200));
        assert!(!whole.hits[0].summary.contains('\u{1b}'));
        let long = answer(history("ж".repeat(HISTORY_BYTES_MAX)), 1, true);
        let summary = &long.hits[0].summary;
        assert!(long.status == "partial" && summary.len() <= HISTORY_BYTES_MAX && summary.ends_with("[cut]"));
    }

    #[test]
    fn a_reply_that_is_not_understood_says_if_it_is_cut() {
        for (bytes, is_cut) in [(TEXT_BYTES_MAX, false), (TEXT_BYTES_MAX + 1, true)] {
            let mut said = history("a".repeat(bytes));
            said.records[0].category = nlets::Category::Unread;
            assert_eq!(answer(said, 1, false).detail.contains("was cut"), is_cut);
        }
    }

    #[test]
    fn a_gap_is_never_checked() {
        for (understood, status) in [(0, "failed"), (1, "partial")] {
            let said = nlets::Answer { gaps: ["RQ: late".to_string()].into(), understood, ..Default::default() };
            assert_eq!(answer(said, 1, false).status, status);
        }
    }

    #[test]
    fn only_latin_letters_are_respelt() {
        assert_eq!(without_accents("José Muñoz Иван"), "Jose Munoz Иван");
    }
}
