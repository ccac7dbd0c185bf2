//! `trial log`: prints and verifies Kafka log files.

use std::io::{self, BufWriter, ErrorKind, Write};

use anyhow::Result;
use bytes::Bytes;
use trial_storage::dump::{Decoder, DumpError, DumpOptions};

use crate::args::Dump;
use crate::out::complain;

/// Dumps every file, continuing after errors. Returns true if none is corrupt.
pub fn dump(arguments: &Dump) -> Result<bool> {
    let decoders = [
        (arguments.offsets_decoder, Decoder::Offsets),
        (arguments.transaction_log_decoder, Decoder::TransactionLog),
        (arguments.cluster_metadata_decoder, Decoder::ClusterMetadata),
        (arguments.share_group_state_decoder, Decoder::ShareGroupState),
    ];
    let decoder = decoders.into_iter().find_map(|(chosen, decoder)| chosen.then_some(decoder));
    let mut dump = trial_storage::dump::Dump::new(DumpOptions {
        print_data: arguments.print_data_log || decoder.is_some(),
        decoder: decoder.unwrap_or_default(),
        deep: arguments.deep_iteration,
        skip_record_metadata: arguments.skip_record_metadata,
        verify_index_only: arguments.verify_index_only,
    });
    let mut out = BufWriter::new(io::stdout().lock());
    let (mut well, mut not_dumped) = (true, Vec::new());
    for file in arguments.listed.iter().chain(&arguments.files) {
        let dumped = dump.file(file, &mut load, &mut out);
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
    for (heading, lines) in dump.problems() {
        well = false;
        complain!("{heading}");
        lines.iter().for_each(|line| complain!("{line}"));
    }
    let Some(last) = not_dumped.pop() else { return Ok(well) };
    not_dumped.iter().for_each(|error| complain!("error: {error}"));
    Err(last.into())
}

fn load(path: &str) -> io::Result<Bytes> {
    let read = std::fs::read(path).map_err(|error| io::Error::new(error.kind(), format!("{path}: {error}")));
    read.map(Bytes::from)
}
