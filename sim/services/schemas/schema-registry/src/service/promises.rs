//! Holds a registry to what it has told its clients, whether those are the scenario's or real ones.

use std::sync::Arc;

use trial_node::Time;
use trial_run_record::ClientPeriod;
use trial_sorted::{SortedMap, SortedSet};
use trial_text::format::counted;

use super::properties::{Finding, LOST_SCHEMA, SCHEMA_ID};
use super::table::RegistryTable;
use crate::Level;
use crate::api::Registration;
use crate::content::Content;
use crate::node::Instance;

#[derive(Clone, Default)]
pub(super) struct Promises {
    /// The acknowledged schemas that nobody has asked to remove, by context and id.
    promised: SortedMap<(String, i32), Vec<Promise>>,
    /// A follower that is behind may acknowledge these again.
    released: SortedSet<Registration>,
    /// The first id with two schemas. Later ones mostly have the same cause.
    clash: Option<Finding>,
    /// The times at which an instance became the leader, oldest first.
    elections: Vec<Election>,
}

/// The first acknowledgement of a version.
#[derive(Clone)]
pub(super) struct Promise {
    pub registration: Registration,
    pub at: Time,
    /// The level of its subject at that time.
    pub level: Level,
    /// `None` if the instance had dropped it already.
    pub content: Option<Arc<Content>>,
    host: String,
}

#[derive(Clone)]
struct Election {
    at: Time,
    host: String,
    /// An earlier leader that went on, and the time of its latest acknowledgement.
    rival: Option<(String, Time)>,
}

impl Promises {
    pub fn all(&self) -> impl Iterator<Item = &Promise> + Clone {
        self.promised.values().flatten()
    }

    fn of_id(&mut self, registration: &Registration) -> &mut Vec<Promise> {
        self.promised.entry((registration.key.subject.context.clone(), registration.id)).or_default()
    }

    pub fn elected(&mut self, at: Time, host: &str) {
        self.elections.push(Election { at, host: host.to_owned(), rival: None });
    }

    /// Notes an acknowledgement, and returns true if it is the first of its version.
    pub fn acknowledged(&mut self, at: Time, instance: &Instance, registration: &Registration) -> bool {
        let is_released = self.released.contains(registration);
        if is_released || self.of_id(registration).iter().any(|old| old.registration == *registration) {
            return false;
        }
        if let Some(latest) =
            self.elections.last_mut().filter(|it| instance.is_leader() && it.host != instance.host)
        {
            latest.rival = Some((instance.host.clone(), at));
        }

        let state = &instance.state;
        let stored = state.version(&registration.key).filter(|stored| stored.guid == registration.guid);
        let new = Promise {
            registration: registration.clone(),
            at,
            level: state.config(&Some(registration.key.subject.clone())).level.unwrap_or_default(),
            content: stored.map(|stored| Arc::clone(&stored.content)),
            host: instance.host.clone(),
        };

        let promises = self.of_id(registration);
        let clash = promises.iter().find(|old| old.registration.guid != registration.guid).map(|old| {
            let mut finding = Finding::new(SCHEMA_ID, at);
            [old, &new].into_iter().for_each(|promise| promise.tell(&mut finding));
            finding
        });
        promises.push(new);
        self.clash = self.clash.take().or(clash);
        true
    }

    pub fn released(&mut self, registration: &Registration) {
        self.of_id(registration).retain(|promise| promise.registration != *registration);
        self.released.insert(registration.clone());
    }

    pub fn clash(&self) -> Option<Finding> {
        self.clash.clone()
    }

    /// Finds the schemas that an instance lacks, and names the earliest.
    pub fn lost(&self, instance: &Instance) -> Option<Finding> {
        let is_lost = |promise: &&Promise| {
            let Registration { key, id, guid } = &promise.registration;
            instance.state.version(key).is_none_or(|found| found.id != *id || found.guid != *guid)
        };
        let lost = Vec::from_iter(self.all().filter(is_lost));
        let first = lost.iter().min_by_key(|promise| promise.at)?;

        let mut finding = Finding::new(LOST_SCHEMA, first.at);
        first.tell(&mut finding);
        let total = counted(lost.len() as u64, "acknowledged schema");
        finding.add(first.at, format!("{} lacks {total}, of which this is the first", instance.host));
        Some(finding)
    }

    /// Adds to a finding that two instances led at about the time `at`, if they did.
    pub fn tell_of_rivals(&self, at: Time, table: &RegistryTable, finding: &mut Finding) {
        let session = table.session_timeout();
        let mut splits =
            self.elections.iter().filter_map(|election| Some((election, election.rival.as_ref()?)));
        let Some((election, (rival, _))) =
            splits.rfind(|(it, (_, until))| it.at <= at && at <= *until + session)
        else {
            return;
        };

        let host = &election.host;
        finding.tell(
            election.at,
            format!("{host} became the leader, but {rival} did not learn of it and went on writing"),
        );
        table.several_leaders().into_iter().for_each(|suspect| finding.blame(suspect));
        finding.account.hindered.push(ClientPeriod {
            host: rival.clone(),
            from_ns: election.at.0.saturating_sub(session.0),
            to_ns: election.at.0,
        });
    }
}

impl Promise {
    fn tell(&self, finding: &mut Finding) {
        let Promise { registration: Registration { key, id, .. }, host, at, .. } = self;
        finding.tell(*at, format!("{host} gave the id {id} to {key}"));
    }
}
