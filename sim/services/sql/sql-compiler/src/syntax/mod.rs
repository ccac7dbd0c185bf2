//! Parses a statement. `sqlparser` supplies tokens, operators, `CASE` and scalar types; ksqlDB's own forms and
//! the statements are parsed here.

mod assertion;
mod commands;
mod cursor;
mod dialect;
mod operands;
mod select;
mod tree;
mod types;

use sqlparser::parser::Parser;
use sqlparser::tokenizer::{Location, Span, Token, TokenWithSpan, Tokenizer};
use trial_sorted::SortedMap;
use trial_streams_operators::Type;

use crate::error::{Mistake, Result, ensure};
use crate::script::STATEMENT_BYTES_MAX;
pub use assertion::ParsedAssertion;
use cursor::Cursor;
use dialect::Ksql;
pub use operands::number;
pub use select::unit_ms;
pub use tree::*;
pub use types::check_size;

/// The most levels of brackets, calls or types inside each other.
const NESTING_MAX: usize = 40;

/// Parses one statement. `types` holds the results of `CREATE TYPE`.
pub fn parse(text: &str, types: &SortedMap<String, Type>) -> Result<ParsedStatement> {
    parse_with(text, types, |cursor| cursor.command())
}

/// Parses all of `text` with `read`.
pub fn parse_with<T>(
    text: &str,
    types: &SortedMap<String, Type>,
    read: fn(&mut Cursor) -> Result<T>,
) -> Result<T> {
    ensure!(text.len() <= STATEMENT_BYTES_MAX, 0, "the statement is longer than 1 MiB; split it");
    let dialect = Ksql::new(text, types);
    let tokens = tokenize(&dialect, text)?;
    let mut parser =
        Parser::new(&dialect).with_recursion_limit(NESTING_MAX).with_tokens_with_locations(tokens);
    let mut cursor = Cursor::new(&mut parser, &dialect);
    let parsed = read(&mut cursor)?;
    if *cursor.peek(0) != Token::EOF {
        cursor.expect_token(Token::SemiColon)?;
    }
    Ok(parsed)
}

/// Lists the tokens without white space. The column of each is its byte offset.
fn tokenize(dialect: &Ksql, text: &str) -> Result<Vec<TokenWithSpan>> {
    let mut chars = text.chars();
    let mut line = 1;
    let mut column = 1;
    let mut offset_of = |place: Location| {
        while (line, column) < (place.line, place.column)
            && let Some(next) = chars.next()
        {
            if next == '\n' {
                line += 1;
                column = 1;
            } else {
                column += 1;
            }
        }
        text.len() - chars.as_str().len()
    };

    let raw = Tokenizer::new(dialect, text).tokenize_with_location().map_err(|error| {
        Mistake::of_token(
            offset_of(error.location),
            format!(
                "{}; check the quotes and comments",
                error.message.replace("EOF", "end").trim_end_matches('.').to_lowercase()
            ),
        )
    })?;

    let placed = |token, at: usize| {
        let place = Location::new(1, at as u64);
        TokenWithSpan::new(token, Span::new(place, place))
    };
    let mut tokens = Vec::<TokenWithSpan>::new();
    for TokenWithSpan { token, span } in raw {
        let at = offset_of(span.start);
        match token {
            Token::Whitespace(_) => {}
            // A name may start with digits.
            Token::Word(word)
                if word.quote_style.is_none() && text[..at].ends_with(|c: char| c.is_ascii_digit()) =>
            {
                let start = tokens.pop().map_or(at, |digits| digits.span.start.column as usize);
                tokens.push(placed(Token::make_word(&[&text[start..at], &word.value].concat(), None), start));
            }
            // The end of `ARRAY<ARRAY<INT>>`.
            Token::ShiftRight => tokens.extend([placed(Token::Gt, at), placed(Token::Gt, at + 1)]),
            _ => tokens.push(placed(token, at)),
        }
    }

    tokens.push(placed(Token::EOF, text.len()));
    Ok(tokens)
}
