//! Calls about reference tables.

use proto::{rpc, v1};

use crate::macros::calls;
use crate::{Client, ClientError};

calls! { reference:
    reads {
        /// A reference table, or its codes with a given prefix.
        table = GET(GetTableRequest) -> ReferenceTable;
    }
    unsigned_writes {
        /// Replaces a reference table with its next version; an empty request id is filled in.
        put_table = PUT(PutTableRequest);
    }
}

impl Client {
    /// All reference tables, without their entries.
    pub async fn tables(&self) -> Result<v1::ListTablesResponse, ClientError> {
        let message = v1::ListTablesRequest {};
        self.unary(self.read(), message, rpc::reference::LIST).await
    }
}
