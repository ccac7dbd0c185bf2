//! One step of a chain, and its name.

use std::fmt;
use std::str::FromStr;

use trial_client::errors;
use trial_node::Span;
use trial_text::quantity::{format_span, parse_span};
use trial_text::{folded, nearest};
use trial_wire::api::APIS;
use trial_wire::{ApiKey, ErrorCode};

use crate::tries::side;

/// A longer step would take too long to simulate.
const TIME_MAX: Span = Span::from_secs(24 * 3600);

/// A fault or a change of the input. Its name is like that of a try, as in `kill-after:EndTxn:5s`.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Step {
    pub verb: Verb,
    /// The request for which it waits.
    pub api: Option<ApiKey>,
    pub is_after: bool,
    pub role: Option<Role>,
    pub error: Option<ErrorCode>,
    /// The number of the request or commit that it hits, from 1.
    pub nth: u32,
    pub time: Option<Span>,
}

/// The things that a step must name.
#[derive(Clone, Copy, PartialEq)]
enum Part {
    Request,
    Role,
    Error,
    Time,
}

macro_rules! verbs {
    ($($verb:ident $name:literal [$($part:ident)*] $words:literal,)*) => {
        /// The kind of a step.
        #[derive(Clone, Copy, Debug, PartialEq)]
        pub(crate) enum Verb { $($verb),* }

        const VERBS: &[(Verb, &str, &[Part], &str)] = &[$((Verb::$verb, $name, &[$(Part::$part),*], $words)),*];
    };
}

verbs! {
    Cold "cold" [] "{who} started for the first time",
    Wait "wait" [Time] "{time} passed",
    Input "input" [] "input came",
    Steady "steady" [Time] "input came steadily for {time}",
    CommittedInput "committed-input" [] "input came in a transaction",
    AbortedInput "aborted-input" [] "a transaction in the input was aborted",
    EmptyTransaction "empty-transaction" [] "a transaction in the input was aborted before it had a record",
    Gaps "gaps" [] "compaction left gaps in the input",
    Kill "kill" [Time] "{who} was killed{at}",
    KillAtRisk "kill-at-risk" [Time] "{who} was killed as soon as its commits and its outputs disagreed",
    Restart "restart" [Time] "{who} was restarted{at}",
    Pause "pause" [Time] "{who} was frozen{at}{for}",
    Join "join" [] "a second member joined the group",
    Stall "stall" [Time] "some threads of {who} stalled for up to {time}",
    Late "late" [Request Time] "the answers to {api} were {time} late",
    LoseRequest "lose-request" [Request] "{api} never reached the broker{for}",
    LoseResponse "lose-response" [Request] "{api} got no answer{for}",
    Close "close" [Request] "a connection closed{at}{for}",
    Error "error" [Request Error] "{api} was answered with {error}{for}",
    SlowLink "slow-link" [Time] "the link to the brokers was {time} slower",
    Throttle "throttle" [Time] "the brokers throttled {who}{for}",
    BrokerKill "broker-kill" [Role Time] "{role} was killed{at}",
    BrokerRestart "broker-restart" [Role Time] "{role} was restarted{at}",
    BrokerPause "broker-pause" [Role Time] "{role} was frozen{at}{for}",
    BrokerCut "broker-cut" [Role Time] "{role} was cut off from {who}{at}{for}",
    BrokerGone "broker-gone" [Role] "{role} was killed and stayed down{at}",
    BrokerMove "broker-move" [] "all leaders and coordinators moved to other brokers",
    DatabaseDown "database-down" [Time] "the database refused connections{for}",
    DatabaseBreak "database-break-statement" [] "the connection to the database broke in the middle of write {nth} of a batch",
    DatabaseDrop "database-drop-commit" [] "the connection to the database broke just before commit {nth} of a batch",
    DatabaseLose "database-lose-answer" [] "the database's answer to commit {nth} of a batch was lost",
    HttpDown "http-down" [Time] "the HTTP service refused connections{for}",
    HttpError "http-error" [] "the HTTP service answered call {nth} of a batch with 503",
    HttpLose "http-lose-answer" [] "the HTTP service's answer to call {nth} of a batch was lost",
}

/// A broker, by its work for the application.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Role {
    /// That of the first partition of the output, or else of the input.
    Leader,
    InputLeader,
    GroupCoordinator,
    TransactionCoordinator,
    All,
}

pub(crate) const ROLES: [(Role, &str, &str); 5] = [
    (Role::Leader, "leader", "a partition's leader"),
    (Role::InputLeader, "input-leader", "a leader of the input"),
    (Role::GroupCoordinator, "group-coordinator", "the group's coordinator"),
    (Role::TransactionCoordinator, "transaction-coordinator", "the transaction's coordinator"),
    (Role::All, "all", "every broker"),
];

impl Verb {
    pub fn step(self) -> Step {
        let is_after = matches!(self, Verb::Late | Verb::LoseResponse);
        Step { verb: self, api: None, is_after, role: None, error: None, nth: 1, time: None }
    }

    pub fn lasting(self, seconds: u64) -> Step {
        self.step().during(Span::from_secs(seconds))
    }

    pub fn name(self) -> &'static str {
        VERBS[self as usize].1
    }

    pub fn hits_process(self) -> bool {
        matches!(self, Verb::Kill | Verb::KillAtRisk | Verb::Restart | Verb::Pause)
    }

    fn needs(self, part: Part) -> bool {
        VERBS[self as usize].2.contains(&part)
    }

    /// Returns true if it can wait for a request.
    pub fn can_aim(self) -> bool {
        self.needs(Part::Request)
            || self.needs(Part::Role)
            || (self.hits_process() && self != Verb::KillAtRisk)
    }
}

impl Step {
    /// Lists each verb with each role and request that it can take, but without errors and times.
    pub fn every_kind() -> Vec<Step> {
        let mut steps = Vec::new();
        for (verb, ..) in VERBS {
            let mut plain = vec![verb.step()];
            if verb.needs(Part::Role) {
                plain.extend(ROLES.map(|(role, ..)| verb.step().on(role)));
            }
            for step in plain {
                steps.push(step);
                if verb.can_aim() {
                    steps.extend(APIS.iter().flat_map(|api| [step.before(api.key), step.after(api.key)]));
                }
            }
        }
        steps
    }

    pub fn refusal(api: ApiKey, error: ErrorCode) -> Step {
        Step { error: Some(error), ..Verb::Error.step().before(api) }
    }

    pub fn before(self, api: ApiKey) -> Step {
        Step { api: Some(api), is_after: false, ..self }
    }

    pub fn after(self, api: ApiKey) -> Step {
        Step { api: Some(api), is_after: true, ..self }
    }

    pub fn on(self, role: Role) -> Step {
        Step { role: Some(role), ..self }
    }

    pub fn during(self, time: Span) -> Step {
        Step { time: Some(time), ..self }
    }

    /// Describes it in the past tense.
    pub fn words(&self, who: &str) -> String {
        let api = self.api.map_or("", |api| api.name());
        let time = self.time.map(|time| match time.as_millis() {
            millis if millis % 1000 == 0 => format!("{} s", millis / 1000),
            millis => format!("{millis} ms"),
        });
        let parts = [
            ("{at}", self.api.map(|_| format!(" just {} {api}", side(self.is_after)))),
            ("{for}", time.as_ref().map(|time| format!(" for {time}"))),
            ("{time}", time),
            ("{api}", Some(api.to_owned())),
            ("{nth}", Some(self.nth.to_string())),
            ("{role}", self.role.map(|role| ROLES[role as usize].2.to_owned())),
            ("{error}", self.error.map(|error| errors::name(error).to_owned())),
            ("{who}", Some(who.to_owned())),
        ];

        let mut words = VERBS[self.verb as usize].3.to_owned();
        for (gap, part) in parts {
            words = words.replace(gap, &part.unwrap_or_default());
        }
        words + if self.error.is_some() && self.is_after { " although it took effect" } else { "" }
    }

    /// The parts differ in their form, so they may come in any order.
    fn read_part(&mut self, text: &str) -> Result<(), String> {
        let takes_time = self.verb.needs(Part::Time) || self.verb.needs(Part::Request);
        let is_it = |name: &str| folded(name) == folded(text);
        let mut errors = (1..=i16::from(u8::MAX)).filter_map(ErrorCode::try_from_code);

        if let Ok(nth @ 1..) = text.parse() {
            self.nth = nth;
        } else if let Some(time) =
            parse_span(text).ok().filter(|it| takes_time && (Span::from_millis(1)..=TIME_MAX).contains(it))
        {
            self.time = Some(time);
        } else if let Some(api) = APIS.iter().find(|api| self.verb.can_aim() && is_it(api.key.name())) {
            self.api = Some(api.key);
        } else if let Some((role, ..)) = ROLES.iter().find(|it| self.verb.needs(Part::Role) && is_it(it.1)) {
            self.role = Some(*role);
        } else if let Some(error) = errors.find(|it| self.verb.needs(Part::Error) && is_it(errors::name(*it)))
        {
            self.error = Some(error);
        } else {
            return Err(format!(
                "{text:?} is no request, role, error or time that {} takes",
                self.verb.name()
            ));
        }
        Ok(())
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.verb.name())?;
        let has_usual_side = self.verb.needs(Part::Request)
            && self.verb != Verb::Close
            && self.is_after == self.verb.step().is_after;
        if self.api.is_some() && !has_usual_side {
            write!(f, "-{}", side(self.is_after))?;
        }

        let parts = [
            self.api.map(|api| api.name().to_owned()),
            self.role.map(|role| ROLES[role as usize].1.to_owned()),
            self.error.map(|error| errors::name(error).to_owned()),
            (self.nth > 1).then(|| self.nth.to_string()),
            self.time.map(format_span),
        ];
        parts.iter().flatten().try_for_each(|part| write!(f, ":{part}"))
    }
}

impl FromStr for Step {
    type Err = String;

    fn from_str(text: &str) -> Result<Step, String> {
        let mut parts = text.split(':').map(str::trim);
        let head = parts.next().unwrap_or_default().to_ascii_lowercase().replace('_', "-");
        let (name, is_after) = match head.rsplit_once('-') {
            Some((name, side @ ("before" | "after"))) => (name, Some(side == "after")),
            _ => (head.as_str(), None),
        };
        let Some((verb, ..)) = VERBS.iter().find(|it| it.1 == name) else {
            let names = Vec::from_iter(VERBS.iter().map(|it| it.1));
            return Err(match nearest(name, names.iter().copied()) {
                Some(near) => format!("{name:?} is no step; did you mean {near}?"),
                None => format!("{name:?} is no step; there are {}", names.join(", ")),
            });
        };

        let mut step = verb.step();
        step.is_after = is_after.unwrap_or(step.is_after);
        parts.try_for_each(|part| step.read_part(part))?;

        let wants_request = verb.needs(Part::Request) || is_after.is_some();
        let lacks = [
            (wants_request && step.api.is_none(), "a request, such as :Produce"),
            (verb.needs(Part::Role) && step.role.is_none(), "a role, such as :leader"),
            (verb.needs(Part::Error) && step.error.is_none(), "an error, such as :NOT_COORDINATOR"),
            (verb.needs(Part::Time) && step.time.is_none(), "a time, such as :5s"),
        ];
        lacks.iter().find(|it| it.0).map_or(Ok(step), |(_, part)| Err(format!("{text} needs {part}")))
    }
}
