use trial_faults::Point;
use trial_node::Span;
use trial_sorted::SortedSet;
use trial_wire::ApiKey::{
    self, EndTxn, Fetch, JoinGroup, Metadata, OffsetFetch, OffsetForLeaderEpoch, Produce,
};
use trial_wire::ErrorCode;

use super::*;
use crate::rig::Reaction;
use crate::timeline::Fact::{self, *};
use crate::timeline::State;

const APIS: [ApiKey; 6] = [Metadata, JoinGroup, OffsetFetch, Fetch, Produce, EndTxn];

fn pipeline(facts: &[Fact]) -> State {
    let mut state = State::new(&[&[InGroup, AtEnd, Produces("out")], facts].concat());
    let mut conduct = state.findings.conducts[0].clone();
    conduct.apis = APIS.to_vec();
    conduct.starts_at_earliest = Some(true);

    let baseline = state.baseline.as_mut().unwrap();
    (baseline.conducts, baseline.proxied) = (vec![conduct], vec![Vec::new()]);
    state.plan.timing.min_downtime = Span::from_secs(5);
    state
}

fn repertoire(state: &State) -> Repertoire<'_> {
    Repertoire { plan: &state.plan, baseline: state.baseline.as_ref().unwrap(), app: 0 }
}

fn drawn(search: &mut Search<'_>) -> Vec<Chain> {
    (0..100).map(|_| search.draw()).collect()
}

/// Lists the steps of the default chains and of a search.
fn steps(state: &State) -> Vec<Step> {
    let chains = [repertoire(state).defaults(), drawn(&mut Search::new(repertoire(state)))].concat();
    chains.iter().flat_map(Chain::steps).copied().collect()
}

fn chain(text: &str) -> Chain {
    text.parse().unwrap()
}

#[test]
fn the_name_of_every_drawn_chain_repeats_it() {
    for drawn in drawn(&mut Search::new(repertoire(&pipeline(&[])))) {
        assert_eq!(chain(drawn.to_string().strip_prefix(PREFIX).unwrap()), drawn);
    }
}

#[test]
fn a_chain_is_read_as_people_write_it() {
    let read = chain(" Kill_After:5s:endtxn + THEN + error:offset-fetch:not_coordinator");
    assert_eq!(read.to_string(), "chain:kill-after:EndTxn:5s+then+error:OffsetFetch:NOT_COORDINATOR");
    assert_eq!(
        read.words("it"),
        "it was killed just after EndTxn, and later OffsetFetch was answered with NOT_COORDINATOR"
    );

    for (text, cause) in [
        ("kil:5s", "is no step"),
        ("then", "needs a step"),
        ("kill", "needs a time"),
        ("kill-after:5s", "needs a request"),
        ("error:Fetch", "needs an error"),
        ("broker-gone", "needs a role"),
        ("join:5s", "that join takes"),
        ("wait:25h", "that wait takes"),
        ("input+cold", "first step"),
    ] {
        assert!(text.parse::<Chain>().unwrap_err().contains(cause), "{text}");
    }
}

#[test]
fn shrinking_ends_at_the_steps_that_matter_in_their_rounds() {
    let mut failed = chain("cold+gaps+then+input+join+wait:1s+then+kill:5s+then+broker-move+steady:2s");
    while let Some(next) =
        failed.smaller().into_iter().find(|it| it.has(Verb::Join) && it.has(Verb::BrokerMove))
    {
        failed = next;
    }
    assert_eq!(failed, chain("join+then+broker-move"));
    assert!(chain("join+input+gaps").smaller().contains(&chain("join+gaps")), "any single step can go");
}

#[test]
fn each_kind_of_request_gets_a_late_a_lost_and_a_failed_answer_after_a_restart() {
    let chains = repertoire(&pipeline(&[])).defaults();
    let rounds = chains.iter().flat_map(|chain| &chain.rounds).filter(|round| round[0].verb == Verb::Restart);
    for verb in [Verb::Late, Verb::Close, Verb::Error] {
        let apis = rounds.clone().flatten().filter(|step| step.verb == verb).filter_map(|step| step.api);
        assert_eq!(Vec::from_iter(apis), APIS, "{verb:?}");
    }
}

#[test]
fn no_step_is_chosen_that_the_user_has_ruled_out_or_that_is_unfair() {
    type Row = (fn(&mut State), fn(&Step) -> bool);
    let rows: [Row; 7] = [
        (
            |it| it.plan.selection.skip = vec!["broker-kill".to_owned()],
            |step| matches!(step.verb, Verb::BrokerKill | Verb::BrokerGone),
        ),
        (
            |it| it.plan.selection.skip = vec!["error:Produce".to_owned()],
            |step| step.error.is_some() && step.api == Some(Produce),
        ),
        (
            |it| it.plan.timing.max_downtime = Some(Span::from_secs(9)),
            |step| step.verb.hits_process() && step.time > Some(Span::from_secs(9)),
        ),
        (|it| *it = pipeline(&[SeesAborted]), |step| step.verb == Verb::AbortedInput),
        (
            |it| *it = pipeline(&[Uses("librdkafka-2.16.0")]),
            |step| *step == Step::refusal(OffsetFetch, ErrorCode::NotCoordinator),
        ),
        (
            |it| it.baseline.as_mut().unwrap().conducts[0].starts_at_earliest = Some(false),
            |step| step.verb == Verb::Cold,
        ),
        (|it| it.baseline.as_mut().unwrap().is_slow = true, |step| step.time > Some(Span::from_secs(70))),
    ];

    let usual = steps(&pipeline(&[]));
    for (index, (limit, is_ruled_out)) in rows.into_iter().enumerate() {
        let mut state = pipeline(&[]);
        limit(&mut state);
        assert!(usual.iter().any(is_ruled_out) && !steps(&state).iter().any(is_ruled_out), "row {index}");
    }
}

#[test]
fn a_broker_forgets_a_producer_only_if_its_retries_may_then_be_written_twice() {
    let forgets = |facts| {
        let errors = repertoire(&pipeline(facts)).errors(Point::Before, Produce);
        errors.contains(&Step::refusal(Produce, ErrorCode::UnknownProducerId))
    };
    assert!(forgets(&[Promises(crate::Promise::AtLeastOnce)]) && !forgets(&[]));
}

#[test]
fn the_search_builds_on_a_round_with_a_new_reaction_and_leaves_a_failed_step_out() {
    let state = pipeline(&[]);
    let mut search = Search::new(repertoire(&state));
    let mut reaction = Reaction::default();
    reaction.request(OffsetForLeaderEpoch);
    let played = chain("pause:11s+then+pause:13s");
    search.learn(&played.rounds, &[reaction.clone(), reaction]);
    search.avoid(&chain("restart:75s+late:Metadata:3s"));

    let rounds = Vec::from_iter(drawn(&mut search).into_iter().flat_map(|chain| chain.rounds));
    let beside = |index: usize| {
        rounds.iter().filter(move |round| round.contains(&Verb::Pause.lasting([11, 13][index]))).flatten()
    };
    assert!(beside(0).any(|step| step.api == Some(OffsetForLeaderEpoch)));
    assert_eq!(beside(1).count(), 0, "the second round brought nothing new");

    let late = SortedSet::from_iter(
        rounds.iter().flatten().filter(|it| it.verb == Verb::Late).map(|it| it.api == Some(Metadata)),
    );
    assert_eq!(Vec::from_iter(late), [false]);
}
