//! Tracks `exec` faults from injection until they are healed.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use trial_faults::{Commands, Moment};
use trial_node::{Span, Time};

use crate::shell::{self, Ended, RunningCommand};

/// Maximum time a heal command waits for the fault command, which may never exit.
const WAIT_MAX: Span = Span::from_secs(30);

/// An active `exec` fault.
struct Injected {
    /// The schedule entry that injected the fault.
    moment: Moment,
    /// The fault's index in the timeline.
    span: usize,
    /// The fault command, while it runs.
    fault_task: Option<RunningCommand>,
    /// The heal command, until it starts.
    heal: Option<String>,
    /// The heal command, while it runs.
    heal_task: Option<RunningCommand>,
    /// True if the fault lasts until healed, even after its command exits.
    lasts: bool,
    /// The time at which healing became due.
    due: Option<Time>,
}

/// A change in the state of an `exec` fault.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct CommandEvent {
    /// The fault's index in the timeline.
    pub span: usize,
    pub what: CommandEventKind,
}

#[derive(Debug, PartialEq, Eq)]
pub(crate) enum CommandEventKind {
    /// A command exited or failed to start.
    Ended(Ended),
    /// The fault is over.
    Over,
}

/// All active `exec` faults. Clones share them.
#[derive(Clone)]
pub(crate) struct InjectedCommands {
    environment: Vec<(&'static str, String)>,
    list: Arc<Mutex<Vec<Injected>>>,
}

impl InjectedCommands {
    /// Creates an empty set whose commands get these environment variables.
    pub fn new(environment: Vec<(&'static str, String)>) -> InjectedCommands {
        InjectedCommands { environment, list: Arc::default() }
    }

    fn list(&self) -> MutexGuard<'_, Vec<Injected>> {
        self.list.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns a function that does what [`InjectedCommands::leave`] does, and blocks all later calls for good.
    pub fn last_resort(&self) -> Box<dyn FnOnce() + Send> {
        let commands = self.clone();
        Box::new(move || {
            let mut list = commands.list();
            // The times only appear in descriptions, which nobody will read.
            commands.leave_each(&mut list, Time::MAX);
            std::mem::forget(list);
        })
    }

    /// Starts a fault's command. `span` is the fault's index in the timeline.
    pub fn inject(
        &mut self,
        moment: Moment,
        commands: &Commands,
        lasts: bool,
        span: usize,
    ) -> Option<CommandEvent> {
        // The lock comes first, so that no command starts unknown to the last resort.
        let mut list = self.list();
        let started = shell::start(&commands.run, &self.environment, moment.at);
        let heal = commands.heal.clone();
        let (fault_task, failed) = either(started, span);
        list.push(Injected { moment, span, fault_task, heal, heal_task: None, lasts, due: None });
        failed
    }

    /// Marks a fault for healing. Its heal command starts when the fault command exits, or after
    /// [`WAIT_MAX`].
    pub fn heal(&mut self, now: Time, moment: Moment) {
        let id = |moment: &Moment| (moment.entry, moment.repetition);
        for injected in self.list().iter_mut().filter(|injected| id(&injected.moment) == id(&moment)) {
            injected.due = Some(now);
        }
    }

    /// Marks every fault for healing.
    pub fn heal_all(&mut self, now: Time) {
        for injected in self.list().iter_mut() {
            injected.due.get_or_insert(now);
        }
    }

    /// Reaps finished commands and starts those that are due.
    pub fn poll(&mut self, now: Time) -> Vec<CommandEvent> {
        let mut events = Vec::new();
        let environment = &self.environment;
        self.list().retain_mut(|injected| {
            let span = injected.span;
            for task in [&mut injected.fault_task, &mut injected.heal_task] {
                if let Some(ended) = task.as_mut().and_then(|task| task.ended(now)) {
                    *task = None;
                    events.push(CommandEvent { span, what: CommandEventKind::Ended(ended) });
                }
            }

            if let Some(due) = injected.due {
                let has_waited = injected.fault_task.is_none() || now.since(due) >= WAIT_MAX;
                match (&mut injected.heal, &mut injected.fault_task) {
                    (heal @ Some(_), _) if has_waited => {
                        let heal = heal.take().expect("matched Some");
                        let (heal_task, failed) = either(shell::start(&heal, environment, now), span);
                        injected.heal_task = heal_task;
                        events.extend(failed);
                    }
                    (None, Some(fault_task)) if injected.heal_task.is_none() => fault_task.terminate(),
                    _ => {}
                }
            }

            let goes_on = injected.fault_task.is_some()
                || injected.heal_task.is_some()
                || (injected.lasts && injected.due.is_none());
            if !goes_on {
                events.push(CommandEvent { span, what: CommandEventKind::Over });
            }
            goes_on
        });
        events
    }

    /// Terminates fault commands and starts any remaining heal commands. Running heal commands are reported
    /// but not killed, since one may be a restarted server.
    pub fn leave(&mut self, now: Time) -> Vec<(usize, String)> {
        self.leave_each(&mut self.list(), now)
    }

    fn leave_each(&self, list: &mut [Injected], now: Time) -> Vec<(usize, String)> {
        let mut left = Vec::new();
        for injected in list {
            if let Some(fault_task) = &mut injected.fault_task {
                fault_task.terminate();
            }
            if let Some(heal) = injected.heal.take() {
                match shell::start(&heal, &self.environment, now) {
                    Ok(heal_task) => injected.heal_task = Some(heal_task),
                    Err(ended) => left.push((injected.span, ended.what)),
                }
            }
            left.extend(
                injected.heal_task.as_mut().map(|heal_task| (injected.span, heal_task.still_runs(now))),
            );
        }
        left
    }
}

/// Splits a start result into a task or a failure event.
fn either(
    started: Result<RunningCommand, Ended>,
    span: usize,
) -> (Option<RunningCommand>, Option<CommandEvent>) {
    match started {
        Ok(task) => (Some(task), None),
        Err(ended) => (None, Some(CommandEvent { span, what: CommandEventKind::Ended(ended) })),
    }
}

#[cfg(test)]
mod tests {
    use trial_sorted::Sort;

    use trial_faults::FaultAction;

    use super::*;

    fn moment(entry: usize) -> Moment {
        Moment { at: Time::ZERO, entry, repetition: 0, what: FaultAction::Inject }
    }

    /// Waits for `count` events and returns them as text: a command's result, or `over`.
    fn told(all: &mut InjectedCommands, count: usize) -> Vec<String> {
        let mut told = Vec::new();
        while told.len() < count {
            told.extend(all.poll(Time::ZERO).into_iter().map(|event| match event.what {
                CommandEventKind::Ended(ended) => ended.what.replace(" ended after 0.0 s", ""),
                CommandEventKind::Over => "over".to_owned(),
            }));
            std::thread::yield_now();
        }
        told
    }

    fn commands(run: &str, heal: Option<&str>) -> Commands {
        Commands { run: run.to_owned(), heal: heal.map(str::to_owned) }
    }

    #[test]
    fn a_fault_is_healed_when_it_is_time() {
        let mut all = InjectedCommands::new(vec![("TRIAL_PREFIX", "trial-1-".to_owned())]);
        assert_eq!(
            all.inject(moment(0), &commands("echo stop", Some("echo go $TRIAL_PREFIX")), true, 0),
            None
        );
        assert_eq!(told(&mut all, 1), ["`echo stop` with exit status: 0: stop"]);
        assert_eq!(all.poll(Time::ZERO), []);
        all.heal(Time::ZERO, moment(1));
        assert_eq!(all.poll(Time::ZERO), [], "that was another");
        all.heal(Time::ZERO, moment(0));
        let healed = "`echo go $TRIAL_PREFIX` with exit status: 0: go trial-1-";
        assert_eq!(told(&mut all, 2), [healed, "over"]);
    }

    #[test]
    fn a_fault_without_a_duration_ends_with_its_command() {
        let mut all = InjectedCommands::new(vec![]);
        all.inject(moment(0), &commands("exit 3", None), false, 0);
        assert_eq!(told(&mut all, 2), ["`exit 3` with exit status: 3", "over"]);
    }

    #[test]
    fn a_command_is_terminated_when_its_fault_expires() {
        let mut all = InjectedCommands::new(vec![]);
        all.inject(moment(0), &commands("sleep 60; echo never", None), true, 0);
        assert_eq!(all.poll(Time::ZERO), []);
        all.heal(Time::ZERO, moment(0));
        assert_eq!(told(&mut all, 2), ["`sleep 60; echo never` because the fault expired", "over"]);
    }

    #[test]
    fn healing_waits_a_bounded_time_for_the_fault_command() {
        let mut all = InjectedCommands::new(vec![]);
        all.inject(moment(0), &commands("sleep 60", Some("echo healed")), true, 0);
        all.heal(Time::ZERO, moment(0));
        assert_eq!(all.poll(Time::ZERO), []);
        assert!(all.list()[0].heal_task.is_none());
        assert_eq!(all.poll(Time::ZERO + WAIT_MAX), []);
        assert!(all.list()[0].heal_task.is_some());
        all.leave(Time::ZERO);
        let mut all = told(&mut all, 3);
        all.stable_sort();
        assert_eq!(
            all,
            ["`echo healed` with exit status: 0: healed", "`sleep 60` because the fault expired", "over"]
        );
    }

    #[test]
    fn running_heal_commands_are_not_killed() {
        let mut all = InjectedCommands::new(vec![]);
        all.inject(moment(0), &commands("true", Some("echo $$; exec sleep 60")), true, 7);
        all.heal_all(Time::ZERO);
        assert_eq!(told(&mut all, 1), ["`true` with exit status: 0"]);
        let left = loop {
            let left = all.leave(Time::ZERO);
            if left.len() == 1 && left[0].1.contains("alone: ") {
                break left;
            }
        };
        let (span, what) = &left[0];
        assert!(*span == 7 && what.contains("is still running after 0.0 s and was left alone"), "{what}");
        let id = what.rsplit(' ').next().expect("it has said its id");
        std::process::Command::new("kill").arg(id).status().expect("there is such a command");
    }
}
