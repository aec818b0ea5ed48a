//! Calls about case records, secondary inspection and redress.

use proto::v1;

use crate::lookouts::settle;
use crate::people::calls;
use crate::{Client, ClientError};

calls! { cases:
    reads {
        /// A case of any kind.
        get_case = GET(GetCaseRequest) -> CaseRecord;
        /// A page of cases, newest first.
        list_cases = LIST(ListCasesRequest) -> ListCasesResponse;
        /// A page of a traveller's crossings and cases.
        timeline = TIMELINE(TimelineRequest) -> TimelineResponse;
    }
    writes {
        /// Creates a case other than a secondary inspection or redress.
        create_case = CREATE(CreateCaseRequest);
        /// Applies steps to such a case.
        change_case = CHANGE(ChangeCaseRequest);
        /// Applies a supervisor's steps.
        review_case = REVIEW(ChangeCaseRequest);
        /// Rejects a match and records an override.
        override_match = OVERRIDE_MATCH(OverrideMatchRequest);
    }
}

calls! { secondary:
    reads {
        /// A page of the open inspections at the caller's port.
        secondary_queue = QUEUE(QueueRequest) -> ListCasesResponse;
        /// A current inspection at the caller's port.
        get_secondary = GET(GetCaseRequest) -> CaseRecord;
    }
    writes {
        /// Applies an officer's steps to an inspection.
        change_secondary = CHANGE(ChangeCaseRequest);
    }
}

calls! { redress:
    reads {
        /// The requester's stops before and after redress.
        redress_stops = STOPS(GetCaseRequest) -> StopsResponse;
        /// The letter to the requester.
        redress_letter = LETTER(GetCaseRequest) -> RedressLetter;
    }
    writes {
        /// Opens a redress case.
        open_redress = OPEN(CreateCaseRequest);
        /// Applies steps to a redress case.
        change_redress = CHANGE(ChangeCaseRequest);
    }
}
