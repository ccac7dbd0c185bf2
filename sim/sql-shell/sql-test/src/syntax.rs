//! Tells a typing error from the error that a test expects.

use trial_sql_compiler::Catalog;

use crate::file::ExpectedError;

/// Parts of the classes and messages of ksqlDB's syntax errors, in lower case.
const SYNTAX_WORDS: [&str; 7] = [
    "parsefailed",
    "parsingexception",
    "syntax",
    "mismatched input",
    "extraneous input",
    "no viable alternative",
    "expecting",
];

/// Returns true if `sql`, which was refused for a token, has a syntax error, and the test expects another kind.
pub(crate) fn is_typo(catalog: &Catalog, sql: &str, expected: &ExpectedError) -> bool {
    let is_unparsed =
        trial_sql_compiler::split(sql).iter().any(|statement| catalog.outline(statement).is_err());

    let mut texts = expected.class.iter().chain(&expected.message).map(|text| text.to_lowercase());
    let is_meant = texts.any(|text| SYNTAX_WORDS.iter().any(|word| text.contains(*word)));
    is_unparsed && !is_meant
}
