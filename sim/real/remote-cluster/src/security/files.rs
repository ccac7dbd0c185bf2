//! Takes a properties file to another machine, with the stores, keys and tokens that it names.

use std::path::Path;

use trial_sorted::SortedMap;
use trial_text::properties::Entry;

use super::{ClientProperties, PropertiesError, Reader, sasl};
use crate::certificates::read;
use crate::login::environment::Environment;

impl ClientProperties {
    /// Lists the files of this machine that the login in `bytes` names, as they are written there. Other paths are
    /// left out, since they may exist only on the other machine.
    ///
    /// # Errors
    /// [`PropertiesError`], which names `file`.
    pub fn named_files(file: &Path, bytes: &[u8]) -> Result<Vec<String>, PropertiesError> {
        let Reader(entries) = Reader::parse(bytes).map_err(|error| PropertiesError::new(file, error))?;
        let paths = entries.values().flat_map(paths).filter(|path| Path::new(path).is_file());
        Ok(paths.map(str::to_owned).collect())
    }

    /// Like [`ClientProperties::read`], but reads each file from its new path in `moved`, if it has one.
    ///
    /// # Errors
    /// [`PropertiesError`].
    pub fn read_moved(
        file: &Path,
        moved: &SortedMap<String, String>,
    ) -> Result<ClientProperties, PropertiesError> {
        let copy = moved.get(&*file.to_string_lossy()).map_or(file, Path::new);
        let bytes = read(copy).map_err(|what| PropertiesError { file: file.to_owned(), line: None, what })?;
        let mut reader = Reader::parse(&bytes).map_err(|error| PropertiesError::new(file, error))?;

        for entry in reader.0.values_mut() {
            let written = entry.clone();
            for (old, new) in paths(&written).into_iter().filter_map(|old| Some((old, moved.get(old)?))) {
                let quote = if entry.key == sasl::JAAS { "\"" } else { "" };
                entry.value =
                    entry.value.replace(&format!("{quote}{old}{quote}"), &format!("{quote}{new}{quote}"));
            }
        }
        reader.finish(&Environment::of_process(), file).map_err(|error| PropertiesError::new(file, error))
    }
}

/// Returns the paths in a property of the brokers' login.
fn paths(entry: &Entry) -> Vec<&str> {
    let names_file = |key: &str| key.ends_with(".location") || key.ends_with(".file");
    match entry.key.as_str() {
        sasl::JAAS => {
            let pieces = Vec::from_iter(entry.value.split('"'));
            let options = pieces.windows(2).filter(|pair| names_file(pair[0].trim_end_matches([' ', '='])));
            options.map(|pair| pair[1]).collect()
        }
        key if !["ssl.", "sasl.", "https."].iter().any(|prefix| key.starts_with(prefix)) => Vec::new(),
        key if key.ends_with(".url") => Vec::from_iter(
            entry.value.strip_prefix("file:").map(|path| path.strip_prefix("//").unwrap_or(path)),
        ),
        key => Vec::from_iter(names_file(key).then_some(entry.value.as_str())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_files_of_the_login_are_named() {
        let text = r#"ssl.truststore.location=src/tls.rs
ssl.keystore.location=/only/in/a/pod
ssl.key.password=Cargo.toml
schema.registry.ssl.keystore.location=src/registry.rs
sasl.oauthbearer.token.endpoint.url=file:src/login.rs
sasl.jaas.config=M required password="Cargo.toml" oauth.access.token.location = "src/lib.rs";
"#;
        let named = ClientProperties::named_files(Path::new("p"), text.as_bytes()).unwrap();
        assert_eq!(named, ["src/lib.rs", "src/login.rs", "src/tls.rs"]);
    }

    #[test]
    fn a_moved_store_is_read_from_its_new_path() {
        let copy = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&copy, "security.protocol=SSL\nssl.ca.location=ca.pem").unwrap();
        let moved = [("client.properties", copy.path().to_str().unwrap()), ("ca.pem", "/new/ca.pem")];
        let moved = moved.map(|(old, new)| (old.to_owned(), new.to_owned())).into();

        let error =
            ClientProperties::read_moved(Path::new("client.properties"), &moved).unwrap_err().to_string();
        assert!(
            error.starts_with("client.properties:2: ssl.ca.location: /new/ca.pem: cannot be read"),
            "{error}"
        );
    }
}
