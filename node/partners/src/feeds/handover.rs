//! Feeds.HandOver: every version of an agency's records in a dataset, as of one moment (F9).

use std::collections::BTreeMap;

use model::access::denial::Denial;
use model::access::function::Function;
use model::access::people::Agreement;
use model::audit::event::{EventKind, Term};
use model::base::codec::{self, CodecError, Stored};
use model::base::error::Invalid;
use model::base::ids::{AgencyId, AgreementId, Epoch, GroupId, RecordId, to_hex};
use model::base::time::UnixMillis;
use model::cluster::feature::Feature;
use model::records::record::{Dataset, StoredRecord};
use node_core::gate::Admitted;
use node_core::records::changes::ChangeLog;
use node_core::records::entries::{Batch, Expect, is_full};
use node_core::records::handover::{Handover, KEPT_MS};
use node_core::records::rights::Rights;
use node_core::runtime::error::ApiError;
use node_core::services::writing::handlers::Reply;
use proto::v1;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::feeds::FeedService;
use crate::feeds::cursor::{open, seal, unknown};
use crate::feeds::handover_lines::NOTES;
use crate::feeds::page::{CHUNK, Page};

/// The cursor of a handover.
#[derive(Serialize, Deserialize)]
struct Progress {
    epoch: Epoch,
    dataset: Dataset,
    owner: AgencyId,
    rights: Rights,
    as_of: UnixMillis,
    /// The last record that is finished.
    after: Option<RecordId>,
    /// The last version that was sent.
    sent: Option<(RecordId, u64)>,
    totals: Totals,
    /// [`Handover::count_time_settings`] when it began. Without it, no deletion can follow. It is absent below the
    /// feature level of deletions, so that nodes of an earlier release can read the cursor.
    #[serde(skip)]
    time_settings: Option<u64>,
}

impl Stored for Progress {
    const TAG: u16 = 278;
    const VERSION: u8 = 1;

    fn of_version(version: u8, payload: &[u8]) -> Option<Result<Self, CodecError>> {
        let extended = |(progress, count): (Self, u64)| Self { time_settings: Some(count), ..progress };
        (version == Self::VERSION + 1).then(|| codec::payload(payload).map(extended))
    }

    fn extension(&self) -> Option<Result<Vec<u8>, CodecError>> {
        self.time_settings.as_ref().map(codec::bytes_of)
    }
}

#[derive(Default, Serialize, Deserialize)]
struct Totals {
    records: BTreeMap<String, u64>,
    left_out: BTreeMap<String, u64>,
    versions: u64,
    digest: [u8; 32],
}

impl Progress {
    fn summary(self) -> v1::HandoverSummary {
        let counts = |counts: BTreeMap<String, u64>| {
            counts.into_iter().map(|(name, count)| v1::HandoverCount { name, count }).collect()
        };
        v1::HandoverSummary {
            dataset: self.dataset.to_string(),
            owner: self.owner.to_string(),
            as_of: self.as_of.rfc3339(),
            records: counts(self.totals.records),
            versions: self.totals.versions,
            left_out: counts(self.totals.left_out),
            notes: NOTES.map(String::from).into(),
            digest: to_hex(&self.totals.digest),
        }
    }
}

impl FeedService {
    pub(super) async fn hand_over_dataset(
        &self,
        admitted: &Admitted,
        request: v1::HandoverRequest,
    ) -> Reply<v1::HandoverPage> {
        let dataset = Dataset::from_code(&request.dataset)
            .ok_or_else(|| Invalid::new("dataset", "must be tecs, apis, niis, bci or seacats".into()))?;
        let agreement = self.handover_agreement(admitted, &request.agreement, dataset).await?;
        self.store.catch_up(None, admitted.left()?).await?;
        let (log, epoch) = (ChangeLog(&self.groups), self.groups.router().epoch());
        let owner = self.handover_owner(&agreement, &request.owner)?;
        let rights = self.rights_under(admitted, &agreement)?;
        let level = self.groups.get(GroupId::Directory)?.machine().level();
        // Count before the starting time is read, so that no setting falls between the two unnoticed.
        let time_settings = Handover::count_time_settings(&self.groups)?;
        let (as_of, wall) = (log.time()?, self.groups.router().guard().wall());
        let time_settings = Handover::settings_at_start(time_settings, as_of, admitted.at, wall);
        let mut progress = match request.cursor.as_str() {
            "" => Progress {
                epoch,
                dataset,
                owner,
                rights,
                as_of,
                after: None,
                sent: None,
                totals: Totals::default(),
                time_settings: time_settings.filter(|_| level.has(Feature::HandoverDeletion)),
            },
            token => {
                match open::<Progress>(&self.records, token).filter(|it| it.dataset == dataset && it.owner == owner) {
                    Some(progress) if (progress.epoch, &progress.rights) == (epoch, &rights) => progress,
                    Some(_) => {
                        let reason = "is from before a restore or a change of rights; start the handover again";
                        return Err(Invalid::new("cursor", reason.into()).into());
                    }
                    None => return Err(unknown("handover")),
                }
            }
        };
        let turn = self.admission.turn(admitted).await;
        let (mut page, mut body) =
            (self.begin_page(admitted, &agreement, request.page_size)?, v1::HandoverPage::default());
        let is_complete = 'page: loop {
            let existing = log.existing(dataset, progress.after, CHUNK).await?;
            for record in &existing.rows {
                if page.is_full()
                    || !Box::pin(self.hand_over_record(admitted, record, &mut progress, &mut page, &mut body.lines))
                        .await?
                {
                    break 'page false;
                }
                progress.after = Some(record.header.id);
                page.examine().await;
            }
            if !existing.cut {
                break true;
            }
        };
        drop(turn);
        let (mut admitted, mut completed) = (admitted.clone(), None);
        if is_complete {
            let (owner, rights, as_of) = (progress.owner.clone(), progress.rights.clone(), progress.as_of);
            let handover = progress.time_settings.map(|time_settings| Handover {
                epoch,
                time_settings,
                dataset,
                owner,
                rights,
                as_of,
                requested: None,
            });
            let summary = body.summary.insert(progress.summary());
            completed = handover.map(|handover| (summary.digest.clone(), handover));
            admitted.terms.push(Term { field: "digest".into(), value: summary.digest.clone() });
        } else {
            body.cursor = seal(&self.records, &progress)?;
        }
        let released = self.release_outbound(&admitted, EventKind::Handover, page, body).await?;
        if let Some((digest, handover)) = completed {
            Box::pin(self.remember_handover(&admitted, &digest, &handover)).await?;
        }
        Ok(released)
    }

    /// Stores what a deletion needs to know of a handover, once its digest is in the audit log.
    async fn remember_handover(&self, admitted: &Admitted, digest: &str, handover: &Handover) -> Result<(), ApiError> {
        if handover.began_after(admitted.at) {
            return Ok(());
        }
        let mut batch = Batch::default();
        batch.put_json(Handover::collection(), digest, Expect::Any, handover, Some(admitted.at.after(KEPT_MS)))?;
        match self.entries.write(batch, None, admitted.left()?).await {
            Err(error) if is_full(&error) => {
                tracing::warn!(%error, "a handover was not remembered, so no deletion can follow it");
                Ok(())
            }
            written => written.map(drop),
        }
    }

    /// Adds the versions of a record that fit the page. Returns whether none is left.
    async fn hand_over_record(
        &self,
        admitted: &Admitted,
        newest: &StoredRecord,
        progress: &mut Progress,
        page: &mut Page,
        lines: &mut Vec<String>,
    ) -> Result<bool, ApiError> {
        let (header, totals) = (&newest.header, &mut progress.totals);
        if header.owner != progress.owner || header.created.at > progress.as_of {
            return Ok(true);
        }
        if let Some(reason) = self.exclusion_reason(&progress.rights, newest).await? {
            *totals.left_out.entry(reason.into()).or_default() += 1;
            return Ok(true);
        }
        let first = progress.sent.filter(|(id, _)| *id == header.id).map_or(1, |(_, version)| version + 1);
        for version in first..=header.version {
            if page.is_full() {
                return Ok(false);
            }
            // A record that was purged and listed again lacks its first versions.
            let Some(record) = self.store.version(header.dataset, header.id, version).await? else { continue };
            if record.header.updated.at > progress.as_of || !progress.rights.cover(&record.header) {
                continue;
            }
            // Skip a version of a manifest entry that changed only its screening result, because it would reveal a hit
            // to the carrier.
            if self
                .manifest_service
                .manifest_of_record(&record)
                .await?
                .is_some_and(|(_, stated_in)| stated_in != version)
            {
                continue;
            }
            let line = self.handover_line(admitted, &record).await?;
            if progress.sent.replace((header.id, version)).is_none_or(|(id, _)| id != header.id) {
                *totals.records.entry(header.kind.to_string()).or_default() += 1;
            }
            totals.versions += 1;
            totals.digest = Sha256::new().chain_update(totals.digest).chain_update(&line).finalize().into();
            page.show(&self.records, &record, line.len())?;
            page.examine().await;
            lines.push(line);
        }
        Ok(true)
    }

    /// The agency whose records are handed over. If that is the operating agency, its approval of the agreement counts
    /// as its consent.
    fn handover_owner(&self, agreement: &Agreement, named: &str) -> Result<AgencyId, ApiError> {
        let id = if named.is_empty() { agreement.agency.clone() } else { AgencyId::new(named)? };
        let directory = self.groups.get(GroupId::Directory)?;
        let agencies = directory.read(|state| Ok(state.agency(&id)?.zip(state.agency(&agreement.agency)?)))?;
        if agencies
            .is_some_and(|(owner, recipient)| owner.id == recipient.id || (owner.operator && !recipient.external))
        {
            return Ok(id);
        }
        let reason = "must be your agency, or the operating agency if yours is inside the department";
        Err(Invalid::new("owner", reason.into()).into())
    }

    /// The agreement, if it lets the calling system take this dataset now.
    async fn handover_agreement(&self, admitted: &Admitted, id: &str, dataset: Dataset) -> Result<Agreement, ApiError> {
        let (caller, directory, code) = (&admitted.caller, self.groups.get(GroupId::Directory)?, AgreementId::new(id)?);
        directory.linearize(admitted.left()?).await?;
        let agreement = directory.read(|state| state.agreement(&caller.agency, &code))?.filter(|it| {
            it.in_force(admitted.at)
                && it.terms.systems.iter().any(|named| named.system == caller.user)
                && it.terms.functions.is_superset(&[Function::InterfaceExchange, Function::Export].into())
                && it.terms.datasets.contains(&dataset)
        });
        let Some(agreement) = agreement else {
            let text = format!(
                "{} has no agreement {code} in force that names the system {}, the dataset {dataset}, and the functions \
                 interface-exchange and export",
                caller.agency, caller.user
            );
            return Err(Invalid::new("agreement", text).into());
        };
        // Require the agreement to be one of those that the gate has matched to the caller's certificate.
        let is_proven = admitted.authorised.as_ref().is_none_or(|on| {
            on.known.agreed(Function::Export, admitted.at).contains(&code.to_string())
                && self.gate.may_use(admitted, Function::Export)
        });
        if is_proven { Ok(agreement) } else { Err(ApiError::denied(Denial::Function)) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cursor_without_the_count_of_time_settings_keeps_the_released_layout() {
        let owner = AgencyId::new("CBP").expect("a code");
        let rights = Rights {
            agency: owner.clone(),
            system: model::base::ids::UserId::new("link").expect("a code"),
            datasets: Default::default(),
            levels: Default::default(),
            classes: Default::default(),
        };
        let (epoch, dataset, as_of) = (Epoch([1; 16]), Dataset::Tecs, UnixMillis(5));
        let mut progress = Progress {
            epoch,
            dataset,
            owner,
            rights,
            as_of,
            after: None,
            sent: None,
            totals: Totals::default(),
            time_settings: None,
        };
        for (count, version) in [(None, 1), (Some(0), 2), (Some(300), 2)] {
            progress.time_settings = count;
            let bytes = codec::encode(&progress).expect("encodes");
            let read: Progress = codec::decode(&bytes).expect("decodes");
            assert_eq!((bytes[2], read.time_settings, read.as_of), (version, count, as_of));
        }
    }
}
