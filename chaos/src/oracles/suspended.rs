//! Suspended: a user who is denied too often is soon suspended, whichever nodes they used (R23). This is checked only
//! while the cluster is healthy: denials reach the directory in batches, and late if it has no quorum.

use std::collections::BTreeMap;

use model::access::denial::Denial;
use model::access::people::scores::SHORT_SCORE;
use model::audit::event::Verdict;

use super::{Case, Findings};

/// A denial reaches the directory within this time.
const NOTIFIED_WITHIN_MS: u64 = 3_000;
/// In a healthy cluster, a denial's event is logged within this time of the response.
const RECORDED_WITHIN_MS: u64 = 1_000;

pub(super) fn judge(case: &Case<'_>) -> Findings {
    let mut found = Vec::new();
    if !case.run.world.gated {
        return found;
    }
    // By user, the times at which the most serious denials were logged: those for a function that the user lacks. The
    // events' own times come from clocks that may be wrong.
    let mut refused: BTreeMap<&str, BTreeMap<_, u64>> = BTreeMap::new();
    for event in case.evidence.events() {
        let header = &event.leaf.header;
        // Skip denials at an offline port (an island): they may never reach the directory.
        if event.leaf.spooled.is_none()
            && header.verdict == Verdict::Refused.number()
            && header.code.as_deref() == Some(Denial::Function.code())
        {
            // After an outage, an audit group may commit an event that another group has logged meanwhile. Count both
            // copies as one denial.
            let first = refused.entry(header.user.as_str()).or_default().entry(header.id).or_insert(u64::MAX);
            *first = event.applied_ms.min(*first);
        }
    }
    let needed = SHORT_SCORE.div_ceil(u32::from(model::access::people::scores::DenialKind::Function.weight())) as usize;
    for (user, events) in refused {
        let mut times: Vec<u64> = events.into_values().collect();
        times.sort_unstable();
        for together in times.windows(needed) {
            let (Some(first), Some(last)) = (together.first(), together.last()) else { continue };
            let (from, to) = (first.saturating_sub(RECORDED_WITHIN_MS), last + NOTIFIED_WITHIN_MS);
            if !case.run.steady.iter().any(|span| span.from_ms <= from && to <= span.to_ms) {
                continue;
            }
            let active = |moment: &super::privileges::Moment| {
                moment.account(user).is_none_or(|account| account.profile.is_active())
            };
            if case.privileges.between(from, to).iter().all(active) {
                let what =
                    format!("{user} was refused {needed} times between {first} and {last} ms, but is not suspended");
                found.push((*last, what));
            }
        }
    }
    found
}
