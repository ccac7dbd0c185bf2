//! Reads security settings from a client properties file (`--command-config`). Accepts both Java and
//! librdkafka property names.
//!
//! The file's `bootstrap.servers` applies unless `--bootstrap` is given. A client certificate comes from
//! `ssl.keystore.*`, or from `ssl.certificate.location` and `ssl.key.location`. A password comes from
//! `sasl.jaas.config`, or from `sasl.username` and `sasl.password`. CAs come from `ssl.truststore.location`,
//! `ssl.truststore.certificates`, `ssl.ca.location` or `ssl.ca.pem`.

mod files;
mod oauth;
mod registry;
mod sasl;

use std::fmt;
use std::path::{Path, PathBuf};

use trial_node::Endpoint;
use trial_security::SaslMechanism;
use trial_sorted::SortedMap;
use trial_text::nearest;
use trial_text::properties::{self, Entry, Malformed};

pub use self::registry::RegistrySettings;
use crate::bootstrap::bootstrap;
use crate::certificates::{IdentitySettings, Trust};
use crate::login::environment::Environment;
use crate::login::{Login, Password};
use crate::tls::{ClientTls, Suites, Versions};
use crate::trust::Verification;

/// A client's TLS and SASL settings. Defaults to `PLAINTEXT`.
#[derive(Clone, Debug, Default)]
pub struct Security {
    pub(super) tls: Option<ClientTls>,
    pub(super) login: Option<Login>,
}

impl Security {
    /// The TLS settings, if connections use TLS.
    pub fn tls(&self) -> Option<ClientTls> {
        self.tls.clone()
    }

    /// Returns true if the fabric logs in for its clients, because they cannot fetch tokens.
    pub(super) fn fabric_logs_in(&self) -> bool {
        matches!(self.login, Some(Login::Bearer(_) | Login::Iam(_)))
    }

    /// The value of `security.protocol`.
    pub fn protocol(&self) -> &'static str {
        match (&self.login, &self.tls) {
            (None, None) => "PLAINTEXT",
            (None, Some(_)) => "SSL",
            (Some(_), None) => "SASL_PLAINTEXT",
            (Some(_), Some(_)) => "SASL_SSL",
        }
    }

    /// The SASL configs to add to each of Trial's clients. TLS and tokens are omitted because the fabric
    /// handles them.
    pub fn client_configs(&self) -> SortedMap<String, String> {
        let Some(Login::Password(Password { mechanism, username, password })) = &self.login else {
            return SortedMap::new();
        };
        let module = if *mechanism == SaslMechanism::Plain { "Plain" } else { "Scram" };
        let quoted = |text: &str| text.replace('\\', "\\\\").replace('"', "\\\"");
        let username = quoted(username);
        let password = quoted(password);
        let jaas = format!("{module}LoginModule required username=\"{username}\" password=\"{password}\";");
        let configs = [
            ("security.protocol", "SASL_PLAINTEXT"),
            ("sasl.mechanism", mechanism.name()),
            ("sasl.jaas.config", &jaas),
        ];
        configs.map(|(name, value)| (name.to_owned(), value.to_owned())).into()
    }
}

/// A client's properties file.
#[derive(Clone, Debug, Default)]
pub struct ClientProperties {
    /// TLS and SASL settings.
    pub security: Security,
    /// `bootstrap.servers`, if set.
    pub bootstrap: Option<Vec<Endpoint>>,
    /// The settings for a schema registry.
    pub registry: RegistrySettings,
    /// All other properties, to be passed to producers and consumers.
    pub rest: SortedMap<String, ClientProperty>,
}

/// A property that this module does not use.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientProperty {
    /// The value.
    pub value: String,
    /// The line number, counting from 1.
    pub line: usize,
}

/// An invalid properties file. Displays as `file:line: message`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PropertiesError {
    /// The file.
    pub file: PathBuf,
    /// The line number, counting from 1, if the error has one.
    pub line: Option<usize>,
    /// The problem and a suggested fix.
    pub what: String,
}

impl PropertiesError {
    fn new(file: &Path, Malformed { line, what }: Malformed) -> PropertiesError {
        PropertiesError { file: file.to_owned(), line: (line > 0).then_some(line), what }
    }
}

impl std::error::Error for PropertiesError {}

impl fmt::Display for PropertiesError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:", self.file.display())?;
        if let Some(line) = self.line {
            write!(f, "{line}:")?;
        }
        write!(f, " {}", self.what)
    }
}

impl ClientProperties {
    /// Reads a properties file and the stores it refers to.
    ///
    /// # Errors
    /// [`PropertiesError`].
    pub fn read(file: &Path) -> Result<ClientProperties, PropertiesError> {
        ClientProperties::read_moved(file, &SortedMap::new())
    }

    /// Parses properties and reads the stores they refer to. `file` is only used in error messages.
    ///
    /// # Errors
    /// [`PropertiesError`].
    pub fn parse(file: &Path, bytes: &[u8]) -> Result<ClientProperties, PropertiesError> {
        ClientProperties::parse_in(&Environment::of_process(), file, bytes)
    }

    pub(super) fn parse_in(
        environment: &Environment,
        file: &Path,
        bytes: &[u8],
    ) -> Result<ClientProperties, PropertiesError> {
        Reader::parse(bytes)
            .and_then(|reader| reader.finish(environment, file))
            .map_err(|error| PropertiesError::new(file, error))
    }
}

/// Property prefixes that this module handles.
const SECURITY_PREFIXES: [&str; 4] = ["security.", "ssl.", "sasl.", "enable.ssl."];

/// Known properties, for spelling suggestions.
const KNOWN: [&str; 31] = [
    sasl::CLIENT_HANDLER,
    sasl::LOGIN_HANDLER,
    "enable.ssl.certificate.verification",
    sasl::JAAS,
    "sasl.mechanism",
    "sasl.mechanisms",
    "sasl.password",
    "sasl.username",
    "security.protocol",
    "ssl.ca.location",
    "ssl.ca.pem",
    "ssl.certificate.location",
    "ssl.certificate.pem",
    "ssl.cipher.suites",
    "ssl.enabled.protocols",
    "ssl.endpoint.identification.algorithm",
    "ssl.key.location",
    "ssl.key.password",
    "ssl.key.pem",
    "ssl.keystore.certificate.chain",
    "ssl.keystore.key",
    "ssl.keystore.location",
    "ssl.keystore.password",
    "ssl.keystore.type",
    "ssl.protocol",
    "ssl.truststore.certificates",
    "ssl.truststore.location",
    "ssl.truststore.password",
    "ssl.truststore.type",
    "ssl.provider",
    "security.providers",
];

/// Ignored prefixes, which only matter to a JVM or to a mechanism that is not in use.
const IGNORED_PREFIXES: [&str; 18] = [
    "enable.sasl.oauthbearer.",
    "https.ca.",
    "sasl.kerberos.",
    "sasl.login.connect.",
    "sasl.login.read.",
    "sasl.login.refresh.",
    "sasl.login.retry.",
    "sasl.oauthbearer.",
    "security.providers",
    "ssl.keymanager.algorithm",
    "ssl.keystore.type",
    "ssl.protocol",
    "ssl.provider",
    "ssl.secure.random.implementation",
    "ssl.trustmanager.algorithm",
    "ssl.truststore.type",
    "sasl.server.",
    "ssl.client.auth",
];

/// The properties that have not been consumed yet.
#[derive(Clone, Default)]
pub(super) struct Reader(SortedMap<String, Entry>);

impl FromIterator<Entry> for Reader {
    fn from_iter<I: IntoIterator<Item = Entry>>(entries: I) -> Reader {
        Reader(entries.into_iter().map(|entry| (entry.key.clone(), entry)).collect())
    }
}

pub(super) fn at(entry: &Entry, what: impl fmt::Display) -> Malformed {
    Malformed { line: entry.line, what: format!("{}: {what}", entry.key) }
}

/// Refuses a reference to a config provider.
fn check_literal(entry: &Entry) -> Result<(), Malformed> {
    match entry.value.starts_with("${") && entry.value.ends_with('}') {
        true => Err(at(entry, "config providers are not supported here; write the value itself")),
        false => Ok(()),
    }
}

/// The error for a security property that nothing reads.
fn unknown(entry: &Entry) -> Malformed {
    match nearest(&entry.key, KNOWN.into_iter().chain(oauth::PROPERTIES)).filter(|near| *near != entry.key) {
        Some(near) => at(entry, format_args!("unknown property; did you mean {near}?")),
        None => at(entry, "this property is not supported; remove it if the cluster does not need it"),
    }
}

impl Reader {
    fn parse(bytes: &[u8]) -> Result<Reader, Malformed> {
        // As in Java, the last duplicate wins.
        let entries = properties::parse(bytes)?.into_iter();
        let entries =
            entries.map(|entry| match entry.key.contains("ssl.") && entry.key.ends_with(".password") {
                // As in Java, trailing whitespace is part of these passwords.
                true => entry,
                false => Entry { value: entry.value.trim_end().to_owned(), ..entry },
            });
        Ok(entries.collect())
    }

    fn insert(&mut self, entry: Entry) {
        self.0.insert(entry.key.clone(), entry);
    }

    /// Removes all the given aliases and returns the first non-empty one.
    pub fn take(&mut self, names: &[&str]) -> Option<Entry> {
        let taken: Vec<Entry> = names.iter().filter_map(|name| self.0.remove(*name)).collect();
        taken.into_iter().find(|entry| !entry.value.is_empty())
    }

    fn finish(mut self, environment: &Environment, file: &Path) -> Result<ClientProperties, Malformed> {
        let (secured, logs_in) = self.protocol()?;
        let tls = self.tls(secured)?;
        let login = self.login(logs_in, environment)?;
        let bootstrap = match self.take(&["bootstrap.servers", "metadata.broker.list"]) {
            None => None,
            Some(entry) => Some(bootstrap(&entry.value).map_err(|error| at(&entry, error))?),
        };
        let registry = RegistrySettings::take(&mut self, file, login.clone());
        self.0.values().try_for_each(check_literal)?;
        let is_ours = |name: &str| SECURITY_PREFIXES.iter().any(|begin| name.starts_with(begin));
        let mut rest = SortedMap::new();
        for (name, entry) in self.0 {
            if IGNORED_PREFIXES.iter().any(|begin| name.starts_with(begin)) {
                continue;
            }
            if is_ours(&name) {
                return Err(unknown(&entry));
            }
            rest.insert(name, ClientProperty { value: entry.value, line: entry.line });
        }
        Ok(ClientProperties { security: Security { tls, login }, bootstrap, registry, rest })
    }

    /// Parses `security.protocol` into (uses TLS, uses SASL).
    fn protocol(&mut self) -> Result<(bool, bool), Malformed> {
        let Some(entry) = self.take(&["security.protocol"]) else { return Ok((false, false)) };
        match entry.value.to_ascii_uppercase().as_str() {
            "PLAINTEXT" => Ok((false, false)),
            "SSL" => Ok((true, false)),
            "SASL_PLAINTEXT" => Ok((false, true)),
            "SASL_SSL" => Ok((true, true)),
            _ => {
                let what =
                    format!("{:?} is not one of PLAINTEXT, SSL, SASL_PLAINTEXT, SASL_SSL", entry.value);
                Err(at(&entry, what))
            }
        }
    }

    fn tls(&mut self, wanted: bool) -> Result<Option<ClientTls>, Malformed> {
        let trust = Trust::take(self);
        let identity = IdentitySettings::take(self);
        let versions = self.take(&["ssl.enabled.protocols"]);
        let suites = self.take(&["ssl.cipher.suites"]);
        let verifies = self.take(&["enable.ssl.certificate.verification"]);
        // An empty value disables host name verification, but `take` would treat it as unset.
        let names = self.0.remove("ssl.endpoint.identification.algorithm");
        if !wanted {
            return Ok(None);
        }

        let versions = match &versions {
            None => Versions::default(),
            Some(entry) => Versions::parse(&entry.value).map_err(|what| at(entry, what))?,
        };
        let suites = match &suites {
            None => Suites::default(),
            Some(entry) => Suites::parse(&entry.value).map_err(|what| at(entry, what))?,
        };

        let checked = match (&verifies, &names) {
            (Some(entry), _) if entry.value.eq_ignore_ascii_case("false") => Verification::Nothing,
            (Some(entry), _) if !entry.value.eq_ignore_ascii_case("true") => {
                return Err(at(entry, "write true or false"));
            }
            (_, Some(entry)) => match entry.value.to_ascii_lowercase().as_str() {
                "" | "none" => Verification::Signer,
                "https" => Verification::All,
                _ => {
                    return Err(at(entry, "use https, or an empty value to skip host name verification"));
                }
            },
            _ => Verification::All,
        };

        let authorities = if checked == Verification::Nothing { Vec::new() } else { trust.open()? };
        let (identity, line) = match identity {
            None => (None, 0),
            Some(settings) => (Some(settings.open()?), settings.entry.line),
        };

        let tls = ClientTls::new(authorities, checked, identity, &versions, &suites);
        tls.map(Some).map_err(|what| Malformed { line, what })
    }
}

#[cfg(test)]
mod tests;
