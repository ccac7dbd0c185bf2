//! Terminates TLS for the server. The cluster only sees the requests and the client certificate's subject.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::pki_types::pem::{self, PemObject};
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::server::{VerifierBuilderError, WantsServerCert, WebPkiClientVerifier};
use tokio_rustls::rustls::sign::{CertifiedKey, SingleCertAndKey};
use tokio_rustls::rustls::{
    self, CertificateError, ConfigBuilder, InconsistentKeys, InvalidMessage, RootCertStore, ServerConfig,
};
use tokio_rustls::server::TlsStream;
use trial_remote_cluster::store::{self, Identity, Passwords, StoreError};
use trial_scenarios::ports::TlsStores;
use trial_sockets::crypto_provider;
use x509_cert::Certificate;
use x509_cert::der::Decode;

use crate::principal_rules::PrincipalRules;
use crate::subject::rfc_2253;

/// Handshake timeout.
const HANDSHAKE_MAX: Duration = Duration::from_secs(10);

/// An invalid TLS configuration.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// A file is unreadable or invalid.
    #[error("{path}: {what}", path = path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// The problem.
        what: String,
    },
    /// The rules for users' names are invalid.
    #[error("ssl.principal.mapping.rules: {0}")]
    Rules(String),
    /// A broker's store cannot be used.
    #[error("its {store} cannot be read: {what}")]
    Store {
        /// The kind of store.
        store: &'static str,
        /// The problem.
        what: String,
    },
    /// The key does not match the certificate.
    #[error("{key}: the key does not match the certificate in {cert}", key = key.display(), cert = cert.display())]
    MismatchedKey {
        /// The key file.
        key: PathBuf,
        /// The certificate file.
        cert: PathBuf,
    },
    /// The certificate or key type is not supported.
    #[error("invalid certificate or key: {0}")]
    Config(#[from] rustls::Error),
    /// The client CA certificates are invalid.
    #[error("invalid client CA certificates: {0}")]
    Authority(#[from] VerifierBuilderError),
}

/// Server configuration for TLS 1.2 and 1.3.
#[derive(Clone)]
pub struct Tls {
    acceptor: TlsAcceptor,
    rules: Arc<PrincipalRules>,
}

impl std::fmt::Debug for Tls {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Tls")
    }
}

impl Tls {
    /// Loads a PEM certificate chain and key. If `client_ca` is set, clients must present a certificate
    /// signed by a CA in that file (`ssl.client.auth=required`).
    ///
    /// # Errors
    /// [`TlsError`].
    pub fn open(cert: &Path, key: &Path, client_ca: Option<&Path>) -> Result<Tls, TlsError> {
        let roots = client_ca.map(|path| roots(certificates(path)?).map_err(|error| wrong(path, error)));
        let config = asking_clients(roots.transpose()?, true)?;

        let private = PrivateKeyDer::from_pem_slice(read(key)?.as_bytes()).map_err(|error| match error {
            pem::Error::NoItemsFound => {
                let what = "no unencrypted PEM private key found; to decrypt a key, run \
                            `openssl pkey -in ENCRYPTED -out KEY`";
                wrong(key, what)
            }
            error => unreadable(key, error),
        })?;
        let config = config.with_single_cert(certificates(cert)?, private).map_err(|error| match error {
            rustls::Error::InconsistentKeys(InconsistentKeys::KeyMismatch) => {
                TlsError::MismatchedKey { key: key.to_owned(), cert: cert.to_owned() }
            }
            error => error.into(),
        })?;
        Ok(Tls { acceptor: Arc::new(config).into(), rules: Arc::default() })
    }

    /// Loads the stores of a broker's listener.
    ///
    /// # Errors
    /// [`TlsError`].
    pub fn of_stores(stores: &TlsStores) -> Result<Tls, TlsError> {
        let trusted = stores
            .truststore
            .as_ref()
            .map(|it| store::authorities(it, stores.truststore_password.as_deref()));
        let trusted = trusted.transpose().map_err(|error| unusable("truststore", error))?;
        let config = asking_clients(trusted.map(roots).transpose()?, stores.requires_certificate)?;

        let passwords =
            Passwords { store: stores.keystore_password.as_deref(), key: stores.key_password.as_deref() };
        let Identity { chain, key } =
            store::identity(&stores.keystore, passwords).map_err(|error| unusable("keystore", error))?;
        // `with_single_cert` would refuse X.509 v1, which `openssl x509 -req` has long made by default.
        let key = CertifiedKey::new(chain, crypto_provider().key_provider.load_private_key(key)?);
        let config = config.with_cert_resolver(Arc::new(SingleCertAndKey::from(key)));

        let rules = stores
            .principal_rules
            .as_deref()
            .map(PrincipalRules::parse)
            .transpose()
            .map_err(TlsError::Rules)?;
        Ok(Tls { acceptor: Arc::new(config).into(), rules: rules.unwrap_or_default().into() })
    }

    /// Performs the handshake and returns the client certificate's subject, if any (e.g.
    /// `CN=alice,O=example`). On failure, returns the open socket where possible, so that the caller decides
    /// when to close it.
    pub(crate) async fn accept(
        &self,
        stream: TcpStream,
    ) -> Result<(TlsStream<TcpStream>, Option<String>), (String, Option<TcpStream>)> {
        let stream = match timeout(HANDSHAKE_MAX, self.acceptor.accept(stream).into_fallible()).await {
            Ok(Ok(stream)) => stream,
            Ok(Err((error, stream))) => return Err((format!("TLS: {}", refusal(&error)), Some(stream))),
            Err(_) => return Err(("TLS: the handshake timed out".to_owned(), None)),
        };
        let (_, session) = stream.get_ref();
        let subject = match session.peer_certificates().and_then(<[_]>::first) {
            None => None,
            Some(certificate) => {
                let subject = Certificate::from_der(certificate)
                    .and_then(|parsed| rfc_2253(parsed.tbs_certificate().subject()));
                let subject = subject.map_err(|error| (format!("TLS: {error}"), None))?;
                let unmapped = || (format!("TLS: none of ssl.principal.mapping.rules fits {subject}"), None);
                Some(self.rules.apply(&subject).ok_or_else(unmapped)?)
            }
        };
        Ok((stream, subject))
    }
}

fn roots(authorities: Vec<CertificateDer<'static>>) -> Result<RootCertStore, rustls::Error> {
    let mut roots = RootCertStore::empty();
    authorities.into_iter().try_for_each(|authority| roots.add(authority))?;
    Ok(roots)
}

/// Starts a config that asks clients for a certificate, if there are `roots` to verify it.
fn asking_clients(
    roots: Option<RootCertStore>,
    is_required: bool,
) -> Result<ConfigBuilder<ServerConfig, WantsServerCert>, TlsError> {
    let provider = Arc::new(crypto_provider());
    let config =
        ServerConfig::builder_with_provider(provider.clone()).with_safe_default_protocol_versions()?;
    let Some(roots) = roots else { return Ok(config.with_no_client_auth()) };

    let verifier = WebPkiClientVerifier::builder_with_provider(Arc::new(roots), provider);
    let verifier = if is_required { verifier } else { verifier.allow_unauthenticated() };
    Ok(config.with_client_cert_verifier(verifier.build()?))
}

fn unusable(store: &'static str, error: StoreError) -> TlsError {
    let what = match error {
        StoreError::StorePassword => format!("ssl.{store}.password is missing or wrong"),
        StoreError::KeyPassword => "ssl.key.password is missing or wrong".to_owned(),
        StoreError::Empty(part) => format!("it holds no {part}"),
        StoreError::Malformed(why) => why,
    };
    TlsError::Store { store, what }
}

/// Explains a failed handshake and how to fix the client.
fn refusal(error: &io::Error) -> String {
    use rustls::AlertDescription::{BadCertificate, CertificateUnknown, UnknownCA};
    let known = error.get_ref().and_then(|error| error.downcast_ref::<rustls::Error>());
    match known {
        Some(rustls::Error::InvalidMessage(InvalidMessage::InvalidContentType)) => {
            "the client sent plaintext; set its security.protocol to SSL (or SASL_SSL)".to_owned()
        }
        Some(rustls::Error::AlertReceived(UnknownCA | BadCertificate | CertificateUnknown)) => {
            "the client does not trust the certificate; give it to the client (ssl.ca.location, \
             ssl.truststore.location)"
                .to_owned()
        }
        Some(rustls::Error::NoCertificatesPresented) => {
            "the client did not present the required certificate".to_owned()
        }
        Some(rustls::Error::InvalidCertificate(CertificateError::ExpiredContext { .. })) => {
            "the client's certificate was rejected: it has expired".to_owned()
        }
        Some(rustls::Error::InvalidCertificate(CertificateError::Other(why))) => {
            format!("the client's certificate was rejected: {why}; it must be X.509 v3, and no CA's")
        }
        Some(rustls::Error::InvalidCertificate(why)) => {
            format!("the client's certificate was rejected: {why}")
        }
        _ if error.kind() == io::ErrorKind::UnexpectedEof => {
            "the client closed the connection during the handshake".to_owned()
        }
        _ => error.to_string(),
    }
}

fn read(path: &Path) -> Result<String, TlsError> {
    let bytes =
        trial_user_files::input::read(path).map_err(|error| unreadable(path, pem::Error::Io(error)))?;
    // The PEM parser silently skips a section whose header does not start its line.
    let text = trial_text::decode_text(&bytes).replace("-----BEGIN", "\n-----BEGIN");
    Ok(text.lines().flat_map(|line| [line.trim(), "\n"]).collect())
}

fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let failed = |error| unreadable(path, error);
    let text = read(path)?;
    let found = CertificateDer::pem_slice_iter(text.as_bytes());
    let found = found.collect::<Result<Vec<_>, _>>().map_err(failed)?;
    if found.is_empty() { Err(wrong(path, "no PEM certificate found")) } else { Ok(found) }
}

fn unreadable(path: &Path, error: pem::Error) -> TlsError {
    match error {
        pem::Error::Io(error) => wrong(path, format_args!("cannot be read: {error}")),
        error => wrong(path, format_args!("invalid PEM: {error}")),
    }
}

fn wrong(path: &Path, what: impl ToString) -> TlsError {
    TlsError::File { path: path.to_owned(), what: what.to_string() }
}
