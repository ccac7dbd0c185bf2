//! Keeps a value from appearing twice in a compressed batch, where its second copy would take almost no space.

use trial_client::producer::ProducerConfig;
use trial_node::Span;
use trial_wire::Compression;
use trial_workloads::{Corpus, Keys, Pace};

use super::{BenchPlan, BenchPlanError};
use crate::load::{Load, Properties};
use crate::question::{BenchQuestion, Variant};
use crate::trade_off::is_of_codec;

/// The least that a record takes in a compressed batch, since its offset differs from all others.
const RECORD_BYTES_MIN: f64 = 2.0;
/// The longest that a batch is assumed to fill after `linger.ms`, while its broker is busy.
const STALL: Span = Span::from_secs(1);
/// Keys deal the values out to many batches. From a sample of this many batches, under 3 % come twice in one.
const KEYED_BATCHES_MAX: u32 = 20;
/// No more is asked for, since a much larger file would be thinned out.
const SAMPLE_BYTES_MAX: u64 = 32_000_000;
const NOTE: &str = "Values can repeat within a batch, so they compress better than real records would.";

impl BenchPlan {
    /// Returns true if the runs differ in their compression.
    pub fn compares_codecs(&self) -> bool {
        match &self.question {
            BenchQuestion::Sweep { variants, .. } => {
                variants.iter().flat_map(|variant| variant.varied.keys()).any(|name| is_of_codec(name))
            }
            _ => false,
        }
    }

    /// Refuses a sample that is too short for its batches. Made-up values and those of other tools get a note.
    pub(super) fn avoid_repeats(&mut self) -> Result<(), BenchPlanError> {
        let is_foreign = self.driver.is_some() || matches!(self.question, BenchQuestion::Count(_));
        let is_sample = !is_foreign && self.contents.iter().any(|contents| !contents.made_up);
        let names_codec = |config: &Properties| {
            config.get("compression.type").is_some_and(|codec| {
                !["none", "producer", "uncompressed"].contains(&codec.to_lowercase().trim())
            })
        };
        let all_compress = self.compares_codecs() || names_codec(&self.cluster.config);

        for load in &mut self.loads {
            let mut configs = load.topics.iter().map(|topic| &topic.config).chain([&load.producer]);
            if !all_compress && !configs.any(names_codec) {
                continue;
            }

            let found = load.values.len() as u64;
            let needed = values_needed(load, &self.question);
            load.values = in_one_cycle(&load.values, load.all_producers().into());
            if load.values.len() as u64 >= needed {
                continue;
            }
            if is_sample {
                // A longer sample compresses better, so that more of it fits a batch.
                let wanted = 2 * needed.max(found);
                return Err(BenchPlanError::ShortSample {
                    found,
                    wanted,
                    bytes: wanted * load.values.mean_bytes(),
                });
            }
            if !self.notes.iter().any(|note| note.what == NOTE) {
                self.notes.push(trial_reports::ReservationKind::LoadAdapted.because(NOTE.to_owned()));
            }
        }
        Ok(())
    }
}

/// Producers take values in turn, so each of 50 would see only 2 of 100. With a prime number, each sees them all.
fn in_one_cycle(values: &Corpus, producers: u64) -> Corpus {
    let is_prime = |number: u64| (2..=number.isqrt()).all(|factor| !number.is_multiple_of(factor));
    let count =
        (2..=values.len() as u64).rfind(|count| is_prime(*count) && !producers.is_multiple_of(*count));
    Corpus::new((0..count.unwrap_or(1)).map(|number| values.value(number).clone()).collect())
}

/// The values that the largest batches of any run draw from.
fn values_needed(load: &Load, question: &BenchQuestion) -> u64 {
    let mut configs = vec![load.producer.clone()];
    if let BenchQuestion::Sweep { variants, .. } = question {
        let with =
            |variant: &Variant| load.producer.clone().into_iter().chain(variant.producer.clone()).collect();
        configs = variants.iter().map(with).collect();
    }

    let partitions = load.topics.iter().map(|topic| topic.partitions).max().unwrap_or(1);
    let is_dealt = load.keys != Keys::None || load.producer.contains_key("partitioner.class");
    let batches = if is_dealt { partitions.min(KEYED_BATCHES_MAX) } else { 1 };
    let value_bytes = load.values.mean_bytes().max(1);
    let needed = |config: ProducerConfig| {
        if value_bytes >= config.batch_size as u64 {
            return 1;
        }
        // batch.size limits the compressed bytes.
        let full = (config.batch_size as f64 / compressed_bytes(&load.values, value_bytes)) as u64
            * u64::from(batches);
        match load.pace {
            Pace::Steady(rate) if !matches!(question, BenchQuestion::HighestRate { .. }) => {
                full.min(rate.records_in(config.linger + STALL).div_ceil(load.all_producers().max(1).into()))
            }
            _ => full,
        }
    };
    let most = configs.iter().flat_map(ProducerConfig::from_properties).map(needed).max();
    most.unwrap_or(1).min(SAMPLE_BYTES_MAX / value_bytes)
}

/// The mean size of a record under zstd, from the first megabyte of values.
fn compressed_bytes(values: &Corpus, value_bytes: u64) -> f64 {
    let count = 1_000_000_u64.div_ceil(value_bytes).min(values.len() as u64);
    let plain = Vec::from_iter((0..count).map(|number| &values.value(number)[..])).concat();
    let mut compressed = Vec::new();
    Compression::Zstd.compress(&plain, &mut compressed);
    compressed.len() as f64 / count as f64 + RECORD_BYTES_MIN
}

#[cfg(test)]
mod tests {
    use trial_sorted::SortedSet;
    use trial_workloads::Rate;

    use super::*;
    use crate::plan::{BenchRequest, LoadOverrides};

    /// Plans with a sample of random records of 1 kB.
    fn plan(records: u32, codec: &str, request: &BenchRequest) -> Result<BenchPlan, BenchPlanError> {
        let mut plan = BenchPlan::of_flags(request)?;
        plan.contents[0].made_up = false;
        plan.loads[0].values = trial_scenarios::corpus::random(1_000, 100, Some(records)).corpus;
        let producer = Properties::from([("compression.type".to_owned(), codec.to_owned())]);
        plan.apply(&LoadOverrides { producer, ..LoadOverrides::default() }).map(|()| plan)
    }

    #[test]
    fn a_sample_must_fill_the_largest_compressed_batch() {
        let wanted = |records, codec, request| match plan(records, codec, &request) {
            Err(BenchPlanError::ShortSample { wanted, .. }) => Some(wanted),
            other => other.map(|_| None).unwrap(),
        };
        let plain = BenchRequest::default;
        assert_eq!(wanted(10, "zstd", plain()), Some(32));
        assert_eq!(wanted(32, "zstd", plain()), None);
        assert_eq!(wanted(10, "none", plain()), None);
        assert_eq!(wanted(10, "zstd", BenchRequest { rate: Some(Rate::per_second(8)), ..plain() }), None);
        assert_eq!(wanted(32, "zstd", BenchRequest { keys: Some(Keys::Uniform(99)), ..plain() }), Some(384));

        let variant = |bytes: &str| Variant {
            producer: [("batch.size".into(), bytes.into())].into(),
            ..Variant::default()
        };
        let sweep = Some(BenchQuestion::Sweep {
            variants: ["0", "100000"].map(variant).into(),
            goal: Default::default(),
        });
        assert_eq!(wanted(32, "lz4", BenchRequest { sweep, ..plain() }), Some(198));
    }

    #[test]
    fn each_of_many_producers_sees_the_whole_sample() {
        let plan =
            plan(100, "zstd", &BenchRequest { producers: Some(50), ..BenchRequest::default() }).unwrap();
        let seen: SortedSet<_> =
            (0..100).map(|turn| plan.loads[0].values.value(turn * 50).to_vec()).collect();
        assert_eq!(seen.len(), 97);
    }
}
