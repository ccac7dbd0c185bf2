//! Reads the `ports` of services, and tells where a container's port opens on this machine.
//!
//! - A published port opens on 127.0.0.1. `--bind 0.0.0.0` opens it to others, unless the file ties it to a loopback
//!   address. Any other address of `--bind` also needs `--advertise`.
//! - A port that is not published opens too, although Docker would keep this machine's clients out. It moves if its
//!   number is taken. It opens at the address of `--bind` unless it advertises a loopback address.
//! - If the file publishes no listener, the brokers are at 127.0.0.1:9092, 9093 and so on. With `--bind`, the file's
//!   own listeners get their numbers first.
//! - If no listener advertises a working address on `localhost`, Trial adds one named `TRIAL`. `--advertise HOST`
//!   instead makes all listeners advertise that host.
//! - `--listen`, `--tls-cert` and `--advertise HOST:PORT` replace the file's listeners with one that has no
//!   authentication and no ACLs.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::ops::RangeInclusive;

use trial_scenarios::ports::Place;

use super::broker::Container;
use crate::ImportError;

/// A published TCP port.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Mapping {
    ip: Option<IpAddr>,
    /// 0 if Docker would pick it.
    pub published: u16,
    target: u16,
}

/// Lists the ports that a container publishes.
pub(super) fn mappings(container: &Container) -> Result<Vec<Mapping>, ImportError> {
    let mut all = Vec::new();
    for entry in &container.service.ports {
        let what = || format!("ports: cannot read {entry:?}; expected [IP:][HOST_PORT:]PORT");
        all.extend(parse(entry).ok_or_else(|| container.service.error(&what()))?);
    }
    Ok(all)
}

/// Lists the places at which a container's port is published. Only `bind` opens them to other machines.
pub(super) fn published(
    container: &Container,
    port: u16,
    bind: Option<IpAddr>,
) -> Result<Vec<Place>, ImportError> {
    let mappings = match container.service.network_mode.as_str() {
        "host" => vec![Mapping { ip: None, published: port, target: port }],
        _ => mappings(container)?,
    };

    let mut places = Vec::new();
    for mapping in mappings.iter().filter(|mapping| mapping.target == port) {
        let ip = mapping.ip.filter(IpAddr::is_loopback).or(bind).unwrap_or(Ipv4Addr::LOCALHOST.into());
        let place = Place::Published(SocketAddr::new(ip, mapping.published));
        places.extend((!places.contains(&place)).then_some(place));
    }
    Ok(places)
}

fn parse(entry: &str) -> Option<Vec<Mapping>> {
    let (entry, protocol) = entry.split_once('/').unwrap_or((entry, ""));
    if protocol.eq_ignore_ascii_case("udp") {
        return Some(Vec::new());
    }

    let mut parts = entry.rsplitn(3, ':').map(str::trim);
    let targets = range(parts.next()?)?;
    let published = parts.next().filter(|part| !part.is_empty()).map_or(Some(0..=0), range)?;
    let ip = parts.next().filter(|part| !part.is_empty());
    let ip = ip.map(|ip| ip.trim_matches(['[', ']']).parse()).transpose().ok()?;

    // Docker picks any port of a range, so no client can rely on one.
    let published = if published.len() > targets.len() { 0..=0 } else { published };
    let published = published.chain(std::iter::repeat(0));
    Some(targets.zip(published).map(|(target, published)| Mapping { ip, published, target }).collect())
}

fn range(text: &str) -> Option<RangeInclusive<u16>> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    Some(first.parse().ok()?..=last.parse().ok()?).filter(|range| !range.is_empty())
}
