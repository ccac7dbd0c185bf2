//! One share group: its settings, its members' sessions, and a ledger for each partition.

use trial_node::view::BrokerView;
use trial_node::{ConnId, NodeId, Offset, Span, Time, TopicIdPartition};
use trial_sorted::SortedMap;
use trial_wire::StrBytes;

use super::ledger::Ledger;

#[derive(Clone, Debug)]
pub(super) struct Group {
    pub settings: Settings,
    pub members: Members,
    pub ledgers: SortedMap<TopicIdPartition, Ledger>,
    /// The ledgers from before the offsets were moved or deleted.
    pub retired: Vec<(TopicIdPartition, Ledger)>,
    /// The requests to move or delete the offsets that were not refused.
    pub resets_asked: u32,
    /// The fetches whose connections closed before they were answered. Each may have used up one delivery of a record.
    pub lost_fetches: u32,
    /// The times until which the latest of them go on waiting for records.
    pub lost_waits: Vec<Time>,
    /// The acknowledged records for which a broker answered that the member did not hold them.
    pub refused: u64,
    /// The deliveries of finished records by a leader that had been replaced.
    pub by_deposed_leaders: u64,
    /// The time and the story of the first delivery that was not a record's first.
    pub first_redelivery: Option<(Time, String)>,
}

/// The group's configs. If one has changed, this has the value that demands the least.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Settings {
    pub delivery_limit: i16,
    pub max_locks: i64,
    pub starts_at_earliest: bool,
    pub reads_committed: bool,
    pub dead_letter_topic: Option<String>,
}

impl Group {
    pub fn new(id: &str, broker: &dyn BrokerView) -> Group {
        Group {
            settings: Settings::read(id, broker),
            members: Members::default(),
            ledgers: SortedMap::new(),
            retired: Vec::new(),
            resets_asked: 0,
            lost_fetches: 0,
            lost_waits: Vec::new(),
            refused: 0,
            by_deposed_leaders: 0,
            first_redelivery: None,
        }
    }

    /// Reads the settings again. Until a partition is in use, their earlier values have had no effect.
    pub fn learn(&mut self, id: &str, broker: &dyn BrokerView) {
        let now = Settings::read(id, broker);
        if self.ledgers.is_empty() { self.settings = now } else { self.settings.change_to(&now) }
    }

    pub fn ledger(&mut self, id: TopicIdPartition) -> &mut Ledger {
        self.ledgers.entry(id).or_default()
    }

    /// Counts the lost fetches that can acquire nothing from `at` on.
    pub fn spent_fetches(&mut self, at: Time) -> u32 {
        self.lost_waits.retain(|until| *until >= at);
        self.lost_fetches - self.lost_waits.len() as u32
    }

    /// Returns the offset from which the group owes every record of a partition, once that is known.
    pub fn start(&self, ledger: &Ledger) -> Option<Offset> {
        ledger
            .given_start
            .or(self.settings.starts_at_earliest.then_some(Offset::ZERO))
            .or(ledger.first_delivered)
    }
}

/// Returns true if this broker has the group read only committed records.
pub(super) fn reads_committed(group: &str, broker: &dyn BrokerView) -> bool {
    let level = broker.group_config(group, "share.isolation.level");
    level.is_some_and(|level| level.trim().eq_ignore_ascii_case("read_committed"))
}

impl Settings {
    fn read(group: &str, broker: &dyn BrokerView) -> Settings {
        let own = |name: &str| broker.group_config(group, name).map(|value| value.trim().to_owned());
        let is = |name, word: &str| own(name).is_some_and(|value| value.eq_ignore_ascii_case(word));
        let of_brokers =
            |name: &str| broker.config(None, &format!("group.share.{name}"))?.parse::<i64>().ok();
        // The brokers' upper bound prevails over a group's value that was set before it was lowered.
        let number = |name: &str, default| {
            let own = own(&format!("share.{name}")).and_then(|value| value.parse::<i64>().ok());
            let bounded = own.map(|own| own.min(of_brokers(&format!("max.{name}")).unwrap_or(own)));
            bounded.or_else(|| of_brokers(name)).unwrap_or(default)
        };

        Settings {
            delivery_limit: number("delivery.count.limit", 5).try_into().unwrap_or(i16::MAX),
            max_locks: number("partition.max.record.locks", 2_000),
            starts_at_earliest: is("share.auto.offset.reset", "earliest"),
            reads_committed: reads_committed(group, broker),
            dead_letter_topic: own("errors.deadletterqueue.topic.name").filter(|name| !name.is_empty()),
        }
    }

    fn change_to(&mut self, now: &Settings) {
        self.delivery_limit = self.delivery_limit.min(now.delivery_limit);
        self.max_locks = now.max_locks;
        self.starts_at_earliest &= now.starts_at_earliest;
        self.reads_committed |= now.reads_committed;
        self.dead_letter_topic.take_if(|topic| Some(&*topic) != now.dead_letter_topic.as_ref());
    }
}

/// One life of a member's session with one broker. Its locks end with it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct SessionId(u32);

#[derive(Clone, Debug)]
pub(super) struct Session {
    pub client_id: StrBytes,
    pub broker: NodeId,
    pub is_open: bool,
    /// The records that were delivered and not acknowledged.
    held: u64,
}

/// The members' sessions, and how busy the members were.
#[derive(Clone, Debug, Default)]
pub(super) struct Members {
    sessions: Vec<Session>,
    /// The latest session of each member with each broker, until the connections that it used are closed.
    latest: SortedMap<(StrBytes, NodeId), (SessionId, Vec<ConnId>)>,
    /// The numbers of members with a session, and of those that hold records.
    present: u64,
    busy: u64,
    pub present_max: u64,
    /// The sums up to `counted_to`, which is unset until the first delivery.
    running: Occupancy,
    counted_to: Option<Time>,
    /// The sums up to the last acknowledgement.
    pub occupancy: Occupancy,
}

/// Times, each summed over the members.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Occupancy {
    pub length: Span,
    pub present: Span,
    pub busy: Span,
}

impl Members {
    pub fn session(&self, id: SessionId) -> &Session {
        &self.sessions[id.0 as usize]
    }

    /// Returns the session that a request belongs to. With `opens`, that is a new one if the last has ended.
    pub fn enter(
        &mut self,
        at: Time,
        (member, client_id): (&StrBytes, &StrBytes),
        (broker, conn): (NodeId, ConnId),
        opens: bool,
    ) -> SessionId {
        let new = SessionId(self.sessions.len() as u32);
        let (id, conns) = self.latest.entry((member.clone(), broker)).or_insert((new, Vec::new()));
        if !conns.contains(&conn) {
            conns.push(conn);
        }
        match self.sessions.get_mut(id.0 as usize) {
            Some(_) if !opens => return *id,
            // The broker keeps the member's locks, although the member has dropped its records.
            Some(session) if session.is_open => session.held = 0,
            _ => {
                *id = new;
                self.sessions.push(Session { client_id: client_id.clone(), broker, is_open: true, held: 0 });
            }
        }

        let id = *id;
        self.recount(at);
        id
    }

    /// Ends the member's latest session with a broker.
    pub fn close(&mut self, at: Time, member: &StrBytes, broker: NodeId) {
        if let Some((id, _)) = self.latest.get(&(member.clone(), broker)) {
            self.sessions[id.0 as usize].is_open = false;
            self.recount(at);
        }
    }

    /// Ends the sessions of members that have used a lost connection. A broker may notice that loss only after the
    /// member has opened a session on another.
    pub fn disconnect(&mut self, at: Time, is_lost: &dyn Fn(NodeId, ConnId) -> bool) {
        self.latest.retain(|(_, broker), (id, conns)| {
            let before = conns.len();
            conns.retain(|conn| !is_lost(*broker, *conn));
            self.sessions[id.0 as usize].is_open &= conns.len() == before;
            !conns.is_empty()
        });
        self.recount(at);
    }

    pub fn delivered(&mut self, at: Time, id: SessionId, records: u64) {
        self.counted_to.get_or_insert(at);
        let held = &mut self.sessions[id.0 as usize].held;
        if std::mem::replace(held, *held + records) == 0 {
            self.recount(at);
        }
    }

    pub fn acknowledged(&mut self, at: Time, id: SessionId, records: u64) {
        let held = &mut self.sessions[id.0 as usize].held;
        *held = held.saturating_sub(records);
        self.recount(at);
        self.occupancy = self.running;
    }

    /// Adds the time since the last change to the sums, and counts the members again.
    fn recount(&mut self, at: Time) {
        if let Some(counted_to) = &mut self.counted_to {
            let length = at.since(std::mem::replace(counted_to, at));
            self.running.length += length;
            self.running.present += length.times(self.present);
            self.running.busy += length.times(self.busy);
        }

        (self.present, self.busy) = (0, 0);
        let (mut last_present, mut last_busy) = (None, None);
        for ((member, _), (id, _)) in &self.latest {
            let session = &self.sessions[id.0 as usize];
            self.present += u64::from(session.is_open && last_present.replace(member) != Some(member));
            self.busy +=
                u64::from(session.is_open && session.held > 0 && last_busy.replace(member) != Some(member));
        }
        self.present_max = self.present_max.max(self.present);
    }
}
