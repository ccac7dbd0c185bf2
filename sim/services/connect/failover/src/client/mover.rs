//! Starts and stops one client as its workload comes to its cluster and leaves it.

use std::any::Any;

use trial_client::network::Holdup;
use trial_client::timeout;
use trial_node::{ClientEvent, ConnId, HaltReason, Input, Io, Now, OpenError, Span, Time};
use trial_wire::StrBytes;
use trial_workloads::{App, ClientConfig, ClientView, ConsumerView, conn_of};

use super::MoverConfig;
use super::lookup::Lookup;
use super::positioner::Positioner;
use crate::directory::{Listing, Query};
use crate::inspector::Access;

/// An application that is deployed when its cluster is in use, and shut down cleanly when it no longer is.
#[derive(Clone)]
pub(super) struct Mover {
    config: MoverConfig,
    process: ClientConfig,
    /// Its index in the workload, and its run-wide number.
    client: (u32, u32),
    /// Records that were due before this time are not sent.
    from: Time,
    /// `None` without a directory, and once there is nothing more to learn from it.
    lookup: Option<Lookup>,
    /// `None` until the directory has answered.
    listing: Option<Listing>,
    state: State,
    has_run: bool,
    is_terminating: bool,
}

#[derive(Clone)]
enum State {
    Idle,
    Positioning { stay: usize, positioner: Box<Positioner> },
    Running { stay: usize, app: Box<dyn App>, first_conn: u64, is_leaving: bool },
}

impl Mover {
    pub fn new(config: MoverConfig, process: ClientConfig, client: (u32, u32), from: Time) -> Mover {
        Mover {
            lookup: config.residence.directory.clone().map(Lookup::new),
            config,
            process,
            client,
            from,
            listing: None,
            state: State::Idle,
            has_run: false,
            is_terminating: false,
        }
    }

    /// Returns the stay in which it should run now, if any.
    fn wanted(&self) -> Option<usize> {
        let listing = self.listing.as_ref().filter(|it| it.frozen_by.is_none() && !self.is_terminating)?;
        Some(listing.stay).filter(|stay| self.config.stays.contains_key(stay))
    }

    /// Returns the time of the next step, if no directory announces it.
    fn next_move(&self) -> Option<Time> {
        let residence = &self.config.residence;
        let stay = self.listing.as_ref().filter(|_| residence.directory.is_none())?.stay;
        Some(residence.plan.steps[residence.route().stays.get(stay + 1)?.step?].entry.acts_at())
    }

    /// Learns where its workload lives. Returns the input unless it was the directory's.
    fn learn(&mut self, now: Now, input: Option<Input>, io: &mut Io<'_>) -> Option<Input> {
        let residence = &self.config.residence;
        if residence.directory.is_none() {
            if self.listing.is_none() || self.next_move().is_some_and(|at| at <= now.mono) {
                let done = residence.plan.steps.partition_point(|step| step.entry.acts_at() <= now.mono);
                self.listing =
                    Some(Listing { stay: residence.route().stay_after(done), ..Listing::default() });
            }
            return input;
        }

        let Some(lookup) = &mut self.lookup else { return input };
        if !input.as_ref().and_then(conn_of).is_some_and(|conn| lookup.owns(conn)) {
            return input;
        }
        if let Some(listing) = lookup.handle(now, input?, io) {
            if listing.stay + 1 == residence.route().stays.len() {
                lookup.close(io);
                self.lookup = None;
            }
            self.listing = Some(listing);
        }
        None
    }

    /// Works until it has to wait.
    fn advance(&mut self, now: Now, mut input: Option<Input>, io: &mut Io<'_>) -> Result<(), OpenError> {
        let wanted = self.wanted();
        loop {
            self.state = match &mut self.state {
                State::Idle => match wanted {
                    Some(stay) => self.arrive(stay, now, io)?,
                    None => return Ok(()),
                },
                State::Positioning { stay, positioner } if wanted != Some(*stay) => {
                    positioner.close(io);
                    State::Idle
                }
                State::Positioning { stay, positioner } => {
                    // If the group has kept its members, the consumer joins them at their offsets.
                    if positioner.step(now, input.take(), io)?.is_pending() {
                        return Ok(());
                    }
                    let stay = *stay;
                    self.run(stay, now, io)?
                }
                State::Running { stay, app, first_conn, is_leaving } => {
                    if wanted != Some(*stay) && !std::mem::replace(is_leaving, true) {
                        app.stop(now);
                    }
                    let own = input.take().filter(|it| conn_of(it).is_some_and(|conn| app.owns(conn)));
                    app.step(now, own, io);
                    if !(*is_leaving && app.is_stopped()) {
                        return Ok(());
                    }

                    for conn in (*first_conn..=*io.last_conn).map(ConnId).filter(|conn| app.owns(*conn)) {
                        io.close(conn);
                    }
                    self.from = now.mono + Span::from_nanos(1);
                    State::Idle
                }
            };
        }
    }

    fn arrive(&mut self, stay: usize, now: Now, io: &mut Io<'_>) -> Result<State, OpenError> {
        let access = Access {
            bootstrap: self.process.bootstrap.clone(),
            login: self.config.login.clone(),
            behavior: self.process.behavior,
            client_id: self.process.client_id.clone(),
        };
        let given = self.listing.as_ref().map_or(&[][..], |listing| &listing.offsets);

        match Positioner::if_needed(&self.config.residence, stay, given, &access, now, io)? {
            Some(positioner) => Ok(State::Positioning { stay, positioner: Box::new(positioner) }),
            None => self.run(stay, now, io),
        }
    }

    fn run(&mut self, stay: usize, now: Now, io: &mut Io<'_>) -> Result<State, OpenError> {
        if std::mem::replace(&mut self.has_run, true) {
            let consumers = self.config.residence.route().group().is_some();
            io.history(ClientEvent::ClientStarted { consumers, first: self.client.1, count: 1 });
        }

        let first_conn = *io.last_conn + 1;
        let app = self.config.stays[&stay].open(&self.process, self.client, self.from.max(now.mono), io)?;
        Ok(State::Running { stay, app, first_conn, is_leaving: false })
    }

    fn query(&self) -> Query {
        let frozen_by = self.listing.as_ref().and_then(|listing| listing.frozen_by);
        Query {
            route: self.config.residence.route,
            cluster: self.config.residence.cluster,
            client: self.client.0,
            stopped_for: frozen_by.filter(|_| matches!(self.state, State::Idle)),
        }
    }

    fn app(&self) -> Option<&dyn App> {
        if let State::Running { app, .. } = &self.state { Some(&**app) } else { None }
    }
}

impl App for Mover {
    fn owns(&self, conn: ConnId) -> bool {
        let is_own = match &self.state {
            State::Idle => false,
            State::Positioning { positioner, .. } => positioner.owns(conn),
            State::Running { app, .. } => app.owns(conn),
        };
        is_own || self.lookup.as_ref().is_some_and(|lookup| lookup.owns(conn))
    }

    fn poll_timeout(&self) -> Option<Time> {
        let own = match &self.state {
            State::Idle => None,
            State::Positioning { positioner, .. } => positioner.poll_timeout(),
            State::Running { app, .. } => app.poll_timeout(),
        };
        timeout::first([own, self.lookup.as_ref().map(Lookup::poll_timeout), self.next_move()])
    }

    fn step(&mut self, now: Now, input: Option<Input>, io: &mut Io<'_>) {
        let input = self.learn(now, input, io);
        if let Err(error) = self.advance(now, input, io) {
            return io.halt(HaltReason::Fatal(error.to_string()));
        }

        let query = self.query();
        if let Some(lookup) = &mut self.lookup {
            lookup.poll(now, query, io);
        }
    }

    fn is_done(&self, after_stop: bool) -> bool {
        self.app().is_none_or(|app| app.is_done(after_stop))
    }

    fn stop(&mut self, _now: Now) {
        self.is_terminating = true;
    }

    fn is_stopped(&self) -> bool {
        self.is_terminating && matches!(self.state, State::Idle)
    }

    /// Shows a consumer that has yet to join, so that a run waits for its group to arrive.
    fn show(&self, view: &mut ClientView) {
        let route = self.config.residence.route();
        let last = route.stays.len() - 1;
        let has_arrived = matches!(self.state, State::Running { stay, .. } if stay == last);

        match route.group().filter(|_| self.config.stays.contains_key(&last) && !has_arrived) {
            Some(group) => view.consumers.push(ConsumerView {
                number: self.client.1,
                partitions: Vec::new(),
                awaited: None,
                unprocessed: Vec::new(),
                group: Some(StrBytes::from_string(group.to_owned())),
                epoch: None,
                revoking: false,
                uncommitted: false,
                holdup: Holdup::default(),
            }),
            None => self.app().into_iter().for_each(|app| app.show(view)),
        }
    }

    fn schema_log(&self) -> Option<&dyn Any> {
        self.app()?.schema_log()
    }
}
