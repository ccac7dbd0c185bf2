//! Finds the secrets in free text.

use std::ops::Range;
use std::sync::{LazyLock, OnceLock};

use regex::Regex;

use super::{HIDDEN, is_jaas, is_secret};

/// The texts that a secret value follows. One with a `name` counts only if that name is secret.
static LEADS: [Pattern; 6] = [
    // A property, a JAAS option, a variable or a parameter of a URL.
    Pattern::new(&["="], r#"(?<name>[A-Za-z][A-Za-z0-9_.-]*)\\?["']?[ \t]*=[ \t]*"#),
    // A flag.
    Pattern::new(&["--"], r"--(?<name>[a-z][a-z.-]*) +"),
    // A field of JSON.
    Pattern::new(QUOTES, r#"["'](?<name>[A-Za-z][A-Za-z0-9_.-]*)\\?["'] *: *(?<quote>\\?["'])"#),
    // A header of HTTP.
    Pattern::new(QUOTES, r#"["'](?<name>[A-Za-z-]+): *(?:[Bb]earer +|[Bb]asic +|[Tt]oken +)?"#),
    // The user of curl.
    Pattern::new(&["-u"], r#" (?:-u|--user)[ =]*\\?["']?[^ \n:"']+:"#),
    Pattern::new(&["sshpass"], r"sshpass +-p *"),
];

/// A name and a colon.
static LABEL: LazyLock<Regex> =
    LazyLock::new(|| compiled(r#"(?<name>[A-Za-z][A-Za-z0-9_.-]*)["']?[ \t]*:[ \t]*"#));

/// The secrets that their form gives away.
static FORMS: [Pattern; 4] = [
    Pattern::new(&["@"], r#"://[^ \n/:@"']*:(?<secret>[^ \n"']+)@"#),
    Pattern::new(&["@"], r#"(?:^|[ "'=,])[A-Za-z0-9_.%+-]+:(?<secret>[^ \n/@"']+)@[A-Za-z0-9\[]"#),
    Pattern::new(&["@"], r#"jdbc:oracle:[a-z0-9]+:[^ \n/@]+/(?<secret>[^ \n]+)@"#),
    Pattern::new(&["eyJ"], r"(?<secret>eyJ[A-Za-z0-9_-]{8,}\.[A-Za-z0-9_-]{8,}\.[A-Za-z0-9_-]*)"),
];

/// A PEM block. One that lacks its end takes the rest of the text.
static PEM: LazyLock<Regex> =
    LazyLock::new(|| compiled(r"(?s)-----BEGIN [A-Z0-9 ]+-----(?:.*?-----END [A-Z0-9 ]+-----|.*)"));

/// References such as `$TOKEN`, `$(cat file)` and `${file:path:key}`, and the blanks of an example.
static PLACEHOLDER: LazyLock<Regex> = LazyLock::new(|| {
    compiled(
        r"^(?:|\$[A-Z_][A-Z0-9_]*|\$\(.*|\$\{[A-Za-z0-9_:/.]+\}?|<[A-Za-z _-]+>|\.\.\.|true|false|null)$",
    )
});

const QUOTES: &[&str] = &["\"", "'"];

/// A regular expression that is compiled only once a text could match it. Every run looks for secrets, and compiling
/// all patterns takes as long as a thousand events.
struct Pattern {
    /// Each match contains one of these.
    signs: &'static [&'static str],
    source: &'static str,
    regex: OnceLock<Regex>,
}

impl Pattern {
    const fn new(signs: &'static [&'static str], source: &'static str) -> Pattern {
        Pattern { signs, source, regex: OnceLock::new() }
    }

    fn captures_iter<'a>(&self, text: &'a str) -> impl Iterator<Item = regex::Captures<'a>> {
        let could_match = self.signs.iter().any(|sign| text.contains(sign));
        could_match
            .then(|| self.regex.get_or_init(|| compiled(self.source)).captures_iter(text))
            .into_iter()
            .flatten()
    }
}

pub(super) fn compiled(pattern: &str) -> Regex {
    Regex::new(pattern).expect("the pattern is valid")
}

/// Returns the places of all secrets. They may overlap.
pub(super) fn secrets(text: &str) -> Vec<Range<usize>> {
    // A broker's JAAS entry lists its users as `user_alice="password"`.
    let has_users = text.contains("LoginModule");
    let is_wanted =
        |name: &str| (is_secret(name) && !is_jaas(name)) || (has_users && name.starts_with("user_"));

    let mut found = pem_blocks(text);
    for lead in LEADS.iter().flat_map(|lead| lead.captures_iter(text)) {
        if lead.name("name").is_none_or(|name| is_wanted(name.as_str())) {
            let start = lead.name("quote").map_or(lead.get_match().end(), |quote| quote.start());
            found.push(value_at(text, start));
        }
    }
    let forms = FORMS.iter().flat_map(|form| form.captures_iter(text));
    found.extend(forms.filter_map(|form| Some(form.name("secret")?.range())));
    found
}

/// Returns the places of the secrets that follow their name and a colon, as in YAML and in HTTP's headers.
pub(super) fn labelled_secrets(text: &str) -> Vec<Range<usize>> {
    let labels =
        LABEL.captures_iter(text).filter(|label| is_secret(&label["name"]) && !is_jaas(&label["name"]));
    labels.map(|label| labelled_value(text, label.get_match().range())).collect()
}

/// Returns the place of the value behind `label`. Without quotes it takes the rest of the line, and the lines
/// below that are indented further than the label.
fn labelled_value(text: &str, label: Range<usize>) -> Range<usize> {
    let rest = &text[label.end..];
    if rest.starts_with(['"', '\'']) {
        return value_at(text, label.end);
    }

    let column = label.start - text[..label.start].rfind('\n').map_or(0, |newline| newline + 1);
    let mut lines = rest.split_inclusive('\n');
    let first = lines.next().map_or(0, str::len);
    let below = lines.take_while(|line| line.len() - line.trim_start_matches([' ', '\t']).len() > column);

    let length = first + below.map(str::len).sum::<usize>();
    label.end..label.end + rest[..length].trim_end().len()
}

/// Returns the places of keys and certificates.
pub(crate) fn pem_blocks(text: &str) -> Vec<Range<usize>> {
    if text.contains("-----BEGIN") {
        PEM.find_iter(text).map(|pem| pem.range()).collect()
    } else {
        Vec::new()
    }
}

/// Returns true for a value that gives nothing away.
pub(super) fn is_placeholder(value: &str) -> bool {
    value == HIDDEN || PLACEHOLDER.is_match(value)
}

/// Returns the place of the value that begins at `start`, without its quotes.
fn value_at(text: &str, start: usize) -> Range<usize> {
    let rest = &text[start..];
    // A message that quotes the text has escaped its quotes.
    let Some(quote) = ["\"", "'", "\\\""].into_iter().find(|quote| rest.starts_with(quote)) else {
        let word = rest.split([' ', '\t', '\n', '"', '\'', '`']).next().unwrap_or_default();
        return start..start + word.trim_end_matches([';', ',', '\\']).len();
    };

    let inside = &rest[quote.len()..];
    let mut is_escaped = false;
    let end = inside.char_indices().find(|&(at, character)| {
        let is_end = !is_escaped && inside[at..].starts_with(quote);
        is_escaped = !is_escaped && character == '\\';
        is_end
    });
    let start = start + quote.len();
    start..start + end.map_or(inside.len(), |(at, _)| at)
}
