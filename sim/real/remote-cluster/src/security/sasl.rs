//! Reads the `sasl.*` properties into a [`Login`].

use std::sync::Arc;

use trial_security::{JaasConfig, JaasEntry, SaslMechanism};
use trial_text::properties::{Entry, Malformed};

use super::{Reader, at, oauth};
use crate::login::aws::{self, Chain, Iam, Keys, Role};
use crate::login::environment::Environment;
use crate::login::{Login, Password, bearer};

pub(super) const JAAS: &str = "sasl.jaas.config";
pub(super) const LOGIN_HANDLER: &str = "sasl.login.callback.handler.class";
pub(super) const CLIENT_HANDLER: &str = "sasl.client.callback.handler.class";

const SUPPORTED: &str = "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER and AWS_MSK_IAM are supported";
const NO_KERBEROS: &str = "Kerberos (GSSAPI) is not supported; use a listener with a client certificate or \
                           another mechanism";

/// The options of `IAMLoginModule` that choose an identity.
const AWS_OPTIONS: [&str; 8] = [
    "awsProfileName",
    "awsRoleAccessKeyId",
    "awsRoleArn",
    "awsRoleExternalId",
    "awsRoleSecretAccessKey",
    "awsRoleSessionName",
    "awsRoleSessionToken",
    "awsStsRegion",
];

/// An error about the file as a whole.
pub(super) fn missing(what: impl Into<String>) -> Malformed {
    Malformed { line: 0, what: what.into() }
}

/// The name of a Java class without its package.
pub(super) fn class(entry: &Entry) -> &str {
    entry.value.rsplit('.').next().unwrap_or_default()
}

impl Reader {
    pub(super) fn login(
        &mut self,
        wanted: bool,
        environment: &Environment,
    ) -> Result<Option<Login>, Malformed> {
        let mechanism = self.take(&["sasl.mechanism", "sasl.mechanisms"]);
        let jaas = self.take(&[JAAS]);
        let username = self.take(&["sasl.username"]);
        let password = self.take(&["sasl.password"]);
        if !wanted {
            return Ok(None);
        }

        let Some(mechanism) = mechanism else {
            // Kerberos is Kafka's default, so its files often name no mechanism.
            let is_kerberos = self.0.keys().any(|name| name.starts_with("sasl.kerberos."))
                || jaas.is_some_and(|jaas| jaas.value.contains("Krb5LoginModule"));
            let what = if is_kerberos { NO_KERBEROS } else { "sasl.mechanism is missing" };
            return Err(missing(format!("{what}; {SUPPORTED}")));
        };

        let login = match mechanism.value.to_ascii_uppercase().as_str() {
            bearer::MECHANISM => {
                let options = options(jaas.as_ref(), "OAuthBearerLoginModule")?;
                Login::Bearer(Arc::new(oauth::read(self, options, environment)?))
            }
            aws::MECHANISM => {
                let handler = self.take(&[CLIENT_HANDLER]);
                if let Some(handler) = handler.filter(|handler| class(handler) != "IAMClientCallbackHandler")
                {
                    let what = "Trial cannot run Java classes; remove this line, and give it the credentials with \
                                awsProfileName or `aws configure export-credentials`";
                    return Err(at(&handler, what));
                }
                Login::Iam(Arc::new(iam(options(jaas.as_ref(), "IAMLoginModule")?, environment)?))
            }
            "GSSAPI" => return Err(at(&mechanism, format!("{NO_KERBEROS}; {SUPPORTED}"))),
            name => {
                let named = SaslMechanism::named(name).filter(|named| *named != SaslMechanism::External);
                let named =
                    named.ok_or_else(|| at(&mechanism, format!("{:?}: {SUPPORTED}", mechanism.value)))?;
                let JaasConfig { username, password } = credentials(jaas, username, password)?;
                Login::Password(Password { mechanism: named, username, password })
            }
        };
        Ok(Some(login))
    }

    /// Like [`Reader::take`], but refuses a `${...}` that would otherwise be sent as it stands.
    pub(super) fn take_literal(&mut self, names: &[&str]) -> Result<Option<Entry>, Malformed> {
        self.take(names).map(|entry| super::check_literal(&entry).map(|()| entry)).transpose()
    }

    /// Refuses a leftover JAAS option that looks like a misspelling of a known one. Java ignores all that it
    /// does not know, so real files have others.
    pub(super) fn check_spelling(&self, known: &[&str]) -> Result<(), Malformed> {
        for entry in self.0.values().filter(|entry| !known.contains(&entry.key.as_str())) {
            if let Some(near) = known.iter().find(|near| strsim::osa_distance(near, &entry.key) <= 2) {
                return Err(at(entry, format_args!("unknown option; did you mean {near}?")));
            }
        }
        Ok(())
    }
}

fn credentials(
    jaas: Option<Entry>,
    username: Option<Entry>,
    password: Option<Entry>,
) -> Result<JaasConfig, Malformed> {
    match (jaas, username, password) {
        (Some(jaas), _, _) => JaasConfig::parse(&jaas.value).map_err(|error| at(&jaas, error)),
        (None, Some(username), Some(password)) => {
            Ok(JaasConfig { username: username.value, password: password.value })
        }
        (None, Some(username), None) => Err(at(&username, "sasl.password must also be set")),
        (None, None, _) => Err(missing(
            "SASL credentials are missing; add sasl.jaas.config, or sasl.username and sasl.password",
        )),
    }
}

/// Reads the options of `sasl.jaas.config`, as if each were a property on its line.
fn options(jaas: Option<&Entry>, module: &str) -> Result<Reader, Malformed> {
    let Some(jaas) = jaas else { return Ok(Reader::default()) };
    super::check_literal(jaas)?;
    let form = |_| at(jaas, format_args!("write it as: {module} required name=\"value\" ...;"));
    let entry = JaasEntry::parse(&jaas.value).map_err(form)?;
    if entry.class() != module {
        return Err(at(jaas, format_args!("login module {:?}: this mechanism needs {module}", entry.module)));
    }
    Ok(entry.options.into_iter().map(|(key, value)| Entry { line: jaas.line, key, value }).collect())
}

/// Reads the JAAS options of aws-msk-iam-auth.
pub(super) fn iam(mut options: Reader, environment: &Environment) -> Result<Iam, Malformed> {
    if let Some(entry) = options.0.values().find(|entry| entry.key.starts_with("awsRolesAnywhere")) {
        return Err(at(
            entry,
            "this is not supported; use awsProfileName, with a profile that has a credential_process",
        ));
    }

    let mut take = |name| Ok::<_, Malformed>(options.take_literal(&[name])?.map(|entry| entry.value));
    let session_name = take("awsRoleSessionName")?;
    let external_id = take("awsRoleExternalId")?;
    let role = take("awsRoleArn")?.map(|arn| Role { arn, session_name, external_id });

    let session = take("awsRoleSessionToken")?;
    let keys = take("awsRoleAccessKeyId")?.zip(take("awsRoleSecretAccessKey")?);
    let role_keys = keys.map(|(id, secret)| Keys { id, secret, session });

    let profile = take("awsProfileName")?;
    let sts_region = take("awsStsRegion")?;
    options.check_spelling(&AWS_OPTIONS)?;
    Ok(Iam::new(Chain { environment: environment.clone(), profile, role, role_keys, sts_region }))
}
