//! `trial log`: prints and verifies Kafka log files, and prints the records in recorded sessions.
//!
//! Trial writes a segment's indexes when the segment rolls. The active segment has none, so a small topic has no index
//! files.
//!
//! Flags such as `--offsets-decoder` print the records of an internal topic as JSON. They know the records of Kafka 4.4
//! and earlier. A newer or malformed record is skipped with a note on its line, and does not change the exit code.
//! There is no decoder for tiered storage metadata, and Java decoder classes cannot be loaded.
//!
//! The exit code is 1 if a file has a bad checksum or index entry, or is truncated. It is 2 if a file is unreadable or
//! not a log file; the remaining files are still dumped.

mod schemas;
mod session;
mod store;

use std::io::{self, BufWriter, ErrorKind, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use bytes::Bytes;
use clap::{Args, Subcommand};
use trial_commands::out::complain;
use trial_commands::out::status::Status;
use trial_log::dump::{Decoder, Dump, DumpError, DumpOptions};
use trial_remote_cluster::{ClientProperties, RemoteRegistry};

use self::schemas::SchemaDecoder;
use self::session::SessionDump;
use crate::remote::checked_registry;

/// `trial log`.
#[derive(Debug, Subcommand)]
pub enum LogCommand {
    /// Print partition files written by Trial or Apache Kafka, like kafka-dump-log, or the records and commits in a
    /// recorded session.
    Dump(DumpArgs),
}

/// `trial log dump`.
#[derive(Debug, Args)]
#[command(after_help = "\
Examples:
  trial log dump data/broker-1/orders-0/00000000000000000000.log   one line per batch
  trial log dump --print-data-log orders-0/*.log                   plus one per record, with key and value
  trial log dump --print-data-log --registry http://host:8081 orders-0/*.log
  trial log dump --verify-index-only orders-0/*.index orders-0/*.timeindex
  trial log dump session.trial                                     every record and commit that clients sent

Exit codes: 0 no problems, 1 a file is corrupt, 2 a file is unreadable or of no known kind.")]
pub struct DumpArgs {
    /// Segments (.log), metadata snapshots (.checkpoint), indexes (.index, .timeindex, .txnindex), producer
    /// snapshots (.snapshot), leader-epoch-checkpoint, or sessions that `trial serve --record` wrote.
    #[arg(required_unless_present = "listed", value_name = "FILE")]
    pub files: Vec<String>,
    /// Files separated by commas, as for kafka-dump-log.
    #[arg(long = "files", value_name = "FILES", value_delimiter = ',')]
    pub listed: Vec<String>,
    /// Print the records of `__consumer_offsets` as JSON.
    #[arg(long, group = "decoder")]
    pub offsets_decoder: bool,
    /// Print the records of `__transaction_state` as JSON.
    #[arg(long, group = "decoder")]
    pub transaction_log_decoder: bool,
    /// Print the records of `__cluster_metadata` as JSON.
    #[arg(long, group = "decoder")]
    pub cluster_metadata_decoder: bool,
    /// Print the records of `__share_group_state` as JSON.
    #[arg(long, group = "decoder")]
    pub share_group_state_decoder: bool,
    /// Print every record with its key and value: as JSON if they have a schema id, and otherwise as text.
    #[arg(long)]
    pub print_data_log: bool,
    /// Take the schemas from this registry. Implies --print-data-log. [default: `_schemas` in the same data folder]
    #[arg(
        long,
        visible_alias = "registry-url",
        alias = "schema-registry",
        value_name = "URL,...",
        conflicts_with = "decoder"
    )]
    pub registry: Option<String>,
    /// A properties file with the registry's URL, credentials and certificates. Implies --print-data-log.
    #[arg(long, value_name = "FILE", conflicts_with = "decoder")]
    pub command_config: Option<PathBuf>,
    /// Print every record without its key and value.
    #[arg(long)]
    pub deep_iteration: bool,
    /// With --print-data-log or a decoder: print only each record's key and value.
    #[arg(long)]
    pub skip_record_metadata: bool,
    /// Verify indexes and print only the problems.
    #[arg(long)]
    pub verify_index_only: bool,
}

/// Dumps every file, continuing after errors. Returns true if none is corrupt.
pub fn dump(args: &DumpArgs) -> Result<bool> {
    let decoders = [
        (args.offsets_decoder, Decoder::Offsets),
        (args.transaction_log_decoder, Decoder::TransactionLog),
        (args.cluster_metadata_decoder, Decoder::ClusterMetadata),
        (args.share_group_state_decoder, Decoder::ShareGroupState),
    ];
    let decoder = decoders.into_iter().find_map(|(chosen, decoder)| chosen.then_some(decoder));
    let registry = registry(args)?;
    let options = DumpOptions {
        print_data: args.print_data_log || decoder.is_some() || registry.is_some(),
        decoder: decoder.unwrap_or_default(),
        deep: args.deep_iteration,
        skip_record_metadata: args.skip_record_metadata,
        verify_index_only: args.verify_index_only,
    };
    let mut dump = Dump::new(options);
    // A session is opened for its records, so they need no flag.
    let mut session_dump =
        Dump::new(DumpOptions { print_data: options.print_data || !options.deep, ..options });

    let is_to_file = std::fs::metadata("/dev/stdout").is_ok_and(|stdout| stdout.is_file());
    let mut out = BufWriter::new(io::stdout().lock());
    let mut schemas = SchemaDecoder::new(registry);
    let mut well = true;
    let mut not_dumped = Vec::new();
    for file in args.listed.iter().chain(&args.files) {
        // A terminal or a pager shows the dump as it grows.
        let _status = is_to_file.then(|| Status::logged(&format!("reading {file}")));
        let dumped = if is_session(Path::new(file)) {
            SessionDump { path: file, dump: &mut session_dump, schemas: &mut schemas, out: &mut out }.print()
        } else if decoder.is_none() && !is_internal(Path::new(file)) {
            schemas.turn_to(Path::new(file));
            dump.file_with(file, &mut load, &mut |record| schemas.decode(record), &mut out)
        } else {
            dump.file(file, &mut load, &mut out)
        };
        let flushed = out.flush().map_err(DumpError::Io);
        match dumped.and(flushed) {
            Ok(()) => {}
            // The reader closed the pipe, as `head` does.
            Err(DumpError::Io(error)) if error.kind() == ErrorKind::BrokenPipe => return Ok(true),
            Err(damaged @ DumpError::Invalid { .. }) => {
                well = false;
                complain!("{damaged}");
            }
            Err(error) => not_dumped.push(error),
        }
    }

    for warning in schemas.warnings() {
        complain!("warning: {warning}");
    }
    for (heading, lines) in dump.problems().chain(session_dump.problems()) {
        well = false;
        complain!("{heading}");
        for line in lines {
            complain!("{line}");
        }
    }

    // The caller prints the last error.
    let Some(last) = not_dumped.pop() else { return Ok(well) };
    for error in &not_dumped {
        complain!("error: {error}");
    }
    Err(last.into())
}

fn registry(args: &DumpArgs) -> Result<Option<RemoteRegistry>> {
    if args.registry.is_none() && args.command_config.is_none() {
        return Ok(None);
    }

    let file = args.command_config.as_deref().map(ClientProperties::read).transpose()?.unwrap_or_default();
    let registry = checked_registry(args.registry.as_deref(), &file.registry)?;
    registry.map(Some).context("--command-config: the file has no schema.registry.url; add --registry URL")
}

fn is_session(file: &Path) -> bool {
    file.extension().is_some_and(|ending| ending == "trial") || trial_runner::session::is_at(file)
}

/// The records of Kafka's own topics often start with a zero byte, as those with a schema id do.
fn is_internal(file: &Path) -> bool {
    let file = file.canonicalize().unwrap_or_default();
    file.parent().and_then(Path::file_name).is_some_and(|name| name.as_encoded_bytes().starts_with(b"__"))
}

fn load(path: &str) -> io::Result<Bytes> {
    let read = std::fs::read(path).map_err(|error| io::Error::new(error.kind(), format!("{path}: {error}")));
    read.map(Bytes::from)
}
