//! Authorises and audits printouts and downloads.

use access::Act;
use model::access::admit::Hidden;
use model::access::function::Function;
use model::audit::event::EventKind;
use node_core::gate::Admitted;
use node_core::rpcs;
use node_core::runtime::error::ApiError;
use node_core::services::requests::Call;
use node_core::services::writing::handlers::Reply;
use proto::v1 as message;

use crate::portal::{PortalService, record_ids};

rpcs! { copies_server::Copies for PortalService, |service, admitted, call, it| {
    print as PRINT: Call::new("copy_print", EventKind::Print, Function::Print),
        audit ["what" = it.what.clone()]
        => service.print(admitted, it).await;
    download as DOWNLOAD: Call::new("copy_download", EventKind::Download, Function::BatchVetting),
        audit ["what" = it.what.clone()]
        => service.download(admitted, it).await;
} }

impl PortalService {
    async fn copy(&self, call: Call, act: Act, admitted: &Admitted, ids: &[String]) -> Reply<message::CopyResponse> {
        let (ids, mut records) = (record_ids(ids)?, Vec::new());
        self.store.catch_up(None, admitted.left()?).await?;
        for id in ids {
            let record = self.store.any(id, 0).await?.ok_or(ApiError::NoRecord)?;
            let record = admitted.visibility.admit(Hidden::new(record)).map_err(ApiError::Hidden)?;
            self.gate.may_on(admitted, act, &record.get().header)?;
            if admitted.authorised.as_ref().is_some_and(|on| on.known.agency.external) {
                let caller_agency = admitted.caller.agency.as_str();
                self.writer.transfer_fault(admitted, &record.get().header, caller_agency, None)?.map_or(Ok(()), Err)?;
            }
            records.push(record);
        }
        let level = records.iter().map(|record| record.get().header.level.to_string()).max().unwrap_or_default();
        let mut owners: Vec<_> = records.iter().map(|record| record.get().header.owner.to_string()).collect();
        owners.sort();
        owners.dedup();
        let body = message::CopyResponse { level, owners, at: admitted.at.rfc3339_seconds(), audit: None };
        self.reader.release_showing(admitted, call, &records, body).await
    }

    async fn print(&self, admitted: &Admitted, request: message::CopyRequest) -> Reply<message::CopyResponse> {
        self.copy(PRINT, Act::Print, admitted, &request.records).await
    }

    async fn download(&self, admitted: &Admitted, request: message::CopyRequest) -> Reply<message::CopyResponse> {
        self.copy(DOWNLOAD, Act::Read, admitted, &request.records).await
    }
}
