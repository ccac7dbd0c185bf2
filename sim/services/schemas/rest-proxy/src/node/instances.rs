//! The consumer instances of a proxy. They live in its memory only.

use std::sync::Arc;

use trial_client::admin::{Admin, AdminCall};
use trial_client::consumer::Consumer;
use trial_node::{ConnId, Input, Io, Now, Time};
use trial_sorted::SortedMap;
use trial_wire::StrBytes;

use super::{Instance, InstanceOptions, ProxyConfig};
use crate::http::ApiError;

/// The most instances, including those that are still leaving their groups.
const INSTANCES_MAX: usize = 500;

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct InstanceKey {
    pub group: String,
    pub name: String,
}

#[derive(Clone, Debug)]
pub(crate) struct Instances {
    config: Arc<ProxyConfig>,
    open: SortedMap<InstanceKey, Instance>,
    /// The removed instances that are still leaving their groups, by number.
    closing: SortedMap<u64, Instance>,
    created: u64,
}

/// An instance that has just been removed.
#[derive(Clone, Debug)]
pub(crate) struct Removed {
    pub number: u64,
    /// Its last automatic commit, unless its consumer sends that.
    pub commit: Option<AdminCall>,
}

impl Instances {
    pub(super) fn new(config: Arc<ProxyConfig>) -> Instances {
        Instances { config, open: SortedMap::new(), closing: SortedMap::new(), created: 0 }
    }

    pub fn create(&mut self, now: Now, key: InstanceKey, options: InstanceOptions) -> Result<(), ApiError> {
        if self.open.contains_key(&key) {
            return Err(ApiError::InstanceExists);
        }
        if self.open.len() + self.closing.len() >= INSTANCES_MAX {
            return Err(ApiError::TooMany { most: INSTANCES_MAX, what: "consumer instances" });
        }
        self.insert(now, key, options);
        Ok(())
    }

    /// Returns an instance for a request, which keeps it from expiring.
    pub fn get(&mut self, now: Now, key: &InstanceKey) -> Result<&mut Instance, ApiError> {
        let instance = self.open.get_mut(key).ok_or(ApiError::InstanceNotFound)?;
        instance.used_until = instance.used_until.max(now.mono);
        instance.needs_poll = true;
        Ok(instance)
    }

    pub fn remove(&mut self, now: Now, key: &InstanceKey) -> Result<Removed, ApiError> {
        let mut instance = self.open.remove(key).ok_or(ApiError::InstanceNotFound)?;
        let removed = Removed { number: instance.number, commit: instance.auto_commit(Time::MAX) };

        instance.consumer.close(now);
        self.closing.insert(instance.number, instance);
        Ok(removed)
    }

    /// Replaces an instance with one that has no partitions, since a consumer cannot give them up otherwise.
    pub fn renew(&mut self, now: Now, key: &InstanceKey) -> Result<Removed, ApiError> {
        let options = self.get(now, key)?.options.clone();
        let removed = self.remove(now, key)?;
        self.insert(now, key.clone(), options);
        Ok(removed)
    }

    pub fn is_closing(&self, number: u64) -> bool {
        self.closing.contains_key(&number)
    }

    pub(super) fn steps_of(&self, key: &InstanceKey) -> Option<u64> {
        self.open.get(key).map(|instance| instance.steps)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.open.is_empty() && self.closing.is_empty()
    }

    /// Returns the last commits, for the caller to send.
    pub(super) fn close_all(&mut self, now: Now) -> Vec<AdminCall> {
        self.close_if(now, |_| true)
    }

    /// Takes the inputs of its consumers' connections, and gives all others back.
    pub(super) fn offer(&mut self, now: Now, conn: ConnId, input: Input, io: &mut Io<'_>) -> Option<Input> {
        let mut all = self.open.values_mut().chain(self.closing.values_mut());
        let Some(instance) = all.find(|instance| instance.consumer.owns(conn)) else { return Some(input) };

        instance.consumer.handle(now, input, io);
        instance.steps += 1;
        instance.needs_poll = true;
        None
    }

    pub(super) fn poll(&mut self, now: Now, io: &mut Io<'_>, admin: &mut Admin) {
        let timeout = self.config.instance_timeout;
        for commit in self.close_if(now, |instance| instance.used_until + timeout <= now.mono) {
            admin.call(now, commit);
        }

        for instance in self.open.values_mut().chain(self.closing.values_mut()) {
            let is_due = instance.consumer.poll_timeout().is_some_and(|at| at <= now.mono);
            if is_due {
                instance.consumer.wake(now, io);
                instance.steps += 1;
            }
            if std::mem::take(&mut instance.needs_poll) || is_due {
                instance.consumer.poll(now, io);
                instance.follow_events(now);
            }
        }
        self.closing.retain(|_, instance| !instance.consumer.is_closed());
    }

    pub(super) fn poll_timeout(&self) -> Option<Time> {
        let all = self.open.values().chain(self.closing.values());
        let expiries = self.open.values().map(|instance| instance.used_until + self.config.instance_timeout);
        all.filter_map(|instance| instance.consumer.poll_timeout()).chain(expiries).min()
    }

    fn insert(&mut self, now: Now, key: InstanceKey, options: InstanceOptions) {
        self.created += 1;
        let client_id = StrBytes::from_string(format!("consumer-{}-{}", key.group, self.created));
        let consumer = Consumer::new(options.config.clone(), client_id, self.config.bootstrap.clone())
            .expect("the proxy's other clients have the same brokers");
        self.open.insert(key, Instance::new(now, options, self.created, consumer));
    }

    fn close_if(&mut self, now: Now, is_over: impl Fn(&Instance) -> bool) -> Vec<AdminCall> {
        let over = self.open.iter().filter(|(_, instance)| is_over(instance)).map(|(key, _)| key.clone());
        Vec::from_iter(over).iter().filter_map(|key| self.remove(now, key).ok()?.commit).collect()
    }
}
