//! Reads the file that says how to format, start and stop a node of any other broker.

use std::path::{Path, PathBuf};

use serde::Deserialize;
use trial_process::{Keeper, Launch};
use trial_sorted::SortedMap;

use crate::error::{BrokersError, Result};
use crate::ports::{CLIENT_PORT, loopback};
use crate::server::{Site, run_command};

/// A broker that speaks Kafka's protocol. Each command is a program and its arguments; no shell reads them.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OtherBroker {
    pub(crate) name: String,
    /// Runs before a node starts on an empty folder.
    #[serde(default)]
    format: Vec<String>,
    /// Runs a node in the foreground.
    start: Vec<String>,
    /// Asks a node to shut down, in place of SIGTERM.
    #[serde(default)]
    stop: Vec<String>,
    #[serde(default)]
    env: SortedMap<String, String>,
    /// The file's folder, from which a program's relative path starts.
    #[serde(skip)]
    folder: PathBuf,
}

impl OtherBroker {
    /// Reads the `text` of a `file`.
    pub fn parse(file: &Path, text: &str) -> Result<OtherBroker> {
        let wrong =
            |what: &str| BrokersError::BrokerFile { file: file.to_owned(), what: what.trim_end().to_owned() };
        let mut broker: OtherBroker = toml::from_str(text).map_err(|error| {
            let line = error.span().map_or(1, |span| text[..span.start].matches('\n').count() + 1);
            wrong(&format!(
                "line {line}: {}; a broker's file has name = \"...\" and start = [\"PROGRAM\", ...]",
                error.message()
            ))
        })?;
        if broker.start.is_empty() {
            return Err(wrong("start is empty; give the program and its arguments"));
        }

        let mut words = broker.format.iter().chain(&broker.start).chain(broker.env.values());
        if !words.any(|word| word.contains("{port}")) {
            return Err(wrong(
                "nothing tells the broker where to listen; put 127.0.0.1:{port} into start, format or env",
            ));
        }
        broker.folder = std::path::absolute(file)?.with_file_name("");
        Ok(broker)
    }

    /// Formats the node's folder if that is empty, and returns the command that starts it.
    pub(crate) fn prepare(&self, sites: &[Site], site: &Site, keeper: &Keeper) -> Result<Launch> {
        if !self.format.is_empty() && site.disk().read_dir()?.next().is_none() {
            run_command(keeper, &self.command(&self.format, sites, site), "format", site)?;
        }
        Ok(self.command(&self.start, sites, site))
    }

    pub(crate) fn stop_command(&self, sites: &[Site], site: &Site) -> Option<Launch> {
        (!self.stop.is_empty()).then(|| self.command(&self.stop, sites, site))
    }

    fn command(&self, words: &[String], sites: &[Site], site: &Site) -> Launch {
        let peers =
            sites.iter().map(|it| format!("{}@{}", it.plan.role.node, loopback(it.ports.replication)));
        let values = [
            ("{id}", site.plan.role.node.to_string()),
            ("{port}", site.ports.client.to_string()),
            ("{advertised}", format!("{}:{CLIENT_PORT}", site.plan.host)),
            ("{peer_port}", site.ports.replication.to_string()),
            ("{peers}", Vec::from_iter(peers).join(",")),
            ("{dir}", site.disk().display().to_string()),
        ];
        let filled =
            |word: &String| values.iter().fold(word.clone(), |word, (name, value)| word.replace(name, value));

        let program = filled(&words[0]);
        Launch {
            program: if program.contains('/') { self.folder.join(program).into() } else { program.into() },
            args: words[1..].iter().map(|word| filled(word).into()).collect(),
            env: self.env.iter().map(|(name, value)| (name.into(), filled(value).into())).collect(),
            folder: Some(site.disk()),
        }
    }
}
