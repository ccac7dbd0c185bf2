//! Follows the progress of each client, to tell since when it has been stuck.

use trial_checkers::{Links, Part};
use trial_node::{ClientEvent, Span, Time};
use trial_sorted::SortedSet;
use trial_world::HostId;

/// The time without progress after which a client that has work counts as stuck.
const PATIENCE: Span = Span::from_secs(15);

#[derive(Clone, Copy, Default)]
struct Client {
    writes: bool,
    /// It has sent a record since its last acknowledgement.
    is_unanswered: bool,
    waiting_since: Option<Time>,
    stuck_at: Option<Time>,
}

/// The progress of a cluster's clients and services.
#[derive(Clone, Default)]
pub struct StuckClients {
    by_host: Vec<Client>,
    /// The time of the latest sample.
    pub sampled_at: Time,
}

impl StuckClients {
    #[inline]
    pub(crate) fn client_event(&mut self, host: HostId, event: &ClientEvent) {
        let client = self.client(host.0);
        match event {
            ClientEvent::SendInvoked { .. } => (client.writes, client.is_unanswered) = (true, true),
            ClientEvent::SendAcked { .. } => *client = Client { writes: true, ..Client::default() },
            ClientEvent::Polled { .. } if !client.writes => *client = Client::default(),
            _ => {}
        }
    }

    /// Returns true if the latest sample found a client stuck.
    pub fn is_any_stuck(&self) -> bool {
        self.by_host.iter().any(|it| it.stuck_at.is_some())
    }

    /// Returns the time by which all owners of `parts` were stuck, or `Time::MAX`.
    pub fn since(&self, links: &Links, parts: &[Part]) -> Time {
        let owners = parts.iter().flat_map(|part| links.owners(part));
        let times = owners.map(|host| self.by_host.get(host as usize).and_then(|client| client.stuck_at));
        times.map(|at| at.unwrap_or(Time::MAX)).max().unwrap_or(Time::MAX)
    }

    /// Notes which hosts have work. Their wait counts only while the run `is_calm`.
    pub fn sample(&mut self, now: Time, waiting: &SortedSet<u32>, is_calm: bool) {
        self.client(waiting.last().copied().unwrap_or(0));
        for (host, client) in (0..).zip(&mut self.by_host) {
            let waits = client.is_unanswered || waiting.contains(&host);
            client.waiting_since = client.waiting_since.or(Some(now)).filter(|_| waits && is_calm);
            let overdue = client.waiting_since.filter(|since| now.since(*since) >= PATIENCE);
            client.stuck_at = client.stuck_at.or(overdue.map(|_| now)).filter(|_| waits);
        }
    }

    fn client(&mut self, host: u32) -> &mut Client {
        if self.by_host.len() <= host as usize {
            self.by_host.resize(host as usize + 1, Client::default());
        }
        &mut self.by_host[host as usize]
    }
}
