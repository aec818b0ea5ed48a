//! Questions at the desk that reach across all kinds of records.

use proto::v1;

use crate::people::calls;
use crate::{Client, ClientError};

calls! { inquiries:
    reads {
        /// One page of what is known of somebody or something, in the order of evidence.
        find = FIND(FindRequest) -> FindResponse;
        /// One page of those whom a lookout would have hit at a lane in the last days.
        look_back = LOOK_BACK(LookBackRequest) -> FindResponse;
    }
    writes {}
}

calls! { narratives:
    reads {
        /// One page of the subject records and cases whose text contains a phrase.
        find_phrase = FIND(FindPhraseRequest) -> FindResponse;
    }
    writes {}
}
