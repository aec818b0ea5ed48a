//! The partners' panel at a lane, and the verdict that the node gives as their answers arrive.

use serde_json::{Value, json};

use super::decide::{Encounter, SEALED_AS};
use crate::screens::partners::lane_panel;
use crate::web::{Cx, Error};

/// The panel, or null if partners have no part in the answer.
pub fn panel(cx: &Cx, answer: &Value, encounter: &Encounter) -> Result<Value, Error> {
    let (coverage, party) = (&answer["as_of"]["partners"], &encounter.party);
    // Partners are not asked about flights and vessels.
    if coverage["names"][0].is_null() || (party.travellers.is_empty() && party.plate.is_empty()) {
        return Ok(Value::Null);
    }
    let mut panel = lane_panel(cx, coverage, json!(encounter))?;
    if encounter.offline {
        panel["obstacle"] = json!("offline");
    }
    Ok(panel)
}

/// What changes on the lane's page with a response of `Federation.Follow`.
pub fn followed(cx: &Cx, encounter: &Value, response: &Value) -> Result<Value, Error> {
    let mut encounter: Encounter = serde_json::from_value(encounter.clone()).map_err(Error::internal)?;
    for (place, advised) in encounter.advised.iter_mut().enumerate() {
        advised.clear = response["travellers"][place]["advice"] == "go";
    }
    let sealed = cx.seal(SEALED_AS, &encounter)?;
    Ok(
        json!({ "verdict": response["verdict"], "covered": encounter.covered(), "encounter": encounter, "sealed": sealed }),
    )
}

impl Encounter {
    /// Whom a verdict is about.
    pub fn covered(&self) -> String {
        let vehicle = if self.party.plate.is_empty() && self.party.conveyance.is_empty() { "" } else { " and vehicle" };
        match self.advised.len() {
            0 => "Vehicle only: no traveller was checked".into(),
            1 => format!("1 traveller{vehicle}"),
            count => format!("{count} travellers{vehicle}"),
        }
    }
}
