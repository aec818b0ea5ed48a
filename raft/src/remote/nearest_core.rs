//! How far a port is from the core nodes.

use std::time::Duration;

use model::base::ids::GroupId;

use crate::group::Group;
use crate::groups::Groups;

impl Groups {
    /// The directory, if this node is a port and so has only a mirror of it.
    fn mirrored_directory(&self) -> Option<&Group> {
        self.get(GroupId::Directory).ok().filter(|directory| directory.is_mirror())
    }

    /// The round trip to the core node that feeds this port's mirrors. Zero on a core node, and before the first
    /// contact.
    #[doc(hidden)]
    pub fn round_trip_to_core(&self) -> Duration {
        let heard = self.mirrored_directory().and_then(Group::staleness_and_round_trip);
        heard.map_or(Duration::ZERO, |(_, round_trip)| round_trip)
    }
}
