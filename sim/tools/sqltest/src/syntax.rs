//! Tells a typing error from the error that a test expects.

use trial_sql::Catalog;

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
/// The ways in which the parser names the token that it did not expect.
const FOUND: [&str; 3] = [", found `", ", found the end of", ", found an undefined variable"];

/// Returns true if `message`, with which `sql` was refused, is a syntax error, and the test expects another kind.
pub(crate) fn is_typo(catalog: &Catalog, sql: &str, message: &str, expected: &ExpectedError) -> bool {
    // The parser also refuses unknown types and unsupported features, in other words.
    let is_about_tokens = message.starts_with("unexpected ")
        || message.ends_with("check the quotes and comments")
        || (message.starts_with("expected ") && FOUND.iter().any(|found| message.contains(*found)));
    let is_unparsed = trial_sql::split(sql).iter().any(|statement| catalog.outline(statement).is_err());

    let mut texts = expected.class.iter().chain(&expected.message).map(|text| text.to_lowercase());
    let is_meant = texts.any(|text| SYNTAX_WORDS.iter().any(|word| text.contains(*word)));
    is_about_tokens && is_unparsed && !is_meant
}
