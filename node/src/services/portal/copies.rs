//! Authorises and audits printouts and downloads.

use access::{Act, Object};
use model::access::admit::Hidden;
use model::access::function::Function;
use model::audit::event::EventKind;
use proto::v1 as message;

use super::record_ids;
use crate::gate::{Admitted, Need};
use crate::runtime::error::ApiError;
use crate::services::handlers::Reply;
use crate::services::{Api, Call};

const PRINT: Call = Call { name: "copy_print", kind: EventKind::Print, need: Need::Function(Function::Print) };
const DOWNLOAD: Call =
    Call { name: "copy_download", kind: EventKind::Download, need: Need::Function(Function::BatchVetting) };

impl Api {
    async fn copy(
        &self,
        (call, act): (Call, Act),
        admitted: &Admitted,
        ids: &[String],
    ) -> Reply<message::CopyResponse> {
        let (ids, mut records) = (record_ids(ids)?, Vec::new());
        self.0.store.catch_up(None, admitted.left()?).await?;
        for id in ids {
            let record = self.0.store.any(id, 0).await?.ok_or(ApiError::NoRecord)?;
            let record = admitted.cut.admit(Hidden::new(record)).map_err(ApiError::Hidden)?;
            self.0.gate.may(admitted, act, Object::of(&record.get().header))?;
            if admitted.authorised.as_ref().is_some_and(|on| on.known.agency.external) {
                let own = admitted.caller.agency.as_str();
                self.transfer_fault(admitted, &record.get().header, own, None)?.map_or(Ok(()), Err)?;
            }
            records.push(record);
        }
        let level = records.iter().map(|record| record.get().header.level.to_string()).max().unwrap_or_default();
        let mut owners: Vec<_> = records.iter().map(|record| record.get().header.owner.to_string()).collect();
        owners.sort();
        owners.dedup();
        let body = message::CopyResponse { level, owners, at: admitted.at.rfc3339_seconds(), audit: None };
        self.release_showing(admitted, call, &records, body).await
    }

    async fn print(&self, admitted: &Admitted, request: message::CopyRequest) -> Reply<message::CopyResponse> {
        self.copy((PRINT, Act::Print), admitted, &request.records).await
    }

    async fn download(&self, admitted: &Admitted, request: message::CopyRequest) -> Reply<message::CopyResponse> {
        self.copy((DOWNLOAD, Act::Read), admitted, &request.records).await
    }
}

serve! {
    copies_server::Copies {
        print: PRINT => print,
        download: DOWNLOAD => download,
    }
}
