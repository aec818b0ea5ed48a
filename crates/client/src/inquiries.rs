//! Subject queries across all kinds of records.

use crate::macros::calls;

calls! { inquiries:
    reads {
        /// One page of the records about a person or thing, ordered by strength of evidence.
        find = FIND(FindRequest) -> FindResponse;
        /// One page of the recent travellers whom a lookout would have matched at a lane.
        look_back = LOOK_BACK(LookBackRequest) -> FindResponse;
    }
}

calls! { narratives:
    reads {
        /// One page of the subject records and cases whose text contains a phrase.
        find_phrase = FIND(FindPhraseRequest) -> FindResponse;
    }
}
