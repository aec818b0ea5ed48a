//! Commands that change the matching policies.

use crate::base::error::RefusalCode;
use crate::command::Outcome;
use crate::command::decide::Context;
use crate::command::envelope::Envelope;
use crate::command::people::common::Stop;
use crate::command::proposal::{self, Gated};
use crate::screening::calibration::ListSize;
use crate::screening::policy::Policies;
use crate::storage::handles::{LIST_SIZE, POLICIES};
use crate::storage::view::{Effects, Read, View};
use serde::{Deserialize, Serialize};

/// Puts the next version in force. Repeating it changes nothing.
pub fn put(view: &dyn View, policies: &Policies) -> Read<Effects> {
    let current = POLICIES.read(view, &())?;
    if current.as_ref() == Some(policies) {
        return Ok(Effects { writes: Vec::new(), outcome: Outcome::Done(()) });
    }
    let current = current.map_or(0, |current| current.version);
    if policies.version != current + 1 {
        let text = format!("the policies in force are version {current}; look at them and change those");
        return Ok(Effects::refused(RefusalCode::StaleVersion, text));
    }
    if let Err(invalid) = policies.validate() {
        return Ok(Effects::refused(RefusalCode::Invalid, invalid.to_string()));
    }
    Ok(Effects { writes: vec![POLICIES.put_version(policies.clone())], outcome: Outcome::Done(()) })
}

/// As [`put`], unless the change must wait for a second person.
pub(super) fn set(view: &dyn View, context: Context, envelope: &Envelope, policies: &Policies) -> Read<Effects> {
    let mut effects = put(view, policies)?;
    if effects.writes.is_empty() {
        return Ok(effects);
    }
    match proposal::gate(view, context.time, envelope) {
        Ok(None) => {}
        Ok(Some(Gated { refusal: None, writes })) => effects.writes.extend(writes),
        Ok(Some(Gated { refusal: Some(refusal), writes })) => {
            effects = Effects { writes, outcome: Outcome::Refused(refusal) };
        }
        Err(Stop::Refused(refusal, _)) => effects = Effects { writes: Vec::new(), outcome: Outcome::Refused(refusal) },
        Err(Stop::View(error)) => return Err(error),
    }
    Ok(effects)
}

/// Makes the next policy version: the same policies, calibrated for another list size.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Calibrate {
    pub version: u64,
    pub list_size: ListSize,
}

/// Applies the command, unless its version already exists.
pub fn calibrate(view: &dyn View, command: &Calibrate) -> Read<Effects> {
    let next = Policies { version: command.version, ..POLICIES.read(view, &())?.unwrap_or_default() };
    let mut effects = put(view, &next)?;
    if !effects.writes.is_empty() {
        effects.writes.push(LIST_SIZE.put(&(), &command.list_size)?);
    }
    Ok(effects)
}
