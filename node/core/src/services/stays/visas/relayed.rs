//! Moves an encounter's visas from the core node that answered its check to the port that relayed it.

use std::sync::PoisonError;

use model::base::ids::{RequestId, Token, UserId};
use serde::{Deserialize, Serialize};

use super::{SeenVisa, VISAS_MAX};
use crate::services::stays::StayReader;

#[derive(Serialize, Deserialize)]
pub(crate) struct RelayedVisa {
    traveller: Token,
    officer: UserId,
    number: String,
    class: Option<String>,
}

impl StayReader {
    pub(crate) fn take_visas(&self, encounter: RequestId) -> Vec<RelayedVisa> {
        let mut all = self.visas.0.lock().unwrap_or_else(PoisonError::into_inner);
        let of_encounter = all.range((encounter, Token([0; 16]))..=(encounter, Token([u8::MAX; 16])));
        let travellers = Vec::from_iter(of_encounter.map(|((_, traveller), _)| *traveller));
        let take = |traveller: Token| {
            let SeenVisa { officer, number, class } = all.remove(&(encounter, traveller))?;
            Some(RelayedVisa { traveller, officer, number, class })
        };
        travellers.into_iter().filter_map(take).collect()
    }

    pub(crate) fn adopt_visas(&self, encounter: RequestId, visas: Vec<RelayedVisa>) {
        let mut all = self.visas.0.lock().unwrap_or_else(PoisonError::into_inner);
        for RelayedVisa { traveller, officer, number, class } in visas {
            all.insert((encounter, traveller), SeenVisa { officer, number, class });
            if all.len() > VISAS_MAX {
                all.pop_first();
            }
        }
    }
}
