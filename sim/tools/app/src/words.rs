//! Puts faults and harm into words.

use trial_delivery::{Comparison, Harm, HarmKind};
use trial_node::Span;
use trial_scenarios::app_host;
use trial_text::format::counted;
use trial_wire::ApiKey;

use crate::TestPlan;
use crate::attempt::Findings;
use crate::catch_up::Stall;
use crate::script::Strike;
use crate::tries::{Aim, BrokerFault, Script};

/// Describes what a script does, in the past tense. `who` is the instance that it hits.
pub(crate) fn fault(script: &Script, who: &str) -> String {
    match script {
        Script::Calm { is_varied: false } => "there were no faults".to_owned(),
        Script::Calm { is_varied: true } => {
            "there were no faults, and the input came in other batches".to_owned()
        }
        Script::Kill(aim) => format!("{who} was killed {}", at(aim)),
        Script::KillWhileProcessing(kills) => {
            format!("{who} was killed {} times, each while it processed input", kills.len())
        }
        Script::Restart(Some(aim)) => format!("{who} got SIGTERM {}, and was started again", at(aim)),
        Script::Restart(None) => format!("{who} got SIGTERM while idle, and was started again"),
        Script::Pause(aim) => format!("{who} was frozen {}, for longer than its session", at(aim)),
        Script::Zombie(aim) => format!("{who} was frozen {}, and woke up beside its replacement", at(aim)),
        Script::Join(Some(aim)) => {
            format!("{who} joined the group while another member waited for its {:?}", aim.api)
        }
        Script::Join(None) => format!("{who} joined the group under load"),
        Script::CloseAfter(aim) => format!("a connection closed between a {:?} and its response", aim.api),
        Script::LoseResponses(aim, lasts) => {
            format!("the responses to {:?} were lost for {}", aim.api, seconds(*lasts))
        }
        Script::Error(aim, error) => format!("one {:?} was answered with {error}", aim.api),
        Script::RefuseWrites(aim, lasts) => format!("{} refused writes for {}", topic(aim), seconds(*lasts)),
        Script::KillWhileRefused(aim, _) => format!("{who} was killed while {} refused writes", topic(aim)),
        Script::AbortedInput => "a transaction in the input was aborted".to_owned(),
        Script::Resend => "some inputs were sent twice".to_owned(),
        Script::Broker(_, BrokerFault::KillLeader(partition)) => {
            format!("the leader of {partition} was killed")
        }
        Script::Broker(_, BrokerFault::IsolateLeader(partition)) => {
            format!("the leader of {partition} was cut off from its followers")
        }
        Script::Broker(_, BrokerFault::KillGroupCoordinator(_)) => {
            "the group's coordinator was killed".to_owned()
        }
        Script::Broker(_, BrokerFault::KillShareCoordinator(_)) => {
            "the share coordinator was killed".to_owned()
        }
        Script::Broker(_, BrokerFault::KillTransactionCoordinator(_)) => {
            "the transaction's coordinator was killed".to_owned()
        }
        Script::RollingRestart => "the brokers were restarted one by one".to_owned(),
        Script::AsWritten => "the scenario's own faults struck".to_owned(),
    }
}

/// Names the moment of a harm, as the end of a sentence.
pub(crate) fn moment(script: &Script, strike: Option<&Strike>) -> String {
    match strike {
        Some(strike) => format!("after {}", fault(script, &app_host(strike.instance))),
        None => "without any fault".to_owned(),
    }
}

fn at(aim: &Aim) -> String {
    let request = match aim.api {
        ApiKey::Produce => format!("Produce to {}", topic(aim)),
        api => format!("{api:?}"),
    };
    match aim.next {
        Some(next) => format!("between its {request} and its {next:?}"),
        None => format!("just {} its {request}", aim.side()),
    }
}

pub(crate) fn seconds(span: Span) -> String {
    format!("{} s", span.as_millis() / 1000)
}

fn topic(aim: &Aim) -> String {
    format!("`{}`", aim.topic.as_deref().unwrap_or_default())
}

/// Sums up harms that are sorted by kind, as the start of a sentence.
pub(crate) fn harm(plan: &TestPlan, harms: &[Harm]) -> String {
    let of_kind = |harms: &[Harm]| {
        let subject = match plan.comparison {
            _ if plan.input_topic.is_none() => "record",
            Comparison::Values | Comparison::Ids => "input",
            Comparison::Outputs | Comparison::Table => "output",
        };
        let (subject, verb, rest) = match harms[0].kind {
            HarmKind::Lost if plan.input_topic.is_none() => ("acknowledged record", true, "lost"),
            HarmKind::Lost => (subject, true, "lost"),
            HarmKind::Twice => (subject, true, "written twice"),
            HarmKind::Invented if plan.comparison == Comparison::Outputs => {
                ("output", true, "not among those of a run without faults")
            }
            HarmKind::Invented => ("output", false, "came from no committed input"),
            HarmKind::Changed if plan.comparison == Comparison::Table => {
                ("key", false, "ended with a wrong value")
            }
            HarmKind::Changed => ("output", false, "differed from a run without faults"),
            HarmKind::OutOfOrder => ("output", true, "out of order"),
        };

        let verb = [["", ""], ["were ", "was "]][usize::from(verb)][usize::from(harms.len() == 1)];
        format!("{} {verb}{rest}", counted(harms.len() as u64, subject))
    };
    Vec::from_iter(harms.chunk_by(|a, b| a.kind == b.kind).map(of_kind)).join(" and ")
}

/// Describes an application that stopped making progress.
pub(crate) fn stall(findings: &Findings, moment: &str) -> String {
    if findings.has_idled {
        return format!("The application acknowledged nothing more {moment}.");
    }

    let how =
        if findings.stall == Some(Stall::Crashing) { "kept failing" } else { "stopped making progress" };
    let cure = match findings.unreached {
        0 => "It caught up only when Trial restarted it.".to_owned(),
        count => format!("A restart did not help; {} never came.", counted(count as u64, "result")),
    };
    format!("The application {how} {moment}. {cure}")
}
