//! Connection and request size limits for broker listeners.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Limits for each broker's listener.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// `max.connections`: further clients wait to be accepted until a connection closes.
    pub connections: usize,
    /// `max.connections.per.ip`: further connections are accepted and closed immediately.
    pub connections_per_ip: usize,
    /// `sasl.server.max.receive.size`: maximum request size in bytes until authentication completes (both
    /// steps, for SCRAM). `None` if authentication is not required.
    pub before_login: Option<usize>,
}

impl Limits {
    /// No limits.
    pub const NONE: Limits =
        Limits { connections: usize::MAX, connections_per_ip: usize::MAX, before_login: None };
}

/// Number of tracked addresses at which those without connections are evicted.
const ADDRESSES: usize = 1000;

/// Counts a connection against its listener's limits until dropped.
#[derive(Debug)]
pub(crate) struct ConnectionPermit {
    _per_broker: OwnedSemaphorePermit,
    _per_ip: OwnedSemaphorePermit,
}

/// Enforces the connection limits of one listener.
#[derive(Debug)]
pub(crate) struct ConnectionLimiter {
    limits: Limits,
    per_broker: Arc<Semaphore>,
    per_ip: BTreeMap<IpAddr, Arc<Semaphore>>,
}

impl ConnectionLimiter {
    pub(crate) fn new(limits: Limits) -> ConnectionLimiter {
        let per_broker = Arc::new(semaphore(limits.connections));
        ConnectionLimiter { limits, per_broker, per_ip: BTreeMap::new() }
    }

    /// Waits until the listener is below `max.connections`.
    pub(crate) async fn one(&self) -> OwnedSemaphorePermit {
        self.per_broker.clone().acquire_owned().await.expect("the semaphore is never closed")
    }

    /// Admits a connection from the given address.
    ///
    /// # Errors
    /// The address has reached `max.connections.per.ip`.
    pub(crate) fn take(
        &mut self,
        per_broker: OwnedSemaphorePermit,
        from: IpAddr,
    ) -> Result<ConnectionPermit, String> {
        let most = self.limits.connections_per_ip;
        if self.per_ip.len() >= ADDRESSES {
            // Each live permit holds a reference to its address's semaphore.
            self.per_ip.retain(|_, places| Arc::strong_count(places) > 1);
        }
        let places = self.per_ip.entry(from).or_insert_with(|| Arc::new(semaphore(most)));
        match places.clone().try_acquire_owned() {
            Ok(ip_permit) => Ok(ConnectionPermit { _per_broker: per_broker, _per_ip: ip_permit }),
            Err(_) => Err(format!("{from} already has {most} connections (max.connections.per.ip)")),
        }
    }
}

fn semaphore(places: usize) -> Semaphore {
    Semaphore::new(places.min(Semaphore::MAX_PERMITS))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limiter(connections: usize, connections_per_ip: usize) -> ConnectionLimiter {
        ConnectionLimiter::new(Limits { connections, connections_per_ip, ..Limits::NONE })
    }

    fn from(last: u16) -> IpAddr {
        let [high, low] = last.to_be_bytes();
        IpAddr::from([127, 0, high, low])
    }

    #[tokio::test]
    async fn an_address_gets_its_share_and_no_more() {
        let mut limiter = limiter(10, 2);
        let first = limiter.take(limiter.one().await, from(1)).expect("it is the first");
        let second = limiter.take(limiter.one().await, from(1));
        let why = limiter.take(limiter.one().await, from(1)).expect_err("it is the third");
        assert_eq!(why, "127.0.0.1 already has 2 connections (max.connections.per.ip)");
        assert!(limiter.take(limiter.one().await, from(2)).is_ok());
        drop(first);
        assert!(limiter.take(limiter.one().await, from(1)).is_ok());
        drop(second);
        assert_eq!(limiter.per_broker.available_permits(), 10);
    }

    #[tokio::test]
    async fn full_listener_waits_for_a_disconnect() {
        let mut limiter = limiter(1, 5);
        let only = limiter.take(limiter.one().await, from(1)).expect("there is room");
        assert!(limiter.per_broker.clone().try_acquire_owned().is_err());
        drop(only);
        assert!(limiter.take(limiter.one().await, from(1)).is_ok());
    }

    #[tokio::test]
    async fn addresses_without_connections_are_forgotten() {
        let mut limiter = limiter(usize::MAX, usize::MAX);
        let stays = limiter.take(limiter.one().await, from(0)).expect("there is room");
        for last in 1..=2000 {
            assert!(limiter.take(limiter.one().await, from(last)).is_ok());
        }
        assert!(limiter.per_ip.len() <= ADDRESSES);
        assert!(limiter.per_ip.contains_key(&from(0)), "it has {stays:?}");
    }
}
