//! Reads certificates and keys from JKS, PKCS#12 and PEM files. The format is detected from the contents.

mod jks;
mod pem;

use std::fmt;

use p12_keystore::{KeyStore, KeyStoreEntry, Pkcs12Archive, Pkcs12ImportPolicy};
use pkcs8::PrivateKeyInfoRef;
use pkcs8::der::asn1::OctetStringRef;
use pkcs8::der::{Decode, Encode};
use sec1::EcPrivateKey;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer};
use x509_cert::Certificate;

/// A certificate chain and its private key.
pub struct Identity {
    /// The owner's certificate comes first.
    pub chain: Vec<CertificateDer<'static>>,
    /// The owner's key.
    pub key: PrivateKeyDer<'static>,
}

impl Identity {
    fn new(chain: Vec<CertificateDer<'static>>, key: PrivateKeyDer<'static>) -> Result<Identity, StoreError> {
        let leaf = chain.first().ok_or(StoreError::Empty("certificate"))?;
        let key = match &key {
            PrivateKeyDer::Pkcs8(der) => {
                with_public_key(der.secret_pkcs8_der(), leaf).map_or(key, Into::into)
            }
            _ => key,
        };
        Ok(Identity { chain, key })
    }
}

/// Adds the public key to an EC private key that lacks it. Java omits it, but `ring` requires it.
fn with_public_key(key: &[u8], certificate: &CertificateDer<'_>) -> Option<PrivatePkcs8KeyDer<'static>> {
    let info = PrivateKeyInfoRef::try_from(key).ok()?;
    let private = EcPrivateKey::from_der(info.private_key.as_bytes()).ok()?;
    if private.public_key.is_some() {
        return None;
    }
    let certificate = Certificate::from_der(certificate).ok()?;
    let public = certificate.tbs_certificate().subject_public_key_info().subject_public_key.as_bytes()?;
    let whole = EcPrivateKey { public_key: Some(public), ..private }.to_der().ok()?;
    let info = PrivateKeyInfoRef::new(info.algorithm, OctetStringRef::new(&whole).ok()?);
    Some(PrivatePkcs8KeyDer::from(info.to_der().ok()?))
}

/// The passwords for a keystore.
#[derive(Clone, Copy, Debug, Default)]
pub struct Passwords<'a> {
    /// The store password.
    pub store: Option<&'a str>,
    /// The key password, if different from the store password.
    pub key: Option<&'a str>,
}

/// A failure to read a store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StoreError {
    /// The store password is missing or wrong.
    StorePassword,
    /// The key password is missing or wrong.
    KeyPassword,
    /// The store lacks a certificate or key.
    Empty(&'static str),
    /// The file is corrupt or in an unknown format.
    Malformed(String),
}

fn malformed(error: impl fmt::Display) -> StoreError {
    StoreError::Malformed(error.to_string())
}

/// A store's file format.
enum Kind {
    Jks,
    Pem,
    /// A single DER certificate.
    Der,
    Pkcs12,
}

fn kind(bytes: &[u8]) -> Result<Kind, StoreError> {
    match bytes {
        [0xfe, 0xed, 0xfe, 0xed, ..] => Ok(Kind::Jks),
        [0xce, 0xce, 0xce, 0xce, ..] => Err(StoreError::Malformed(
            "JCEKS is not supported; convert it with `keytool -importkeystore -deststoretype PKCS12`"
                .to_owned(),
        )),
        [0x30, ..] if Certificate::from_der(bytes).is_ok() => Ok(Kind::Der),
        [0x30, ..] => Ok(Kind::Pkcs12),
        [] => Err(StoreError::Malformed("the file is empty".to_owned())),
        _ if pem::is_pem(bytes) => Ok(Kind::Pem),
        _ => Err(StoreError::Malformed("not a JKS, PKCS12 or PEM file".to_owned())),
    }
}

/// Returns a truststore's certificates, at least one. Unlike Java, this also accepts PKCS12 certificates that
/// are not marked as trusted, which is how OpenSSL writes them.
pub fn authorities(bytes: &[u8], password: Option<&str>) -> Result<Vec<CertificateDer<'static>>, StoreError> {
    let found = match kind(bytes)? {
        Kind::Jks => jks::read(bytes, password)?.authorities,
        Kind::Pem => pem::certificates(bytes)?,
        Kind::Der => vec![CertificateDer::from(bytes.to_vec())],
        Kind::Pkcs12 => {
            let archive = Pkcs12Archive::from_pkcs12(bytes, password.unwrap_or_default());
            let certs = archive.map_err(pkcs12_error)?.certs.into_iter();
            certs.map(|bag| CertificateDer::from(bag.cert.as_der().to_vec())).collect()
        }
    };
    if found.is_empty() { Err(StoreError::Empty("certificate")) } else { Ok(found) }
}

/// Returns a keystore's first key and its certificate chain.
pub fn identity(bytes: &[u8], passwords: Passwords<'_>) -> Result<Identity, StoreError> {
    match kind(bytes)? {
        Kind::Jks => jks::read(bytes, passwords.store)?.identity(passwords.key.or(passwords.store)),
        Kind::Pem => pem_identity(bytes, bytes, passwords.key.or(passwords.store)),
        Kind::Der => Err(StoreError::Empty("private key")),
        Kind::Pkcs12 => {
            let password = passwords.store.unwrap_or_default();
            let store = KeyStore::from_pkcs12(bytes, password, Pkcs12ImportPolicy::Strict);
            let store = store.map_err(pkcs12_error)?;
            let found = store.entries().find_map(|(_, entry)| match entry {
                KeyStoreEntry::PrivateKeyChain(chain) => Some(chain),
                _ => None,
            });
            let found = found.ok_or(StoreError::Empty("private key"))?;
            let chain = found.certs().iter().map(|cert| CertificateDer::from(cert.as_der().to_vec()));
            Identity::new(chain.collect(), PrivatePkcs8KeyDer::from(found.key().as_der().to_vec()).into())
        }
    }
}

/// Builds an identity from a separate PEM chain and PEM key.
pub(super) fn pem_identity(chain: &[u8], key: &[u8], password: Option<&str>) -> Result<Identity, StoreError> {
    let key = pem::key(key, password)?;
    Identity::new(pem::certificates(chain)?, key)
}

fn pkcs12_error(error: p12_keystore::error::Error) -> StoreError {
    use p12_keystore::error::Error;
    match error {
        Error::MacError(_) | Error::Pkcs5Error(_) | Error::UnpadError => StoreError::StorePassword,
        error => malformed(error),
    }
}

#[cfg(test)]
mod tests;
