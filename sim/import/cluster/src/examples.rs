//! Makes up names that regular expressions match: topics and groups for a mirror, and tables for a connector.

use std::str::Chars;

/// The most names that are taken from one list.
const NAMES_MAX: usize = 3;
/// The most spellings of one pattern.
const SPELLINGS_MAX: usize = 20;
const DEPTH_MAX: usize = 20;
/// Stands for a repetition that takes any word.
const ANY_WORD: &str = "\0";

/// Returns names for the first of the patterns in `list` that `admits` confirms, or else `fallback` if it does.
pub(crate) fn names(list: Option<&String>, fallback: &str, admits: impl Fn(&str) -> bool) -> Vec<String> {
    let patterns = list.into_iter().flat_map(|list| list.split(','));
    let fit = |name: String| (trial_scenarios::is_topic_name(&name) && admits(&name)).then_some(name);
    let guesses = patterns.flat_map(|pattern| of_pattern(pattern, &["", fallback], &fit));

    let mut names: Vec<String> = Vec::new();
    for guess in guesses.take(NAMES_MAX) {
        if !names.contains(&guess) {
            names.push(guess);
        }
    }
    names.extend((names.is_empty() && admits(fallback)).then(|| fallback.to_owned()));
    names
}

/// Returns a name for each alternative of `pattern`. Wildcards get the first of `fillings` with which `fit` makes a
/// name of it. This only guesses, so `fit` has to test the pattern.
pub(crate) fn of_pattern(
    pattern: &str,
    fillings: &[&str],
    fit: &dyn Fn(String) -> Option<String>,
) -> Vec<String> {
    let is_tidy = |name: &String| !name.starts_with(['.', '-', '_']) && !name.ends_with(['.', '-', '_']);
    let names = spellings(&mut pattern.trim().chars(), 0).into_iter().filter_map(|spelling| {
        fillings.iter().find_map(|filling| fit(spelling.replace(ANY_WORD, filling)).filter(is_tidy))
    });
    names.collect()
}

/// Spells out the alternatives up to the end of a group.
fn spellings(pattern: &mut Chars<'_>, depth: usize) -> Vec<String> {
    let mut done = Vec::new();
    let mut open = vec![String::new()];
    while let Some(first) = pattern.next().filter(|first| *first != ')') {
        if first == '|' {
            done.append(&mut open);
            open.push(String::new());
            continue;
        }

        let ends = repeated(atom(first, pattern, depth), pattern);
        let joined = open.iter().flat_map(|start| ends.iter().map(move |end| format!("{start}{end}")));
        open = joined.take(SPELLINGS_MAX).collect();
    }
    done.into_iter().chain(open).take(SPELLINGS_MAX).collect()
}

/// Spells out one letter, class or group, and says whether a word can consist of it.
fn atom(first: char, pattern: &mut Chars<'_>, depth: usize) -> (Vec<String>, bool) {
    let (text, makes_words) = match first {
        '(' if depth < DEPTH_MAX => {
            if pattern.as_str().starts_with('?') && pattern.find(|it| ":>)".contains(*it)) == Some(')') {
                return (vec![String::new()], false);
            }
            return (spellings(pattern, depth + 1), false);
        }
        '[' => {
            let class = up_to("]", pattern);
            let is_wide = class.starts_with('^') || class.contains("a-z") || class.contains(r"\w");
            let letter = if class.starts_with(r"\d") { "1" } else { class.get(..1).unwrap_or_default() };
            (if is_wide { "a" } else { letter }.to_owned(), is_wide)
        }
        '\\' => match pattern.next() {
            Some('Q') => (up_to(r"\E", pattern).to_owned(), false),
            Some('d') => ("1".to_owned(), false),
            Some('w' | 'S') => ("a".to_owned(), true),
            escaped => (String::from_iter(escaped), false),
        },
        '^' | '$' => (String::new(), false),
        _ => (first.to_string(), first == '.'),
    };
    (vec![text], makes_words)
}

/// Applies the quantifier that follows an atom.
fn repeated((texts, makes_words): (Vec<String>, bool), pattern: &mut Chars<'_>) -> Vec<String> {
    let Some(quantifier) = pattern.as_str().chars().next().filter(|it| "*+?{".contains(*it)) else {
        return texts;
    };
    pattern.next();
    let times = match quantifier {
        '{' => up_to("}", pattern).split(',').next().and_then(|least| least.parse().ok()).unwrap_or(1),
        _ => 1,
    };
    if pattern.as_str().starts_with(['?', '+']) {
        pattern.next();
    }

    match quantifier {
        '*' | '+' if makes_words => vec![ANY_WORD.to_owned()],
        _ => texts.iter().map(|text| text.repeat(times.min(250 / text.len().max(1)))).collect(),
    }
}

/// Takes the text before `end`, and skips that too.
fn up_to<'a>(end: &str, pattern: &mut Chars<'a>) -> &'a str {
    let (inside, rest) = pattern.as_str().split_once(end).unwrap_or((pattern.as_str(), ""));
    *pattern = rest.chars();
    inside
}

#[cfg(test)]
mod tests {
    use super::names;

    #[test]
    fn a_pattern_gives_a_name_that_fits_it() {
        for (list, expected) in [
            (".*", "sample"),
            ("orders, payments.*", "orders payments"),
            (r"^prod\..*", "prod.sample"),
            (r"\Qshop.orders\E", "shop.orders"),
            ("(a|b|c|d)", "a b c"),
            ("[a-z]+", "sample"),
            (r"(?i)shard_\d{2}\.(?:in|out)box", "shard_11.inbox shard_11.outbox"),
        ] {
            assert_eq!(names(Some(&list.to_owned()), "sample", |_| true).join(" "), expected, "{list}");
        }
        assert_eq!(names(Some(&"[0-9]+".to_owned()), "sample", |_| false), [""; 0]);
    }
}
