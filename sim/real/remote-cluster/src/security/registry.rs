//! Reads the settings of Confluent's serializers: the registry's URLs, its login and its certificates.
//!
//! - Password: `basic.auth.user.info=USER:PASSWORD`, or the same in the URL. `basic.auth.credentials.source` may be
//!   `USER_INFO`, `URL` or `SASL_INHERIT`.
//! - Token: `bearer.auth.token`, with `bearer.auth.logical.cluster` and `bearer.auth.identity.pool.id`. Trial does not
//!   fetch a token for the registry.
//! - Certificates: `schema.registry.ssl.*`, with the same names and stores as for brokers. The brokers' own do not
//!   apply.
//!
//! The properties for a password or a token may have the prefix `schema.registry.` or `ksql.schema.registry.`. Trial
//! uses no HTTP proxy and follows no redirect. With several URLs, it goes on to the next when one fails.

use std::fmt;
use std::path::{Path, PathBuf};

use trial_text::properties::{Entry, Malformed};

use super::{IGNORED_PREFIXES, PropertiesError, Reader, at, check_literal, unknown};
use crate::login::Login;
use crate::registry::{Credentials, Location, RegistryError, RemoteRegistry, locations};

/// The starts of a registry's properties, the weakest first. The last is ksqlDB's.
const PREFIXES: [&str; 2] = ["schema.registry.", "ksql.schema.registry."];
/// The starts of the properties that need no prefix.
const LOGIN_PREFIXES: [&str; 2] = ["basic.auth.", "bearer.auth."];
/// The properties that Confluent Cloud wants beside a token, and their header fields.
const TOKEN_FIELDS: [(&str, &str); 2] = [
    ("bearer.auth.logical.cluster", "target-sr-cluster"),
    ("bearer.auth.identity.pool.id", "confluent-identity-pool-id"),
];

/// The properties for a schema registry. They are checked only by [`RegistrySettings::open`], so that they
/// cannot stop a command that uses no registry.
#[derive(Clone, Default)]
pub struct RegistrySettings {
    file: PathBuf,
    /// By their names without the prefix.
    properties: Reader,
    /// The login to Kafka, for `SASL_INHERIT`.
    sasl: Option<Login>,
}

impl fmt::Debug for RegistrySettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RegistrySettings")
    }
}

impl RegistrySettings {
    /// Consumes a registry's properties.
    pub(super) fn take(reader: &mut Reader, file: &Path, sasl: Option<Login>) -> RegistrySettings {
        let is_login = |name: &str| LOGIN_PREFIXES.iter().any(|prefix| name.starts_with(prefix));
        let mut properties = Reader(reader.0.extract_if(.., |name, _| is_login(name)).collect());

        for prefix in PREFIXES {
            for (name, entry) in reader.0.extract_if(.., |name, _| name.starts_with(prefix)) {
                properties.0.insert(name[prefix.len()..].to_owned(), entry);
            }
        }
        RegistrySettings { file: file.to_owned(), properties, sasl }
    }

    /// Returns the registry at `urls`, or else the one that the file names, if any. Sends nothing.
    ///
    /// # Errors
    /// [`RegistryError::Url`] for `urls`, and [`RegistryError::Properties`] for the file and its stores.
    pub fn open(&self, urls: Option<&str>) -> Result<Option<RemoteRegistry>, RegistryError> {
        let in_file = |error| RegistryError::Properties(PropertiesError::new(&self.file, error));
        let mut properties = self.properties.clone();

        let locations = match (urls, properties.take(&["url"])) {
            (Some(urls), _) => locations(urls).map_err(RegistryError::Url)?,
            (None, Some(entry)) => {
                check_literal(&entry).map_err(in_file)?;
                locations(&entry.value).map_err(|what| in_file(at(&entry, what)))?
            }
            (None, None) => return Ok(None),
        };
        self.registry(properties, locations).map(Some).map_err(in_file)
    }

    fn registry(
        &self,
        mut properties: Reader,
        locations: Vec<Location>,
    ) -> Result<RemoteRegistry, Malformed> {
        properties.0.values().try_for_each(check_literal)?;
        // As in every client, the brokers' stores do not apply to the registry.
        let tls = properties.tls(locations.iter().any(|location| location.url.is_https()))?;
        let credentials = match token(&mut properties)? {
            None => self.password(&mut properties)?,
            token => token,
        };

        let is_ignored = |name: &str| IGNORED_PREFIXES.iter().any(|prefix| name.starts_with(prefix));
        let is_misspelled =
            |name: &str| (name.starts_with("ssl.") || name.starts_with("basic.auth.")) && !is_ignored(name);
        if let Some((_, entry)) = properties.0.iter().find(|(name, _)| is_misspelled(name)) {
            return Err(unknown(entry));
        }

        RemoteRegistry::new(locations, tls, credentials).map_err(|what| Malformed { line: 0, what })
    }

    /// Java ignores the user info unless the source names it. The other clients have no source, so it counts here.
    fn password(&self, properties: &mut Reader) -> Result<Option<Credentials>, Malformed> {
        let user_info = properties.take(&["basic.auth.user.info"]);
        let Some(source) = properties.take(&["basic.auth.credentials.source"]) else {
            return user_info.as_ref().map(of_user_info).transpose();
        };

        match (source.value.to_ascii_uppercase().as_str(), user_info, &self.sasl) {
            ("URL", ..) => Ok(None),
            ("USER_INFO", Some(entry), _) => of_user_info(&entry).map(Some),
            ("USER_INFO", None, _) => Err(at(&source, "USER_INFO needs basic.auth.user.info=USER:PASSWORD")),
            ("SASL_INHERIT", _, Some(Login::Password(login))) => {
                Ok(Some(Credentials::basic(&login.username, &login.password)))
            }
            ("SASL_INHERIT", ..) => Err(at(&source, "SASL_INHERIT needs a login with PLAIN or SCRAM")),
            _ => Err(at(&source, "write URL, USER_INFO or SASL_INHERIT")),
        }
    }
}

fn of_user_info(entry: &Entry) -> Result<Credentials, Malformed> {
    let (user, password) = entry.value.split_once(':').ok_or_else(|| at(entry, "write USER:PASSWORD"))?;
    Ok(Credentials::basic(user, password))
}

fn token(properties: &mut Reader) -> Result<Option<Credentials>, Malformed> {
    let source = properties.take(&["bearer.auth.credentials.source"]);
    let token = properties.take(&["bearer.auth.token"]);
    let is_usable = |source: &Entry| source.value.eq_ignore_ascii_case("STATIC_TOKEN") && token.is_some();
    if let Some(source) = source.filter(|source| !is_usable(source)) {
        return Err(at(
            &source,
            "only STATIC_TOKEN is supported; fetch a token, and put it in bearer.auth.token",
        ));
    }

    let fields =
        TOKEN_FIELDS.iter().filter_map(|(name, field)| Some((*field, properties.take(&[name])?.value)));
    Ok(token.map(|token| Credentials::bearer(&token.value, fields)))
}
