//! The entry rules in force, and their table as the API shows it.

use std::sync::Arc;

use model::access::reference::Entry;
use model::access::reference::entry_rules::{ABOUT, EntryTable, NAME, OFF, ON, PaperData, SWITCH};
use model::base::error::Invalid;
use model::base::ids::GroupId;
use model::records::admission::Home;
use model::screening::entry::EntryRules;
use model::storage::tables::{ENTRY_RULE_VERSIONS, ENTRY_RULES};
use proto::convert::reference::entry_to;
use proto::v1 as message;
use raft::groups::Groups;
use raft::machine::State;

use crate::runtime::decoded::Decoded;
use crate::runtime::error::ApiError;

/// The rules of this node's copy of the directory. They are read again only when the table changes.
#[derive(Default)]
pub struct RulesInForce(Decoded<ParsedTable>);

struct ParsedTable {
    home: Home,
    rules: Result<Option<Arc<EntryRules>>, Invalid>,
}

impl RulesInForce {
    fn table(&self, groups: &Groups) -> Result<Arc<ParsedTable>, ApiError> {
        Ok(self.0.read(groups.get(GroupId::Directory)?, &ENTRY_RULES.key(&()), |state| {
            let table = stored(state, 0)?.unwrap_or_default();
            Ok(ParsedTable { home: table.home(), rules: table.in_force().map(|rules| rules.map(Arc::new)) })
        })?)
    }

    /// None while the rules are switched off. After an error the rules are unknown, so the caller must not report that
    /// a traveller may enter.
    pub fn get(&self, groups: &Groups) -> Result<Option<Arc<EntryRules>>, ApiError> {
        let rules = self.table(groups)?.rules.clone();
        rules.map_err(|fault| ApiError::Internal(format!("the entry rules cannot be read: {fault}")))
    }

    /// The state that the table is for, even while the rules are switched off.
    pub fn home(&self, groups: &Groups) -> Result<Home, ApiError> {
        Ok(self.table(groups)?.home)
    }
}

/// A version of the table; 0 is the newest, which always exists.
pub(super) fn stored(state: State<'_>, version: u64) -> raft::storage::Result<Option<EntryTable>> {
    Ok(match version {
        0 => Some(ENTRY_RULES.get(state.0, &())?.unwrap_or_default()),
        version => ENTRY_RULE_VERSIONS.get(state.0, &version)?,
    })
}

/// The table with all its entries or, if `name` is `SWITCH`, a table with one entry that says whether the rules are on.
pub(super) fn message_of(name: &str, table: &EntryTable, data: PaperData) -> message::ReferenceTable {
    let position = if table.is_on { ON } else { OFF };
    let entries =
        if name == SWITCH { vec![Entry::new(position, format!("{NAME} is {position}"))] } else { table.entries() };
    let (put_at, put_by) = table.put.as_ref().map(|put| (put.at.rfc3339(), put.by.to_string())).unwrap_or_default();
    message::ReferenceTable {
        table: name.into(),
        about: format!("{ABOUT}; has {data}; switched {position}"),
        version: table.version,
        put_at,
        put_by,
        codes: u32::try_from(entries.len()).unwrap_or(u32::MAX),
        entries: entries.iter().map(entry_to).collect(),
    }
}
