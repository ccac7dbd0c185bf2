//! Keeps secrets out of the files and messages that people pass on.
//!
//! Any setting may be a secret, so an [`AllowList`] keeps only the values that Trial acts on.
//!
//! Messages and commands have no such structure. There, and in the values that stay, a [`Mask`] hides the value of an
//! option whose name says so ([`is_secret`]), a password in a URL or a command line, a PEM block and a JSON web
//! token. It knows the passwords of a scenario's own users, which are part of the scenario.
//!
//! These values are kept:
//!
//! - The settings of brokers, topics, clients, queries, workers, connectors and mirrors, and `--set`: Those that it
//!   reads or checks. Also `true`, `false`, numbers under `*.ms` and `*.bytes`, and references such as `${env:KEY}`.
//! - An address that it reads: The scheme, hosts, ports and database: `jdbc:postgresql://db/shop?(hidden)`.
//! - A client's JAAS entry: Its form, and a name and password from `[cluster.users]`. Links and recordings have
//!   stand-ins for those passwords.
//! - SQL: All but the values of unused variables, and of settings and properties without an effect.
//! - An HTTP request: The path, the fields that it acts on, and the headers `Accept`, `Content-Type` and `Host`.
//! - Comments in TOML and SQL: Nothing.
//!
//! `trial test` masks the application's output too. A secret of six or more characters from its command, `env`,
//! `result` or `reset` is also hidden where it appears without its name.

mod allow;
mod find;
mod parts;
mod readers;
mod scenario;
mod settings;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::ops::Range;

use trial_sorted::{Sort, SortedMap};
use trial_text::{folded, properties};

pub use allow::{AllowList, Reader};
pub(crate) use find::pem_blocks;
pub use trial_service_api::secret::HIDDEN;

/// The endings of secret names, without case and separators.
const ENDINGS: &str = "accesskey accountkey apikey authorization certificatechain connectionstring credential \
    credentials encryptionkey jaas keypem keystorekey license masterkey oauthbearer passphrase passwd password \
    privatekey pwd secret secretkey signingkey sslkey token truststorecertificates userinfo";

/// Returns true if a config, option or variable of this name holds a secret, however it is spelled.
pub fn is_secret(name: &str) -> bool {
    let last_word = name.rsplit(['.', '_', '-']).next().unwrap_or(name);
    let stem = stem(name);
    ["pass", "pw"].iter().any(|word| last_word.eq_ignore_ascii_case(word))
        || ENDINGS.split(' ').any(|ending| stem.ends_with(ending))
}

/// Drops a name's case and separators, and the ending of `sasl.jaas.config` or `SSL_KEY_PASSWORD_CONFIG`.
fn stem(name: &str) -> String {
    folded(name).trim_end_matches("config").to_owned()
}

fn is_jaas(name: &str) -> bool {
    stem(name).ends_with("jaas")
}

/// Replaces secrets. The default hides all of them.
#[derive(Clone, Debug, Default)]
pub struct Mask {
    /// The passwords of a scenario's users, and the text to write for each.
    passwords: SortedMap<String, String>,
}

impl Mask {
    /// Hides all secrets but the passwords of these users.
    fn keeping<'a>(passwords: impl Iterator<Item = &'a String>) -> Mask {
        Mask { passwords: passwords.map(|password| (password.clone(), password.clone())).collect() }
    }

    /// Hides all secrets, and gives these users other passwords, so that the same logins succeed.
    pub fn standing_in(users: &SortedMap<String, String>) -> Mask {
        // Kafka refuses an empty password, but would accept its stand-in.
        let passwords = users.values().filter(|password| !password.is_empty());
        let numbered = passwords.zip(1..).map(|(password, n)| (password.clone(), format!("stand-in-{n}")));
        Mask { passwords: numbered.collect() }
    }

    /// Masks the value of a config.
    pub fn config(&self, name: &str, value: &str) -> String {
        // A JAAS entry keeps its form, because a client has to parse it.
        let is_login = is_jaas(name) && value.contains("LoginModule");
        if is_secret(name) && !is_login {
            return self.replacement(value).unwrap_or(value).to_owned();
        }
        // An id names a group or a producer, whatever it looks like.
        if name.ends_with(".id") { value.to_owned() } else { self.text(value) }
    }

    /// Masks a message or a shell command.
    pub fn text(&self, text: &str) -> String {
        self.hide(text, find::secrets(text))
    }

    /// Masks a text that is one URL. Its password may have any character, and the user of an HTTP service may be a token.
    pub fn address(&self, url: &str) -> String {
        let mut secrets = find::secrets(url);
        if let (Some(scheme), Some(end)) = (url.find("://"), url.rfind('@'))
            && let Some(login) = url.get(scheme + 3..end)
        {
            let is_http = url[..scheme].to_ascii_lowercase().contains("http");
            let kept = if is_http { Some(0) } else { login.find(':').map(|colon| colon + 1) };
            secrets.extend(kept.map(|kept| scheme + 3 + kept..end));
        }
        self.hide(url, secrets)
    }

    /// Masks the words of a command, in which a secret may follow its flag or hold spaces.
    pub fn words(&self, words: &[String]) -> Vec<String> {
        let is_name = |name: &str| name.chars().all(|c| c.is_ascii_alphanumeric() || "._-".contains(c));
        let mut flag: Option<&str> = None;
        let mut masked = Vec::new();
        for word in words {
            masked.push(match (flag, word.split_once('=')) {
                (Some(flag), _) if is_secret(flag) && !word.starts_with("--") => self.config(flag, word),
                (_, Some((name, value))) if is_name(name) => format!("{name}={}", self.config(name, value)),
                _ => self.text(word),
            });
            flag = Some(word.as_str()).filter(|word| word.starts_with('-') && is_name(word));
        }
        masked
    }

    /// Masks the output of a command, which may also write a secret as `name: value`. [`Mask::text`] leaves that
    /// form alone, because our own messages name a config in the same way.
    pub fn command_output(&self, output: &str) -> String {
        let mut secrets = find::secrets(output);
        secrets.extend(find::labelled_secrets(output));
        self.hide(output, secrets)
    }

    /// Replaces these places of a text. They may overlap.
    fn hide(&self, text: &str, mut secrets: Vec<Range<usize>>) -> String {
        secrets.stable_sort_by_key(|secret| (secret.start, Reverse(secret.end)));

        let mut masked = String::with_capacity(text.len());
        let mut done = 0;
        let mut hidden = Vec::new();
        for secret in secrets {
            if secret.start < done {
                done = done.max(secret.end);
                continue;
            }
            let written = &text[secret.clone()];
            if let Some(replacement) = self.replacement(&unescaped(written)) {
                masked += &text[done..secret.start];
                masked += replacement;
                done = secret.end;
                hidden.push((written, replacement));
            }
        }
        masked += &text[done..];

        // A syntax error quotes the word that it found, and then its line.
        for (written, replacement) in hidden {
            masked = masked.replace(&format!("`{written}`"), &format!("`{replacement}`"));
        }
        masked
    }

    /// Masks the lines of a properties file. If they hold a secret, they are written anew.
    pub(crate) fn properties(&self, text: &str) -> String {
        let masked = self.text(text);
        let Ok(entries) = properties::parse(masked.as_bytes()) else { return masked };
        if entries.iter().all(|entry| self.config(&entry.key, &entry.value) == entry.value) {
            return masked;
        }
        let line = |entry: &properties::Entry| {
            format!("{}={}\n", entry.key, self.config(&entry.key, &entry.value).replace('\\', "\\\\"))
        };
        entries.iter().map(line).collect()
    }

    /// Returns the text to write for a secret, or `None` if it stays as it is.
    fn replacement(&self, secret: &str) -> Option<&str> {
        match self.passwords.get(secret) {
            Some(other) => (other != secret).then_some(other),
            None => (!find::is_placeholder(secret)).then_some(HIDDEN),
        }
    }
}

/// Undoes the backslashes of a quoted value.
fn unescaped(written: &str) -> String {
    let mut characters = written.chars();
    std::iter::from_fn(|| characters.next().and_then(|c| if c == '\\' { characters.next() } else { Some(c) }))
        .collect()
}
