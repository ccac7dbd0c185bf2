use trial_node::Time;
use trial_promises::HarmKind::{Lost, Twice};
use trial_promises::Place;
use trial_reports::app::{RequestRecord, TryRecord};
use trial_wire::ApiKey::{self, AddPartitionsToTxn, EndTxn, Fetch, Produce};

use super::*;
use crate::mistake::Mistake;
use crate::rig::{Comeback, Exchange};
use crate::timeline::Fact::{self, *};
use crate::timeline::{ALL, State, aim, records};
use crate::tries::{Aim, Moment};

fn state(facts: &[Fact]) -> State {
    let mut state = State::new(facts);
    state.findings.caught.delivered = state.caught().delivered;
    state.baseline.as_mut().unwrap().outputs = records("out", ALL);
    state
}

fn kill(is_after: bool) -> Try {
    Script::Kill(Moment::Request(Aim { is_after, ..aim(EndTxn) }), Span::from_secs(5)).with_seed(1)
}

fn request(at_ns: u64, api: ApiKey, records: u64) -> Exchange {
    let line = RequestRecord { at_ns, response: Some("ok".to_owned()), ..RequestRecord::default() };
    Exchange { line, sent: Some((0, api)), records, has_succeeded: true, ..Exchange::default() }
}

fn unanswered(at_ns: u64, api: ApiKey) -> Exchange {
    let line = RequestRecord { at_ns, ..RequestRecord::default() };
    Exchange { line, sent: Some((0, api)), ..Exchange::default() }
}

fn fetch(at_ns: u64, partition: i32, offset: i64, records: u64) -> Exchange {
    let places = vec![Place { topic: "in".to_owned(), partition, offset }];
    Exchange { places, ..request(at_ns, Fetch, records) }
}

fn account(state: &State, case: &Try, outcome: TryOutcome) -> Account {
    of(case, &state.evidence(&case.script), outcome)
}

#[test]
fn each_id_is_followed_to_the_outputs_of_both_runs() {
    let mut state = state(&[Outputs("0223"), Harmed(Lost, "1"), Harmed(Twice, "2")]);
    for (harm, input) in state.findings.caught.harms.iter_mut().zip(records("in", "12")) {
        harm.input = Some(input);
    }
    let account = account(&state, &kill(true), TryOutcome::Harmed);

    let traced = account
        .sample
        .records
        .iter()
        .map(|record| (&*record.name, record.control, record.outputs, record.harm));
    assert_eq!(
        Vec::from_iter(traced),
        [("0", 1, 1, None), ("1", 1, 0, Some(Lost)), ("2", 1, 2, Some(Twice)), ("3", 1, 1, None)]
    );
    assert_eq!(
        account.happened.unwrap(),
        "1 of 4 input records was lost, and never reached topic `out`. \
         1 of 4 input records was written twice to topic `out`."
    );
}

#[test]
fn the_steps_begin_with_the_batch_that_the_fault_met() {
    let requests = [
        request(1, EndTxn, 0),
        fetch(2, 1, 7, 1_000),
        fetch(2, 0, 4, 2),
        request(3, AddPartitionsToTxn, 0),
        request(3, Produce, 1_002),
        unanswered(4, EndTxn),
        fetch(4, 0, 6, 1),
        fetch(5, 0, 7, 1),
        fetch(9, 0, 4, 2),
    ];
    let mut state = state(&[]);
    state.findings.strike.as_mut().unwrap().at = Time(4);
    state.seen.comebacks.push(Comeback { at_ns: 8, instance: 0, is_start: true });
    state.seen.requests.extend(requests);
    let steps = |is_after| {
        let steps = account(&state, &kill(is_after), TryOutcome::Held).steps;
        Vec::from_iter(steps.iter().map(|step| format!("{}: {}", step.what, step.detail)))
    };

    let mut expected = vec![
        "reads 1,002 records: Fetch, in-0 offset 4",
        "writes 1,002 records: Produce",
        "commits the transaction: EndTxn, no response",
        "is killed: ",
        "starts again: ",
        "reads 2 records: Fetch, in-0 offset 4",
    ];
    assert_eq!(steps(true), expected);

    expected.remove(2);
    assert_eq!(steps(false), expected, "the broker never got the commit");
}

#[test]
fn a_write_of_earlier_records_is_no_step_of_a_lost_batch() {
    for (lost, steps) in [("23", 2), ("3", 3)] {
        let mut state = state(&[Harmed(Lost, lost)]);
        state.findings.strike.as_mut().unwrap().at = Time(3);
        state.seen.requests.extend([fetch(1, 0, 2, 2), request(2, Produce, 2)]);

        assert_eq!(account(&state, &kill(true), TryOutcome::Harmed).steps.len(), steps, "{lost}");
    }
}

#[test]
fn only_a_stall_of_about_a_session_is_put_down_to_its_timeout() {
    let cases: [(&[Fact], bool); 4] = [
        (&[InGroup, Restarted, StalledFor(41)], true),
        (&[InGroup, Restarted, StalledFor(300)], false),
        (&[InGroup, StalledFor(41)], false),
        (&[Restarted, StalledFor(41)], false),
    ];
    for (facts, is_named) in cases {
        let account = account(&state(facts), &kill(true), TryOutcome::Held);
        assert_eq!(account.stall_cause.is_some(), is_named, "{facts:?}");
    }
}

#[test]
fn a_mistake_names_the_application_unless_its_fault_has() {
    let restart = Script::RollingRestart.with_seed(1);
    for (case, subject) in [(kill(true), "It"), (restart, "The application")] {
        let account = account(&state(&[Harmed(Lost, "1")]), &case, TryOutcome::Harmed);
        let mut record = TryRecord { outcome: TryOutcome::Harmed, account, ..TryRecord::default() };
        Mistake::NoAcks.note_in(&mut record);

        let cause = "writes with acks=0, so it never learns that a write has failed.";
        assert_eq!(record.account.cause.unwrap(), format!("{subject} {cause}"));
        assert_eq!(record.account.fix.unwrap(), "Set acks=all.");
        assert_eq!(record.fix.unwrap(), format!("It {cause} Set acks=all."));
    }
}
