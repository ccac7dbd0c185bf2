//! Finds the places at which source code builds a client, and the signs of clients that it builds out of sight.
//!
//! Architecture invariant: code can turn a verdict red, and never green. A literal value in a file that builds a client
//! is taken for that client's. The absence of a setting shows nothing, so the client stays *open*: it has safe values, and a
//! pass is inconclusive until it is observed. The one exception is a literal dictionary that goes straight into the
//! constructor.

use std::ops::Range;

use trial_client::properties::ClientKind::{self, Consumer, Producer};
use trial_text::folded;

use super::code::{Scope, Source};
use super::libraries::Library;
use super::tokens::{Call, Kind, Token, bracketed};
use super::tree::Module;
use crate::Place;

/// The names under which code imports librdkafka.
pub(super) const LIBRDKAFKA: &str =
    "confluent_kafka confluent-kafka Confluent.Kafka rdkafka @confluentinc/kafka";
pub(super) const JVM: &str = "java kt scala";
const JS: &str = "cjs js jsx mjs mts ts tsx";

/// Each library with its languages, the parts of its imports, and its constructors of producers and of consumers.
const CONSTRUCTORS: [(Library, &str, &str, [&str; 2]); 11] = [
    (Library::Java, JVM, "org.apache.kafka.clients", ["KafkaProducer", "KafkaConsumer"]),
    (
        Library::Librdkafka,
        "py",
        LIBRDKAFKA,
        [
            "Producer SerializingProducer AvroProducer AIOProducer",
            "Consumer DeserializingConsumer AvroConsumer AIOConsumer",
        ],
    ),
    (
        Library::Librdkafka,
        "go cs",
        LIBRDKAFKA,
        ["NewProducer ProducerBuilder", "NewConsumer ConsumerBuilder"],
    ),
    (Library::Librdkafka, JS, LIBRDKAFKA, ["Producer HighLevelProducer", "KafkaConsumer"]),
    (
        Library::Librdkafka,
        "rs",
        LIBRDKAFKA,
        ["FutureProducer BaseProducer ThreadedProducer", "StreamConsumer BaseConsumer"],
    ),
    (Library::ConfluentJavascript, JS, "@confluentinc/kafka", ["producer", "consumer"]),
    (Library::Kafkajs, JS, "kafkajs", ["producer", "consumer"]),
    (Library::Aiokafka, "py", "aiokafka", ["AIOKafkaProducer", "AIOKafkaConsumer"]),
    (Library::KafkaPython, "py", "kafka", ["KafkaProducer", "KafkaConsumer"]),
    (
        Library::Sarama,
        "go",
        "/sarama",
        [
            "NewSyncProducer NewAsyncProducer NewSyncProducerFromClient NewAsyncProducerFromClient",
            "NewConsumer NewConsumerGroup NewConsumerFromClient NewConsumerGroupFromClient",
        ],
    ),
    (Library::KafkaGo, "go", "segmentio/kafka-go", ["NewWriter Writer", "NewReader"]),
];
/// The libraries whose clients Trial cannot count, by a part of the name under which code imports them.
const OTHER_LIBRARIES: &str = "kafkajs KafkaJS Transport.KAFKA kafka-node /sarama segmentio/kafka-go franz-go watermill-kafka \
    lovoo/goka io.confluent.parallelconsumer linecorp.decaton Silverback.Messaging Streamiz. UseKafka aiokafka pykafka \
    faust.App faststream.kafka quixstreams KafkaFlow UsingKafka org.apache.kafka.streams springframework.integration.kafka";
/// The JVM's packages for Kafka that Trial reads, or that start no client.
const KNOWN_PACKAGES: &str = "org.apache.kafka. org.springframework. reactor.kafka. io.smallrye. io.quarkus. \
    io.confluent.kafka. io.apicurio. io.cloudevents. io.micrometer. io.opentelemetry. io.strimzi. brave. \
    org.testcontainers. software.amazon. com.amazonaws. com.github.avrokotlin.";
/// The ends of the names of classes that only hold constants or data.
const DATA_ENDS: &str =
    "Constants Event Exception Groups Headers Names Record Topics Serializer Deserializer Serde";
/// The parts of the keys whose value a literal dictionary may compute, as [`folded`] gives them.
const HARMLESS: &str = "bootstrap brokerlist sasl ssl security clientid clientrack groupid groupinstance transactionalid serializer \
    compression cb logger debug";
/// The calls that use a producer of librdkafka, and a consumer.
const CALLS: [&str; 2] = ["produce Produce ProduceAsync", "subscribe Subscribe SubscribeTopics"];
/// The parts of the names that show writing, and reading.
const TRAFFIC: [&str; 2] =
    ["roduce ublish .send .Send KafkaClient .emit", "onsume ubscribe Listener .poll .Poll Pattern"];

/// A place at which code builds a client.
pub(super) struct Site<'a> {
    pub place: Place,
    pub library: Library,
    /// The indexes of the constructor's tokens, with its arguments.
    pub tokens: Range<usize>,
    /// The constructor's arguments, if they are all of the client's settings.
    pub literal: Option<Vec<&'a [Token]>>,
}

/// A file that uses Kafka in a way that shows no single client.
#[derive(Clone, Debug)]
pub(super) struct Sign {
    pub place: Place,
    /// The word that shows it.
    pub word: String,
    /// The kinds of client that its words suggest.
    pub kinds: Vec<ClientKind>,
}

/// Lists the places at which a file builds this kind of client. `neighbours` are the other files of its module.
pub(super) fn sites<'a>(source: &'a Source, kind: ClientKind, neighbours: &[Source]) -> Vec<Site<'a>> {
    let mut sites: Vec<Site<'a>> = Vec::new();
    for (library, languages, imports, names) in CONSTRUCTORS {
        let names = names[usize::from(kind == Consumer)];
        // In JavaScript, one file often exports the object from which the others get their clients.
        let mut importers = std::iter::once(source)
            .chain(neighbours.iter().filter(|_| names.starts_with(char::is_lowercase)));
        if !source.is_in(languages) || !importers.any(|it| it.mention(imports).is_some()) {
            continue;
        }

        for at in (0..source.tokens.len()).filter(|at| constructs(source, *at, names)) {
            let place = source.place(&source.tokens[at]);
            let knows_defaults = matches!(library, Library::Java | Library::Librdkafka);
            let call = Call::at(&source.tokens[at..]);
            let tokens = at..call.as_ref().map_or(at, |it| source.tokens.len() - it.after.len());
            let literal = call.map(|it| it.arguments).filter(|it| knows_defaults && are_literal(it, source));
            if sites.iter().all(|known| known.place != place || known.library == library) {
                sites.push(Site { place, library, tokens, literal });
            }
        }
        // Rust names the type wherever the client is used.
        if source.is_in("rs") {
            sites.truncate(1);
        }
    }
    sites
}

/// Returns true if the token at `at` calls one of the constructors, makes it the base of a class, or passes it on.
fn constructs(source: &Source, at: usize, names: &str) -> bool {
    let tokens = &source.tokens;
    let word = &tokens[at];
    let is_named = |name: &str| names.split(' ').any(|it| it == name);
    let before = |steps: usize| at.checked_sub(steps).map_or("", |index| tokens[index].text.as_str());
    if word.kind != Kind::Word || ["class", "def", "func", "function", "*"].contains(&before(1)) {
        return false;
    }
    // The application's own packages have such names too. An alias stands before the path of its import.
    let is_library = |package: &str| {
        let mut aliases =
            tokens.windows(2).filter(|pair| pair[0].text == package && pair[1].kind == Kind::Text);
        ["kafka", "sarama"].contains(&package)
            || aliases.any(|pair| pair[1].text.contains("kafka-go") || pair[1].text.ends_with("/sarama"))
    };
    if source.is_in("go")
        && !(is_named(word.name())
            && word.text.split_once('.').is_some_and(|(package, _)| is_library(package)))
    {
        return false;
    }

    let next = tokens.get(at + 1).map_or("", |it| it.text.as_str());
    let is_base = before(1) == "extends" || (before(1) == "(" && before(3) == "class");
    let is_used =
        Call::at(&tokens[at..]).is_some() || (source.is_in("go") && next == "{") || source.is_in("rs");
    let is_reference = word.text.strip_suffix(".new").is_some_and(is_named);
    let is_passed_on = source.is_in("py") && (before(1) == "=" || before(2).ends_with("partial"));
    is_reference || (is_named(word.name()) && (is_used || is_base || is_passed_on || next == "as"))
}

/// Returns true for a dictionary whose keys and values are all written out, with nothing that could add to it.
fn are_literal(arguments: &[&[Token]], source: &Source) -> bool {
    let is_dictionary = |tokens: &[Token]| {
        let Some(open) = tokens.iter().position(|it| it.is("({")) else { return false };
        let is_map = |it: &Token| {
            it.is("&")
                || "new ConfigMap ProducerConfig ConsumerConfig of mapOf"
                    .split(' ')
                    .any(|name| it.name() == name)
        };
        let (entries, after) = bracketed(&tokens[open..]);
        let is_literal = |key: &Token, value: &[Token]| {
            let is_key = key.kind == Kind::Text || key.name().ends_with("_CONFIG") || source.is_in("cs");
            let is_written = |it: &Token| it.kind != Kind::Word || Scope::word_value(it).is_some();
            let is_harmless = HARMLESS.split_whitespace().any(|it| folded(&key.text).contains(it));
            is_key && (is_harmless || value.iter().all(is_written))
        };
        let has_literals = if tokens[..open].last().is_some_and(|it| it.name() == "of") {
            entries.chunks(2).all(|pair| matches!(pair, [[key], value] if is_literal(key, value)))
        } else {
            entries.iter().all(|entry| matches!(entry, [key, mark, value @ ..] if (mark.is(":=") || mark.text == "to") && is_literal(key, value)))
        };
        tokens[..open].iter().all(is_map) && after.is_empty() && !entries.is_empty() && has_literals
    };

    // On the JVM, the other arguments are serializers.
    let count = if source.is_in(JVM) { 1 } else { arguments.len() };
    !arguments.is_empty() && arguments[..count].iter().all(|it| is_dictionary(it))
}

/// Lists the files of a module that use Kafka, and that none of its sites explains. `all` is the repository's code.
pub(super) fn signs(module: &Module, all: &[&Source], has_clients: bool) -> Vec<Sign> {
    let has_site = |source: &Source, kind| !sites(source, kind, &module.sources).is_empty();
    let built = Vec::from_iter(
        [Producer, Consumer].into_iter().filter(|kind| module.sources.iter().any(|it| has_site(it, *kind))),
    );
    let is_counted = |word: &str| {
        !built.is_empty()
            && CONSTRUCTORS
                .iter()
                .any(|(_, _, imports, _)| word.to_lowercase().contains(imports) && *imports != "kafka")
    };

    let mut signs = Vec::new();
    for source in &module.sources {
        let kinds = Vec::from_iter(
            [Producer, Consumer]
                .into_iter()
                .zip(TRAFFIC)
                .filter(|(_, parts)| source.mention(parts).is_some())
                .map(|(kind, _)| kind),
        );
        let other = source.token_with(OTHER_LIBRARIES).filter(|it| !is_counted(&it.text));
        let mut unbuilt =
            [Producer, Consumer].into_iter().zip(CALLS).filter(|(kind, _)| !built.contains(kind));
        let borrowed = unbuilt
            .find_map(|(_, names)| source.calls(names).next())
            .filter(|_| source.mention(LIBRDKAFKA).is_some());
        let token =
            other.or(borrowed.map(|it| it.word)).or_else(|| foreign_import(source, all)).or_else(|| {
                // Any other file that speaks of Kafka counts only in a module without clients.
                let depends = module.build.is_empty() || module.build.to_lowercase().contains("kafka");
                let is_name =
                    |it: &&Token| !it.text.contains(' ') && it.text.to_lowercase().contains("kafka");
                let is_open = !source.is_in(JVM) && depends && !has_clients && !kinds.is_empty();
                source.tokens.iter().find(is_name).filter(|_| is_open)
            });
        if let Some(token) = token {
            signs.push(Sign { place: source.place(token), word: token.text.clone(), kinds });
        }
    }
    signs
}

/// Finds an import that may bring in a client, from a package that the repository lacks. Camel and Spark name Kafka in a string.
fn foreign_import<'a>(source: &'a Source, all: &[&Source]) -> Option<&'a Token> {
    let after = |source: &'a Source, keyword: &'a str| {
        source.tokens.windows(2).filter(move |pair| pair[0].text == keyword).map(|pair| &pair[1])
    };
    let is_declared = |import: &str| {
        let mut packages =
            all.iter().filter_map(|it| it.tokens.windows(2).find(|pair| pair[0].text == "package"));
        packages.any(|pair| {
            import.split('.').take(2).eq(pair[1].text.split('.').take(2)) && import.starts_with(&pair[1].text)
        })
    };
    let own = after(source, "package").next().map(|it| Vec::from_iter(it.text.split('.').take(2)).join("."));
    let is_foreign = |it: &&Token| {
        it.text.split('.').any(|part| part == "kafka")
            && !KNOWN_PACKAGES
                .split_whitespace()
                .chain(own.as_deref())
                .any(|known| it.text.starts_with(known))
            && !it.text.split('.').any(|part| DATA_ENDS.split(' ').any(|end| part.ends_with(end)))
            && !is_declared(&it.text)
    };

    let package = after(source, "import").find(is_foreign).filter(|_| source.is_in(JVM));
    let faust = after(source, "from").chain(after(source, "import")).find(|it| it.text == "faust");
    let is_route = |it: &&Token| {
        it.kind == Kind::Text && it.text.starts_with("kafka:") && source.mention("apache.camel").is_some()
    };
    let of_spark =
        source.calls("format").find(|it| matches!(it.arguments[..], [[only]] if only.text == "kafka"));
    package.or(faust).or(source.tokens.iter().find(is_route)).or(of_spark.map(|it| &it.arguments[0][0]))
}
