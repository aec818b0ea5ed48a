//! Calls about the deletion of handed-over records.

use crate::macros::calls;

calls! { handovers:
    reads {
        /// What a deletion would do with some records of a handover, or has done.
        check_handover = CHECK(CheckHandoverRequest) -> CheckHandoverResponse;
    }
    writes {
        /// Requests or orders the purge of a handover's records.
        delete_handover = DELETE(DeleteHandoverRequest);
    }
}
