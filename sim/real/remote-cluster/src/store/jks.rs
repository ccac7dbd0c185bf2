//! Reads Java keystores (JKS): a list of certificates and keys, followed by a password-keyed checksum.

use pkcs8::der::asn1::OctetString;
use pkcs8::der::{Any, Decode, Reader as _, SliceReader};
use pkcs8::spki::AlgorithmIdentifier;
use sha1::{Digest, Sha1};
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivatePkcs8KeyDer};

use super::{Identity, StoreError, malformed};

const KEY: u32 = 1;
const CERTIFICATE: u32 = 2;
/// The length of a SHA-1 digest.
const DIGEST: usize = 20;
/// A fixed string that Java mixes into the checksum.
const WHITENER: &[u8] = b"Mighty Aphrodite";
/// OID of Java's key protection algorithm.
const JAVA_KEY_PROTECTOR: &str = "1.3.6.1.4.1.42.2.17.1.1";

/// A parsed store, with its keys still encrypted.
#[derive(Default)]
pub(super) struct Jks {
    pub authorities: Vec<CertificateDer<'static>>,
    keys: Vec<(Vec<u8>, Vec<CertificateDer<'static>>)>,
}

/// Parses a store. As in Java, the integrity check is skipped if there is no password.
pub(super) fn read(bytes: &[u8], password: Option<&str>) -> Result<Jks, StoreError> {
    let (content, checksum) = bytes.split_last_chunk::<DIGEST>().ok_or_else(cut)?;
    if let Some(password) = password {
        let digest = Sha1::new().chain_update(utf16(password)).chain_update(WHITENER).chain_update(content);
        if digest.finalize().as_slice() != checksum {
            return Err(StoreError::StorePassword);
        }
    }

    let mut fields = Fields(content);
    let _magic = fields.u32()?;
    let version = fields.u32()?;
    if version != 1 && version != 2 {
        return Err(StoreError::Malformed(format!("unsupported JKS version {version}")));
    }

    let mut store = Jks::default();
    for _ in 0..fields.u32()? {
        let tag = fields.u32()?;
        let _alias = fields.text()?;
        let _date = fields.take(8)?;
        match tag {
            KEY => {
                let key = fields.bytes()?.to_vec();
                let chain =
                    (0..fields.u32()?).map(|_| fields.certificate(version)).collect::<Result<_, _>>()?;
                store.keys.push((key, chain));
            }
            CERTIFICATE => store.authorities.push(fields.certificate(version)?),
            other => {
                return Err(StoreError::Malformed(format!("unknown JKS entry type {other}")));
            }
        }
    }
    Ok(store)
}

impl Jks {
    /// Decrypts the first key and returns it with its certificate chain.
    pub fn identity(mut self, password: Option<&str>) -> Result<Identity, StoreError> {
        if self.keys.is_empty() {
            return Err(StoreError::Empty("private key"));
        }
        let (key, chain) = self.keys.swap_remove(0);
        let password = utf16(password.ok_or(StoreError::KeyPassword)?);
        Identity::new(chain, PrivatePkcs8KeyDer::from(decrypt(&key, &password)?).into())
    }
}

/// Decrypts Java's protected key format: a salt, the key XORed with a SHA-1 keystream, and a checksum.
fn decrypt(protected: &[u8], password: &[u8]) -> Result<Vec<u8>, StoreError> {
    let mut reader = SliceReader::new(protected).map_err(malformed)?;
    let (algorithm, data) = reader
        .sequence(|reader| {
            let algorithm = AlgorithmIdentifier::<Any>::decode(reader)?;
            Ok::<_, pkcs8::der::Error>((algorithm, OctetString::decode(reader)?))
        })
        .map_err(malformed)?;
    if algorithm.oid.to_string() != JAVA_KEY_PROTECTOR {
        return Err(StoreError::Malformed(format!("unsupported key encryption ({})", algorithm.oid)));
    }
    let (salt, data) = data.as_bytes().split_first_chunk::<DIGEST>().ok_or_else(cut)?;
    let (data, checksum) = data.split_last_chunk::<DIGEST>().ok_or_else(cut)?;
    let mut key = data.to_vec();
    let mut pad: [u8; DIGEST] = *salt;
    for block in key.chunks_mut(DIGEST) {
        pad = Sha1::new().chain_update(password).chain_update(pad).finalize().into();
        for (byte, pad) in block.iter_mut().zip(pad) {
            *byte ^= pad;
        }
    }
    let digest = Sha1::new().chain_update(password).chain_update(&key).finalize();
    if digest.as_slice() == checksum { Ok(key) } else { Err(StoreError::KeyPassword) }
}

/// Encodes a password as UTF-16BE, as Java does before hashing.
fn utf16(password: &str) -> Vec<u8> {
    password.encode_utf16().flat_map(u16::to_be_bytes).collect()
}

fn cut() -> StoreError {
    StoreError::Malformed("the JKS store is truncated".to_owned())
}

/// A cursor over the unread bytes of a store.
struct Fields<'a>(&'a [u8]);

impl<'a> Fields<'a> {
    fn take(&mut self, count: usize) -> Result<&'a [u8], StoreError> {
        let (taken, rest) = self.0.split_at_checked(count).ok_or_else(cut)?;
        self.0 = rest;
        Ok(taken)
    }

    fn u32(&mut self) -> Result<u32, StoreError> {
        let (taken, rest) = self.0.split_first_chunk().ok_or_else(cut)?;
        self.0 = rest;
        Ok(u32::from_be_bytes(*taken))
    }

    fn text(&mut self) -> Result<&'a [u8], StoreError> {
        let (length, rest) = self.0.split_first_chunk().ok_or_else(cut)?;
        self.0 = rest;
        self.take(usize::from(u16::from_be_bytes(*length)))
    }

    fn bytes(&mut self) -> Result<&'a [u8], StoreError> {
        let length = self.u32()?;
        self.take(length as usize)
    }

    fn certificate(&mut self, version: u32) -> Result<CertificateDer<'static>, StoreError> {
        if version == 2 {
            let kind = self.text()?;
            if kind != b"X.509" {
                let kind = String::from_utf8_lossy(kind);
                return Err(StoreError::Malformed(format!("unsupported certificate type {kind:?}")));
            }
        }
        Ok(CertificateDer::from(self.bytes()?.to_vec()))
    }
}
