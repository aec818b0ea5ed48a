//! Put the placement that the cluster is to come to, and note that it has.

use serde::{Deserialize, Serialize};

use crate::base::error::RefusalCode;
use crate::base::ids::RequestId;
use crate::cluster::placement::{Applied, Placement};
use crate::command::Outcome;
use crate::storage::view::{Effects, Read, View, Write};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PutPlacement {
    pub id: RequestId,
    /// The one that stood there when this was chosen; it need not have been reached.
    pub follows: Option<RequestId>,
    pub placement: Placement,
}

pub fn put(view: &dyn View, command: &PutPlacement) -> Read<Effects> {
    let PutPlacement { id, follows, placement } = command.clone();
    let writes = match view.placement()?.map(|applied| applied.id) {
        there if there == Some(id) => Vec::new(),
        there if there == follows => vec![Write::PutPlacement(Applied { id, placement, reached: false })],
        _ => return Ok(Effects::refused(RefusalCode::StaleVersion, "another placement was applied meanwhile")),
    };
    Ok(Effects { writes, outcome: Outcome::Done(()) })
}

/// The placement of this id was reached; of another one it says nothing.
pub fn reached(view: &dyn View, id: RequestId) -> Read<Effects> {
    let applied = view.placement()?.filter(|applied| applied.id == id);
    let writes = applied.map(|applied| Write::PutPlacement(Applied { reached: true, ..applied }));
    Ok(Effects { writes: writes.into_iter().collect(), outcome: Outcome::Done(()) })
}
