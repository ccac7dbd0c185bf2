use super::*;

/// A producer, a pipeline and a reader, none of which did any harm.
fn chain() -> Vec<PlacedStage> {
    let stage = |name: &str, reads: Option<&str>, writes: Option<&str>| Stage {
        name: name.to_owned(),
        reads: Vec::from_iter(reads.map(str::to_owned)),
        writes: Vec::from_iter(writes.map(str::to_owned)),
        drops_aborted: reads.is_none(),
        delivered: 9,
        ..Stage::default()
    };
    let stages = [
        stage("source", None, Some("a")),
        stage("middle", Some("a"), Some("b")),
        stage("reader", Some("b"), None),
    ];
    stages.map(|stage| PlacedStage { stage, ..PlacedStage::default() }).into()
}

fn broken(stages: &[PlacedStage], promise: &str) -> String {
    let judgement =
        Flow::new(stages.to_vec()).judge(Some(promise.parse().unwrap()), &Disturbances::default());
    let unmet = judgement.claims.into_iter().filter(|(_, it)| !it.met);
    Vec::from_iter(unmet.map(|(_, it)| it.what)).join("; ")
}

#[test]
fn the_last_reader_answers_for_the_harm_that_its_promise_forbids() {
    let mut stages = chain();
    for harm in [HarmKind::Lost, HarmKind::Twice, HarmKind::OutOfOrder] {
        stages[0].stage.harmed(harm, 1, "harmed {}");
    }

    assert_eq!(broken(&stages, "at-least-once"), "no record is lost on the way to reader");
    assert_eq!(
        broken(&stages, "at-most-once, ordered"),
        "no record is duplicated on the way to reader; records stay in order on the way to reader"
    );

    stages[1].stage.promise = "at-most-once".parse().ok();
    stages[2].stage.promise = "none".parse().ok();
    assert_eq!(broken(&stages, "exactly-once"), "no record is duplicated on the way to middle");
}

#[test]
fn an_exempt_reader_exempts_nothing_before_it() {
    let mut stages = chain();
    stages[2].stage.promise = "none".parse().ok();
    stages[2].stage.harmed(HarmKind::Lost, 1, "lost {}");
    assert_eq!(broken(&stages, "exactly-once"), "");

    stages[0].stage.harmed(HarmKind::Lost, 1, "lost {}");
    assert_eq!(broken(&stages, "exactly-once"), "no record is lost on the way to middle");
}

#[test]
fn an_upsert_undoes_repeats_but_no_loss() {
    let mut stages = chain();
    stages[1].stage.harmed(HarmKind::Twice, 1, "repeated {}");
    stages[1].stage.harmed(HarmKind::Lost, 1, "lost {}");
    stages[2].stage.merges_repeats = true;

    assert_eq!(broken(&stages, "exactly-once"), "no record is lost on the way to reader");
}

#[test]
fn an_upsert_does_not_fix_a_sum() {
    let mut stages = chain();
    stages[0].stage.harmed(HarmKind::Twice, 1, "repeated {}");
    stages[1].stage.adds_up = true;
    stages[2].stage.merges_repeats = true;

    assert_eq!(broken(&stages, "exactly-once"), "no result changes on the way to reader");
}

#[test]
fn an_aborted_record_is_a_mere_duplicate_only_if_it_is_written_again() {
    let with_uncommitted = |index: usize| {
        let mut stages = chain();
        stages[index].aborted_inputs = 1;
        stages[index].stage.reads_uncommitted = Some(Weakness::uncommitted("", "isolation.level"));
        stages
    };

    assert_eq!(broken(&with_uncommitted(2), "at-least-once"), "");
    assert_eq!(broken(&with_uncommitted(2), "exactly-once"), "no record is duplicated on the way to reader");
    assert_eq!(
        broken(&with_uncommitted(1), "at-least-once"),
        "no aborted record is delivered on the way to reader"
    );
}

#[test]
fn only_a_reader_of_dead_letters_may_do_nothing() {
    let mut stages = chain();
    stages[2].stage.delivered = 0;
    stages[2].stage.reads = vec!["letters".to_owned()];
    assert_eq!(broken(&stages, "at-most-once"), "records get through on the way to reader");

    stages[1].stage.dead_letters = Some("letters".to_owned());
    assert_eq!(broken(&stages, "at-most-once"), "");
}

#[test]
fn a_topic_of_the_same_name_in_another_cluster_is_no_link() {
    let mut stages = chain();
    stages[0].stage.harmed(HarmKind::Lost, 1, "lost {}");
    stages[0].cluster = 1;

    assert_eq!(broken(&stages, "exactly-once"), "no record is lost on the way to source");
}

#[test]
fn a_loop_is_judged() {
    let mut stages = chain();
    stages[2].stage.writes = vec!["a".to_owned()];
    stages[2].stage.harmed(HarmKind::Lost, 1, "lost {}");

    assert!(broken(&stages, "exactly-once").contains("no record is lost on the way to reader"));
}

#[test]
fn each_part_of_a_guarantee_has_words_for_its_breach() {
    for harm in HARMS {
        let breach = breach_in_words(&Demand::NoHarm(harm).id().of("topic a"));
        assert!(breach.is_some_and(|breach| breach.ends_with(" topic a")), "{harm:?}");
    }
    assert_eq!(breach_in_words(&ExpectationId::key("lost_max").of("topic a")), None);
}
