//! The options of a run. Each is declared here, and its flag, its place in a link and its words in a `repeat`
//! command follow from that.
//!
//! To add one, give [`RunSpec`] a field, declare the option, and put it into [`ALL`]. Files and addresses (a corpus,
//! alerts, a real cluster) are not listed: no link can hold them, and a command has to locate them.

use std::fmt::Display;
use std::str::FromStr;

use trial_scenarios::ProtocolChoice;
use trial_text::dashed;
use trial_world::Wire;

use super::{EngineKind, RunSpec};

/// One option of a run.
pub struct RunOption {
    /// The flag, with its dashes.
    pub flag: &'static str,
    /// The text in `--help`; empty for a hidden flag.
    pub help: &'static str,
    /// The values that the flag takes.
    pub takes: Takes,
    /// Its place in a link.
    pub in_link: InLink,
    /// Gives a spec one value, or says what is wrong with the value.
    pub set: fn(&mut RunSpec, &str) -> Result<(), String>,
    /// Returns the values that a spec has, with any secrets. There are none if it has the default.
    pub values: fn(&RunSpec) -> Vec<String>,
}

/// The values of a flag. The first field stands for them in the help.
#[derive(Clone, Copy)]
pub enum Takes {
    /// None. A switch that is on has the value `true`.
    Nothing,
    /// One value.
    One(&'static str),
    /// One of these names, each of which has its help.
    OneOf(&'static str, &'static [(&'static str, &'static str)]),
    /// One value each time that the flag is given.
    Many(&'static str),
    /// The same, or several with commas between them.
    List(&'static str),
    /// A list of whole numbers.
    Numbers(&'static str),
}

/// The place of an option in a link.
#[derive(Clone, Copy)]
pub enum InLink {
    /// This key of the link's JSON. Released links have it, so it must not change.
    Key(&'static str),
    /// The link's variant.
    Variant,
    /// None, since the run is the same without it.
    Dropped,
    /// None, and a run with this option has no link.
    Refused,
}

/// The options of `trial run`, in the order in which commands give them.
pub const ALL: &[RunOption] = &[
    KAFKA,
    PROMISE,
    SURVIVE,
    FAIL_ON_KAFKA_BUGS,
    GROUP_PROTOCOL,
    TRANSACTION_VERSION,
    ENGINE,
    FIX_BUGS,
    ALLOW,
    BUG,
    NEMESIS,
    SET,
    WITHOUT_FAULT,
    WIRE,
    STRICT,
];
/// The options that edit a scenario.
pub const EDITS: &[RunOption] = &[SET, WITHOUT_FAULT];
/// The options of `trial replay`. A session has all others in its file.
pub const OF_REPLAY: &[RunOption] = &[ALLOW, SET, WITHOUT_FAULT, STRICT];

/// The version of Kafka.
pub const KAFKA: RunOption = RunOption {
    flag: "--kafka",
    help: "The version of Kafka to behave like, from 3.9 to 4.4. Defaults to the scenario's, or else 4.1",
    takes: Takes::One("VERSION"),
    in_link: InLink::Key("kafka"),
    set: |spec, text| parsed(text).map(|kafka| spec.changes.kafka = Some(kafka)),
    values: |spec| texts(spec.changes.kafka.map(|kafka| kafka.name())),
};

/// The promise.
pub const PROMISE: RunOption = RunOption {
    flag: "--promise",
    help: "The guarantee to check: exactly-once, at-least-once or at-most-once. You can add terms, as in \
           \"exactly-once, ordered, recover in 30s\"",
    takes: Takes::One("PROMISE"),
    in_link: InLink::Key("promise"),
    set: |spec, text| parsed(text).map(|terms| spec.changes.promise = Some(terms)),
    values: |spec| texts(spec.changes.promise),
};

/// The failure under which the promise must hold.
pub const SURVIVE: RunOption = RunOption {
    flag: "--survive",
    help: "The most that may fail at once under the guarantee: broker (the default), zone, none, or a number \
           of brokers",
    takes: Takes::One("FAILURE"),
    in_link: InLink::Key("survive"),
    set: |spec, text| parsed(text).map(|failure| spec.changes.survive = Some(failure)),
    values: |spec| texts(spec.changes.survive),
};

/// Keeps a run red whose promise only Kafka broke.
pub const FAIL_ON_KAFKA_BUGS: RunOption = RunOption {
    flag: "--fail-on-kafka-bugs",
    help: "Fail even if only a known bug of Kafka breaks the guarantee",
    takes: Takes::Nothing,
    in_link: InLink::Key("fail_on_kafka_bugs"),
    set: |spec, text| parsed(text).map(|is_on| spec.changes.fail_on_kafka_bugs = is_on),
    values: |spec| only_if(spec.changes.fail_on_kafka_bugs, "true"),
};

/// The variant's `group.protocol`.
pub const GROUP_PROTOCOL: RunOption = RunOption {
    flag: "--group-protocol",
    help: "Run the variant with this consumer group protocol. Defaults to the first listed in the scenario's \
           [variants]",
    takes: Takes::OneOf(
        "PROTOCOL",
        &[
            ("classic", "JoinGroup and SyncGroup"),
            ("consumer", "KIP-848"),
            ("mixed", "Clients alternate between the two"),
        ],
    ),
    in_link: InLink::Variant,
    set: |spec, text| {
        let all = [ProtocolChoice::Classic, ProtocolChoice::Consumer, ProtocolChoice::Mixed];
        spec.variant.group_protocol = Some(all.into_iter().find(|it| it.name() == text).ok_or(UNLISTED)?);
        Ok(())
    },
    values: |spec| texts(spec.variant.group_protocol.map(|protocol| protocol.name())),
};

/// The variant's `transaction.version`.
pub const TRANSACTION_VERSION: RunOption = RunOption {
    flag: "--transaction-version",
    help: "Run the variant with this transaction.version feature level (KIP-890)",
    takes: Takes::One("1|2"),
    in_link: InLink::Variant,
    set: |spec, text| {
        let level = text.parse().ok().filter(|level| matches!(level, 1 | 2));
        spec.variant.transaction_version = Some(level.ok_or("expected 1 or 2")?);
        Ok(())
    },
    values: |spec| texts(spec.variant.transaction_version),
};

const ENGINE: RunOption = RunOption {
    flag: "--engine",
    help: "The engine to run on. If it does not support the scenario, you get an error before the run starts. \
           [default: world]",
    takes: Takes::OneOf(
        "ENGINE",
        &[
            ("world", "Trial's deterministic simulator"),
            ("turmoil", "Turmoil's simulated sockets, in virtual time"),
            ("tcp", "Loopback sockets, in real time"),
        ],
    ),
    in_link: InLink::Refused,
    set: |spec, text| {
        let all = [EngineKind::World, EngineKind::Turmoil, EngineKind::Tcp];
        spec.engine = all.into_iter().find(|it| it.name() == text).ok_or(UNLISTED)?;
        Ok(())
    },
    values: |spec| only_if(matches!(spec.engine, EngineKind::Turmoil | EngineKind::Tcp), spec.engine.name()),
};

/// The faults of Kafka to fix.
pub const FIX_BUGS: RunOption = RunOption {
    flag: "--fix-bugs",
    help: "Fix these known bugs of Apache Kafka (see `trial list --kafka-bugs`), or `all` of them",
    takes: Takes::List("BUG,..."),
    in_link: InLink::Key("mend"),
    set: |spec, text| parsed(text).map(|name| spec.changes.fix_bugs.push(name)),
    values: |spec| texts(spec.changes.fix_bugs.iter().map(|name| dashed(name))),
};

/// The causes that do not fail a run.
pub const ALLOW: RunOption = RunOption {
    flag: "--allow",
    help: "Accept these in a pass: lost-records, unread-records, power-loss, unclean-election, disks-destroyed, \
           damaged-file, kafka-bugs or one such bug, or a kind of gap that an inconclusive verdict names",
    takes: Takes::List("KIND,..."),
    in_link: InLink::Key("allow"),
    set: |spec, text| parsed(text).map(|name| spec.changes.allow.push(name)),
    values: |spec| texts(spec.changes.allow.iter().map(|name| dashed(name))),
};

/// The bug to put back.
pub const BUG: RunOption = RunOption {
    flag: "--bug",
    help: "Put back a fixed bug of Apache Kafka (see `trial list --fixed-bugs`). Needs a special build",
    takes: Takes::One("NAME"),
    in_link: InLink::Refused,
    set: |spec, text| parsed(text).map(|bug| spec.changes.bug = Some(bug)),
    values: |spec| texts(spec.changes.bug.map(|bug| bug.name())),
};

/// Random faults.
pub const NEMESIS: RunOption = RunOption {
    flag: "--nemesis",
    help: "Replace the scenario's faults with random ones, drawn from the seed",
    takes: Takes::Nothing,
    in_link: InLink::Key("nemesis"),
    set: |spec, text| parsed(text).map(|is_on| spec.changes.nemesis = is_on),
    values: |spec| only_if(spec.changes.nemesis, "true"),
};

/// The configs and fields to change.
pub const SET: RunOption = RunOption {
    flag: "--set",
    help: "Change a Kafka config (acks=1) or a field of the scenario (cluster.nodes=5). Can be repeated",
    takes: Takes::Many("KEY=VALUE"),
    in_link: InLink::Key("set"),
    set: |spec, text| parsed(text).map(|setting| spec.changes.set.push(setting)),
    values: |spec| texts(&spec.changes.set),
};

/// The faults to leave out.
pub const WITHOUT_FAULT: RunOption = RunOption {
    flag: "--without-fault",
    help: "Leave out the fault with this number, counted from 1. Can be repeated",
    takes: Takes::Numbers("N"),
    in_link: InLink::Key("without_faults"),
    set: |spec, text| parsed(text).map(|number| spec.changes.without_faults.push(number)),
    values: |spec| texts(&spec.changes.without_faults),
};

const WIRE: RunOption = RunOption {
    flag: "--wire",
    help: "Message format between nodes on the world engine. Both formats give the same trace hash. \
           [default: typed]",
    takes: Takes::OneOf(
        "WIRE",
        &[("typed", "Passed as typed values"), ("bytes", "Encoded and decoded, as on a socket")],
    ),
    in_link: InLink::Dropped,
    set: |spec, text| {
        spec.wire = match text {
            "bytes" => Wire::Bytes,
            "typed" => Wire::Typed,
            _ => return Err(UNLISTED.into()),
        };
        Ok(())
    },
    values: |spec| only_if(spec.wire == Wire::Bytes, "bytes"),
};

/// Refuses a pass with reservations.
pub const STRICT: RunOption = RunOption {
    flag: "--strict",
    help: "Also exit with 2 if a pass has a warning that --allow does not name, such as loss-allowed",
    takes: Takes::Nothing,
    in_link: InLink::Dropped,
    set: |spec, text| parsed(text).map(|is_on| spec.strict = is_on),
    values: |spec| only_if(spec.strict, "true"),
};

const UNLISTED: &str = "expected one of the names that --help lists";

impl RunSpec {
    /// Lists the options in which it differs from the default.
    pub fn given_options(&self) -> Vec<&'static RunOption> {
        ALL.iter().filter(|option| !(option.values)(self).is_empty()).collect()
    }

    /// Adds the options of `later`, as if its flags came last: its single values win, and lists are joined.
    ///
    /// # Errors
    /// The problem with a value that no flag could have given.
    pub fn add_options(&mut self, later: &RunSpec) -> Result<(), String> {
        for option in ALL {
            for value in (option.values)(later) {
                (option.set)(self, &value)?;
            }
        }
        Ok(())
    }
}

fn parsed<T: FromStr<Err: Display>>(text: &str) -> Result<T, String> {
    text.parse().map_err(|error: T::Err| error.to_string())
}

fn texts(values: impl IntoIterator<Item: Display>) -> Vec<String> {
    values.into_iter().map(|value| value.to_string()).collect()
}

fn only_if(is_given: bool, value: &str) -> Vec<String> {
    texts(is_given.then_some(value))
}
