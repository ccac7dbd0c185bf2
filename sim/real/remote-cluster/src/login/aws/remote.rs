//! The services that hand out temporary AWS credentials: STS, a container's agent, and EC2's metadata service.

use std::net::IpAddr;
use std::time::{Duration, SystemTime};

use hyper::Method;
use quick_xml::events::Event;
use trial_sorted::SortedMap;

use super::SIGNED_FOR;
use super::chain::Role;
use super::keys::{Keys, Scope};
use crate::certificates::aws_authorities;
use crate::login::environment::Environment;
use crate::login::http::{FORM, Http, Patience, Reply, Url, encoded, form};
use crate::login::renewed::Lease;
use crate::login::{command, redacted};
use crate::tls::ClientTls;

pub(super) const INSTANCE_ENDPOINT: &str = "AWS_EC2_METADATA_SERVICE_ENDPOINT";
const INSTANCE_DEFAULT: &str = "http://169.254.169.254";
const CONTAINER_DEFAULT: &str = "http://169.254.170.2";
/// The agents of ECS and EKS, which may be asked without TLS.
const AGENTS: [&str; 4] = ["169.254.170.2", "169.254.170.23", "fd00:ec2::23", "localhost"];
const STS_VERSION: (&str, &str) = ("Version", "2011-06-15");

/// AWS's Security Token Service.
pub(super) struct Sts {
    /// The URL without a path.
    base: String,
    region: String,
    http: Http,
}

impl Sts {
    /// Uses the global endpoint if there is no region.
    pub fn new(region: Option<String>, environment: &Environment) -> Result<Sts, String> {
        let region = region.filter(|region| region != "aws-global");
        let given = environment.get("AWS_ENDPOINT_URL_STS").or(environment.get("AWS_ENDPOINT_URL"));
        let base = match (given, region.as_deref().map(encoded)) {
            (Some(url), _) => url.trim_end_matches('/').to_owned(),
            (None, Some(region)) if region.starts_with("cn-") => {
                format!("https://sts.{region}.amazonaws.com.cn")
            }
            (None, Some(region)) => format!("https://sts.{region}.amazonaws.com"),
            (None, None) => "https://sts.amazonaws.com".to_owned(),
        };

        let http = client(&base, Patience::default(), environment)?;
        Ok(Sts { base, region: region.unwrap_or_else(|| "us-east-1".to_owned()), http })
    }

    pub async fn assume(&self, role: &Role, keys: &Keys) -> Result<Lease<Keys>, String> {
        let mut query = vec![("Action", "AssumeRole"), STS_VERSION];
        query.extend([("RoleArn", role.arn.as_str()), ("RoleSessionName", role.session_name())]);
        query.extend(role.external_id.as_deref().map(|id| ("ExternalId", id)));

        let host = self.http.url.authority();
        let scope =
            Scope { host, region: &self.region, service: "sts", time: SystemTime::now(), life: SIGNED_FOR };
        let url = Url::parse(&format!("{}/?{}", self.base, form(&keys.presign(&scope, &query))))?;
        let reply = Http { url, ..self.http.clone() }.send(Method::GET, &[], "").await?;
        self.read(&reply, role, &keys.secrets().chain(role.external_id.as_deref()).collect::<Vec<_>>())
    }

    pub async fn assume_with_web_identity(&self, role: &Role, token: &str) -> Result<Lease<Keys>, String> {
        let mut fields =
            vec![("Action", "AssumeRoleWithWebIdentity"), STS_VERSION, ("WebIdentityToken", token)];
        fields.extend([("RoleArn", role.arn.as_str()), ("RoleSessionName", role.session_name())]);
        self.read(&self.http.send(Method::POST, &[FORM], &form(&fields)).await?, role, &[token])
    }

    fn read(&self, reply: &Reply, role: &Role, secrets: &[&str]) -> Result<Lease<Keys>, String> {
        let fields = elements(
            &reply.body,
            &["AccessKeyId", "SecretAccessKey", "SessionToken", "Expiration", "Code", "Message"],
        );
        let get = |name: &str| fields.get(name).map(String::as_str);
        if reply.status.is_success() {
            return Keys::from_fields(get, &self.http.url.to_string());
        }

        let said: Vec<&str> =
            [Some(reply.status.as_str()), get("Code"), get("Message")].into_iter().flatten().collect();
        Err(format!(
            "STS refused the role {} ({}); check the role's trust policy",
            role.arn,
            redacted(&said.join(" "), secrets)
        ))
    }
}

/// Asks the agent of ECS or EKS. Returns `None` outside such a container.
pub(super) async fn of_container(environment: &Environment) -> Option<Result<Lease<Keys>, String>> {
    let relative = environment.get("AWS_CONTAINER_CREDENTIALS_RELATIVE_URI");
    let relative = relative.map(|path| format!("{CONTAINER_DEFAULT}{path}"));
    let url = relative.or(environment.get("AWS_CONTAINER_CREDENTIALS_FULL_URI").map(str::to_owned))?;
    Some(ask_agent(&url, environment).await)
}

async fn ask_agent(url: &str, environment: &Environment) -> Result<Lease<Keys>, String> {
    let http = client(url, nearby(), environment)?;
    let host = http.url.endpoint().host;
    let is_local = AGENTS.contains(&host.as_str()) || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback());
    if !is_local && !http.url.is_https() {
        return Err("AWS_CONTAINER_CREDENTIALS_FULL_URI must use https, or name this machine".to_owned());
    }

    let token = match environment.get("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE") {
        Some(file) => Some(command::file(file)?),
        None => environment.get("AWS_CONTAINER_AUTHORIZATION_TOKEN").map(str::to_owned),
    };
    let header = token.as_deref().map(|token| ("authorization", token));
    Keys::from_json(&body(&http, Method::GET, header.as_slice()).await?, "the container's agent")
}

/// Asks EC2's metadata service (IMDSv2).
pub(super) async fn of_instance(environment: &Environment) -> Result<Lease<Keys>, String> {
    if environment.get("AWS_EC2_METADATA_DISABLED").is_some_and(|value| value.eq_ignore_ascii_case("true")) {
        return Err("AWS_EC2_METADATA_DISABLED is set".to_owned());
    }
    let base = environment.get(INSTANCE_ENDPOINT).unwrap_or(INSTANCE_DEFAULT).trim_end_matches('/');
    let at = |path: &str| client(&format!("{base}/latest/{path}"), nearby(), environment);

    let token =
        body(&at("api/token")?, Method::PUT, &[("x-aws-ec2-metadata-token-ttl-seconds", "60")]).await?;
    let header = [("x-aws-ec2-metadata-token", token.trim())];

    let roles = "meta-data/iam/security-credentials/";
    let listed = body(&at(roles)?, Method::GET, &header).await?;
    let role = listed.split_whitespace().next().ok_or("this instance has no role")?;
    let keys = body(&at(&format!("{roles}{role}"))?, Method::GET, &header).await?;
    Keys::from_json(&keys, "the instance metadata service")
}

/// Patience for a service on this machine, which may not be there at all.
fn nearby() -> Patience {
    let second = Duration::from_secs(1);
    Patience { connect: second, read: 5 * second, retry_for: second, ..Patience::default() }
}

fn client(url: &str, patience: Patience, environment: &Environment) -> Result<Http, String> {
    let url = Url::parse(url).map_err(|what| format!("an endpoint in an AWS_* variable: {what}"))?;
    let authorities =
        url.is_https().then(|| aws_authorities(environment.get("AWS_CA_BUNDLE"))).transpose()?;
    let tls = authorities.map(ClientTls::trusting);
    Ok(Http { url, tls, trust_hint: "For AWS, name the CA's file in AWS_CA_BUNDLE instead", patience })
}

async fn body(http: &Http, method: Method, headers: &[(&str, &str)]) -> Result<String, String> {
    let reply = http.send(method, headers, "").await?;
    match reply.status.is_success() {
        true => Ok(reply.body),
        false => Err(format!("{} answered {}", http.url.authority(), reply.status)),
    }
}

/// The text of the named XML elements, as far as the document is well formed.
fn elements(xml: &str, names: &[&'static str]) -> SortedMap<&'static str, String> {
    let mut reader = quick_xml::Reader::from_str(xml);
    let mut found = SortedMap::new();
    while let Ok(event) = reader.read_event()
        && event != Event::Eof
    {
        if let Event::Start(start) = event
            && let Some(name) = names.iter().find(|name| **name == start.name().as_ref())
            && let Ok(text) = reader.read_text(start.name())
            && let Ok(text) = quick_xml::escape::unescape(&text)
        {
            found.insert(*name, text.trim().to_owned());
        }
    }
    found
}
