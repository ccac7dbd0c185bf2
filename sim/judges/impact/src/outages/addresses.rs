//! Tells when names and addresses kept one host from another.

use trial_faults::{AddressFault, Fault, FaultPlan, Hosts};
use trial_node::{Span, Time};
use trial_run_record::{AddressProblem, ReasonKind, RunRecord, Timeline};
use trial_sorted::Sort;
use trial_text::format::{listed, moment};
use trial_world::{HostId, Obstruction};

use super::Impact;
use super::analysis::Analysis;
use super::blame::{Faults, Harm};
use super::explanation::Explanation;
use super::period::{Period, Periods};

/// A host that waits less has met no more than a refusal or two.
const WAIT_MIN: Span = Span::from_secs(1);

/// The notes on a client whose workload names its bootstrap brokers.
#[derive(Clone, Debug)]
pub(super) struct Bootstrap {
    pub brokers: Vec<String>,
    /// The periods from an attempt to reach one of them until any broker answered.
    pub waits: Periods,
}

impl Impact {
    /// Puts the engine's `obstructions` into words, and adds the bootstraps that failed.
    pub fn address_problems(
        &self,
        obstructions: &[Obstruction],
        timeline: &Timeline,
        injected: &FaultPlan<Hosts>,
        end: Time,
    ) -> Vec<AddressProblem> {
        let name = |host: HostId| self.hosts.get(host.0 as usize).map_or("your client", |it| &it.name);
        let struck = timeline.faults.iter().enumerate().filter(|(_, span)| !span.had_no_effect);
        let struck = Vec::from_iter(struck.zip(&injected.entries));

        let mut problems = Vec::new();
        for it in obstructions {
            let fault = struck.iter().rfind(|((_, span), entry)| {
                span.from_ns <= it.from.0
                    && matches!(&entry.fault, Fault::Address(fault) if *fault == it.fault)
            });
            let (kind, what) = describe(it, name(it.peer));
            problems.push(AddressProblem {
                kind,
                host: name(it.host).to_owned(),
                peer: Some(name(it.peer).to_owned()),
                what,
                from_ns: it.from.0,
                to_ns: it.to.0,
                faults: Vec::from_iter(fault.map(|((index, _), _)| *index)),
            });
        }

        if self.hosts.iter().any(|host| host.bootstrap.is_some()) {
            self.add_failed_bootstraps(&mut problems, &Faults::new(timeline, injected), end);
        }
        problems.stable_sort_by_key(|problem| problem.from_ns);
        problems
    }

    fn add_failed_bootstraps(&self, problems: &mut Vec<AddressProblem>, faults: &Faults, end: Time) {
        for (client, host) in (0..).map(HostId).zip(&self.hosts) {
            let Some(Bootstrap { brokers, waits }) = &host.bootstrap else { continue };
            let under_load = waits.within(Period::new(self.load_begins.min(end), end));

            for period in under_load.filter(|period| self.unlisted_broker_served(brokers, *period)) {
                let behind = faults.matching(period, &|fault| {
                    brokers.iter().filter_map(|name| faults.host(name)).any(|broker| match fault.harm {
                        Harm::Stops => fault.names(broker),
                        Harm::Cuts => fault.separates(client, broker),
                        _ => false,
                    })
                });
                problems.push(AddressProblem {
                    kind: ReasonKind::NoBootstrap,
                    host: host.name.clone(),
                    peer: None,
                    what: format!(
                        "got no answer from its bootstrap list, which had only {}",
                        listed(brokers, 3)
                    ),
                    from_ns: period.from.0,
                    to_ns: period.to.0,
                    faults: behind,
                });
            }
        }
    }

    /// Returns true if a longer bootstrap list could have shortened a `wait`.
    fn unlisted_broker_served(&self, list: &[String], wait: Period) -> bool {
        self.hosts.iter().filter(|host| !list.contains(&host.name)).any(|host| {
            let started = host.unfenced.first().and_then(|at| Period::new(*at, Time::MAX).overlap(wait));
            started.is_some_and(|period| host.away.gaps(period).iter().any(|it| it.length() > WAIT_MIN))
        })
    }
}

/// Describes the longest problem of a kind that no outage has. Records that wait for their first metadata, or
/// have no outcome yet, belong to no partition's outage.
pub(super) fn remark(record: &RunRecord) -> Option<String> {
    let reasons = || record.outages.iter().flat_map(|outage| &outage.reasons);
    let untold = record.address_problems.iter().filter(|it| reasons().all(|reason| reason.kind != it.kind));
    let long = untold.filter(|it| it.to_ns - it.from_ns > WAIT_MIN.0);
    let it = long.max_by_key(|it| it.to_ns - it.from_ns)?;
    Some(format!("from {} to {}, {} {}", moment(it.from_ns), moment(it.to_ns), it.host, it.what))
}

fn describe(obstruction: &Obstruction, peer: &str) -> (ReasonKind, String) {
    match &obstruction.fault {
        AddressFault::DnsFailure(_) => {
            (ReasonKind::UnresolvedName, format!("could not resolve the name of {peer}"))
        }
        AddressFault::NewAddress(_) if obstruction.was_open => (
            ReasonKind::DeadConnection,
            format!("waited on a connection to {peer} that a change of address had cut"),
        ),
        AddressFault::NewAddress(_) => {
            (ReasonKind::StaleAddress, format!("dialled the old address of {peer}, from its DNS cache"))
        }
        AddressFault::WrongListener(wrong) => {
            let found = if wrong.leads_to.is_some() { "another" } else { "no" };
            (ReasonKind::WrongListener, format!("found {found} broker at the advertised listener of {peer}"))
        }
        AddressFault::IdleTimeout(_) => (
            ReasonKind::IdleTimeout,
            format!("used a connection to {peer} that a load balancer or NAT had dropped as idle"),
        ),
    }
}

impl Faults {
    /// Returns the problems of `host` with the `relevant` peers, each with its part of `window`.
    pub fn problems_of(
        &self,
        host: HostId,
        window: Period,
        relevant: &dyn Fn(HostId, Period) -> bool,
    ) -> Vec<(&AddressProblem, Period)> {
        let found = self.address_problems.iter().filter_map(|it| {
            let period = Period::new(Time(it.from_ns), Time(it.to_ns)).overlap(window)?;
            let is_relevant = |peer: &String| self.host(peer).is_some_and(|peer| relevant(peer, period));
            (self.host(&it.host) == Some(host) && it.peer.as_ref().is_none_or(is_relevant))
                .then_some((it, period))
        });
        found.collect()
    }
}

impl Analysis<'_> {
    /// Adds the longest problem between two voters during an election. They use no advertised listener.
    pub(super) fn explain_addresses_of_voters(&self, outage: &mut Explanation, part: Period) {
        let voters = &self.notes.voters;
        let all = voters
            .iter()
            .flat_map(|voter| self.faults.problems_of(*voter, part, &|peer, _| voters.contains(&peer)));
        let relevant = all.filter(|(problem, _)| problem.kind != ReasonKind::WrongListener);
        if let Some((it, period)) = relevant.max_by_key(|(_, period)| period.length()) {
            outage.add(it.kind, period, format!("{} {}", it.host, it.what), it.faults.clone());
        }
    }

    /// Adds the problems that `host` had with the addresses of `relevant` peers during a `part` of an outage.
    pub(super) fn explain_addresses(
        &self,
        outage: &mut Explanation,
        (host, part): (HostId, Period),
        relevant: &dyn Fn(HostId, Period) -> bool,
    ) {
        for (problem, period) in self.faults.problems_of(host, part, relevant) {
            // Clients share one reason, however many they are.
            let subject = if self.faults.is_server(host) { &problem.host } else { "a client" };
            outage.add(problem.kind, period, format!("{subject} {}", problem.what), problem.faults.clone());
        }
    }
}
