use super::rows;
use crate::calendar::SimpleDateFormat;
use crate::json::{DEPTH_MAX, Json, JsonReader};
use crate::{MatchError, Pattern, WholePattern};

/// Compares our answer to each row's first columns with the rest of the row.
fn check(list: &str, question_columns: usize, answer: &dyn Fn(&[&str]) -> Option<String>) {
    let mut differences = Vec::new();
    for row in rows(list) {
        let (question, java) = row.split_at(question_columns);
        let ours = answer(question).unwrap_or("invalid".to_owned());
        if ours != java.join("\t") {
            differences.push(format!("{}\tbut Trial: {ours}", row.join("\t")));
        }
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

#[test]
fn patterns_match_as_in_java() {
    check(include_str!("patterns.tsv"), 2, &|row| {
        let matches = WholePattern::new(row[0]).ok()?.matches(row[1]);
        let marked = Pattern::new(row[0]).ok()?.replace(row[1], "<$0>", usize::MAX).unwrap();
        Some(format!("{matches}\t{marked}"))
    });
}

#[test]
fn dates_are_written_as_in_java() {
    check(include_str!("dates-written.tsv"), 2, &|row| {
        SimpleDateFormat::new(row[0]).ok()?.format(row[1].parse().unwrap())
    });
}

#[test]
fn dates_are_read_as_in_java() {
    check(include_str!("dates-read.tsv"), 2, &|row| {
        Some(SimpleDateFormat::new(row[0]).ok()?.parse(row[1])?.to_string())
    });
}

#[test]
fn json_is_read_and_written_as_by_jackson() {
    check(include_str!("json.tsv"), 1, &|row| {
        let first_value = JsonReader::new(&row[0].replace("<TAB>", "\t")).compact().ok()?;
        Some(Json::parse(&first_value).unwrap().to_string())
    });
}

#[test]
fn only_nesting_counts_towards_the_depth_of_json() {
    let nested = |depth| "[".repeat(depth) + &"]".repeat(depth);
    assert!(Json::parse(&format!("[{0},{0}]", nested(DEPTH_MAX - 1))).is_ok());
    assert_eq!(Json::parse(&nested(DEPTH_MAX + 1)).unwrap_err().at, DEPTH_MAX + 1);
}

#[test]
fn a_replacement_names_groups_by_number_or_name() {
    let pattern = Pattern::new(r"(?<db>\w+)\.(\w+)").unwrap();
    let replace = |replacement| pattern.replace("shop.orders", replacement, 1);

    assert_eq!(replace(r"$2_${db}\$$10"), Ok("orders_shop$shop0".to_owned()));
    assert_eq!(replace("$3"), Err(MatchError::NoSuchGroup));
    assert_eq!(replace("${table}"), Err(MatchError::NoSuchGroup));
    assert_eq!(replace("\\"), Err(MatchError::TrailingBackslash));
}

#[test]
fn a_group_that_is_named_as_in_python_works_with_a_note() {
    let text = r"(?P<db_name>\w+)\.(?P=db_name)";
    let pattern = WholePattern::new(text).unwrap();
    assert!(pattern.matches("a.a") && !pattern.matches("a.b"));
    assert_eq!(pattern.anywhere().unwrap().replace("a.a", "${db_name}$1", 1), Ok("aa".to_owned()));
    assert!(WholePattern::note_on(text).is_some());

    for java in [r"\(?P<a>", "[(?P<a>)]", r"\Q(?P<a>)\E", "(?<a>x)(?<!y_)"] {
        assert_eq!(WholePattern::note_on(java), None, "{java}");
    }
}
