//! The suspects that are one row each: a condition, a clause, and one value to try.
//!
//! To add a kind of cause, add a row to [`RULES`], and a case to `tests/suspects.rs`.

use trial_node::CauseKind;

use super::sources::Case;
use super::suspect::{Change, Standing, Suspect};

/// A part of a setup that can do harm without deciding anything, so that no node leaves a note on it.
struct Rule {
    /// The name under which a proof lists it.
    name: &'static str,
    /// Gives its standing in a case to which it applies.
    standing: fn(&Case<'_>) -> Option<Standing>,
    /// Tells what it did.
    clause: &'static str,
    /// The key and value for `--set` that take it away.
    change: (&'static str, &'static str),
    /// A clause on the cost that no run shows.
    price: &'static str,
    trades_safety: bool,
}

const RULES: &[Rule] = &[
    // Brokers apply their limit to the compressed size.
    Rule {
        name: "compression.type=none",
        standing: |case| case.has_decided("max.message.bytes").then_some(Standing::Noted),
        clause: "a producer did not compress its batches",
        change: ("producer.compression.type", "gzip"),
        price: "producers need more CPU",
        trades_safety: false,
    },
    Rule {
        name: super::UNFLUSHED,
        standing: |case| {
            let lost_power = case.record.causes.iter().any(|cause| cause.name == CauseKind::PowerLoss.name());
            let is_linked = lost_power || case.blames(super::UNFLUSHED);
            case.harm.is_loss().then_some(if is_linked { Standing::Linked } else { Standing::Remedy })
        },
        clause: "the log was not flushed (flush.messages is not set)",
        change: ("flush.messages", "1"),
        price: "every write waits for the disk",
        trades_safety: false,
    },
];

/// The costs of a machine that an operator can do without. They are told before its capacities.
const MACHINES: &[Rule] = &[
    Rule {
        name: "machine.filesystem=ext4",
        standing: |case| {
            let filesystem = case.cluster.machine.filesystem.as_ref()?;
            if filesystem.trim().eq_ignore_ascii_case("ext4") { case.standing_of_machine() } else { None }
        },
        clause: "appends waited for the journal of the file system (machine.filesystem=ext4), as they do not on XFS",
        change: ("machine.filesystem", "xfs"),
        price: "each broker's disk has to be formatted anew",
        trades_safety: false,
    },
    Rule {
        name: "machine.tls=true",
        standing: |case| if case.cluster.machine.tls? { case.standing_of_machine() } else { None },
        clause: "encryption took the brokers' CPU time (machine.tls=true)",
        change: ("machine.tls", "false"),
        price: "traffic is no longer encrypted",
        trades_safety: true,
    },
];

/// The rules that explain why another setting decided something, and so are told before that setting.
const BEFORE_SETTINGS: &[Rule] = &[Rule {
    name: "message.timestamp.type=CreateTime",
    standing: |case| case.has_decided("retention.ms").then_some(Standing::Noted),
    clause: "retention counted from the records' own old timestamps (message.timestamp.type=CreateTime)",
    change: ("message.timestamp.type", "LogAppendTime"),
    price: "records lose their own timestamps",
    trades_safety: false,
}];

pub(super) fn suspects(case: &Case<'_>) -> Vec<Suspect> {
    RULES.iter().filter_map(|rule| rule.suspect(case)).collect()
}

pub(super) fn of_machines(case: &Case<'_>) -> Vec<Suspect> {
    MACHINES.iter().filter_map(|rule| rule.suspect(case)).collect()
}

pub(super) fn before_settings(case: &Case<'_>) -> Vec<Suspect> {
    BEFORE_SETTINGS.iter().filter_map(|rule| rule.suspect(case)).collect()
}

impl Rule {
    fn suspect(&self, case: &Case<'_>) -> Option<Suspect> {
        let standing = (self.standing)(case)?;
        let (key, value) = self.change;
        let change =
            Change { trades_safety: self.trades_safety, ..Change::setting(key, value).costing(self.price) };
        Some(Suspect::setting(self.name, self.clause.to_owned(), standing, vec![change]))
    }
}
