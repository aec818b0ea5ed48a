//! Cluster time, as an operator reads and confirms it. `node_core::cluster::time` acts on a confirmation.

use std::time::Duration;

use model::access::function::Function;
use model::audit::event::EventKind;
use model::base::error::{Invalid, Refusal, RefusalCode};
use model::base::ids::GroupId;
use model::base::time::UnixMillis;
use model::cluster::feature::Feature;
use model::cluster::time::{GAP_MAX_MS, Hold, SLEW_MAX_MS};
use model::command::later::Later;
use model::command::time::ChangeTime;
use node_core::audit::Released;
use node_core::gate::{Admitted, Need};
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::requests::Call;
use proto::v1 as message;

use crate::cluster::ClusterService;

const NEED: Need = Need::WithoutSession(Function::ClusterAdministration);
const POLL_INTERVAL: Duration = Duration::from_millis(50);

rpcs! { cluster_time_server::ClusterTime for ClusterService, |service, admitted, call, it| {
    confirm as CONFIRM: Call { name: "time_confirm", kind: EventKind::Administration, need: NEED },
        audit ["time" = it.time.clone()]
        => service.confirm_time(admitted, it).await;
    status: Call { name: "time_status", kind: EventKind::Administration, need: Need::Status },
        audit []
        => service.time();
} }

impl ClusterService {
    fn time(&self) -> Result<Released<message::TimeResponse>, ApiError> {
        let (router, hold) = (self.groups.router(), self.groups.time_hold()?);
        let expiry = match hold {
            None => "running",
            Some(Hold::Unconfirmed(_)) => "unconfirmed",
            Some(Hold::Delayed(_)) => "delayed",
            Some(Hold::Ahead) => "ahead",
        };
        let clocks = router.guard().reading();
        Ok(Released::without_record_data(message::TimeResponse {
            node: router.me().0,
            cluster_time: clocks.time.rfc3339_seconds(),
            machine_time: clocks.wall.rfc3339_seconds(),
            expiry: expiry.into(),
            reason: hold.map(|hold| hold.to_string()).unwrap_or_default(),
        }))
    }

    async fn confirm_time(
        &self,
        admitted: &Admitted,
        request: message::ConfirmTimeRequest,
    ) -> Result<Released<message::TimeResponse>, ApiError> {
        if admitted.is_system() {
            return Err(Refusal::new(RefusalCode::NotEntitled, "only a person can confirm the time").into());
        }
        self.check_clocks(UnixMillis::read("time", &request.time)?).await?;
        let (guard, directory) = (self.groups.router().guard(), self.groups.get(GroupId::Directory)?);
        let clocks = guard.reading();
        if clocks.time.since(clocks.wall) > GAP_MAX_MS && !request.set_back {
            let text = format!(
                "is needed: cluster time would go back by {} minutes, and lookouts and access that ended in them would \
                 return. If cluster time is right, correct the clocks instead",
                clocks.time.since(clocks.wall) / 60_000
            );
            return Err(Invalid::new("set_back", text).into());
        }
        if request.raise_level && !directory.machine().level().has(Feature::GuardedTime) {
            if clocks.time.0.abs_diff(clocks.wall.0) <= SLEW_MAX_MS {
                let text = "is only for a wrong time that prevents a log-on; use `portcullis cluster upgrade raise`";
                return Err(Invalid::new("raise_level", text.into()).into());
            }
            let raise = message::RaiseLevelRequest { level: Feature::GuardedTime.level().0.into() };
            Box::pin(self.raise_level(admitted, raise)).await?;
        }
        let confirm = async {
            let change = ChangeTime::Confirm((admitted.caller.user.clone(), guard.wall()));
            self.operations.order(admitted, Later::ChangeTime(change).into()).await
        };
        self.operations.administer(CONFIRM, admitted, confirm).await?;
        directory.linearize(admitted.left()?).await?;
        let settings = self.groups.time_record()?.map_or(0, |record| record.settings);
        while guard.is_guarded() && guard.reading().settings < settings {
            tokio::time::sleep(POLL_INTERVAL.min(admitted.left()?)).await;
        }
        self.time()
    }

    /// Cluster time can be set only to a time on which the caller and a majority of the machines agree.
    async fn check_clocks(&self, stated: UnixMillis) -> Result<(), ApiError> {
        let (poll, me) = (self.groups.poll_clocks().await?, self.groups.router().me());
        let wall = poll.own.wall.rfc3339_seconds();
        if !poll.wall_clocks_agree() {
            let text = format!(
                "the clock of node {me} shows {wall}, and no majority of the directory's voters agrees; correct the \
                 clocks, or use another node"
            );
            return Err(Refusal::new(RefusalCode::WrongState, text).into());
        }
        if stated.0.abs_diff(poll.own.wall.0) > SLEW_MAX_MS {
            let text = "is over five minutes from the nodes' clocks; if it is right, correct them first";
            return Err(Invalid::new("time", text.into()).into());
        }
        Ok(())
    }
}
