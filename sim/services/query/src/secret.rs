//! Takes the values without an effect out of SQL. The literals in queries and rows are data, and stay.

use std::sync::LazyLock;

use regex::{Captures, Regex};
use trial_sql::{Catalog, StatementText, is_with_property, split};

use super::find::compiled;
use super::{AllowList, HIDDEN, Reader};

/// A comment, a quoted text, a word or a sign. The first two may lack their end.
static TOKEN: LazyLock<Regex> = LazyLock::new(|| {
    compiled(r#"--.*|/\*(?s:.*?)(?:\*/|$)|'(?:[^']|'')*'?|"[^"]*"?|`[^`]*`?|[A-Za-z0-9_.${}]+|[^ \t\r\n]"#)
});

impl AllowList {
    /// Masks a script. `others` has the scripts that may use its variables too.
    pub fn sql(&self, script: &str, others: &str) -> String {
        let mut script = without_comments(script);
        // Hiding a value can take away the last use of a variable.
        loop {
            let masked = self.statements(&script, &[&script, others].concat().to_uppercase());
            if masked == script {
                return script;
            }
            script = masked;
        }
    }

    /// Masks the value of a variable, which has an effect only if `script`, in upper case, refers to it.
    pub fn variable(&self, name: &str, value: &str, script: &str) -> String {
        let is_used = script.contains(&format!("${{{}}}", name.to_uppercase()));
        if is_used { self.mask.config(name, value) } else { HIDDEN.to_owned() }
    }

    fn statements(&self, script: &str, uses: &str) -> String {
        let mut masked = String::new();
        let mut done = 0;
        for statement in split(script) {
            masked += &script[done..statement.start()];
            done = statement.start() + statement.text().len();

            // Nothing after it is executed, and a missing quote may have made a password look like SQL.
            if is_refused(&statement) {
                let is_keyword = |word: &&str| word.chars().all(|c| c.is_ascii_alphabetic());
                let head = Vec::from_iter(statement.text().split_whitespace().take(3).take_while(is_keyword));
                return format!("{masked}{} {HIDDEN};", head.join(" "));
            }
            masked += &self.assignments(statement.text(), uses);
        }
        masked + &script[done..]
    }

    /// Masks the values after `SET` and `DEFINE`, and in the lists after `WITH`.
    fn assignments(&self, statement: &str, uses: &str) -> String {
        let mut before = [""; 3];
        let mut is_in_list = false;
        let masked = TOKEN.replace_all(statement, |token: &Captures<'_>| {
            let token = &statement[token.get_match().range()];
            let [lead, name, sign] = before;
            before = [name, sign, token];
            is_in_list = (is_in_list && token != ")") || (sign.eq_ignore_ascii_case("WITH") && token == "(");
            if sign != "=" || name.contains("${") {
                return token.to_owned();
            }

            let (name, value) = (unquoted(name), unquoted(token));
            let kept = match lead.to_uppercase().as_str() {
                _ if is_in_list && !is_with_property(&name) => HIDDEN.to_owned(),
                // A reference would keep its variable.
                "SET" if value.contains("${") && !super::readers::query(&name, "1") => HIDDEN.to_owned(),
                "SET" => self.value(Reader::Query, &name, &value),
                "DEFINE" => self.variable(&name, &value, uses),
                _ => return token.to_owned(),
            };
            if kept == value { token.to_owned() } else { format!("'{}'", kept.replace('\'', "''")) }
        });
        masked.into_owned()
    }
}

/// Keeps the lines and columns of all that remains, which messages give.
pub(super) fn without_comments(script: &str) -> String {
    let blanked = TOKEN.replace_all(script, |token: &Captures<'_>| match &token[0] {
        line if line.starts_with("--") => String::new(),
        block if block.starts_with("/*") && block.ends_with("*/") => block.replace(|c| c != '\n', " "),
        unfinished if unfinished.starts_with("/*") => "/*".to_owned(),
        other => other.to_owned(),
    });
    blanked.into_owned()
}

/// Returns true for a statement with values that is refused whatever the catalog holds.
fn is_refused(statement: &StatementText<'_>) -> bool {
    let text = statement.text();
    let mut words = TOKEN.find_iter(text).map(|word| word.as_str().to_uppercase());
    let subject = words.find(|word| !matches!(word.as_str(), "CREATE" | "OR" | "REPLACE" | "SOURCE"));

    // These may name the user's types, or are read by something else. A mistake in one also keeps its message.
    let is_known = |word: String| {
        "ALTER ASSERT EXPLAIN INSERT PRINT RUN SELECT STREAM TABLE TYPE".split(' ').any(|known| known == word)
    };
    !subject.is_some_and(is_known)
        && text.contains(['\'', '"', '='])
        && !text.contains("${")
        && Catalog::default().outline(statement).is_err()
}

fn unquoted(token: &str) -> String {
    let inside = |quote| token.strip_prefix(quote)?.strip_suffix(quote);
    ['\'', '"', '`'].into_iter().find_map(inside).unwrap_or(token).replace("''", "'")
}
