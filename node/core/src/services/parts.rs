//! What services are built from.

use std::sync::Arc;

use model::access::id_token::TokenVerifier;
use raft::groups::Groups;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::audit::Pipeline;
use crate::audit::island::Island;
use crate::backup::Backups;
use crate::backup::recovery::Recoverer;
use crate::cluster::scale::Replicas;
use crate::gate::{Admission, Denials, Gate, Spending};
use crate::keys::passwords::Passwords;
use crate::records::Records;
use crate::records::entries::Entries;
use crate::records::near::Colleagues;
use crate::records::notices::Notices;
use crate::records::store::RecordStore;
use crate::runtime::env::Work;
use crate::runtime::journal::Journal;
use crate::runtime::searches::Searches;
use crate::services::monitoring::Metrics;

/// The parts of a node. A service keeps only those that it uses, never this struct.
pub struct Parts {
    pub gate: Arc<Gate>,
    pub admission: Admission,
    pub denials: Denials,
    pub spending: Spending,
    pub groups: Groups,
    pub replicas: Replicas,
    pub pipeline: Pipeline,
    /// None if the node has no spools, or no authentication.
    pub island: Option<Island>,
    /// None if the node keeps no backups.
    pub backups: Option<Backups>,
    pub recoverer: Arc<Recoverer>,
    pub journal: Journal,
    pub records: Records,
    pub store: Arc<dyn RecordStore>,
    pub entries: Entries,
    pub passwords: Arc<Passwords>,
    /// None if single sign-on is not configured.
    pub id_tokens: Option<Arc<dyn TokenVerifier>>,
    pub metrics: Arc<Metrics>,
    pub tables: Arc<search::Tables>,
    pub policies: Arc<access::Library>,
    pub searches: Searches,
    pub colleagues: Arc<Colleagues>,
    pub notices: Notices,
    pub work: Work,
    /// With more records groups than this, every lane follows pointers.
    pub groups_without_pointers: usize,
    pub stopping: CancellationToken,
    /// Tasks that may finish their writes after the last call was served.
    pub keepers: TaskTracker,
}
