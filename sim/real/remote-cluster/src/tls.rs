//! Client-side TLS for connections to an external cluster.

use std::fmt;
use std::io;
use std::sync::Arc;

use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::crypto::CryptoProvider;
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName};
use tokio_rustls::rustls::version::{TLS12, TLS13};
use tokio_rustls::rustls::{
    self, ClientConfig, InconsistentKeys, SupportedCipherSuite, SupportedProtocolVersion,
};
use trial_sockets::crypto_provider;

use crate::store::Identity;
use crate::trust::{Verification, Verifier};

/// `ssl.enabled.protocols`.
pub(super) struct Versions(Vec<&'static SupportedProtocolVersion>);

impl Default for Versions {
    fn default() -> Versions {
        Versions(vec![&TLS13, &TLS12])
    }
}

impl Versions {
    /// Parses a list of versions, ignoring those older than 1.2.
    pub fn parse(list: &str) -> Result<Versions, String> {
        let mut versions = Vec::new();
        for name in list.split(',').map(str::trim).filter(|name| !name.is_empty()) {
            match name.to_ascii_uppercase().as_str() {
                "TLSV1.3" => versions.push(&TLS13),
                "TLSV1.2" => versions.push(&TLS12),
                "TLSV1" | "TLSV1.0" | "TLSV1.1" | "SSLV3" => {}
                _ => return Err(format!("{name:?} is not one of TLSv1.2, TLSv1.3")),
            }
        }
        match versions.is_empty() {
            true => Err("only TLSv1.2 and TLSv1.3 are supported".to_owned()),
            false => Ok(Versions(versions)),
        }
    }
}

/// `ssl.cipher.suites`.
pub(super) struct Suites(Vec<SupportedCipherSuite>);

impl Default for Suites {
    fn default() -> Suites {
        Suites(crypto_provider().cipher_suites)
    }
}

impl Suites {
    /// Parses a list of Java cipher suite names, ignoring unsupported ones.
    pub fn parse(list: &str) -> Result<Suites, String> {
        let name = |suite: &SupportedCipherSuite| format!("{:?}", suite.suite()).replace("TLS13_", "TLS_");
        let wanted: Vec<&str> = list.split([',', ':']).map(str::trim).collect();
        let Suites(all) = Suites::default();
        let found: Vec<_> =
            all.iter().filter(|suite| wanted.contains(&name(suite).as_str())).copied().collect();
        if found.is_empty() {
            let all: Vec<String> = all.iter().map(name).collect();
            return Err(format!("none of these is supported; choose from {}", all.join(", ")));
        }
        Ok(Suites(found))
    }
}

/// TLS configuration for connecting to brokers.
#[derive(Clone)]
pub struct ClientTls {
    connector: TlsConnector,
    has_certificate: bool,
}

impl fmt::Debug for ClientTls {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ClientTls")
    }
}

impl ClientTls {
    /// Trusts certificates signed by `authorities`, and presents `identity` if the broker asks for one.
    pub(super) fn new(
        authorities: Vec<CertificateDer<'static>>,
        checked: Verification,
        identity: Option<Identity>,
        Versions(versions): &Versions,
        Suites(suites): &Suites,
    ) -> Result<ClientTls, String> {
        let provider = Arc::new(CryptoProvider { cipher_suites: suites.clone(), ..crypto_provider() });
        let verifier = Verifier::new(authorities, checked, provider.signature_verification_algorithms);
        let config = ClientConfig::builder_with_provider(provider).with_protocol_versions(versions);
        let config = config
            .map_err(|_| "no suite in ssl.cipher.suites works with ssl.enabled.protocols".to_owned())?;
        let config = config.dangerous().with_custom_certificate_verifier(Arc::new(verifier));

        let has_certificate = identity.is_some();
        let config = match identity {
            None => config.with_no_client_auth(),
            Some(Identity { chain, key }) => {
                config.with_client_auth_cert(chain, key).map_err(|error| match error {
                    rustls::Error::InconsistentKeys(InconsistentKeys::KeyMismatch) => {
                        "the key does not match the certificate".to_owned()
                    }
                    rustls::Error::General(_) => {
                        "the key does not match the certificate or is unsupported; use RSA with \
                         at least 2048 bits, ECDSA P-256 or P-384, or Ed25519"
                            .to_owned()
                    }
                    error => format!("certificate and key cannot be used: {error}"),
                })?
            }
        };

        Ok(ClientTls { connector: TlsConnector::from(Arc::new(config)), has_certificate })
    }

    /// Verifies servers against `authorities`, with the default settings.
    pub(super) fn trusting(authorities: Vec<CertificateDer<'static>>) -> ClientTls {
        ClientTls::new(authorities, Verification::All, None, &Versions::default(), &Suites::default())
            .expect("the defaults are valid")
    }

    /// Disables verification. Only for probes, which send no secrets.
    pub(super) fn without_verification() -> ClientTls {
        ClientTls::new(vec![], Verification::Nothing, None, &Versions::default(), &Suites::default())
            .expect("the defaults are valid")
    }

    /// Returns true if a client certificate is configured.
    pub(super) fn has_certificate(&self) -> bool {
        self.has_certificate
    }

    /// Performs the handshake. `host` is a name or an IP address.
    pub(super) async fn connect(&self, host: &str, stream: TcpStream) -> io::Result<TlsStream<TcpStream>> {
        let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
        self.connector.connect(name, stream).await
    }
}
