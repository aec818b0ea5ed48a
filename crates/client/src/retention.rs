//! Calls about retention.

use crate::macros::calls;

calls! { retention:
    reads {
        /// A version of the retention schedule.
        retention_schedule = GET_SCHEDULE(GetScheduleRequest) -> RetentionSchedule;
        /// A page of legal holds.
        legal_holds = LIST_HOLDS(ListLegalHoldsRequest) -> ListLegalHoldsResponse;
        /// A page of the records whose term has ended.
        preview_purge = PREVIEW(PreviewPurgeRequest) -> PreviewPurgeResponse;
        /// Purge certificates, newest first.
        purge_certificates = LIST_CERTIFICATES(ListPurgeCertificatesRequest) -> ListPurgeCertificatesResponse;
        /// The data keys that have expired.
        expired_keys = LIST_KEYS(ListExpiredKeysRequest) -> ListExpiredKeysResponse;
    }
    writes {
        /// Changes a term, or proposes or confirms a shorter one.
        set_term = SET_TERM(SetTermRequest);
        /// Places a legal hold, or requests or confirms its release.
        change_legal_hold = CHANGE_HOLD(ChangeLegalHoldRequest);
        /// Starts a purge.
        start_purge = START_PURGE(StartPurgeRequest);
        /// Stops a purge.
        stop_purge = STOP_PURGE(StopPurgeRequest);
        /// Requests or approves the destruction of a key.
        destroy_key = DESTROY_KEY(DestroyKeyRequest);
    }
}
