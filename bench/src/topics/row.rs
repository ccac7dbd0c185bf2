//! Turns one line of a table into a topic.
//!
//! - `size` is from 1 B to 1 MB. A rate in records needs it, or a second rate in bytes.
//! - `compression` may be written `4`, `4x`, `4:1`, `25%` or `0.25`. `1` means that no codec helps.
//! - `replicas` and `min_insync` go up to 99, `partitions` to 2,000,000, `producers` and `consumers` to 100,000, and
//!   `batch` to 10,000.
//! - A month of `retention` has 30 days, and `-1` means for ever.
//! - With both cleanup policies, compaction is assumed to save no space.
//! - `keys` replaces `stored` for a compacted topic: keys times the compressed size, doubled for the uncleaned half.
//! - A topic that is neither compacted nor kept for ever counts as at least as large as `stored`.
//! - `keyed` is by default `yes` with `keys` or compaction.

use trial_node::Span;
use trial_text::format::count;

use super::figure::{Figure, Notation};
use super::header::{Column, Field, RECORDS, is_among};
use super::{BATCH_RECORDS_MAX, RECORD_BYTES, RECORD_BYTES_MAX, Retention, Shrinking, TopicLoad, seconds};
use crate::amounts::{self, PerSecond, RATE_MAX};

const RATE: &str =
    "a rate with a clear unit; write 5MB/s, 40Mbit/s or 2000/s, or a header such as \"rate (MB/s)\"";
const PEAK: &str =
    "a rate with its unit or a factor; write 15MB/s or 3x, or a header such as \"peak (MB/s)\"";
const SIZE: &str =
    "a size from 1B to 1MB with its unit; write 500B or 2kB, or a header such as \"size (bytes)\"";
const STORED: &str = "a size with its unit; write 50GB, or a header such as \"stored (GB)\"";
const RETENTION: &str = "a time above zero with its unit; write 7d, forever or compact, or a header such as \
                         \"retention (days)\"";
const RATIO: &str = "a ratio from 1 to 1,000; write 4x, 25%, none or stored";
const GROWTH: &str = "a percentage above -100% and up to 100,000% a year; write 20%";
const POLICY: &str = "a cleanup policy; write delete, compact or both";

const YES: &str = "yes y true x 1 ja wahr oui vrai ✓";
const NO: &str = "no n false 0 none nein falsch non faux";
const FOREVER: &str = "forever infinite infinity inf unlimited indefinite never ∞";
pub(super) const CODECS: &str = "gzip snappy lz4 zstd producer";

/// The share by which rounding may put a peak below the average.
const ROUNDING: f64 = 0.001;

/// A cell that is not empty, in a recognized column.
#[derive(Clone, Copy)]
pub(super) struct Cell<'a> {
    pub header: &'a str,
    pub column: &'a Column,
    pub text: &'a str,
    pub notation: Notation,
}

/// The cells of a line. An error is a problem with its fix.
pub(super) struct TopicRow<'a> {
    pub cells: Vec<Cell<'a>>,
    /// The assumptions made in reading it, each a sentence that the names of topics can follow.
    pub remarks: Vec<&'static str>,
}

/// One rate, which a table may have in both units.
#[derive(Default)]
struct Flows {
    records: Option<f64>,
    bytes: Option<f64>,
}

impl<'a> Cell<'a> {
    fn read<T>(self, wanted: &str, read: impl Fn(Figure<'a>) -> Option<T>) -> Result<T, String> {
        self.figure()?.and_then(read).ok_or_else(|| self.wrong(&format!("is not {wanted}")))
    }

    fn figure(self) -> Result<Option<Figure<'a>>, String> {
        self.notation.read(self.text, &self.column.unit).map_err(|what| self.wrong(&what))
    }

    fn wrong(self, what: &str) -> String {
        format!("{}: {:?} {what}", self.header, self.text)
    }

    fn is(self, list: &str) -> bool {
        is_among(&self.text.to_lowercase(), list)
    }
}

impl<'a> TopicRow<'a> {
    pub fn cell(&self, field: Field) -> Option<Cell<'a>> {
        self.cells.iter().copied().find(|cell| cell.column.field == field)
    }

    pub fn topic(&mut self, name: &str) -> Result<TopicLoad, String> {
        let reads = |figure: Figure<'_>| figure.times().filter(|reads| (0.0..=100_000.0).contains(reads));
        let growth = |figure: Figure<'_>| figure.growth().filter(|share| *share > -1.0 && *share <= 1e3);
        let mut topic = TopicLoad {
            name: name.to_owned(),
            shrinking: self.shrinking()?,
            replicas: self.count(Field::Replicas, 1, 99)?,
            min_insync: self.count(Field::MinInsync, 1, 99)?,
            partitions: self.count(Field::Partitions, 1, 2_000_000)?,
            groups: self.read(Field::Groups, "a number of groups from 0 to 100,000", reads)?,
            producers: self.count(Field::Producers, 0, 100_000)?.filter(|count| *count > 0),
            growth: self.read(Field::Growth, GROWTH, growth)?,
            ..self.traffic()?
        };

        topic.retention = self.retention(&topic)?;
        if matches!(topic.retention, None | Some(Retention::For(_))) {
            topic.bytes_min = self.stored()?.unwrap_or(0);
        }
        let (compacts, _) = self.policy()?;
        topic.is_compacted = compacts || matches!(topic.retention, Some(Retention::Compacted(_)));
        topic.is_keyed = self.is_keyed()?.unwrap_or(topic.is_compacted);
        self.add_clients(&mut topic);

        // Real clusters have such topics, so their list must be readable.
        if topic.replicas.is_some() && topic.min_insync > topic.replicas {
            self.remarks.push("min_insync is above the number of replicas");
        }
        Ok(topic)
    }

    /// Reads the keys, the hot partition, the batches and the consumers.
    fn add_clients(&mut self, topic: &mut TopicLoad) {
        // Below "has key", 1 means yes.
        let is_yes = |cell: Cell<'_>| cell.is(YES) && !cell.header.eq_ignore_ascii_case("keys");
        if topic.is_keyed && !self.cell(Field::Keys).is_some_and(is_yes) {
            let keys = self.keys();
            self.remarks
                .extend(keys.is_err().then_some("keys that are not a number such as 50M count as many"));
            topic.keys = keys.ok().flatten().map(|keys| keys as u64);
        }

        let remark = "a hot partition that is not a share such as 30% is not used";
        topic.hot_share = self.read_or_remark(Field::Hot, remark, Figure::share).filter(|share| *share > 0.0);

        let remark = "a batch that is not a number of records from 1 to 10,000 is not used";
        topic.batch_records = self.read_or_remark(Field::Batch, remark, |figure| {
            let named = is_among(&figure.unit.to_lowercase(), RECORDS).then_some(figure.number);
            named.or(figure.times()).filter(|records| (1.0..=BATCH_RECORDS_MAX).contains(records))
        });

        let remark = "consumers that are not a whole number up to 100,000 are not used";
        let members = self.read_or_remark(Field::Consumers, remark, |figure| figure.count(1.0..=1e5));
        topic.consumers = members.map(|members| members as u32);
        if topic.consumers > Some(1) && topic.groups.is_none() {
            self.remarks
                .push("consumers count as the members of one group, for lack of a figure in \"groups\"");
        }
    }

    fn read_or_remark(
        &mut self,
        field: Field,
        remark: &'static str,
        read: impl Fn(Figure<'a>) -> Option<f64>,
    ) -> Option<f64> {
        let cell = self.cell(field).filter(|cell| !cell.is(NO))?;
        let figure = cell.figure().ok().flatten().and_then(read);
        self.remarks.extend(figure.is_none().then_some(remark));
        figure
    }

    fn read<T>(
        &self,
        field: Field,
        wanted: &str,
        read: impl Fn(Figure<'a>) -> Option<T>,
    ) -> Result<Option<T>, String> {
        self.cell(field).map(|cell| cell.read(wanted, read)).transpose()
    }

    fn count(&self, field: Field, least: u32, most: u32) -> Result<Option<u32>, String> {
        let wanted = format!("a whole number from {least} to {}", count(most.into()));
        self.read(field, &wanted, |figure| Some(figure.count(least.into()..=most.into())? as u32))
    }

    /// Reads the rates and the size, which depend on each other.
    fn traffic(&mut self) -> Result<TopicLoad, String> {
        let factor = self.cell(Field::Peak).map(Cell::figure).transpose()?.flatten().and_then(Figure::factor);
        let average = self.flows(Field::Rate, RATE)?;
        let peak = if factor.is_some() { Flows::default() } else { self.flows(Field::Peak, PEAK)? };
        let record_bytes = self.record_bytes([&average, &peak])?;

        let records = |flows: Flows| flows.records.or(flows.bytes.map(|bytes| bytes / record_bytes as f64));
        let peak = records(peak);
        let average = records(average).or(peak).ok_or("the rate is missing; write 0 for an idle topic")?;
        let peak = peak.unwrap_or(average * factor.unwrap_or(1.0));

        if let Some(cell) = self.cell(Field::Peak).filter(|_| peak < average * (1.0 - ROUNDING)) {
            return Err(cell.wrong("is below the average rate; raise it, or check both units"));
        }
        let peak = peak.max(average);
        if peak > RATE_MAX.records_per_s() {
            return Err("the rate is above 1,000M records a second; check its unit".to_owned());
        }
        Ok(TopicLoad { average, peak, record_bytes, ..TopicLoad::default() })
    }

    fn flows(&self, field: Field, wanted: &str) -> Result<Flows, String> {
        let mut flows = Flows::default();
        for cell in self.cells.iter().filter(|cell| cell.column.field == field) {
            match cell.read(wanted, Figure::flow)? {
                PerSecond::Bytes(bytes) => flows.bytes = Some(bytes),
                // A rate that was rounded to 0 must not replace the other column's.
                PerSecond::Records(records) => {
                    flows.records = Some(records.max(flows.records.unwrap_or(0.0)))
                }
            }
        }
        flows.records = flows.records.filter(|records| *records > 0.0 || flows.bytes.is_none());
        Ok(flows)
    }

    fn record_bytes(&mut self, rates: [&Flows; 2]) -> Result<u64, String> {
        let has_records = rates.iter().any(|flows| flows.records > Some(0.0));
        let has_bytes = rates.iter().any(|flows| flows.bytes.is_some());
        let in_range = |bytes: &f64| (1.0..=RECORD_BYTES_MAX as f64).contains(bytes);
        let size = |figure: Figure<'_>| match figure.bytes()? {
            0.0 if !has_records && !has_bytes => Some(RECORD_BYTES as f64),
            // 1.024 bytes are a thousand in another notation.
            bytes => Some(bytes).filter(|bytes| in_range(bytes) && (*bytes >= 10.0 || bytes.fract() == 0.0)),
        };

        let given = self.read(Field::Size, SIZE, size)?;
        let implied = rates.iter().find_map(|flows| Some(flows.bytes? / flows.records?));
        if given.zip(implied).is_some_and(|(given, implied)| (implied / given - 1.0).abs() > 0.1) {
            self.remarks.push("the rate in bytes differs from records times size, and is not used");
        }
        match given.or(implied.filter(in_range)) {
            Some(bytes) => Ok(bytes.round() as u64),
            None if has_records => {
                Err("a rate in records needs their size; put one such as 2kB in a column \"size\"".to_owned())
            }
            None => {
                self.remarks.extend(has_bytes.then_some("records without a size count as 1 kB"));
                Ok(RECORD_BYTES)
            }
        }
    }

    fn shrinking(&mut self) -> Result<Shrinking, String> {
        let Some(cell) = self.cell(Field::Compression) else { return Ok(Shrinking::Unknown) };
        if cell.is("stored") {
            Ok(Shrinking::AsStored)
        } else if cell.is("none no off uncompressed") {
            Ok(Shrinking::Unknown)
        } else if cell.is(CODECS) {
            self.remarks.push("a codec tells no ratio such as 4x, so records count as uncompressed");
            Ok(Shrinking::Unknown)
        } else {
            if cell.text.ends_with('%') || cell.column.unit == "%" {
                self.remarks.push("a compression in % is read as the size that is left, not as the saving");
            }
            let ratio = cell.read(RATIO, |figure| figure.ratio().filter(|ratio| (1.0..=1e3).contains(ratio)));
            ratio.map(Shrinking::Ratio)
        }
    }

    fn retention(&mut self, topic: &TopicLoad) -> Result<Option<Retention>, String> {
        let cell = self.cell(Field::Retention);
        let (compacts, deletes) = self.policy()?;
        if !deletes || cell.is_some_and(|cell| cell.is("compact compacted compaction")) {
            return self.compacted(topic).map(Some);
        }

        let Some(cell) = cell else { return Ok(None) };
        match self.age(cell)? {
            Some(age) => Ok(Some(Retention::For(age))),
            None if compacts => self.compacted(topic).map(Some),
            None => {
                let lacking = "a topic that is kept forever needs its size today; put that of one copy, such as \
                               500GB or 0, in a column \"stored\"";
                Ok(Some(Retention::Forever(self.stored()?.ok_or(lacking)?)))
            }
        }
    }

    /// Returns whether the topic is compacted, and whether old records are deleted.
    fn policy(&self) -> Result<(bool, bool), String> {
        let Some(cell) = self.cell(Field::Policy) else { return Ok((false, true)) };
        if cell.header.to_lowercase().contains("compact") && (cell.is(YES) || cell.is(NO)) {
            return Ok((cell.is(YES), cell.is(NO)));
        }

        let has = |word| cell.text.to_lowercase().contains(word) || cell.is("both");
        match (has("compact"), has("delete")) {
            (false, false) => Err(cell.wrong(&format!("is not {POLICY}"))),
            policy => Ok(policy),
        }
    }

    /// Reads the age at which records are deleted; `None` for never.
    fn age(&mut self, cell: Cell<'a>) -> Result<Option<Span>, String> {
        let figure = cell.figure()?;
        if cell.is(FOREVER) || figure.is_some_and(|figure| figure.number == -1.0) {
            return Ok(None);
        }
        if figure.is_some_and(|figure| figure.unit.eq_ignore_ascii_case("m")) {
            self.remarks.push("a retention in m is read as minutes, not as months");
        }

        let age_s = figure.and_then(Figure::seconds).or_else(|| amounts::time(cell.text).ok().map(seconds));
        let age_s = age_s.filter(|age_s| *age_s > 0.0);
        age_s.map(super::configs::limited).ok_or_else(|| cell.wrong(&format!("is not {RETENTION}")))
    }

    fn compacted(&self, topic: &TopicLoad) -> Result<Retention, String> {
        let bytes = self.stored()?.or(self.keys()?.map(|keys| topic.compacted_bytes(keys)));
        let lacking = "a compacted topic needs its size; put that of one copy, such as 50GB, in a column \
                       \"stored\", or the number of distinct keys in a column \"keys\"";
        Ok(Retention::Compacted(bytes.ok_or(lacking)?))
    }

    fn stored(&self) -> Result<Option<u64>, String> {
        let bytes = |figure: Figure<'_>| figure.bytes().filter(|bytes| (0.0..=1e17).contains(bytes));
        Ok(self.read(Field::Stored, STORED, bytes)?.map(|bytes| bytes.round() as u64))
    }

    fn keys(&self) -> Result<Option<f64>, String> {
        let cell = self.cell(Field::Keys).filter(|cell| cell.text.contains(char::is_numeric) && !cell.is(NO));
        cell.map(|cell| cell.read("a number of keys such as 50M", |figure| figure.count(1.0..=1e11)))
            .transpose()
    }

    fn is_keyed(&self) -> Result<Option<bool>, String> {
        match self.cell(Field::Keyed) {
            Some(cell) if cell.is(YES) || cell.is(NO) => Ok(Some(cell.is(YES))),
            Some(cell) => Err(cell.wrong("is neither yes nor no")),
            // A column of keys may also hold the name of the key.
            None => Ok(self.cell(Field::Keys).map(|cell| !cell.is(NO))),
        }
    }
}
