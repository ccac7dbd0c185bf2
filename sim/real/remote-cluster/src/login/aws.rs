//! Logins to Amazon MSK with IAM. Both mechanisms send a presigned request for `kafka-cluster:Connect`:
//! AWS_MSK_IAM as JSON, and OAUTHBEARER as a URL in base64.

mod chain;
mod keys;
mod profile;
mod remote;

use std::sync::{Arc, OnceLock};
use std::time::{Duration, SystemTime};

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use serde_json::{Map, Value};
use trial_wire::messages::SaslAuthenticateResponse;

pub(crate) use self::chain::{Chain, Role};
pub(crate) use self::keys::Keys;
use self::keys::{Query, Scope};
use super::http::form;
use super::renewed::{Renewed, Schedule};
use super::{Broker, broker_says, round};
use crate::error::ConnectFailure;

pub(crate) const MECHANISM: &str = "AWS_MSK_IAM";
pub(super) const PRINCIPAL: &str = "the IAM identity";
pub(super) const USER_AGENT: &str = concat!("trial/", env!("CARGO_PKG_VERSION"));

const SERVICE: &str = "kafka-cluster";
const ACTION: (&str, &str) = ("Action", "kafka-cluster:Connect");
/// The version of AWS_MSK_IAM's message.
const VERSION: &str = "2020_10_22";
/// The life of a signature.
const SIGNED_FOR: Duration = Duration::from_secs(900);
const SCHEDULE: Schedule = Schedule { share: 0.8, otherwise: Duration::from_secs(900) };

/// An IAM identity.
pub(crate) struct Iam {
    chain: Arc<Chain>,
    /// Fetching starts with the first login.
    keys: OnceLock<Renewed<Keys>>,
}

impl Iam {
    pub fn new(chain: Chain) -> Iam {
        Iam { chain: Arc::new(chain), keys: OnceLock::new() }
    }

    /// Logs in with AWS_MSK_IAM.
    pub(super) async fn authenticate(
        &self,
        host: &str,
        broker: &mut impl Broker,
    ) -> Result<SaslAuthenticateResponse, ConnectFailure> {
        let region = self.region(host)?;
        let message = payload(&self.keys(host).await?, host, &region, SystemTime::now());
        let response = round(message.clone().into(), broker).await?;
        response.map_err(|why| ConnectFailure::Credentials(self.refusal(host, &why, &message)))
    }

    /// Makes a token for OAUTHBEARER.
    pub(super) async fn token(&self, host: &str) -> Result<String, ConnectFailure> {
        let region = self.region(host)?;
        Ok(token(&self.keys(host).await?, &region, SystemTime::now()))
    }

    /// Explains why the broker refused the message `sent`.
    pub(super) fn refusal(&self, host: &str, why: &str, sent: &str) -> String {
        let keys = self.keys.get().and_then(Renewed::latest);
        let mut secrets = vec![sent];
        secrets.extend(keys.iter().flat_map(Keys::secrets));
        format!(
            "the broker refused the IAM login{}; check that the identity's policy allows kafka-cluster:Connect, \
             that the cluster is in {}, and this machine's clock",
            broker_says(why, &secrets),
            self.region(host).unwrap_or_default()
        )
    }

    fn region(&self, host: &str) -> Result<String, ConnectFailure> {
        let region = region_of(host).map(str::to_owned).or_else(|| self.chain.region());
        let missing = "the broker's name has no AWS region in it; set AWS_REGION";
        region.ok_or_else(|| ConnectFailure::Credentials(missing.to_owned()))
    }

    async fn keys(&self, host: &str) -> Result<Keys, ConnectFailure> {
        let chain = self.chain.clone();
        let is_amazon = is_amazon(host);
        let keys =
            self.keys.get_or_init(|| Renewed::start(SCHEDULE, async move || chain.fetch(is_amazon).await));
        keys.get()
            .await
            .map_err(|why| ConnectFailure::Credentials(format!("cannot get AWS credentials: {why}")))
    }
}

fn connect_query(keys: &Keys, host: &str, region: &str, time: SystemTime) -> Query {
    let scope = Scope { host, region, service: SERVICE, time, life: SIGNED_FOR };
    keys.presign(&scope, &[ACTION])
}

fn payload(keys: &Keys, host: &str, region: &str, time: SystemTime) -> String {
    let own = [("version", VERSION), ("host", host), ("user-agent", USER_AGENT)];
    let mut fields: Map<String, Value> =
        own.map(|(name, value)| (name.to_owned(), value.into())).into_iter().collect();
    for (name, value) in connect_query(keys, host, region, time) {
        fields.insert(name.to_ascii_lowercase(), value.into());
    }
    Value::Object(fields).to_string()
}

fn token(keys: &Keys, region: &str, time: SystemTime) -> String {
    let host = format!("kafka.{region}.amazonaws.com");
    let mut query = connect_query(keys, &host, region, time);
    query.push(("User-Agent", USER_AGENT.to_owned()));
    URL_SAFE_NO_PAD.encode(format!("https://{host}/?{}", form(&query)))
}

fn is_amazon(host: &str) -> bool {
    let host = host.trim_end_matches('.').to_ascii_lowercase();
    [".amazonaws.com", ".amazonaws.com.cn", ".api.aws"].iter().any(|domain| host.ends_with(domain))
}

/// Finds a label such as `us-gov-west-1`. The form decides, so that new regions need no new release.
fn region_of(host: &str) -> Option<&str> {
    let is_direction = |word: &str| {
        let rest = word.trim_start_matches("north").trim_start_matches("south");
        matches!(rest, "east" | "west" | "central") || (rest.is_empty() && !word.is_empty())
    };
    host.rsplit('.').find(|label| match label.split('-').collect::<Vec<_>>()[..] {
        [area, .., direction, number] => {
            (area.len() == 2 || area == "eusc") && is_direction(direction) && number.parse::<u8>().is_ok()
        }
        _ => false,
    })
}

#[cfg(test)]
mod tests;
