//! The program of Apache Kafka that takes the place of a service's node beside real brokers.

use trial_node::Time;
use trial_sorted::SortedMap;

/// A Java program with Kafka's jars on its class path.
#[derive(Clone, Debug)]
pub struct Original {
    /// The name of its host.
    pub host: String,
    /// Its main class and the arguments.
    pub command: Vec<String>,
    /// The properties files in its working directory, by name.
    pub configs: Vec<(String, SortedMap<String, String>)>,
    /// Further files on its class path, each with its text. Java sources are compiled.
    pub sources: &'static [(&'static str, &'static str)],
    /// The time of its first start.
    pub start: Time,
}

/// Something that the process of an [`Original`] has done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OriginalEvent<'a> {
    /// It has started.
    Started,
    /// It is gone.
    Ended,
    /// It was paused if true, or else goes on.
    Paused(bool),
    /// It has printed this after `trial` and a tab.
    Reported(&'a str),
}
