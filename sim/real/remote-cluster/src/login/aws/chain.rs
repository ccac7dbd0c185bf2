//! Finds AWS credentials where aws-msk-iam-auth looks for them.
//!
//! The region comes from the broker's name, or else from `AWS_REGION`, `AWS_DEFAULT_REGION` or the profile. Credentials
//! come from the first of these sources that is configured, and are renewed before they expire:
//!
//! - The option `awsProfileName`.
//! - The option `awsRoleArn`, with `awsRoleSessionName`, `awsRoleExternalId` and `awsStsRegion`. The role is assumed
//!   with `awsRoleAccessKeyId` and `awsRoleSecretAccessKey`, or with one of the sources below.
//! - `AWS_ACCESS_KEY_ID`, `AWS_SECRET_ACCESS_KEY` and `AWS_SESSION_TOKEN`.
//! - A web identity: `AWS_WEB_IDENTITY_TOKEN_FILE` and `AWS_ROLE_ARN`.
//! - The profile `AWS_PROFILE`, or `default`.
//! - The container's credentials on ECS or EKS.
//! - The EC2 instance's role (IMDSv2), if the broker has one of Amazon's host names. For any other name, the user must
//!   set `AWS_EC2_METADATA_SERVICE_ENDPOINT`.
//!
//! A profile may have keys, a `role_arn`, or a `credential_process`, which Trial runs. Options for retries, debugging,
//! FIPS and region providers have no effect.

use super::keys::Keys;
use super::profile::{self, Profile};
use super::remote::{self, Sts};
use crate::login::command;
use crate::login::environment::Environment;
use crate::login::renewed::Lease;

const IN_ENVIRONMENT: [&str; 3] = ["AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY", "AWS_SESSION_TOKEN"];
const IN_PROFILE: [&str; 3] = ["aws_access_key_id", "aws_secret_access_key", "aws_session_token"];
/// The session name that aws-msk-iam-auth uses. Policies may depend on it.
const SESSION_NAME: &str = "aws-msk-iam-auth";
/// Limit on a chain of `source_profile`s, which may be a cycle.
const DEPTH_MAX: u32 = 8;
const WAY_OUT: &str = "run `eval \"$(aws configure export-credentials --format env)\"` first";

/// A role to assume.
pub(crate) struct Role {
    pub arn: String,
    pub session_name: Option<String>,
    pub external_id: Option<String>,
}

impl Role {
    pub(super) fn session_name(&self) -> &str {
        self.session_name.as_deref().unwrap_or(SESSION_NAME)
    }
}

/// The options of `IAMLoginModule`, and the environment.
pub(crate) struct Chain {
    pub environment: Environment,
    /// `awsProfileName`. As in Java, it goes before the role.
    pub profile: Option<String>,
    /// `awsRoleArn` and its options.
    pub role: Option<Role>,
    /// The keys with which to assume the role.
    pub role_keys: Option<Keys>,
    /// `awsStsRegion`.
    pub sts_region: Option<String>,
}

type Found = Result<Lease<Keys>, String>;

impl Chain {
    /// The configured region.
    pub(super) fn region(&self) -> Option<String> {
        let given = self.environment.get("AWS_REGION").or(self.environment.get("AWS_DEFAULT_REGION"));
        let in_profile = || profile::load(self.profile_name(), &self.environment).ok()??.remove("region");
        given.map(str::to_owned).or_else(in_profile)
    }

    /// Fetches credentials. A source that is configured and fails is an error: going on to the next one would
    /// log in as somebody else. `is_amazon` says that the broker has one of Amazon's names.
    pub(super) async fn fetch(&self, is_amazon: bool) -> Found {
        if let Some(name) = &self.profile {
            return self.of_profile(name, 0).await;
        }
        let Some(role) = &self.role else { return self.by_default(is_amazon).await };

        let keys = match &self.role_keys {
            Some(keys) => keys.clone(),
            None => self.by_default(is_amazon).await?.value,
        };
        tracing::debug!("AWS: assuming the role {}", role.arn);
        self.sts()?.assume(role, &keys).await
    }

    async fn by_default(&self, is_amazon: bool) -> Found {
        let environment = &self.environment;
        if let Some(keys) = self.in_environment() {
            tracing::debug!("AWS: using the keys in the environment");
            return Ok(keys);
        }

        if let Some(file) = environment.get("AWS_WEB_IDENTITY_TOKEN_FILE")
            && let Some(arn) = environment.get("AWS_ROLE_ARN")
        {
            let session_name = environment.get("AWS_ROLE_SESSION_NAME").map(str::to_owned);
            let role = Role { arn: arn.to_owned(), session_name, external_id: None };
            tracing::debug!("AWS: assuming the role {arn} with a web identity");
            return self.sts()?.assume_with_web_identity(&role, &command::file(file)?).await;
        }

        // A default profile that only sets a region leaves the credentials to the machine.
        let profile = profile::load(self.profile_name(), environment)?;
        if environment.get("AWS_PROFILE").is_some() && profile.is_none()
            || profile.is_some_and(has_credentials)
        {
            return self.of_profile(self.profile_name(), 0).await;
        }

        if let Some(found) = remote::of_container(environment).await {
            tracing::debug!("AWS: asked for the container's credentials");
            return found;
        }

        let none =
            format!("there are none in the environment or a profile; set awsProfileName, or {WAY_OUT}");
        // The machine's own role is offered to other brokers only on request.
        if !is_amazon && environment.get(remote::INSTANCE_ENDPOINT).is_none() {
            return Err(format!(
                "{none}. To use an EC2 instance's role with this broker, set {}",
                remote::INSTANCE_ENDPOINT
            ));
        }
        tracing::debug!("AWS: asking for the instance's role");
        remote::of_instance(environment).await.map_err(|why| format!("{none} ({why})"))
    }

    async fn of_profile(&self, name: &str, depth: u32) -> Found {
        tracing::debug!("AWS: reading the profile {name}");
        let missing = || format!("there is no profile {name:?} in AWS's config and credentials files");
        let profile = profile::load(name, &self.environment)?.ok_or_else(missing)?;
        let get = |key: &str| profile.get(key).map(String::as_str);
        let own = Keys::named(IN_PROFILE, get).map(|value| Lease { value, expires: None });

        if let Some(arn) = get("role_arn").filter(|_| depth == 0 || own.is_none()) {
            let session_name = get("role_session_name").map(str::to_owned);
            let role = Role {
                arn: arn.to_owned(),
                session_name,
                external_id: get("external_id").map(str::to_owned),
            };
            if let Some(file) = get("web_identity_token_file") {
                return self.sts()?.assume_with_web_identity(&role, &command::file(file)?).await;
            }
            let keys = self.source_of(name, &profile, depth).await?.value;
            return self.sts()?.assume(&role, &keys).await;
        }

        if let Some(process) = get("credential_process") {
            let origin = format!("the credential_process of profile {name:?}");
            return Keys::from_json(&command::output(&origin, process).await?, &origin);
        }
        own.ok_or_else(|| unsupported(name, "has no keys, role or credential_process (SSO is not supported)"))
    }

    /// The credentials with which a profile assumes its role.
    async fn source_of(&self, name: &str, profile: &Profile, depth: u32) -> Found {
        let get = |key: &str| profile.get(key).map(String::as_str);
        let empty = || unsupported(name, "has a credential_source that gives nothing here");
        match (get("source_profile"), get("credential_source")) {
            _ if profile.contains_key("mfa_serial") => Err(unsupported(name, "needs an MFA code")),
            _ if depth >= DEPTH_MAX => Err(format!("the source_profile of {name:?} leads in a circle")),
            (Some(source), _) => Box::pin(self.of_profile(source, depth + 1)).await,
            (_, Some("Environment")) => self.in_environment().ok_or_else(empty),
            (_, Some("EcsContainer")) => remote::of_container(&self.environment).await.ok_or_else(empty)?,
            (_, Some("Ec2InstanceMetadata")) => remote::of_instance(&self.environment).await,
            _ => Err(unsupported(name, "has a role_arn without a source_profile")),
        }
    }

    fn in_environment(&self) -> Option<Lease<Keys>> {
        Keys::named(IN_ENVIRONMENT, |name| self.environment.get(name))
            .map(|value| Lease { value, expires: None })
    }

    fn profile_name(&self) -> &str {
        self.profile.as_deref().or(self.environment.get("AWS_PROFILE")).unwrap_or("default")
    }

    fn sts(&self) -> Result<Sts, String> {
        Sts::new(self.sts_region.clone().or_else(|| self.region()), &self.environment)
    }
}

fn has_credentials(profile: Profile) -> bool {
    let keys = [
        "aws_access_key_id",
        "role_arn",
        "credential_process",
        "sso_session",
        "sso_start_url",
        "login_session",
    ];
    keys.iter().any(|key| profile.contains_key(*key))
}

fn unsupported(name: &str, what: &str) -> String {
    format!(
        "profile {name:?} {what}; use another profile with `credential_process = aws configure export-credentials \
         --profile {name} --format process`"
    )
}
