//! The partners' panel at a lane, and the verdict that the node gives as their answers arrive.

use client::v1;
use serde::Serialize;

use super::check::is_go;
use super::decide::{Encounter, SEALED_AS};
use crate::screens::partners::{Panel, lane_panel};
use crate::web::{Cx, Error};

/// The partners that the node names in an answer, if there are any.
pub(super) fn coverage(answer: &v1::InspectResponse) -> Option<&v1::PartnerCoverage> {
    answer.as_of.as_ref()?.partners.as_ref().filter(|it| !it.names.is_empty())
}

/// The partners' panel, if the answer names any partners and there is a traveller or plate to ask them about.
pub fn panel(cx: &Cx, answer: &v1::InspectResponse, encounter: &Encounter) -> Result<Option<Panel>, Error> {
    // Partners are not asked about flights and vessels.
    let has_query = !encounter.party.travellers.is_empty() || !encounter.party.plate.is_empty();
    coverage(answer).filter(|_| has_query).map(|coverage| lane_panel(cx, coverage, encounter)).transpose()
}

/// What changes on the lane's page with a response of `Federation.Follow`.
#[derive(Serialize)]
pub struct Followed {
    verdict: Option<v1::Verdict>,
    encounter: Encounter,
    sealed: String,
}

pub fn followed(cx: &Cx, mut encounter: Encounter, response: &v1::FollowPartnersResponse) -> Result<Followed, Error> {
    for (index, advised) in encounter.advised.iter_mut().enumerate() {
        advised.clear = is_go(response.travellers.get(index));
    }
    let sealed = cx.seal(SEALED_AS, &encounter)?;
    Ok(Followed { verdict: response.verdict.clone(), encounter, sealed })
}
