//! Reads the settings that clients log at their start: Java's always, and librdkafka's with `debug=conf`.

use std::path::Path;

use trial_import_inputs::files::{shown, unreadable};
use trial_import_logs::file::LogFile;
use trial_import_logs::lines::unescaped;
use trial_sorted::{SortedMap, SortedSet};
use trial_text::sieve::around;

use super::{Library, Observed, Role, own_name};
use crate::{ImportError, Place};

const PART_BYTES: u64 = 1 << 20;
const DUMP_LINES_MAX: usize = 200;
const JAVA_HEADS: [(&str, Role); 2] =
    [("ProducerConfig values:", Role::Producer), ("ConsumerConfig values:", Role::Consumer)];
/// A line that has none of these starts no dump, and names no topic.
const MARKS: [&str; 3] = ["Config values:", "|CONF|", "Subscribed to topic"];
/// The clients with which Kafka Streams reads its own state.
const OF_STATE: [&str; 2] = ["-restore-consumer", "-global-consumer"];

/// One client's dump.
struct Dump {
    client: Observed,
    id: String,
    /// Its serializers, which tell two clients with the same settings from one that has started twice.
    formats: String,
}

#[derive(Default)]
struct Reader {
    dumps: Vec<Dump>,
    /// The most lines that may still belong to the last dump, which is Java's. Other threads may write between them.
    lines_left: usize,
    /// The latest dump of each client of librdkafka, by its name.
    latest: SortedMap<String, usize>,
}

/// Lists the different clients in a log.
pub(in crate::clients) fn read(path: &Path) -> Result<Vec<Observed>, ImportError> {
    let mut file = LogFile::open(path)?;
    let mut reader = Reader::default();
    let mut number = 0;
    loop {
        let part = file.next_part(PART_BYTES);
        if reader.lines_left > 0 || MARKS.iter().any(|mark| around(&part.text, mark).is_some()) {
            for (index, line) in part.text.lines().enumerate() {
                reader.read_entry(line, || Place::new(&shown(path), number + index + 1));
            }
        }
        number += part.text.matches('\n').count();

        if let Some(end) = part.end {
            end.map_err(|error| unreadable(path, error))?;
            return Ok(reader.clients());
        }
    }
}

/// Returns true for a client that holds no work of the application.
pub(super) fn reads_state(client_id: &str) -> bool {
    OF_STATE.iter().any(|end| client_id.ends_with(end))
}

impl Reader {
    /// Reads a line of the file. In JSON or syslog, it may hold a whole dump.
    fn read_entry(&mut self, entry: &str, place: impl Fn() -> Place) {
        if self.lines_left == 0 && MARKS.iter().all(|mark| around(entry, mark).is_none()) {
            return;
        }

        for line in unescaped(entry).lines().filter(|line| !line.trim().is_empty()) {
            if let Some((_, kind)) = JAVA_HEADS.iter().find(|(head, _)| line.contains(head)) {
                self.begin(*kind, Library::Java, place());
                self.lines_left = DUMP_LINES_MAX;
                // Some collectors join a message's lines with spaces.
                for words in Vec::from_iter(line.split_whitespace()).windows(3).filter(|it| it[1] == "=") {
                    self.read_javas(words[0], words[2]);
                }
            } else if let Some((_, rest)) = line.split_once("|CONF|") {
                self.read_librdkafkas(rest, place());
            } else if self.lines_left > 0
                && let Some((name, value)) = pair(line)
            {
                self.read_javas(name, value);
            } else {
                self.lines_left = self.lines_left.saturating_sub(1);
                self.read_subscription(line);
            }
        }
    }

    fn begin(&mut self, kind: Role, library: Library, place: Place) {
        // librdkafka logs only what was set.
        let given = (library == Library::Librdkafka).then(SortedSet::new);
        let client = Observed { kind, library, given, log: Some(place), ..Observed::default() };
        self.dumps.push(Dump { client, id: String::new(), formats: String::new() });
    }

    fn read_javas(&mut self, name: &str, value: &str) {
        let Some(dump) = self.dumps.last_mut() else { return };
        if !dump.client.settings.contains_key(name) {
            dump.client.set(name, value);
        }
        if name == "client.id" {
            value.clone_into(&mut dump.id);
        } else if name.ends_with("serializer") {
            dump.formats += value;
        }
        if name.starts_with("value.") {
            self.lines_left = 0;
        }
    }

    /// Reads the rest of a line such as `%7|1.2|CONF|app#producer-1| [thrd:app]:   acks = 1`.
    fn read_librdkafkas(&mut self, rest: &str, place: Place) {
        let Some((id, text)) = rest.split_once('|') else { return };
        if text.contains("Client configuration:") {
            let kind = if id.contains("#consumer-") { Role::Consumer } else { Role::Producer };
            self.latest.insert(id.to_owned(), self.dumps.len());
            self.begin(kind, Library::Librdkafka, place);
        } else if let Some((index, (name, value))) = self.latest.get(id).zip(pair(text)) {
            let client = &mut self.dumps[*index].client;
            client.set(name, value);
            if client.settings.contains_key(own_name(name)) {
                client.given.get_or_insert_default().insert(own_name(name).to_owned());
            }
        }
    }

    fn read_subscription(&mut self, line: &str) {
        let Some((head, topics)) = line.split_once("Subscribed to topic(s): ") else { return };
        let id = head.split_once("clientId=").and_then(|(_, rest)| rest.split([',', ']']).next());
        if let Some(dump) = self.dumps.iter_mut().rfind(|it| Some(it.id.as_str()) == id) {
            let list = topics.split('"').next().unwrap_or_default();
            dump.client.topics.extend(list.split(',').map(|name| name.trim().to_owned()));
        }
    }

    fn clients(self) -> Vec<Observed> {
        let mut kept: Vec<Dump> = Vec::new();
        for dump in self.dumps.into_iter().filter(|it| !reads_state(&it.id)) {
            let unplaced = |it: &Dump| Observed { log: None, ..it.client.clone() };
            if kept.iter().all(|known| known.formats != dump.formats || unplaced(known) != unplaced(&dump)) {
                kept.push(dump);
            }
        }
        kept.into_iter().map(|it| it.client).collect()
    }
}

/// Splits `name = value`, after any prefix of the line.
fn pair(line: &str) -> Option<(&str, &str)> {
    let (before, value) = line.split_once(" =")?;
    let name = before.rsplit([' ', '\t', '"']).next()?;
    Some((name, value.split('"').next()?.trim()))
}
