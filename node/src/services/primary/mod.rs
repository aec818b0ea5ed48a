//! Primary inspection: one answer for a whole party, the officer's decision, and the history of both.

mod advice;
mod again;
mod against;
mod answer;
mod attachments;
mod correct;
mod correct_fields;
mod crossing_versions;
mod crossings;
mod dispose;
mod flagged;
mod flags;
mod history;
mod inspect;
mod lane;
mod open_referrals;
mod party_screening;
mod passages;
mod queries;
mod referral;

use access::Object;
use model::access::labels::Labels;
use model::records::record::AccessLevel;

use super::Api;
use crate::gate::Admitted;
use crate::records::CROSSINGS;
pub(super) use advice::RecentAdvice;
pub(super) use against::RecentParties;
pub(super) use answer::{PARTIAL, UNKNOWN_STANDING};
use attachments::{BIOMETRIC_ADD, BIOMETRIC_REMOVE, CROSSING_GET};
use correct::CORRECT;
pub(super) use correct_fields::corrected_fields;
use crossing_versions::VERSIONS;
use crossings::CROSSING_LIST;
pub(super) use crossings::{crossing_message, crossing_record, given, time};
use dispose::{DECIDE, DISPOSE};
use flagged::FLAGGED;
use inspect::INSPECT;
pub(super) use lane::within;
use open_referrals::REFERRALS;
pub(super) use passages::{Passage, Period};
use queries::QUERY_HISTORY;
pub(super) use referral::{PartyFindings, Referred};

impl Api {
    /// Whether the caller may see tribal cards and enhanced licences, which the policies restrict to one agency at
    /// primary (R19).
    pub(super) fn sees_enhanced_documents(&self, admitted: &Admitted) -> bool {
        let (user, agency) = (&admitted.caller.user, &admitted.caller.agency);
        let level = AccessLevel::One;
        let labels = Labels::new(CROSSINGS, agency, level, &[], user);
        let object = Object { labels, level, creator: user.clone(), enhanced_document: true, owner_approves: false };
        self.0.gate.would_open(admitted, object)
    }
}

serve! {
    primary_server::Primary {
        inspect: INSPECT => inspect,
        decide: DECIDE => decide_at_the_lane,
        dispose: DISPOSE => dispose,
        correct_crossing: CORRECT => store_correction,
        crossing_versions: VERSIONS => list_crossing_versions,
        flagged_crossings: FLAGGED => list_flagged,
        crossings: CROSSING_LIST => list_crossings,
        queries: QUERY_HISTORY => list_queries,
        get_crossing: CROSSING_GET => read_crossing,
        add_biometric: BIOMETRIC_ADD => record_biometric,
        remove_biometric: BIOMETRIC_REMOVE => withdraw_biometric,
        referrals: REFERRALS => list_referrals,
    }
}
