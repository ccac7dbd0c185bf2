//! Reads words, names and lists, and says what was expected.

use sqlparser::parser::Parser;
use sqlparser::tokenizer::Token;

use super::{Ksql, Name};
use crate::error::{Mistake, Result, bail, ensure, suggestion};

/// Words that are names only in quotes.
const RESERVED: &[&str] = &[
    "AND", "AS", "BETWEEN", "BY", "CASE", "CREATE", "DISTINCT", "ELSE", "END", "FALSE", "FROM", "FULL",
    "GROUP", "HAVING", "IN", "INNER", "INSERT", "INTO", "IS", "JOIN", "LEFT", "LIKE", "LIMIT", "NOT", "NULL",
    "ON", "OR", "OUTER", "RIGHT", "SELECT", "THEN", "TRUE", "WHEN", "WHERE", "WINDOW", "WITH", "WITHIN",
];

/// Phrases of other SQL dialects, or of ksqlDB features that need a server, and what to say about each.
const UNSUPPORTED: &[(&[&str], &str)] = &[
    (&["DISTINCT"], "use GROUP BY, or COUNT_DISTINCT(column)"),
    (&["UNION"], "merge streams with INSERT INTO ... SELECT"),
    (&["OVER"], "use WINDOW and GROUP BY; to rank rows, use ORDER BY ... LIMIT or TOPK"),
    (&["CROSS JOIN", "USING"], "write JOIN ... ON a.x = b.y"),
    (&["UPDATE", "DELETE FROM"], "replace a table's row with INSERT INTO ... VALUES"),
    (&["HEADER", "HEADERS"], "queries do not see record headers; put the data into the key or value"),
    (
        &["CONNECTOR", "CONNECTORS", "SINK CONNECTOR"],
        "use Connect's REST API (--connect), or [[connector]] in a scenario",
    ),
    (&["PAUSE", "RESUME"], "use TERMINATE"),
    (&["ASSERT"], "put it in a test for `trial sql --test`, or use SHOW or SELECT"),
];

const LIST_ITEMS_MAX: usize = 10_000;

pub struct Cursor<'p, 'd> {
    pub parser: &'p mut Parser<'d>,
    pub dialect: &'p Ksql,
    /// The keywords that were looked for in vain, each with its offset.
    tried: Vec<(usize, &'static str)>,
}

impl<'p, 'd> Cursor<'p, 'd> {
    pub fn new(parser: &'p mut Parser<'d>, dialect: &'p Ksql) -> Self {
        Cursor { parser, dialect, tried: Vec::new() }
    }

    /// Returns the offset of the next token.
    pub fn at(&self) -> usize {
        match self.peek(0) {
            Token::EOF => self.dialect.text.len(),
            _ => self.parser.peek_token_ref().span.start.column as usize,
        }
    }

    pub fn peek(&self, ahead: usize) -> &Token {
        &self.parser.token_at(self.parser.index() + ahead).token
    }

    pub fn skip(&mut self, count: usize) {
        for _ in 0..count {
            self.parser.advance_token();
        }
    }

    /// Returns an upcoming token if it is a word without quotes.
    pub fn word(&self, ahead: usize) -> Option<&str> {
        match self.peek(ahead) {
            Token::Word(word) if word.quote_style.is_none() => Some(&word.value),
            _ => None,
        }
    }

    pub fn sees(&self, phrase: &str) -> bool {
        phrase
            .split(' ')
            .enumerate()
            .all(|(ahead, word)| self.word(ahead).is_some_and(|next| next.eq_ignore_ascii_case(word)))
    }

    pub fn sees_any(&self, phrases: &[&str]) -> bool {
        phrases.iter().any(|phrase| self.sees(phrase))
    }

    /// Takes a phrase if it comes next.
    pub fn eat(&mut self, phrase: &'static str) -> bool {
        let found = self.sees(phrase);
        if found {
            self.skip(phrase.split(' ').count());
        } else {
            self.tried.push((self.at(), phrase.split(' ').next().unwrap_or(phrase)));
        }
        found
    }

    pub fn expect(&mut self, phrase: &'static str) -> Result<()> {
        self.choose(&[(phrase, ())])
    }

    /// Takes one of the phrases, and returns its meaning.
    pub fn choose<T: Copy>(&mut self, choices: &[(&'static str, T)]) -> Result<T> {
        match choices.iter().find(|(phrase, _)| self.eat(phrase)) {
            Some((_, meaning)) => Ok(*meaning),
            None => {
                Err(self.expected(&choices.iter().map(|choice| choice.0).collect::<Vec<_>>().join(" or ")))
            }
        }
    }

    /// Reads a clause if its keyword comes next.
    pub fn after<T>(&mut self, keyword: &'static str, read: fn(&mut Self) -> Result<T>) -> Result<Option<T>> {
        if self.eat(keyword) { read(self).map(Some) } else { Ok(None) }
    }

    pub fn eat_token(&mut self, token: Token) -> bool {
        self.parser.consume_token(&token)
    }

    pub fn expect_token(&mut self, token: Token) -> Result<()> {
        if self.parser.consume_token(&token) { Ok(()) } else { Err(self.expected(&format!("`{token}`"))) }
    }

    pub fn sees_name(&self) -> bool {
        matches!(self.peek(0), Token::Word(_)) && !self.sees_any(RESERVED)
    }

    pub fn name(&mut self) -> Result<Name> {
        if self.sees_any(RESERVED) {
            bail!(
                self.at(),
                "expected a name, found the keyword `{}`; as a name, it needs backquotes",
                self.peek(0)
            );
        }
        self.any_name()
    }

    /// Reads a name in a place where no keyword can stand.
    pub fn any_name(&mut self) -> Result<Name> {
        let Token::Word(word) = self.peek(0) else { return Err(self.expected("a name")) };
        let text = if word.quote_style.is_some() { word.value.clone() } else { word.value.to_uppercase() };
        ensure!(!text.is_empty(), self.at(), "a name cannot be empty; strings take single quotes");
        Ok(self.take_as(text))
    }

    pub fn string(&mut self) -> Result<Name> {
        match self.peek(0) {
            Token::SingleQuotedString(text) => Ok(self.take_as(text.clone())),
            _ => Err(self.expected("text in single quotes")),
        }
    }

    /// Takes the next token, which stands for `text`.
    pub fn take_as(&mut self, text: String) -> Name {
        let at = self.at();
        self.skip(1);
        Name { text, at }
    }

    pub fn count(&mut self) -> Result<u64> {
        let count = self.peek(0).to_string().parse().map_err(|_| self.expected("a whole number"))?;
        self.skip(1);
        Ok(count)
    }

    /// Reads one or more items with commas between them.
    pub fn list<T>(&mut self, mut item: impl FnMut(&mut Self) -> Result<T>) -> Result<Vec<T>> {
        let mut items = vec![item(self)?];
        while self.eat_token(Token::Comma) {
            ensure!(
                items.len() < LIST_ITEMS_MAX,
                self.at(),
                "the list has more than {LIST_ITEMS_MAX} items; split it"
            );
            items.push(item(self)?);
        }
        Ok(items)
    }

    /// Reads any number of items, and the token that ends them.
    pub fn list_until<T>(&mut self, end: Token, item: impl FnMut(&mut Self) -> Result<T>) -> Result<Vec<T>> {
        let items = if *self.peek(0) == end { Vec::new() } else { self.list(item)? };
        if self.parser.consume_token(&end) {
            Ok(items)
        } else {
            Err(self.expected(&format!("`,` or `{end}`")))
        }
    }

    pub fn parenthesized<T>(&mut self, item: impl FnMut(&mut Self) -> Result<T>) -> Result<Vec<T>> {
        self.expect_token(Token::LParen)?;
        self.list_until(Token::RParen, item)
    }

    pub fn unsupported(&self) -> Option<Mistake> {
        UNSUPPORTED.iter().find_map(|(phrases, fix)| {
            let phrase = phrases.iter().find(|phrase| self.sees(phrase))?;
            Some(Mistake::new(self.at(), format!("{phrase} is not supported: {fix}")))
        })
    }

    pub fn refuse_subquery(&self) -> Result<()> {
        let follows = *self.peek(0) == Token::LParen
            && self.word(1).is_some_and(|word| word.eq_ignore_ascii_case("SELECT"));
        ensure!(
            !follows,
            self.at(),
            "subqueries are not supported; name the inner query with CREATE ... AS SELECT"
        );
        Ok(())
    }

    /// Reports that the next token is not `what`.
    pub fn expected(&self, what: &str) -> Mistake {
        let at = self.at();
        let tried: Vec<_> =
            self.tried.iter().filter(|(place, _)| *place == at).map(|(_, what)| *what).collect();
        let near = |word: &str| {
            suggestion(&word.to_uppercase(), &tried).filter(|near| !near.eq_ignore_ascii_case(word))
        };
        let found = match (self.peek(0), self.word(0).and_then(near)) {
            (Token::EOF, _) => "the end of the statement".into(),
            (Token::Char(quote @ ('‘' | '’' | '“' | '”')), _) => {
                format!("`{quote}`; use straight quotes")
            }
            (Token::Placeholder(_), _) => "an undefined variable; set it with DEFINE name = 'value';".into(),
            (token, Some(near)) => format!("`{token}`; did you mean {near}?"),
            (token, None) => {
                // A misspelled keyword passes for an alias, so the parser stumbles one token later.
                let previous = self.parser.get_current_token();
                if let Some(near) = near(&previous.token.to_string()) {
                    let message = format!("unexpected `{}`; did you mean {near}?", previous.token);
                    return Mistake::of_token(previous.span.start.column as usize, message);
                }
                format!("`{token}`")
            }
        };
        self.unsupported().unwrap_or_else(|| Mistake::of_token(at, format!("expected {what}, found {found}")))
    }
}
