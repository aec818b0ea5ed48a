//! Notices about lookouts that the caller or the caller's staff created.

use crate::macros::calls;

calls! { notices:
    reads {
        /// The newest notices of the caller and of the users they supervise.
        list_notices = LIST(ListNoticesRequest) -> ListNoticesResponse;
        /// Marks some of the caller's own notices as read. It is idempotent.
        read_notices = READ(ReadNoticesRequest) -> ReadNoticesResponse;
    }
}
