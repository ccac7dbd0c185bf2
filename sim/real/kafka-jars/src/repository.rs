//! Gets checked files from the cache, from Maven's local repository, or over the network.
//!
//! The checksum is SHA-1, since many artifacts have no better one. It detects damage; trust comes from TLS.

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::Sender;
use std::time::Duration;

use sha1::{Digest, Sha1};
use trial_remote_cluster::{Downloader, Url};
use trial_sorted::Sort;

use crate::JarsError;
use crate::busy;
use crate::settings::{Remote, Settings};

const REDIRECTS_MAX: usize = 10;
const DOWNLOADS_AT_ONCE: usize = 8;
/// Enough for the largest jars on a slow line.
const JAR_TIME_MAX: Duration = Duration::from_secs(600);
const TEXT_TIME_MAX: Duration = Duration::from_secs(30);

pub struct Repository {
    pub cache: PathBuf,
    settings: Settings,
    downloader: Downloader,
    /// True for each remote that could not be reached. It is then asked last, so that not every file waits for it.
    has_failed: Vec<AtomicBool>,
    progress: Sender<String>,
}

impl Repository {
    pub fn new(cache: PathBuf, settings: Settings, progress: Sender<String>) -> Repository {
        let has_failed = settings.remotes.iter().map(|_| AtomicBool::new(false)).collect();
        Repository { cache, settings, downloader: Downloader::default(), has_failed, progress }
    }

    /// Announces a slow step.
    pub fn tell(&self, line: String) {
        self.progress.send(line).expect("the receiver outlives the repository");
    }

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
            None => self.ask_each(file, |remote| {
                self.download_checked(remote, file).or_else(|error| match error {
                    JarsError::Download { .. } | JarsError::Checksum { .. } => {
                        self.download_checked(remote, file)
                    }
                    lasting => Err(lasting),
                })
            })?,
        };
        write(&self.cache.join(file), &bytes)?;
        write(&self.cache.join(&checksum_file), sha1(&bytes).as_bytes())?;
        Ok(bytes)
    }

    /// Returns the first success among the remotes, or else the first error that says more than "not found".
    pub fn ask_each<T>(
        &self,
        file: &str,
        ask: impl Fn(&Remote) -> Result<T, JarsError>,
    ) -> Result<T, JarsError> {
        let remotes = self.settings.remotes.iter().zip(&self.has_failed);
        let mut remotes =
            Vec::from_iter(remotes.map(|(remote, flag)| (flag.load(Ordering::Relaxed), remote, flag)));
        remotes.stable_sort_by_key(|(is_last, ..)| *is_last);

        let mut errors = Vec::new();
        for (_, remote, has_failed) in remotes {
            let error = match remote.as_ref().map(&ask) {
                Ok(Ok(found)) => return Ok(found),
                Ok(Err(error)) => error,
                Err(unusable) => unusable.clone().into(),
            };
            if matches!(error, JarsError::Download { .. } | JarsError::Busy { .. }) {
                has_failed.store(true, Ordering::Relaxed);
            }
            errors.push(error);
        }

        let error = errors.into_iter().min_by_key(|error| matches!(error, JarsError::Missing { .. }));
        Err(error.unwrap_or_else(|| JarsError::Offline { file: file.to_owned() }))
    }

    fn download_checked(&self, remote: &Remote, file: &str) -> Result<Vec<u8>, JarsError> {
        let bytes = self.download(remote, file)?;
        if !has_checksum(&bytes, &self.download(remote, &format!("{file}.sha1"))?) {
            return Err(JarsError::Checksum { url: format!("{}{file}", remote.url) });
        }
        Ok(bytes)
    }

    pub fn download(&self, remote: &Remote, file: &str) -> Result<Vec<u8>, JarsError> {
        let url = format!("{}{file}", remote.url);
        let failed = |why: String| JarsError::Download { why: format!("{url}: {why}") };
        let origin = |url: &Url| (url.is_https(), url.endpoint());
        let time_limit = if file.ends_with(".jar") { JAR_TIME_MAX } else { TEXT_TIME_MAX };

        let mut at = remote.url.join(file).map_err(failed)?;
        let mut redirects = 0;
        let mut pauses = 0;
        while redirects < REDIRECTS_MAX {
            #[cfg(test)]
            assert_eq!(at.endpoint().host.as_str(), "127.0.0.1", "a test talks only to its own servers");
            // Maven lets the headers follow any redirect, but they usually hold a token.
            let (login, headers) = match origin(&at) == origin(&remote.url) {
                true => (remote.login.as_ref(), &remote.headers[..]),
                false => (None, &[][..]),
            };
            let response = self.downloader.get(&at, login, headers, self.settings.proxy_for(&at), time_limit);
            let response = response.map_err(|why| JarsError::Download { why })?;

            let header = |name: &str| response.headers().get(name)?.to_str().ok();
            let location = header("location").and_then(|to| at.join(to).ok());
            match (response.status().as_u16(), location) {
                (200, _) => return Ok(response.into_body().into()),
                (300..=399, Some(to)) if to.is_https() || !at.is_https() => {
                    at = to;
                    redirects += 1;
                }
                (300..=399, Some(_)) => return Err(failed("it redirects from HTTPS to HTTP".to_owned())),
                (404, _) => return Err(JarsError::Missing { url }),
                (status @ (401 | 403), _) => {
                    return Err(JarsError::Denied { url, status, server: remote.server.clone() });
                }
                (status @ (429 | 503), _) => {
                    let Some(pause) = busy::pause(status, pauses, header("retry-after")) else {
                        return Err(JarsError::Busy { url, status });
                    };
                    self.tell(format!(
                        "{} is busy (status {status}); waiting {} s",
                        remote.url,
                        pause.as_secs()
                    ));
                    #[allow(clippy::disallowed_methods, reason = "the server is real")]
                    std::thread::sleep(pause);
                    pauses += 1;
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
