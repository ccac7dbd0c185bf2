//! The databases and HTTP services before which Trial puts a proxy.
//!
//! A URL begins with `postgres://`, `mysql://`, `mariadb://` or `jdbc:`, or for `--proxy` also with `http://`. In it,
//! `${NAME}` is that environment variable. Trial exits with 2 if either side demands TLS or HTTP/2, if the server
//! cannot be reached, or if the application never uses the proxy. A connection to the server's own port number goes
//! around the proxy, and makes the test inconclusive; a `port` in `~/.my.cnf` can cause that.
//!
//! If a URL for PostgreSQL has no password, the real host and port are looked up in `PGPASSFILE` or `~/.pgpass`. Only a
//! line with `*` for the database matches `{try}`. For a first login to MySQL 8 without TLS, `mysql` needs
//! `--get-server-public-key`, and PyMySQL needs the package `cryptography`.
//!
//! The proxy was tested with PostgreSQL 15.18, MariaDB 10.11.19 and MySQL 8.4.2, through drivers for Python, Go and
//! Java.

use std::fmt::Display;
use std::path::Path;

use trial_process::WriteKind;
use trial_proxy::{Address, Protocol};
use trial_scenarios::AppEntry;

use crate::obstacle::Obstacle;
use crate::secrets::with_variables;

/// The value of `--database`, or one of `--proxy`.
#[derive(Clone, Debug)]
pub struct Outside {
    /// The variable that gets the proxy's URL. `--database` has the usual ones.
    pub(crate) variable: Option<String>,
    /// `{try}` and `{port:NAME}` are still in it.
    pub(crate) url: String,
    /// The password, and the user of an HTTP service, which may be a token.
    pub(crate) secrets: Vec<String>,
    /// The password from PostgreSQL's password file, whose line does not match the proxy's address.
    password_in_file: Option<String>,
}

impl Outside {
    /// Reads the services of an application that runs in `folder`.
    pub(crate) fn all_of(app: &AppEntry, folder: Option<&Path>) -> Result<Vec<Outside>, Obstacle> {
        let folder = folder.unwrap_or(Path::new("."));
        let named = app.proxy.iter().map(|(variable, url)| (Some(variable), url));
        let all = app.database.iter().map(|url| (None, url)).chain(named);
        all.map(|(variable, written)| Outside::read(variable, written, app, folder)).collect()
    }

    fn read(
        variable: Option<&String>,
        written: &str,
        app: &AppEntry,
        folder: &Path,
    ) -> Result<Outside, Obstacle> {
        let mut outside = Outside {
            variable: variable.cloned(),
            url: String::new(),
            secrets: Vec::new(),
            password_in_file: None,
        };
        outside.url = with_variables(written.trim(), &outside.flag()).map_err(Obstacle::new)?;

        // Any name and port will do to check the form. Like a try's own, they match only a password file's wildcards.
        let mut sample = outside.url.replace("{try}", "name_of_a_try");
        if let Some((before, rest)) = sample.split_once("{port:")
            && let Some((_, after)) = rest.split_once('}')
        {
            sample = format!("{before}1{after}");
        }

        let address = outside.address(&sample)?;
        if variable.is_none() && address.part("name").is_some_and(|name| name.contains('{')) {
            return Err(outside.obstacle(
                "the database's name has an unknown placeholder; there are {try} and ${VARIABLE}",
            ));
        }
        if variable.is_none() && address.protocol() == Protocol::Http {
            return Err(
                outside.obstacle("it takes PostgreSQL, MySQL or MariaDB; for HTTP, use --proxy NAME=URL")
            );
        }

        let token = address.part("user").filter(|_| address.protocol() == Protocol::Http);
        let password_in_file = address.password_in_file(folder, |name| variable_of(app, name));
        let secrets = address.password().into_iter().chain(token).chain(password_in_file.clone()).collect();
        Ok(Outside { secrets, password_in_file, ..outside })
    }

    pub(crate) fn address(&self, filled: &str) -> Result<Address, Obstacle> {
        let address = filled.parse::<Address>().map_err(|error| self.obstacle(error))?;
        Ok(address.with_password_for_proxy(self.password_in_file.clone()))
    }

    /// Lists the variables that lead a command to this address.
    pub(crate) fn variables(&self, address: &Address) -> Vec<(String, String)> {
        self.variable.as_ref().map_or_else(|| address.variables(), |name| vec![(name.clone(), address.url())])
    }

    pub(crate) fn flag(&self) -> String {
        self.variable.as_ref().map_or("--database".to_owned(), |name| format!("--proxy {name}"))
    }

    pub(crate) fn obstacle(&self, what: impl Display) -> Obstacle {
        Obstacle::new(format!("{}: {what}", self.flag()))
    }

    pub(crate) fn unused(&self) -> Obstacle {
        let sources =
            "DATABASE_URL or SPRING_DATASOURCE_URL, or from {database} in its arguments or in --env";
        self.obstacle(format!(
            "the application never connected to Trial's proxy, so it goes around it or does not use this service; it must \
             take the address from {}",
            self.variable.as_deref().unwrap_or(sources)
        ))
    }
}

pub(crate) fn kind_of(address: &Address) -> WriteKind {
    if address.protocol() == Protocol::Http { WriteKind::Http } else { WriteKind::Database }
}

/// Reads a variable as the application will: its own `env` wins over what it inherits.
fn variable_of(app: &AppEntry, name: &str) -> Option<String> {
    let given = app.members().chain([app]).find_map(|member| member.env.get(name));
    given.cloned().or_else(|| std::env::var_os(name)?.into_string().ok())
}
