//! Puts faults and harm into words.

use trial_node::Span;
use trial_process::{WriteAim, WriteKind};
use trial_promises::{Comparison, Harm, HarmKind};
use trial_scenarios::app_host;
use trial_text::format::counted;
use trial_wire::ApiKey;

use crate::TestPlan;
use crate::attempt::Findings;
use crate::catch_up::Stall;
use crate::diagnosis::{is_only_sent, is_only_stored};
use crate::plan::Drive;
use crate::rig::Seen;
use crate::script::Strike;
use crate::tries::{Aim, BrokerFault, Moment, Script, Try, side};

/// Describes what a script does, in the past tense. `who` is the instance that it hits.
fn fault(script: &Script, who: &str, place: Option<&str>) -> String {
    let when = |moment: &Moment| match moment {
        Moment::Request(aim) => at(aim),
        Moment::Write(aim) => at_write(*aim, place),
    };
    match script {
        Script::Calm { is_varied: false } => "there were no faults".to_owned(),
        Script::Calm { is_varied: true } => {
            "there were no faults, and the input came in other batches".to_owned()
        }
        Script::Kill(moment, _) => format!("{who} was killed {}", when(moment)),
        Script::KillInFirstBatch(..) => format!("{who} was killed when its very first input arrived"),
        Script::KillWhileProcessing(kills, _) => {
            format!("{who} was killed {} times, each while it processed input", kills.len())
        }
        Script::Restart(Some(aim), _) => format!("{who} got SIGTERM {}, and was started again", at(aim)),
        Script::Restart(None, _) => format!("{who} got SIGTERM while idle, and was started again"),
        Script::Pause(moment, lasts) => format!("{who} was frozen {}, for {}", when(moment), seconds(*lasts)),
        Script::Zombie(moment) => {
            format!("{who} was frozen {}, and woke up beside its replacement", when(moment))
        }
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
        Script::KillWhileRefused(aim, ..) => format!("{who} was killed while {} refused writes", topic(aim)),
        Script::AbortedInput => "a transaction in the input was aborted".to_owned(),
        Script::Resend => "some inputs were sent twice".to_owned(),
        Script::Broker(_, BrokerFault::KillLeader(partition)) => {
            format!("the leader of {partition} was killed")
        }
        Script::Broker(aim, BrokerFault::IsolateLeader(_)) => {
            format!("a leader of {} was cut off from its followers", topic(aim))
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
        Script::Chain(chain) => chain.words(who),
        Script::AsWritten => "the scenario's own faults fired".to_owned(),
    }
}

/// Returns true if the words for a script have the running process that it hits as their subject.
pub(crate) fn opens_with_process(script: &Script) -> bool {
    match script {
        Script::Kill(..)
        | Script::KillInFirstBatch(..)
        | Script::KillWhileProcessing(..)
        | Script::KillWhileRefused(..)
        | Script::Restart(..)
        | Script::Pause(..)
        | Script::Zombie(_) => true,
        Script::Chain(chain) => chain.opens_with_process(),
        _ => false,
    }
}

/// Names the moment of a harm, as the end of a sentence.
pub(crate) fn moment(plan: &TestPlan, it: &Try, strike: Option<&Strike>) -> String {
    let Some(strike) = strike else { return "without any fault".to_owned() };
    format!("after {}", fired(plan, it, strike, &who(plan, it.target, strike.instance)))
}

/// Describes the fault that hit `who`.
pub(crate) fn fired(plan: &TestPlan, it: &Try, strike: &Strike, who: &str) -> String {
    let fault = fault(&it.script, who, strike.place.as_deref());
    let fault = fault
        + &it.focus.as_ref().map(|topic| format!(" (while it worked on `{topic}`)")).unwrap_or_default();
    match it.script {
        Script::Kill(_, downtime) if downtime > plan.timing.min_downtime => {
            format!("{fault}, and stayed down for {}", seconds(downtime))
        }
        _ => fault,
    }
}

/// Describes a try with all that tells it from others of its name.
pub(crate) fn about(plan: &TestPlan, it: &Try) -> String {
    let mut about = fault(&it.script, plan.name_among_others(it.target).unwrap_or("an instance"), None);
    if let Script::Kill(_, downtime) = it.script {
        about += &format!(", and stayed down for {}", seconds(downtime));
    }
    about.extend(it.focus.as_ref().map(|topic| format!("; while it worked on `{topic}`")));
    about
}

/// Names an instance of an application.
pub(crate) fn who(plan: &TestPlan, app: usize, instance: u32) -> String {
    let host = app_host(instance);
    plan.name_among_others(app).map_or(host.clone(), |name| format!("{name} ({host})"))
}

/// `place` is the file or the port, once the write has been reached.
pub(crate) fn at_write(aim: WriteAim, place: Option<&str>) -> String {
    let to = match aim.kind {
        WriteKind::Database => "a database",
        WriteKind::Http => "an HTTP service",
        WriteKind::File => "a file",
    };
    let place = place.map(|place| format!(" ({place})")).unwrap_or_default();
    format!("just {} write {} of a batch to {to}{place}", side(aim.is_after), aim.nth)
}

/// Describes the last end that nobody asked for, with the process's own words.
pub(crate) fn exit(seen: &Seen, when: &str) -> Option<String> {
    let (_, exit) = seen.exits.last()?;
    let said = seen.last_words.as_ref().map(|words| format!(", and said: {words}")).unwrap_or_default();
    Some(format!("{exit} {when}{said}"))
}

/// Returns the advice for an application that may have found the files of an earlier test case.
pub(crate) fn leftover_state(plan: &TestPlan) -> &'static str {
    match plan.has_own_folder {
        true => "",
        false => ". If it keeps state in its working folder, give each test case its own with --own-folder",
    }
}

pub(crate) fn service(kind: WriteKind) -> &'static str {
    if kind == WriteKind::Http { "the HTTP service" } else { "the database" }
}

pub(crate) fn healed(fault: &str) -> String {
    format!("Trial ended the fault \"{fault}\", because no application could be sure to finish under it")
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
            _ if plan.drive() == Drive::Itself => "record",
            _ if plan.drive() == Drive::Requests => "request",
            Comparison::Values if plan.drive() == Drive::Streams && harms[0].input.is_none() => "output",
            Comparison::Values | Comparison::Ids => "input",
            Comparison::Outputs | Comparison::Table => "output",
        };
        let half = match (harms.iter().all(is_only_stored), harms.iter().all(is_only_sent)) {
            (true, _) if !plan.sink.topics.is_empty() => Some("stored, but lost on the way to Kafka"),
            (_, true) if plan.sink.command.is_some() => Some("sent to Kafka, but lost in the database"),
            _ => None,
        };
        let lost = half.unwrap_or("lost");
        let (subject, verb, rest) = match harms[0].kind {
            HarmKind::Lost if plan.drive() == Drive::Requests => ("accepted request", true, lost),
            HarmKind::Partial if half.is_some() => ("unconfirmed request", true, lost),
            HarmKind::Partial => ("unconfirmed request", false, "took effect only in part"),
            HarmKind::Lost if plan.drive() == Drive::Itself => ("acknowledged record", true, lost),
            HarmKind::Lost => (subject, true, lost),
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
    let hint = findings.version_hint.as_ref().map(|hint| format!(" Hint: {hint}.")).unwrap_or_default();
    let (refusal, findings) = (findings.last_refusal.as_deref().unwrap_or("none"), &findings.caught);
    if findings.stall == Some(Stall::Refusing) {
        return format!(
            "The application accepted no more requests {moment}. Its last answer was: {refusal}{hint}"
        );
    }
    if findings.has_idled {
        return format!("The application acknowledged nothing more {moment}.");
    }

    let how =
        if findings.stall == Some(Stall::Crashing) { "kept failing" } else { "stopped making progress" };
    let cure = match findings.unreached {
        0 => "It caught up only when Trial restarted it.".to_owned(),
        count if !findings.offers.is_empty() => format!("{} never came.", counted(count as u64, "result")),
        count => format!("A restart did not help; {} never came.", counted(count as u64, "result")),
    };
    format!("The application {how} {moment}. {cure}{hint}")
}
