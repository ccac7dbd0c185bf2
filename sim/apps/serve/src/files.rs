//! Reads and writes files for Connect's file connectors, below one folder.

use std::fs::File;
use std::io::{self, ErrorKind, Read, Seek, SeekFrom, Write};
use std::path::{Component, Path, PathBuf};

use rustix::fs::{CWD, Mode, OFlags, openat};
use trial_connect_worker::{ConnectFiles, FileOrder, READ_MAX};
use trial_node::{ConnId, Endpoint, Input};
use trial_runner::OutsideHost;
use trial_scenarios::Scenario;
use trial_service_api::Service;
use trial_wire::http::HttpRequest;

use crate::cluster::ServedCluster;
use crate::listener::ListenerState;

/// A folder that no path leads out of.
#[derive(Debug)]
pub struct Folder {
    /// Its path without symbolic links.
    real: PathBuf,
    /// Its path as the user knows it.
    named: PathBuf,
}

impl Folder {
    /// Takes a folder that exists.
    ///
    /// # Errors
    /// If `path` is anything else.
    pub fn open(path: &Path) -> io::Result<Folder> {
        let real = path.canonicalize()?;
        if !real.is_dir() {
            return Err(ErrorKind::NotADirectory.into());
        }
        Ok(Folder { real, named: std::path::absolute(path)? })
    }

    fn carry_out(&self, order: &FileOrder) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::new();
        let Some(position) = order.read_from else {
            let flags = OFlags::WRONLY | OFlags::CREATE | OFlags::APPEND;
            return self.file(&order.file, flags)?.write_all(&order.bytes).map(|()| bytes);
        };

        match self.file(&order.file, OFlags::RDONLY) {
            Ok(mut file) => {
                file.seek(SeekFrom::Start(position))?;
                file.take(READ_MAX as u64).read_to_end(&mut bytes)?;
            }
            Err(error) if error.kind() == ErrorKind::NotFound => {}
            Err(error) => return Err(error),
        }
        Ok(bytes)
    }

    /// Opens a regular file. It follows no link on the way, so one that appears after the check leads nowhere.
    fn file(&self, name: &str, flags: OFlags) -> io::Result<File> {
        let path = self.resolve(Path::new(name))?;
        let (Some(parent), Some(last)) = (path.parent(), path.file_name()) else { return Err(irregular()) };

        let folder = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
        let mut above = openat(CWD, &self.real, folder, Mode::empty())?;
        for part in parent {
            above = openat(&above, part, folder, Mode::empty())?;
        }

        // A pipe would block the whole cluster.
        let flags = flags | OFlags::NOFOLLOW | OFlags::NONBLOCK | OFlags::CLOEXEC;
        let file = File::from(openat(&above, last, flags, Mode::from_raw_mode(0o666))?);
        if file.metadata()?.is_file() { Ok(file) } else { Err(irregular()) }
    }

    /// Returns the way from the folder to the end of `path`.
    fn resolve(&self, path: &Path) -> io::Result<PathBuf> {
        let below = path.strip_prefix(&self.named).or_else(|_| path.strip_prefix(&self.real)).unwrap_or(path);

        let mut way = PathBuf::new();
        for part in below.components() {
            match part {
                Component::Normal(name) => way.push(name),
                Component::CurDir => continue,
                _ => return Err(io::Error::other("the path leads out of the folder of --connect-files")),
            }
            if self.real.join(&way).is_symlink() {
                return Err(io::Error::other("the path has a symbolic link, and those are not followed"));
            }
        }
        Ok(way)
    }
}

fn irregular() -> io::Error {
    io::Error::other("not a regular file")
}

/// The outside client that fetches the tasks' orders from their relay. A recording has its requests like any others.
#[derive(Debug)]
pub(crate) struct FileServer {
    folder: Folder,
    relay: Endpoint,
    conn: Option<ConnId>,
}

impl FileServer {
    pub fn new(folder: Folder, relay: Endpoint) -> FileServer {
        FileServer { folder, relay, conn: None }
    }

    /// Connects, unless it is connected or a fault is in the way.
    pub fn connect(&mut self, cluster: &mut impl ServedCluster) {
        let is_up =
            || matches!(cluster.listener(OutsideHost::Shared, &self.relay), ListenerState::Accepting(_));
        if self.conn.is_none() && is_up() {
            self.conn = cluster.connect(OutsideHost::Shared, &self.relay);
            self.send(FileOrder::ask(), cluster);
        }
    }

    /// Handles an input if it belongs to its connection.
    pub fn take(&mut self, input: &Input, cluster: &mut impl ServedCluster) {
        match input {
            Input::HttpResponse { conn, response } if self.conn == Some(*conn) => {
                let order = FileOrder::decode(&response.body).ok_or(ErrorKind::InvalidInput.into());
                let result = order.and_then(|order| self.folder.carry_out(&order));
                self.send(FileOrder::answer(result.map_err(|error| error.to_string())), cluster);
            }
            Input::Closed { conn, .. } if self.conn == Some(*conn) => self.conn = None,
            _ => {}
        }
    }

    pub fn close(self, cluster: &mut impl ServedCluster) {
        self.conn.into_iter().for_each(|conn| cluster.close(conn));
    }

    fn send(&self, request: HttpRequest, cluster: &mut impl ServedCluster) {
        if let Some(conn) = self.conn {
            cluster.http_request(conn, request).expect("its target is fixed");
        }
    }
}

/// Returns the relay at which file connectors leave their orders, if `--connect-files` has added it.
pub fn file_relay(scenario: &Scenario) -> Option<Endpoint> {
    scenario.ports_of(ConnectFiles::MANIFEST.table).pop()
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::symlink;

    use trial_node::Span;
    use trial_runner::{ReadScenario, Run, RunOptions};

    use super::*;
    use crate::ServedRun;

    const PIPELINE: &str = r#"
        duration = "1m"
        topic = [{ name = "lines", partitions = 1, replication_factor = 1 }]
        cluster = { nodes = 1, config = { "offsets.topic.num.partitions" = 1, "offsets.topic.replication.factor" = 1 } }
        connect = { workers = 1, config = { "offset.storage.partitions" = 1, "status.storage.partitions" = 1 } }
        connector = [
          { name = "in", config = { "connector.class" = "FileStreamSource", file = "in.txt", topic = "lines" } },
          { name = "out", config = { "connector.class" = "FileStreamSink", file = "out.txt", topics = "lines" } },
        ]
        fault = [{ at = "20s", restart = "connect-0" }, { at = "25s", kill = "connect-files", for = "2s" }]
        [connect_files]
    "#;

    fn read(folder: &Folder, file: &str, from: u64) -> Result<String, String> {
        let order = FileOrder { file: file.to_owned(), read_from: Some(from), bytes: "".into() };
        folder
            .carry_out(&order)
            .map(|bytes| String::from_utf8(bytes).unwrap())
            .map_err(|error| error.to_string())
    }

    fn append(folder: &Folder, file: &str, text: &'static str) -> Result<(), String> {
        let order = FileOrder { file: file.to_owned(), read_from: None, bytes: text.into() };
        folder.carry_out(&order).map(drop).map_err(|error| error.to_string())
    }

    #[test]
    fn files_below_the_folder_are_read_and_appended_to() {
        let top = tempfile::tempdir().unwrap();
        fs::create_dir(top.path().join("logs")).unwrap();
        let folder = Folder::open(top.path()).unwrap();

        assert_eq!(read(&folder, "logs/a.txt", 0).unwrap(), "");
        append(&folder, "./logs/a.txt", "one\n").unwrap();
        append(&folder, "logs/a.txt", "two\n").unwrap();
        assert_eq!(read(&folder, top.path().join("logs/a.txt").to_str().unwrap(), 4).unwrap(), "two\n");
        assert_eq!(read(&folder, "logs/a.txt", 100).unwrap(), "");
        assert_eq!(read(&folder, "logs", 0).unwrap_err(), "not a regular file");
    }

    /// Serves a pipeline. The result appends to `in.txt`, and returns `out.txt` after 18 s.
    fn serve(pipeline: &str, folder: &Path) -> impl FnMut(&'static str) -> String {
        trial_parts::install();
        let scenario = Scenario::to_serve("s.toml", pipeline).unwrap();
        let mut files = FileServer::new(Folder::open(folder).unwrap(), file_relay(&scenario).unwrap());
        let run = Run::new(scenario, RunOptions { outside: Some(0), ..RunOptions::default() }).unwrap();
        let mut cluster = ServedRun::of(run);

        move |text| {
            append(&files.folder, "in.txt", text).unwrap();
            for _ in 0..180 {
                cluster.run_until(cluster.now() + Span::from_millis(100)).unwrap();
                cluster.arrivals().iter().for_each(|input| files.take(input, &mut cluster));
                files.connect(&mut cluster);
            }
            read(&files.folder, "out.txt", 0).unwrap()
        }
    }

    #[test]
    fn the_generator_reads_its_schema_from_a_file() {
        let top = tempfile::tempdir().unwrap();
        let generator = r#""Generator", "schema.filename" = "in.txt", iterations = 2, "kafka.topic""#;
        let pipeline = PIPELINE.replace(r#""FileStreamSource", file = "in.txt", topic"#, generator);

        let schema = r#"{"type": "record", "name": "r", "fields": [
            {"name": "n", "type": {"type": "int", "arg.properties": {"iteration": {"start": 7}}}}]}"#;
        assert_eq!(serve(&pipeline, top.path())(schema), "Struct{n=7}\nStruct{n=8}\n");
    }

    #[test]
    fn whole_lines_pass_once_from_file_to_file_across_restarts() {
        let top = tempfile::tempdir().unwrap();
        let mut copy = serve(PIPELINE, top.path());
        assert_eq!(copy("zwölf\r\n\nha"), "zwölf\n\n");
        assert_eq!(copy("lf\nend\n"), "zwölf\n\nhalf\nend\n");
    }

    #[test]
    fn no_path_leads_out_of_the_folder() {
        let top = tempfile::tempdir().unwrap();
        let (shared, other) = (top.path().join("shared"), top.path().join("shared-not.txt"));
        fs::create_dir(&shared).unwrap();
        fs::write(&other, "private").unwrap();
        symlink(&other, shared.join("link")).unwrap();
        symlink(top.path(), shared.join("up")).unwrap();
        symlink(top.path().join("new.txt"), shared.join("dangling")).unwrap();
        let folder = Folder::open(&shared).unwrap();

        let absolute = other.to_str().unwrap();
        let outside = ["../shared-not.txt", absolute].map(|file| (file, "leads out of the folder"));
        let linked =
            ["link", "up/shared-not.txt", "up/new.txt", "dangling"].map(|file| (file, "symbolic link"));
        for (file, refusal) in outside.into_iter().chain(linked) {
            assert!(read(&folder, file, 0).unwrap_err().contains(refusal), "{file}");
            assert!(append(&folder, file, "more").unwrap_err().contains(refusal), "{file}");
        }
        assert_eq!(fs::read_to_string(&other).unwrap(), "private");
        assert!(!top.path().join("new.txt").exists());
    }
}
