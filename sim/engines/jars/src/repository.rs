//! Gets checked files from the cache, from Maven's local repository, or over the network.
//!
//! The checksum is SHA-1, since many artifacts have no better one. It detects damage; trust comes from TLS.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::time::Duration;

use sha1::{Digest, Sha1};
use trial_remote::{Downloader, Url};

use crate::JarsError;
use crate::settings::Settings;

const REDIRECTS_MAX: usize = 10;
const DOWNLOADS_AT_ONCE: usize = 8;
/// Enough for the largest jars on a slow line.
const JAR_TIME_MAX: Duration = Duration::from_secs(600);
const TEXT_TIME_MAX: Duration = Duration::from_secs(30);

pub struct Repository {
    pub cache: PathBuf,
    pub settings: Settings,
    pub downloader: Downloader,
}

impl Repository {
    /// Returns a file's content, and leaves the file in the cache.
    pub fn fetch(&self, file: &str) -> Result<Vec<u8>, JarsError> {
        let checksum_file = format!("{file}.sha1");
        let read = |folder: &Path, checksum: &[u8]| {
            fs::read(folder.join(file)).ok().filter(|bytes| has_checksum(bytes, checksum))
        };
        let read_pair = |folder: &Path| read(folder, &fs::read(folder.join(&checksum_file)).ok()?);
        if let Some(bytes) = read_pair(&self.cache) {
            return Ok(bytes);
        }

        let local = &self.settings.local_repository;
        let bytes = match read_pair(local) {
            Some(bytes) => bytes,
            None => self.download_checked(file).or_else(|error| match error {
                JarsError::Download { .. } | JarsError::Checksum { .. } => self.download_checked(file),
                lasting => Err(lasting),
            })?,
        };
        write(&self.cache.join(file), &bytes)?;
        write(&self.cache.join(&checksum_file), sha1(&bytes).as_bytes())?;
        Ok(bytes)
    }

    fn download_checked(&self, file: &str) -> Result<Vec<u8>, JarsError> {
        let bytes = self.download(file)?;
        if !has_checksum(&bytes, &self.download(&format!("{file}.sha1"))?) {
            return Err(JarsError::Checksum { url: format!("{}{file}", self.settings.url) });
        }
        Ok(bytes)
    }

    pub fn download(&self, file: &str) -> Result<Vec<u8>, JarsError> {
        let settings = &self.settings;
        if settings.is_offline {
            return Err(JarsError::Offline { file: file.to_owned() });
        }
        let url = format!("{}{file}", settings.url);
        let failed = |why: String| JarsError::Download { why: format!("{url}: {why}") };
        let origin = |url: &Url| (url.is_https(), url.endpoint());
        let time_limit = if file.ends_with(".jar") { JAR_TIME_MAX } else { TEXT_TIME_MAX };

        let mut at = settings.url.join(file).map_err(failed)?;
        for _ in 0..REDIRECTS_MAX {
            #[cfg(test)]
            assert_eq!(at.endpoint().host.as_str(), "127.0.0.1", "a test talks only to its own servers");
            let login = settings.login.as_ref().filter(|_| origin(&at) == origin(&settings.url));
            let response = self.downloader.get(&at, login, settings.proxy_for(&at), time_limit);
            let response = response.map_err(|why| JarsError::Download { why })?;

            let location = response.headers().get("location").and_then(|to| at.join(to.to_str().ok()?).ok());
            match (response.status().as_u16(), location) {
                (200, _) => return Ok(response.into_body().into()),
                (300..=399, Some(to)) if to.is_https() || !at.is_https() => at = to,
                (300..=399, Some(_)) => return Err(failed("it redirects from HTTPS to HTTP".to_owned())),
                (404, _) => return Err(JarsError::Missing { url }),
                (status @ (401 | 403), _) => {
                    return Err(JarsError::Denied { url, status, server: settings.server.clone() });
                }
                _ => return Err(failed(format!("status {}", response.status()))),
            }
        }
        Err(failed("too many redirects".to_owned()))
    }
}

/// Maps items on a few threads, since most of a download is waiting.
pub fn in_parallel<T: Sync, R: Send>(
    items: &[T],
    map: impl Fn(&T) -> Result<R, JarsError> + Sync,
) -> Result<Vec<R>, JarsError> {
    std::thread::scope(|scope| {
        let start = |chunk| Vec::from_iter(<[T]>::iter(chunk).map(|item| scope.spawn(|| map(item))));
        let threads = items.chunks(DOWNLOADS_AT_ONCE).flat_map(start);
        threads.map(|thread| thread.join().expect("a download does not panic")).collect()
    })
}

/// Replaces a file atomically.
pub fn write(path: &Path, bytes: &[u8]) -> Result<(), JarsError> {
    let folder = path.parent().expect("the file is in the cache");
    let written = fs::create_dir_all(folder).and_then(|()| {
        // A plain temporary file is private, but an image's cache is often read by another user.
        let mut file = tempfile::Builder::new().make_in(folder, |path| fs::File::create_new(path))?;
        file.write_all(bytes)?;
        file.persist(path)?;
        Ok(())
    });
    written.map_err(|error| JarsError::Cache { path: path.to_owned(), error })
}

/// Some checksum files also hold the file's name.
fn has_checksum(bytes: &[u8], checksum: &[u8]) -> bool {
    String::from_utf8_lossy(checksum).to_lowercase().contains(&sha1(bytes))
}

pub fn sha1(bytes: &[u8]) -> String {
    Sha1::digest(bytes).iter().map(|byte| format!("{byte:02x}")).collect()
}
