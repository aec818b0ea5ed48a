//! The preview of a purge, from the expiry index, or from all records while that is incomplete.

use std::collections::BTreeMap;

use model::audit::event::ResultRef;
use model::base::limits::{LIST_LOOKED_AT_MAX, PAGE_MAX};
use model::cluster::feature::Feature;
use model::records::case::Day;
use model::records::retention::{Class, PurgeScope};
use model::storage::expiry::{Filed, Reach};
use model::storage::tables::EXPIRY;
use node_core::audit::Released;
use node_core::gate::Admitted;
use node_core::records::survey::{Assessment, Cursor, START, Status, Survey};
use node_core::records::survey_reads::Surveyed;
use node_core::services::reading::audit_reference;
use node_core::services::requests::page_size;
use proto::v1 as message;
use tokio::time::Instant;

use crate::retention::visibility::Viewer;
use crate::retention::{Result, RetentionService};

/// Where a preview continues. A preview that began with a scan, or with the index, uses that method for all its pages.
#[derive(Clone, Copy)]
enum Position {
    Scan(Cursor),
    Index(Option<Filed>),
}

/// Records, each with the position after it, and the position after all of them if more follow.
type Found = (Vec<(Position, Surveyed)>, Option<Position>);

impl Position {
    async fn page(self, survey: &Survey, reach: &Reach, limit: usize) -> Result<Found> {
        match self {
            Self::Scan(after) => {
                let (rows, end) = survey.page(after, limit).await?;
                Ok((rows.into_iter().map(|row| (Self::Scan(row.cursor()), row)).collect(), end.map(Self::Scan)))
            }
            Self::Index(after) => {
                let page = survey.filed(reach, after, limit).await?;
                let end = page.rows.last().filter(|_| page.cut).map(|(filed, _)| Self::Index(Some(*filed)));
                let rows = page.rows.into_iter().filter_map(|(filed, row)| Some((Self::Index(Some(filed)), row?)));
                Ok((rows.collect(), end))
            }
        }
    }
}

impl RetentionService {
    pub(super) async fn preview_purge(
        &self,
        admitted: &Admitted,
        request: message::PreviewPurgeRequest,
    ) -> Result<Released<message::PreviewPurgeResponse>> {
        let on = if request.on.is_empty() { Day::of(admitted.at).to_string() } else { request.on.clone() };
        let scope = PurgeScope::read(&on, &request.classes)?;
        let (mut body, mut results) = match self.account_cursor(&request.page_token) {
            Some(_) => Default::default(),
            None => self.preview_records(admitted, &request, scope.clone()).await?,
        };
        if body.next_page_token.is_empty() && scope.includes(Class::Account) {
            self.add_expired_accounts(admitted, &request, scope.on, &mut body, &mut results).await?;
        }
        self.release_retention(admitted, body, results).await
    }

    async fn preview_records(
        &self,
        admitted: &Admitted,
        request: &message::PreviewPurgeRequest,
        scope: PurgeScope,
    ) -> Result<(message::PreviewPurgeResponse, Vec<ResultRef>)> {
        let viewer = Viewer::of(self, admitted);
        let (size, from) = (page_size(request.page_size)?, self.preview_position(&request.page_token)?);
        let (counts_only, survey) = (request.counts_only, self.retention_survey(admitted, scope.on).await?);
        let has_index = self.shards.directory(admitted, |state| state.level()).await?.has(Feature::ExpiryIndex);
        // End the page after half the remaining time. On a busy node a full page would outlast the request, and so
        // would every retry.
        let ends = Instant::now() + admitted.left()? / 2;
        let page = self.run_survey(async move {
            let (mut records, mut results, mut counts) = (Vec::new(), Vec::new(), BTreeMap::<_, u64>::new());
            let from = match from {
                Some(from) => from,
                None if has_index && survey.is_indexed().await? => Position::Index(None),
                None => Position::Scan(START),
            };
            let (reach, mut next, mut left) = (Reach::of(&survey.schedule, &scope), Some(from), LIST_LOOKED_AT_MAX);
            'scan: while let Some(after) = next
                && left > 0
            {
                let (found, end) = after.page(&survey, &reach, left.min(PAGE_MAX)).await?;
                let (positions, rows): (Vec<Position>, Vec<Surveyed>) = found.into_iter().unzip();
                let assessed = survey.assess(&rows, &|it| viewer.sees(it)).await?;
                for ((row, position), found) in rows.iter().zip(positions).zip(assessed) {
                    let found = found.filter(|it| it.status != Status::WithinTerm && scope.includes(it.basis.class));
                    if found.is_some() && records.len() == size {
                        break 'scan;
                    }
                    next = Some(position);
                    let Some(Assessment { basis, due, status }) = found else { continue };
                    *counts.entry((basis.class, status)).or_default() += 1;
                    if !counts_only {
                        let header = &row.record.header;
                        results.push(audit_reference(header.id, header.version));
                        records.push(message::ExpiredRecord {
                            id: header.id.to_string(),
                            kind: header.kind.to_string(),
                            class: basis.class.to_string(),
                            owner: header.owner.to_string(),
                            counted_from: basis.from.to_string(),
                            due: due.to_string(),
                            status: status.code().into(),
                        });
                    }
                }
                (next, left) = (end, if Instant::now() < ends { left - rows.len() } else { 0 });
            }
            let counts = counts.into_iter().map(|((class, status), records)| message::RetentionCount {
                class: class.to_string(),
                status: status.code().into(),
                records,
            });
            let (on, schedule_version, counts) = (scope.on.to_string(), survey.schedule.version, counts.collect());
            let body = message::PreviewPurgeResponse { on, schedule_version, counts, records, ..Default::default() };
            Ok((body, results, next))
        });
        let (mut body, results, next) = page.await?;
        body.next_page_token = match next {
            Some(Position::Index(Some(after))) => self.records.encrypt_page_token(&EXPIRY.key(&after))?,
            Some(Position::Scan(after)) => self.survey_token(Some(after))?,
            Some(Position::Index(None)) | None => String::new(),
        };
        Ok((body, results))
    }

    /// None for the first page.
    fn preview_position(&self, token: &str) -> Result<Option<Position>> {
        if token.is_empty() {
            return Ok(None);
        }
        let key = self.records.decrypt_page_token(token).filter(|key| key.starts_with(EXPIRY.tag));
        Ok(Some(match key.and_then(|key| EXPIRY.parse(&key)) {
            Some(after) => Position::Index(Some(after)),
            None => Position::Scan(self.survey_cursor(token)?),
        }))
    }
}
