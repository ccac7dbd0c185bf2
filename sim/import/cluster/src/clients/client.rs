//! One producer or consumer of the user's, and the settings that are in force for it.

use trial_client::properties::{ClientKind, Translation, advice_if_unknown, unobeyed};
use trial_sorted::SortedMap;
use trial_text::folded;

use super::libraries::Library;
use super::settings::{Setting, UNKNOWN};
use super::{Clients, Given};
use crate::Place;
use crate::notes::Gap;

pub(super) const ACKS: &str = "acks";
pub(super) const AUTO_COMMIT: &str = "enable.auto.commit";
pub(super) const ISOLATION: &str = "isolation.level";
pub(super) const RESET: &str = "auto.offset.reset";
pub(crate) const STORE: &str = "enable.auto.offset.store";
pub(super) const AT_RUN_TIME: &str = "gets its value at run time (write the value there, or in .env)";
const KAFKA: &str = "Kafka's";
pub(super) const IDEMPOTENCE: &str = "enable.idempotence";
pub(super) const IN_FLIGHT: &str = "max.in.flight.requests.per.connection";

/// The settings that decide what is delivered, each with the value that stands in if the user's is unknown.
const SAFE: [(ClientKind, &str, &str); 6] = [
    (ClientKind::Producer, ACKS, "all"),
    (ClientKind::Producer, IDEMPOTENCE, "true"),
    (ClientKind::Consumer, RESET, "earliest"),
    (ClientKind::Consumer, AUTO_COMMIT, "false"),
    (ClientKind::Consumer, STORE, "false"),
    (ClientKind::Consumer, ISOLATION, "read_committed"),
];
/// Their defaults in Java's client, unless [`Client::new`] sets them.
const DEFAULTS: [(&str, &str); 4] =
    [(ACKS, "all"), (IDEMPOTENCE, "true"), (AUTO_COMMIT, "true"), (ISOLATION, "read_uncommitted")];
/// Their values, each with the words that libraries have for it, as [`folded`] gives them.
const WORDS: [(&str, &str, &str); 8] = [
    (ACKS, "0", "0 none noresponse requirenone"),
    (ACKS, "1", "1 leader waitforlocal requireone"),
    (ACKS, "all", "all waitforall requireall"),
    (RESET, "earliest", "earliest smallest beginning"),
    (RESET, "latest", "latest largest"),
    (RESET, "none", "none"),
    (ISOLATION, "read_committed", "readcommitted"),
    (ISOLATION, "read_uncommitted", "readuncommitted"),
];
/// The other settings that can decide it. Their defaults stand in.
const DECIDING: &str = "retries message.send.max.retries max.in.flight.requests.per.connection delivery.timeout.ms \
    message.timeout.ms max.poll.interval.ms session.timeout.ms";
/// The values that put records at risk, the worst last.
pub(super) const RISKY: [(&str, &str); 9] = [
    (IDEMPOTENCE, "false"),
    ("retries", "0"),
    ("acks", "1"),
    ("acks", "0"),
    ("isolation.level", "read_uncommitted"),
    ("enable.auto.commit", "true"),
    (STORE, "true"),
    ("auto.offset.reset", "none"),
    ("auto.offset.reset", "latest"),
];
/// The starts of the names that are never copied: secrets, and the ids that a workload has in other ways.
const NOT_COPIED: [&str; 5] = ["sasl", "ssl", "security", "clientid", "clientrack"];

/// The way in which a setting is added to a client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Spelling {
    /// Below `spring.kafka.producer` or `spring.kafka.consumer`.
    SpringBoot,
    /// Kafka's name after this prefix.
    Prefixed(String),
    /// An entry of a map in source code.
    Code,
    /// A property of .NET's classes.
    DotNet,
}

/// The source of a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Origin {
    Set(Setting),
    /// The default of a library or framework, such as `librdkafka's`.
    Default(&'static str),
    /// Trial's stand-in for a value that this setting gets at run time.
    Unknown(Setting),
    /// Trial's stand-in for a value that only a run of the code could show.
    Unseen,
    /// The client was seen to run with it.
    Seen {
        /// The dump, if that is in production's log.
        log: Option<Place>,
        /// False for a default.
        is_given: bool,
    },
}

/// A value that is in force.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct InForce {
    pub value: String,
    pub origin: Origin,
}

/// The way in which a consumer keeps its position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Offsets {
    Committed,
    /// It has a new group at each start, and so wants only the records that come while it runs.
    Anonymous,
    /// It never commits.
    Dropped,
}

#[derive(Clone, Debug)]
pub(crate) struct Client {
    /// The application.
    pub owner: String,
    pub kind: ClientKind,
    /// Empty if the files do not tell.
    pub topics: Vec<String>,
    pub group: Option<String>,
    pub offsets: Offsets,
    pub count: u32,
    /// True for a producer with transactions, and for a consumer whose offsets are committed in one.
    pub is_transactional: bool,
    /// A consumer and a producer of one owner with the same link are the two ends of one function.
    pub link: Option<String>,
    /// The settings by Java's names, without those that have Java's default.
    pub config: SortedMap<String, InForce>,
    /// The place for a new setting.
    pub home: Place,
    pub spelling: Spelling,
    pub library: Library,
    /// True if its settings are not all from one exact source, and so need not fit together.
    pub is_partial: bool,
    /// The constructor that builds it or its factory, unless a framework does.
    pub built_at: Option<Place>,
    /// The listener that it serves.
    pub listens_at: Option<Place>,
    /// The code that decides its settings, if Trial cannot read them.
    pub unseen_at: Option<Place>,
    /// All values that such code states.
    pub stated: Vec<(String, InForce)>,
}

impl Client {
    /// Starts a client with the defaults of Java's.
    pub fn new(owner: &str, kind: ClientKind, home: Place, spelling: Spelling) -> Client {
        let mut client = Client {
            owner: owner.to_owned(),
            kind,
            topics: Vec::new(),
            group: None,
            offsets: Offsets::Committed,
            count: 1,
            is_transactional: false,
            link: None,
            config: SortedMap::new(),
            home,
            spelling,
            library: Library::Java,
            is_partial: false,
            built_at: None,
            listens_at: None,
            unseen_at: None,
            stated: Vec::new(),
        };
        // A scenario without a promise has a kinder default.
        client.default_to(KAFKA, &[], &[("auto.offset.reset", "latest")]);
        client
    }

    /// Takes the defaults for its kind.
    pub fn default_to(&mut self, whose: &'static str, producer: &[(&str, &str)], consumer: &[(&str, &str)]) {
        for (name, value) in if self.kind == ClientKind::Producer { producer } else { consumer } {
            let in_force = InForce { value: (*value).to_owned(), origin: Origin::Default(whose) };
            self.config.insert((*name).to_owned(), in_force);
        }
    }

    /// Returns false for a consumer that no guarantee is checked for.
    pub fn is_judged(&self) -> bool {
        self.offsets != Offsets::Anonymous
    }

    pub fn value(&self, name: &str) -> Option<&str> {
        self.config.get(name).map(|it| it.value.as_str())
    }

    /// Returns the value in force of a setting that decides, in one spelling.
    pub(super) fn effective(&self, name: &str) -> Option<&str> {
        // Java's client gives up its default idempotence for a weaker `acks`.
        if name == IDEMPOTENCE && !self.config.contains_key(name) && self.effective(ACKS) != Some("all") {
            return Some("false");
        }

        let default = DEFAULTS.iter().find(|(own, _)| *own == name).map(|(_, value)| *value);
        self.value(name).map(|value| plain_value(name, value).unwrap_or(value)).or(default)
    }

    /// Returns true if a run could not tell the two apart.
    pub(super) fn is_like(&self, other: &Client) -> bool {
        let values =
            |it: &Client| Vec::from_iter(it.config.iter().map(|(name, it)| (name.clone(), it.value.clone())));
        (&self.owner, self.kind, &self.topics, &self.group, &self.link)
            == (&other.owner, other.kind, &other.topics, &other.group, &other.link)
            && (self.offsets, self.is_transactional) == (other.offsets, other.is_transactional)
            && values(self) == values(other)
    }

    /// Applies settings, of which later ones win. `clients` gets the notes.
    pub(super) fn apply(&mut self, given: impl IntoIterator<Item = Given>, clients: &mut Clients) {
        for Given { name, setting } in given {
            let bare = folded(name.trim_end_matches("_CONFIG"));
            clients.understood.insert(setting.place.clone());

            match (self.kind, bare.as_str()) {
                (ClientKind::Consumer, "groupid") => self.join(&setting),
                (ClientKind::Producer, "transactionalid" | "transactionidprefix") => {
                    self.is_transactional = !setting.value.is_empty();
                }
                _ if setting.value.is_empty() || !is_copied(&name) => {}
                _ if !setting.is_known() && DECIDING.split_whitespace().any(|it| folded(it) == bare) => {
                    let Setting { key, place, .. } = setting;
                    clients
                        .assume(Gap::Setting, format!("the default for {key}, since {place} {AT_RUN_TIME}"));
                }
                _ if !setting.is_known() => self.stand_in(&bare, setting),
                _ => self.set(name, setting, clients),
            }
        }
    }

    /// Applies the settings that a framework hands to Java's client as they are written.
    pub(super) fn apply_as_written(&mut self, mut given: Vec<Given>, clients: &mut Clients) {
        given.retain(|Given { name, setting }| {
            let Some((meant, _)) = self.translated(name, &setting.value) else { return true };
            let is_obeyed = meant == *name;
            if !is_obeyed {
                let Setting { key, place, .. } = setting;
                clients
                    .notes
                    .harmless()
                    .push(format!("{place}: Java's client ignores {key}; it knows only {meant}"));
            }
            is_obeyed
        });
        self.apply(given, clients);
    }

    /// Gives it safe values, since the code at `place` decides its own. Only the values that are `given` there count, and
    /// of two the less safe, since Trial cannot tell which line runs.
    pub(super) fn leave_open(&mut self, place: &Place, given: Vec<Given>) {
        for name in safety_names(self.kind)
            .filter(|name| *name != STORE || self.library.is_librdkafka())
            .collect::<Vec<_>>()
        {
            self.make_unseen(name);
        }

        let mut config = std::mem::take(&mut self.config);
        for one in given {
            let is_followed = one.setting.value != UNKNOWN;
            self.apply([one], &mut Clients::default());
            for (name, mut it) in std::mem::take(&mut self.config).into_iter().filter(|_| is_followed) {
                it.value = plain_value(&name, &it.value).map_or(it.value.clone(), str::to_owned);
                if config.get(&name).is_none_or(|known| {
                    known.origin == Origin::Unseen || risk(&name, &known.value) <= risk(&name, &it.value)
                }) {
                    config.insert(name.clone(), it.clone());
                }
                self.stated.push((name, it));
            }
        }

        self.config = config;
        self.unseen_at = Some(place.clone());
        self.is_partial = true;
    }

    pub(super) fn make_unseen(&mut self, name: &str) {
        if let Some((.., safe)) = SAFE.iter().find(|(_, own, _)| *own == name) {
            self.config
                .insert(name.to_owned(), InForce { value: (*safe).to_owned(), origin: Origin::Unseen });
        }
    }

    /// Lists its values that put records at risk or are unknown.
    pub(super) fn risks(&self) -> Vec<String> {
        let mut risks = Vec::new();
        if !self.is_judged() {
            return risks;
        }

        for (name, InForce { value, origin }) in self.config.iter() {
            let what = match origin {
                Origin::Unknown(_) => format!("an unknown {name}"),
                _ if risk(name, value).is_some() => format!("{name}={value}"),
                _ => continue,
            };
            risks.push(what);
        }
        risks
    }

    /// Returns true if its files put records at risk by a value of their own.
    pub fn has_risky_setting(&self) -> bool {
        self.config
            .iter()
            .any(|(name, it)| matches!(it.origin, Origin::Set(_)) && risk(name, &it.value).is_some())
    }

    pub(super) fn join(&mut self, group: &Setting) {
        let is_random = ["random", "uuid"].iter().any(|word| group.value.to_lowercase().contains(word));
        self.offsets = if is_random && !group.is_known() { Offsets::Anonymous } else { Offsets::Committed };
        self.group = (group.is_known() && !group.value.is_empty()).then(|| group.value.clone());
    }

    /// Takes safe values for the settings that decide, since the user's are out of sight.
    pub(super) fn stand_in_for_all(&mut self, place: &Place) {
        for (_, name, _) in SAFE
            .iter()
            .filter(|(_, name, _)| *name != STORE || self.config.contains_key(STORE))
            .collect::<Vec<_>>()
        {
            let setting =
                Setting { key: (*name).to_owned(), value: UNKNOWN.to_owned(), place: place.clone() };
            self.stand_in(&folded(name), setting);
        }
    }

    fn stand_in(&mut self, bare: &str, setting: Setting) {
        if let Some((_, name, safe)) =
            SAFE.iter().find(|(kind, name, _)| *kind == self.kind && folded(name) == bare)
        {
            let in_force = InForce { value: (*safe).to_owned(), origin: Origin::Unknown(setting) };
            self.config.insert((*name).to_owned(), in_force);
        }
    }

    fn set(&mut self, name: String, setting: Setting, clients: &mut Clients) {
        // Clients pass such settings on to their serializers.
        if advice_if_unknown(self.kind, &name).is_some() {
            clients.understood.remove(&setting.place);
            return;
        }

        clients.not_obeyed.extend(unobeyed(self.kind, &name, &setting.value).map(str::to_owned));
        match self.translated(&name, &setting.value) {
            Some((name, _)) if !is_copied(&name) => {}
            Some((name, value)) if is_valid(&name, &value) => {
                self.config.insert(name, InForce { value, origin: Origin::Set(setting) });
            }
            None if Translation::new(self.kind, &[(name, setting.value.clone())]).refused.is_empty() => {}
            _ => clients.leave_out(&setting, "Trial's clients do not take its value"),
        }
    }

    /// Returns Java's name and value for a setting that has an effect.
    pub fn translated(&self, name: &str, value: &str) -> Option<(String, String)> {
        // A timeout may fit only beside others that are still to come.
        let lenient: &[(&str, &str)] = match self.kind {
            ClientKind::Producer => &[("request.timeout.ms", "1"), ("linger.ms", "0")],
            _ => &[("session.timeout.ms", "2147483647")],
        };
        [&[][..], lenient].into_iter().find_map(|others| {
            let pairs = [(name, value)].into_iter().chain(others.iter().copied());
            let pairs = Vec::from_iter(pairs.map(|(name, value)| (name.to_owned(), value.to_owned())));
            let mut all = Translation::new(self.kind, &pairs).properties.into_iter();
            all.find(|(_, (index, _))| *index == 0).map(|(name, (_, value))| (name, value))
        })
    }

    /// Settles the settings that depend on each other, and notes the values that Trial has made up.
    pub(super) fn finish(&mut self, clients: &mut Clients) {
        if self.kind == ClientKind::Producer {
            self.settle_transaction_timeout(clients);
            self.settle_idempotence(clients);
            self.settle_timeouts(clients);
        } else {
            self.settle_poll_interval(clients);
        }
        // No later start reads its commits, so none can come too early.
        if self.offsets == Offsets::Anonymous {
            self.config.remove(STORE);
        }
        if self.offsets == Offsets::Dropped {
            self.config.retain(|name, _| !name.starts_with("group.") && name != "enable.auto.commit");
        }

        let pairs = Vec::from_iter(self.config.iter().map(|(name, it)| (name.clone(), it.value.clone())));
        for (index, _) in Translation::new(self.kind, &pairs).refused {
            if let Some(InForce { origin: Origin::Set(setting), .. }) = self.config.remove(&pairs[index].0) {
                clients.leave_out(&setting, "it contradicts another setting");
            }
        }

        for (_, InForce { origin, .. }) in &self.stated {
            if let Origin::Set(setting) = origin {
                clients.understood.insert(setting.place.clone());
            }
        }
        let mut unknown: SortedMap<&Place, Vec<String>> = SortedMap::new();
        for (name, InForce { value, origin }) in self.config.iter().filter(|_| self.is_judged()) {
            if let Origin::Unknown(setting) = origin {
                unknown.entry(&setting.place).or_default().push(format!("{name}={value}"));
            }
        }
        for (place, values) in unknown {
            clients.assume(Gap::Setting, format!("{}, since {place} {AT_RUN_TIME}", values.join(" and ")));
        }
    }

    /// Returns the line by which a reader knows it.
    pub(super) fn place(&self) -> &Place {
        self.listens_at.as_ref().or(self.built_at.as_ref()).unwrap_or(&self.home)
    }
}

/// Returns false for a name that must not reach the scenario, whatever prefix it has.
pub fn is_copied(name: &str) -> bool {
    let starts = [0].into_iter().chain(name.match_indices(['.', '_', '-']).map(|(at, _)| at + 1));
    !starts.map(|at| folded(&name[at..])).any(|rest| NOT_COPIED.iter().any(|it| rest.starts_with(it)))
}

/// Checks the values that a translation leaves to the scenario, whose error would name no file.
pub(crate) fn is_valid(name: &str, value: &str) -> bool {
    match name {
        IN_FLIGHT => value.parse().is_ok_and(|count: u32| (1..=1_000_000).contains(&count)),
        "enable.auto.commit" => value.parse::<bool>().is_ok(),
        _ => true,
    }
}

/// Returns true for a setting that decides what is delivered, under Java's name.
pub(super) fn is_safety(name: &str) -> bool {
    SAFE.iter().any(|(_, known, _)| *known == name)
}

pub(super) fn safety_names(kind: ClientKind) -> impl Iterator<Item = &'static str> {
    SAFE.iter().filter(move |(own, ..)| *own == kind).map(|(_, name, _)| *name)
}

/// Returns the value that a word stands for, if the setting is one of those and has such a value.
pub(super) fn plain_value(name: &str, word: &str) -> Option<&'static str> {
    let word = if word == "-1" { "all".to_owned() } else { folded(word) };
    if [IDEMPOTENCE, AUTO_COMMIT, STORE].contains(&name) {
        return ["true", "false"].into_iter().find(|it| *it == word);
    }
    let known = WORDS.iter().find(|(own, _, words)| *own == name && words.split(' ').any(|it| it == word));
    known.map(|(_, value, _)| *value)
}

/// Ranks a value by the harm that it can do. A safe one has no rank.
pub(super) fn risk(name: &str, value: &str) -> Option<usize> {
    RISKY.iter().position(|it| *it == (name, value))
}
