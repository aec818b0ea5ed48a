//! Gives each test cluster its own ports, so that none takes those of another cluster's stopped node.

use std::net::{Ipv4Addr, TcpListener};

const BLOCK: u16 = 100;

/// A block of ports, claimed by listening on the first one. That also works between test processes.
pub(crate) struct PortBlock {
    first: u16,
    _claim: TcpListener,
}

impl PortBlock {
    /// Claims a free block below the ports that other playgrounds and `free_port` use.
    pub(crate) fn claim() -> Self {
        let claim = |first| Some(Self { first, _claim: TcpListener::bind((Ipv4Addr::LOCALHOST, first)).ok()? });
        let free = || (10_000..12_000).step_by(BLOCK.into()).find_map(claim);
        crate::wait_for("a block of ports is free", std::time::Duration::from_secs(600), free)
    }

    /// The value for `PORTCULLIS_PLAYGROUND_PORTS`.
    pub(crate) fn range(&self) -> String {
        format!("{}-{}", self.first + 1, self.first + BLOCK - 1)
    }
}
