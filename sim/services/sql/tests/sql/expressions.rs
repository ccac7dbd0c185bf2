//! Operators and scalar functions. Each line of `expressions.txt` is a `SELECT` list and its result.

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
