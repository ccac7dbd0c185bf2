//! Reads and writes a history as CSV.
//!
//! Each line describes the mean broker during the `seconds` before `unix_time`. There are up to 2,700 lines, so four
//! weeks get one for every 15 minutes. These are the columns, with their sources and with what is assumed without them:
//!
//! - `brokers`: the instances that count records or hold logs, or else `kafka_brokers`. Without it there is no history.
//! - `restarts`: CPU counters that start again, and brokers whose samples begin or end.
//! - `cores`: the JVM's `AvailableProcessors`. Without it, all cores of the machine count.
//! - `busy_cores`, and `busy_cores_max` for the busiest broker: `process_cpu_seconds_total` or the JVM's
//!   `ProcessCpuTime`, whichever is higher. Without them, the model's own costs apply.
//! - `cpu_share`: CPU use from `CloudWatch`, which does not say how many cores a broker has.
//! - `records_per_s`, `bytes_in_per_s`, `bytes_out_per_s`: the topics' counters. Without the bytes, records have 1 kB
//!   and are read once.
//! - `batches_per_s`, `produce_requests_per_s`: `TotalProduceRequestsPerSec`, and `RequestsPerSec` for Produce. Without
//!   one, a request has one batch. Without both, batches keep their size.
//! - `consumer_fetches_per_s`, `follower_fetches_per_s`: `RequestsPerSec` for `FetchConsumer` and `FetchFollower`.
//!   Without them, fetches grow with the traffic.
//! - `connections`: `connection-count` of all listeners. Without it, only the list's clients count.
//! - `replicas`: that of today's topics, weighted by their bytes. Without it, there are 3.

use std::fs::File;
use std::io::Read;
use std::ops::{Index, IndexMut};
use std::path::{Path, PathBuf};

use trial_scenarios::machines::MachineError;
use trial_scenarios::machines::rows::Sheet;
use trial_sorted::Sort;
use trial_text::folded;

const FILE_BYTES_MAX: u64 = 64_000_000;
const FIGURE_MAX: f64 = 1e20;
const BROKERS_MAX: f64 = 10_000.0;
/// In the order of [`Column`].
const HEADERS: [&str; 18] = [
    "unix_time",
    "seconds",
    "brokers",
    "restarts",
    "cores",
    "busy_cores",
    "busy_cores_max",
    "records_per_s",
    "batches_per_s",
    "produce_requests_per_s",
    "consumer_fetches_per_s",
    "follower_fetches_per_s",
    "bytes_in_per_s",
    "bytes_out_per_s",
    "connections",
    "replicas",
    "cpu_share",
    "cpu_share_max",
];
/// The columns that every history has.
const FIRST_HEADERS: usize = 16;

/// A figure of a history. Rates are per second, and of the mean broker.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Column {
    /// The end of the row's time, in seconds since 1970.
    Time,
    /// The length of that time.
    Seconds,
    /// The number of brokers.
    Brokers,
    /// The brokers that started or stopped, in this row or just before it.
    Restarts,
    /// The cores that a broker has.
    Cores,
    /// The cores that it uses.
    Cpu,
    /// The cores that the busiest broker uses.
    BusiestCpu,
    /// Records from producers.
    Records,
    /// Batches from producers.
    Batches,
    /// Produce requests.
    ProduceRequests,
    /// Fetch requests from consumers.
    ConsumerFetches,
    /// Fetch requests from followers.
    FollowerFetches,
    /// Bytes from producers.
    BytesIn,
    /// Bytes to consumers.
    BytesOut,
    /// Open connections.
    Connections,
    /// The mean number of copies of a byte.
    Replicas,
    /// The share of its cores that it uses, where their number is not known.
    CpuShare,
    /// The same for the busiest broker.
    BusiestCpuShare,
}

/// The figures of one stretch of time. One that was not measured is `None`.
#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub struct HistoryRow([Option<f64>; HEADERS.len()]);

impl HistoryRow {
    /// Takes its CPU use for shares of the cores.
    pub fn count_cpu_in_shares(&mut self) {
        self[Column::CpuShare] = self[Column::Cpu].take();
        self[Column::BusiestCpuShare] = self[Column::BusiestCpu].take();
    }

    /// Turns such shares into cores, of which each broker has `cores`.
    pub(super) fn count_cpu_in_cores(&mut self, cores: u32) {
        let Some(share) = self[Column::CpuShare] else { return };
        let cores = f64::from(cores);
        self[Column::Cores] = Some(cores);
        self[Column::Cpu] = Some(share * cores);
        self[Column::BusiestCpu] = self[Column::BusiestCpuShare].map(|share| share * cores);
    }

    pub(super) fn or_zero(&self, column: Column) -> f64 {
        self[column].unwrap_or(0.0)
    }
}

impl Index<Column> for HistoryRow {
    type Output = Option<f64>;

    fn index(&self, column: Column) -> &Option<f64> {
        &self.0[column as usize]
    }
}

impl IndexMut<Column> for HistoryRow {
    fn index_mut(&mut self, column: Column) -> &mut Option<f64> {
        &mut self.0[column as usize]
    }
}

/// A file that is no history.
#[derive(Debug, thiserror::Error)]
pub enum HistoryError {
    /// It cannot be read.
    #[error("{0}: {1}")]
    Unreadable(String, std::io::Error),
    /// It is too large.
    #[error("{0}: the limit is 64 MB; keep fewer lines")]
    TooLarge(String),
    /// It holds something else.
    #[error(
        "{0}: expected the brokers' history, which `trial import --prometheus URL -o topics.csv` writes beside the list"
    )]
    NoHistory(String),
    /// A line is invalid.
    #[error(transparent)]
    Line(#[from] MachineError),
}

/// Returns the place of the history that belongs to a list of topics.
pub fn path_beside(list: &Path) -> PathBuf {
    list.with_extension("history.csv")
}

/// Returns true if the file starts as [`to_csv`] writes it.
pub fn is_imported(path: &Path) -> bool {
    let header = HEADERS[..FIRST_HEADERS].join(",");
    let mut head = vec![0; header.len()];
    path.is_file()
        && File::open(path).and_then(|mut file| file.read_exact(&mut head)).is_ok()
        && head == header.as_bytes()
}

/// Writes the file that [`super::read`] takes.
pub fn to_csv(rows: &[HistoryRow]) -> String {
    let cell = |figure: Option<f64>| match figure {
        Some(figure) if figure < 1e3 => ((figure * 1e4).round() / 1e4).to_string(),
        Some(figure) => format!("{:.0}", figure.min(FIGURE_MAX)),
        None => String::new(),
    };
    let has_shares = rows.iter().any(|row| row[Column::CpuShare].is_some());
    let columns = if has_shares { HEADERS.len() } else { FIRST_HEADERS };
    rows.iter().fold(HEADERS[..columns].join(",") + "\n", |text, row| {
        text + &row.0.map(cell)[..columns].join(",") + "\n"
    })
}

pub(super) fn read(path: &Path) -> Result<Vec<HistoryRow>, HistoryError> {
    let file = path.display().to_string();
    let mut bytes = Vec::new();
    match trial_user_files::input::open(path)
        .and_then(|open| open.take(FILE_BYTES_MAX + 1).read_to_end(&mut bytes))
    {
        Err(error) => Err(HistoryError::Unreadable(file, error)),
        Ok(length) if length as u64 > FILE_BYTES_MAX => Err(HistoryError::TooLarge(file)),
        Ok(_) => parse(&file, &trial_text::decode_text(&bytes)),
    }
}

/// Returns at least one row, the oldest first.
pub(super) fn parse(file: &str, text: &str) -> Result<Vec<HistoryRow>, HistoryError> {
    let wrong = |line, what| HistoryError::from(MachineError::Row { file: file.to_owned(), line, what });
    let position = |cell: &str| HEADERS.iter().position(|header| folded(header) == folded(cell));
    let sheet =
        Sheet::split(file, text, &|cells| cells.iter().any(|cell| folded(cell) == folded(HEADERS[0])))?;
    let columns = Vec::from_iter(sheet.header.cells.iter().map(|cell| position(cell)));
    if sheet.lines.is_empty() || !columns.contains(&Some(Column::Time as usize)) {
        return Err(HistoryError::NoHistory(file.to_owned()));
    }

    let has_decimal_comma = sheet.delimiter != b','
        && !sheet.lines.iter().flat_map(|line| &line.cells).any(|cell| cell.contains('.'));
    let mut rows = Vec::new();
    for line in &sheet.lines {
        let mut row = HistoryRow::default();
        for (column, cell) in columns.iter().zip(&line.cells) {
            let Some(index) = column.filter(|_| !cell.is_empty()) else { continue };
            let figure = if has_decimal_comma { cell.replace(',', ".").parse() } else { cell.parse() };
            row.0[index] = figure.ok().filter(|figure| (0.0..=FIGURE_MAX).contains(figure));
            if row.0[index].is_none() {
                return Err(wrong(
                    line.number,
                    format!("{} must be a plain number of 0 or more", HEADERS[index]),
                ));
            }
        }

        let brokers = row.or_zero(Column::Brokers);
        let is_count = (1.0..=BROKERS_MAX).contains(&brokers) && brokers.fract() == 0.0;
        if !is_count || row[Column::Time].and(row[Column::Seconds]).is_none() {
            return Err(wrong(
                line.number,
                "each line needs unix_time, seconds and 1 to 10,000 brokers".to_owned(),
            ));
        }
        rows.push(row);
    }
    rows.stable_sort_by(|a, b| a.or_zero(Column::Time).total_cmp(&b.or_zero(Column::Time)));
    Ok(rows)
}
