//! Join tokens, the authority that redeems them, and the renewal of certificates (decision 111).

pub(crate) mod grant;
pub(crate) mod join;
pub(crate) mod peers;
pub(crate) mod renew;
pub(crate) mod server;
mod services;
pub(crate) mod settings;
pub(crate) mod token;
mod wire;

/// The host of `HOST:PORT`, without brackets, and the port.
pub(crate) fn split_address(address: &str) -> Option<(&str, u16)> {
    let (host, port) = address.rsplit_once(':')?;
    Some((host.trim_matches(['[', ']']), port.parse().ok()?)).filter(|(host, _)| !host.is_empty())
}

/// Whether an authority listens at its announced address. The Kubernetes controller announces the TCP port 0.
pub(crate) fn accepts_connections(address: &str) -> bool {
    split_address(address).is_some_and(|(_, port)| port != 0)
}
