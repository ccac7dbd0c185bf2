use super::HarmKind::{Changed, Invented, Lost, OutOfOrder, Twice};
use super::*;

/// Makes the records of one partition from words such as `key:id` or `key:id:total`.
fn records(topic: &str, words: &str) -> Vec<Entry> {
    let record = |(offset, word): (i64, &str)| {
        let parts = Vec::from_iter(word.split(':'));
        let value = format!(r#"{{"id": {}, "total": {}}}"#, parts[1], parts.get(2).unwrap_or(&"0"));
        Entry {
            id: IdSource::Field("id".into()).find(None, Some(value.as_bytes()), &[]),
            key: Some(parts[0].to_owned().into()),
            value: Some(value.into()),
            headers: Vec::new(),
            place: Some(Place { topic: topic.to_owned(), partition: 0, offset }),
        }
    };
    (0..).zip(words.split_whitespace()).map(record).collect()
}

fn run(outputs: &str) -> Delivered {
    Delivered {
        inputs: records("in", "a:1 b:2 a:3"),
        outputs: records("out", outputs),
        ..Delivered::default()
    }
}

fn kinds(harms: Vec<Harm>) -> Vec<HarmKind> {
    harms.iter().map(|harm| harm.kind).collect()
}

fn judged(comparison: Comparison, without_faults: &str, outputs: &str) -> Vec<HarmKind> {
    let expected = Expected::learn(comparison, &run(without_faults), &run(without_faults)).unwrap();
    kinds(expected.judge(&run(outputs)))
}

#[test]
fn each_harm_is_found_with_its_record() {
    let expected = Expected::learn(Comparison::Values, &run("a:1:1 b:2 a:3"), &run("b:2 a:1:1 a:3")).unwrap();
    assert_eq!(expected.judge(&run("a:3 a:1:1 b:2")), []);

    let harms = expected.judge(&run("a:1 a:1 a:3:5 c:9"));
    let found =
        Vec::from_iter(harms.iter().map(|harm| (harm.kind, harm.place.as_ref().unwrap().to_string())));
    let wanted = [(Twice, "out-0@1"), (Lost, "in-0@1"), (Changed, "out-0@2"), (Invented, "out-0@3")];
    assert_eq!(found, wanted.map(|(kind, place)| (kind, place.to_owned())));
}

#[test]
fn filters_and_several_outputs_per_input_are_learned() {
    assert_eq!(judged(Comparison::Ids, "a:1 a:1 a:3", "a:3 a:1 a:1"), []);
    assert_eq!(judged(Comparison::Ids, "a:1 a:1 a:3", "a:1 a:3 a:3"), [Lost, Twice]);
    assert_eq!(judged(Comparison::Ids, "a:1 a:3", "a:1 b:2 a:3"), [Changed]);
    assert_eq!(judged(Comparison::Ids, "a:1 a:3", "a:1 b:2 b:2 a:3"), [Twice]);
}

#[test]
fn an_input_that_was_only_held_back_may_have_an_output() {
    let first = Delivered { unsettled: ["3".to_owned()].into(), ..run("a:1 b:2") };
    assert_eq!(Expected::of_run(Comparison::Ids, &first).unwrap().judge(&run("a:1 b:2 a:3")), []);
}

#[test]
fn a_copy_in_one_topic_does_not_make_up_for_another() {
    let both = Delivered { outputs: [records("x", "a:1"), records("y", "a:1")].concat(), ..run("") };
    let one = Delivered { outputs: records("x", "a:1 a:1 a:null"), ..run("") };
    assert_eq!(kinds(Expected::of_run(Comparison::Ids, &both).unwrap().judge(&one)), [Lost, Invented]);
}

#[test]
fn a_constant_field_is_compared_unless_it_may_tell_of_the_time_or_the_process() {
    let with = |field: &str| {
        let mut run = run("a:1 b:2 a:3");
        for output in &mut run.outputs {
            output.value = Some(format!(r#"{{"id": {}, {field}}}"#, output.id.as_ref().unwrap()).into());
        }
        run
    };

    for (name, calm, later, is_compared) in [
        ("status", r#""paid""#, r#""failed""#, true),
        ("validated", "true", "false", true),
        ("count", "1", "2", true),
        ("on", r#""2027-01-05""#, r#""2027-01-06""#, false),
        ("attempts", "1", "2", false),
        ("isRedelivered", "false", "true", false),
        ("kafkapartition", "0", "1", false),
        ("took_ms", "0", "9", false),
        ("weekday", r#""Monday""#, r#""Tuesday""#, false),
    ] {
        let [calm, later] = [calm, later].map(|value| with(&format!(r#""{name}": {value}"#)));
        let harms = Expected::learn(Comparison::Values, &calm, &calm).unwrap().judge(&later);
        assert_eq!(!harms.is_empty(), is_compared, "{name}");
    }
}

#[test]
fn under_at_least_once_some_output_must_have_the_inputs_own_fields() {
    let breaks = |calm: &str, later: &str| {
        let of = |outputs| Delivered { inputs: records("in", "a:1:5 b:2:7"), ..run(outputs) };
        let harms = Expected::learn(Comparison::Values, &of(calm), &of(calm)).unwrap().judge(&of(later));
        harms.iter().any(|harm| harm.breaks(Promise::AtLeastOnce))
    };

    assert!(breaks("a:1:5 b:2:7", "a:1:5 b:2:0"));
    assert!(breaks("a:1:5 b:2:7", "a:1:5 b:2:0 b:2:0"));
    assert!(!breaks("a:1:5 b:2:7", "a:1:5 b:2:7 b:2:14"));
    assert!(!breaks("a:1:5 b:2:12", "a:1:5 b:2:19"), "a sum counts a repeated input again");

    let tried = |attempt: u32| {
        let mut run = run("a:1 b:2 a:3");
        for (entries, attempt) in [(&mut run.inputs, 0), (&mut run.outputs, attempt)] {
            entries.iter_mut().for_each(|it| it.value = Some(format!(r#"{{"attempt": {attempt}}}"#).into()));
        }
        run
    };
    assert_eq!(Expected::learn(Comparison::Values, &tried(0), &tried(0)).unwrap().judge(&tried(1)), []);
}

#[test]
fn under_at_least_once_a_copy_in_a_row_must_be_right_or_added_up() {
    let rows = |text: &str| Delivered {
        inputs: records("in", "a:1:5 b:2:7"),
        outputs: text.split('/').filter_map(Entry::of_row).collect(),
        ..Delivered::default()
    };
    let breaks = |calm, later| {
        let harms =
            Expected::learn(Comparison::Values, &rows(calm), &rows(calm)).unwrap().judge(&rows(later));
        harms.iter().any(|harm| harm.breaks(Promise::AtLeastOnce))
    };

    for wrong in ["1 5/2 0", "1 5/2 8", "1 5/2 15", "1 5/2 null"] {
        assert!(breaks("1 5/2 7", wrong), "{wrong}");
    }
    assert!(!breaks("1 5/2 7", "1 5/2 14"));
    assert!(!breaks("1 5/2 7", "1 5/2 0/2 7"));
    assert!(!breaks("1 5/2 12", "1 5/2 19"));
    assert!(!breaks("1 1/2 2", "1 1/2 3"), "a counter only happens to equal the id");
}

#[test]
fn a_field_that_differs_without_faults_is_not_compared() {
    let expected = Expected::learn(Comparison::Values, &run("a:1:5 b:2 a:3"), &run("a:1:6 b:2 a:3")).unwrap();
    assert_eq!(expected.shape().unwrap().fields, ["`id`", "the key"]);
    assert_eq!(expected.shape().unwrap().unstable_fields, ["`total`"]);
    assert_eq!(expected.judge(&run("a:1:7 b:2:7 a:3")), []);
    assert_eq!(judged(Comparison::Ids, "a:1 b:2 a:3", "a:1:7 b:2 a:3"), []);
}

#[test]
fn outputs_and_tables_need_no_ids() {
    assert_eq!(judged(Comparison::Outputs, "a:null:1 a:null:2", "a:null:2 a:null:1"), []);
    assert_eq!(
        judged(Comparison::Outputs, "a:null:1 a:null:2", "a:null:1 a:null:1 a:null:3"),
        [Twice, Lost, Invented]
    );
    assert_eq!(judged(Comparison::Table, "a:null:1 a:null:2", "a:null:2"), []);
    assert_eq!(judged(Comparison::Table, "a:null:2 b:null:1", "a:null:2 a:null:3"), [Changed, Changed]);
}

#[test]
fn runs_that_give_nothing_to_compare_with_are_refused() {
    let learn = |first, second| Expected::learn(Comparison::Values, &run(first), &run(second)).unwrap_err();
    assert_eq!(learn("", ""), Unlearnable::NoOutputs);
    assert!(matches!(learn("a:null", "a:null"), Unlearnable::NoIds(_)));
    assert!(matches!(learn("a:1 a:8", "a:1 a:8"), Unlearnable::ForeignId(_)));
    assert!(matches!(learn("a:1", "a:1 b:2"), Unlearnable::Differ(_)));
    assert!(matches!(learn("a:1 b:2", "a:1"), Unlearnable::Differ(_)));
}

#[test]
fn order_counts_within_a_key_and_for_first_outputs() {
    assert_eq!(kinds(judge_order(&run("b:2 a:1 a:3 a:1"))), []);
    assert_eq!(kinds(judge_order(&run("a:3 b:2 a:1"))), [OutOfOrder]);
}

/// Makes requests from their ids. One that ends in `?` was not accepted.
fn requests(ids: &str) -> Vec<Offer> {
    let offer = |(number, id): (usize, &str)| Offer {
        number: Some(number),
        entry: Entry { id: Some(id.replace('?', "")), ..Entry::default() },
        is_accepted: !id.ends_with('?'),
    };
    ids.split(' ').enumerate().map(offer).collect()
}

fn rows_and_events(rows: &str, events: &str) -> Vec<Entry> {
    rows.split(' ').filter_map(Entry::of_row).chain(records("out", events)).collect()
}

#[test]
fn a_producer_is_held_to_its_acknowledgements() {
    let reports =
        |ids| Vec::from_iter(requests(ids).into_iter().map(|offer| Offer { number: None, ..offer }));
    let outputs = records("out", "a:1 a:1 a:3");
    let spread = Spread::learn(&reports("1 2"), &outputs);

    assert_eq!(kinds(spread.judge(&reports("1 2"), &outputs, 1)), [Twice, Lost]);
    assert_eq!(kinds(spread.judge(&reports("1 2"), &outputs, 2)), [Lost]);
    assert_eq!(kinds(spread.judge(&reports("1 1 3 3"), &outputs, 2)), [Lost], "two starts have reported 3");
}

#[test]
fn a_request_has_all_its_outputs_or_if_it_was_not_accepted_none() {
    let spread = Spread::learn(&requests("1 2 3"), &rows_and_events("1 2", "a:1 a:2"));
    for (sent, rows, events, harms) in [
        ("7 8 9", "7 8", "a:7 a:8", &[][..]),
        ("7 8? 9", "7", "a:7", &[]),
        ("7 ? 9", "7 8", "a:7 a:8", &[]),
        ("7 ? 9", "7 8", "a:7", &[HarmKind::Partial]),
        ("7 8? 9", "7", "a:7 a:8", &[HarmKind::Partial]),
        ("7 8 9", "7 8", "a:7", &[Lost]),
        ("7 8 9", "7", "a:7", &[Lost]),
        ("7 8? 9", "7 8", "a:7 a:7 a:8 a:8", &[Twice, Twice]),
    ] {
        let found = spread.judge(&requests(sent), &rows_and_events(rows, events), 1);
        assert_eq!(kinds(found), harms, "{sent} | {rows} | {events}");
    }
}

#[test]
fn requests_that_rightly_have_only_a_row_excuse_no_other() {
    // 1 is a draft, and 2 is declined.
    let spread = Spread::learn(&requests("1 2? 3"), &rows_and_events("1 2 3", "a:3"));
    let judged = |sent, events| kinds(spread.judge(&requests(sent), &rows_and_events("1 2 3", events), 1));

    assert_eq!(judged("1? 2? 3", "a:3"), []);
    assert_eq!(judged("1 2? 3?", ""), [HarmKind::Partial]);
}

#[test]
fn updates_of_one_row_each_owe_an_event() {
    let spread = Spread::learn(&requests("1 1 1"), &rows_and_events("1", "a:1 a:1 a:1"));
    let judged = |sent, events| kinds(spread.judge(&requests(sent), &rows_and_events("1", events), 1));

    assert_eq!(judged("1 1? 1", "a:1 a:1"), []);
    assert_eq!(judged("1 1 1", "a:1 a:1"), [Lost]);
    assert_eq!(judged("1 1? 1", "a:1 a:1 a:1 a:1"), [Twice]);
}

#[test]
fn a_row_does_not_make_up_for_an_event() {
    let both = |rows, events| Delivered { outputs: rows_and_events(rows, events), ..run("") };
    let calm = both("1 2 3", "a:1:1 b:2 a:3");
    let harms =
        Expected::learn(Comparison::Values, &calm, &calm).unwrap().judge(&both("1 2 2 3", "a:1:5 a:3"));

    assert!(harms[1].what.contains("lacks outputs in `out`"), "{harms:?}");
    assert_eq!(kinds(harms), [Changed, Lost]);
}

#[test]
fn the_columns_of_rows_are_compared_unless_they_may_change_by_themselves() {
    let rows = |text: &str| Delivered {
        inputs: records("in", "a:1:11 b:2:12"),
        outputs: text.split('/').filter_map(Entry::of_row).collect(),
        ..Delivered::default()
    };
    let judged = |first, second, later| {
        kinds(Expected::learn(Comparison::Values, &rows(first), &rows(second)).unwrap().judge(&rows(later)))
    };

    for (calm, later, harms) in [
        ("1 5/2 9", "1 5/2 18", vec![Changed]),
        ("(1, 1)/(2, 1)", "(1, 1)/(2, 2)", vec![Changed]),
        ("1 11/2 12", "1 11/2 24", vec![Changed]),
        ("1 PAID/2 PAID", "1 PAID/2 FAILED", vec![Changed]),
        ("1 7/2 8", "1 7/2 9", vec![]),
        ("1 2027-01-05/2 2027-01-05", "1 2027-01-05/2 2027-01-06", vec![]),
    ] {
        assert_eq!(judged(calm, calm, later), harms, "{later}");
    }
    assert_eq!(judged("1|a b|5/2|c|9", "1|d|5/2|e|9", "1|f|5/2|g h|18"), [Changed]);
}

#[test]
fn ids_are_found_as_people_write_them() {
    let field =
        |path: &str, value: &str| IdSource::Field(path.into()).find(None, Some(value.as_bytes()), &[]);
    for (path, value) in [("id", r#"{"id": "7"}"#), ("id", r#"{"id": 7.0}"#), ("a.b", r#"{"a": {"b": 7}}"#)] {
        assert_eq!(field(path, value).as_deref(), Some("7"), "{value}");
    }
    assert_eq!(field("id", "7"), None);
    assert_eq!(IdSource::Key.find(Some(&[0, 7]), None, &[]).as_deref(), Some("0x0007"));

    for line in ["7", " 7 | 5\r", "\u{feff}7,5", "\"7\";5", "(7, 5)", "7\t5"] {
        assert_eq!(Entry::of_row(line).unwrap().id.as_deref(), Some("7"), "{line}");
    }
    assert_eq!(Entry::of_row(" "), None);
}
