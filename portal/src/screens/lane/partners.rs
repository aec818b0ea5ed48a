//! Holds back a lane's GO until the partners are clear.

use serde_json::{Value, json};

use super::decide::{Encounter, SEALED_AS};
use crate::screens::partners::panel;
use crate::web::{Cx, Error};

/// The partners' panel, or null if there are none. With partners, nobody in `encounter` is clear any more; the panel hands
/// out the original once they all are.
pub fn hold(cx: &Cx, answer: &Value, encounter: &mut Encounter) -> Result<Value, Error> {
    let (coverage, party) = (&answer["as_of"]["partners"], &encounter.party);
    // Partners are not asked about flights and vessels.
    if coverage["names"][0].is_null() || (party.travellers.is_empty() && party.plate.is_empty()) {
        return Ok(Value::Null);
    }
    let clear: Vec<bool> = encounter.advised.iter().map(|it| it.clear).collect();
    let if_clear = json!({ "encounter": cx.seal(SEALED_AS, &*encounter)?, "travellers": clear });
    let mut panel = panel(cx, coverage, json!({ "travellers": party.travellers, "plate": party.plate }), if_clear)?;
    if encounter.offline {
        panel["obstacle"] = json!("offline");
    }
    encounter.advised.iter_mut().for_each(|it| it.clear = false);
    Ok(panel)
}
