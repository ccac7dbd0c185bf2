//! Takes the secrets out of clients' requests before a recorded cluster sees them.
//!
//! The cluster knows only stand-ins for the users' passwords. A login is checked here against the real password,
//! and goes on with the stand-in if it is right. The recording thus holds exactly what the cluster received, and a
//! replay needs no secret.
//!
//! A wrong password and an HTTP body that is not JSON become `(hidden)`, which fails in the same way. Of
//! HTTP's headers, only `Accept`, `Content-Type` and `Host` remain. Records, schemas, literals and paths are
//! kept as they are.
//!
//! A client that reads a masked value back gets `(hidden)` too, even for an ordinary SQL variable named `token`.

mod connect;
mod http;
mod json;
mod scram;
#[cfg(test)]
mod tests;

use bytes::Bytes;
use trial_node::{ConnId, Endpoint, Input};
use trial_scenarios::Scenario;
use trial_scenarios::secret::{AllowList, HIDDEN, Mask, Reader};
use trial_security::SaslMechanism;
use trial_sorted::SortedMap;
use trial_wire::http::HttpRequest;
use trial_wire::{RequestKind, ResponseKind, StrBytes};

use self::http::HttpMasker;
use scram::{Exchange, Keys};

/// A user's password, and the one that the cluster has for that user.
#[derive(Clone, Debug)]
pub struct Password {
    /// The password that clients must know.
    pub real: String,
    /// The password in the recorded scenario.
    pub stand_in: String,
}

impl Password {
    /// Pairs the passwords that clients know with those of the recorded scenario, by user.
    pub fn pair(
        real: &SortedMap<String, String>,
        recorded: &SortedMap<String, String>,
    ) -> SortedMap<String, Password> {
        let pair = |(user, real): (&String, &String)| {
            Some((user.clone(), Password { real: real.clone(), stand_in: recorded.get(user)?.clone() }))
        };
        real.iter().filter_map(pair).collect()
    }
}

/// Rewrites the requests and responses that hold secrets.
#[derive(Debug, Default)]
pub(super) struct Masker {
    users: SortedMap<String, Password>,
    keys: Keys,
    logins: SortedMap<ConnId, Login>,
    allowed: AllowList,
    http: HttpMasker,
}

/// The login that a connection's last handshake asked for.
#[derive(Debug)]
enum Login {
    Plain,
    Scram(Box<Exchange>),
    /// The token is the subject of a certificate, which is public.
    External,
    Unsupported,
}

impl Masker {
    pub fn new(users: SortedMap<String, Password>, scenario: Option<&Scenario>) -> Masker {
        let real = users.iter().map(|(user, password)| (user.clone(), password.real.clone()));
        let mask = Mask::standing_in(&real.collect());
        let allowed = scenario.map(|scenario| AllowList::of(scenario, mask)).unwrap_or_default();
        Masker { users, allowed, http: scenario.map(HttpMasker::of).unwrap_or_default(), ..Masker::default() }
    }

    pub fn connect(&mut self, conn: ConnId, to: &Endpoint) {
        self.http.connect(conn, to);
    }

    /// Masks a request. Returns false if its frame is still valid.
    pub fn request(&mut self, conn: ConnId, request: &mut RequestKind) -> bool {
        match request {
            RequestKind::SaslHandshake(handshake) => {
                self.logins.insert(conn, Login::named(&handshake.mechanism));
                false
            }
            RequestKind::SaslAuthenticate(step) => {
                step.auth_bytes = self.token(conn, &step.auth_bytes).unwrap_or(Bytes::from(HIDDEN));
                true
            }
            RequestKind::AlterUserScramCredentials(alter) => {
                for upsertion in &mut alter.upsertions {
                    self.keys.replace(upsertion);
                }
                true
            }
            RequestKind::AlterConfigs(alter) => {
                let configs = alter.resources.iter_mut().flat_map(|resource| &mut resource.configs);
                mask_configs(configs.map(|config| (&config.name, &mut config.value)))
            }
            RequestKind::IncrementalAlterConfigs(alter) => {
                let configs = alter.resources.iter_mut().flat_map(|resource| &mut resource.configs);
                mask_configs(configs.map(|config| (&config.name, &mut config.value)))
            }
            RequestKind::CreateTopics(create) => {
                let configs = create.topics.iter_mut().flat_map(|topic| &mut topic.configs);
                mask_configs(configs.map(|config| (&config.name, &mut config.value)))
            }
            _ => false,
        }
    }

    /// Masks a request to a service.
    pub fn http_request(&mut self, conn: ConnId, request: &mut HttpRequest) {
        self.http.request(conn, request, &self.allowed);
    }

    /// Rewrites what the cluster sends, so that it fits the real password.
    pub fn arrival(&mut self, input: &mut Input) {
        match input {
            Input::Response { conn, response } => {
                if let ResponseKind::SaslAuthenticate(step) = &mut *response.body
                    && step.error_code == 0
                    && let Some(Login::Scram(exchange)) = self.logins.get_mut(conn)
                {
                    exchange.challenge(&mut step.auth_bytes);
                }
            }
            Input::HttpResponse { conn, response } if !response.status.is_success() => self.http.fail(*conn),
            Input::Closed { conn, .. } => self.close(*conn),
            _ => {}
        }
    }

    pub fn close(&mut self, conn: ConnId) {
        self.logins.remove(&conn);
        self.http.close(conn);
    }

    /// Returns the token to send in place of a client's, or `None` for any that fails.
    fn token(&mut self, conn: ConnId, token: &Bytes) -> Option<Bytes> {
        match self.logins.get_mut(&conn)? {
            Login::Plain => Some(plain(token, &self.users)),
            Login::Scram(exchange) => exchange.token(str::from_utf8(token).ok()?, &self.users, &self.keys),
            Login::External => Some(token.clone()),
            Login::Unsupported => None,
        }
    }
}

impl Login {
    fn named(mechanism: &str) -> Login {
        match SaslMechanism::named(mechanism) {
            Some(SaslMechanism::Plain) => Login::Plain,
            Some(SaslMechanism::Scram(scram)) => Login::Scram(Box::new(Exchange::new(scram))),
            Some(SaslMechanism::External) => Login::External,
            _ => Login::Unsupported,
        }
    }
}

/// Masks a PLAIN token. It keeps its form, so that the broker finds the same fault with it.
fn plain(token: &[u8], users: &SortedMap<String, Password>) -> Bytes {
    let Ok(text) = str::from_utf8(token) else { return Bytes::from_static(&[0xff]) };
    let parts: Vec<&str> = text.splitn(4, '\0').collect();
    let mut masked: Vec<&str> = parts.iter().map(|part| if part.is_empty() { "" } else { HIDDEN }).collect();

    // An unknown name stays hidden, since people mix up the name and the password.
    if let [acting_as, name, given] = parts[..]
        && let Some(password) = trial_broker::password_of(users, SaslMechanism::Plain, name)
    {
        if acting_as == name {
            masked[0] = name;
        }
        masked[1] = name;
        if given == password.real {
            masked[2] = &password.stand_in;
        }
    }
    Bytes::from(masked.join("\0"))
}

/// Returns true if any of the configs has lost its value.
fn mask_configs<'a>(configs: impl Iterator<Item = (&'a StrBytes, &'a mut Option<StrBytes>)>) -> bool {
    let mut is_changed = false;
    for (name, value) in configs {
        let Some(value) = value else { continue };
        let masked = AllowList::default().value(Reader::Server, name, value);
        is_changed |= masked != value.as_str();
        *value = masked.into();
    }
    is_changed
}
