//! The preview of a purge, by the same scan that the purge uses.

use std::collections::BTreeMap;

use model::audit::event::ResultRef;
use model::base::limits::{LIST_LOOKED_AT_MAX, PAGE_MAX};
use model::records::case::Day;
use model::records::retention::{Class, PurgeScope};
use node_core::audit::Released;
use node_core::gate::Admitted;
use node_core::records::survey::{Assessment, Status};
use node_core::services::reading::audit_reference;
use node_core::services::requests::page_size;
use proto::v1 as message;

use crate::retention::visibility::Sight;
use crate::retention::{Result, RetentionService};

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
            self.add_expired_accounts(admitted, &request, scope.on, (&mut body, &mut results)).await?;
        }
        self.release_retention(admitted, body, results).await
    }

    async fn preview_records(
        &self,
        admitted: &Admitted,
        request: &message::PreviewPurgeRequest,
        scope: PurgeScope,
    ) -> Result<(message::PreviewPurgeResponse, Vec<ResultRef>)> {
        let sight = Sight::of(self, admitted);
        let (size, from) = (page_size(request.page_size)?, self.survey_cursor(&request.page_token)?);
        let (counts_only, survey) = (request.counts_only, self.retention_survey(admitted, scope.on).await?);
        let page = self.run_survey(async move {
            let (mut records, mut results, mut counts) = (Vec::new(), Vec::new(), BTreeMap::<_, u64>::new());
            let (mut next, mut left) = (Some(from), LIST_LOOKED_AT_MAX);
            'scan: while let Some(after) = next
                && left > 0
            {
                let (rows, end) = survey.page(after, left.min(PAGE_MAX)).await?;
                let assessed = survey.assess(&rows, &|it| sight.sees(it)).await?;
                for (row, found) in rows.iter().zip(assessed) {
                    let found = found.filter(|it| it.status != Status::WithinTerm && scope.includes(it.basis.class));
                    if found.is_some() && records.len() == size {
                        break 'scan;
                    }
                    next = Some(row.cursor());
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
                (next, left) = (end, left - rows.len());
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
        body.next_page_token = self.survey_token(next)?;
        Ok((body, results))
    }
}
