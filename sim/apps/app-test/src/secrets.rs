//! Keeps an application's secrets out of the results.

use std::cmp::Reverse;

use trial_reports::app::{OutputLine, TestRecord, TryRecord};
use trial_reports::layout::shortened;
use trial_scenarios::Scenario;
use trial_scenarios::secret::{HIDDEN, Mask, is_secret};
use trial_sorted::{Sort, SortedSet};

use crate::{Route, TestPlan};

/// A shorter secret is hidden only next to its name, since it may also be a topic, an id or a word.
const BARE_LENGTH_MIN: usize = 6;

/// The lengths at which a record and a request are cut, once they are masked.
const RECORD_MAX: usize = 2_000;
const REQUEST_MAX: usize = 200;

/// Returns true for the headers that surely hold no credential. Any other name may be a service's own.
pub fn is_plain_header(name: &str) -> bool {
    ["content-type", "accept", "host", "user-agent", "idempotency-key"]
        .contains(&&*name.trim().to_ascii_lowercase())
}

/// Fills in the variables of a value such as `Bearer ${TOKEN}`, which keeps a credential out of a settings file.
pub(crate) fn with_variables(written: &str, flag: &str) -> Result<String, String> {
    if written.contains(HIDDEN) {
        return Err(format!("{flag} needs its real value in place of {HIDDEN}"));
    }

    let (mut value, mut rest) = (String::new(), written);
    while let Some((before, end)) = rest.split_once("${")
        && let Some((variable, after)) = end.split_once('}')
    {
        let content = std::env::var_os(variable)
            .ok_or_else(|| format!("{variable} is not set, and {flag} needs it"))?;
        value.extend([before, &content.to_string_lossy()]);
        rest = after;
    }
    Ok(value + rest)
}

/// Hides all that looks like a secret, and the secrets that the application was given wherever they turn up.
pub struct Secrets {
    mask: Mask,
    /// The longest first, since one may contain another.
    given: Vec<String>,
}

impl Secrets {
    /// Finds the secrets in the plan's commands, templates and environment.
    pub fn of(plan: &TestPlan) -> Secrets {
        let mut words = Vec::new();
        for app in &plan.apps {
            words.extend(app.command.clone());
            words.extend(app.env.iter().map(|(name, value)| format!("{name}={value}")));
            words.extend(app.templates.iter().flat_map(|it| it.text.lines()).flat_map(words_of_config));
        }
        // The application inherits the environment, which is how CI servers pass secrets.
        // The shell's folders only look like passwords.
        let inherited = std::env::vars_os().filter(|(name, _)| name != "PWD" && name != "OLDPWD");
        words.extend(inherited.map(|(name, value)| format!("{}={}", name.display(), value.display())));
        words.extend(plan.reset.iter().chain(&plan.cleanup).chain(&plan.sink.command).cloned());
        for outside in &plan.outside {
            words.push(outside.url.clone());
            words.extend(outside.secrets.iter().map(|password| format!("password={password}")));
        }
        match plan.inputs.last().map(|input| &input.route) {
            Some(Route::Command(script)) => words.push(script.clone()),
            Some(Route::Http(target)) => {
                words.push(target.path.clone());
                let values = target.headers.iter().filter(|(name, _)| !is_plain_header(name.as_str()));
                // An application may print only a part, such as one cookie or what follows `Bearer`.
                let parts = values
                    .filter_map(|(_, value)| value.to_str().ok())
                    .flat_map(|it| it.split([' ', ';', ',', '=']));
                words.extend(parts.map(|part| format!("token={part}")));
            }
            _ => {}
        }
        Secrets::among(&words, plan.scenario.as_ref().map(Scenario::mask).unwrap_or_default())
    }

    fn among(words: &[String], mask: Mask) -> Secrets {
        let masked = mask.words(words);
        let hidden = words.iter().zip(&masked).flat_map(|(word, masked)| hidden_parts(word, masked));
        let mut given: Vec<String> =
            hidden.filter(|part| part.len() >= BARE_LENGTH_MIN).map(str::to_owned).collect();
        given.stable_sort_by_key(|secret| Reverse(secret.len()));
        Secrets { mask, given }
    }

    /// Masks a sentence of ours, which may quote records.
    pub fn text(&self, text: &str) -> String {
        self.mask.text(&self.without_given(text))
    }

    /// Masks what a command printed, or a message that quotes it. Colors are dropped, since their codes could
    /// stand between a secret and its name.
    pub fn output(&self, output: &str) -> String {
        self.mask.command_output(&self.without_given(&without_colors(output)))
    }

    /// Masks all texts of a record.
    pub fn hide_in(&self, record: &mut TestRecord) {
        let sentences = record
            .why
            .iter_mut()
            .chain(&mut record.fix)
            .chain(&mut record.why_real_clock)
            .chain(&mut record.remarks)
            .chain(&mut record.checked);
        let reservations =
            record.reservations.iter_mut().chain(&mut record.typed_notes).map(|it| &mut it.what);
        let doubts = record.search.iter_mut().flat_map(|it| &mut it.unconfirmed);
        for text in sentences.chain(&mut record.not_checked).chain(doubts).chain(reservations) {
            *text = self.output(text);
        }
        if let Some(statement) = record.repetition.as_mut().and_then(|again| again.different_answer.as_mut())
        {
            *statement = shortened(&self.output(statement), REQUEST_MAX);
        }
        for tried in &mut record.tries {
            self.hide_in_try(tried);
        }
    }

    fn hide_in_try(&self, tried: &mut TryRecord) {
        let examples = tried.harms.iter_mut().flat_map(|harm| &mut harm.examples);
        let events = tried.events.iter_mut().map(|event| &mut event.what);
        for text in
            tried.why.iter_mut().chain(&mut tried.fix).chain([&mut tried.about]).chain(examples).chain(events)
        {
            *text = self.output(text);
        }
        for text in tried.account.texts_mut() {
            *text = self.output(text);
        }
        for record in tried.harms.iter_mut().flat_map(|harm| &mut harm.records) {
            for text in [&mut record.id, &mut record.key, &mut record.value].into_iter().flatten() {
                *text = shortened(&self.output(text), RECORD_MAX);
            }
        }
        for text in tried.requests.iter_mut().flat_map(|it| it.response.iter_mut().chain([&mut it.what])) {
            *text = shortened(&self.output(text), REQUEST_MAX);
        }
        self.hide_in_lines(&mut tried.output);
        self.hide_in_lines(&mut tried.log);
    }

    fn hide_in_lines(&self, lines: &mut [OutputLine]) {
        hide_blocks(lines);
        for OutputLine { text, .. } in lines {
            *text = self.output(text);
        }
    }

    fn without_given(&self, text: &str) -> String {
        self.given.iter().fold(text.to_owned(), |text, secret| text.replace(secret, HIDDEN))
    }
}

/// Returns a line of a config file in any syntax, and each value that follows the name of a secret there as `NAME=VALUE`.
fn words_of_config(line: &str) -> Vec<String> {
    let tokens = line.split(|c: char| c.is_whitespace() || "=:\"'<>".contains(c));
    let tokens = Vec::from_iter(tokens.filter(|token| !token.is_empty()));
    let pairs =
        tokens.windows(2).filter(|pair| is_secret(pair[0])).map(|pair| format!("password={}", pair[1]));
    pairs.chain([line.trim().to_owned()]).collect()
}

/// Removes terminal codes of the form `ESC [ 1;31 m`.
fn without_colors(text: &str) -> String {
    let mut parts = text.split("\u{1b}[");
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let rest = part.trim_start_matches(|c| matches!(c, ' '..='?'));
        plain += rest.strip_prefix(|c| matches!(c, '@'..='~')).unwrap_or(rest);
    }
    plain
}

/// Returns the parts of `text` that are hidden in `masked`.
fn hidden_parts<'a>(text: &'a str, masked: &str) -> Vec<&'a str> {
    let mut kept = masked.split(HIDDEN);
    let mut rest = kept.next().and_then(|start| text.strip_prefix(start)).unwrap_or_default();
    let mut parts = Vec::new();
    for between in kept {
        let (part, after) = rest.split_once(between).filter(|_| !between.is_empty()).unwrap_or((rest, ""));
        parts.push(part);
        rest = after;
    }
    parts
}

/// Hides the lines of each PEM block that takes several. Other hosts may print between them.
pub(crate) fn hide_blocks(lines: &mut [OutputLine]) {
    let mut within_block = SortedSet::new();
    for OutputLine { host, text, .. } in lines {
        let was_within = within_block.contains(host);
        if text.contains("-----END ") {
            within_block.remove(host);
        } else if text.contains("-----BEGIN ") {
            within_block.insert(host.clone());
        }
        if was_within || within_block.contains(host) {
            HIDDEN.clone_into(text);
        }
    }
}

#[cfg(test)]
mod tests {
    use trial_reports::app::{Step, Traced};

    use super::*;

    #[test]
    fn given_secrets_are_hidden_without_their_names() {
        let words = ["--token", "first-one", "DB=pg://me:second-one@db/x", "PASSWORD=out", "MODE=harmless"];
        let secrets = Secrets::among(&words.map(str::to_owned), Mask::default());

        let masked =
            secrets.output("first-one, second-one, out, harmless\n\u{1b}[1;31mapi_key\u{1b}[0m: third");
        assert_eq!(masked, "(hidden), (hidden), out, harmless\napi_key: (hidden)");
    }

    #[test]
    fn a_secret_of_a_template_is_hidden_in_each_syntax() {
        let lines = [
            "  password: first-one",
            "<password>second-one</password>",
            "sasl_password third-one",
            "topic: harmless",
        ];
        let secrets = Secrets::among(&lines.map(words_of_config).concat(), Mask::default());

        assert_eq!(
            secrets.output("first-one second-one third-one harmless"),
            "(hidden) (hidden) (hidden) harmless"
        );
    }

    #[test]
    fn a_secret_is_hidden_in_the_answer_and_the_picture() {
        let secret = || "first-one".to_owned();
        let mut case = TryRecord::default();
        case.account.happened = Some(secret());
        case.account.steps.push(Step { detail: secret(), ..Step::default() });
        case.account.sample.records.push(Traced { name: secret(), ..Traced::default() });
        let mut record = TestRecord { tries: vec![case], remarks: vec![secret()], ..TestRecord::default() };

        Secrets::among(&["--token".to_owned(), secret()], Mask::default()).hide_in(&mut record);
        assert!(!format!("{record:?}").contains(&secret()), "{record:?}");
    }

    #[test]
    fn a_key_is_hidden_on_all_of_its_lines() {
        let printed =
            [(0, "-----BEGIN KEY-----"), (1, "up"), (0, "MIIE"), (0, "-----END KEY-----"), (0, "done")];
        let line = |(host, text): (u32, &str)| OutputLine {
            at_ns: 0,
            host: host.to_string(),
            text: text.to_owned(),
        };
        let mut record = TestRecord::default();
        record.tries.push(TryRecord { output: printed.map(line).into(), ..TryRecord::default() });

        Secrets::among(&[], Mask::default()).hide_in(&mut record);
        let texts: Vec<&str> = record.tries[0].output.iter().map(|line| line.text.as_str()).collect();
        assert_eq!(texts, [HIDDEN, "up", HIDDEN, HIDDEN, "done"]);
    }
}
