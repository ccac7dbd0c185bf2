//! What outages, `trial why` and `trial inspect` say about share groups and streams groups.

use trial_explain::{Debugger, Fact, Recording, WhyQuestion, answer};
use trial_reports::{Mishandling, Outage, ReasonKind, RunRecord};
use trial_runner::{Detail, ReadScenario, Run, RunOptions};
use trial_scenarios::Scenario;

use crate::share::FILE;

const DEAD_LETTERS: &str = r#"
[[share_group]]
name = "workers"
config = { "share.delivery.count.limit" = 3, "errors.deadletterqueue.topic.name" = "dlq.jobs" }
"#;

struct Case(Recording, RunRecord);

impl Case {
    fn of(file: &str, settings: &[&str]) -> Case {
        let settings = Vec::from_iter(settings.iter().map(|setting| setting.parse().unwrap()));
        let scenario = Scenario::from_toml("s.toml", file).unwrap().with_settings(&settings).unwrap();
        let options = RunOptions { detail: Detail::Full, seed: 1, ..RunOptions::default() };
        let finished = Run::new(scenario, options).unwrap().finish(&mut |_| {}).unwrap();
        Case(finished.recording.unwrap(), finished.record)
    }

    /// Runs [`FILE`] with a dead letter queue on a broker that has nothing else.
    fn with_queue(rest: &str, settings: &[&str]) -> Case {
        let topics = r#"replication_factor = 1, assignments = [["broker-1"]] },
            { name = "dlq.jobs", partitions = 1, replication_factor = 1, assignments = [["broker-4"]], config = { "errors.deadletterqueue.group.enable" = true } }]"#;
        let file =
            FILE.replace("replication_factor = 3 }]", topics).replace("nodes = 3", "nodes = 4\ncombined = 3");
        Case::of(&format!("{file}{rest}{DEAD_LETTERS}"), settings)
    }

    #[track_caller]
    fn says(&self, question: WhyQuestion, phrases: &[&str]) {
        let said = answer(&self.0, &self.1, &question).unwrap().to_string();
        assert!(phrases.iter().all(|phrase| said.contains(phrase)), "{said}");
    }

    /// Returns the snapshot with single spaces between its words.
    fn shown_at(&self, time: &str) -> String {
        let mut debugger = Debugger::new(&self.0, &self.1);
        debugger.goto(time).unwrap();
        Vec::from_iter(debugger.execute("show").unwrap().unwrap().split_whitespace()).join(" ")
    }

    #[track_caller]
    fn outage(&self, name: &str) -> &Outage {
        let found = self.1.outages.iter().find(|it| it.name == name);
        found.unwrap_or_else(|| panic!("{:#?}", self.1.outages))
    }
}

#[test]
fn a_poisoned_record_is_followed_into_the_dead_letter_queue() {
    let case = Case::with_queue("poison_percent = 1", &[]);
    let cause = "share-0 released them 3 times (poison_percent=1)";
    let harm = "gave up on 1 record at the delivery limit (now in its dead letter queue)";
    case.says(WhyQuestion::Mishandled(Mishandling::Dropped), &[harm, cause]);
    case.says(WhyQuestion::ReadAgain, &["delivered records again 2 times", "released them 2 times"]);

    let fate = "delivered 3 times, to share-0, and went to the dead letter queue dlq.jobs";
    case.says(WhyQuestion::Record("jobs-0@7".into()), &[fate, "with delivery count 3", "asked to release"]);
    case.says(
        WhyQuestion::Record("jobs-0@8".into()),
        &["delivered once, to share-0, and share-0 accepted it"],
    );
    case.says(WhyQuestion::Stall(Some("workers".into())), &["There was no stall"]);

    let shown = case.shown_at("10s");
    assert!(shown.contains("workers stable share "), "{shown}");
}

#[test]
fn expired_locks_are_the_guess_for_redeliveries_and_a_busy_worker_makes_a_wait() {
    let locks = ["group.share.min.record.lock.duration.ms=1000", "group.share.record.lock.duration.ms=1000"];
    let settings = [&locks[..], &["workload.produce.rate=1/s", "duration=8s"]].concat();
    let case = Case::of(&format!("{FILE}processing_time = '2500ms'"), &settings);
    case.says(
        WhyQuestion::ReadAgain,
        &["expired before an acknowledgement (share.record.lock.duration.ms=1000)"],
    );
    case.says(WhyQuestion::Stall(None), &["Share group workers got no new record of jobs-0 for"]);
}

#[test]
fn a_dead_letter_queue_that_is_out_stalls_the_group() {
    let rest = "poison_percent = 10\n[[fault]]\nat = '6s'\nkill = 'broker-4'\nfor = '6s'";
    let case =
        Case::with_queue(rest, &["workload.produce.rate=50/s", "group.share.partition.max.record.locks=100"]);
    assert!(!case.outage("dlq.jobs").unnoticed);
    case.says(
        WhyQuestion::Stall(None),
        &["Share group workers had an outage", "dead letters for dlq.jobs-0"],
    );
}

#[test]
fn a_dead_follower_of_the_share_state_is_a_reason() {
    let rest = "[[fault]]\nat = '8s'\npower_off = { followers_of = '__share_group_state-0' }\nfor = '4s'";
    let case = Case::with_queue(rest, &[]);
    case.says(WhyQuestion::Stall(None), &["share state in __share_group_state-0: the leader waited for"]);
}

#[test]
fn a_worker_that_waits_for_a_dead_leader_is_an_outage() {
    let rest = "[[fault]]\nat = '8s'\npower_off = { leader_of = 'jobs-0' }\nfor = '30s'";
    let settings = ["broker.session.timeout.ms=3000", "producer.request.timeout.ms=1000"];
    let case = Case::of(&format!("{FILE}{rest}"), &settings);
    let outage = case.outage("share group workers");
    assert!(outage.reasons.iter().any(|it| it.kind == ReasonKind::DeadConnection), "{outage:?}");
}

#[test]
fn a_full_poll_that_takes_long_suggests_the_record_limit() {
    let rest = "processing_time = '600ms'\nconfig = { 'max.poll.records' = 2 }";
    let case = Case::of(&format!("{FILE}{rest}"), &["duration=6s"]);
    let is_suggestion = |fact: &Fact| matches!(fact, Fact::Decided(_, it) if it.other == "record_limit");
    assert!(case.0.events.iter().any(|event| is_suggestion(&event.fact)));
}

#[test]
fn the_offsets_of_a_share_group_cannot_be_reset_like_a_consumer_groups() {
    let step = "[[admin]]\nat = '9s'\nreset_offsets = [{ group = 'workers', to = 'earliest' }]";
    let error = Scenario::from_toml("s.toml", &format!("{FILE}{step}")).unwrap_err().to_string();
    assert!(error.contains("is a share group"), "{error}");
}
