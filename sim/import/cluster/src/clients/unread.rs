//! Finds the signs of clients and settings that the readers have missed. It gives no client, and never a pass.
//!
//! The readers follow a few libraries and layouts. These rules look at words alone, so they work in any format.
//!
//! Stray values and profiles do not count if their name or path says `dev`, `local`, `test`, `qa`, `uat`, `staging` or
//! `preprod`. A value in a log message or a quoted sentence is no stray value. Nor is one in the YAML document,
//! Terraform block, settings file or script's paragraph that describes a connector or a mirror. On the JVM, an import
//! from an unknown `kafka` package counts if the repository does not declare that package, and the import is a wildcard
//! or names a class like a client, such as `EventSender`.

use std::ops::Range;
use std::path::{Path, PathBuf};

use trial_client::properties::ClientKind;
use trial_import_inputs::files::{extension, shown};
use trial_sorted::{SortedMap, SortedSet};
use trial_text::folded;

use super::client::RISKY;
use super::code::Source;
use super::environments::is_before_production;
use super::plain::LIBRDKAFKA;
use super::tokens::{Call, Kind, Token};
use super::tree::Module;
use super::{Client, Clients};
use crate::Place;
use crate::notes::Gap;

/// The libraries whose defaults Trial does not know, by a part of the name under which code imports them.
const LIBRARIES: [(&str, &str); 23] = [
    ("kafkajs", "KafkaJS"),
    ("KafkaJS", "KafkaJS"),
    ("Transport.KAFKA", "KafkaJS"),
    ("kafka-node", "kafka-node"),
    ("/sarama", "Sarama"),
    ("segmentio/kafka-go", "kafka-go"),
    ("franz-go", "franz-go"),
    ("watermill-kafka", "Watermill"),
    ("lovoo/goka", "Goka"),
    ("io.confluent.parallelconsumer", "Parallel Consumer"),
    ("linecorp.decaton", "Decaton"),
    ("Silverback.Messaging", "Silverback"),
    ("Streamiz.", "Streamiz"),
    ("UseKafka", "CAP or Wolverine"),
    ("aiokafka", "aiokafka"),
    ("pykafka", "pykafka"),
    ("faust.App", "Faust"),
    ("faststream.kafka", "FastStream"),
    ("quixstreams", "Quix Streams"),
    ("KafkaFlow", "KafkaFlow"),
    ("UsingKafka", "MassTransit"),
    ("org.apache.kafka.streams", "Kafka Streams"),
    ("springframework.integration.kafka", "Spring Integration"),
];
/// The JVM's packages for Kafka that Trial reads, or that start no client.
const KNOWN_PACKAGES: &str = "org.apache.kafka. org.springframework. reactor.kafka. io.smallrye. io.quarkus. \
    io.confluent.kafka. io.apicurio. io.cloudevents. io.micrometer. io.opentelemetry. io.strimzi. brave. \
    org.testcontainers. software.amazon. com.amazonaws. com.github.avrokotlin.";
/// The parts of the names of classes that write or read records, in lower case.
const CLIENT_PARTS: &str = "produce consume publish subscribe listener sender receiver";
/// The words that show such a class only at the end of its name.
const CLIENT_ENDS: &str = "binder bolt bridge builder bus client connector emitter factory gateway kafka kafkaio reader \
    service sink source spout stream streams template utils writer";
/// The ends of the names of classes that only hold constants or data.
const DATA_ENDS: &str = "constants event exception groups headers names record topics";
/// The words that sentences have, and commands lack.
const OF_SENTENCES: &str = "are avoid because can cannot don't here is may means must never not please should the \
    use uses using was when will with without would";
/// The ends of the calls that take a message for people, in lower case.
const OF_MESSAGES: &str = "debug( error( exception( info( warn( warning(";
const OF_JVM: [&str; 3] = ["java", "kt", "scala"];
/// The endings of code that Trial does not read.
pub(super) const OTHER_CODE: &str = "bal c cc clj cljc cpp cr csx cts cxx dart erl ex exs fs fsx gleam groovy h hpp hs \
    ipynb jl ksql lua ml nim php pl pm pyw pyx r rake rb sc sql swift vb zig";
/// The libraries whose names lack `kafka`, as words in lower case.
const OTHER_NAMES: &str = "brod deliveryboy ekaf erlkaf faust goka jackdaw kaffe ketu kinsky milena phobos quixstreams \
    racecar waterdrop wolff";
/// The clauses with which SQL reads or writes a topic, as [`folded`] gives them.
const OF_SQL: [&str; 5] =
    ["'connector'='kafka", "'connector'='upsertkafka", "engine=kafka", "(kafkatopic=", "fromkafkaconnection"];
/// The calls that write or read records in most libraries.
const TRAFFIC: &str = "produce Produce ProduceAsync producer publish Publish send Send SendMessage subscribe Subscribe \
    consume Consume consumer poll Poll emit";
/// The values of `acks` that libraries have words for.
const WEAK_ACKS: [&str; 4] = ["none", "leader", "noresponse", "waitforlocal"];
/// Stands between a variable's name and a value that Kubernetes takes from elsewhere.
const FROM_ELSEWHERE: &str = "valueFrom";

/// Returns true for a text that may describe brokers or topics, as far as they keep records.
pub(crate) fn shows_cluster(text: &str) -> bool {
    let text = folded(text);
    let words = "mininsyncreplicas uncleanleaderelection processroles zookeeperconnect aws::msk awsmsk \
        kind:kafka\n kind:kafkatopic";
    words.split(' ').any(|it| text.contains(it))
        || (text.contains("kafka") && text.contains("replicationfactor"))
}

/// Returns true for code in any language that may have a client.
pub(super) fn shows_client(path: &Path, code: &str) -> bool {
    let code = if extension(path) == "ipynb" { code_cells(code) } else { code.to_owned() };
    let code = Vec::from_iter(code.lines().filter(|line| !is_comment(line))).join("\n").to_lowercase();
    // The tables of an outbox have all the usual words.
    if extension(path).ends_with("sql") {
        let code = folded(&code).replace(char::is_whitespace, "");
        return OF_SQL.iter().any(|it| code.contains(it));
    }

    let has = |words: &str| words.split(' ').any(|it| code.contains(it));
    let has_traffic = has("produce consume publish subscribe deliver listener template writestream");
    let has_other_name = code.lines().any(names_other_library);
    (has("kafka karafka sarama franz-go") && has_traffic) || (has_other_name && (has_traffic || has("topic")))
}

/// Returns true if a line imports or calls one of [`OTHER_NAMES`]. Several of those are also the names of people.
fn names_other_library(line: &str) -> bool {
    let words = Vec::from_iter(line.split(|it: char| !it.is_alphanumeric()));
    let imports = words.iter().any(|word| ["from", "import", "require", "use"].contains(word));
    let is_called = |name: &str| line.contains(&format!("{name}.")) || line.contains(&format!("{name}:"));
    OTHER_NAMES.split_whitespace().any(|name| words.contains(&name) && (imports || is_called(name)))
}

/// Returns the code of a notebook, without its prose and its output. One that cannot be parsed counts as a whole.
fn code_cells(text: &str) -> String {
    let notebook: serde_json::Value = serde_json::from_str(text).unwrap_or_default();
    let Some(cells) = notebook["cells"].as_array() else { return text.to_owned() };

    let mut code = String::new();
    for cell in cells.iter().filter(|it| it["cell_type"] == "code") {
        let source = &cell["source"];
        let parts = source.as_array().map_or(std::slice::from_ref(source), Vec::as_slice);
        code.extend(parts.iter().filter_map(|it| it.as_str()));
        code.push('\n');
    }
    code
}

/// Returns the letters and digits of a name, in lower case.
pub(super) fn letters(name: &str) -> String {
    name.to_lowercase().replace(|it: char| !it.is_alphanumeric(), "")
}

/// Returns true for a file of settings that may configure a client.
pub(super) fn shows_settings(path: &Path, text: &str) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let bare = folded(text);
    let is_applications = ["application", "appsettings"].iter().any(|it| name.starts_with(it));
    let has_client = bare.contains("bootstrapservers") && bare.contains("groupid");
    let concerns_kafka = bare.contains("kafka") || bare.contains("bootstrapservers");
    concerns_kafka
        && (is_applications || has_client || words(text).iter().any(|it| setting_in(it.text).is_some()))
}

pub(super) fn is_comment(line: &str) -> bool {
    let line = line.trim_start();
    ["# ", "//", "/*", "* ", ";", "<!--", "-- "].iter().any(|it| line.starts_with(it))
        || (line.starts_with('#') && !line.starts_with("#include"))
}

/// Returns the library that a file uses, if Trial does not know its defaults. `all` is the repository's code.
pub(super) fn library(source: &Source, all: &[&Source]) -> Option<(String, Place)> {
    let listed =
        LIBRARIES.iter().find_map(|(part, name)| Some(((*name).to_owned(), source.mention(&[part])?)));
    let after = |keywords: &'static [&str]| {
        source.tokens.windows(2).filter(move |pair| keywords.contains(&pair[0].name())).map(|pair| &pair[1])
    };
    let top = |token: &Token, parts: usize| Vec::from_iter(token.text.split('.').take(parts)).join(".");

    let imported = if source.language == "py" {
        // In `from x import kafka`, the name is one of the application's own.
        let starts_line =
            |it: &&Token| source.tokens.iter().filter(|other| other.line == it.line).nth(1) == Some(it);
        after(&["from", "import"])
            .filter(|it| ["kafka", "faust"].contains(&&*top(it, 1)))
            .find(starts_line)
            .map(|it| (if top(it, 1) == "kafka" { "kafka-python" } else { "Faust" }.to_owned(), it))
    } else if OF_JVM.contains(&&*source.language) {
        let own = after(&["package"]).next().map(|it| top(it, 2));
        let is_unknown = |it: &&Token| {
            it.text.split('.').any(|part| part == "kafka")
                && Some(top(it, 2)) != own
                && !KNOWN_PACKAGES.split_whitespace().any(|known| it.text.starts_with(known))
                && may_import_client(&it.text, all)
        };
        let package = after(&["import"]).find(is_unknown).map(|it| (top(it, 3), it));
        let is_route = |it: &&Token| {
            it.kind == Kind::Text
                && it.text.starts_with("kafka:")
                && source.mention(&["apache.camel"]).is_some()
        };
        package.or_else(|| source.tokens.iter().find(is_route).map(|it| ("Camel".to_owned(), it)))
    } else {
        None
    };
    let is_sparks = |it: &Call<'_>| matches!(it.arguments[..], [[only]] if only.text == "kafka");
    let of_spark = || source.calls("format").find(is_sparks).map(|it| ("Spark".to_owned(), it.word));
    listed.or(imported.or_else(of_spark).map(|(name, token)| (name, source.place(token))))
}

/// Returns true if a JVM's import may bring in a client, from a package that none of the `sources` declares.
fn may_import_client(import: &str, sources: &[&Source]) -> bool {
    let parts: Vec<&str> = import.split('.').collect();
    let at = parts.iter().position(|it| it.starts_with(char::is_uppercase)).unwrap_or(parts.len() - 1);
    let package = parts[..at].join(".");
    let class = parts[at].to_lowercase();

    // A wildcard, or Scala's list in braces, may stand for any class.
    let is_open = class.is_empty() || class == "_";
    let ends_in = |ends: &str| ends.split_whitespace().any(|it| class.ends_with(it));
    let is_client = ends_in(CLIENT_ENDS) || CLIENT_PARTS.split_whitespace().any(|it| class.contains(it));
    (is_open || (is_client && !ends_in(DATA_ENDS))) && !sources.iter().any(|it| declares(it, &package))
}

fn declares(source: &Source, package: &str) -> bool {
    source.tokens.windows(2).any(|pair| pair[0].text == "package" && pair[1].text == package)
}

impl Clients {
    /// Notes the code of a module that uses Kafka, and that none of its clients from `first` on stands for.
    pub(super) fn note_unread_code(&mut self, module: &Module, all: &[&Source], first: usize) {
        let own: &[Client] = &self.all[first..];
        let lacks = |kind| own.iter().all(|it| it.kind != kind);
        let call = |source: &Source, names| source.calls(names).next().map(|it| source.place(it.word));

        let mut libraries: SortedMap<String, Place> = SortedMap::new();
        let mut missed = Vec::new();
        for source in &module.sources {
            if let Some((name, place)) = library(source, all) {
                libraries.entry(name).or_insert(place);
            } else if source.mention(&LIBRDKAFKA).is_some() {
                let writes = call(source, "produce Produce ProduceAsync producer");
                let reads = call(source, "subscribe Subscribe SubscribeTopics consumer");
                let unseen = [(writes, ClientKind::Producer), (reads, ClientKind::Consumer)]
                    .into_iter()
                    .find_map(|(place, kind)| place.filter(|_| lacks(kind)));
                let named = if own.is_empty() { source.mention(&["Producer", "Consumer"]) } else { None };
                missed.extend(renamed_client(source).or(unseen).or(named));
            } else if source.mention(&["org.apache.kafka.clients"]).is_some() {
                missed.extend(renamed_client(source));
            } else if own.is_empty() && may_use_kafka(module, source) {
                missed.extend(call(source, TRAFFIC));
            }
        }

        let advice = "test that application with `trial test`";
        let name = &module.name;
        let has_binder =
            ["stream-binder-kafka", "starter-stream-kafka"].iter().any(|it| module.build.contains(it));
        let application =
            if has_binder && own.is_empty() { module.mention(&["@SpringBootApplication"]) } else { None };
        // A library's clients explain the calls in the other files.
        for place in missed.into_iter().chain(application).take(usize::from(libraries.is_empty())) {
            let note = format!(
                "left out a client of {name}: {place} uses Kafka in a way that Trial cannot read; {advice}"
            );
            self.notes.add(Gap::Client, note);
        }
        for (library, place) in libraries {
            let note = format!(
                "left out {library} in {name} ({place}), whose defaults Trial does not know; {advice}"
            );
            self.notes.add(Gap::Client, note);
        }
    }

    /// Notes the lines that give a client's setting a value which puts records at risk, and that no client has taken.
    pub(super) fn note_stray_values(&mut self, texts: &[(PathBuf, String)]) {
        let texts = Vec::from_iter(texts.iter().map(|(path, text)| (path, words(text))));
        let variables = SortedMap::from_iter(texts.iter().flat_map(|(_, words)| variables(words)));

        for (path, words) in &texts {
            let mut seen = SortedSet::new();
            for (index, word) in words.iter().enumerate() {
                let Some(name) = setting_in(word.text).or(variables.get(word.text).copied()) else {
                    continue;
                };
                let Some((value, what)) = risky_value(name, &words[index + 1..]) else { continue };

                let places = [word.line, value.line].map(|line| Place::new(&shown(path), line));
                let is_open = !self.files.contains_key(*path) || self.own_settings.contains(&places[0]);
                if is_open && places.iter().all(|it| !self.understood.contains(it)) && seen.insert(name) {
                    let note = format!(
                        "{} {what}, and Trial cannot tell which client gets it; if one does, give it that value \
                         in its own settings",
                        places[0]
                    );
                    self.notes.add(Gap::Setting, note);
                }
            }
        }
    }
}

/// Returns true for code that speaks of Kafka, in a module that may depend on a library for it.
fn may_use_kafka(module: &Module, source: &Source) -> bool {
    let is_name = |it: &Token| !it.text.contains(' ') && it.text.to_lowercase().contains("kafka");
    !OF_JVM.contains(&&*source.language)
        && (module.build.is_empty() || module.build.to_lowercase().contains("kafka"))
        && source.tokens.iter().any(is_name)
}

/// Finds a client that is imported under another name, or is the base of a class.
fn renamed_client(source: &Source) -> Option<Place> {
    let is_client = |it: &Token| ["Producer", "Consumer"].iter().any(|end| it.name().ends_with(end));
    let token = source.tokens.windows(4).find_map(|window| match window {
        [_, class, keyword, alias] if keyword.text == "as" && class.name() != alias.name() => {
            Some(class).filter(|it| is_client(it) && source.calls(&alias.text).next().is_some())
        }
        [keyword, _, open, base] if keyword.text == "class" && open.is("(") => {
            Some(base).filter(|it| ["Producer", "Consumer"].contains(&it.name()))
        }
        _ => None,
    })?;
    Some(source.place(token))
}

/// A name or a value in any format.
struct Word<'a> {
    text: &'a str,
    line: usize,
    /// The marks between it and the word before it on its line.
    marks: &'a str,
}

fn words(text: &str) -> Vec<Word<'_>> {
    let is_letter = |it: char| it.is_alphanumeric() || "._-".contains(it);
    let is_of_tool = |line: &str| ["-perf-test", "kafka-console-"].iter().any(|it| line.contains(it));

    let mut words = Vec::new();
    let mut goes_on = false;
    for (line, mut rest) in (1..).zip(text.lines()) {
        let is_skipped = goes_on || is_of_tool(rest);
        goes_on = is_skipped && rest.trim_end().ends_with('\\');
        if is_skipped || is_comment(rest) {
            continue;
        }

        rest = [" #", " //"].iter().fold(rest, |rest, comment| rest.split(comment).next().unwrap_or(rest));
        let sentences = prose(rest);
        let whole = rest.len();
        while let Some(start) = rest.find(is_letter) {
            let end = rest[start..].find(|it| !is_letter(it)).map_or(rest.len(), |length| start + length);
            let at = whole - rest.len() + start;
            if !sentences.iter().any(|it| it.contains(&at)) {
                words.push(Word { text: &rest[start..end], line, marks: &rest[..start] });
            }
            rest = &rest[end..];
        }
    }
    words
}

/// Finds the strings of a line that speak to people, and so set nothing.
fn prose(line: &str) -> Vec<Range<usize>> {
    let mut spans = Vec::new();
    let mut at = 0;
    while let Some(offset) = line[at..].find(['"', '\'']) {
        let open = at + offset;
        let quote = &line[open..=open];
        let inner = &line[open + 1..];
        let close = inner.match_indices(quote).find(|(end, _)| !inner[..*end].ends_with('\\'));
        let Some((length, _)) = close else { break };

        at = open + length + 2;
        if is_prose(&line[..open], &inner[..length]) {
            spans.push(open..at);
        }
    }
    spans
}

/// Returns true for a string that is a message or a sentence. A command, JSON and SQL are neither.
fn is_prose(before: &str, text: &str) -> bool {
    let before = before.trim_end().to_lowercase();
    let text = text.to_lowercase();
    let words: Vec<&str> = text.split_whitespace().collect();

    let is_message = OF_MESSAGES.split_whitespace().any(|it| before.ends_with(it));
    let is_sentence = words.len() > 2 && OF_SENTENCES.split_whitespace().any(|it| words.contains(&it));
    let has_syntax = [" --", " -d", "\"", "'=", "' =", "&&"].iter().any(|it| text.contains(it));
    is_message || (is_sentence && !has_syntax)
}

/// Returns the setting whose name ends a word, as `acks` does in `KAFKA_ACKS` and `setAcks`, but not in `racks`.
fn setting_in(word: &str) -> Option<&'static str> {
    let word = word.trim_end_matches("_CONFIG");
    let ends = ["ks", "ce", "el", "it", "re", "et"];
    if !word
        .get(word.len().saturating_sub(2)..)
        .is_some_and(|end| ends.iter().any(|it| end.eq_ignore_ascii_case(it)))
    {
        return None;
    }
    // Brokers, Connect and ksqlDB have settings with such names too.
    let whole = folded(word);
    if ["connect", "ksql"].iter().any(|it| whole.starts_with(it)) || whole.contains("offsetscommit") {
        return None;
    }

    let starts_part = |at: usize| {
        let (before, after) = (word[..at].chars().next_back(), word[at..].chars().next());
        before.is_none_or(|it| {
            !it.is_alphanumeric() || (it.is_lowercase() && after.is_some_and(char::is_uppercase))
        })
    };
    let tails = Vec::from_iter(
        word.char_indices().filter(|(at, _)| starts_part(*at)).map(|(at, _)| folded(&word[at..])),
    );
    // Too much else has `retries`.
    RISKY.iter().map(|(name, _)| *name).find(|name| *name != "retries" && tails.contains(&folded(name)))
}

/// Lists the variables that a line takes a setting from, as `MODE` in `acks: ${MODE:all}`.
fn variables<'a>(words: &[Word<'a>]) -> Vec<(&'a str, &'static str)> {
    let mut variables = Vec::new();
    for (index, word) in words.iter().enumerate() {
        let Some(name) = setting_in(word.text) else { continue };
        let mut value = words[index + 1..].iter().take(2).take_while(|it| it.line == word.line);
        let is_variable = |it: &&Word<'_>| {
            it.marks.ends_with("${")
                || (it.marks.ends_with(['"', '\''])
                    && it.marks.contains(['(', '['])
                    && !it.text.contains(char::is_lowercase))
        };
        let variable = value.find(is_variable).filter(|it| it.text.starts_with(char::is_alphabetic));
        variables.extend(variable.map(|it| (it.text, name)));
    }
    variables
}

/// Returns the value with which `words` start if it is a risky one for this setting, and says what its line does.
fn risky_value<'a>(name: &str, words: &'a [Word<'a>]) -> Option<(&'a Word<'a>, String)> {
    let value = words.iter().take(2).find(|it| it.text != "value")?;
    if ["==", "!=", "<", ">"].iter().any(|it| value.marks.replace("=>", "").contains(it)) {
        return None;
    }
    if value.text == FROM_ELSEWHERE {
        return Some((value, format!("takes {name} from another resource")));
    }

    let given = folded(value.text.rsplit('.').next()?);
    let is_risky = RISKY
        .iter()
        .any(|(known, risky)| *known == name && folded(risky) == given && !value.text.starts_with('-'))
        || (name == "acks" && WEAK_ACKS.contains(&&*given));
    is_risky.then(|| (value, format!("has {name}={given}")))
}

/// Returns the part of a file that may set up production's clients, and that no other reader answers for.
///
/// Its lines keep their numbers.
pub(super) fn clients_part(inner_path: &Path, text: &str) -> String {
    let ending = extension(inner_path);
    let is_other_xml = ending == "xml" && !text.contains("<beans");
    let is_mirror = ending == "properties" && text.lines().any(is_flow);
    // A package may be called `dev` or `local`.
    let is_package = OF_JVM.contains(&ending.as_str());
    if is_mirror || is_other_xml || (!is_package && is_before_production(inner_path)) {
        return String::new();
    }

    // One file may deploy both a connector and an application, in two documents, blocks or paragraphs.
    let is_border = |line: &str| match ending.as_str() {
        "yaml" | "yml" | "tpl" => line.starts_with("---"),
        "hcl" | "tf" | "tfvars" => line.starts_with('}'),
        "cfg" | "conf" | "config" | "ini" | "json" | "properties" | "toml" => false,
        _ => line.trim().is_empty(),
    };
    let lines: Vec<&str> = text.lines().collect();
    let mut kept = String::new();
    for part in lines.split_inclusive(|line| is_border(line)) {
        let is_own = !part.iter().any(|line| is_of_other_reader(line));
        for line in part {
            if is_own {
                kept.push_str(line);
            }
            kept.push('\n');
        }
    }
    kept
}

/// Returns true for a line that shows a connector, a mirror, or one of Trial's own files.
fn is_of_other_reader(line: &str) -> bool {
    let signs = [
        "connector.class",
        "key.converter",
        "kind: KafkaConnect",
        "kind: KafkaMirrorMaker",
        "[[workload]]",
        "\"reservations\"",
    ];
    !is_comment(line) && signs.iter().any(|it| line.contains(it))
}

/// Returns true for a property of a mirror's flow, such as `a->b.enabled`.
fn is_flow(line: &str) -> bool {
    let key = line.trim_start().split(['=', ':', ' ', '\t']).next().unwrap_or_default();
    !is_comment(line) && key.split_once("->").is_some_and(|(from, to)| !from.is_empty() && !to.is_empty())
}
