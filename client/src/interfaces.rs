//! Calls about partner interfaces.

use proto::v1;

use crate::lookouts::settle;
use crate::people::calls;
use crate::{Client, ClientError};

calls! { interfaces:
    reads {
        /// A version of an interface.
        get_interface = GET(GetInterfaceRequest) -> InterfaceRecord;
        /// All interfaces with their status.
        list_interfaces = LIST(ListInterfacesRequest) -> ListInterfacesResponse;
        /// A page of dead letters, without their bodies.
        list_dead_letters = LIST_DEAD_LETTERS(ListDeadLettersRequest) -> DeadLettersResponse;
        /// One dead letter.
        get_dead_letter = GET_DEAD_LETTER(GetDeadLetterRequest) -> DeadLettersResponse;
    }
    writes {
        /// Stores a disabled declaration, or proposes or approves an enabled one.
        put_interface = PUT(PutInterfaceRequest);
        /// Stops an interface.
        disable_interface = DISABLE(DisableInterfaceRequest);
    }
}

// These are idempotent without a request id, so they are retried like reads.
calls! { exchange:
    reads {
        /// Takes, renews or releases the lease of an interface.
        lease_interface = LEASE(InterfaceLeaseRequest) -> InterfaceLease;
        /// Saves a cursor under the lease.
        save_cursor = SAVE_CURSOR(SaveCursorRequest) -> ExchangeResponse;
        /// Stores inbound items.
        receive_items = RECEIVE(ReceiveRequest) -> ReceiveResponse;
        /// Stores a dead letter.
        put_dead_letter = PUT_DEAD_LETTER(PutDeadLetterRequest) -> ExchangeResponse;
        /// The next dead letters to replay.
        replays = REPLAYS(ReplaysRequest) -> DeadLettersResponse;
        /// Ends a replay.
        settle_replay = SETTLE_REPLAY(SettleReplayRequest) -> ExchangeResponse;
    }
    writes {}
}

impl Client {
    /// Marks dead letters for replay, or discards them.
    pub async fn resolve_dead_letters(
        &self,
        message: v1::ResolveDeadLettersRequest,
    ) -> Result<v1::ResolveDeadLettersResponse, ClientError> {
        self.unary(self.change(), message, proto::rpc::interfaces::RESOLVE_DEAD_LETTERS).await
    }
}
