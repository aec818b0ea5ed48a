//! Finds free ports below the ephemeral range. An ephemeral port could be taken while a node is down, and the node's
//! address is part of the cluster's membership.

use std::io;
use std::net::{Ipv4Addr, TcpListener};

use model::base::time::Entropy;

const RANGE: std::ops::Range<u16> = 15_000..32_000;

/// Overrides the range, as FIRST-LAST.
const VARIABLE: &str = "PORTCULLIS_PLAYGROUND_PORTS";

fn parse_range(text: &str) -> io::Result<std::ops::Range<u16>> {
    let range = text
        .split_once('-')
        .and_then(|(first, last)| Some(first.parse().ok()?..last.parse::<u16>().ok()?.checked_add(1)?));
    let invalid = || io::Error::other(format!("{VARIABLE} is {text:?}; expected FIRST-LAST, such as 20000-20099"));
    range.filter(|range| range.start > 0 && !range.is_empty()).ok_or_else(invalid)
}

fn range() -> std::ops::Range<u16> {
    let text = std::fs::read_to_string("/proc/sys/net/ipv4/ip_local_port_range").unwrap_or_default();
    let first = text.split_whitespace().next().and_then(|first| first.parse::<u16>().ok());
    match first {
        Some(first) if first > RANGE.start + 1_000 => RANGE.start..RANGE.end.min(first),
        _ => RANGE,
    }
}

/// Finds unused ports. The search starts at a random port, so that clusters started together do not collide.
pub fn choose(count: usize, entropy: &dyn Entropy) -> io::Result<Vec<u16>> {
    choose_except(count, &|_| false, entropy)
}

/// As [`choose`], but skips reserved ports, such as those of a stopped node.
pub fn choose_except(count: usize, reserved: &dyn Fn(u16) -> bool, entropy: &dyn Entropy) -> io::Result<Vec<u16>> {
    let range = std::env::var(VARIABLE).map_or_else(|_| Ok(range()), |text| parse_range(&text))?;
    let drawn = entropy.sixteen();
    let start = u16::from_le_bytes([drawn[0], drawn[1]]) % (range.end - range.start);
    // Held until all are found, so that none is found twice.
    let mut held = Vec::with_capacity(count);
    for port in range.clone().cycle().skip(start.into()).take(range.len()).filter(|port| !reserved(*port)) {
        if held.len() == count {
            break;
        }
        if let Ok(listener) = TcpListener::bind((Ipv4Addr::LOCALHOST, port)) {
            held.push((port, listener));
        }
    }
    if held.len() < count {
        return Err(io::Error::new(io::ErrorKind::AddrInUse, format!("no {count} free ports in {range:?}")));
    }
    Ok(held.into_iter().map(|(port, _)| port).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use cli_base::system::SystemEntropy;

    #[test]
    fn a_range_includes_both_ends_and_a_bad_one_names_its_variable() {
        assert_eq!(parse_range("20000-20099").expect("a range"), 20_000..20_100);
        for bad in ["", "20000", "9-8", "0-10", "1-70000", "a-b"] {
            assert!(parse_range(bad).expect_err(bad).to_string().contains(VARIABLE));
        }
    }

    #[test]
    fn ports_are_free_different_and_below_the_range_of_outgoing_connections() {
        let entropy = SystemEntropy::open().expect("entropy");
        let mut ports = choose(20, &entropy).expect("ports");
        assert!(ports.iter().all(|port| RANGE.contains(port)));
        ports.sort_unstable();
        ports.dedup();
        assert_eq!(ports.len(), 20);
    }
}
