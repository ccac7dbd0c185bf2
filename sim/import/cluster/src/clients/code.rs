//! Finds what an application's source code says about Kafka: its topics, and the values that it gives settings.
//!
//! Values are followed through constants, `@Value` and the settings. Whatever only a run could tell stays unknown.
//!
//! Topics are created by `NewTopic` and `TopicBuilder`, as they are by Cloud Stream's binder, scripts and the cluster's
//! files. Any other topic gets the brokers' defaults.

use std::path::Path;

use trial_client::properties::{ClientKind, advice_if_unknown};
use trial_import_inputs::files::{extension, shown};
use trial_text::folded;

use super::client::{plain_value, safety_names};
use super::libraries::without_topic_prefix;
use super::settings::{Setting, Settings, UNKNOWN};
use super::tokens::{self, Call, Kind, Token, bracketed, expression};
use super::{DeclaredTopic, Given};
use crate::Place;

/// The most names that are followed for one value.
const STEPS_MAX: u32 = 200;
/// The deepest nesting of brackets. Each level is searched again for its end.
const DEPTH_MAX: usize = 200;
/// The parts of the names that give another value at each start.
const RANDOM: [&str; 8] =
    ["random", "uuid", "newguid", "currenttimemillis", "nanotime", "time.time", "time.now", "date.now"];
/// The calls that read a variable or a setting by its name, and may have a default.
const READERS: &str =
    "getenv Getenv getEnv get getProperty getString getOrDefault GetEnvironmentVariable getValue";
/// The calls that only change a value's type.
const CONVERTERS: &str = "toString valueOf parseInt parseShort str int of";
/// The settings of .NET's client that decide what is delivered. It has them as properties.
const OF_DOTNET: &str = "Acks AutoOffsetReset BootstrapServers EnableAutoCommit EnableAutoOffsetStore EnableIdempotence \
    GroupId IsolationLevel LingerMs MaxPollIntervalMs MessageSendMaxRetries MessageTimeoutMs SessionTimeoutMs TransactionalId";

/// A file of source code.
#[derive(Debug)]
pub(super) struct Source {
    pub file: String,
    language: String,
    pub tokens: Vec<Token>,
    definitions: Vec<Definition>,
}

/// A constant, a variable or a field.
#[derive(Debug)]
struct Definition {
    name: String,
    line: usize,
    value: Vec<Token>,
}

impl Source {
    /// Fails with the reason if the file is past a limit.
    pub fn new(path: &Path, text: &str) -> Result<Source, String> {
        let language = extension(path);
        let tokens = tokens::split(text, if matches!(&*language, "py" | "rb") { "#" } else { "//" });
        let mut depth: usize = 0;
        for token in &tokens {
            depth = (depth + usize::from(token.is("([{"))).saturating_sub(token.is(")]}").into());
            if depth > DEPTH_MAX {
                return Err(format!("its line {} nests brackets more than {DEPTH_MAX} deep", token.line));
            }
        }

        let definitions = (0..tokens.len()).filter_map(|index| Definition::at(&tokens[index..])).collect();
        Ok(Source { file: shown(path), language, tokens, definitions })
    }

    /// Returns true if its ending is among the space-separated `languages`.
    pub fn is_in(&self, languages: &str) -> bool {
        is_among(languages, &self.language)
    }

    /// Returns the first word or string that has one of the space-separated `parts`.
    pub fn token_with(&self, parts: &str) -> Option<&Token> {
        let parts = Vec::from_iter(parts.split_whitespace());
        self.tokens.iter().find(|token| parts.iter().any(|part| token.text.contains(part)))
    }

    pub fn mention(&self, parts: &str) -> Option<Place> {
        self.token_with(parts).map(|token| self.place(token))
    }

    pub fn place(&self, token: &Token) -> Place {
        Place::new(&self.file, token.line)
    }

    /// Lists the calls whose last name is among the space-separated `names`.
    pub fn calls<'a>(&'a self, names: &'a str) -> impl Iterator<Item = Call<'a>> {
        let starts = (0..self.tokens.len()).filter(move |index| is_among(names, self.tokens[*index].name()));
        starts.filter_map(|index| Call::at(&self.tokens[index..]))
    }
}

impl Definition {
    fn at(tokens: &[Token]) -> Option<Definition> {
        let first = tokens.first().filter(|it| it.kind == Kind::Word)?;
        let defined =
            |name: &Token, value| Some(Definition { name: name.name().to_owned(), line: name.line, value });

        if ["@Value", "@ConfigProperty"].contains(&first.name()) {
            let call = Call::at(tokens)?;
            let mut text = call.argument("name", 0).or(call.named("value"))?.first()?.clone();
            if first.name() == "@ConfigProperty" {
                let default = call.named("defaultValue").and_then(<[Token]>::first);
                text.text = format!(
                    "${{{}{}}}",
                    text.text,
                    default.map_or(String::new(), |it| format!(":{}", it.text))
                );
            }
            return defined(call.after.iter().take_while(|it| !it.is(";,)=:")).last()?, vec![text]);
        }

        let value = match &tokens[1..] {
            // A constant of an enum.
            [open, text, ..] if open.is("(") && text.kind == Kind::Text && is_constant(&first.text) => {
                &tokens[2..3]
            }
            [colon, _, equals, value @ ..] if colon.is(":") && equals.is("=") => value,
            [colon, equals, value @ ..] if colon.is(":") && equals.is("=") => value,
            [equals, value @ ..] if equals.is("=") => value,
            _ => return None,
        };
        let value = &value[..expression(&value[..value.len().min(100)], ";,")];
        let is_own = matches!(value, [only] if only.name() == first.name());
        if is_own || value.first()?.is("=>") { None } else { defined(first, value.to_vec()) }
    }
}

fn is_among(names: &str, name: &str) -> bool {
    names.split(' ').any(|known| known == name)
}

fn is_constant(name: &str) -> bool {
    name.len() > 1 && !name.contains(char::is_lowercase) && name.starts_with(char::is_alphabetic)
}

/// A file of code, with all that its names can refer to.
#[derive(Clone, Copy)]
pub(super) struct Scope<'a> {
    pub source: &'a Source,
    /// The files with constants, the nearest first.
    pub others: &'a [&'a Source],
    pub settings: &'a Settings,
}

impl<'a> Scope<'a> {
    /// Works out an expression.
    pub fn value(self, tokens: &[Token]) -> Option<Setting> {
        self.sum(tokens, &mut { STEPS_MAX })
    }

    /// Works out the topics in a name or in a list of names.
    pub fn topics(self, tokens: &[Token]) -> Vec<String> {
        let mut names = self.list(tokens, &mut { STEPS_MAX });
        // An object may have options beside its topic.
        names.retain(|name| trial_scenarios::is_topic_name(name) && name.parse::<bool>().is_err());
        names
    }

    fn list(self, tokens: &[Token], steps: &mut u32) -> Vec<String> {
        let Some(left) = steps.checked_sub(1) else { return Vec::new() };
        *steps = left;
        if let Some(value) = self.sum(tokens, steps) {
            return value.items();
        }
        if let [word] = tokens {
            return self.definition(word).map(|(scope, it)| scope.list(&it.value, steps)).unwrap_or_default();
        }

        let mut groups =
            (0..tokens.len()).filter(|at| tokens[*at].is("([{")).map(|at| bracketed(&tokens[at..]).0);
        let items = groups.find(|items| !items.is_empty()).unwrap_or_default();
        let is_list = tokens.first().is_some_and(|it| {
            it.is("[{&") || is_among("asList of singleton singletonList listOf setOf arrayOf new", it.name())
        });
        if is_list { items.into_iter().flat_map(|item| self.list(item, steps)).collect() } else { Vec::new() }
    }

    fn sum(self, tokens: &[Token], steps: &mut u32) -> Option<Setting> {
        *steps = steps.checked_sub(1)?;
        let length = expression(tokens, "+");
        let first = self.term(&tokens[..length], steps)?;
        match &tokens[length..] {
            [] => Some(first),
            [_, rest @ ..] => {
                Some(Setting { value: first.value.clone() + &self.sum(rest, steps)?.value, ..first })
            }
        }
    }

    fn term(self, tokens: &[Token], steps: &mut u32) -> Option<Setting> {
        let literal = |token: &Token, value: &str| Setting {
            key: String::new(),
            value: value.to_owned(),
            place: self.source.place(token),
        };
        match tokens {
            [text] if text.kind == Kind::Text => {
                Some(self.settings.resolved(&literal(text, without_spring_expression(&text.text))))
            }
            [minus, number] if minus.is("-") => Some(literal(number, &format!("-{}", number.text))),
            [word, rest @ ..] if let Some(value) = Scope::word_value(word) => {
                rest.iter().all(|it| !it.is("*/-") && it.kind == Kind::Mark).then(|| literal(word, &value))
            }
            [word] => self.named(word, steps),
            [mark, rest @ ..] if mark.is("&*") => self.sum(rest, steps),
            [open, _, close, rest @ ..] if open.is("(") && close.is(")") => self.sum(rest, steps),
            [word, .., open, key, close] if word.kind == Kind::Word && open.is("[") && close.is("]") => self
                .setting_called(&key.text)
                .or_else(|| self.variable(word, &key.text))
                .filter(|_| key.kind == Kind::Text),
            _ => self.returned(&Call::at(tokens)?, steps),
        }
    }

    /// Returns the value of a number, a truth value or a constant of .NET's client.
    pub fn word_value(word: &Token) -> Option<String> {
        if word.kind != Kind::Word {
            None
        } else if word.text.starts_with(|it: char| it.is_ascii_digit()) {
            Some(word.text.split('.').next()?.trim_end_matches(['L', 'l']).replace('_', ""))
        } else if is_among("true false True False Integer.MAX_VALUE", &word.text) {
            Some(word.text.to_lowercase())
        } else {
            let (class, _) = word.text.split_once('.')?;
            is_among("Acks AutoOffsetReset IsolationLevel", class).then(|| word.name().to_owned())
        }
    }

    /// Returns a placeholder if `reader` reads the environment, whose value only production has.
    fn variable(self, reader: &Token, name: &str) -> Option<Setting> {
        let setting =
            Setting { key: String::new(), value: format!("${{{name}}}"), place: self.source.place(reader) };
        reader.text.to_lowercase().contains("env").then_some(setting)
    }

    fn returned(self, call: &Call<'_>, steps: &mut u32) -> Option<Setting> {
        let name = call.word.name();
        match call.arguments[..] {
            [] => {
                let last = call.after.iter().rfind(|it| it.kind == Kind::Word);
                self.named(last.unwrap_or(call.word), steps)
            }
            [only] if is_among(CONVERTERS, name) => self.sum(only, steps),
            [key, ref default @ ..] if is_among(READERS, name) => {
                let key = self.sum(key, steps)?.value;
                let fallback = || match default.first() {
                    Some(default) => self
                        .sum(default, steps)
                        .map(|it| Setting { key: format!("the default of {key}"), ..it }),
                    None => self.variable(call.word, &key),
                };
                self.setting_called(&key).or_else(fallback)
            }
            _ => None,
        }
    }

    fn named(self, word: &Token, steps: &mut u32) -> Option<Setting> {
        if let Some((scope, definition)) = self.definition(word) {
            let found = scope.sum(&definition.value, steps)?;
            let key = if found.key.is_empty() { definition.name.clone() } else { found.key };
            return Some(Setting { key, ..found });
        }

        // A getter of a class that the framework fills from the settings.
        let name = word.name();
        word.text.contains('.').then_some(())?;
        if let Some(setting) = self.setting_called(name.strip_prefix("get").unwrap_or(name)) {
            return Some(setting);
        }

        // A field of a class of settings, which a variable with a prefix may replace.
        let variable = format!("_{}", name.to_uppercase());
        let mut fields = self
            .others
            .iter()
            .flat_map(|source| source.definitions.iter().map(move |it| (*source, it)))
            .filter(|(_, it)| it.name == name);
        let (source, field) = fields.next().filter(|_| fields.next().is_none())?;
        let replaced = self.settings.entries.iter().rfind(|it| it.key.ends_with(&variable)).cloned();
        let found = replaced.or_else(|| Scope { source, ..self }.sum(&field.value, steps))?;
        Some(Setting {
            key: if found.key.is_empty() { field.name.clone() } else { found.key.clone() },
            ..found
        })
    }

    /// Finds the setting with this name, or else the only value among those whose name ends in it.
    fn setting_called(self, name: &str) -> Option<Setting> {
        let name = folded(name);
        let all = || self.settings.variables.iter().chain(&self.settings.entries);
        if let Some(exact) = all().rfind(|it| folded(&it.key) == name) {
            return Some(self.settings.resolved(exact));
        }

        let mut alike = all().filter(|it| it.key.rsplit('.').next().is_some_and(|last| folded(last) == name));
        let first = alike.next()?;
        alike.all(|other| other.value == first.value).then(|| self.settings.resolved(first))
    }

    /// Finds the nearest definition in this file, or else a constant in another.
    fn definition(self, word: &Token) -> Option<(Scope<'a>, &'a Definition)> {
        let constant = word.text.split('.').rfind(|part| is_constant(part));
        let name = constant.unwrap_or(word.name());
        let owner = word.text.split('.').take_while(|part| *part != name).last();
        let named = |source: &'a Source| source.definitions.iter().filter(move |it| it.name == name);

        if owner.is_none_or(|owner| is_among("this self", owner)) {
            let before = named(self.source).rfind(|it| it.line <= word.line);
            if let Some(own) = before.or_else(|| named(self.source).next()) {
                return Some((self, own));
            }
        }

        let files = || self.others.iter().copied();
        let is_owner =
            |source: &&Source| Path::new(&source.file).file_stem().and_then(|it| it.to_str()) == owner;
        let mut candidates = files().filter(is_owner).chain(files().take_while(|_| constant.is_some()));
        candidates.find_map(|source| Some((Scope { source, ..self }, named(source).next()?)))
    }

    /// Lists the client settings among some of the file's tokens, in order.
    pub fn settings(self, tokens: &[Token], kind: ClientKind) -> Vec<Given> {
        let mut given = Vec::new();
        for (index, token) in tokens.iter().enumerate() {
            let rest = &tokens[index + 1..];
            let separator = match rest {
                [close, equals, ..] if close.is("]") && equals.is("=") => 2,
                [equals, arrow, ..] if equals.is("=") && arrow.is(">") => 2,
                [mark, next, ..] if (mark.is(",:=") || mark.text == "to") && !next.is("=") => 1,
                _ => continue,
            };
            let before = |steps: usize| index.checked_sub(steps).map(|at| &tokens[at]);
            let is_read =
                before(2).is_some_and(|it| is_among(READERS, it.name())) && tokens[index - 1].is("(");
            // Other libraries take a setting as an argument or a field.
            let is_field = rest[0].is(":=")
                && (before(1).is_some_and(|it| it.is("(,{")) || token.text.contains(".Producer."));
            let field = safety_names(kind)
                .chain(["group.id"])
                .find(|it| folded(it) == folded(token.name()).replace("required", ""));
            let name = self
                .setting_name(token, kind)
                .filter(|_| token.kind == Kind::Text || !rest[0].is("=") || self.source.is_in("cs"));
            let Some(name) = name.or(field.filter(|_| is_field).map(str::to_owned)).filter(|_| !is_read)
            else {
                continue;
            };

            let value = &rest[separator..];
            let value = &value[..expression(value, ",;")];
            let constant =
                value.first().filter(|it| value.len() == 1 && it.name().starts_with(char::is_uppercase));
            let fallback = if self.is_random(value, 3) { "${random}" } else { UNKNOWN };
            let mut setting = self.value(value).unwrap_or_else(|| Setting {
                key: String::new(),
                value: constant.and_then(|it| plain_value(&name, it.name())).unwrap_or(fallback).to_owned(),
                place: self.source.place(token),
            });
            if setting.key.is_empty() {
                setting.key.clone_from(&token.text);
            }
            given.push(Given { name, setting });
        }
        given
    }

    /// Returns true if an expression draws a new value at each start. It follows names up to `depth` times.
    fn is_random(self, tokens: &[Token], depth: u32) -> bool {
        tokens.iter().any(|token| {
            let is_code = token.kind == Kind::Word || token.text.contains('{');
            let defined = (depth > 0 && token.kind == Kind::Word).then(|| self.definition(token)).flatten();
            (is_code && RANDOM.iter().any(|it| token.text.to_lowercase().contains(it)))
                || defined.is_some_and(|(scope, it)| scope.is_random(&it.value, depth - 1))
        })
    }

    fn setting_name(self, token: &Token, kind: ClientKind) -> Option<String> {
        let own = if kind == ClientKind::Producer { "ProducerConfig" } else { "ConsumerConfig" };
        let name = match token.kind {
            Kind::Text if token.text.bytes().all(|it| it.is_ascii_lowercase() || it == b'.') => {
                let name = if self.source.is_in("java kt scala") {
                    &token.text
                } else {
                    without_topic_prefix(&token.text)
                };
                (token.text.contains('.') || is_among("acks retries", name)).then_some(name)?
            }
            Kind::Word if self.source.language == "cs" => {
                Some(token.name()).filter(|it| is_among(OF_DOTNET, it))?
            }
            Kind::Word => {
                let class = token.text.rsplit('.').nth(1).unwrap_or(own);
                let is_setting =
                    token.name().ends_with("_CONFIG") || token.name().starts_with("MAX_IN_FLIGHT");
                (is_setting && [own, "CommonClientConfigs"].contains(&class)).then(|| token.name())?
            }
            _ => return None,
        };
        advice_if_unknown(kind, name).is_none().then(|| name.to_owned())
    }

    /// Lists the topics that the file writes to.
    pub fn written(self) -> Vec<String> {
        let mut names = Vec::new();
        for call in self.source.calls("send ProducerRecord produce Produce ProduceAsync to") {
            let receiver = call.word.text.to_lowercase();
            let names_topic = match call.word.name() {
                "send" => {
                    call.arguments.len() > 1 && (receiver.contains("template") || receiver.contains("kafka"))
                }
                "to" => receiver.ends_with("record.to"),
                _ => true,
            };
            names.extend(
                call.argument("topic", 0)
                    .filter(|_| names_topic)
                    .map(|it| self.topics(it))
                    .unwrap_or_default(),
            );
        }

        // Spring's messages have the topic in a header, and Go's in a field.
        let tokens = &self.source.tokens;
        for (index, pair) in tokens.windows(2).enumerate() {
            if (pair[0].text == "KafkaHeaders.TOPIC" && pair[1].is(","))
                || (pair[0].text == "Topic" && pair[1].is(":"))
            {
                let value = &tokens[index + 2..];
                names.extend(self.topics(&value[..expression(value, ",")]));
            }
        }
        names
    }

    /// Lists the topics that the file subscribes to.
    pub fn subscribed(self) -> Vec<String> {
        let calls = self.source.calls("subscribe Subscribe SubscribeTopics subscription");
        calls.filter_map(|call| call.argument("topics", 0)).flat_map(|list| self.topics(list)).collect()
    }

    /// Lists the topics that the file creates. One whose name cannot be followed has an empty name.
    pub fn declared(self) -> Vec<DeclaredTopic> {
        self.source.calls("NewTopic name").filter_map(|call| self.declaration(&call)).collect()
    }

    fn declaration(self, call: &Call<'_>) -> Option<DeclaredTopic> {
        call.word.text.contains("Topic").then_some(())?;
        let name = self.topics(call.argument("topic", 0)?).pop().unwrap_or_default();
        // Other brokers' libraries have such calls too.
        let is_of_kafka = || {
            ["NewTopic", "TopicBuilder"].iter().any(|it| call.word.text.contains(it))
                && self.source.mention("kafka").is_some()
        };
        if name.is_empty() && !is_of_kafka() {
            return None;
        }

        let mut topic = DeclaredTopic::new(name, self.source.place(call.word));
        let count = |argument: Option<&[Token]>, key: &str| {
            let tokens = argument.filter(|it| it.first().is_some_and(|it| it.text != "Optional.empty"))?;
            let place = self.source.place(&tokens[0]);
            let found = self.value(tokens).unwrap_or(Setting {
                key: String::new(),
                value: UNKNOWN.to_owned(),
                place,
            });
            Some(Setting {
                key: if found.key.is_empty() { key.to_owned() } else { found.key.clone() },
                ..found
            })
        };

        let (partitions, replicas) = ("the partitions", "the replication factor");
        topic.partitions = count(call.argument("num_partitions", 1), partitions);
        topic.replicas = count(call.argument("replication_factor", 2), replicas);

        // An assignment decides the number of replicas too. Java's constructor takes it in place of both counts.
        let has_no_count = topic.partitions.as_ref().is_some_and(|it| it.value == UNKNOWN);
        let in_java = if call.arguments.len() == 2 && has_no_count { Some(call.arguments[1]) } else { None };
        let assignment = call.named("replica_assignment").or(call.named("replica_assignments")).or(in_java);
        if let Some([first, ..]) = assignment {
            let place = self.source.place(first);
            topic.replicas = Some(Setting { key: replicas.to_owned(), value: UNKNOWN.to_owned(), place });
        }

        topic.config.extend(call.named("config").into_iter().flat_map(|map| self.topic_configs(map)));

        let mut rest = call.after;
        while let Some(next) = Call::at(rest).filter(|it| it.word.text.starts_with('.')) {
            let first = next.arguments.first().copied();
            match next.word.name() {
                "partitions" => topic.partitions = count(first, partitions),
                "replicas" => topic.replicas = count(first, replicas),
                "compact" => {
                    let name = "cleanup.policy".to_owned();
                    let place = self.source.place(next.word);
                    let setting = Setting { key: name.clone(), value: "compact".to_owned(), place };
                    topic.config.push(Given { name, setting });
                }
                "config" => {
                    if let [[key, ..], value] = next.arguments[..] {
                        topic.config.push(self.topic_config(key, value));
                    }
                }
                "configs" => topic.config.extend(first.into_iter().flat_map(|map| self.topic_configs(map))),
                "assignReplicas" | "replicasAssignments" => {
                    topic.config.push(self.unknown_config("the assignment of replicas", next.word));
                }
                _ => {}
            }
            rest = next.after;
        }

        // The configs may follow in a statement of their own.
        if let Some(variable) = self.source.definitions.iter().find(|it| it.value.contains(call.word)) {
            let later = self.calls_on(&variable.name, "configs").filter(|it| it.word.line >= call.word.line);
            let map = later.filter_map(|it| it.arguments.first().copied()).next();
            topic.config.extend(map.into_iter().flat_map(|map| self.topic_configs(map)));
        }
        Some(topic)
    }

    fn calls_on(self, variable: &str, method: &'a str) -> impl Iterator<Item = Call<'a>> + use<'a> {
        let whole = format!("{variable}.{method}");
        self.source.calls(method).filter(move |it| it.word.text == whole)
    }

    /// Reads a map of a topic's configs, or the variable that holds one. A map that is out of sight gives an unknown entry.
    fn topic_configs(self, map: &[Token]) -> Vec<Given> {
        let mut configs = self.config_pairs(map);
        if let [word] = map
            && let Some((scope, variable)) = self.definition(word)
        {
            configs = scope.config_pairs(&variable.value);
            let is_between = |it: &Call<'_>| (variable.line..=word.line).contains(&it.word.line);
            for put in scope.calls_on(&variable.name, "put").filter(is_between) {
                if let [[key], value] = put.arguments[..] {
                    configs.push(scope.topic_config(key, value));
                }
            }
        }

        if configs.is_empty() {
            configs.extend(map.first().map(|it| self.unknown_config("the map of a topic's configs", it)));
        }
        configs
    }

    fn config_pairs(self, tokens: &[Token]) -> Vec<Given> {
        let is_name = |it: &Token| match it.kind {
            Kind::Text => {
                it.text.contains('.') && it.text.bytes().all(|it| it.is_ascii_lowercase() || it == b'.')
            }
            _ => it.name().ends_with("_CONFIG"),
        };
        let pair = |at: usize| match &tokens[at..] {
            [key, mark, value @ ..] if is_name(key) && (mark.is(",:") || mark.text == "to") => {
                Some(self.topic_config(key, &value[..expression(value, ",")]))
            }
            _ => None,
        };
        (0..tokens.len()).filter_map(pair).collect()
    }

    fn topic_config(self, key: &Token, value: &[Token]) -> Given {
        let name = topic_config_name(key);
        let policy = value.first().and_then(|it| it.name().strip_prefix("CLEANUP_POLICY_"));
        let unknown = self.unknown_config(&name, key).setting;
        let mut setting = match policy {
            Some(policy) => Setting { value: policy.to_lowercase(), ..unknown },
            None => self.value(value).unwrap_or(unknown),
        };
        if setting.key.is_empty() {
            setting.key.clone_from(&name);
        }
        Given { name, setting }
    }

    fn unknown_config(self, name: &str, at: &Token) -> Given {
        let setting =
            Setting { key: name.to_owned(), value: UNKNOWN.to_owned(), place: self.source.place(at) };
        Given { name: name.to_owned(), setting }
    }
}

/// Turns `TopicConfig.RETENTION_MS_CONFIG` into `retention.ms`.
fn topic_config_name(token: &Token) -> String {
    if token.kind == Kind::Text {
        return token.text.clone();
    }
    token.name().trim_end_matches("_CONFIG").replace("IN_SYNC", "INSYNC").replace('_', ".").to_lowercase()
}

/// Returns the placeholder in an expression such as `#{'${topics}'.split(',')}`.
fn without_spring_expression(text: &str) -> &str {
    text.strip_prefix("#{'").and_then(|rest| rest.split('\'').next()).unwrap_or(text)
}
