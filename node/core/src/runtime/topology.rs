//! A node's site, members and groups.

use std::collections::BTreeMap;

use model::base::error::Invalid;
use model::base::ids::{AgencyId, GroupId, NodeId, PortId, Purpose, UserId};
use model::cluster::placement::Site;
use model::command::envelope::Caller;

/// The port code of a node that is not at a port.
pub const NO_PORT: &str = "none";

/// The site of a node with these labels.
pub fn site(region: &str, zone: &str, port: &str) -> Site {
    Site { region: region.to_string(), zone: zone.to_string(), port: (port != NO_PORT).then(|| port.to_string()) }
}

pub fn is_loopback(address: &str) -> bool {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']']);
    host == "localhost" || host.parse::<std::net::IpAddr>().is_ok_and(|ip| ip.is_loopback())
}

pub fn members_of(text: &str) -> Result<BTreeMap<NodeId, String>, String> {
    let mut members = BTreeMap::new();
    for member in text.split(',') {
        let (id, address) = member.split_once('=').ok_or_else(|| format!("`{member}` is not ID=HOST:PORT"))?;
        let id: u64 = id.parse().ok().filter(|id| *id > 0).ok_or_else(|| format!("`{id}` is not a node ID"))?;
        if address.rsplit_once(':').is_none_or(|(host, port)| host.is_empty() || port.parse::<u16>().is_err()) {
            return Err(format!("`{address}` is not HOST:PORT"));
        }
        if members.insert(NodeId(id), address.to_string()).is_some() {
            return Err(format!("node {id} is listed twice"));
        }
    }
    Ok(members)
}

/// The groups of a cluster: one directory, the records groups, one audit group.
pub fn groups_of(records_groups: u16) -> Vec<GroupId> {
    let records = (0..records_groups).map(GroupId::Records);
    std::iter::once(GroupId::Directory).chain(records).chain([GroupId::Audit(0)]).collect()
}

/// The caller in the events that a node records for itself.
pub fn of_the_node(node: NodeId, port: &str) -> Result<Caller, Invalid> {
    Ok(Caller {
        user: UserId::new("cluster")?,
        agency: AgencyId::new("cluster")?,
        port: PortId::new(port)?,
        purpose: Purpose::new("access")?,
        node,
    })
}
