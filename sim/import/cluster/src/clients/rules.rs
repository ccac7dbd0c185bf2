//! The rules by which clients and brokers refuse settings, or change them to fit.
//!
//! A refusal is a defect. The client then gets settings with which it starts, so that the runs can find other mistakes.
//!
//! These are defects, as is a topic with more replicas than there are brokers:
//!
//! - A transactional or idempotent producer lacks `acks=all`, has `retries=0` or has more than five requests in flight.
//! - A transactional producer has `enable.idempotence=false`.
//! - Java's client from 4.0 on has more than five requests in flight, and idempotence is not off. An unknown version is
//!   taken for an earlier one, which turns idempotence off.
//! - Java's client has a `delivery.timeout.ms` below `linger.ms` plus `request.timeout.ms`.
//! - librdkafka has a `max.poll.interval.ms` below `session.timeout.ms` in a classic group, or a `message.timeout.ms`
//!   above the `transaction.timeout.ms` of its transactions.
//! - A session or transaction timeout is outside the brokers' limits. If the brokers are assumed, that only makes a
//!   pass inconclusive.
//!
//! `trial import` lists a defect under `unsupported`, so a pass of that file is inconclusive.

use trial_client::properties::ClientKind;
use trial_scenarios::server_properties::Configs;

use super::client::{Client, IDEMPOTENCE, IN_FLIGHT, InForce, Offsets, Origin};
use super::libraries::{KAFKA_2, Library};
use super::{Clients, role};
use crate::Defect;
use crate::description::number;
use crate::notes::Gap;

const DELIVERY: &str = "delivery.timeout.ms";
const REQUEST: &str = "request.timeout.ms";
const SESSION: &str = "session.timeout.ms";
const POLL: &str = "max.poll.interval.ms";
const TRANSACTION: &str = "transaction.timeout.ms";

impl Client {
    fn number(&self, name: &str) -> Option<u32> {
        self.value(name)?.parse().ok()
    }

    /// Returns true if the user's files give the setting a value that Trial knows.
    fn sets(&self, name: &str) -> bool {
        self.config.get(name).is_some_and(|it| matches!(it.origin, Origin::Set(_)))
    }

    fn adjust(&mut self, name: &str, value: impl ToString) {
        let in_force = InForce { value: value.to_string(), origin: Origin::Default("the client's") };
        self.config.insert(name.to_owned(), in_force);
    }

    /// Notes that the client cannot start unless the setting gets this value.
    fn refuse(&self, why: &str, (name, value): (&str, &str), clients: &mut Clients) {
        let what = format!("A {} of {} cannot start, because {why}.", role(self.kind), self.owner);
        clients.defects.push(Defect { what, changes: vec![self.change(name, value)], comes_last: false });
    }

    pub(super) fn settle_idempotence(&mut self, clients: &mut Clients) {
        let is_on = self.value(IDEMPOTENCE) == Some("true");
        // Java's clients raised their own default if idempotence was asked for.
        let has_old_default = self.config.get("acks").is_some_and(|it| it.origin == Origin::Default(KAFKA_2));
        if has_old_default && (self.is_transactional || is_on) {
            self.config.remove("acks");
        }

        let is_crowded = self.number(IN_FLIGHT) > Some(5);
        let obstacles = [
            (self.value("acks").is_some_and(|it| !["all", "-1"].contains(&it)), "acks", "all", "acks=all"),
            (self.number("retries") == Some(0), "retries", "2147483647", "retries"),
            (is_crowded, IN_FLIGHT, "5", "at most 5 requests in flight"),
            (self.sets(IDEMPOTENCE) && !is_on, IDEMPOTENCE, "true", "enable.idempotence=true"),
        ];
        let obstacles = Vec::from_iter(obstacles.into_iter().filter(|it| it.0));

        let is_asked_for = self.is_transactional || (is_on && self.sets(IDEMPOTENCE));
        if is_asked_for && !self.is_partial {
            let need = if self.is_transactional { "a transaction" } else { "enable.idempotence=true" };
            for (_, name, value, words) in obstacles {
                self.refuse(&format!("{need} needs {words}"), (name, value), clients);
                self.config.remove(name);
            }
        } else if !obstacles.is_empty() && (is_asked_for || is_on) {
            // Trial has put these values together, so their conflict is not the user's.
            self.is_transactional = false;
            self.adjust(IDEMPOTENCE, false);
        } else if is_crowded && self.value(IDEMPOTENCE).is_none() {
            self.settle_requests_in_flight(clients);
        }

        if self.is_transactional {
            self.config.retain(|name, _| ![IDEMPOTENCE, DELIVERY].contains(&name.as_str()));
        }
    }

    /// Settles more than five requests in flight for a producer that is idempotent only by default.
    fn settle_requests_in_flight(&mut self, clients: &mut Clients) {
        if self.library == Library::Java4 && !self.is_partial {
            let why = "idempotence is on by default and needs at most 5 requests in flight";
            self.refuse(why, (IN_FLIGHT, "5"), clients);
            self.config.remove(IN_FLIGHT);
            return;
        }

        clients.assume(Gap::Setting, format!(
            "a client before Kafka 4.0 for {}, which gives up idempotence for more than 5 requests in flight; \
             later ones refuse to start (set enable.idempotence)",
            self.owner
        ));
        self.adjust(IDEMPOTENCE, false);
    }

    /// Fits a request into the time for a delivery. librdkafka lets the delivery end first, and Java's client refuses.
    pub(super) fn settle_timeouts(&mut self, clients: &mut Clients) {
        let Some(delivery) = self.number(DELIVERY) else { return };
        let request = self.number(REQUEST).unwrap_or(30_000);
        let linger = self.number("linger.ms");

        let least =
            request.saturating_add(linger.unwrap_or(if self.library == Library::Java4 { 5 } else { 0 }));
        if delivery < least && !self.library.is_librdkafka() && !self.is_partial {
            let why = format!("{DELIVERY} must be at least linger.ms + {REQUEST}");
            self.refuse(&why, (DELIVERY, &least.to_string()), clients);
        }

        let room = delivery.saturating_sub(linger.unwrap_or(5));
        if (1..request).contains(&room) {
            self.adjust(REQUEST, room);
        }
    }

    /// Checks librdkafka's rule that a record may not outlast its transaction.
    pub(super) fn settle_transaction_timeout(&mut self, clients: &mut Clients) {
        let most = self.number(TRANSACTION).unwrap_or(60_000);
        let is_checked = self.library.is_librdkafka() && self.is_transactional && !self.is_partial;
        if is_checked && self.sets(DELIVERY) && self.number(DELIVERY) > Some(most) {
            let why = format!("message.timeout.ms must not exceed {TRANSACTION}");
            self.refuse(&why, (DELIVERY, &most.to_string()), clients);
        }
    }

    /// Checks librdkafka's rule that a member may take a whole session between two polls.
    pub(super) fn settle_poll_interval(&mut self, clients: &mut Clients) {
        let session = self.number(SESSION).unwrap_or(45_000);
        let is_checked = self.library.is_librdkafka()
            && self.value("group.protocol") != Some("consumer")
            && !self.is_partial;
        if is_checked && self.number(POLL).unwrap_or(300_000) < session {
            self.refuse(&format!("{POLL} must be at least {SESSION}"), (POLL, &session.to_string()), clients);
            self.adjust(POLL, session);
        }
    }

    /// Brings a timeout within the limits that the brokers set for it.
    fn fit_timeout(&mut self, brokers: &Configs, are_assumed: bool, clients: &mut Clients) {
        let limit = |name, default| number(brokers, name).unwrap_or(default);
        let has_session =
            self.offsets != Offsets::Dropped && self.value("group.protocol") != Some("consumer");
        let (name, default, least, most) = match self.kind {
            ClientKind::Producer if self.is_transactional => {
                (TRANSACTION, 60_000, 1, limit("transaction.max.timeout.ms", 900_000))
            }
            ClientKind::Consumer if has_session => {
                let least = limit("group.min.session.timeout.ms", 6_000);
                (SESSION, 45_000, least, limit("group.max.session.timeout.ms", 1_800_000))
            }
            _ => return,
        };
        let asked = self.number(name).unwrap_or(default);
        let allowed = asked.max(least).min(most);
        if allowed == asked {
            return;
        }

        let range = format!("take only a {name} from {least} to {most}");
        match self.config.get(name) {
            // The real brokers may have other limits.
            Some(InForce { origin: Origin::Set(setting), .. }) if are_assumed => {
                clients.leave_out(setting, &format!("by default, brokers {range}"));
            }
            _ => self.refuse(&format!("the brokers {range}"), (name, &allowed.to_string()), clients),
        }

        self.adjust(name, allowed);
        if name == SESSION && self.number("heartbeat.interval.ms").unwrap_or(3_000) >= allowed {
            self.adjust("heartbeat.interval.ms", allowed / 3);
        }
    }
}

impl Clients {
    /// Checks all clients against the configs of the brokers.
    pub(super) fn fit_to_brokers(&mut self, brokers: &Configs, are_assumed: bool) {
        let mut all = std::mem::take(&mut self.all);
        for client in &mut all {
            client.fit_timeout(brokers, are_assumed, self);
        }
        self.all = all;
    }
}
