//! Streams a log as whole lines, whatever its compression and encoding.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Cursor, Read};
use std::path::Path;

use flate2::read::MultiGzDecoder;
use trial_import_inputs::files::{check_encoding, extension, shown, unreadable};
use trial_import_inputs::{ImportError, dropped};
use trial_text::sieve::around;
use trial_text::{decode_text, utf8_stream};

/// The kind of a file shows within this many bytes.
const HEAD_BYTES: u64 = 512;
/// A part grows by at most this much to reach the end of its last line.
const TAIL_BYTES_MAX: u64 = 64 << 10;
/// The first bytes of zip, zstd, xz and bzip2.
const ARCHIVES: [&[u8]; 4] = [b"PK\x03\x04", b"\x28\xb5\x2f\xfd", b"\xfd7zXZ", b"BZh9"];

/// An open log, without its compression. If it had a byte order mark, it is now in UTF-8.
pub struct LogFile {
    /// The first bytes.
    pub head: Vec<u8>,
    /// All bytes that have not been read, the head included.
    pub source: BufReader<Box<dyn Read>>,
}

/// A piece of a log. It ends with a line, unless that line is very long.
pub struct LogPart {
    /// The decoded text.
    pub text: String,
    /// Set for the last part. It is an error if the rest of the file is damaged.
    pub end: Option<io::Result<()>>,
}

impl LogFile {
    /// Opens a file or standard input.
    ///
    /// # Errors
    /// [`ImportError`] if it cannot be read, is an archive, or is in UTF-16 without a byte order mark.
    pub fn open(path: &Path) -> Result<LogFile, ImportError> {
        let source: Box<dyn Read> = match dropped::text(path) {
            Some(text) => Box::new(Cursor::new(text)),
            None if path == "-" => Box::new(io::stdin()),
            None => Box::new(File::open(path).map_err(|error| unreadable(path, error))?),
        };
        let file = LogFile::unpacked(source).map_err(|error| unreadable(path, error))?;

        let head = &file.head;
        if ARCHIVES.iter().any(|start| head.starts_with(start)) || head.get(257..262) == Some(b"ustar") {
            return Err(ImportError::new(shown(path), "is an archive; unpack it, and import the folder"));
        }
        check_encoding(path, head)?;
        Ok(file)
    }

    fn unpacked(source: Box<dyn Read>) -> io::Result<LogFile> {
        let raw = LogFile::of(source)?;
        if raw.head.starts_with(&[0x1f, 0x8b]) {
            LogFile::of(Box::new(utf8_stream(MultiGzDecoder::new(raw.source))))
        } else {
            LogFile::of(Box::new(utf8_stream(raw.source)))
        }
    }

    fn of(mut source: Box<dyn Read>) -> io::Result<LogFile> {
        let mut head = Vec::new();
        source.by_ref().take(HEAD_BYTES).read_to_end(&mut head)?;

        let whole = Box::new(Cursor::new(head.clone()).chain(source));
        Ok(LogFile { head, source: BufReader::new(whole) })
    }

    /// Reads at least this many bytes, or else the rest.
    pub fn next_part(&mut self, bytes_min: u64) -> LogPart {
        let mut bytes = Vec::new();
        let end = match self.read_lines(bytes_min, &mut bytes) {
            Ok(()) if bytes.len() as u64 >= bytes_min => None,
            outcome => Some(outcome),
        };

        // Decoding leaves such a text as it is, but needs a minute per gigabyte if its lines are not ASCII.
        let text = match str::from_utf8(&bytes) {
            Ok(text) if around(text, "\u{feff}").is_none() => text.to_owned(),
            _ => decode_text(&bytes),
        };
        LogPart { text, end }
    }

    fn read_lines(&mut self, bytes_min: u64, bytes: &mut Vec<u8>) -> io::Result<()> {
        // A terminal would wait for more input after its end.
        if (self.source.by_ref().take(bytes_min).read_to_end(bytes)? as u64) < bytes_min {
            return Ok(());
        }
        self.source.by_ref().take(TAIL_BYTES_MAX).read_until(b'\n', bytes)?;
        if bytes.ends_with(b"\n") {
            return Ok(());
        }

        // Half of a character would make the whole part look like another encoding.
        for _ in 1..char::MAX.len_utf8() {
            let Some(&continuation @ 0x80..=0xbf) = self.source.fill_buf()?.first() else { break };
            bytes.push(continuation);
            self.source.consume(1);
        }
        Ok(())
    }
}

/// Tells whether a file can be evidence. In a folder, scripts and manuals that only quote Kafka must not count.
pub fn may_be_evidence(path: &Path, is_named: bool) -> bool {
    match &*extension(path) {
        "yaml" | "yml" | "properties" | "tf" | "tfvars" => false,
        "" | "log" | "txt" | "out" | "err" | "gz" | "csv" | "tsv" | "json" | "jsonl" | "ndjson" | "dump"
        | "describe" | "checkpoint" => true,
        other => {
            let is_rotated = path.file_name().is_some_and(|name| name.to_string_lossy().contains(".log"));
            is_named || is_rotated || other.starts_with(|c: char| c.is_ascii_digit())
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parts(bytes: Vec<u8>, bytes_min: u64) -> Vec<String> {
        let mut file = LogFile::unpacked(Box::new(Cursor::new(bytes))).unwrap();
        let mut parts = Vec::new();
        loop {
            let LogPart { text, end } = file.next_part(bytes_min);
            parts.push(text);
            if end.is_some() {
                return parts;
            }
        }
    }

    #[test]
    fn a_part_ends_with_a_line() {
        let text = "größe\r\n🚲 a\nb";
        let wide = format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_be_bytes).collect();
        for bytes in [text.into(), wide] {
            assert_eq!(parts(bytes, 3), ["größe\r\n", "🚲 a\n", "b"]);
        }
    }

    #[test]
    fn a_very_long_line_is_cut_between_characters() {
        let text = "a".repeat(TAIL_BYTES_MAX as usize) + "🚲b";
        for bytes_min in 2..=4 {
            assert!(parts(text.clone().into(), bytes_min) == [&text[..text.len() - 1], "b"], "{bytes_min}");
        }
    }
}
