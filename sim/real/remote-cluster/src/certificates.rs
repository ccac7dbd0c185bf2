//! Loads the certificates and keys configured by `ssl.*` properties.

use std::path::Path;

use tokio_rustls::rustls::pki_types::CertificateDer;
use trial_text::properties::{Entry, Malformed};

use crate::security::{Reader, at};
use crate::store::{self, Identity, Passwords, StoreError};

/// File size limit, far above any real certificate store.
const FILE_MAX: u64 = 64 << 20;

/// Truststore settings.
pub(super) struct Trust {
    /// Inline PEM certificates.
    inside: Option<Entry>,
    location: Option<Entry>,
    password: Option<Entry>,
}

impl Trust {
    /// Consumes the truststore properties.
    pub fn take(reader: &mut Reader) -> Trust {
        let inside = reader.take(&["ssl.truststore.certificates", "ssl.ca.pem"]);
        let location = reader.take(&["ssl.truststore.location", "ssl.ca.location"]);
        Trust { inside, location, password: reader.take(&["ssl.truststore.password"]) }
    }

    /// Loads the trusted certificates.
    pub fn open(&self) -> Result<Vec<CertificateDer<'static>>, Malformed> {
        let password = self.password.as_ref().map(|entry| entry.value.as_str());
        let to_check = to_check("ssl.truststore.password", self.password.as_ref());
        // Certificates have no passwords of their own.
        let to_check = [to_check.as_str(), ""];

        if let Some(entry) = &self.inside {
            return store::authorities(entry.value.as_bytes(), None)
                .map_err(|error| refused(entry, None, &error, to_check));
        }

        // In librdkafka, `probe` selects the system CA certificates.
        let Some(entry) = self.location.as_ref().filter(|entry| entry.value != "probe") else {
            return system_authorities();
        };
        let path = Path::new(&entry.value);
        let files = match path.is_dir() {
            false => vec![path.to_owned()],
            true => {
                let files = std::fs::read_dir(path).map_err(|error| at(entry, unreadable(path, &error)))?;
                files.filter_map(|file| Some(file.ok()?.path())).filter(|file| file.is_file()).collect()
            }
        };

        let mut found = Vec::new();
        for file in &files {
            let bytes = read(file).map_err(|what| at(entry, what))?;
            match store::authorities(&bytes, password) {
                Ok(certificates) => found.extend(certificates),
                Err(_) if path.is_dir() => {}
                Err(error) => return Err(refused(entry, Some(file), &error, to_check)),
            }
        }

        if found.is_empty() {
            return Err(at(entry, format_args!("there is no certificate in {}", path.display())));
        }
        Ok(found)
    }
}

/// Names the password property for an error message, and points out trailing whitespace.
fn to_check(name: &str, given: Option<&Entry>) -> String {
    match given.is_some_and(|entry| entry.value.ends_with([' ', '\t'])) {
        true => format!("{name}, which has trailing whitespace"),
        false => name.to_owned(),
    }
}

fn system_authorities() -> Result<Vec<CertificateDer<'static>>, Malformed> {
    let found = rustls_native_certs::load_native_certs();
    if found.certs.is_empty() {
        let what = "no system CA certificates found (on Debian they are in the package \
                    ca-certificates); install them, or add ssl.truststore.location";
        return Err(Malformed { line: 0, what: what.to_owned() });
    }
    Ok(found.certs)
}

/// The CAs for AWS's endpoints: those in the file `AWS_CA_BUNDLE`, or the system's.
pub(super) fn aws_authorities(bundle: Option<&str>) -> Result<Vec<CertificateDer<'static>>, String> {
    let location =
        bundle.map(|path| Entry { line: 0, key: "AWS_CA_BUNDLE".to_owned(), value: path.to_owned() });
    Trust { inside: None, location, password: None }.open().map_err(|error| error.what)
}

/// Keystore settings for the client certificate.
pub(super) struct IdentitySettings {
    /// A keystore or certificate chain.
    pub entry: Entry,
    /// The private key, if configured separately.
    key: Option<Entry>,
    password: Option<Entry>,
    key_password: Option<Entry>,
}

impl IdentitySettings {
    /// Consumes the keystore properties, if any.
    pub fn take(reader: &mut Reader) -> Option<IdentitySettings> {
        let inside = reader.take(&["ssl.keystore.certificate.chain", "ssl.certificate.pem"]);
        let inside_key = reader.take(&["ssl.keystore.key", "ssl.key.pem"]);
        let store = reader.take(&["ssl.keystore.location"]);
        let chain = reader.take(&["ssl.certificate.location"]);
        let key = reader.take(&["ssl.key.location"]);
        let password = reader.take(&["ssl.keystore.password"]);
        let key_password = reader.take(&["ssl.key.password"]);
        let (entry, key) = match (inside, inside_key, store, chain, key) {
            (Some(chain), key, ..) => (chain, key),
            (None, Some(key), ..) => (key, None),
            (_, _, Some(store), ..) => (store, None),
            (_, _, _, Some(chain), key) => (chain, key),
            (_, _, _, None, Some(key)) => (key, None),
            _ => return None,
        };
        Some(IdentitySettings { entry, key, password, key_password })
    }

    /// Loads the certificate chain and private key.
    pub fn open(&self) -> Result<Identity, Malformed> {
        let value = |entry: &Option<Entry>| entry.as_ref().map(|entry| entry.value.clone());
        let store = value(&self.password);
        let key = value(&self.key_password);
        let passwords = Passwords { store: store.as_deref(), key: key.as_deref() };
        let names = [
            to_check("ssl.keystore.password", self.password.as_ref()),
            to_check("ssl.key.password", self.key_password.as_ref()),
        ];
        let names = [names[0].as_str(), names[1].as_str()];

        let (bytes, file) = contents(&self.entry)?;
        let Some(entry) = &self.key else {
            return store::identity(&bytes, passwords).map_err(|error| {
                let error = match &error {
                    StoreError::Empty("private key") if self.entry.key.contains("cert") => {
                        return at(
                            &self.entry,
                            "the private key is missing; add ssl.keystore.key (or ssl.key.location)",
                        );
                    }
                    error => error,
                };
                refused(&self.entry, file, error, names)
            });
        };

        let (key, key_file) = contents(entry)?;
        store::pem_identity(&bytes, &key, passwords.key).map_err(|error| match error {
            StoreError::KeyPassword | StoreError::Empty("private key") => {
                refused(entry, key_file, &error, names)
            }
            error => refused(&self.entry, file, &error, names),
        })
    }
}

/// Returns the file contents for a `.location` property, otherwise the value itself.
fn contents(entry: &Entry) -> Result<(Vec<u8>, Option<&Path>), Malformed> {
    if !entry.key.ends_with(".location") {
        return Ok((entry.value.as_bytes().to_vec(), None));
    }
    let path = Path::new(&entry.value);
    Ok((read(path).map_err(|what| at(entry, what))?, Some(path)))
}

/// Formats a store error. `passwords` names the store and key password properties.
fn refused(entry: &Entry, file: Option<&Path>, error: &StoreError, passwords: [&str; 2]) -> Malformed {
    let name = file.map_or_else(String::new, |file| format!("{}: ", file.display()));
    let [store, key] = passwords;
    let what = match error {
        StoreError::StorePassword => format!("{name}cannot unlock the store; check {store}"),
        StoreError::KeyPassword => format!("{name}cannot decrypt the private key; check {key}"),
        StoreError::Empty(what) => format!("{name}no {what} found"),
        StoreError::Malformed(what) => format!("{name}{what}"),
    };
    at(entry, what)
}

/// Reads a whole file.
pub(super) fn read(path: &Path) -> Result<Vec<u8>, String> {
    let metadata = std::fs::metadata(path).map_err(|error| unreadable(path, &error))?;
    if metadata.is_dir() {
        return Err(format!("{}: expected a file, found a directory", path.display()));
    }
    if metadata.len() > FILE_MAX {
        return Err(format!("{}: the file is larger than {} MiB", path.display(), FILE_MAX >> 20));
    }
    trial_user_files::input::read(path).map_err(|error| unreadable(path, &error))
}

fn unreadable(path: &Path, error: &std::io::Error) -> String {
    let name = path.display().to_string();
    let hint = match error.kind() {
        // Unescaping has removed the backslashes from a Windows path.
        std::io::ErrorKind::NotFound if name.get(1..2) == Some(":") && !name.contains(['/', '\\']) => {
            "; backslashes must be doubled in a properties file"
        }
        std::io::ErrorKind::NotFound if path.is_relative() => {
            "; the path is relative to the current directory"
        }
        _ => "",
    };
    format!("{name}: cannot be read: {error}{hint}")
}
