//! Repeats the check of a party's crossings, visas and stays that a lane could not complete (decision 140).

use std::collections::BTreeSet;
use std::time::Duration;

use model::audit::event::EventKind;
use model::records::crossing::Direction;
use model::screening::verdict::{Flag, history_flags};

use crate::gate::Recheck;
use crate::runtime::error::ApiError;
use crate::services::audit_events::answer::AuditedAnswer;
use crate::services::primary::answer::{HISTORY_CHECK, LookedUp, WITH_ENHANCED};
use crate::services::primary::inspect::Inspector;
use crate::services::stays::Occasion;
use crate::services::verdict::Flags;

/// The time limit for one party. A third of it may be spent waiting for other nodes.
const DEADLINE: Duration = Duration::from_secs(30);

/// What a lane was not told about a party.
#[derive(Default)]
pub struct MissedHistory {
    /// Each with its traveller's position, from 0.
    pub flags: Vec<(u16, Flag)>,
    /// Whether a read failed again.
    pub has_gap: bool,
}

impl AuditedAnswer<'_> {
    fn term(&self, field: &str) -> Option<&str> {
        self.payload.terms.iter().find(|term| term.field == field).map(|term| term.value.as_str())
    }

    /// Whether it is an inspection whose crossings and stays must be read again. A port of an earlier release does not
    /// say so in its events.
    pub fn lacked_history(&self, was_offline: bool) -> bool {
        self.header.kind() == Some(EventKind::Inspect) && (was_offline || self.term(HISTORY_CHECK).is_some())
    }
}

impl Inspector {
    /// The flags that an inspection would have had at its time, with all records of level 1, and did not have.
    pub async fn missed_history(&self, given: &AuditedAnswer<'_>) -> Result<MissedHistory, ApiError> {
        let Some(party) = self.party_of_event(given) else { return Ok(MissedHistory::default()) };
        let recheck = Recheck { sees_enhanced_documents: given.term(HISTORY_CHECK) == Some(WITH_ENHANCED) };
        let lane = &self.gate.admit_recheck(given.header, recheck, DEADLINE)?;
        let reach = self.shards.reach(lane, DEADLINE)?;
        let (round, histories) = Box::pin(self.party_history_with(lane, reach, (&party, false), &party.visas)).await;
        let (mut missed, mut members) = (MissedHistory { flags: Vec::new(), has_gap: histories.has_gap() }, Vec::new());
        for (traveller, mut crossings) in party.travellers.iter().zip(histories.crossings) {
            // By another node's clock, the decision on this encounter can be older than its inspection.
            crossings.iter_mut().for_each(|all| all.retain(|seen| seen.crossing.encounter != lane.request));
            let standing = self.document_status(lane, &round, &traveller.presented, &[]);
            missed.has_gap |= standing.is_err();
            members.push(LookedUp { standing: standing.ok().flatten(), crossings, ..LookedUp::default() });
        }
        let direction = given.term("direction").and_then(Direction::from_code).unwrap_or(Direction::Inbound);
        let occasion = Occasion { encounter: lane.request, direction };
        let stays = Box::pin(self.party_stays(lane, &round, (&party, &members), occasion)).await;
        let told = Flags::from_terms(&given.payload.terms).raised;
        for ((place, member), stay) in (0_u16..).zip(&members).zip(stays) {
            let crossings = member.crossings.iter().flatten().map(|seen| (seen.header.created.at, &seen.crossing));
            let crossings = Vec::from_iter(crossings);
            let mut flags = history_flags(&crossings, self.history_time(lane.at, &crossings));
            flags.extend(stay.flags.into_iter().filter(|flag| !(stay.is_visa_hidden && is_about_visa(*flag))));
            missed.has_gap |= stay.has_failed;
            let told = BTreeSet::from_iter(told.iter().filter(|(whom, _)| *whom == place + 1).map(|(_, flag)| *flag));
            missed.flags.extend(flags.into_iter().filter(|flag| is_news(*flag, &told)).map(|flag| (place, flag)));
        }
        Ok(missed)
    }
}

fn is_about_visa(flag: Flag) -> bool {
    flag.code().starts_with("visa-")
}

fn is_news(flag: Flag, told: &BTreeSet<Flag>) -> bool {
    match flag {
        Flag::StayUnchecked => false,
        // A departure since has ended the overstay that the lane showed.
        Flag::EarlierOverstay if told.contains(&Flag::OpenOverstay) => false,
        _ => !told.contains(&flag),
    }
}
