//! Triggers that cannot work are refused, with the reason and a way out.

use expect_test::expect;
use trial_faults::FaultPlan;

#[test]
fn impossible_aims_have_clear_errors() {
    let cases = [
        "drop_request = true\nat = '1s'",
        "drop_request = false\nwhen.before = 'Produce'",
        "drop_request = true\nwhen.after = 'Produce'",
        "delay_response = '1s'\nwhen.before = 'Produce'",
        "kill = 'sender'\nwhen = 'Produce'",
        "kill = 'sender'\nwhen.nth = 2",
        "kill = 'sender'\nwhen.before = 'OfsetCommit'",
        "kill = 'sender'\nwhen = { before = 'Produce', nth = 0 }",
        "kill = 'sender'\nwhen = { before = 'EndTxn', topic = 'orders' }",
        "kill = 'sender'\nwhen.before = 'Produce'\nevery = '1s'\ntimes = 2",
        "answer_error = 'NOT_ENOUGH_REPLICA'\nwhen.before = 'Produce'",
        "answer_error = 'NOT_ENOUGH_REPLICAS'\nwhen.after = 'Produce'",
        "answer_error = 'NOT_LEADER_OR_FOLLOWER'\nwhen.after = 'Fetch'",
        "transfer_leadership.partition = 'orders-0'\nwhen.after = 'Fetch'",
    ];
    let refusal =
        |case| toml::from_str::<FaultPlan>(&format!("[[fault]]\n{case}")).unwrap_err().message().to_owned();
    expect![[r#"
        drop_request: needs a request to hit, as in when = { before = "Produce" }
        drop_request: write true, or remove this fault
        drop_request: the request has arrived by then; write before = "Produce"
        delay_response: there is no response yet; write after = "Produce"
        invalid type: string "Produce", expected a table such as { before = "OffsetCommit" }
        give either before or after, as in { before = "OffsetCommit" }
        "OfsetCommit" is not a request that clients send; did you mean "OffsetCommit"?
        nth counts from 1
        topic does not work with EndTxn, only with Produce, Fetch, ShareFetch, ListOffsets, Metadata, OffsetCommit, OffsetFetch, AddPartitionsToTxn, TxnOffsetCommit
        when: fires once; remove every and times, and write a fault for each nth
        answer_error: "NOT_ENOUGH_REPLICA" is not an error of Kafka; did you mean "NOT_ENOUGH_REPLICAS"?
        answer_error: a broker never gives NOT_ENOUGH_REPLICAS for a request that takes effect; after Produce, use REQUEST_TIMED_OUT, NOT_ENOUGH_REPLICAS_AFTER_APPEND, NOT_LEADER_OR_FOLLOWER
        answer_error: no error follows a successful Fetch; write before = "Fetch"
        when: the operator asks for this election at a fixed time; use at"#]].assert_eq(&cases.map(refusal).join("\n"));
}
