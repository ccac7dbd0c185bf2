//! Operators and scalar functions. Each line of `expressions.txt` is a `SELECT` list and its result.

use trial_java::answers::{self, PatternCase};

use crate::session::Session;

pub fn cases() -> impl Iterator<Item = (String, &'static str)> {
    let lines = include_str!("expressions.txt").lines().map(|line| line.split_once(" ==> ").unwrap());
    lines.map(|(list, result)| (format!("SELECT {list} FROM orders WHERE id = 1;"), result))
}

#[test]
fn expressions_have_their_results() {
    let mut session = Session::shop();
    for (sql, result) in cases() {
        assert_eq!(session.run(&sql), Ok(vec![result.into()]), "{sql}");
    }
}

#[test]
fn patterns_have_javas_answers() {
    let mut session = Session::shop();
    for PatternCase { pattern, topic, marked, .. } in answers::patterns() {
        let sql = format!("SELECT REGEXP_REPLACE('{topic}', '{pattern}', '<$0>') FROM orders WHERE id = 1;");
        assert_eq!(session.run(&sql).ok(), marked.map(|text| vec![text.to_owned()]), "{sql}");
    }
}
