//! Reads the options that every call of Maven gets from `MAVEN_OPTS` and `MAVEN_ARGS`, and Java's properties.

use std::env::consts::{ARCH, OS};
use std::path::PathBuf;
use std::process::Command;

use trial_sorted::SortedMap;

use crate::xml::expand;
use crate::{Environment, java};

pub struct Options<'a> {
    pub environment: Environment<'a>,
    pub settings: Option<PathBuf>,
    pub global_settings: Option<PathBuf>,
    /// The ids after `-P`, each with false if it is turned off.
    pub profiles: SortedMap<String, bool>,
    pub is_offline: bool,
    defined: SortedMap<String, String>,
}

impl<'a> Options<'a> {
    pub fn read(environment: Environment<'a>) -> Options<'a> {
        // Maven's script splits both at white space, and knows no quotes.
        let [of_java, of_maven] = ["MAVEN_OPTS", "MAVEN_ARGS"]
            .map(|name| environment(name).unwrap_or_default().to_string_lossy().into_owned());
        // A bare `-Dname` is true for Maven, but empty for Java.
        let of_java = of_java.split_whitespace().filter(|word| word.starts_with("-D") && word.contains('='));
        let words = Vec::from_iter(of_java.chain(of_maven.split_whitespace()));

        let file = |short, long| values(&words, short, long).first().map(PathBuf::from);
        let profiles =
            values(&words, "-P", "--activate-profiles").into_iter().flat_map(|list| list.split(','));
        let defined =
            values(&words, "-D", "--define").into_iter().map(|it| it.split_once('=').unwrap_or((it, "true")));
        Options {
            environment,
            settings: file("-s", "--settings"),
            global_settings: file("-gs", "--global-settings"),
            profiles: profiles
                .map(|id| {
                    (id.trim_start_matches(['!', '-', '+', '?']).to_owned(), !id.starts_with(['!', '-']))
                })
                .collect(),
            is_offline: words.contains(&"-o") || words.contains(&"--offline"),
            defined: defined.map(|(name, value)| (name.to_owned(), value.to_owned())).collect(),
        }
    }

    /// Returns `~/.m2`.
    pub fn folder(&self) -> PathBuf {
        PathBuf::from(self.property("user.home").unwrap_or("/".into())).join(".m2")
    }

    pub fn property(&self, name: &str) -> Option<String> {
        self.defined.get(name).cloned().or_else(|| match (name, OS, ARCH) {
            ("user.home", ..) => self.variable("HOME"),
            ("user.name", ..) => self.variable("USER"),
            ("java.version", ..) => Some(java::find(self.environment).ok()?.version),
            ("os.name", "macos", _) => Some("Mac OS X".to_owned()),
            ("os.name", "linux", _) => Some("Linux".to_owned()),
            ("os.arch", "linux", "x86_64") => Some("amd64".to_owned()),
            ("os.arch", ..) => Some(ARCH.to_owned()),
            ("os.version", "linux", _) => {
                let release = Command::new("uname").arg("-r").output().ok()?.stdout;
                Some(String::from_utf8_lossy(&release).trim().to_owned())
            }
            _ => self.variable(name.strip_prefix("env.")?),
        })
    }

    /// Returns the value of `${name}`. There, a variable may also go without `env.`.
    pub fn value(&self, name: &str) -> Option<String> {
        self.property(name).or_else(|| self.variable(name))
    }

    pub fn expand(&self, text: &str) -> String {
        expand(text, &mut |name| self.value(name))
    }

    fn variable(&self, name: &str) -> Option<String> {
        Some((self.environment)(name)?.to_string_lossy().into_owned())
    }
}

/// Lists the values of an option, which are attached to it or in the next word.
fn values<'a>(words: &[&'a str], short: &str, long: &str) -> Vec<&'a str> {
    let value_at = |at: usize| match words[at].strip_prefix(long).or_else(|| words[at].strip_prefix(short))? {
        "" => words.get(at + 1).copied(),
        attached => Some(attached.trim_start_matches('=')),
    };
    (0..words.len()).filter_map(value_at).collect()
}
