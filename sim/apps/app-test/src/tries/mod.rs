//! The tries: what each does, its name, and the user's choice among them.
//!
//! With several apps, a try's name begins with the app's, as in `billing/kill-after:EndTxn`, and `--only` takes either
//! part.
//!
//! To add a test case, add a `Script` and give it a place in the menu. The compiler asks for its steps and its words.

mod menu;
mod names;
mod writes;

use serde_json::{Value as Json, json};
use trial_node::Span;
use trial_process::{WriteAim, WriteKind};
use trial_sorted::SortedSet;
use trial_wire::ApiKey;

use self::menu::Menu;
pub use self::names::skip_warnings;
pub(crate) use self::writes::WriteRates;
use crate::baseline::Baseline;
use crate::chain::{self, Chain, Repertoire};
use crate::conduct::{Conduct, Write};
use crate::obstacle::Obstacle;
use crate::{Selection, TestPlan};

/// The longest that a try waits on the real clock. It is past the transaction timeout of 60 s.
pub(crate) const OUTAGE_MAX_SLOW: Span = Span::from_secs(70);

/// One run of the application.
#[derive(Clone, Debug)]
pub(crate) struct Try {
    pub name: String,
    pub seed: u64,
    /// Picks the order of the application's threads, and varies the cluster's seed. The first is 1.
    pub order: u64,
    /// True if it only checks that a failure repeats. The application then gets another environment.
    pub is_repetition: bool,
    pub script: Script,
    /// The application at which it is aimed.
    pub target: usize,
    /// The topic whose records the application is working on when the fault strikes, if it has several.
    pub focus: Option<String>,
}

/// The things that Trial does to the application in a try.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Script {
    /// Nothing. A varied run has other batches, offsets and instance numbers, to show what depends on those.
    Calm {
        is_varied: bool,
    },
    /// Here and below, the last span of a kill, a restart or a pause is its downtime.
    Kill(Moment, Span),
    /// Kills it when its very first input arrives, before it can have a position.
    KillInFirstBatch(Aim, Span),
    /// Kills it at each of these percentages of its work on a wave.
    KillWhileProcessing(Vec<u64>, Span),
    /// SIGTERM, at a request or while it is idle.
    Restart(Option<Aim>, Span),
    Pause(Moment, Span),
    Zombie(Moment),
    /// Adds a member to the group while the response to this request is held up, or while input flows.
    Join(Option<Aim>),
    CloseAfter(Aim),
    LoseResponses(Aim, Span),
    Error(Aim, &'static str),
    RefuseWrites(Aim, Span),
    KillWhileRefused(Aim, Span, Span),
    AbortedInput,
    Resend,
    Broker(Aim, BrokerFault),
    RollingRestart,
    Chain(Chain),
    /// The scenario's own faults.
    AsWritten,
}

/// A failure of the cluster.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum BrokerFault {
    KillLeader(String),
    /// The leader of this partition loses its followers, but clients still reach it. With weak `acks`, the partition of
    /// the request takes its place.
    IsolateLeader(String),
    KillGroupCoordinator(String),
    KillTransactionCoordinator(String),
    /// The share coordinator of a group in a partition, as in `workers:jobs-0`.
    KillShareCoordinator(String),
}

/// The point in its work at which a process is hit.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum Moment {
    Request(Aim),
    Write(WriteAim),
}

/// The request at which a fault strikes.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Aim {
    pub is_after: bool,
    pub api: ApiKey,
    pub topic: Option<String>,
    pub nth: u64,
    /// The request that comes next without faults, if it is aimed after one.
    pub next: Option<ApiKey>,
}

impl Aim {
    fn before(write: &Write) -> Aim {
        Aim { is_after: false, api: write.api, topic: write.topic.clone(), nth: 1, next: None }
    }

    fn after(write: &Write) -> Aim {
        // A producer sends a transaction's records and its offsets side by side, so neither surely comes next.
        let is_of_offsets = |api| matches!(api, ApiKey::AddOffsetsToTxn | ApiKey::TxnOffsetCommit);
        let next = write
            .followed_by
            .filter(|next| *next == ApiKey::EndTxn || is_of_offsets(*next) == is_of_offsets(write.api));
        Aim { is_after: true, next, ..Aim::before(write) }
    }

    pub fn after_input(topic: &str, conduct: &Conduct) -> Aim {
        Aim { is_after: true, api: conduct.fetch_api(), topic: Some(topic.to_owned()), nth: 1, next: None }
    }

    /// Writes it as the `when` of a fault.
    pub fn to_json(&self) -> Json {
        let mut when = json!({ self.side(): format!("{:?}", self.api), "nth": self.nth });
        if let Some(topic) = &self.topic {
            when["topic"] = topic.as_str().into();
        }
        when
    }

    pub fn side(&self) -> &'static str {
        side(self.is_after)
    }
}

pub(crate) fn side(is_after: bool) -> &'static str {
    if is_after { "after" } else { "before" }
}

impl Script {
    fn name(&self) -> String {
        let aimed = |verb: &str, aim: &Aim| format!("{verb}-{}:{:?}", aim.side(), aim.api);
        let at = |verb: &str, moment: &Moment| match moment {
            Moment::Request(aim) => aimed(verb, aim),
            Moment::Write(aim) => {
                let kind = match aim.kind {
                    WriteKind::Database => "database",
                    WriteKind::Http => "http",
                    WriteKind::File => "file",
                };
                format!("{verb}-{}:{kind}", side(aim.is_after))
            }
        };

        match self {
            Script::Calm { .. } => "no-faults".to_owned(),
            Script::Kill(moment, _) => at("kill", moment),
            Script::KillInFirstBatch(..) => "kill-in-first-batch".to_owned(),
            Script::KillWhileProcessing(..) => "kill-while-processing".to_owned(),
            Script::Restart(None, _) => "restart-when-idle".to_owned(),
            Script::Restart(Some(aim), _) => aimed("restart", aim),
            Script::Pause(moment, _) => at("pause", moment),
            Script::Zombie(moment) => at("zombie", moment),
            Script::Join(None) => "join-under-load".to_owned(),
            Script::Join(Some(aim)) => format!("join-during:{:?}", aim.api),
            Script::CloseAfter(aim) => aimed("close", aim),
            Script::LoseResponses(aim, _) => format!("lose-response:{:?}", aim.api),
            Script::Error(aim, _) => format!("error:{:?}", aim.api),
            Script::RefuseWrites(..) => "refuse-writes".to_owned(),
            Script::KillWhileRefused(..) => "kill-while-refused".to_owned(),
            Script::AbortedInput => "aborted-input".to_owned(),
            Script::Resend => "resend".to_owned(),
            Script::Broker(_, BrokerFault::KillLeader(_)) => "broker-kill:leader".to_owned(),
            Script::Broker(_, BrokerFault::IsolateLeader(_)) => "broker-isolate:leader".to_owned(),
            Script::Broker(_, BrokerFault::KillGroupCoordinator(_)) => {
                "broker-kill:group-coordinator".to_owned()
            }
            Script::Broker(_, BrokerFault::KillShareCoordinator(_)) => {
                "broker-kill:share-coordinator".to_owned()
            }
            Script::Broker(_, BrokerFault::KillTransactionCoordinator(_)) => {
                "broker-kill:transaction-coordinator".to_owned()
            }
            Script::RollingRestart => "broker-rolling-restart".to_owned(),
            Script::Chain(chain) => chain.to_string(),
            Script::AsWritten => "scenario".to_owned(),
        }
    }

    pub fn with_seed(self, seed: u64) -> Try {
        Try { name: self.name(), seed, order: 1, is_repetition: false, script: self, target: 0, focus: None }
    }

    pub fn aimed_at(self, plan: &TestPlan, app: usize) -> Try {
        let it = self.with_seed(plan.selection.seed);
        let prefix = plan.name_among_others(app).map(|name| format!("{name}/")).unwrap_or_default();
        Try { name: prefix + &it.name, target: app, ..it }
    }

    pub fn may_remove_broker(&self) -> bool {
        match self {
            Script::Chain(chain) => chain.steps().any(|step| step.role.is_some()),
            other => matches!(other, Script::Broker(..) | Script::RollingRestart | Script::AsWritten),
        }
    }

    /// Returns the write to a database, a file or a service at which it strikes.
    pub fn write(&self) -> Option<WriteAim> {
        match self {
            Script::Kill(Moment::Write(aim), _)
            | Script::Pause(Moment::Write(aim), _)
            | Script::Zombie(Moment::Write(aim)) => Some(*aim),
            _ => None,
        }
    }

    /// Returns the topic of the Produce at which it kills, or which it refuses.
    fn written_topic(&self) -> Option<&String> {
        match self {
            Script::Kill(Moment::Request(aim), _)
            | Script::KillWhileRefused(aim, ..)
            | Script::RefuseWrites(aim, _) => aim.topic.as_ref(),
            _ => None,
        }
    }

    /// Returns the time for which it keeps a process down or frozen.
    pub fn downtime(&self) -> Option<Span> {
        match self {
            Script::Kill(_, downtime)
            | Script::KillInFirstBatch(_, downtime)
            | Script::KillWhileProcessing(_, downtime)
            | Script::Restart(_, downtime)
            | Script::Pause(_, downtime)
            | Script::KillWhileRefused(.., downtime) => Some(*downtime),
            _ => None,
        }
    }
}

/// Lists every try that suits the application.
pub(crate) fn all(plan: &TestPlan, baseline: &Baseline) -> Vec<Try> {
    let apps = (0..plan.apps.len()).filter(|app| !plan.apps[*app].is_mock);
    let aimed = apps.clone().flat_map(|app| Menu::new(plan, baseline, app).tries());
    let chains = apps.flat_map(|app| {
        let chains = Repertoire { plan, baseline, app }.defaults();
        chains.into_iter().map(move |chain| Script::Chain(chain).aimed_at(plan, app))
    });

    let Selection { seed, seeds, .. } = plan.selection;

    let has_own = plan.scenario.as_ref().is_some_and(|scenario| {
        !scenario.faults.is_empty() || scenario.nemesis.is_some() || !scenario.admin.is_empty()
    });
    let own =
        (0..seeds).filter(|_| has_own).map(|index| Script::AsWritten.with_seed(seed.wrapping_add(index)));
    own.chain(aimed).chain([Script::RollingRestart.with_seed(seed)]).chain(chains).collect()
}

/// Reads the chains that `--only` spells out.
pub(crate) fn spelled_out(plan: &TestPlan) -> Result<Vec<Try>, Obstacle> {
    let read = |(name, steps): (&str, &str)| {
        let refuse = |what: String| Obstacle::new(format!("--only {}{steps}: {what}", chain::PREFIX));
        let app = plan.apps.iter().position(|app| !app.is_mock && (name.is_empty() || name == app.name));
        let app = app.ok_or_else(|| refuse(format!("no application is called {name:?}")))?;
        Ok(Script::Chain(steps.parse().map_err(refuse)?).aimed_at(plan, app))
    };
    plan.selection.only.iter().filter_map(|word| split_chain(word)).map(read).collect()
}

/// Returns true for a name that lists the steps of its chain.
pub(crate) fn is_spelled_out(name: &str) -> bool {
    split_chain(name).is_some()
}

/// Returns the name of the application, which may be empty, and the steps.
fn split_chain(word: &str) -> Option<(&str, &str)> {
    let (app, name) = word.trim().split_once('/').unwrap_or(("", word.trim()));
    let (start, steps) = name.split_at_checked(chain::PREFIX.len())?;
    start.eq_ignore_ascii_case(chain::PREFIX).then_some((app, steps))
}

/// Keeps the tries that the user selected, and adds those that they spelled out.
pub(crate) fn select(mut tries: Vec<Try>, plan: &TestPlan) -> Result<Vec<Try>, Obstacle> {
    let selection = &plan.selection;
    let is_known = |word: &str| {
        selects(word, "no-faults") || is_spelled_out(word) || tries.iter().any(|it| selects(word, &it.name))
    };
    // Another unknown word may be the very reason why the test has left the scheduler.
    let unknown = selection.only.iter().filter(|word| !is_known(word));
    if let Some(unknown) = unknown.min_by_key(|word| selects(word, "slow-threads")) {
        let names = Vec::from_iter(SortedSet::from_iter(tries.iter().map(|it| it.name.as_str())));
        let bound = if selects(unknown, "slow-threads") && !plan.takes_turns() {
            " without the scheduler"
        } else if plan.timing.max_downtime.is_some() {
            " with this --max-downtime"
        } else {
            ""
        };
        return Err(Obstacle::new(format!(
            "--only {unknown}: this application gets no such test case{bound}; it gets {}",
            names.join(", ")
        )));
    }

    let is_among = |words: &[String], name: &str| words.iter().any(|word| selects(word, name));
    tries.retain(|it| selection.only.is_empty() || is_among(&selection.only, &it.name));
    tries.retain(|it| !is_among(&selection.skip, &it.name));
    tries.extend(spelled_out(plan)?);
    Ok(tries)
}

/// A name may begin with that of its application, as in `billing/kill-after:EndTxn`. A word may leave out either part.
pub(crate) fn selects(word: &str, name: &str) -> bool {
    let [word, name] = [word, name].map(|text| text.trim().to_ascii_lowercase().replace('_', "-"));
    let (app, fault) = name.rsplit_once('/').unwrap_or(("", &name));
    let start = word.strip_prefix(app).and_then(|rest| rest.strip_prefix('/')).unwrap_or(&word);
    word == app
        || fault.strip_prefix(start).is_some_and(|rest| rest.is_empty() || rest.starts_with([':', '-']))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_selects_the_tries_that_continue_it() {
        for word in ["kill", "kill-after", "KILL_AFTER:endtxn"] {
            assert!(selects(word, "kill-after:EndTxn"), "{word}");
        }
        for (word, is_selected) in
            [("a_b", true), ("a_b/kill", true), ("kill", true), ("a", false), ("a/kill", false)]
        {
            assert_eq!(selects(word, "a_b/kill-after:EndTxn"), is_selected, "{word}");
        }
        for word in ["kil", "after", "kill-after:End", "kill-before"] {
            assert!(!selects(word, "kill-after:EndTxn"), "{word}");
        }
    }
}
