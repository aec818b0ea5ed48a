//! Shows this node's backups and starts one. `node_core::backup` does the work.

use std::collections::BTreeSet;
use std::sync::Arc;

use model::access::function::Function;
use model::audit::event::EventKind;
use model::base::error::{Refusal, RefusalCode};
use model::base::ids::GroupId;
use model::base::time::UnixMillis;
use node_core::audit::Released;
use node_core::backup::shards::exempt;
use node_core::backup::{Backups, NO_SIGNERS, barred_signers, can_be_approved};
use node_core::gate::{Admitted, Need};
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::requests::{Call, Requests};
use node_core::services::writing::operations::Operations;
use proto::v1 as message;
use raft::groups::Groups;

/// A warning names at most this many users.
const SIGNERS_NAMED_MAX: usize = 8;

/// Serves backups.
#[derive(Clone)]
pub struct BackupService {
    pub(crate) groups: Groups,
    pub(crate) backups: Option<Backups>,
    pub(crate) requests: Arc<Requests>,
    pub(crate) operations: Arc<Operations>,
}

rpcs! { backups_server::Backups for BackupService, |service, admitted, call, it| {
    status: Call { name: "backup_status", kind: EventKind::Administration, need: Need::Status },
        audit []
        => Ok(Released::without_record_data(service.backups()?));
    take as TAKE: Call::new("backup_take", EventKind::Administration, Function::ClusterAdministration),
        audit []
        => service.take_backup(admitted).await;
} }

impl BackupService {
    pub(crate) fn backups(&self) -> Result<message::BackupsResponse, ApiError> {
        let has_signers = self.backups.is_none() || self.groups.get(GroupId::Directory)?.read(can_be_approved)?;
        let router = self.groups.router();
        let status = self.backups.as_ref().map(|backups| backups.standing()).unwrap_or_default();
        let ((newest, begun), (failed, failure)) =
            (status.newest.unwrap_or_default(), status.failure.unwrap_or_default());
        let covered = |group: GroupId| message::GroupBackup {
            group: group.to_string(),
            complete_ms: status.groups.get(&group).map_or(0, |until| until.0),
        };
        let directory = self.groups.get(GroupId::Directory)?;
        let all = BTreeSet::from_iter(self.groups.ids().chain(directory.read(|state| state.added())?.into_keys()));
        Ok(message::BackupsResponse {
            groups: all.difference(&directory.read(exempt)?).copied().map(covered).collect(),
            warning: if has_signers { String::new() } else { signers_warning(directory.read(barred_signers)?) },
            node: router.me().0,
            keeps: self.backups.is_some() && !directory.is_mirror(),
            now_ms: router.clock().now().0,
            newest,
            begun_ms: begun.0,
            complete_ms: status.complete.0,
            oldest_ms: status.oldest.0,
            failed_ms: failed.0,
            failure,
        })
    }

    async fn take_backup(&self, admitted: &Admitted) -> Result<Released<message::BackupsResponse>, ApiError> {
        let request_backup = async {
            let none =
                || Refusal::new(RefusalCode::WrongState, "this node keeps no backups: start it with --backup-dir");
            let (backups, before) = (self.backups.as_ref().ok_or_else(none)?, self.backups()?);
            if !before.keeps {
                return Err(Refusal::new(RefusalCode::WrongState, "a port node has no replica to back up").into());
            }
            backups.ask(UnixMillis(before.now_ms));
            Ok(Released::without_record_data(before))
        };
        self.operations.administer(TAKE, admitted, request_backup).await
    }
}

/// The warning that names the signers whose accounts are unusable.
fn signers_warning(barred: BTreeSet<String>) -> String {
    let named = Vec::from_iter(barred.into_iter().take(SIGNERS_NAMED_MAX)).join(", ");
    match named.is_empty() {
        true => NO_SIGNERS.to_string(),
        false => format!("{NO_SIGNERS}. These have a key, but their accounts are suspended or have lapsed: {named}"),
    }
}
