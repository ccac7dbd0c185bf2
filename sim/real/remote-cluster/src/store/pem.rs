//! Parses PEM from a file or a property value, where it may all be on one line.

use pkcs8::EncryptedPrivateKeyInfoRef;
use tokio_rustls::rustls::pki_types::pem::PemObject;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer, PrivatePkcs8KeyDer};
use trial_text::decode_text;

use super::{StoreError, malformed};

const BEGIN: &str = "-----BEGIN ";
const END: &str = "-----END ";
const ENCRYPTED: &str = "ENCRYPTED PRIVATE KEY";

/// Returns true if the data contains a PEM header.
pub(super) fn is_pem(bytes: &[u8]) -> bool {
    decode_text(bytes).contains(BEGIN)
}

/// All certificates, in order.
pub(super) fn certificates(bytes: &[u8]) -> Result<Vec<CertificateDer<'static>>, StoreError> {
    let sections = sections(bytes);
    let certificates = sections.iter().filter(|section| section.label.ends_with("CERTIFICATE"));
    certificates
        .map(|section| CertificateDer::from_pem_slice(section.text.as_bytes()).map_err(malformed))
        .collect()
}

/// The first private key.
pub(super) fn key(bytes: &[u8], password: Option<&str>) -> Result<PrivateKeyDer<'static>, StoreError> {
    let sections = sections(bytes);
    let key = sections.iter().find(|section| section.label.ends_with("PRIVATE KEY"));
    let key = key.ok_or(StoreError::Empty("private key"))?;
    if key.text.contains("Proc-Type:") {
        return Err(StoreError::Malformed(
            "the private key uses OpenSSL's legacy encryption; convert it with `openssl pkcs8 -topk8 -in OLD -out NEW`".to_owned(),
        ));
    }
    if key.label != ENCRYPTED {
        return PrivateKeyDer::from_pem_slice(key.text.as_bytes()).map_err(malformed);
    }
    // Relabel the section so that the PEM parser accepts it.
    let text = key.text.replace(ENCRYPTED, "PRIVATE KEY");
    let der = PrivatePkcs8KeyDer::from_pem_slice(text.as_bytes()).map_err(malformed)?;
    let encrypted = EncryptedPrivateKeyInfoRef::try_from(der.secret_pkcs8_der()).map_err(malformed)?;
    let password = password.ok_or(StoreError::KeyPassword)?;
    let key = encrypted.decrypt(password).map_err(|_| StoreError::KeyPassword)?;
    Ok(PrivatePkcs8KeyDer::from(key.as_bytes().to_vec()).into())
}

/// A PEM section with its line breaks restored.
struct Section {
    label: String,
    text: String,
}

/// Splits the data into sections, even if a properties file has joined the lines.
fn sections(bytes: &[u8]) -> Vec<Section> {
    let text = decode_text(bytes);
    let mut sections = Vec::new();
    for part in text.split(BEGIN).skip(1) {
        let Some((label, rest)) = part.split_once("-----") else { continue };
        let Some((body, _)) = rest.split_once(END) else { continue };
        let lines: Vec<&str> = body.split_whitespace().collect();
        let text = format!("{BEGIN}{label}-----\n{}\n{END}{label}-----\n", lines.join("\n"));
        sections.push(Section { label: label.to_owned(), text });
    }
    sections
}
