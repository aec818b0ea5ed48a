//! Calls about subject records.

use crate::macros::calls;

calls! { subjects:
    reads {
        /// Reads a subject record, the newest version or a given one.
        get_subject = GET(GetSubjectRequest) -> SubjectRecord;
        /// One page of the subject records, all or those that hold a number.
        list_subjects = LIST(ListSubjectsRequest) -> ListSubjectsResponse;
        /// One page of a record's versions, newest first.
        subject_history = HISTORY(HistoryRequest) -> SubjectHistoryResponse;
        /// One page of the notes on records of the caller's agency.
        list_discrepancies = NOTES(ListDiscrepanciesRequest) -> ListDiscrepanciesResponse;
    }
    writes {
        /// Creates a subject record; an empty request id is filled in.
        create_subject = CREATE(CreateSubjectRequest);
        /// Replaces a record's content if it still has the expected version.
        update_subject = UPDATE(UpdateSubjectRequest);
        /// Removes a record, or requests its removal if that needs a second person.
        remove_subject = REMOVE(RemoveSubjectRequest);
        /// Reports a discrepancy to a record's owner.
        note_discrepancy = NOTE(NoteDiscrepancyRequest);
        /// Marks a discrepancy note on one of the agency's own records as reviewed.
        settle_discrepancy = SETTLE(SettleDiscrepancyRequest);
    }
}
