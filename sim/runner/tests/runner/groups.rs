//! Static members that overlap, and consumers that assign partitions to themselves within a group.

use trial_node::{ClientEvent, GroupEvent, Offset};
use trial_reports::Verdict;
use trial_runner::spec::EngineKind;
use trial_runner::{Finished, ReadScenario};
use trial_scenarios::Scenario;

use crate::small::finish;

/// Writes a scenario with a consumer of group `g` for each of `consumers`.
fn file(consumers: &[&str], rest: &str) -> String {
    let consumers =
        consumers.iter().map(|it| format!("{{ kind = 'consume', topic = 't', group = 'g', {it} }},"));
    format!(
        "duration = '40s'
        cluster = {{ nodes = 3, config = {{ 'offsets.topic.num.partitions' = 1 }} }}
        topic = [{{ name = 't', partitions = 2, replication_factor = 3 }}]
        workload = [{{ kind = 'produce', topic = 't', rate = '10/s' }}, {}]
        {rest}",
        String::from_iter(consumers)
    )
}

fn pass(consumers: &[&str], rest: &str) -> Finished {
    let finished = finish(EngineKind::World, Scenario::from_toml("s.toml", &file(consumers, rest)).unwrap());
    assert_eq!((&finished.record.violations[..], finished.record.verdict), (&[][..], Verdict::Pass));
    finished
}

/// Lists the outcomes of the first consumer's commits, without repeats.
fn outcomes(finished: &Finished) -> Vec<&'static str> {
    let mut outcomes = Vec::new();
    for (_, event) in &finished.history {
        match event {
            ClientEvent::Group(GroupEvent::CommitInvoked { consumer: 0, epoch, .. }) => {
                assert_eq!(*epoch, -1)
            }
            ClientEvent::Group(GroupEvent::CommitAcked { consumer: 0, .. }) => outcomes.push("acked"),
            ClientEvent::Group(GroupEvent::CommitFailed { consumer: 0, error, .. }) => outcomes.push(*error),
            _ => {}
        }
    }
    outcomes.dedup();
    outcomes
}

fn starts(finished: &Finished, of: u32) -> Vec<Offset> {
    let starts = finished.history.iter().filter_map(|(_, event)| match event {
        ClientEvent::PositionReset { consumer, to, .. } if *consumer == of => Some(*to),
        _ => None,
    });
    starts.collect()
}

#[test]
fn one_of_two_static_members_with_one_id_fails() {
    for (protocol, error) in [("classic", "FENCED_INSTANCE_ID"), ("consumer", "UNRELEASED_INSTANCE_ID")] {
        let config = format!("config = {{ 'group.instance.id' = 'pod', 'group.protocol' = '{protocol}' }}");
        let members = [&format!("stop = '30s', {config}")[..], &format!("start = '20s', {config}")];
        let events = pass(&members, "").record.timeline.events;
        assert!(events.iter().any(|event| event.what.contains(error)), "{events:?}");

        let notes = |text: &str| Scenario::from_toml("s.toml", text).unwrap().notes().join("\n");
        assert!(notes(&file(&members, "")).contains("have the group.instance.id"));
        assert!(!notes(&file(&members, "").replace("30s", "19s")).contains("have the group.instance.id"));
    }
}

#[test]
fn a_consumer_that_assigns_resumes_at_its_commits() {
    for config in ["", "'enable.auto.commit' = false", "'group.protocol' = 'consumer'"] {
        let consumer = format!("assign = true, config = {{ {config} }}");
        let finished = pass(&[&consumer], "fault = [{ at = '20s', restart = 'consume-0' }]");
        assert_eq!(outcomes(&finished), ["acked"], "{config}");

        let starts = starts(&finished, 0);
        assert!(starts[..2] == [Offset::ZERO; 2] && starts[2] + starts[3].0 > Offset(100), "{starts:?}");
        assert_eq!(finished.record.read_records, finished.record.acked_records, "{config}");
    }
}

#[test]
fn its_commits_are_refused_while_the_group_has_members() {
    for protocol in ["classic", "consumer"] {
        let member = format!("start = '15s', stop = '30s', config = {{ 'group.protocol' = '{protocol}' }}");
        let finished = pass(&["assign = true", &member], "");
        assert_eq!(outcomes(&finished), ["acked", "UNKNOWN_MEMBER_ID", "acked"], "{protocol}");

        let record = finished.record;
        assert!(record.timeline.events.iter().any(|event| event.what.contains("UNKNOWN_MEMBER_ID")));
        assert!(!format!("{record:?}").contains("an operator reset"), "{protocol}");
        assert!(record.groups[0].join_ns.is_some_and(|ns| ns < 5_000_000_000), "{:?}", record.groups);
    }
}

#[test]
fn a_member_that_is_told_it_is_unknown_does_not_wait_for_its_old_session() {
    let fault =
        "fault = [{ at = '10s', when = { before = 'Heartbeat' }, answer_error = 'UNKNOWN_MEMBER_ID' }]";
    let finished = pass(&["stop = '30s', config = { 'group.protocol' = 'classic' }"], fault);

    // It starts in both partitions, and does so again long before the session's 45 s have passed.
    assert_eq!(starts(&finished, 0).len(), 4);
}

#[test]
fn a_slow_one_moves_the_offset_back() {
    let slow = "assign = true, processing_time = '200ms', config = { 'max.poll.records' = 1 }, stop = '30s'";
    let finished = pass(&[slow, "assign = true, stop = '28s'", "start = '32s'"], "");

    // The member starts in both partitions at the slow one's commits, and neither at the quick one's nor at 0.
    let starts = starts(&finished, 2);
    let [first, second] = starts[..] else { panic!("{starts:?}") };
    assert!((100..160).contains(&(first.0 + second.0)), "{starts:?}");
}

#[test]
fn assign_needs_one_topic_and_a_group() {
    let error = |text: String| Scenario::from_toml("s.toml", &text).unwrap_err().to_string();
    assert!(error(file(&["assign = true"], "").replace("group = 'g',", "")).contains("needs a `group`"));
    assert!(error(file(&["assign = true, more_topics = ['t']"], "")).contains("a workload for each topic"));
    assert!(error(file(&["assign = true, rebalance_callback.revoked = '1s'"], "")).contains("never called"));
}
