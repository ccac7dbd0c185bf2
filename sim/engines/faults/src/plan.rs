//! A fault plan: faults with their times, in the form of a scenario's `[[fault]]` tables.

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize, de};
use trial_node::{Span, Time};
use trial_sorted::Sort;

use crate::aim::{Point, Trigger};
use crate::fault::Fault;
use crate::syntax::{EntryForm, FaultKind};
use crate::target::{Hosts, Target};

/// One fault of a plan: what, when, for how long, how often.
///
/// ```toml
/// [[fault]]
/// at = "20s"
/// power_off = { leader_of = "orders-0" }
/// for = "10s"
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "schemars", schemars(with = "EntryForm<T>"))]
#[serde(into = "EntryForm<T>", bound(serialize = "T: Clone + Serialize"))]
pub struct FaultEntry<T = Target> {
    /// The time of the first injection, from the start of the run. With a trigger, the time at which that is armed.
    pub at: Span,
    /// The cluster in which its roles, topics and groups are looked up. `None` means the first.
    pub cluster: Option<String>,
    /// The request at which the fault strikes. `lasts` then counts from the firing.
    pub when: Option<Trigger>,
    /// The fault to inject.
    pub fault: Fault<T>,
    /// The time until it heals. `None` means never, except that a restart continues as soon as the process
    /// has stopped.
    pub lasts: Option<Span>,
    /// The repetition schedule, if any.
    pub repeats: Option<Repeats>,
}

/// A fault that is injected several times.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Repeats {
    /// The interval between injections; at least as long as the fault lasts.
    pub every: Span,
    /// The total number of injections, at least 1.
    pub times: u32,
}

/// A list of faults: a scenario's `[[fault]]` tables, or a file that holds nothing else.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(
    deny_unknown_fields,
    bound(deserialize = "T: Default + Deserialize<'de>", serialize = "T: Clone + Serialize")
)]
pub struct FaultPlan<T = Target> {
    /// The faults, in the order in which they are written.
    #[serde(rename = "fault", default = "Vec::new", skip_serializing_if = "Vec::is_empty")]
    pub entries: Vec<FaultEntry<T>>,
}

/// A scheduled injection or healing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Moment {
    /// The scheduled time.
    pub at: Time,
    /// The index of the plan entry.
    pub entry: usize,
    /// The repetition, counted from 0.
    pub repetition: u32,
    /// The action to take.
    pub what: FaultAction,
}

/// The action of a [`Moment`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FaultAction {
    /// Heal what was injected.
    Heal,
    /// Resolve the targets and inject it, or arm its trigger.
    Inject,
}

/// An invalid `[[fault]]` table.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum FaultPlanError {
    /// The table names no fault.
    #[error("this table names no fault; add one of {}", FaultKind::ALL.map(FaultKind::name).join(", "))]
    NoFault,
    /// The table names several faults.
    #[error("{first} and {second} in one fault: give each its own [[fault]] table")]
    TwoFaults {
        /// The first fault's key.
        first: &'static str,
        /// The second fault's key.
        second: &'static str,
    },
    /// `every` without `times`, or the other way round.
    #[error("every and times belong together: give both or neither")]
    HalfRepeats,
    /// A value out of its range.
    #[error("{key}: {what}")]
    Value {
        /// The key.
        key: &'static str,
        /// The problem and its fix.
        what: String,
    },
}

impl<T> Default for FaultPlan<T> {
    fn default() -> Self {
        FaultPlan { entries: Vec::new() }
    }
}

impl<T> FaultEntry<T> {
    /// A fault that happens once.
    pub fn once(at: Span, fault: Fault<T>, lasts: Option<Span>) -> FaultEntry<T> {
        FaultEntry { at, cluster: None, when: None, fault, lasts, repeats: None }
    }
}

/// The fault, and its trigger if it has one.
impl<T: fmt::Display> fmt::Display for FaultEntry<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.fault.fmt(f)?;
        self.when.iter().try_for_each(|when| write!(f, ", {when}"))
    }
}

impl<T> FaultPlan<T> {
    /// Lists all injections and healings by time. Ties go to healings, then follow plan order. An aimed fault
    /// is only armed: nobody knows yet when it heals.
    pub fn schedule(&self) -> Vec<Moment> {
        let mut moments = Vec::new();
        for (entry, fault) in self.entries.iter().enumerate() {
            let repeats = fault.repeats.unwrap_or(Repeats { every: Span::ZERO, times: 1 });
            let lasts = match fault.fault {
                _ if fault.when.is_some() => None,
                Fault::Restart(_) => Some(fault.lasts.unwrap_or(Span::ZERO)),
                _ if fault.fault.is_instant() => None,
                _ => fault.lasts,
            };
            for repetition in 0..repeats.times {
                let at = Time::ZERO + fault.at + repeats.every.times(u64::from(repetition));
                moments.push(Moment { at, entry, repetition, what: FaultAction::Inject });
                moments.extend(lasts.map(|lasts| Moment {
                    at: at + lasts,
                    entry,
                    repetition,
                    what: FaultAction::Heal,
                }));
            }
        }
        // Stable; a fault without a duration is injected and healed at one instant, in that order.
        moments.stable_sort_by_key(|m| {
            let instant_heal = m.what == FaultAction::Heal
                && self.entries[m.entry].lasts.is_none_or(|lasts| lasts == Span::ZERO);
            (m.at, if instant_heal { FaultAction::Inject } else { m.what })
        });
        moments
    }

    /// The time of the last injection or healing; zero for an empty plan.
    pub fn last_heal(&self) -> Time {
        self.schedule().last().map_or(Time::ZERO, |moment| moment.at)
    }
}

impl<T: Clone + Serialize> FaultPlan<T> {
    /// Formats the plan as `[[fault]]` tables, with each fault on one line.
    pub fn to_toml(&self) -> String {
        let mut text = String::new();
        for entry in &self.entries {
            let table = toml::Table::try_from(entry).expect("a fault is made of tables, text and numbers");
            let kind = entry.fault.kind().name();
            let lines = ["at", "cluster", "when", kind, "heal", "for", "every", "times"].into_iter();
            let lines = lines.filter_map(|key| Some(format!("{key} = {}\n", table.get(key)?)));
            let blank = if text.is_empty() { "" } else { "\n" };
            text.push_str(&format!("{blank}[[fault]]\n{}", lines.collect::<String>()));
        }
        text
    }
}

impl From<FaultPlan<Hosts>> for FaultPlan<Target> {
    fn from(plan: FaultPlan<Hosts>) -> Self {
        let target = |hosts: &Hosts| -> Result<Target, std::convert::Infallible> {
            if let Some(place) = hosts.place() {
                return Ok(place.clone());
            }
            let mut names: Vec<_> = hosts.names().iter().cloned().map(Target::Host).collect();
            Ok(if names.len() == 1 { names.remove(0) } else { Target::Many(names) })
        };
        let entries = plan.entries.into_iter().map(|entry| {
            let Ok(fault) = entry.fault.map(target);
            let FaultEntry { at, cluster, when, lasts, repeats, .. } = entry;
            FaultEntry { at, cluster, when, fault, lasts, repeats }
        });
        FaultPlan { entries: entries.collect() }
    }
}

pub(crate) fn value(key: &'static str, what: impl Into<String>) -> FaultPlanError {
    FaultPlanError::Value { key, what: what.into() }
}

impl<'de, T: Default + Deserialize<'de>> Deserialize<'de> for FaultEntry<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let form = EntryForm::deserialize(deserializer)?;
        if form.at.is_none() && form.when.is_none() && !form.needs_trigger() {
            return Err(de::Error::missing_field("at"));
        }
        form.try_into().map_err(de::Error::custom)
    }
}

impl<T: Default> TryFrom<EntryForm<T>> for FaultEntry<T> {
    type Error = FaultPlanError;

    fn try_from(mut form: EntryForm<T>) -> Result<Self, FaultPlanError> {
        let mut faults = form.take_faults()?.into_iter();
        let mut fault = faults.next().ok_or(FaultPlanError::NoFault)?;
        if let Some(other) = faults.next() {
            return Err(FaultPlanError::TwoFaults {
                first: fault.kind().name(),
                second: other.kind().name(),
            });
        }

        match &form.when {
            Some(_) if form.every.is_some() || form.times.is_some() => {
                return Err(value(
                    "when",
                    "fires once; remove every and times, and write a fault for each nth",
                ));
            }
            Some(when) => when.admit(&fault)?,
            None if fault.kind().needs_trigger() => {
                let is_late = matches!(fault.kind(), FaultKind::DropResponse | FaultKind::DelayResponse);
                let point = if is_late { Point::After } else { Point::Before };
                let what = format!("needs a request to hit, as in when = {{ {point} = \"Produce\" }}");
                return Err(value(fault.kind().name(), what));
            }
            None => {}
        }

        let repeats = match (form.every, form.times) {
            (None, None) => None,
            (Some(every), Some(times)) => Some(Repeats { every, times }),
            _ => return Err(FaultPlanError::HalfRepeats),
        };
        if let Some(Repeats { every, times }) = repeats {
            if times == 0 {
                return Err(value("times", "must be at least 1"));
            }
            if form.lasts.is_some_and(|lasts| lasts > every) {
                return Err(value("every", "must not be shorter than for"));
            }
        }
        match (form.heal, &mut fault) {
            (None, _) => {}
            (heal, Fault::Exec(commands)) if form.lasts.is_some() => commands.heal = heal,
            (Some(_), Fault::Exec(_)) => {
                return Err(value("heal", "needs a duration, as in for = \"10s\""));
            }
            (Some(_), fault) => {
                let what =
                    format!("only exec needs it; {} heals by itself when for is over", fault.kind().name());
                return Err(value("heal", what));
            }
        }
        if fault.is_instant() && form.lasts.is_some() {
            return Err(value("for", "this fault has no duration; remove `for`"));
        }
        Ok(FaultEntry {
            at: form.at.unwrap_or(Span::ZERO),
            cluster: form.cluster,
            when: form.when,
            fault,
            lasts: form.lasts,
            repeats,
        })
    }
}

impl<T> From<FaultEntry<T>> for EntryForm<T> {
    fn from(entry: FaultEntry<T>) -> Self {
        let heal = if let Fault::Exec(commands) = &entry.fault { commands.heal.clone() } else { None };
        let (every, times) = entry.repeats.map(|repeats| (repeats.every, repeats.times)).unzip();
        let at = (entry.when.is_none() || entry.at > Span::ZERO).then_some(entry.at);
        EntryForm {
            at,
            cluster: entry.cluster,
            when: entry.when,
            heal,
            lasts: entry.lasts,
            every,
            times,
            ..EntryForm::new(entry.fault)
        }
    }
}
