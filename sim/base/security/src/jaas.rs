//! Parses the `sasl.jaas.config` client setting.

use trial_sorted::SortedMap;

/// JAAS control flags. They all mean the same for a single module.
const FLAGS: [&str; 4] = ["required", "requisite", "sufficient", "optional"];

/// A login module with its options. It has no `Debug`, because options hold secrets.
pub struct JaasEntry {
    /// The class name as written.
    pub module: String,
    /// The options by name.
    pub options: SortedMap<String, String>,
}

/// A client's login credentials.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JaasConfig {
    /// `username`.
    pub username: String,
    /// `password`.
    pub password: String,
}

/// An invalid `sasl.jaas.config` value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum JaasError {
    /// The value is not a single well-formed entry.
    #[error("write it as: <login module> required username=\"<name>\" password=\"<password>\";")]
    Form,
    /// The login module is not supported.
    #[error("login module {0:?}: use PlainLoginModule or ScramLoginModule")]
    Module(String),
    /// An option is missing.
    #[error("option {0} is missing")]
    Missing(&'static str),
}

impl JaasEntry {
    /// Reads `<login module> required name="value" ...;`.
    ///
    /// # Errors
    /// [`JaasError::Form`].
    pub fn parse(text: &str) -> Result<JaasEntry, JaasError> {
        let entry = text.trim().strip_suffix(';').ok_or(JaasError::Form)?;
        let mut words = words(entry)?.into_iter();

        // Messages repeat the module's name, so an option with a secret must not pass for one.
        let module = words.next().filter(|word| !word.contains('=')).ok_or(JaasError::Form)?;
        let flag = words.next().ok_or(JaasError::Form)?;
        if !FLAGS.iter().any(|known| known.eq_ignore_ascii_case(&flag)) {
            return Err(JaasError::Form);
        }

        let mut options = SortedMap::new();
        for word in words {
            let (name, value) = word.split_once('=').ok_or(JaasError::Form)?;
            options.insert(name.to_owned(), value.to_owned());
        }
        Ok(JaasEntry { module, options })
    }

    /// The login module's class name without its package.
    pub fn class(&self) -> &str {
        self.module.rsplit('.').next().unwrap_or_default()
    }
}

impl JaasConfig {
    /// Reads `<login module> required username="..." password="...";`.
    ///
    /// # Errors
    /// [`JaasError`].
    pub fn parse(text: &str) -> Result<JaasConfig, JaasError> {
        let mut entry = JaasEntry::parse(text)?;
        if !["PlainLoginModule", "ScramLoginModule"].contains(&entry.class()) {
            return Err(JaasError::Module(entry.module));
        }

        let mut take = |name| entry.options.remove(name).ok_or(JaasError::Missing(name));
        Ok(JaasConfig { username: take("username")?, password: take("password")? })
    }
}

/// Splits on unquoted whitespace, except around an option's `=`, and strips the quotes. Inside quotes, a
/// backslash escapes the next character.
fn words(text: &str) -> Result<Vec<String>, JaasError> {
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut quote = None;
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        let has_value = || word.as_ref().is_some_and(|word| word.contains('='));
        match (c, quote) {
            ('\\', Some(_)) => word.get_or_insert_default().push(chars.next().ok_or(JaasError::Form)?),
            (c, Some(open)) if c == open => quote = None,
            ('"' | '\'', None) => {
                quote = Some(c);
                word.get_or_insert_default();
            }
            ('=', None) if !has_value() => {
                word.get_or_insert_default().push('=');
                chars = chars.as_str().trim_start().chars();
            }
            (c, None) if c.is_whitespace() => {
                if !chars.as_str().trim_start().starts_with('=') {
                    words.extend(word.take());
                }
            }
            (c, _) => word.get_or_insert_default().push(c),
        }
    }
    words.extend(word);
    if quote.is_some() { Err(JaasError::Form) } else { Ok(words) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parses_username_and_password() {
        let parsed = JaasConfig::parse(
            "org.apache.kafka.common.security.scram.ScramLoginModule required\n  username=\"alice\" password='a \"b\"; c';",
        );
        let expected = JaasConfig { username: "alice".to_owned(), password: "a \"b\"; c".to_owned() };
        assert_eq!(parsed, Ok(expected));
        let parsed = JaasConfig::parse(r#"PlainLoginModule required username=bob password="x\"y\\z=";"#);
        assert_eq!(parsed.map(|login| login.password).as_deref(), Ok(r#"x"y\z="#));
    }

    #[test]
    fn options_may_have_spaces_around_the_equals_sign() {
        let entry =
            JaasEntry::parse("a.Module REQUIRED id = \"x=\" empty=\"\" key= 'y z' last =1 ;").unwrap();
        let options: Vec<_> = entry.options.iter().map(|(name, value)| format!("{name}:{value}")).collect();
        assert_eq!(entry.class(), "Module");
        assert_eq!(options, ["empty:", "id:x=", "key:y z", "last:1"]);
    }

    #[test]
    fn invalid_configs_return_specific_errors() {
        let parse = |text| JaasConfig::parse(text).unwrap_err();
        assert_eq!(parse("PlainLoginModule required username=a password=b"), JaasError::Form);
        assert_eq!(parse("PlainLoginModule username=a password=b;"), JaasError::Form);
        assert_eq!(parse("PlainLoginModule required username=\"a;"), JaasError::Form);
        assert_eq!(parse("PlainLoginModule required password=b;"), JaasError::Missing("username"));
        assert_eq!(parse("password=secret required;"), JaasError::Form);
        let module = "com.sun.security.auth.module.Krb5LoginModule";
        assert_eq!(parse(&format!("{module} required;")), JaasError::Module(module.to_owned()));
    }
}
