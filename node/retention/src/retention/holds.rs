//! Places, releases and lists legal holds.

use std::collections::BTreeMap;

use model::audit::event::ResultRef;
use model::base::error::Invalid;
use model::base::ids::{AgencyId, MatterId, RecordId};
use model::base::limits::LIST_LOOKED_AT_MAX;
use model::command::Command;
use model::command::retention::hold::{ChangeAccountHold, ChangeLegalHold};
use model::records::case::Day;
use model::records::record::{RecordHeader, RecordKind};
use model::records::retention::LegalHold;
use node_core::audit::Released;
use node_core::gate::Admitted;
use node_core::records::entries::queues::Queue;
use node_core::records::survey::Survey;
use node_core::records::survey_reads::BATCH;
use node_core::runtime::error::ApiError;
use node_core::services::reading::audit_reference;
use node_core::services::requests::{page_size, request_id};
use node_core::services::writing::change_answer;
use proto::v1 as message;

use crate::retention::visibility::Viewer;
use crate::retention::{CHANGE_HOLD, Change, Result, RetentionService, check_reason};

fn record_of(text: &str) -> Result<RecordId> {
    Ok(text.trim().parse().map_err(|error: Invalid| Invalid::new("record", error.reason))?)
}

/// For each id, the record on which its holds are stored: the record itself, or the parent of an attachment. An id is
/// left out unless the caller may see its record and all of that record's parents.
async fn hold_targets(
    survey: &Survey,
    viewer: &Viewer,
    ids: Vec<RecordId>,
) -> Result<BTreeMap<RecordId, RecordHeader>> {
    let (mut seen, mut ids_of_parents) = (Vec::new(), Vec::new());
    for found in survey.find(ids).await?.into_values() {
        if viewer.sees(&found.record.header) {
            let parents = survey.records.parents(&found.record)?;
            ids_of_parents.extend_from_slice(&parents);
            seen.push((found.record.header, parents));
        }
    }
    let (found, mut hold_targets) = (survey.find(ids_of_parents).await?, BTreeMap::new());
    for (header, parents) in seen {
        let mut parents = Vec::from_iter(parents.iter().filter_map(|id| found.get(id)).map(|it| &it.record.header));
        if parents.iter().all(|parent| viewer.sees(parent)) {
            let parent = parents.pop().filter(|_| header.kind != RecordKind::Link);
            hold_targets.insert(header.id, parent.cloned().unwrap_or(header));
        }
    }
    Ok(hold_targets)
}

async fn hold_target(survey: &Survey, viewer: &Viewer, id: RecordId) -> Result<RecordHeader> {
    hold_targets(survey, viewer, vec![id]).await?.remove(&id).ok_or(ApiError::NoRecord)
}

/// Another agency's matter may be secret, so only the fact of its hold is shown.
pub(super) fn hold_message(
    (record, kind): (String, &str),
    (agency, matter): &(AgencyId, MatterId),
    hold: &LegalHold,
    reader: &AgencyId,
) -> message::LegalHold {
    let private = |text: &str| if agency == reader { text.to_string() } else { String::new() };
    message::LegalHold {
        record,
        kind: kind.into(),
        matter: private(matter.as_str()),
        agency: agency.to_string(),
        placed_by: private(hold.placed.by.as_str()),
        placed_at: hold.placed.at.rfc3339(),
        release_requested_by: private(hold.release_requested_by.as_ref().map_or("", |by| by.as_str())),
    }
}

impl RetentionService {
    pub(super) async fn change_legal_hold(
        &self,
        admitted: &Admitted,
        requested: message::ChangeLegalHoldRequest,
    ) -> Change {
        let (matter, viewer) = (MatterId::new(requested.matter.trim())?, Viewer::of(self, admitted));
        check_reason(&requested.reason)?;
        if let Some(user) = self.named_account(admitted, &requested.record).await? {
            let command = |event| {
                Command::ChangeAccountHold(ChangeAccountHold { user, matter, release: requested.release, event })
            };
            return self.writer.change_privileges(CHANGE_HOLD, admitted, &requested.request_id, command).await;
        }
        if let Some((queue, key)) = Queue::parse(&requested.record)? {
            return Box::pin(self.change_item_hold(admitted, &queue, key.as_str(), matter, &requested)).await;
        }
        let (request, id) = (request_id(&requested.request_id)?, record_of(&requested.record)?);
        let survey = self.retention_survey(admitted, Day::of(admitted.at)).await?;
        let found = self.run_survey(async move { hold_target(&survey, &viewer, id).await });
        let RecordHeader { dataset, id, .. } = found.await?;
        let event = self.writer.change_event(admitted, CHANGE_HOLD.kind, request)?;
        let command =
            Command::ChangeLegalHold(ChangeLegalHold { dataset, id, matter, release: requested.release, event });
        change_answer(self.writer.propose_about(id, admitted, request, command).await?, Vec::new())
    }

    pub(super) async fn list_legal_holds(
        &self,
        admitted: &Admitted,
        request: message::ListLegalHoldsRequest,
    ) -> Result<Released<message::ListLegalHoldsResponse>> {
        let wanted = (!request.matter.is_empty()).then(|| MatterId::new(request.matter.trim())).transpose()?;
        let account = self.named_account(admitted, &request.record).await?;
        let (mut body, mut results) = match account.is_some() || self.account_cursor(&request.page_token).is_some() {
            true => Default::default(),
            false => self.record_holds(admitted, &request, wanted.clone()).await?,
        };
        if account.is_some() || (request.record.is_empty() && body.next_page_token.is_empty()) {
            self.add_account_holds(admitted, &request, account, wanted, &mut body, &mut results).await?;
        }
        self.release_retention(admitted, body, results).await
    }

    async fn record_holds(
        &self,
        admitted: &Admitted,
        request: &message::ListLegalHoldsRequest,
        wanted: Option<MatterId>,
    ) -> Result<(message::ListLegalHoldsResponse, Vec<ResultRef>)> {
        let item = Queue::parse(&request.record)?;
        let only_record =
            (!request.record.is_empty() && item.is_none()).then(|| record_of(&request.record)).transpose()?;
        let (size, mut cursor) = (page_size(request.page_size)?, self.survey_cursor(&request.page_token)?);
        let (viewer, own_agency) = (Viewer::of(self, admitted), admitted.caller.agency.clone());
        let survey = self.retention_survey(admitted, Day::of(admitted.at)).await?;
        let item = match item {
            Some((queue, key)) => Some(self.item_entries(admitted, &queue, key.as_str()).await?.0),
            None => None,
        };
        let items = if only_record.is_none() && viewer.sees_queues() {
            self.held_items(admitted).await?
        } else {
            BTreeMap::new()
        };
        let page = self.run_survey(async move {
            let only_record = match only_record {
                Some(id) => Some(hold_target(&survey, &viewer, id).await?.id),
                None => item,
            };
            let mut rows = survey.holds(only_record, cursor.1, LIST_LOOKED_AT_MAX).await?;
            let (mut more, mut holds, mut results) = (rows.len() == LIST_LOOKED_AT_MAX, Vec::new(), Vec::new());
            for (_, row) in &mut rows {
                row.holds.retain(|(agency, matter), _| {
                    wanted.as_ref().is_none_or(|it| it == matter && *agency == own_agency)
                });
            }
            'list: for rows in rows.chunks(BATCH) {
                let held = Vec::from_iter(rows.iter().filter(|(_, row)| !row.holds.is_empty()).map(|(id, _)| *id));
                let headers = hold_targets(&survey, &viewer, held).await?;
                for (id, row) in rows {
                    let record = headers.get(id).map(|it| (it.id.to_string(), it.kind.code(), it.version));
                    let item = items.get(id).filter(|_| !row.holds.is_empty());
                    if let Some((name, kind, version)) =
                        record.or(item.map(|(name, kind)| (name.clone(), kind.code(), 1)))
                    {
                        if results.len() == size || holds.len() >= LIST_LOOKED_AT_MAX {
                            more = true;
                            break 'list;
                        }
                        results.push(audit_reference(*id, version));
                        for (key, hold) in &row.holds {
                            holds.push(hold_message((name.clone(), kind), key, hold, &own_agency));
                        }
                    }
                    cursor.1 = *id;
                }
            }
            Ok((holds, results, more.then_some(cursor)))
        });
        let (holds, results, next) = page.await?;
        let body = message::ListLegalHoldsResponse { holds, next_page_token: self.survey_token(next)?, audit: None };
        Ok((body, results))
    }
}
