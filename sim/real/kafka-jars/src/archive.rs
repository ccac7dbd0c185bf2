//! Caches what Java has made from the jars, such as a class archive.
//!
//! It ends with a checksum of its sources and its content, so a stale file counts as missing, as a damaged one does.

use std::fs;
use std::path::PathBuf;

use crc32c::{crc32c, crc32c_append};

use crate::release::cache_folder;
use crate::{Environment, Jars, Java, repository, variable};

/// The place in the cache for such a file. Each JDK has one of each kind for each set of jars.
pub struct CachedArchive {
    path: Option<PathBuf>,
    sources: u32,
}

impl CachedArchive {
    /// `recipe` stands for all else that decides the archive's content.
    pub fn new(java: &Java, jars: &Jars, kind: &str, recipe: &str) -> CachedArchive {
        CachedArchive::find(java, jars, (kind, recipe), &variable)
    }

    pub(crate) fn find(
        java: &Java,
        jars: &Jars,
        (kind, recipe): (&str, &str),
        environment: Environment,
    ) -> CachedArchive {
        let place = crc32c(format!("{:?} {:?}", java.path, jars.classpath).as_bytes());
        let name = format!("classes/{kind}-{}-{place:08x}", jars.release);

        // A JVM ignores its archive if a jar has another time.
        let times = Vec::from_iter(jars.classpath.iter().map(|jar| jar.metadata().ok()?.modified().ok()));
        let sources = crc32c_append(jars.checksum(), format!("{java:?} {times:?} {recipe}").as_bytes());
        CachedArchive { path: cache_folder(environment).map(|cache| cache.join(name)), sources }
    }

    /// Returns the archive, if it is intact and has the same sources.
    pub fn read(&self) -> Option<Vec<u8>> {
        let mut bytes = fs::read(self.path.as_ref()?).ok()?;
        let checksum = bytes.split_off(bytes.len().checked_sub(size_of::<u32>())?);
        (checksum == self.checksum(&bytes)).then_some(bytes)
    }

    /// Keeps the archive, unless the cache cannot be written.
    pub fn write(&self, bytes: &[u8]) {
        let Some(path) = &self.path else { return };
        if let Err(error) = repository::write(path, &[bytes, &self.checksum(bytes)].concat()) {
            tracing::debug!("the class archive is not kept: {error}");
        }
    }

    fn checksum(&self, bytes: &[u8]) -> [u8; 4] {
        crc32c_append(self.sources, bytes).to_be_bytes()
    }
}
