//! The things that the user accepts in a pass, from `expect.allow` and `--allow`.

use serde::de::Error;
use serde::{Deserialize, Deserializer};
use trial_checkers::CauseKind;
use trial_node::Promise;
use trial_run_record::{ReservationKind, Tolerance};
use trial_text::dashed;

use crate::Scenario;
use crate::causes::{kafka_faults, names};

/// The entries of `expect.allow`, by what they accept.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Allowances {
    /// The causes whose violations do not fail the run.
    pub causes: Vec<CauseKind>,
    /// The kinds of reservation that do not make it inconclusive.
    pub kinds: Vec<ReservationKind>,
    /// True if it may lose the records that its settings do not protect.
    pub lost_records: bool,
    /// True if its readers may miss records that expire, or that they jump past. `lost_records` covers that too.
    pub unread_records: bool,
}

impl Allowances {
    /// The entry that sets [`Allowances::lost_records`].
    pub const LOST_RECORDS: &str = "lost-records";
    /// The entry that sets [`Allowances::unread_records`].
    pub const UNREAD_RECORDS: &str = "unread-records";

    /// Adds an entry, which may stand for several causes. `all` covers all damage, but nothing that was not tested.
    ///
    /// # Errors
    /// A message that lists the choices.
    pub fn add(&mut self, name: &str) -> Result<(), String> {
        let standard = dashed(name);
        if let Some(kind) = ReservationKind::allowable().find(|kind| kind.name() == standard) {
            self.kinds.push(kind);
        } else if let Some(cause) = CauseKind::OTHERS.into_iter().find(|cause| cause.name() == standard) {
            self.causes.push(cause);
        } else if standard == Allowances::LOST_RECORDS {
            self.lost_records = true;
        } else if standard == Allowances::UNREAD_RECORDS {
            self.unread_records = true;
        } else {
            let bugs = kafka_faults(name).map_err(|error| format!("allow takes {}; {error}", choices()))?;
            self.causes.extend(bugs.into_iter().map(CauseKind::Kafka));
        }

        match standard.as_str() {
            "all" => {
                self.causes.extend(CauseKind::OTHERS);
                self.lost_records = true;
            }
            "kafka-bugs" => self.causes.push(CauseKind::LateEndTxn),
            _ => {}
        }
        Ok(())
    }

    /// Lists the entries as a file has them.
    pub fn names(&self) -> Vec<&'static str> {
        let mut names = Vec::from_iter(self.causes.iter().map(|cause| cause.name()));
        names.extend(self.kinds.iter().map(|kind| kind.name()));
        if self.lost_records {
            names.push(Allowances::LOST_RECORDS);
        }
        if self.unread_records {
            names.push(Allowances::UNREAD_RECORDS);
        }
        names
    }
}

fn choices() -> String {
    let causes = CauseKind::OTHERS.map(CauseKind::name).join(", ");
    let kinds = Vec::from_iter(ReservationKind::allowable().map(ReservationKind::name)).join(", ");
    let losses = [Allowances::LOST_RECORDS, Allowances::UNREAD_RECORDS].join(", ");
    format!("{losses}, {causes}, kafka-bugs, a bug's name, or a kind of gap ({kinds})")
}

impl<'de> Deserialize<'de> for Allowances {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Allowances, D::Error> {
        let mut all = Allowances::default();
        for name in names(deserializer, |name| Ok::<_, String>(vec![name.to_owned()]))? {
            all.add(&name).map_err(D::Error::custom)?;
        }
        Ok(all)
    }
}

impl Scenario {
    /// Returns the reservations that a pass may have.
    pub fn tolerance(&self) -> Tolerance {
        Tolerance { allowed: self.expect.allow.kinds.clone(), strict: self.strict }
    }

    /// Returns true if the user accepts the loss of any number of records that the settings do not protect.
    pub fn accepts_loss(&self) -> bool {
        let is_weak = self.promise.is_some_and(|terms| terms.delivery == Some(Promise::AtMostOnce));
        is_weak || self.expect.allow.lost_records
    }
}
