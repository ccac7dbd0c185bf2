use crate::follow::sql::{Dialect, Effect, Effect::*, effects};

fn check(is_mysql: bool, cases: &[(&str, &[Effect])]) {
    let dialect = Dialect { is_mysql, has_backslash_escapes: is_mysql };
    for (text, expected) in cases {
        assert_eq!(effects(text.as_bytes(), dialect), *expected, "{text}");
        for end in 0..text.len() {
            assert!(effects(&text.as_bytes()[..end], dialect).len() <= expected.len() + 1);
        }
    }
}

#[test]
fn finds_the_verbs_of_postgres() {
    check(
        false,
        &[
            ("-- ping", &[]),
            ("/* a /* b */ c */ -- d\n InSeRt into t values ($1)", &[Write]),
            ("with a as (delete from t returning *) select * from a", &[Write]),
            ("with a as (select 1) update t set x = 1", &[Write]),
            ("with a as (select max(update) from t for update skip locked) select 1", &[None]),
            (r#"select ';end', $a$;end$a$, ";end", E'''\';end', '\'; call p()"#, &[None, Write]),
            ("begin; rollback to a; end; abort", &[Begin, RollbackToSavepoint, Commit, Rollback]),
            ("copy t (a, b, c) from stdin; copy t to stdout; create table t ()", &[Upload, None, None]),
        ],
    );
}

#[test]
fn finds_the_verbs_of_mysql() {
    check(
        true,
        &[
            ("# a\n replace into `;` values ('\\';commit'); do 1", &[Write, None]),
            (
                "SET names utf8, @@session.autocommit = ON; /*!40101 set autocommit=0 */",
                &[Autocommit(true), Autocommit(false)],
            ),
            ("set statement max_statement_time=1 for delete from t", &[Write]),
            ("create table t (a int); create temporary table u (a int)", &[Commit, None]),
        ],
    );
}
