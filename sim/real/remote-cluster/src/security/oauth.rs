//! Reads the OAUTHBEARER settings of Kafka's Java client, Strimzi's callback handler and librdkafka.
//!
//! Below, `...` stands for `sasl.oauthbearer`. The other names are options in `sasl.jaas.config`, except `https.ca.*`.
//!
//! - Java: `...token.endpoint.url`, which may be a `file:` URL with a ready token; `clientId` and `clientSecret`, or
//!   `...client.credentials.client.id` and `.secret`; `scope` or `...scope`; `extension_NAME`; `ssl.truststore.*` for
//!   the endpoint's CA; `...assertion.file`; and `unsecuredLoginStringClaim_sub` and the like for unsigned tokens.
//! - Strimzi: `oauth.token.endpoint.uri`, `oauth.client.id`, `oauth.client.secret`, `oauth.scope`, `oauth.audience`,
//!   `oauth.sasl.extension.NAME`, `oauth.ssl.truststore.*`, `oauth.access.token`, `oauth.access.token.location`,
//!   `oauth.refresh.token`, `oauth.client.assertion` and `oauth.password.grant.*`. With its callback handler, variables
//!   such as `OAUTH_CLIENT_SECRET` override the options.
//! - librdkafka: `...token.endpoint.url`, `...client.id`, `...client.secret`, `...scope`, `...extensions`,
//!   `https.ca.location` or `https.ca.pem`, `...assertion.file`, and for unsigned tokens `...config` with the property
//!   `enable.sasl.oauthbearer.unsecure.jwt`.
//!
//! Trial renews the token after 80 % of its life (`sasl.login.refresh.window.factor`), or every minute if its expiry is
//! unknown. Other `sasl.login.refresh.*` properties have no effect. The `sasl.login.*` timeouts and retry backoffs
//! apply.

use std::path::PathBuf;
use std::time::Duration;

use percent_encoding::percent_decode_str;
use serde_json::{Map, Value};
use trial_sorted::SortedMap;
use trial_text::properties::{Entry, Malformed};

use super::sasl::{self, CLIENT_HANDLER, LOGIN_HANDLER, class, missing};
use super::{Reader, at, unknown};
use crate::login::bearer::{Bearer, COMMAND, Refresh, TokenSource};
use crate::login::environment::Environment;
use crate::login::http::{Http, Patience, Url};
use crate::login::provider::{Client, Field, Provider};
use crate::login::token::Unsecured;

const ENDPOINT: &str = "sasl.oauthbearer.token.endpoint.url";
const RETRIEVER: &str = "sasl.oauthbearer.jwt.retriever.class";
const JWT_BEARER: &str = "urn:ietf:params:oauth:grant-type:jwt-bearer";
const JWT_ASSERTION: &str = "urn:ietf:params:oauth:client-assertion-type:jwt-bearer";

const STRIMZI_HANDLER: &str = "JaasClientOauthLoginCallbackHandler";
const MSK_HANDLER: &str = "IAMOAuthBearerLoginCallbackHandler";
/// The Java classes whose work Trial does itself. Their packages have changed between releases.
const CLASSES: [&str; 9] = [
    "OAuthBearerLoginCallbackHandler",
    "OAuthBearerUnsecuredLoginCallbackHandler",
    "OAuthBearerSaslClientCallbackHandler",
    "DefaultJwtRetriever",
    "ClientCredentialsJwtRetriever",
    "FileJwtRetriever",
    "JwtBearerJwtRetriever",
    STRIMZI_HANDLER,
    MSK_HANDLER,
];

/// The properties read here.
pub(super) const PROPERTIES: [&str; 15] = [
    COMMAND,
    ENDPOINT,
    RETRIEVER,
    "sasl.oauthbearer.assertion.file",
    "sasl.oauthbearer.client.credentials.client.id",
    "sasl.oauthbearer.client.credentials.client.secret",
    "sasl.oauthbearer.client.id",
    "sasl.oauthbearer.client.secret",
    "sasl.oauthbearer.config",
    "sasl.oauthbearer.extensions",
    "sasl.oauthbearer.grant.type",
    "sasl.oauthbearer.header.urlencode",
    "sasl.oauthbearer.metadata.authentication.type",
    "sasl.oauthbearer.method",
    "sasl.oauthbearer.scope",
];

/// The beginnings, after `sasl.oauthbearer.`, of the properties with which tokens are validated or made.
const UNUSED: [&str; 8] =
    ["allow.", "assertion.", "clock.", "expected.", "jwks.", "jwt.validator.", "scope.claim.", "sub.claim."];

/// The JAAS options read here, apart from those for TLS, extensions and unsecured tokens.
const OPTIONS: [&str; 21] = [
    "clientId",
    "clientSecret",
    "scope",
    "oauth.access.token",
    "oauth.access.token.location",
    "oauth.audience",
    "oauth.client.assertion",
    "oauth.client.assertion.location",
    "oauth.client.assertion.type",
    "oauth.client.credentials.grant.type",
    "oauth.client.id",
    "oauth.client.secret",
    "oauth.connect.timeout.seconds",
    "oauth.max.token.expiry.seconds",
    "oauth.password.grant.password",
    "oauth.password.grant.username",
    "oauth.read.timeout.seconds",
    "oauth.refresh.token",
    "oauth.refresh.token.location",
    "oauth.scope",
    "oauth.token.endpoint.uri",
];
const STRIMZI_TLS: [&str; 4] = [
    "oauth.ssl.endpoint.identification.algorithm",
    "oauth.ssl.truststore.certificates",
    "oauth.ssl.truststore.location",
    "oauth.ssl.truststore.password",
];

/// Reads a login from the properties in `file` and the JAAS `options`.
pub(super) fn read(
    file: &mut Reader,
    options: Reader,
    environment: &Environment,
) -> Result<Bearer, Malformed> {
    let classes: Vec<Entry> =
        [LOGIN_HANDLER, CLIENT_HANDLER, RETRIEVER].iter().filter_map(|name| file.take(&[name])).collect();
    let has_class = |name: &str| classes.iter().any(|entry| class(entry) == name);
    check_names(file)?;

    // A command stands in for any class, so that it is the only line to add to a file.
    let command = file.take(&[COMMAND]);
    if command.is_none() {
        if let Some(entry) = classes.iter().find(|entry| !CLASSES.contains(&class(entry))) {
            return Err(needs_command(
                entry,
                format_args!("Trial cannot run the Java class {}", class(entry)),
            ));
        }
        if has_class(MSK_HANDLER) {
            return Ok(Bearer::signed(sasl::iam(options, environment)?));
        }
    }

    let mut settings = Settings { file, options };
    if has_class(STRIMZI_HANDLER) {
        settings.add_strimzis_variables(environment);
    }
    settings.options.check_spelling(&OPTIONS)?;
    settings.add_unsecured_config()?;

    let source = match command {
        Some(command) => TokenSource::Command(command.value),
        None => settings.source(has_class("JwtBearerJwtRetriever"))?,
    };
    Ok(Bearer::new(source, settings.refresh()?, settings.extensions()?))
}

fn check_names(file: &Reader) -> Result<(), Malformed> {
    let is_unknown = |name: &str| {
        let rest = name.strip_prefix("sasl.oauthbearer.");
        rest.is_some_and(|rest| {
            !PROPERTIES.contains(&name) && !UNUSED.iter().any(|begin| rest.starts_with(begin))
        })
    };
    file.0.values().find(|entry| is_unknown(&entry.key)).map_or(Ok(()), |entry| Err(unknown(entry)))
}

fn needs_command(entry: &Entry, what: impl std::fmt::Display) -> Malformed {
    at(entry, format_args!("{what}; set {COMMAND} to a command that prints a token"))
}

/// The two places in which settings stand.
struct Settings<'a> {
    file: &'a mut Reader,
    options: Reader,
}

impl Settings<'_> {
    /// Strimzi also reads `oauth.client.id` from `OAUTH_CLIENT_ID` and so on, and prefers the variable.
    fn add_strimzis_variables(&mut self, environment: &Environment) {
        for name in OPTIONS.iter().chain(&STRIMZI_TLS).filter(|name| name.starts_with("oauth.")) {
            if let Some(value) = environment.get(&name.to_ascii_uppercase().replace('.', "_")) {
                self.options.insert(Entry { line: 0, key: (*name).to_owned(), value: value.to_owned() });
            }
        }
    }

    /// Rewrites librdkafka's settings for unsecured tokens as Java's options.
    fn add_unsecured_config(&mut self) -> Result<(), Malformed> {
        let enabled = self.file.take(&["enable.sasl.oauthbearer.unsecure.jwt"]);
        let config = self.file.take(&["sasl.oauthbearer.config"]);
        let Some(config) = config.filter(|_| enabled.is_some_and(|entry| is_true(&entry))) else {
            return Ok(());
        };

        let pairs = config.value.split_whitespace().map(|word| word.split_once('='));
        let pairs: Option<SortedMap<&str, &str>> = pairs.collect();
        let pairs = pairs.ok_or_else(|| at(&config, "write it as principal=NAME lifeSeconds=600"))?;
        let claim = |name, otherwise| pairs.get(name).copied().unwrap_or(otherwise);
        for (&name, &value) in &pairs {
            let (key, value) = match name {
                "principal" => (
                    format!("unsecuredLoginStringClaim_{}", claim("principalClaimName", "sub")),
                    value.to_owned(),
                ),
                "scope" => (
                    format!("unsecuredLoginListClaim_{}", claim("scopeClaimName", "scope")),
                    format!(",{value}"),
                ),
                "lifeSeconds" => ("unsecuredLoginLifetimeSeconds".to_owned(), value.to_owned()),
                _ => (name.to_owned(), value.to_owned()),
            };
            self.options.insert(Entry { line: config.line, key, value });
        }
        Ok(())
    }

    /// The first setting that is there. Properties go before JAAS options, as in Java.
    fn take(&mut self, properties: &[&str], options: &[&str]) -> Result<Option<Entry>, Malformed> {
        match self.file.take_literal(properties)? {
            Some(entry) => Ok(Some(entry)),
            None => self.options.take_literal(options),
        }
    }

    fn option(&mut self, name: &str) -> Result<Option<String>, Malformed> {
        Ok(self.options.take_literal(&[name])?.map(|entry| entry.value))
    }

    /// A secret of Strimzi's, given as `name` or as a file in `name.location`.
    fn secret(&mut self, name: &str) -> Result<Option<Field>, Malformed> {
        let file = self.option(&format!("{name}.location"))?.map(|path| Field::File(path.into()));
        Ok(file.or(self.option(name)?.map(Field::Secret)))
    }

    fn source(&mut self, is_jwt_bearer: bool) -> Result<TokenSource, Malformed> {
        let metadata = self.file.take(&["sasl.oauthbearer.metadata.authentication.type"]);
        if let Some(entry) = metadata.filter(|entry| !entry.value.eq_ignore_ascii_case("none")) {
            return Err(needs_command(&entry, "this is not supported"));
        }

        match self.secret("oauth.access.token")? {
            Some(Field::File(path)) => return Ok(TokenSource::File(path)),
            Some(Field::Secret(token) | Field::Public(token)) => return Ok(TokenSource::Fixed(token)),
            None => {}
        }

        let Some(endpoint) = self.take(&[ENDPOINT], &["oauth.token.endpoint.uri"])? else {
            let none =
                || missing(format!("OAUTHBEARER needs a source of tokens; add {ENDPOINT} or {COMMAND}"));
            return self.unsecured()?.map(TokenSource::Unsecured).ok_or_else(none);
        };
        if let Some(path) = endpoint.value.strip_prefix("file:") {
            let path = path.strip_prefix("//localhost").or(path.strip_prefix("//")).unwrap_or(path);
            return Ok(TokenSource::File(PathBuf::from(
                percent_decode_str(path).decode_utf8_lossy().into_owned(),
            )));
        }

        let url = Url::parse(&endpoint.value).map_err(|what| at(&endpoint, what))?;
        let http = self.http(url)?;
        Ok(TokenSource::Provider(Box::new(self.provider(http, is_jwt_bearer)?)))
    }

    fn provider(&mut self, http: Http, is_jwt_bearer: bool) -> Result<Provider, Malformed> {
        let id = ["sasl.oauthbearer.client.credentials.client.id", "sasl.oauthbearer.client.id"];
        let id = self.take(&id, &["clientId", "oauth.client.id"])?;
        let secret = ["sasl.oauthbearer.client.credentials.client.secret", "sasl.oauthbearer.client.secret"];
        let secret = self.take(&secret, &["clientSecret", "oauth.client.secret"])?;
        let urlencode =
            self.file.take(&["sasl.oauthbearer.header.urlencode"]).is_some_and(|entry| is_true(&entry));

        let mut fields = self.grant(is_jwt_bearer)?;
        let has_proof = fields.iter().any(|(_, field)| !matches!(field, Field::Public(_)));
        let scope = self.take(&["sasl.oauthbearer.scope"], &["scope", "oauth.scope"])?;
        fields.extend(scope.map(|scope| ("scope", Field::Public(scope.value))));
        fields.extend(self.option("oauth.audience")?.map(|audience| ("audience", Field::Public(audience))));

        let client = match (id, secret) {
            (Some(id), Some(secret)) => Some(Client { id: id.value, secret: secret.value, urlencode }),
            (id, None) if has_proof => {
                fields.extend(id.map(|id| ("client_id", Field::Public(id.value))));
                None
            }
            (id, _) => {
                let (what, option) =
                    if id.is_none() { ("id", "clientId") } else { ("secret", "clientSecret") };
                return Err(missing(format!(
                    "the OAuth client's {what} is missing; add sasl.oauthbearer.client.{what}, or {option} in \
                     sasl.jaas.config"
                )));
            }
        };
        Ok(Provider { http, client, fields })
    }

    /// The fields that name the grant, and the proofs other than a client secret.
    fn grant(&mut self, is_jwt_bearer: bool) -> Result<Vec<(&'static str, Field)>, Malformed> {
        let public = |value: &str| Field::Public(value.to_owned());
        let assertion = self.file.take_literal(&["sasl.oauthbearer.assertion.file"])?;
        let assertion = assertion.map(|entry| Field::File(entry.value.into()));
        let assertion = assertion.or(self.secret("oauth.client.assertion")?);
        let key = self.file.take(&[
            "sasl.oauthbearer.assertion.private.key.file",
            "sasl.oauthbearer.assertion.private.key.pem",
        ]);
        if let Some(key) = key.filter(|_| assertion.is_none()) {
            return Err(needs_command(&key, "Trial does not sign assertions"));
        }

        let named = self.take(&["sasl.oauthbearer.grant.type"], &["oauth.client.credentials.grant.type"])?;
        let named = named.as_ref().map_or("client_credentials", |entry| &entry.value);
        if is_jwt_bearer || named == JWT_BEARER {
            let assertion =
                assertion.ok_or_else(|| missing("this grant needs sasl.oauthbearer.assertion.file"))?;
            return Ok(vec![("grant_type", public(JWT_BEARER)), ("assertion", assertion)]);
        }

        let user =
            self.option("oauth.password.grant.username")?.zip(self.option("oauth.password.grant.password")?);
        let mut fields = match (self.secret("oauth.refresh.token")?, user) {
            (Some(token), _) => vec![("grant_type", public("refresh_token")), ("refresh_token", token)],
            (None, Some((name, password))) => {
                vec![
                    ("grant_type", public("password")),
                    ("username", public(&name)),
                    ("password", Field::Secret(password)),
                ]
            }
            (None, None) => vec![("grant_type", public(named))],
        };
        if let Some(assertion) = assertion {
            let kind = self.option("oauth.client.assertion.type")?;
            fields.push(("client_assertion_type", public(kind.as_deref().unwrap_or(JWT_ASSERTION))));
            fields.push(("client_assertion", assertion));
        }
        Ok(fields)
    }

    fn http(&mut self, url: Url) -> Result<Http, Malformed> {
        // As in every client, the broker's truststore does not apply to the provider.
        let mut tls = Reader::default();
        for (name, entry) in &self.options.0 {
            tls.0.insert(name.trim_start_matches("oauth.").to_owned(), entry.clone());
        }
        for (theirs, ours) in [("https.ca.location", "ssl.ca.location"), ("https.ca.pem", "ssl.ca.pem")] {
            tls.0.extend(self.file.take(&[theirs]).map(|entry| (ours.to_owned(), entry)));
        }
        let tls = tls.tls(url.is_https())?;

        let mut patience = Patience::default();
        let timeouts = [
            ("sasl.login.connect.timeout.ms", "oauth.connect.timeout.seconds", &mut patience.connect),
            ("sasl.login.read.timeout.ms", "oauth.read.timeout.seconds", &mut patience.read),
        ];
        for (property, option, field) in timeouts {
            // Zero means no limit in Java. A run must not hang, so the default stays.
            let given = duration(self.take(&[property], &[option])?)?;
            *field = given.filter(|given| !given.is_zero()).unwrap_or(*field);
        }
        patience.backoff =
            duration(self.file.take(&["sasl.login.retry.backoff.ms"]))?.unwrap_or(patience.backoff);
        patience.retry_for =
            duration(self.file.take(&["sasl.login.retry.backoff.max.ms"]))?.unwrap_or(patience.retry_for);

        let trust_hint =
            "For a token endpoint, ssl.* settings go inside sasl.jaas.config (or set https.ca.location)";
        Ok(Http { url, tls, trust_hint, patience })
    }

    fn unsecured(&mut self) -> Result<Option<Unsecured>, Malformed> {
        let mut claims = Map::new();
        for (name, entry) in &self.options.0 {
            let Some((kind, claim)) = name.split_once('_') else { continue };
            let value = match kind {
                "unsecuredLoginStringClaim" => Value::from(entry.value.as_str()),
                "unsecuredLoginNumberClaim" => {
                    Value::Number(entry.value.parse().map_err(|_| at(entry, "write a number"))?)
                }
                // The first character is the separator.
                "unsecuredLoginListClaim" => {
                    entry.value.chars().take(1).flat_map(|by| entry.value.split(by).skip(1)).collect()
                }
                _ => continue,
            };
            claims.insert(claim.to_owned(), value);
        }

        let life = duration(self.options.take(&["unsecuredLoginLifetimeSeconds"]))?;
        Ok((!claims.is_empty())
            .then(|| Unsecured { claims, life: life.unwrap_or(Duration::from_secs(3600)) }))
    }

    fn refresh(&mut self) -> Result<Refresh, Malformed> {
        let share = match self.file.take(&["sasl.login.refresh.window.factor"]) {
            None => 0.8,
            Some(entry) => {
                let share = entry.value.parse().ok().filter(|share| (0.5..=1.0).contains(share));
                share.ok_or_else(|| at(&entry, "write a number from 0.5 to 1.0"))?
            }
        };
        let life_max =
            self.options.take(&["oauth.max.token.expiry.seconds"]).filter(|entry| entry.value != "-1");
        Ok(Refresh { share, life_max: duration(life_max)?.filter(|life| !life.is_zero()) })
    }

    fn extensions(&mut self) -> Result<SortedMap<String, String>, Malformed> {
        let mut given = Vec::new();
        for (name, entry) in &self.options.0 {
            let prefixes = ["extension_", "unsecuredLoginExtension_", "oauth.sasl.extension."];
            let name = prefixes.iter().find_map(|prefix| name.strip_prefix(prefix));
            given.extend(name.map(|name| (entry, name, entry.value.as_str())));
        }
        let list = self.file.take(&["sasl.oauthbearer.extensions"]);
        if let Some(list) = &list {
            for pair in list.value.split(',').filter(|pair| !pair.trim().is_empty()) {
                let (name, value) =
                    pair.split_once('=').ok_or_else(|| at(list, "write it as name=value,name=value"))?;
                given.push((list, name.trim(), value.trim()));
            }
        }

        let mut extensions = SortedMap::new();
        for (entry, name, value) in given {
            super::check_literal(&Entry { value: value.to_owned(), ..entry.clone() })?;
            let is_name =
                !name.is_empty() && name != "auth" && name.bytes().all(|byte| byte.is_ascii_alphabetic());
            if !is_name
                || value.is_empty()
                || !value.bytes().all(|byte| byte.is_ascii_graphic() || byte == b' ')
            {
                return Err(at(
                    entry,
                    "an extension needs a name of letters other than `auth`, and a value in ASCII",
                ));
            }
            extensions.insert(name.to_owned(), value.to_owned());
        }
        Ok(extensions)
    }
}

fn is_true(entry: &Entry) -> bool {
    entry.value.eq_ignore_ascii_case("true")
}

/// Reads milliseconds if the name ends in `.ms`, otherwise seconds.
fn duration(entry: Option<Entry>) -> Result<Option<Duration>, Malformed> {
    let Some(entry) = entry else { return Ok(None) };
    let number: u32 =
        entry.value.parse().map_err(|_| at(&entry, "write a whole number that is not negative"))?;
    let unit = if entry.key.ends_with(".ms") { Duration::from_millis(1) } else { Duration::from_secs(1) };
    Ok(Some(unit * number))
}
