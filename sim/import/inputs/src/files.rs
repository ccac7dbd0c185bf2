//! Reads a file, standard input or a dropped text, and names it in messages.

use std::io::{self, ErrorKind, Read};
use std::path::Path;

use crate::{ImportError, appsettings, dropped};

/// The limit for a file that is read whole.
pub const FILE_MIB_MAX: u64 = 64;
/// The advice for a file that an import cannot use.
pub const EXPECTED: &str = "expected a broker's server.properties, a docker-compose file with a Kafka service, resources for \
                        Strimzi or Confluent for Kubernetes, values for Bitnami's chart, Terraform files for Amazon MSK, \
                        an application with Kafka clients, mm2.properties, a connector's config, servers' logs, the metadata log, or the output of \
                        kafka-topics or kafka-consumer-groups with --describe";

/// Returns the ending in lower case, or an empty text.
pub fn extension(path: &Path) -> String {
    path.extension().unwrap_or_default().to_string_lossy().to_ascii_lowercase()
}

/// Names a file in a message.
pub fn shown(path: &Path) -> String {
    if path == "-" { "standard input".to_owned() } else { path.display().to_string() }
}

/// Removes the user, password and query from what may be a URL.
pub fn without_login(address: &str) -> String {
    let address = address.split('?').next().unwrap_or_default();
    address.rsplit('@').next().filter(|_| address.contains("://")).unwrap_or(address).to_owned()
}

/// Makes the error for a file or folder that the system does not hand out.
pub fn unreadable(path: &Path, error: io::Error) -> ImportError {
    let advice = if error.kind() == ErrorKind::PermissionDenied { "; change its permissions" } else { "" };
    ImportError::new(shown(path), format!("cannot be read: {error}{advice}"))
}

/// Refuses UTF-16 without a byte order mark. It decodes to letters with a NUL after each, in which no reader finds
/// anything. A stray NUL, or the hole of a truncated log, is no reason to refuse a file.
pub fn check_encoding(path: &Path, bytes: &[u8]) -> Result<(), ImportError> {
    let is_wide_word =
        |window: &[u8]| matches!(window, [b' '..=b'~', 0, b' '..=b'~', 0, b' '..=b'~', 0, b' '..=b'~']);
    // A program or a segment may hold such words too, but its header has more NULs in a row than any text.
    let is_binary = bytes.windows(3).take(64).any(|window| window == [0; 3]);
    if !is_binary && bytes.contains(&0) && bytes.windows(7).any(is_wide_word) {
        return Err(ImportError::new(shown(path), "has UTF-16 without a byte order mark; save it as UTF-8"));
    }
    Ok(())
}

/// Turns the bytes of a whole file into text.
pub fn decode(path: &Path, bytes: &[u8]) -> Result<String, ImportError> {
    let text = trial_text::decode_text(bytes);
    // A PKCS#12 store starts like this, and holds its alias in UTF-16.
    if !bytes.starts_with(&[0x30, 0x82]) {
        check_encoding(path, text.as_bytes())?;
    }
    Ok(text)
}

/// Reads a file that is only searched. Unlike an input, it may be overwritten: it can be the result of an earlier import.
pub fn peek(path: &Path) -> Result<String, ImportError> {
    decode(path, &std::fs::read(path).map_err(|error| unreadable(path, error))?)
}

/// Makes the error for a file above [`FILE_MIB_MAX`].
pub fn too_large(path: &Path) -> ImportError {
    ImportError::new(shown(path), format!("exceeds the limit of {FILE_MIB_MAX} MiB; {EXPECTED}"))
}

/// Returns true for a file or a dropped text, and false for a pipe.
pub fn exists(path: &Path) -> bool {
    dropped::text(path).is_some() || path.is_file()
}

/// Reads a file or standard input in any of the usual encodings.
pub fn read(path: &Path) -> Result<String, ImportError> {
    let bytes = match dropped::text(path) {
        Some(text) => text.into_bytes(),
        None => read_bytes(path)?,
    };
    let text = decode(path, &bytes)?;
    Ok(if appsettings::is_appsettings(path) { appsettings::without_comments(&text) } else { text })
}

/// Reads a file or standard input, and keeps every output away from it.
pub fn read_bytes(path: &Path) -> Result<Vec<u8>, ImportError> {
    let source: Box<dyn Read> = match path == "-" {
        true => Box::new(io::stdin()),
        false => Box::new(trial_user_files::input::open(path).map_err(|error| unreadable(path, error))?),
    };
    let mut source = source.take(FILE_MIB_MAX << 20);
    let mut bytes = Vec::new();
    source.read_to_end(&mut bytes).map_err(|error| unreadable(path, error))?;
    if source.limit() == 0 {
        return Err(too_large(path));
    }
    Ok(bytes)
}
