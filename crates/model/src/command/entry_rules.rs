//! Replaces the entry rules, or switches them on or off. Also records whether the installation has visa or travel
//! authorisation data ([`PaperData`]).

use serde::{Deserialize, Serialize};

use crate::access::reference::entry_rules::{EntryTable, NAME, PaperData, RulesChange};
use crate::access::reference::validate;
use crate::audit::event::EventDraft;
use crate::base::ids::RecordId;
use crate::cluster::feature::Feature;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::people::common::{Done, Step, Stop, change_directory, check_version, request_digest};
use crate::command::remember::stamp;
use crate::command::scale::done;
use crate::records::record::Stamp;
use crate::storage::handles::{ENTRY_RULE_VERSIONS, ENTRY_RULES, PAPER_DATA};
use crate::storage::view::{Effects, Read, View, Write};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeEntryRules {
    pub change: RulesChange,
    pub expected_version: u64,
    pub event: EventDraft,
}

pub fn decide(view: &dyn View, context: Context, envelope: &Envelope, command: &ChangeEntryRules) -> Read<Effects> {
    let ChangeEntryRules { change, expected_version, event } = command;
    let request = (object(), request_digest(&(change, expected_version))?);
    change_directory(view, context, envelope, request, event, || {
        let by = stamp(context, envelope).map_err(|refusal| Stop::Refused(refusal, None))?;
        apply(view, by, change, *expected_version)
    })
}

fn object() -> RecordId {
    RecordId::of_object("table", NAME)
}

/// Stores the next version. The proposing node has parsed the rules. A replica does not parse them, because a later
/// release may accept more rules, and all replicas must decide alike.
pub(super) fn apply(view: &dyn View, by: Stamp, change: &RulesChange, expected: u64) -> Step<Done> {
    let mut table = ENTRY_RULES.read(view, &())?.unwrap_or_default();
    check_version(table.version, expected)?;
    let (data, mut new_data) = (PAPER_DATA.read(view, &())?.unwrap_or_default(), None);
    match change {
        RulesChange::Replace(entries) => {
            validate(entries)?;
            table.imported.clone_from(entries);
        }
        RulesChange::Switch(is_on) => table.is_on = *is_on,
        RulesChange::Clear(kinds) => new_data = Some(data.without(*kinds)),
        RulesChange::Declare(kinds) => new_data = Some(data.with(*kinds)),
    }
    (table.version, table.put) = (table.version + 1, Some(by));
    let mut done = Done::new(ENTRY_RULES.put(&(), &table)?, object(), table.version);
    done.writes.push(ENTRY_RULE_VERSIONS.put(&table.version, &table)?);
    done.writes.extend(new_data.map(|data| PAPER_DATA.put(&(), &data)).transpose()?);
    Ok(done)
}

/// Records that a feed has delivered these kinds of documents. The rules table keeps its version, so a change
/// that waits for a second person stays valid.
pub fn mark(view: &dyn View, kinds: PaperData) -> Read<Effects> {
    let all = PAPER_DATA.read(view, &())?.unwrap_or_default().with(kinds);
    done(vec![PAPER_DATA.put(&(), &all)?])
}

/// Switches the rules on in a new cluster. One that reaches the feature level later has them off.
pub(super) fn for_new_cluster(view: &dyn View) -> Read<Option<Write>> {
    let on = EntryTable { is_on: true, ..EntryTable::default() };
    view.level()?.has(Feature::EntryRules).then(|| ENTRY_RULES.put(&(), &on)).transpose()
}
