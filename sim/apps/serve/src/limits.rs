//! Connection limits for broker listeners.

use std::net::{IpAddr, Ipv4Addr};

use tokio::sync::watch;
use trial_sorted::SortedMap;

/// The limits of one broker's listener. Lowering one closes no connection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Limits {
    /// `max.connections`: further clients wait to be accepted until a connection closes.
    pub connections: usize,
    /// `max.connections.per.ip`: further connections are accepted and closed immediately.
    pub connections_per_ip: usize,
    /// `max.connections.per.ip.overrides`, such as `127.0.0.1:200,10.0.0.7:5`.
    pub overrides: String,
}

impl Limits {
    /// No limits.
    pub const NONE: Limits =
        Limits { connections: usize::MAX, connections_per_ip: usize::MAX, overrides: String::new() };

    fn of_address(&self, address: IpAddr) -> usize {
        let own = self.overrides.split(',').find_map(|entry| {
            let (host, most) = entry.rsplit_once(':')?;
            let host: IpAddr = match host.trim() {
                "localhost" => Ipv4Addr::LOCALHOST.into(),
                host => host.trim_matches(['[', ']']).parse().ok()?,
            };
            most.trim().parse().ok().filter(|_| host == address)
        });
        own.unwrap_or(self.connections_per_ip)
    }
}

/// Counts the open connections of one listener by address.
#[derive(Debug, Default)]
pub(crate) struct ConnectionLimiter(watch::Sender<SortedMap<IpAddr, usize>>);

/// Counts a connection against its listener's limits until dropped.
#[derive(Debug)]
pub(crate) struct ConnectionPermit {
    counts: watch::Sender<SortedMap<IpAddr, usize>>,
    from: IpAddr,
}

impl ConnectionLimiter {
    /// Waits until the listener is below `max.connections`.
    pub(crate) async fn room(&self, limits: &Limits) {
        let mut counts = self.0.subscribe();
        let below = counts.wait_for(|counts| counts.values().sum::<usize>() < limits.connections).await;
        drop(below.expect("the limiter holds a sender"));
    }

    /// Admits a connection from the given address.
    ///
    /// # Errors
    /// The address has reached `max.connections.per.ip`.
    pub(crate) fn take(&self, limits: &Limits, from: IpAddr) -> Result<ConnectionPermit, String> {
        let most = limits.of_address(from);
        if self.0.borrow().get(&from).copied().unwrap_or(0) >= most {
            return Err(format!("{from} already has {most} connections (max.connections.per.ip)"));
        }
        self.0.send_modify(|counts| *counts.entry(from).or_default() += 1);
        Ok(ConnectionPermit { counts: self.0.clone(), from })
    }
}

impl Drop for ConnectionPermit {
    fn drop(&mut self) {
        self.counts.send_modify(|counts| {
            if let Some(count @ 2..) = counts.remove(&self.from) {
                counts.insert(self.from, count - 1);
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;
    use std::task::{Context, Waker};

    use super::*;

    fn from(last: u8) -> IpAddr {
        IpAddr::from([127, 0, 0, last])
    }

    #[test]
    fn an_address_gets_its_share_and_no_more() {
        let limits = Limits { connections_per_ip: 2, overrides: "127.0.0.3:0".to_owned(), ..Limits::NONE };
        let limiter = ConnectionLimiter::default();
        let [first, second] = [1, 1].map(|last| limiter.take(&limits, from(last)).expect("there is room"));
        let why = limiter.take(&limits, from(1)).expect_err("it is the third");
        assert_eq!(why, "127.0.0.1 already has 2 connections (max.connections.per.ip)");
        assert!(limiter.take(&limits, from(2)).is_ok());
        assert!(limiter.take(&limits, from(3)).is_err());
        drop(first);
        assert!(limiter.take(&limits, from(1)).is_ok());
        drop(second);
        assert!(limiter.0.borrow().is_empty());
    }

    #[test]
    fn full_listener_waits_for_a_disconnect() {
        let limiter = ConnectionLimiter::default();
        let limits = Limits { connections: 1, ..Limits::NONE };
        let only = limiter.take(&limits, from(1)).expect("there is room");
        let mut room = pin!(limiter.room(&limits));
        let mut context = Context::from_waker(Waker::noop());
        assert!(room.as_mut().poll(&mut context).is_pending());
        drop(only);
        assert!(room.poll(&mut context).is_ready());
    }
}
