//! Shows this node's backups and starts one. `crate::backup` does the work.

use std::collections::BTreeSet;

use model::access::function::Function;
use model::audit::event::EventKind;
use model::base::error::{Refusal, RefusalCode};
use model::base::ids::GroupId;
use proto::v1 as message;
use tonic::{Request, Response, Status};

use super::v1::backups_server::Backups;
use super::{Api, Call};
use crate::audit::Released;
use crate::backup::shards::exempt;
use crate::backup::{NO_SIGNERS, can_be_approved};
use crate::gate::{Admitted, Need};
use crate::runtime::error::ApiError;

pub(super) const STATUS: Call = Call { name: "backup_status", kind: EventKind::Administration, need: Need::Status };
const TAKE: Call = Call {
    name: "backup_take",
    kind: EventKind::Administration,
    need: Need::Function(Function::ClusterAdministration),
};

impl Api {
    pub(super) fn backups(&self) -> Result<message::BackupsResponse, ApiError> {
        let is_fit = self.0.backups.is_none() || self.0.groups.get(GroupId::Directory)?.read(can_be_approved)?;
        let router = self.0.groups.router();
        let standing = self.0.backups.as_ref().map(|backups| backups.standing()).unwrap_or_default();
        let ((newest, begun), (failed, failure)) =
            (standing.newest.unwrap_or_default(), standing.failure.unwrap_or_default());
        let covered = |group: GroupId| message::GroupBackup {
            group: group.to_string(),
            complete_ms: standing.groups.get(&group).map_or(0, |until| until.0),
        };
        let directory = self.0.groups.get(GroupId::Directory)?;
        let all = BTreeSet::from_iter(self.0.groups.ids().chain(directory.read(|state| state.added())?.into_keys()));
        Ok(message::BackupsResponse {
            groups: all.difference(&directory.read(exempt)?).copied().map(covered).collect(),
            warning: if is_fit { String::new() } else { NO_SIGNERS.to_string() },
            node: router.me().0,
            keeps: self.0.backups.is_some() && !directory.is_mirror(),
            now_ms: router.clock().now().0,
            newest,
            begun_ms: begun.0,
            complete_ms: standing.complete.0,
            oldest_ms: standing.oldest.0,
            failed_ms: failed.0,
            failure,
        })
    }

    async fn take_backup(&self, admitted: &Admitted) -> Result<Released<message::BackupsResponse>, ApiError> {
        let ask = async {
            let none =
                || Refusal::new(RefusalCode::WrongState, "this node keeps no backups: start it with --backup-dir");
            let (backups, before) = (self.0.backups.as_ref().ok_or_else(none)?, self.backups()?);
            if !before.keeps {
                return Err(Refusal::new(RefusalCode::WrongState, "a port node has no replica to back up").into());
            }
            backups.ask();
            Ok(Released::without_record_data(before))
        };
        self.administer(TAKE, admitted, ask).await
    }
}

#[tonic::async_trait]
impl Backups for Api {
    async fn status(
        &self,
        request: Request<message::BackupStatusRequest>,
    ) -> Result<Response<Released<message::BackupsResponse>>, Status> {
        self.serve(STATUS, request, async |_, _| Ok(Released::without_record_data(self.backups()?))).await
    }

    async fn take(
        &self,
        request: Request<message::TakeBackupRequest>,
    ) -> Result<Response<Released<message::BackupsResponse>>, Status> {
        self.serve(TAKE, request, async |admitted, _| self.take_backup(admitted).await).await
    }
}
