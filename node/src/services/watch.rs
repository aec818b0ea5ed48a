//! This node's own status for operators. It needs neither a quorum nor the audit log, so it works when they are down.

use model::audit::event::EventKind;
use model::base::ids::GroupId;
use model::base::limits::PAGE_MAX;
use model::base::time::UnixMillis;
use proto::v1 as message;
use tonic::{Request, Response, Status};

use super::v1::watch_server::Watch;
use super::{Api, Call};
use crate::audit::Released;
use crate::gate::Need;
use crate::runtime::error::ApiError;
use crate::screening::replica::Replica;

pub(super) const REPORT: Call = Call { name: "watch_report", kind: EventKind::Administration, need: Need::Status };
pub(super) const EVENTS: Call = Call { name: "watch_events", kind: EventKind::Administration, need: Need::Status };

impl Api {
    /// The node's metrics as they are now, in the text format of Prometheus.
    pub fn metrics_text(&self) -> Result<String, prometheus::Error> {
        self.0.metrics.set_ready(self.ready());
        self.0.replicas.all().iter().for_each(Replica::measure);
        if let Err(error) = self.measure_sources() {
            tracing::debug!(%error, "sources were not measured");
        }
        if let Ok(size) =
            self.0.groups.get(GroupId::Directory).and_then(|directory| directory.read(|state| state.list_size()))
        {
            self.0.metrics.calibration.set(i64::try_from(size.0).unwrap_or(i64::MAX));
        }
        self.0.metrics.text()
    }

    async fn report(&self) -> Result<Released<message::ReportResponse>, ApiError> {
        let (status, router) = (Api::status(self).await?.into_body(), self.0.groups.router());
        // Every records group is told of every import.
        let imports = self.0.groups.get(GroupId::Records(0))?.read(|state| state.imports(PAGE_MAX))?;
        let list = |(source, import): (String, model::command::import::ImportState)| message::ListImport {
            source,
            begun_ms: import.begun.0,
            ended_ms: import.ended.unwrap_or_default().0,
        };
        Ok(Released::without_record_data(message::ReportResponse {
            status: Some(status),
            metrics: self.metrics_text().map_err(|error| ApiError::Internal(error.to_string()))?,
            level: self.0.groups.get(GroupId::Directory)?.read(|state| state.level())?.0.into(),
            known_level: router.level().0.into(),
            lists: imports.into_iter().map(list).collect(),
            certificate_fault: self.0.metrics.vitals.certificate_fault().unwrap_or_default(),
            backups: Some(self.backups()?),
            now_ms: router.clock().now().0,
        }))
    }
}

#[tonic::async_trait]
impl Watch for Api {
    async fn report(
        &self,
        request: Request<message::ReportRequest>,
    ) -> Result<Response<Released<message::ReportResponse>>, Status> {
        self.serve(REPORT, request, async |_, _| Api::report(self).await).await
    }

    async fn events(
        &self,
        request: Request<message::NodeEventsRequest>,
    ) -> Result<Response<Released<message::NodeEventsResponse>>, Status> {
        self.serve(EVENTS, request, async |_, request| {
            let (node, events) = (self.0.groups.router().me().0, self.0.journal.since(UnixMillis(request.since_ms)));
            Ok(Released::without_record_data(message::NodeEventsResponse { node, events }))
        })
        .await
    }
}
