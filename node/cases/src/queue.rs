//! The queues of secondary inspection, longest wait first: by traveller, by party, and of escalated hits.

use std::collections::VecDeque;

use futures_util::future::try_join_all;
use model::base::limits::LIST_LOOKED_AT_MAX;
use model::records::case::CaseKey;
use model::records::record::RecordKind;
use node_core::gate::Admitted;
use node_core::runtime::error::ApiError;
use node_core::services::cases::page::Page;
use node_core::services::cases::visibility::SeenCase;
use node_core::services::writing::handlers::Reply;
use proto::v1 as message;

use crate::service::CaseService;

/// The rows that are built in parallel. Each asks the records groups whether its documents are restricted to primary.
const READ_TOGETHER: usize = 64;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Queue {
    Travellers,
    Parties,
    Escalations,
}

impl CaseService {
    pub(crate) async fn secondary_queue(
        &self,
        admitted: &Admitted,
        request: message::QueueRequest,
    ) -> Reply<message::ListCasesResponse> {
        self.list_queue(admitted, &request, Queue::Travellers).await
    }

    pub(crate) async fn escalation_queue(
        &self,
        admitted: &Admitted,
        request: message::QueueRequest,
    ) -> Reply<message::ListCasesResponse> {
        self.list_queue(admitted, &request, Queue::Escalations).await
    }

    pub(crate) async fn party_queue(
        &self,
        admitted: &Admitted,
        request: message::QueueRequest,
    ) -> Reply<message::ListPartiesResponse> {
        let (page, next_page_token) = self.queue_page(admitted, &request, Queue::Parties).await?;
        let (mut groups, mut parties) = (Vec::<Vec<SeenCase>>::new(), Vec::new());
        for seen in page.rows {
            match groups.iter_mut().find(|group| group[0].travels_with(&seen)) {
                Some(group) => group.push(seen),
                None => groups.push(vec![seen]),
            }
        }
        for part in groups.chunks_mut(READ_TOGETHER) {
            let mut reads = Vec::new();
            for members in part {
                reads.push(self.party_summary(admitted, members));
            }
            parties.append(&mut try_join_all(reads).await?);
        }
        let body = message::ListPartiesResponse { parties, next_page_token, audit: None };
        self.release_cases(admitted, &page.headers, Vec::new(), body).await
    }

    async fn list_queue(
        &self,
        admitted: &Admitted,
        request: &message::QueueRequest,
        queue: Queue,
    ) -> Reply<message::ListCasesResponse> {
        let (page, next_page_token) = self.queue_page(admitted, request, queue).await?;
        let mut cases = Vec::new();
        for part in page.rows.chunks(READ_TOGETHER) {
            let reads = Vec::from_iter(part.iter().map(|seen| self.case_reader.case_summary(admitted, seen)));
            cases.append(&mut try_join_all(reads).await?);
        }
        let body = message::ListCasesResponse { cases, next_page_token, audit: None };
        self.release_cases(admitted, &page.headers, Vec::new(), body).await
    }

    /// A page, and the token of the next.
    async fn queue_page(
        &self,
        admitted: &Admitted,
        request: &message::QueueRequest,
        queue: Queue,
    ) -> Result<(Page<SeenCase>, String), ApiError> {
        let (mut page, mut last) =
            (Page::<SeenCase>::new(request.page_size)?, self.case_reader.timed_place(&request.page_token)?);
        self.store.catch_up(None, admitted.left()?).await?;
        let key = match queue {
            Queue::Escalations => CaseKey::escalated(),
            _ => CaseKey::list(RecordKind::Secondary, Some(&admitted.caller.port), true),
        };
        let (mut walk, mut oldest) = (self.case_reader.walk_cases(admitted, &[key], (None, None)), VecDeque::new());
        // The index is newest first.
        while let Some(row) = walk.next_row().await?.filter(|row| last.is_none_or(|last| row.order() < last.order())) {
            oldest.push_front(row);
            oldest.truncate(LIST_LOOKED_AT_MAX);
        }
        let mut has_more = oldest.len() == LIST_LOOKED_AT_MAX;
        walk.revisit(oldest);
        while let Some(row) = walk.next_row().await? {
            if let Some(seen) = walk.open(row).await?.filter(|seen| !seen.result_only && seen.case.state.is_open())
                && (queue != Queue::Escalations || self.can_answer_an_escalation(admitted, &seen).await?)
            {
                // The inspections of one referral were created at the same time.
                let is_same_referral = |it: &SeenCase| it.header.created.at == seen.header.created.at;
                if page.is_full() && !(queue == Queue::Parties && page.rows.last().is_some_and(is_same_referral)) {
                    has_more = true;
                    break;
                }
                page.push(seen.header.clone(), seen.bytes, seen);
            }
            last = Some(row);
        }
        Ok((page, self.case_reader.timed_token(last.filter(|_| has_more))?))
    }
}
