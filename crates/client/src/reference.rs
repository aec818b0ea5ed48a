//! Calls about reference tables.

use proto::{rpc, v1};

use crate::lookouts::settle;
use crate::{Client, ClientError};

impl Client {
    /// All reference tables, without their entries.
    pub async fn tables(&self) -> Result<v1::ListTablesResponse, ClientError> {
        let message = v1::ListTablesRequest {};
        self.unary(self.read(), message, rpc::reference::LIST).await
    }

    /// A reference table, or its codes with a given prefix.
    pub async fn table(&self, message: v1::GetTableRequest) -> Result<v1::ReferenceTable, ClientError> {
        self.unary(self.read(), message, rpc::reference::GET).await
    }

    /// Replaces a reference table with its next version; an empty request id is filled in.
    pub async fn put_table(&self, mut message: v1::PutTableRequest) -> Result<v1::ChangeResponse, ClientError> {
        let id = settle(self, &mut message.request_id)?;
        self.unary(self.write(id), message, rpc::reference::PUT).await
    }
}
