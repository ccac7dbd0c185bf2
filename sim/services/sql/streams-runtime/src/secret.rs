//! Takes the values without an effect out of settings and SQL. The literals in queries and rows are data, and stay.

use regex::Captures;
use trial_service_api::secret::{HIDDEN, SQL_TOKEN, Secrets, needed, variable, without_comments};
use trial_sorted::SortedMap;
use trial_sql_compiler::{Catalog, StatementText, is_with_property, split};

use crate::Settings;

/// Names the settings that queries and their clients act on, or whose values decide on a reservation.
pub fn settings(config: &SortedMap<String, String>, secrets: &dyn Secrets) -> Vec<String> {
    let is_reserved = |name: &str, value: &str| {
        let alone = SortedMap::from([(name.to_owned(), value.to_owned())]);
        Settings::from_properties(&alone).is_ok_and(|it| !it.not_obeyed.is_empty())
    };
    needed(config, &|name, value| {
        is_read(name, value, secrets) || is_reserved(name, value) != is_reserved(name, HIDDEN)
    })
}

fn is_read(written: &str, value: &str, secrets: &dyn Secrets) -> bool {
    let name = Settings::standard_name(written);
    if let Some(name) = name.strip_prefix("topic.") {
        return secrets.server_reads(name, value);
    }
    let alone = SortedMap::from([(name.clone(), HIDDEN.to_owned())]);
    let is_ignored = || Settings::from_properties(&alone).is_ok_and(|read| !read.ignored.is_empty());
    Settings::check_name(&name).is_ok() && (!is_ignored() || name.ends_with("compression.level"))
}

/// Masks a script. `others` has the scripts that may use its variables too.
pub fn script(script: &str, others: &str, secrets: &dyn Secrets) -> String {
    let mut script = without_comments(script);
    // Hiding a value can take away the last use of a variable.
    loop {
        let masked = statements(&script, &[&script, others].concat().to_uppercase(), secrets);
        if masked == script {
            return script;
        }
        script = masked;
    }
}

fn statements(script: &str, uses: &str, secrets: &dyn Secrets) -> String {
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
        masked += &assignments(statement.text(), uses, secrets);
    }
    masked + &script[done..]
}

/// Masks the values after `SET` and `DEFINE`, and in the lists after `WITH`.
fn assignments(statement: &str, uses: &str, secrets: &dyn Secrets) -> String {
    let mut before = [""; 3];
    let mut is_in_list = false;
    let masked = SQL_TOKEN.replace_all(statement, |token: &Captures<'_>| {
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
            "SET" if value.contains("${") && !is_read(&name, "1", secrets) => HIDDEN.to_owned(),
            "SET" => secrets.kept(settings, &name, &value),
            "DEFINE" => variable(&name, &value, uses, secrets),
            _ => return token.to_owned(),
        };
        if kept == value { token.to_owned() } else { format!("'{}'", kept.replace('\'', "''")) }
    });
    masked.into_owned()
}

/// Returns true for a statement with values that is refused whatever the catalog holds.
fn is_refused(statement: &StatementText<'_>) -> bool {
    let text = statement.text();
    let mut words = SQL_TOKEN.find_iter(text).map(|word| word.as_str().to_uppercase());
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
