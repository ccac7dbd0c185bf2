use trial_node::Response;
use trial_security::{
    Credentials, SaslClient, SaslError, SaslServer, SaslServerStep, ScramCredential, ScramMechanism,
};
use trial_wire::messages::alter_user_scram_credentials_request::ScramCredentialUpsertion;
use trial_wire::messages::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
use trial_wire::messages::{
    AlterUserScramCredentialsRequest, IncrementalAlterConfigsRequest, SaslAuthenticateRequest,
    SaslAuthenticateResponse, SaslHandshakeRequest,
};

use super::*;

const CONN: ConnId = ConnId(1);
const SHA: ScramMechanism = ScramMechanism::Sha256;
const SALT: Bytes = Bytes::from_static(b"salt");

/// The cluster's credentials of its only user.
struct Alice(ScramCredential);

impl Credentials for Alice {
    fn password(&self, user: &str) -> Option<&str> {
        (user == "alice").then_some("stand-in")
    }

    fn scram(&self, _: ScramMechanism, user: &str) -> Option<&ScramCredential> {
        (user == "alice").then_some(&self.0)
    }
}

fn masker() -> Masker {
    let password = Password { real: "right".to_owned(), stand_in: "stand-in".to_owned() };
    Masker::new(SortedMap::from([("alice".to_owned(), password)]), None)
}

fn shake_hands(masker: &mut Masker, mechanism: &'static str) {
    masker.request(CONN, &mut SaslHandshakeRequest::default().with_mechanism(mechanism.into()).into());
}

fn masked(masker: &mut Masker, token: impl Into<Bytes>) -> Bytes {
    let mut request = SaslAuthenticateRequest::default().with_auth_bytes(token.into()).into();
    assert!(masker.request(CONN, &mut request));
    let RequestKind::SaslAuthenticate(request) = request else { unreachable!() };
    request.auth_bytes
}

/// Logs in with SCRAM. The client checks the server's signature.
fn log_in(masker: &mut Masker, cluster: &Alice, password: &str) -> Result<(), SaslError> {
    let mechanism = SaslMechanism::Scram(SHA);
    let mut client = SaslClient::new(mechanism, "alice", password, || "abc".to_owned()).unwrap();
    let mut server = SaslServer::new(mechanism, || "xyz".to_owned());
    shake_hands(masker, mechanism.name());

    let mut next = Some(client.first());
    while let Some(token) = next {
        let sent = masked(masker, token.clone());
        assert!(sent != token || token.starts_with(b"n,,"), "the proof is passed on");
        let (SaslServerStep::Continue(token) | SaslServerStep::Done { token, .. }) =
            server.step(&sent, cluster)?;
        let body = Box::new(SaslAuthenticateResponse::default().with_auth_bytes(token).into());
        let response = Response { correlation_id: 1, api_version: 2, body };
        let mut input = Input::Response { conn: CONN, response };
        masker.arrival(&mut input);
        let Input::Response { response, .. } = input else { unreachable!() };
        let ResponseKind::SaslAuthenticate(response) = *response.body else { unreachable!() };
        next = client.step(&response.auth_bytes).unwrap();
    }
    Ok(())
}

/// Sends a new password, and returns the cluster as it would be if it accepted that.
fn alter(masker: &mut Masker, password: &str) -> Alice {
    let salted = SHA.salted_password(password.as_bytes(), &SALT, 4096);
    let upsertion = ScramCredentialUpsertion::default()
        .with_name("alice".into())
        .with_mechanism(SHA.id())
        .with_iterations(4096)
        .with_salt(SALT)
        .with_salted_password(salted.clone());
    let mut request = AlterUserScramCredentialsRequest::default().with_upsertions(vec![upsertion]).into();
    assert!(masker.request(CONN, &mut request));

    let RequestKind::AlterUserScramCredentials(request) = request else { unreachable!() };
    assert_ne!(request.upsertions[0].salted_password, salted);
    Alice(ScramCredential::of_salted(SHA, &request.upsertions[0].salted_password, SALT, 4096))
}

#[test]
fn plain_tokens_keep_only_their_form() {
    let mut masker = masker();
    shake_hands(&mut masker, "PLAIN");
    for (token, expected) in [
        ("\0alice\0right", "\0alice\0stand-in"),
        ("alice\0alice\0right", "alice\0alice\0stand-in"),
        ("bob\0alice\0right", "(hidden)\0alice\0stand-in"),
        ("\0alice\0wrong", "\0alice\0(hidden)"),
        ("\0alice\0stand-in", "\0alice\0(hidden)"),
        ("\0right\0alice", "\0(hidden)\0(hidden)"),
        ("\0alice\0", "\0alice\0"),
        ("alice right", "(hidden)"),
    ] {
        assert_eq!(masked(&mut masker, token), expected);
    }
}

#[test]
fn tokens_of_no_known_login_are_hidden() {
    let mut masker = masker();
    assert_eq!(masked(&mut masker, "\0alice\0right"), HIDDEN);
    for mechanism in ["OAUTHBEARER", "SCRAM-SHA-512"] {
        shake_hands(&mut masker, mechanism);
        assert_eq!(masked(&mut masker, "n,,\x01auth=Bearer token\x01\x01"), HIDDEN);
    }
}

#[test]
fn scram_succeeds_with_the_real_password_only() {
    let mut masker = masker();
    let initial = Alice(ScramCredential::new(SHA, b"stand-in", SALT, 4096));
    assert_eq!(log_in(&mut masker, &initial, "right"), Ok(()));
    assert_eq!(log_in(&mut masker, &initial, "stand-in"), Err(SaslError::Credentials));

    let altered = alter(&mut masker, "new");
    alter(&mut masker, "refused");
    assert_eq!(log_in(&mut masker, &altered, "new"), Ok(()));
    assert_eq!(log_in(&mut masker, &altered, "refused"), Err(SaslError::Credentials));
    assert_eq!(log_in(&mut masker, &altered, "right"), Err(SaslError::Credentials));
}

#[test]
fn only_configs_without_effect_are_hidden() {
    let request = |password: &'static str| {
        let config = |(name, value): (&'static str, &'static str)| {
            AlterableConfig::default().with_name(name.into()).with_value(Some(value.into()))
        };
        let configs = [("rsm.config.storage.azure.sas", password), ("log.retention.ms", "5")];
        let resource = AlterConfigsResource::default().with_configs(configs.map(config).into());
        RequestKind::from(IncrementalAlterConfigsRequest::default().with_resources(vec![resource]))
    };
    let mut sent = request("right");
    assert!(masker().request(CONN, &mut sent));
    assert_eq!(sent, request(HIDDEN));
}
