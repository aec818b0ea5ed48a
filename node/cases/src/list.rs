//! Lists cases by kind, port, state, number or parent, among them the overstays.

use model::base::error::Invalid;
use model::base::ids::PortId;
use model::base::limits::LIST_LOOKED_AT_MAX;
use model::records::case::{CaseKey, CaseState, Day};
use model::records::record::RecordKind;
use node_core::gate::Admitted;
use node_core::services::cases::page::Page;
use node_core::services::cases::visibility::SeenCase;
use node_core::services::cases::write::optional_id;
use node_core::services::requests::fields::{given, time};
use node_core::services::writing::codes;
use node_core::services::writing::handlers::Reply;
use proto::v1 as message;

use crate::service::CaseService;

impl CaseService {
    pub(crate) async fn list_case_records(
        &self,
        admitted: &Admitted,
        request: message::ListCasesRequest,
    ) -> Reply<message::ListCasesResponse> {
        let kinds = || codes("kind", RecordKind::CASES.iter().map(|kind| kind.code()));
        let kind =
            given(&request.kind).map(|code| RecordKind::from_code(code).filter(|it| it.is_case()).ok_or_else(kinds));
        let states = || codes("state", CaseState::ALL.iter().map(|state| state.code()));
        let state = given(&request.state).map(|code| CaseState::from_code(code).ok_or_else(states)).transpose()?;
        let (kind, port) = (kind.transpose()?, given(&request.port).map(PortId::new).transpose()?);
        let (parent, zones) = (optional_id("parent", &request.parent)?, self.case_reader.port_zones()?);
        let keys = match (given(&request.number), parent, kind) {
            (Some(number), ..) => vec![CaseKey::number(number)],
            (None, Some(parent), _) => vec![CaseKey::parent(parent)],
            (None, None, Some(RecordKind::I94)) if state == Some(CaseState::Overstay) => {
                // Some ports are a day ahead of UTC.
                CaseKey::overdue(Day::of(admitted.at).plus(1))
            }
            (None, None, Some(kind)) => vec![CaseKey::list(kind, port.as_ref(), state.is_some_and(CaseState::is_open))],
            (None, None, None) => return Err(Invalid::new("kind", "give a kind, a number or a parent".into()).into()),
        };
        let is_wanted = |seen: &SeenCase| {
            let shown = seen.state(zones.day(&seen.case.port, admitted.at));
            kind.is_none_or(|kind| kind == seen.header.kind)
                && port.as_ref().is_none_or(|port| *port == seen.case.port)
                && (parent.is_none() || parent == seen.case.parent)
                && state.is_none_or(|state| state == shown || (state == CaseState::Open && shown.is_open()))
        };
        let mut walk =
            self.case_reader.walk_cases(admitted, &keys, (time("from", &request.from)?, time("to", &request.to)?));
        walk.after = self.case_reader.timed_place(&request.page_token)?.or(walk.after);
        let mut page = Page::new(request.page_size)?;
        self.store.catch_up(None, admitted.left()?).await?;
        if let Some(parent) = parent {
            self.case_reader.case_by_id(admitted, parent).await?;
        }
        let next = loop {
            let before = walk.after;
            let Some(row) = walk.next_row().await? else { break None };
            if walk.taken > LIST_LOOKED_AT_MAX {
                break before;
            }
            let Some(seen) = walk.open(row).await? else { continue };
            let Some(seen) = Some(self.case_reader.with_departure(admitted, seen).await?).filter(is_wanted) else {
                continue;
            };
            if page.is_full() {
                break before;
            }
            let summary = self.case_reader.case_summary(admitted, &seen).await?;
            page.push(seen.header, seen.bytes, summary);
        };
        let body = message::ListCasesResponse {
            cases: page.rows,
            next_page_token: self.case_reader.timed_token(next)?,
            audit: None,
        };
        self.release_cases(admitted, &page.headers, Vec::new(), body).await
    }
}
