//! Tells how a connector's task came to run on no worker.

use trial_node::{Span, Time};
use trial_run_record::{Account, ChainStep, ClientPeriod, Expectation, SuspectSetting};
use trial_service_api::RunView;

use super::WorkersWatch;
use super::placement::Downtime;
use crate::Herder;
use crate::store::{ConfigState, Job};

impl WorkersWatch {
    /// Lists the tasks that have ever started, each with its longest downtime and whether it still exists.
    pub(super) fn downtimes(&self, run: &dyn RunView) -> Vec<(&Job, Option<Downtime>, bool)> {
        let newest = self.newest_configs(run);
        let tasks = self.tasks.iter().map(|(job, task)| {
            let exists = newest.is_none_or(|configs| configs.has(job));
            (job, task.longest_down(exists.then(|| run.now())), exists)
        });
        tasks.collect()
    }

    fn newest_configs<'a>(&'a self, run: &'a dyn RunView) -> Option<&'a ConfigState> {
        let ready = self.herders(run, true).into_iter().filter(|herder| herder.is_ready());
        ready
            .map(Herder::configs)
            .max_by_key(|configs| configs.offset)
            .or(self.are_real().then_some(&self.real.configs))
    }

    /// Returns the time since the scenario started a connector if one of its tasks has never run, and otherwise zero.
    pub(crate) fn unstarted_for(&self, run: &dyn RunView, connector: &str) -> Span {
        let has_run = |job: &Job| self.tasks.get(job).is_some_and(|task| task.has_run);
        let is_own = |job: &Job| matches!(job, Job::Task(_)) && job.connector() == connector;
        let configs = self.newest_configs(run);
        let lacks_one = configs.is_some_and(|it| it.jobs().any(|job| is_own(&job) && !has_run(&job)));

        // A sound connector may have nothing to do, and then makes no tasks.
        let is_sound = configs.is_some() && self.connectors.get(connector).is_some_and(|it| it.failures == 0);
        let lacks_all = !is_sound && !self.tasks.keys().any(|job| is_own(job) && has_run(job));

        let start = self.starts.get(connector).filter(|_| lacks_one || lacks_all);
        start.map_or(Span::ZERO, |start| run.now().since(*start))
    }

    /// Accounts for the longest downtime of a connector's tasks, which has broken `expectation`. If the task waited
    /// for a lost worker, `delay` is to blame.
    pub(crate) fn downtime_account(
        &self,
        run: &dyn RunView,
        connector: &str,
        expectation: &Expectation,
        delay: Option<SuspectSetting>,
    ) -> Option<Account> {
        let account = |at: Time, steps| Account {
            property: expectation.what.clone(),
            expectation: Some(expectation.id.clone()),
            at_ns: at.0,
            steps,
            settings: Vec::new(),
            hindered: Vec::new(),
        };
        let step =
            |at: Time, what: String| ChainStep { at_ns: at.0, what: format!("by {}, {what}", at.in_words()) };

        let unstarted = self.unstarted_for(run, connector);
        if unstarted > Span::ZERO {
            let now = run.now();
            let period = |host: &String| ClientPeriod {
                host: host.clone(),
                from_ns: now.0 - unstarted.0,
                to_ns: now.0,
            };
            let what = format!("a task of connector {connector} had never started");
            return Some(Account {
                hindered: self.hosts.iter().map(period).collect(),
                ..account(now, vec![step(now, what)])
            });
        }

        let own = self.downtimes(run).into_iter().filter(|(job, ..)| job.connector() == connector);
        let (job, down) =
            own.filter_map(|(job, down, _)| Some((job, down?))).max_by_key(|(_, down)| down.length())?;
        let host = &self.hosts[down.host];

        let wait = down.delay.map(|(at, delay)| {
            step(at, format!("the leader had put off the next rebalance for {}", delay.in_words()))
        });
        let start = step(down.from, format!("{job} no longer ran on {host}"));
        let end = step(down.to, format!("it had been on no worker for {}", down.length().in_words()));

        Some(Account {
            settings: Vec::from_iter(delay.filter(|_| down.delay.is_some())),
            hindered: vec![ClientPeriod { host: host.clone(), from_ns: down.from.0, to_ns: down.to.0 }],
            ..account(down.to, [Some(start), wait, Some(end)].into_iter().flatten().collect())
        })
    }
}
