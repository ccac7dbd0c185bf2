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
pub(crate) struct Seat {
    _of_broker: OwnedSemaphorePermit,
    _of_address: OwnedSemaphorePermit,
}

/// Enforces the connection limits of one listener.
#[derive(Debug)]
pub(crate) struct Seats {
    limits: Limits,
    of_broker: Arc<Semaphore>,
    of_addresses: BTreeMap<IpAddr, Arc<Semaphore>>,
}

impl Seats {
    pub(crate) fn new(limits: Limits) -> Seats {
        let of_broker = Arc::new(semaphore(limits.connections));
        Seats { limits, of_broker, of_addresses: BTreeMap::new() }
    }

    /// Waits until the listener is below `max.connections`.
    pub(crate) async fn one(&self) -> OwnedSemaphorePermit {
        self.of_broker.clone().acquire_owned().await.expect("the semaphore is never closed")
    }

    /// Admits a connection from the given address.
    ///
    /// # Errors
    /// The address has reached `max.connections.per.ip`.
    pub(crate) fn take(&mut self, of_broker: OwnedSemaphorePermit, from: IpAddr) -> Result<Seat, String> {
        let most = self.limits.connections_per_ip;
        if self.of_addresses.len() >= ADDRESSES {
            // Each live permit holds a reference to its address's semaphore.
            self.of_addresses.retain(|_, places| Arc::strong_count(places) > 1);
        }
        let places = self.of_addresses.entry(from).or_insert_with(|| Arc::new(semaphore(most)));
        match places.clone().try_acquire_owned() {
            Ok(of_address) => Ok(Seat { _of_broker: of_broker, _of_address: of_address }),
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

    fn seats(connections: usize, connections_per_ip: usize) -> Seats {
        Seats::new(Limits { connections, connections_per_ip, ..Limits::NONE })
    }

    fn from(last: u16) -> IpAddr {
        let [high, low] = last.to_be_bytes();
        IpAddr::from([127, 0, high, low])
    }

    #[tokio::test]
    async fn an_address_gets_its_share_and_no_more() {
        let mut seats = seats(10, 2);
        let first = seats.take(seats.one().await, from(1)).expect("it is the first");
        let second = seats.take(seats.one().await, from(1));
        let why = seats.take(seats.one().await, from(1)).expect_err("it is the third");
        assert_eq!(why, "127.0.0.1 already has 2 connections (max.connections.per.ip)");
        assert!(seats.take(seats.one().await, from(2)).is_ok());
        drop(first);
        assert!(seats.take(seats.one().await, from(1)).is_ok());
        drop(second);
        assert_eq!(seats.of_broker.available_permits(), 10);
    }

    #[tokio::test]
    async fn a_full_broker_lets_nobody_in_until_somebody_goes() {
        let mut seats = seats(1, 5);
        let only = seats.take(seats.one().await, from(1)).expect("there is room");
        assert!(seats.of_broker.clone().try_acquire_owned().is_err());
        drop(only);
        assert!(seats.take(seats.one().await, from(1)).is_ok());
    }

    #[tokio::test]
    async fn addresses_without_connections_are_forgotten() {
        let mut seats = seats(usize::MAX, usize::MAX);
        let stays = seats.take(seats.one().await, from(0)).expect("there is room");
        for last in 1..=2000 {
            assert!(seats.take(seats.one().await, from(last)).is_ok());
        }
        assert!(seats.of_addresses.len() <= ADDRESSES);
        assert!(seats.of_addresses.contains_key(&from(0)), "it has {stays:?}");
    }
}
