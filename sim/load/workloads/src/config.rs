//! Configuration of a client process, and settings shared by its workloads.

use std::str::FromStr;
use std::sync::Arc;

use bytes::Bytes;
use trial_client::consumer::ConsumerConfig;
use trial_client::producer::ProducerConfig;
use trial_client::properties::invalid;
use trial_node::{Behavior, Endpoint, Io, OpenError, RunMark, Span, Time};
use trial_sorted::SortedMap;
use trial_text::quantity::parse_rate;
use trial_wire::StrBytes;

use super::app::App;

/// A client process's configuration.
#[derive(Clone)]
pub struct ClientConfig {
    /// The Kafka faults that the clients have.
    pub behavior: Behavior,
    /// `client.id`; its producers and consumers append their numbers.
    pub client_id: StrBytes,
    /// `bootstrap.servers`. At least one.
    pub bootstrap: Vec<Endpoint>,
    /// The workloads, which run concurrently.
    pub workloads: Vec<Arc<dyn WorkloadConfig>>,
    /// The time at which producers stop generating records and flush. Consumers continue.
    pub stop_at: Option<Time>,
    /// The mark that identifies this run's records, both when writing and when reading.
    pub mark: RunMark,
}

/// The configuration of one workload in a client process.
pub trait WorkloadConfig: Send + Sync {
    /// Validates config keys and values, as [`trial_node::Node::open`] would.
    ///
    /// # Errors
    /// [`OpenError::Config`] for an unknown key or an invalid value.
    fn check(&self) -> Result<(), OpenError>;

    /// Returns the clients that this process hosts. Defaults to a single unnumbered client.
    fn clients(&self) -> HostedClients {
        HostedClients { share: Share::whole(0, 1), first_producer: None, first_consumer: None }
    }

    /// Starts one of [`WorkloadConfig::clients`]. `client` holds its index in the workload and its run-wide
    /// number (see [`Share::first_number`]). Work scheduled before `from` is skipped.
    ///
    /// # Errors
    /// Any error from [`WorkloadConfig::check`], or a disk error.
    fn open(
        &self,
        process: &ClientConfig,
        client: (u32, u32),
        from: Time,
        io: &mut Io<'_>,
    ) -> Result<Box<dyn App>, OpenError>;
}

/// A workload's clients in one process, with their producer and consumer numbering.
#[derive(Clone, Copy, Debug)]
pub struct HostedClients {
    /// The hosted range of clients.
    pub share: Share,
    /// The number of the workload's first producer, if its clients produce.
    pub first_producer: Option<u32>,
    /// The number of the workload's first consumer, if its clients consume.
    pub first_consumer: Option<u32>,
}

impl HostedClients {
    pub(super) fn producers(share: Share) -> HostedClients {
        HostedClients { share, first_producer: Some(share.first_number), first_consumer: None }
    }

    pub(super) fn consumers(share: Share) -> HostedClients {
        HostedClients { share, first_producer: None, first_consumer: Some(share.first_number) }
    }
}

/// The range of a workload's clients that one process hosts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Share {
    /// The run-wide number of the workload's client 0. Producers and consumers are numbered separately.
    pub first_number: u32,
    /// The index of the first hosted client, 0 to `of − 1`.
    pub index: u32,
    /// The number of hosted clients, at least 1. `index + count` must not exceed `of`.
    pub count: u32,
    /// The total number of clients in the workload.
    pub of: u32,
}

impl Share {
    /// Hosts all of a workload's clients, numbered from `first_number`.
    pub fn whole(first_number: u32, clients: u32) -> Share {
        Share { first_number, index: 0, count: clients, of: clients }
    }

    /// Hosts only client `index` out of `of` clients numbered from `first_number`.
    pub fn one(first_number: u32, index: u32, of: u32) -> Share {
        Share { first_number, index, count: 1, of }
    }
}

/// A steady rate as an exact fraction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Rate {
    /// The records per period, at least 1.
    pub records: u64,
    /// The period, at least 1 ns.
    pub per: Span,
}

impl Rate {
    /// `records` per second.
    pub fn per_second(records: u64) -> Rate {
        Rate { records, per: Span::from_secs(1) }
    }

    /// `records` per 1,000 seconds, a period in which slow rates are whole numbers too.
    pub const fn per_1000_s(records: u64) -> Rate {
        Rate { records, per: Span::from_secs(1_000) }
    }

    /// The whole records in `length`, up to `u64::MAX`.
    pub fn records_in(self, length: Span) -> u64 {
        let records = u128::from(self.records) * u128::from(length.0) / u128::from(self.per.0.max(1));
        u64::try_from(records).unwrap_or(u64::MAX)
    }

    /// The whole records in 1,000 seconds, which is the unit of reports.
    pub fn records_per_1000_s(self) -> u64 {
        self.records_in(Span::from_secs(1_000))
    }

    /// The records per second.
    pub fn records_per_s(self) -> f64 {
        self.records as f64 / (self.per.0 as f64 / 1e9)
    }
}

/// A string that could not be parsed as a rate.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("rate {0:?}: expected a count per time unit, such as \"1000/s\" or \"3/10ms\"")]
pub struct RateError(pub String);

impl FromStr for Rate {
    type Err = RateError;

    /// Parses rates such as `1000/s`, `5/ms` and `2/10s`.
    fn from_str(text: &str) -> Result<Rate, RateError> {
        match parse_rate(text) {
            Ok((records @ 1.., per)) => Ok(Rate { records, per }),
            _ => Err(RateError(text.to_owned())),
        }
    }
}

/// The key distribution of a workload's records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Keys {
    /// No key: the producer's sticky partitioner decides.
    None,
    /// Every record has a unique key.
    Unique,
    /// Keys are drawn uniformly from a set of this size, at least 1.
    Uniform(u64),
    /// Keys are numbers, which a benchmark writes in decimal digits, as `kafka-producer-perf-test` does.
    Digits {
        /// The number of keys, at least 1.
        keys: u64,
        /// The seed with which they are drawn. Without one, they come in turn.
        seed: Option<u64>,
    },
    /// Some keys are hotter than others.
    Skewed {
        /// The number of keys, at least 1.
        keys: u64,
        /// The skew, 51 to 99: `percent`% of records use the first `100 − percent`% of keys, recursively. 80
        /// gives the 80-20 rule.
        percent: u8,
    },
}

/// A shared pool of pre-generated record values.
#[derive(Clone, Debug)]
pub struct Corpus {
    values: Arc<[Bytes]>,
    bytes: u64,
    spread_bytes: u64,
}

impl Corpus {
    /// Creates a corpus from `values`, which must not be empty.
    pub fn new(values: Vec<Bytes>) -> Corpus {
        assert!(!values.is_empty(), "a corpus needs at least one value");
        let sizes = || values.iter().map(|value| value.len() as u64);
        let bytes: u64 = sizes().sum();
        let squares: u128 = sizes().map(|size| u128::from(size * size)).sum();
        let spread_bytes = (squares / u128::from(bytes.max(1))) as u64 - bytes / values.len() as u64;
        Corpus { values: values.into(), bytes, spread_bytes }
    }

    /// Returns value `n`, wrapping around at the end.
    pub fn value(&self, n: u64) -> &Bytes {
        &self.values[(n % self.values.len() as u64) as usize]
    }

    /// Returns the number of values.
    pub fn len(&self) -> usize {
        self.values.len()
    }

    /// The mean size of a value, rounded down.
    pub fn mean_bytes(&self) -> u64 {
        self.bytes / self.values.len() as u64
    }

    /// The variance of the sizes, divided by their mean.
    pub fn spread_bytes(&self) -> u64 {
        self.spread_bytes
    }

    /// Always returns false.
    pub fn is_empty(&self) -> bool {
        self.values.is_empty()
    }
}

/// Parses a workload's consumer config, defaulting `auto.offset.reset` to `earliest`.
pub(super) fn consumer_config(mut config: SortedMap<String, String>) -> Result<ConsumerConfig, OpenError> {
    config.entry("auto.offset.reset".to_owned()).or_insert("earliest".to_owned());
    ConsumerConfig::from_properties(&config)
}

/// Appends `-<index>` to the value of `key`, making it unique per client.
pub(super) fn number(config: &mut SortedMap<String, String>, key: &str, index: u32) {
    if let Some(name) = config.get_mut(key) {
        *name = format!("{name}-{index}");
    }
}

pub(super) fn transactional(
    config: &SortedMap<String, String>,
    default_id: &str,
    index: u32,
) -> Result<ProducerConfig, OpenError> {
    let mut config = config.clone();
    config.entry("transactional.id".to_owned()).or_insert(default_id.to_owned());
    number(&mut config, "transactional.id", index);
    ProducerConfig::from_properties(&config)
}

pub(super) fn check_percent(percent: u8) -> Result<(), OpenError> {
    if percent > 100 {
        return Err(invalid("abort_percent", format!("must be from 0 to 100, not {percent}")));
    }
    Ok(())
}

impl Rate {
    pub(super) fn check(self) -> Result<(), OpenError> {
        if self.records == 0 || self.per == Span::ZERO {
            return Err(invalid(
                "rate",
                "both the count and the period must be greater than zero".to_owned(),
            ));
        }
        Ok(())
    }
}

impl Share {
    pub(super) fn check(&self) -> Result<(), OpenError> {
        let end = self.index.checked_add(self.count);
        if self.count == 0 || end.is_none_or(|end| end > self.of) {
            let what = format!(
                "invalid client range: index {}, count {}, total {}",
                self.index, self.count, self.of
            );
            return Err(invalid("clients", what));
        }
        Ok(())
    }

    /// Iterates over the hosted clients as `(index in workload, run-wide number)`.
    pub(super) fn clients(self) -> impl Iterator<Item = (u32, u32)> {
        (self.index..self.index + self.count).map(move |index| (index, self.first_number + index))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rates_are_exact_fractions() {
        assert_eq!("1000/s".parse(), Ok(Rate::per_second(1000)));
        assert_eq!("3/10ms".parse(), Ok(Rate { records: 3, per: Span::from_millis(10) }));
        for wrong in ["", "5s", "0/s", "1/0s", "x/s", "5/parsec"] {
            assert!(wrong.parse::<Rate>().is_err(), "{wrong}");
        }
    }
}
