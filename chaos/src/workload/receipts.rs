//! A simulated auditor. While a past year of the audit log is being archived, it asks for the proofs and events of
//! other clients' receipts. Afterwards it asks for proofs of all that year's receipts.

use std::time::Duration;

use client::{ClientError, v1};
use model::audit::groups::FIRST;
use model::base::ids::GroupId;

use super::Actor;
use crate::history::{Answer, Operation};
use crate::topics::archive::{Archive, NEW_YEAR_MS, YEAR};

/// Receipts in one request for proofs.
const PROOFS_MAX: usize = 100;

/// A call about receipts.
#[derive(Clone)]
pub struct Inquiry {
    /// Its number in the history, which has its times and its error.
    pub operation: usize,
    pub receipts: Vec<String>,
    pub names_the_log: bool,
    /// At the start of the call: the number of leaves in the log's archived years, and whether one of the archive's
    /// object stores was failing or lacked an object.
    pub archived: u64,
    pub was_impaired: bool,
    pub reply: Option<Reply>,
}

/// The answer to an inquiry.
#[derive(Clone)]
pub enum Reply {
    Proof(v1::ProveResponse),
    Events(Vec<v1::AuditEvent>),
    /// The checkpoint of the archived year, and proofs against it.
    Proofs(v1::CheckpointResponse, Vec<v1::ProvenLeaf>),
}

type Receipt = (GroupId, String);

fn receipt_in(operation: &Operation) -> Option<Receipt> {
    let audit = match operation.answer()? {
        Answer::Screened(answer) => &answer.audit,
        Answer::Inspected(answer) => &answer.audit,
        Answer::Record(answer) => &answer.audit,
        Answer::Listed(answer) => &answer.audit,
        Answer::Audit(answer) => &answer.audit,
        _ => return None,
    };
    audit.as_ref().map(|audit| (audit.group.parse().unwrap_or(FIRST), audit.receipt.clone()))
}

struct Auditor {
    actor: Actor,
    archive: Archive,
}

pub(super) async fn work(actor: Actor, archive: Archive) {
    let mut auditor = Auditor { actor, archive };
    while auditor.actor.shared.trace.now_ms() < NEW_YEAR_MS + 1_000 {
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
    let (receipts, mut is_all_proven) = (auditor.receipts(), false);
    while !auditor.actor.shared.is_closing() {
        if let Some(logs) = auditor.archive.finished_logs().filter(|_| !is_all_proven) {
            is_all_proven = auditor.prove_all(logs).await.is_some();
        }
        if let Some(receipt) = auditor.actor.rng.pick(&receipts) {
            let names_the_log = auditor.actor.rng.percent(50);
            auditor.follow(receipt, names_the_log).await;
        }
        tokio::time::sleep(Duration::from_millis(auditor.actor.rng.between(200, 800))).await;
    }
}

impl Auditor {
    fn receipts(&self) -> Vec<Receipt> {
        self.actor.shared.history.operations().iter().filter_map(receipt_in).collect()
    }

    /// Makes a call and keeps it for the oracle. None if it failed.
    async fn ask(
        &self,
        group: GroupId,
        receipts: Vec<String>,
        names_the_log: bool,
        call: impl Future<Output = Result<Reply, ClientError>>,
    ) -> Option<()> {
        let (archived, was_impaired) = (self.archive.archived(group), self.archive.is_impaired());
        let operation = self.actor.begin_operation(format!("look up {} receipts of {group}", receipts.len()));
        let reply = self.actor.end_operation(operation, call.await).ok();
        let done = reply.as_ref().map(drop);
        self.archive.note(Inquiry { operation, receipts, names_the_log, archived, was_impaired, reply });
        done
    }

    /// Proves a receipt, and then reads its event. Reading one that a port has yet to upload would count as a denial.
    async fn follow(&self, (group, receipt): &Receipt, names_the_log: bool) {
        let (client, name) = (&self.actor.client, if names_the_log { group.to_string() } else { String::new() });
        let prove = v1::ProveRequest { group: name.clone(), receipt: receipt.clone(), index: None };
        let proof = async { client.prove_event(prove).await.map(Reply::Proof) };
        if self.ask(*group, vec![receipt.clone()], names_the_log, proof).await.is_some() {
            let read = v1::ReadAuditRequest { group: name, receipt: receipt.clone(), ..Default::default() };
            let events = async { client.read_audit(read).await.map(|it| Reply::Events(it.events)) };
            self.ask(*group, vec![receipt.clone()], names_the_log, events).await;
        }
    }

    /// Asks for a proof of every receipt in the archived year of these logs. None if a call failed.
    async fn prove_all(&self, logs: Vec<GroupId>) -> Option<()> {
        let (client, all, year) = (&self.actor.client, self.receipts(), u32::from(YEAR));
        for group in logs {
            let of_log = Vec::from_iter(all.iter().filter(|(of, _)| *of == group).map(|(_, receipt)| receipt.clone()));
            for receipts in of_log.chunks(PROOFS_MAX) {
                let call = async {
                    let whole_year = v1::CheckpointRequest { group: group.to_string(), year, ..Default::default() };
                    let checkpoint = client.checkpoint(whole_year).await?;
                    let (group, size, receipts) = (group.to_string(), checkpoint.size, receipts.to_vec());
                    let request = v1::ProveAllRequest { group, year, size, receipts, indexes: Vec::new() };
                    Ok(Reply::Proofs(checkpoint, client.prove_events(request).await?.leaves))
                };
                self.ask(group, receipts.to_vec(), true, call).await?;
            }
        }
        self.archive.note_all_proven();
        Some(())
    }
}
