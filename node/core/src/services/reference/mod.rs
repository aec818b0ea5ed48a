//! Reference tables: what each code means, and the next version of a table (F30).

mod entry_rules;

use std::collections::{BTreeMap, btree_map};
use std::sync::Arc;

use model::access::function::Function;
use model::access::reference::entry_rules::{self as rules_table, RulesChange};
use model::access::reference::{Entry, Table, TableName, built_in, validate};
use model::audit::event::{EventKind, Verdict};
use model::base::error::Invalid;
use model::base::ids::GroupId;
use model::command::Command;
use model::command::entry_rules::ChangeEntryRules;
use model::command::later::Later;
use model::command::put_table::PutTable;
use model::records::admission::ClassRules;
use model::storage::tables::REFERENCE;
use proto::convert::reference::{entry_from, entry_to, table_to};
use proto::v1 as message;
use raft::groups::Groups;
use raft::machine::State;

pub use self::entry_rules::RulesInForce;
use crate::audit::Released;
use crate::gate::{Admitted, Gate, Need};
use crate::records::paper_data;
use crate::rpcs;
use crate::runtime::decoded::Decoded;
use crate::runtime::error::ApiError;
use crate::services::requests::terms::number;
use crate::services::requests::{Call, Requests};
use crate::services::shards::Shards;
use crate::services::writing::RecordWriter;
use crate::services::writing::operations::Operations;

/// The field of an entry that holds a code of the table of countries.
const COUNTRY: &str = "country";

/// The tables as they were last decoded, for calls that need them too often to decode them each time.
pub struct SharedTables(BTreeMap<TableName, Decoded<Table>>);

impl Default for SharedTables {
    fn default() -> Self {
        Self(TableName::ALL.iter().map(|name| (*name, Decoded::default())).collect())
    }
}

/// The codes that are active today, read from the local directory replica. Each table is read once.
pub struct Codes<'a> {
    groups: &'a Groups,
    gate: &'a Gate,
    shared: Option<&'a SharedTables>,
    tables: BTreeMap<TableName, Arc<Table>>,
}

impl<'a> Codes<'a> {
    pub fn new(groups: &'a Groups, gate: &'a Gate) -> Self {
        Self { groups, gate, shared: None, tables: BTreeMap::new() }
    }

    /// The same codes, from tables that are decoded only when they have changed.
    pub(crate) fn sharing(self, shared: &'a SharedTables) -> Self {
        Self { shared: Some(shared), ..self }
    }

    /// Checks that a code is active in a table, ignoring case, and returns it in the table's spelling.
    pub fn in_force(&mut self, field: &str, name: TableName, code: &str) -> Result<String, ApiError> {
        if let Some(required) = name.required_code(code) {
            return Ok(required.into());
        }
        let unknown = || Invalid::new(field, format!("is not an active code in the table `{name}`"));
        Ok(self.entry(name, code)?.ok_or_else(unknown)?.code.clone())
    }

    /// The rules of a class of admission, even one that has lapsed. If the entry's fields are invalid, which an earlier
    /// release did not check, the built-in rules apply.
    pub fn class_rules(&mut self, class: &str) -> Result<ClassRules, ApiError> {
        let entry = self.table(TableName::ClassesOfAdmission)?.entry(class);
        let rules = entry.and_then(|entry| ClassRules::read(class, &entry.fields).ok());
        Ok(rules.unwrap_or_else(|| ClassRules::built_in(class)))
    }

    fn entry(&mut self, name: TableName, code: &str) -> Result<Option<&Entry>, ApiError> {
        let today = self.gate.now().day();
        Ok(self.table(name)?.entry(code).filter(|entry| today.is_none_or(|today| entry.is_in_force(today))))
    }

    fn table(&mut self, name: TableName) -> Result<&Table, ApiError> {
        let table = match self.tables.entry(name) {
            btree_map::Entry::Occupied(known) => known.into_mut(),
            btree_map::Entry::Vacant(vacant) => {
                let directory = self.groups.get(GroupId::Directory)?;
                let decode = |state: State<'_>| {
                    state.table(name).map(|table| table.map_or_else(|| built_in(name), Table::with_special_outcomes))
                };
                vacant.insert(match self.shared.and_then(|shared| shared.0.get(&name)) {
                    Some(shared) => shared.read(directory, &REFERENCE.key(&name), decode)?,
                    None => Arc::new(directory.read(decode)?),
                })
            }
        };
        Ok(&**table)
    }
}

/// Serves the reference tables.
#[derive(Clone)]
pub struct ReferenceService {
    pub(crate) gate: Arc<Gate>,
    pub(crate) groups: Groups,
    pub(crate) shards: Arc<Shards>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) writer: Arc<RecordWriter>,
    pub(crate) operations: Arc<Operations>,
}

rpcs! { reference_server::Reference for ReferenceService, |service, admitted, call, it| {
    get as GET: Call { name: "table_get", kind: EventKind::Administration, need: Need::Session },
        audit ["table" = it.table.clone(), "version" = number(it.version), "prefix" = it.prefix.clone()]
        => service.get_table(admitted, it).await;
    put as PUT: Call::new("table_put", EventKind::TablePut, Function::ReferenceTables),
        audit [
            "table" = it.table.clone(),
            "expected_version" = number(it.expected_version),
            "codes" = number(it.entries.len() as u64),
        ]
        => service.put_table(admitted, it).await;
    list as LIST: Call { name: "table_list", kind: EventKind::Administration, need: Need::Session },
        audit []
        => service.list_tables(admitted).await;
} }

impl ReferenceService {
    async fn list_tables(&self, admitted: &Admitted) -> Result<Released<message::ListTablesResponse>, ApiError> {
        let read = self.shards.directory(admitted, |state| {
            let table = |name: &TableName| {
                state.table(*name).map(|table| table.map_or_else(|| built_in(*name), Table::with_special_outcomes))
            };
            let tables = TableName::ALL.iter().map(table).collect::<raft::storage::Result<Vec<Table>>>()?;
            Ok((tables, entry_rules::stored(state, 0)?.unwrap_or_default(), paper_data::marks(state)?))
        });
        let (tables, rules, data) = read.await?;
        let rules =
            message::ReferenceTable { entries: Vec::new(), ..entry_rules::message_of(rules_table::NAME, &rules, data) };
        let tables = tables.iter().map(table_to).chain([rules]).collect();
        self.operations.note(LIST, admitted, Verdict::Answered, None).await?;
        Ok(Released::without_record_data(message::ListTablesResponse { tables }))
    }

    async fn get_table(
        &self,
        admitted: &Admitted,
        request: message::GetTableRequest,
    ) -> Result<Released<message::ReferenceTable>, ApiError> {
        let message::GetTableRequest { table, version, prefix } = request;
        let mut table = self.whole_table(admitted, &table, version).await?;
        let prefix = prefix.trim().to_ascii_uppercase();
        table.entries.retain(|entry| entry.code.to_ascii_uppercase().starts_with(&prefix));
        self.operations.note(GET, admitted, Verdict::Answered, None).await?;
        Ok(Released::without_record_data(table))
    }

    /// Version 0 is the newest.
    async fn whole_table(
        &self,
        admitted: &Admitted,
        name: &str,
        version: u64,
    ) -> Result<message::ReferenceTable, ApiError> {
        let missing = |name: &str| Invalid::new("version", format!("there is no version {version} of {name}"));
        if let Some(name) = rules_table::named(name) {
            let read = |state: State<'_>| Ok((entry_rules::stored(state, version)?, paper_data::marks(state)?));
            let (table, data) = self.shards.directory(admitted, read).await?;
            return Ok(entry_rules::message_of(name, &table.ok_or_else(|| missing(name))?, data));
        }
        let name = TableName::named(name)?;
        let read = self.shards.directory(admitted, |state| match version {
            0 => Ok(Some(state.table(name)?.map_or_else(|| built_in(name), Table::with_special_outcomes))),
            version => state.table_version(name, version),
        });
        let table = read.await?.ok_or_else(|| missing(name.code()))?;
        Ok(message::ReferenceTable { entries: table.entries.iter().map(entry_to).collect(), ..table_to(&table) })
    }

    async fn put_table(
        &self,
        admitted: &Admitted,
        request: message::PutTableRequest,
    ) -> Result<Released<message::ChangeResponse>, ApiError> {
        let message::PutTableRequest { request_id, table, expected_version, entries } = request;
        let entry = |(at, entry): (usize, message::ReferenceEntry)| {
            entry_from(entry).map_err(|error| error.within(&format!("entries[{at}]")))
        };
        let entries: Vec<Entry> = entries.into_iter().enumerate().map(entry).collect::<Result<_, Invalid>>()?;
        if let Some(name) = rules_table::named(&table) {
            let change = RulesChange::read(name, entries, self.shards.directory(admitted, paper_data::marks).await?)?;
            let command = |event| {
                Command::from(Later::ChangeEntryRules(Box::new(ChangeEntryRules { change, expected_version, event })))
            };
            return self.writer.change_privileges(PUT, admitted, &request_id, command).await;
        }
        let table = TableName::named(&table)?;
        validate(&entries)?;
        table.check_fields(&entries)?;
        self.names_countries(&entries)?;
        self.writer
            .change_privileges(PUT, admitted, &request_id, |event| {
                Command::PutTable(PutTable { table, entries, expected_version, event })
            })
            .await
    }

    /// Checks that each entry's `country` field is an active code in the table of countries.
    fn names_countries(&self, entries: &[Entry]) -> Result<(), ApiError> {
        let mut known: Vec<&str> = Vec::new();
        for (at, entry) in entries.iter().enumerate() {
            let Some(code) = entry.fields.get(COUNTRY).filter(|code| !known.contains(&code.as_str())) else { continue };
            if Codes::new(&self.groups, &self.gate).entry(TableName::Countries, code)?.is_none() {
                let text = format!("`{code}` is not an active code in the table {}", TableName::Countries);
                return Err(Invalid::new(COUNTRY, text).within(&format!("entries[{at}]")).into());
            }
            known.push(code);
        }
        Ok(())
    }
}
