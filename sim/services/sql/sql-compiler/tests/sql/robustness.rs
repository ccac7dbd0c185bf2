//! Any text compiles and runs, or gets an error that points into it.

use xxhash_rust::xxh3::xxh3_64_with_seed;

use crate::session::Session;
use crate::{expressions, queries};

const EXTREMES: &[&str] = &[
    "NULL",
    "0",
    "-1",
    "2147483647",
    "-2147483648",
    "9223372036854775807",
    "-9223372036854775808",
    "1e308",
    "0.00000000000000000000000000000000000001",
    "9999999999999999999999999999999999999.9",
    "''",
    "'é😀'",
    "'['",
    "ROWOFFSET",
    "WINDOWEND",
    "COUNT(*)",
    "EXPLODE(tags)",
    "FROM_UNIXTIME(9223372036854775807)",
];

fn words(sql: &str) -> Vec<&str> {
    let word = regex::Regex::new(r"(?-u:--[ -~]*\n|[\w.]+|->|=>|:=)|'[^']*'|[^ \n]").unwrap();
    word.find_iter(sql).map(|found| found.as_str()).collect()
}

#[test]
fn mutated_statements_run_or_point_at_their_mistake() {
    let scripts: Vec<_> =
        expressions::cases().map(|case| case.0).chain(queries::cases().map(|case| case.0.into())).collect();
    let scripts: Vec<_> = scripts.iter().map(|script| words(script)).collect();
    let (shop, vocabulary, mut accepted) = (Session::shop(), scripts.concat(), 0);
    for seed in 0..4000 {
        let draw = |purpose: u8, count: usize| xxh3_64_with_seed(&[purpose], seed) as usize % count;
        let mut script = scripts[draw(0, scripts.len())].clone();
        let at = draw(1, script.len());
        match draw(2, 6) {
            0 => script.truncate(at),
            1 => script[at] = "",
            2 => script[at] = vocabulary[draw(3, vocabulary.len())],
            _ => script[at] = EXTREMES[draw(3, EXTREMES.len())],
        }
        let sql = script.join(" ");
        match shop.clone().run(&sql) {
            Ok(_) => accepted += 1,
            Err(error) => assert!(
                sql.is_char_boundary(error.offset) && error.to_string().ends_with('^'),
                "seed {seed}: {sql}"
            ),
        }
    }
    assert!(accepted > 200, "only {accepted} mutations reached a plan");
}

#[test]
fn deep_expressions_run_or_are_refused_before_the_stack_ends() {
    let shapes = [
        ("(", ")"),
        ("ABS(", ")"),
        ("- ", ""),
        ("1 + ", ""),
        ("ARRAY[", "]"),
        ("CASE WHEN true THEN ", " END"),
        ("", " IS NULL"),
        ("", " IN (NULL)"),
        ("1 + (", ")"),
    ];
    let mut shop = Session::shop();
    let mut run = |(before, after): (&str, &str), depth| {
        shop.run(&format!("SELECT {}id{} FROM orders", before.repeat(depth), after.repeat(depth)))
    };
    for shape in shapes {
        assert_eq!(run(shape, 15).unwrap().len(), 3);
        for depth in [250, 5000] {
            assert!(run(shape, depth).unwrap_err().message.contains("more than"), "{shape:?}");
        }
    }
    assert_eq!(run(("1 + ", ""), 200).unwrap(), ["201", "202", "203"]);
    let doubling = (0..30).map(|n| format!("CREATE TYPE t{} AS STRUCT<a t{n}, b t{n}>;", n + 1));
    let script = "CREATE TYPE t0 AS INT;".to_owned() + &doubling.collect::<String>();
    assert!(shop.run(&script).unwrap_err().message.contains("more than 5000 fields"));
}

#[test]
fn results_that_multiply_their_arguments_become_null() {
    let long = "LPAD('', 20000, 'x')";
    let huge = [
        format!("REPLACE({long}, 'x', {long})"),
        format!("REGEXP_REPLACE({long}, 'x+', LPAD('', 20000, '$0'))"),
        format!("ARRAY_JOIN(GENERATE_SERIES(1, 20000), {long})"),
        format!("TRANSFORM(ARRAY[{long}], s => TRANSFORM(GENERATE_SERIES(1, 20000), n => s))"),
        "REDUCE(GENERATE_SERIES(1, 27), STRUCT(a := 'x'), (s, n) => STRUCT(a := s->a + s->a))".into(),
    ];
    for expr in huge {
        let rows = Session::shop().run(&format!("SELECT {expr} IS NULL FROM orders WHERE id = 1"));
        assert_eq!(rows.unwrap(), ["true"], "{expr}");
    }
}
