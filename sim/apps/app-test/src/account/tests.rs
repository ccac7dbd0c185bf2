use trial_node::Time;
use trial_promises::HarmKind::{Lost, Twice};
use trial_reports::app::{RequestRecord, TryEvent, TryRecord};
use trial_wire::ApiKey::EndTxn;

use super::*;
use crate::mistake::Mistake;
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

fn request((at_ns, what, response): (u64, &str, Option<&str>)) -> RequestRecord {
    RequestRecord {
        at_ns,
        host: "app-0".to_owned(),
        what: what.to_owned(),
        response: response.map(str::to_owned),
    }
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
        (1, "EndTxn to commit", Some("ok")),
        (2, "Fetch in-1@7", Some("1,000 records")),
        (2, "Fetch in-0@4", Some("2 records")),
        (3, "AddPartitionsToTxn", Some("ok")),
        (3, "Produce 1,000 records to out-1 and 2 records to out-0", Some("ok")),
        (4, "EndTxn to commit", None),
        (4, "Fetch in-0@6", Some("1 record")),
        (5, "Fetch in-0@7", Some("1 record")),
        (9, "Fetch in-0@4", Some("2 records")),
    ];
    let mut state = state(&[]);
    state.findings.strike.as_mut().unwrap().at = Time(4);
    state.seen.events.push(TryEvent { at_ns: 8, what: "app-0 started".to_owned() });
    state.seen.requests.extend(requests.map(request));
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
        let requests =
            [(1, "Fetch in-0@2", Some("2 records")), (2, "Produce 2 records to out-0", Some("ok"))];
        state.seen.requests.extend(requests.map(request));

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
fn a_mistake_is_told_as_a_cause_and_a_fix_but_stored_as_one_text() {
    let mut record = TryRecord { outcome: TryOutcome::Harmed, ..TryRecord::default() };
    Mistake::WeakAcks.note_in(&mut record);

    let (cause, fix) = (record.account.cause.unwrap(), record.account.fix.unwrap());
    assert_eq!(fix, "Set acks=all.");
    assert_eq!(record.fix.unwrap(), format!("{cause} {fix}"));
}
