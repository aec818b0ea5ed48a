//! Pages through a traveller's records, beyond those that a lane's first round of reads returned. Where pointers (an
//! index of where each token's records are) exist, it asks only the groups that have the records.

use std::collections::BTreeSet;

use model::base::ids::Token;
use model::base::limits::LIST_LOOKED_AT_MAX;
use model::records::record::{Dataset, StoredRecord};
use model::storage::pointers::Sight;

use super::StayReader;
use crate::gate::Admitted;
use crate::records::lane_lists::List;
use crate::runtime::error::ApiError;
use crate::services::crossings::padding::Padding;
use crate::services::crossings::sight::{has_dataset, sight_of};
use crate::services::pointers::Pointers;
use crate::services::pointers::lists::Reading;
use crate::services::shards::reach::{Reach, out_of_reach};

/// The number of records in the first page. Each further page has twice as many, up to `LARGEST_PAGE`.
const FIRST_PAGE: usize = 16;
const LARGEST_PAGE: usize = 128;

/// The request for which a traveller's records are read.
#[derive(Clone, Copy)]
pub(super) struct Asker<'a> {
    pub admitted: &'a Admitted,
    pub reach: &'a Reach,
    pub padding: &'a Padding,
}

/// A cursor over the records of a dataset that have any of some tokens, newest first and without any access check.
pub(super) struct Pages<'a> {
    pointers: &'a Pointers,
    admitted: &'a Admitted,
    reach: Reach,
    padding: &'a Padding,
    sight: Option<Sight>,
    reads_all_groups: bool,
    /// None at the end of the list.
    rest: Option<List>,
    looked_at: usize,
}

impl<'a> Pages<'a> {
    /// The groups leave out what they know to be hidden from the caller.
    pub fn new(reader: &'a StayReader, asker: Asker<'a>, dataset: Dataset, tokens: Vec<Token>) -> Self {
        let Asker { admitted, reach, padding } = asker;
        Self {
            pointers: &reader.pointers,
            admitted,
            reach: reach.clone(),
            padding,
            sight: sight_of(admitted, reader.crossings.sees_enhanced_documents(admitted)),
            reads_all_groups: !has_dataset(admitted, dataset) || admitted.recheck.is_some(),
            rest: Some(List { dataset, tokens, after: None, limit: FIRST_PAGE, is_by_document: false }),
            looked_at: 0,
        }
    }

    /// Includes hidden records. If any may exist, it queries every group, so that the choice of groups does not reveal
    /// them.
    pub fn with_hidden(self) -> Self {
        Self { reads_all_groups: self.reads_all_groups || self.sight.is_some(), sight: None, ..self }
    }

    /// Whether the list has been read to its end.
    pub fn is_done(&self) -> bool {
        self.rest.is_none()
    }

    /// None at the end of the list, or at the limit of what is looked at.
    pub async fn next_page(&mut self) -> Result<Option<Vec<StoredRecord>>, ApiError> {
        let Some(list) = self.rest.clone().filter(|_| self.looked_at < LIST_LOOKED_AT_MAX) else { return Ok(None) };
        self.admitted.left()?;
        let (lists, documents_of) = ([list], BTreeSet::new());
        let reading = Reading {
            lists: &lists,
            sight: self.sight.as_ref(),
            reads_all_groups: self.reads_all_groups,
            documents_of: &documents_of,
            at: self.admitted.at,
            padding: self.padding,
        };
        let mut listed = self.pointers.read(&mut self.reach, &reading).await.pop().unwrap_or_default();
        self.reach.routing.whole()?;
        if let Some(group) = self.reach.missing.first() {
            return Err(out_of_reach(*group));
        }
        let [list] = &lists;
        let limit = (2 * list.limit).min(LARGEST_PAGE);
        self.looked_at += list.limit;
        self.rest = listed.continues_after.map(|position| List { after: Some(position), limit, ..list.clone() });
        // Below feature level 14, a list of I-94s has the traveller's other cases too.
        listed.records.retain(|record| record.header.dataset == list.dataset);
        Ok(Some(listed.records))
    }
}
