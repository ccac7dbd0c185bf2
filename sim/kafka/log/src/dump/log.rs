//! Dumps log segments and KRaft snapshots, which both consist of record batches.

use std::io::Write;

use bytes::Bytes;
use trial_wire::batch::{HEADER_LEN, RECORDS_MAX};
use trial_wire::{Batch, Batches, ControlError, ControlRecord, Header, RecordRef};

use super::text::{self, Optional};
use super::{Dump, DumpError, DumpOptions, InputFile, OwnDecoder};

/// Parses the batch at `position`. Returns `None` if it is missing or incomplete, and an error message if it
/// is malformed.
pub(super) fn batch_at(content: &Bytes, position: usize) -> Option<Result<Batch, String>> {
    let rest = content.get(position..)?;
    if rest.len() < HEADER_LEN {
        return None;
    }
    match Batch::peek(rest) {
        Ok(header) if header.size > rest.len() => None,
        Ok(header) => {
            let bytes = content.slice(position..position + header.size);
            Some(Batch::parse_trusted(bytes).map_err(|error| error.to_string()))
        }
        Err(error) => Some(Err(error.to_string())),
    }
}

fn timestamp_type(header: &Header) -> &'static str {
    if header.is_log_append_time() { "LogAppendTime" } else { "CreateTime" }
}

impl Dump {
    pub(super) fn log(
        &mut self,
        file: &InputFile<'_>,
        decode: &mut OwnDecoder<'_>,
        out: &mut dyn Write,
    ) -> Result<(), DumpError> {
        match file.name.strip_suffix(".checkpoint") {
            None => writeln!(out, "Log starting offset: {}", file.base_offset()?)?,
            Some("bootstrap") => writeln!(out, "KRaft bootstrap snapshot")?,
            Some(stem) => {
                let id = stem.split_once('-').and_then(|(offset, epoch)| {
                    Some((offset.parse::<i64>().ok()?, epoch.parse::<i32>().ok()?))
                });
                let (offset, epoch) =
                    id.ok_or_else(|| file.misnamed("the file name must be <offset>-<epoch>.checkpoint"))?;
                writeln!(out, "Snapshot end offset: {offset}, epoch: {epoch}")?;
            }
        }

        let mut position = 0;
        let mut is_well_formed = true;
        let mut last_offset = None;
        while let Some(batch) = batch_at(&file.content, position) {
            let batch = match batch {
                Ok(batch) => batch,
                Err(what) => {
                    self.problem(format!("Malformed batch in {}", file.path), format!("  {what}"));
                    is_well_formed = false;
                    break;
                }
            };

            let valid = Batch::check(batch.bytes(), 0).is_ok();
            batch_line(&batch, position, valid, out)?;
            if !valid {
                let line = format!("  position {position}, base offset {}", batch.header().base_offset);
                self.problem(format!("Checksum mismatches in {}", file.path), line);
            }

            if self.options.deep || self.options.print_data {
                self.records(file, &batch, &mut last_offset, decode, out)?;
            }
            position += batch.header().size;
        }

        let trailing = file.content.len() - position;
        if trailing > 0 {
            writeln!(out, "Found {trailing} invalid bytes at the end of {}", file.name)?;
            if is_well_formed {
                let line = format!("  {trailing} bytes starting at position {position}");
                self.problem(format!("Incomplete batch at the end of {}", file.path), line);
            }
        }
        Ok(())
    }

    /// Prints the batches that a Produce request has for one partition, each on a line that starts with `heading`.
    /// Offsets count from the start of a batch, since no broker has assigned any.
    ///
    /// # Errors
    /// [`DumpError::Io`]. A batch that cannot be read is among the [`Dump::problems`] of the file at `path`.
    pub fn produced(
        &mut self,
        path: &str,
        heading: &str,
        batches: Bytes,
        decode: &mut OwnDecoder<'_>,
        out: &mut dyn Write,
    ) -> Result<(), DumpError> {
        let file = InputFile { path, name: path, content: Bytes::new() };
        for batch in Batches::new(batches) {
            let printed = batch.map_err(|error| file.invalid(error)).and_then(|batch| {
                produced_line(heading, batch.header(), out)?;
                self.records(&file, &batch, &mut None, decode, out)
            });
            match printed {
                Err(DumpError::Invalid { what, .. }) => {
                    self.problem(format!("Malformed batch in {path}"), format!("  {heading}: {what}"))
                }
                other => other?,
            }
        }
        Ok(())
    }

    fn records(
        &mut self,
        file: &InputFile<'_>,
        batch: &Batch,
        last_offset: &mut Option<i64>,
        decode: &mut OwnDecoder<'_>,
        out: &mut dyn Write,
    ) -> Result<(), DumpError> {
        let records = batch.open(RECORDS_MAX).map_err(|error| file.invalid(error))?;
        for record in records.iter() {
            let record = record.map_err(|error| file.invalid(error))?;
            let before = last_offset.replace(record.offset);
            if let Some(before) = before.filter(|before| before + 1 != record.offset) {
                let line = format!("  {before} is followed by {}", record.offset);
                self.problem(format!("Non-consecutive offsets in {}", file.path), line);
            }
            record_line(batch.header(), &record, self.options, decode, out)?;
        }
        Ok(())
    }
}

fn batch_line(batch: &Batch, position: usize, valid: bool, out: &mut dyn Write) -> Result<(), DumpError> {
    let header = batch.header();
    writeln!(
        out,
        "baseOffset: {} lastOffset: {} count: {} baseSequence: {} lastSequence: {} producerId: {} \
         producerEpoch: {} partitionLeaderEpoch: {} isTransactional: {} isControl: {} deleteHorizonMs: {} \
         position: {position} {}: {} size: {} magic: 2 compresscodec: {} crc: {} isvalid: {valid}",
        header.base_offset,
        header.last_offset(),
        header.record_count,
        header.base_sequence,
        header.last_sequence(),
        header.producer_id,
        header.producer_epoch,
        header.partition_leader_epoch,
        header.is_transactional(),
        header.is_control(),
        Optional(header.delete_horizon_ms()),
        timestamp_type(header),
        header.max_timestamp,
        header.size,
        header.compression().name(),
        header.crc,
    )?;
    Ok(())
}

fn produced_line(heading: &str, header: &Header, out: &mut dyn Write) -> Result<(), DumpError> {
    writeln!(
        out,
        "{heading} count: {} baseSequence: {} producerId: {} producerEpoch: {} isTransactional: {} compresscodec: {}",
        header.record_count,
        header.base_sequence,
        header.producer_id,
        header.producer_epoch,
        header.is_transactional(),
        header.compression().name(),
    )?;
    Ok(())
}

fn record_line(
    header: &Header,
    record: &RecordRef<'_>,
    options: DumpOptions,
    decode: &mut OwnDecoder<'_>,
    out: &mut dyn Write,
) -> Result<(), DumpError> {
    let size = |bytes: Option<&[u8]>| bytes.map_or(-1, |bytes| bytes.len() as i64);
    let shown = options.print_data && !header.is_control();
    let [key, payload] = if shown {
        let [own_key, own_payload] = decode(record);
        let [key, payload] = options.decoder.decode(record.offset, record.key, record.value);
        [own_key.or(key), own_payload.or(payload)]
    } else {
        [None, None]
    };

    // Match Kafka's tool: with metadata skipped, a record without a key has no leading `|`.
    if !options.skip_record_metadata || key.is_some() {
        write!(out, "|")?;
    }
    if !options.skip_record_metadata {
        let names: Vec<_> = record.headers.map(|(name, _)| String::from_utf8_lossy(name)).collect();
        write!(
            out,
            " offset: {} {}: {} keySize: {} valueSize: {} sequence: {} headerKeys: [{}]",
            record.offset,
            timestamp_type(header),
            record.timestamp,
            size(record.key),
            size(record.value),
            record.sequence,
            names.join(",")
        )?;
        if header.is_control() {
            match ControlRecord::decode(record.key.unwrap_or_default(), record.value) {
                Ok(control) => write!(out, " {}", text::control(&control))?,
                Err(ControlError::UnknownType(id)) => write!(out, " controlType: UNKNOWN({id})")?,
                Err(error) => write!(out, " {error}")?,
            }
        }
    }

    if let Some(key) = key {
        write!(out, " key: {key}")?;
    }
    if let Some(payload) = payload {
        write!(out, " payload: {payload}")?;
    }
    writeln!(out)?;
    Ok(())
}
