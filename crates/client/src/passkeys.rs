//! Calls about passkeys that need no portal.

use proto::v1;

use crate::lookouts::settle;
use crate::people::calls;
use crate::{Client, ClientError};

calls! { passkeys:
    reads {
        /// The caller's passkeys, and whether approvers need one.
        list_passkeys = LIST(ListPasskeysRequest) -> ListPasskeysResponse;
    }
    writes {
        /// Removes one of the caller's passkeys.
        remove_passkey = REMOVE(RemovePasskeyRequest);
    }
}

calls! { passkey_requirement:
    reads {}
    writes {
        /// Proposes to require passkeys of approvers, or to stop. The response's `id` names the proposal.
        propose_passkey_requirement = PROPOSE(ProposePasskeyRequirementRequest);
    }
}
