//! Puts a proxy between each instance and each of its databases and HTTP services, and lets those fail.

use std::time::{Duration, Instant};

use trial_process::WriteKind;
use trial_proxy::{Address, Proxy, Stepper, Trap};

use super::Rig;
use super::pace::Skipping;
use crate::obstacle::{Halt, Obstacle};
use crate::outside::{Outside, kind_of};

/// The real time for which a call keeps the clock from skipping in a run without faults. A longer one is taken to wait for a lock,
/// which only the passing of time may free.
pub(super) const FIRST_ANSWER_TIME: Duration = Duration::from_secs(30);
/// The same in the other tries, beyond twice the longest call without faults.
pub(super) const ANSWER_TIME: Duration = Duration::from_secs(2);
/// The same while an instance is frozen, and so may well hold a lock, or if a call is always open.
pub(super) const LOCK_TIME: Duration = Duration::from_millis(500);

/// The proxy of one instance for one entry of [`TestPlan::outside`](crate::TestPlan::outside).
pub(super) struct ServiceProxy {
    pub address: Address,
    pub proxy: Proxy,
    /// Serves the instance if it takes turns. The commands that a start script runs before it use the proxy's real port.
    pub stepper: Option<Stepper>,
    /// The proxy's count of traffic, and the start of the silence of an open call.
    traffic: (u64, Instant),
    /// True if a call was open at the last look.
    is_waiting: bool,
    /// The connections that it had refused at the last look.
    refused: u32,
    /// True while a trap that makes a commit fail has not been seen to strike.
    is_trapped: bool,
}

impl ServiceProxy {
    pub fn kind(&self) -> WriteKind {
        kind_of(&self.address)
    }
}

impl Rig<'_> {
    pub(super) fn open_proxies(&mut self) -> Result<(), Obstacle> {
        for outside in &self.plan.outside {
            let address = outside.address(&self.surroundings(0).fill_places(&outside.url))?;
            // A mock has yet to start.
            if self.baseline.is_none() && !self.app_ports.contains(&address.port()) {
                address.reach().map_err(|trouble| outside.obstacle(trouble))?;
            }

            for instance in &mut self.instances {
                let no_port = |error| outside.obstacle(format!("cannot open a port: {error}"));
                let proxy = Proxy::open(&address).map_err(no_port)?;
                let listener = instance.guest.as_ref().map(|guest| guest.folder().listen(proxy.port()));
                let stepper = listener.transpose().map_err(no_port)?.map(|listener| proxy.stepper(listener));

                self.seen.transcript.ignore(format!("127.0.0.1:{}", proxy.port()));
                self.ports.push(proxy.port());
                let traffic = (0, Instant::now());
                instance.proxies.push(ServiceProxy {
                    address: address.clone(),
                    proxy,
                    stepper,
                    traffic,
                    is_waiting: false,
                    refused: 0,
                    is_trapped: false,
                });
            }
        }
        Ok(())
    }

    /// Fails if a proxy cannot do its work.
    pub(super) fn check_proxies(&self) -> Result<(), Halt> {
        for (service, outside) in
            self.instances.iter().flat_map(|slot| slot.proxies.iter().zip(&self.plan.outside))
        {
            // Another application of the test may be down on purpose.
            if !self.app_ports.contains(&service.address.port())
                && let Some(trouble) = service.proxy.trouble()
            {
                return Err(Halt::Blocked(outside.obstacle(trouble)));
            }
        }
        Ok(())
    }

    /// Returns the skips that the proxies allow. An application that waits for a real service looks idle, but is not.
    pub(super) fn look_at_proxies(&mut self) -> Result<Skipping, Halt> {
        let is_any_frozen = self.instances.iter().flat_map(|it| &it.running).any(|it| it.is_paused);
        let answer_time = match self.baseline {
            Some(usual) if usual.has_long_poll => LOCK_TIME,
            Some(usual) if is_any_frozen => usual.longest_call * 2 + LOCK_TIME,
            Some(usual) if self.has_faults => usual.longest_call * 2 + ANSWER_TIME,
            _ => FIRST_ANSWER_TIME,
        };

        self.check_proxies()?;
        let mut skipping = Skipping::Full;
        for service in self.instances.iter_mut().flat_map(|slot| &mut slot.proxies) {
            let was_waiting = std::mem::replace(&mut service.is_waiting, service.proxy.is_waiting());
            let has_traffic = service.traffic.0 != service.proxy.traffic();
            if has_traffic {
                self.pace.worked();
            }
            if has_traffic && was_waiting {
                self.seen.longest_call = self.seen.longest_call.max(service.traffic.1.elapsed());
            }
            if has_traffic || !was_waiting {
                service.traffic = (service.proxy.traffic(), Instant::now());
            }

            if service.is_waiting && service.traffic.1.elapsed() < answer_time {
                skipping = Skipping::None;
            } else if service.is_waiting {
                skipping = skipping.min(Skipping::Slow);
                self.seen.has_hurried_call |= !is_any_frozen;
            }
        }

        if self.instances.iter().any(|it| it.running.is_some()) {
            self.seen.has_open_call = skipping != Skipping::Full;
        }
        Ok(skipping)
    }

    /// Lists the services with a connection that goes around their proxies.
    pub fn bypassed(&self) -> impl Iterator<Item = &Outside> {
        let all = self.plan.outside.iter().zip(&self.instances[0].proxies);
        all.filter(|(_, service)| self.seen.peer_ports.contains(&service.address.port()))
            .map(|(outside, _)| outside)
    }

    /// Fails if nothing went through the proxies of a service, since its faults would then hit nothing.
    pub fn check_proxies_used(&self) -> Result<(), Halt> {
        let is_used =
            |index: usize| self.instances.iter().any(|it| it.proxies[index].proxy.connections() > 0);
        match self.plan.outside.iter().enumerate().find(|(index, _)| !is_used(*index)) {
            Some((_, outside)) => Err(Halt::Blocked(outside.unused())),
            None => Ok(()),
        }
    }

    /// Lists the kinds of service that an application has reached through a proxy.
    pub fn proxied(&self, app: usize) -> Vec<WriteKind> {
        self.proxies(app)
            .filter(|(_, service)| service.proxy.connections() > 0)
            .map(|(_, service)| service.kind())
            .collect()
    }

    /// Counts an application's writing statements that are no commits, for each commit. The figure is rounded up.
    pub fn statements_per_commit(&self, app: usize) -> u32 {
        let databases = || self.proxies(app).map(|(_, it)| it).filter(|it| it.kind() == WriteKind::Database);
        let statements: u32 = databases().map(|it| it.proxy.statements()).sum();
        let commits: u32 = databases().map(|it| it.proxy.commits()).sum();
        statements.div_ceil(commits.max(1))
    }

    /// Returns true if a statement has depended on a database's own clock.
    pub fn reads_database_clock(&self) -> bool {
        self.instances.iter().flat_map(|it| &it.proxies).any(|service| service.proxy.reads_clock())
    }

    /// Lets the services of a kind refuse all instances, or serve them again.
    pub fn set_down(&mut self, kind: WriteKind, is_down: bool) {
        let proxies = self.instances.iter().flat_map(|instance| &instance.proxies);
        proxies.filter(|service| service.kind() == kind).for_each(|service| service.proxy.set_down(is_down));

        self.down.retain(|it| *it != kind);
        self.down.extend(is_down.then_some(kind));
        self.event(format!(
            "{} {}",
            crate::words::service(kind),
            if is_down { "went down" } else { "came back" }
        ));
    }

    /// Lets a coming commit of each of the target's instances fail.
    pub fn set_trap(&mut self, kind: WriteKind, trap: Trap) {
        for instance in self.plan.instances_of(self.target) {
            for service in
                self.instances[instance as usize].proxies.iter_mut().filter(|service| service.kind() == kind)
            {
                service.proxy.arm(trap);
                service.is_trapped = true;
            }
        }
    }

    /// Returns true if a proxy has made something fail since the last call.
    pub fn note_failed_services(&mut self) -> bool {
        let mut failed = Vec::new();
        for service in self.instances.iter_mut().flat_map(|instance| &mut instance.proxies) {
            let has_struck = service.is_trapped && service.proxy.has_struck();
            service.is_trapped &= !has_struck;
            if has_struck
                || std::mem::replace(&mut service.refused, service.proxy.refused()) != service.refused
            {
                failed.push((service.kind(), has_struck));
            }
        }

        for &(kind, has_struck) in &failed {
            self.seen.failed_services[kind as usize] = true;
            if has_struck {
                self.event(format!("a write to {} failed", crate::words::service(kind)));
            }
        }
        !failed.is_empty()
    }

    pub(super) fn proxies(&self, app: usize) -> impl Iterator<Item = (u32, &ServiceProxy)> {
        let of_instance =
            |index: u32| self.instances[index as usize].proxies.iter().map(move |service| (index, service));
        self.plan.instances_of(app).flat_map(of_instance)
    }
}
