//! Finds a port's late hits, and the marks that say what was done about them. A late hit is a finding that a lane
//! missed, for example while offline, and that a later check made.

use model::access::grants::Grants;
use model::audit::found_by::FoundBy;
use model::base::ids::{PortId, RecordId, Token, to_hex};
use model::base::known_bugs::injected;
use model::base::limits::LIST_LOOKED_AT_MAX;
use model::base::time::UnixMillis;
use model::records::labels::Label;
use model::records::record::Dataset;
use model::screening::verdict::Flag;

use crate::gate::cut::Visibility;
use crate::records::Records;
use crate::records::entries::Collection;
use crate::runtime::error::ApiError;
use crate::services::shards::log_reads::Order;
use crate::services::shards::logs::Logs;

/// The age after which a late hit is no longer counted or marked as handled.
pub const TRACKED_MS: u64 = 90 * 24 * 60 * 60 * 1_000;

/// The kind of records that a late finding is based on. It decides who may know of the finding.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Basis {
    /// Lookouts and documents, which every lane may know of.
    WatchSet,
    Crossings,
    /// I-94s and visas, together with crossings.
    Stays,
}

impl Basis {
    /// The basis of a finding about a traveller, given as a document state or a flag code.
    pub fn of(finding: &str) -> Self {
        match Flag::from_code(finding) {
            None => Self::WatchSet,
            Some(Flag::OpenInspection | Flag::RecentRefusal) => Self::Crossings,
            Some(_) => Self::Stays,
        }
    }

    /// The bases that a reader may know of: those for which the reader can see every underlying record of access level
    /// 1.
    pub fn open_to(visibility: &Visibility) -> Vec<Self> {
        let is_open = |basis: &Self| match visibility {
            Visibility::Ungated => true,
            Visibility::Gated { grants, .. } => basis.is_granted(grants),
        };
        [Self::WatchSet, Self::Crossings, Self::Stays].into_iter().filter(is_open).collect()
    }

    fn is_granted(self, grants: &Grants) -> bool {
        let needed: &[Dataset] = match self {
            Self::WatchSet => return true,
            Self::Crossings => &[Dataset::Bci],
            Self::Stays => &[Dataset::Bci, Dataset::Niis, Dataset::Tecs],
        };
        let datasets = grants.datasets();
        grants.labels().contains(&Label::LevelOne) && needed.iter().all(|it| datasets.contains(&Label::Dataset(*it)))
    }

    /// The token that lists a port's late hits with this basis in the audit logs.
    pub fn token(self, records: &Records, port: &PortId) -> Token {
        let port = if injected("late-hits-of-every-port") { "" } else { port.as_str() };
        let list = match self {
            Self::WatchSet => "hits",
            Self::Crossings => "crossings",
            Self::Stays => "stays",
        };
        records.keys().ring().position(format!("late {list} of {port}").as_bytes())
    }
}

/// The index keys of a port's late hits that have one of these bases.
pub fn index_keys(records: &Records, port: &PortId, bases: &[Basis]) -> Vec<FoundBy> {
    bases.iter().map(|basis| FoundBy::Token(basis.token(records, port))).collect()
}

/// The collection with an entry for each handled late hit, under the id of its event.
pub fn marks(port: &PortId) -> Collection {
    Collection::new(RecordId::of_object("late-hits", port.as_str()), "handled").limited(50_000, 16 << 20)
}

/// The event ids of the still tracked late hits with these index keys, newest first.
pub async fn tracked(logs: &Logs, ways: &[FoundBy], now: UnixMillis) -> Result<Vec<String>, ApiError> {
    let ranges = logs.within(Some(now.before(TRACKED_MS)), None).await?;
    let (mut reading, mut ids) =
        (logs.read(ways, ranges, Order::NewestFirst).expecting(LIST_LOOKED_AT_MAX), Vec::new());
    while ids.len() < LIST_LOOKED_AT_MAX {
        let Some(merged) = reading.next().await? else { break };
        let unreadable = |error| ApiError::Internal(format!("audit leaf {}: {error}", merged.index));
        ids.push(to_hex(&merged.stored.open(merged.index).map_err(unreadable)?.header.id));
    }
    Ok(ids)
}
