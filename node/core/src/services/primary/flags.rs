//! The flags and instructions that a traveller's manifest entry and earlier crossings add to a verdict.

use futures_util::future::join;
use model::access::function::Function;
use model::screening::manifest::Boarding;
use model::screening::verdict::{Flag, history_flags};
use proto::v1 as message;

use crate::gate::Admitted;
use crate::services::offline::PendingKey;
use crate::services::primary::answer::LookedUp;
use crate::services::primary::history::{wanted, wanted_as_person};
use crate::services::primary::inspect::Inspector;
use crate::services::primary::lane::Party;
use crate::services::shards::reach::Reach;
use crate::services::verdict::Flags;

/// The port's newest undelivered referrals that an inspection looks at, and as many other decisions.
const PENDING_MAX: usize = 256;

/// An entry that was not cleared may rest on a lookout that has since been removed, so only an officer's denial refers.
pub(super) fn manifest_flags(entry: &message::ManifestMatch) -> Vec<Flag> {
    let is_denied = entry.state == "listed" && entry.decision == entry.result;
    let flag = match Boarding::from_code(&entry.result) {
        Some(Boarding::DoNotBoard) if is_denied => Flag::BoardingDenied,
        Some(Boarding::DoNotBoard | Boarding::Review) => Flag::ManifestAlert,
        Some(Boarding::Unchecked | Boarding::Board) | None => return Vec::new(),
    };
    [flag].into_iter().chain((!entry.safety.is_empty()).then_some(Flag::ManifestWarning)).collect()
}

/// The reason of a boarding decision, for the officer who meets the traveller.
pub(super) fn manifest_instruction(entry: &message::ManifestMatch) -> Option<String> {
    let message::ManifestMatch { number, decision, decision_reason, .. } = entry;
    (!decision_reason.is_empty()).then(|| format!("Boarding decision on {number} ({decision}): {decision_reason}"))
}

impl Inspector {
    /// The flags of each traveller. While the port is offline or a group is down, its undelivered decisions count as
    /// history.
    pub(super) async fn party_flags(
        &self,
        admitted: &Admitted,
        reach: &Reach,
        (party, looked_up): (&Party, &[LookedUp]),
    ) -> Flags {
        let mut pending = Vec::new();
        if (admitted.on_island || !reach.missing.is_empty())
            && self.gate.also_as(admitted, Function::CrossingRecord).is_some()
        {
            let newest = |refers| {
                let key = PendingKey::Port { port: &admitted.caller.port, refers };
                self.pending.pending_decisions((admitted, reach), key, PENDING_MAX)
            };
            let (referrals, others) = Box::pin(join(newest(true), newest(false))).await;
            pending.extend([referrals, others].into_iter().flatten().flat_map(|(decisions, _)| decisions));
            pending.retain(|it| it.header.agency == admitted.caller.agency.as_str());
        }
        let mut flags = Flags::default();
        for ((place, input), found) in (1..).zip(&party.travellers).zip(looked_up) {
            let stored = found.crossings.iter().flatten().map(|seen| (seen.header.created.at, &seen.crossing));
            let mut crossings = Vec::from_iter(stored);
            let wanted = match pending.is_empty() {
                true => Vec::new(),
                false => {
                    let both = [wanted(&input.presented)].into_iter().chain(wanted_as_person(&input.presented));
                    Vec::from_iter(both.filter(|it| !it.ways().is_empty()))
                }
            };
            for it in &pending {
                let own = it.decision.crossings.iter().filter(|(_, crossing)| wanted.iter().any(|it| it.is(crossing)));
                crossings.extend(own.map(|(_, crossing)| (it.decided.at, crossing)));
            }
            let of_manifest = found.manifest.iter().flat_map(manifest_flags);
            let raised =
                history_flags(&crossings, self.history_time(admitted.at, &crossings)).into_iter().chain(of_manifest);
            flags.raised.extend(raised.map(|flag| (place, flag)));
        }
        flags
    }
}
