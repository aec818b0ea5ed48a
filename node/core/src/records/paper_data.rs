//! The directory's two flags (marks) that say whether the installation has its state's visas, and its travel
//! authorisations (decision 152). Both kinds of document are called papers.

use std::time::Duration;

use model::access::reference::entry_rules::PaperData;
use model::base::ids::GroupId;
use model::cluster::feature::Feature;
use model::command::Outcome;
use model::command::later::Later;
use model::screening::entry::PaperKind;
use model::storage::tables::{ENTRY_RULES, PAPER_DATA};
use raft::groups::Groups;
use raft::machine::State;
use raft::outbox::of_the_cluster;

use crate::runtime::error::{ApiError, Result};

/// The marks in a copy of the directory.
pub(crate) fn marks(state: State<'_>) -> raft::storage::Result<PaperData> {
    Ok(PAPER_DATA.get(state.0, &())?.unwrap_or_default())
}

/// Sets the marks for a feed's valid papers with these kinds and issuers, even while the entry rules are off. Call it
/// before the papers are written, so that none is stored without its mark.
pub async fn mark(groups: &Groups, papers: &[(PaperKind, String)], deadline: Duration) -> Result<()> {
    let directory = groups.get(GroupId::Directory)?;
    let known = directory.read(marks)?;
    if papers.iter().all(|(kind, _)| known.has(*kind)) || !directory.machine().level().has(Feature::EntryRules) {
        return Ok(());
    }
    let rules = directory.read(|state| ENTRY_RULES.get(state.0, &()))?.unwrap_or_default().rules();
    let rules = rules.map_err(|fault| ApiError::Internal(format!("the entry rules cannot be read: {fault}")))?;
    let own = papers.iter().filter(|(_, issuer)| rules.counts_papers_of(issuer));
    let new = own.fold(PaperData::default(), |all, (kind, _)| all.with(PaperData::of(*kind))).without(known);
    if new.is_empty() {
        return Ok(());
    }
    let envelope = of_the_cluster(Later::MarkPaperData(new).into());
    match Box::pin(directory.propose(&envelope, deadline)).await? {
        Outcome::Refused(refusal) => Err(refusal.into()),
        _ => Ok(()),
    }
}
