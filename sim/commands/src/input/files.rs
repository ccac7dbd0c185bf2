//! Reads files and pipes, within limits and in any encoding.

use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Mutex;

use anyhow::{Context, Result, ensure};
use bytes::Bytes;
use trial_runner::RunSpec;
use trial_runner::spec::ScenarioSource;
use trial_sorted::SortedMap;
use trial_text::decode_text;

const STDIN: &str = ScenarioSource::STDIN;
/// The size limits of a scenario and of a corpus, in MiB.
const SCENARIO_MIB_MAX: u64 = 64;
const CORPUS_MIB_MAX: u64 = 1_024;

/// The contents of the pipes read so far.
static PIPED: Mutex<SortedMap<PathBuf, Bytes>> = Mutex::new(SortedMap::new());

/// Returns the text of a SQL script.
pub fn script(file: &Path) -> Result<String> {
    let text = any_text(file)?;
    ensure!(!text.contains('\0'), "it is not text; expected SQL statements");
    Ok(text)
}

/// Returns the text of a file in any encoding, with Unix line ends.
pub fn any_text(file: &Path) -> Result<String> {
    Ok(decode_text(&read(file, SCENARIO_MIB_MAX)?).replace("\r\n", "\n").replace('\r', "\n"))
}

/// Returns the text of a file in any encoding that may be as large as a corpus.
pub fn long_text(file: &Path) -> Result<String> {
    Ok(decode_text(&read(file, CORPUS_MIB_MAX)?))
}

/// Reads a file, a pipe or standard input. A pipe gives the same bytes every time.
fn read(path: &Path, mib_max: u64) -> Result<Bytes> {
    if let Some(bytes) = piped(path) {
        return Ok(bytes);
    }
    let all = |source: &mut dyn Read| {
        let mut bytes = Vec::new();
        source.take((mib_max << 20) + 1).read_to_end(&mut bytes)?;
        ensure!(bytes.len() as u64 <= mib_max << 20, "it is larger than {mib_max} MiB");
        Ok(Bytes::from(bytes))
    };

    protect(path);
    let is_stdin = path == Path::new(STDIN);
    let bytes = if is_stdin { all(&mut std::io::stdin()) } else { all(&mut std::fs::File::open(path)?) }?;
    let is_descriptor = ["/dev/stdin", "/dev/fd", "/proc/self"].iter().any(|start| path.starts_with(start));
    if is_stdin || is_descriptor || !path.is_file() {
        hold(path, bytes.clone());
    }
    Ok(bytes)
}

/// Makes `bytes` the contents of `path` for this process, as if they had been piped in there.
pub fn hold(path: &Path, bytes: Bytes) {
    PIPED.lock().expect("no holder panics").insert(path.to_owned(), bytes);
}

/// Returns the contents of all pipes so far.
pub(crate) fn all_piped() -> SortedMap<PathBuf, Bytes> {
    PIPED.lock().expect("no holder panics").clone()
}

/// Returns what was read from `path`, if another process could not read it there again.
pub fn piped(path: &Path) -> Option<Bytes> {
    PIPED.lock().expect("no holder panics").get(path).cloned()
}

/// Reads the corpus that a spec names, if any.
pub fn corpus(spec: &RunSpec) -> Result<Option<Bytes>> {
    let Some(file) = &spec.corpus else { return Ok(None) };
    read(file, CORPUS_MIB_MAX)
        .map(Some)
        .with_context(|| format!("--payload {}: cannot be read", file.display()))
}

/// Writes a corpus to a temporary file, for workers that cannot read the pipe that it came from.
pub fn corpus_copy(text: &[u8]) -> Result<tempfile::NamedTempFile> {
    let copy = tempfile::NamedTempFile::new().and_then(|file| std::fs::write(&file, text).map(|()| file));
    copy.context("--payload: cannot write a temporary copy; check TMPDIR")
}

/// Keeps every output away from a file, or from the one behind standard input.
pub fn protect(path: &Path) {
    trial_user_files::input::protect(if path == Path::new(STDIN) { Path::new("/dev/stdin") } else { path });
}
