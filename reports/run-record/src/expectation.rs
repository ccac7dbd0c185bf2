//! Expectations, and the ids by which code tells them apart.
//!
//! A [`Subject`] cannot serve as an id: several expectations share one, and it can depend on the result.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::promise::HarmKind;
use crate::{Chain, Subject};

/// A scenario's expectation and its result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "schemars", derive(schemars::JsonSchema))]
pub struct Expectation {
    /// A readable description, e.g. `reaches leader-elected`.
    pub what: String,
    /// True if the expectation was met.
    pub met: bool,
    /// The observed result.
    pub found: String,
    /// The figure that it is about. The JSON form leaves it out.
    #[serde(skip)]
    pub subject: Subject,
    /// True for a bound on losses that holds although the scenario does not state it.
    ///
    /// The code has its identity in any run here, of which the JSON form shows only that.
    #[serde(
        rename = "implied",
        skip_serializing_if = "ExpectationId::is_stated",
        serialize_with = "as_true"
    )]
    #[cfg_attr(feature = "schemars", schemars(with = "bool"))]
    pub id: ExpectationId,
}

/// The identity of an expectation. It is the same in all runs that make the same demand, whatever their results.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExpectationId {
    demand: Demand,
    /// The things that it applies to, such as a group, or the two clusters of a mirror.
    scope: Vec<String>,
    /// A count, or a time in ns.
    bound: Option<u64>,
}

/// The kinds of expectation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Demand {
    /// A key below `[expect]`, such as `pipelines.lost_max`. Services bring their own keys.
    Key(String),
    /// A promise forbids this harm.
    NoHarm(HarmKind),
    /// Records get through the stages of a promise.
    Delivers,
    /// The writers of a promise go on while brokers are down.
    WritesContinue,
    /// The stages of a promise recover in time.
    Recovers,
    /// No more acknowledged records are lost than the user accepts, where no promise applies.
    NoLoss,
    /// A transaction commits.
    Commits,
    /// A query processes a record.
    Processes,
    /// The nemesis injects a fault.
    NemesisStrikes,
    /// A bug that this version of Kafka lacks does not strike.
    BugAbsent,
    /// A bug that the run has fixed does not strike.
    BugFixed,
    /// A roll finishes.
    RollFinishes,
    /// Real brokers reach a new release.
    Upgrades,
    /// The run fits in memory.
    FitsInMemory,
    /// The commands that inject faults into a real cluster succeed.
    FaultCommandsSucceed,
    /// The clients of a real cluster finish their work.
    ClientsFinish,
    /// The run is not interrupted.
    Completes,
    /// The expectation was read from JSON, which has only this sentence.
    Stored(String),
}

/// An id with its sentence, for output. Only the id is compared, and only the sentence is stored.
#[derive(Clone, Debug, Eq, Serialize, Deserialize)]
#[serde(from = "String", into = "String")]
pub struct NamedExpectation {
    /// [`Expectation::id`].
    pub id: ExpectationId,
    /// [`Expectation::what`].
    pub what: String,
}

impl Expectation {
    /// Returns the expectation without its result.
    pub fn named(&self) -> NamedExpectation {
        NamedExpectation { id: self.id.clone(), what: self.what.clone() }
    }
}

/// A derived reader would give all expectations one id. [`crate::TypedFacts`] brings the true ids back.
impl<'de> Deserialize<'de> for Expectation {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Expectation, D::Error> {
        #[derive(Deserialize)]
        struct Stored {
            what: NamedExpectation,
            met: bool,
            found: String,
        }

        let Stored { what: NamedExpectation { id, what }, met, found } = Stored::deserialize(deserializer)?;
        Ok(Expectation { id, what, met, found, subject: Subject::Other })
    }
}

fn as_true<S: Serializer>(_: &ExpectationId, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_bool(true)
}

impl Demand {
    /// The ways out of an unmet [`Demand::NoLoss`].
    pub const TO_ACCEPT_LOSS: &str = "If your design accepts such a loss, set `lost_max` under [expect], promise at-most-once, or add `--allow lost-records`.";

    /// Returns true if it is a part of the scenario's `promise`.
    pub fn is_of_guarantee(&self) -> bool {
        matches!(self, Demand::NoHarm(_) | Demand::Delivers | Demand::WritesContinue | Demand::Recovers)
    }

    /// Returns an id without a scope or a bound.
    pub fn id(self) -> ExpectationId {
        ExpectationId { demand: self, scope: Vec::new(), bound: None }
    }
}

impl ExpectationId {
    /// Returns the id for a key below `[expect]`.
    pub fn key(key: &str) -> ExpectationId {
        Demand::Key(key.to_owned()).id()
    }

    fn is_stated(&self) -> bool {
        self.demand != Demand::NoLoss
    }

    /// Returns its kind.
    pub fn demand(&self) -> &Demand {
        &self.demand
    }

    /// Narrows it to the thing with this name or number.
    #[must_use]
    pub fn of(mut self, name: impl std::fmt::Display) -> ExpectationId {
        self.scope.push(name.to_string());
        self
    }

    /// Adds its bound: a count, or a time in ns.
    #[must_use]
    pub fn bounded(self, bound: u64) -> ExpectationId {
        ExpectationId { bound: Some(bound), ..self }
    }

    /// Returns its bound: a count, or a time in ns.
    pub fn bound(&self) -> Option<u64> {
        self.bound
    }

    /// Returns the bound that a key of `[expect]` has set for the whole run.
    pub fn bound_of_key(&self) -> Option<u64> {
        self.bound.filter(|_| matches!(self.demand, Demand::Key(_)) && self.scope.is_empty())
    }

    /// Names the bound of the scenario's symptom at `index`.
    pub fn of_symptom(index: usize, max_ns: u64) -> ExpectationId {
        ExpectationId::key("symptom.max").of(index).bounded(max_ns)
    }

    /// Returns the first thing that it applies to. For a part of a guarantee, that is the stage at its end.
    pub fn part(&self) -> Option<&str> {
        self.scope.first().map(String::as_str)
    }

    /// Returns true if it applies to this part of a design.
    pub fn is_about(&self, part: &str) -> bool {
        self.scope.iter().any(|it| it == part)
    }
}

impl NamedExpectation {
    /// Returns true if the chain explains it. If either comes from a stored file, only the sentence can tell.
    pub fn is_explained_by(&self, chain: &Chain) -> bool {
        if matches!(self.id.demand, Demand::Stored(_)) || chain.expectations.is_empty() {
            return chain.explains.contains(&self.what);
        }
        chain.expectations.contains(&self.id)
    }
}

impl PartialEq for NamedExpectation {
    fn eq(&self, other: &NamedExpectation) -> bool {
        self.id == other.id
    }
}

impl From<String> for NamedExpectation {
    fn from(what: String) -> NamedExpectation {
        NamedExpectation { id: Demand::Stored(what.clone()).id(), what }
    }
}

impl From<NamedExpectation> for String {
    fn from(named: NamedExpectation) -> String {
        named.what
    }
}

#[cfg(test)]
mod tests {
    use serde::de::DeserializeOwned;
    use serde_json::json;

    use super::*;
    use crate::{Account, Explanation, RunRecord};

    fn loses_at_most(max: u64) -> Expectation {
        let id = ExpectationId::key("lost_max").bounded(max);
        Expectation {
            id,
            what: format!("loses at most {max}"),
            met: false,
            found: "9".to_owned(),
            subject: Subject::Lost,
        }
    }

    fn chain_of(unmet: Expectation) -> Chain {
        Chain { explains: vec![unmet.what], expectations: vec![unmet.id], ..Chain::default() }
    }

    fn stored<T: Serialize + DeserializeOwned>(value: &T) -> T {
        serde_json::from_str(&serde_json::to_string(value).unwrap()).unwrap()
    }

    #[test]
    fn json_has_no_id_but_keeps_expectations_apart() {
        assert_eq!(json!(loses_at_most(0)), json!({ "what": "loses at most 0", "met": false, "found": "9" }));
        assert_eq!(json!(loses_at_most(0).named()), json!("loses at most 0"));
        assert_ne!(stored(&loses_at_most(0)).id, stored(&loses_at_most(1)).id);
    }

    #[test]
    fn ids_survive_the_trip_from_a_worker() {
        let unmet = loses_at_most(0);
        let account = Account {
            property: unmet.what.clone(),
            expectation: Some(unmet.id.clone()),
            at_ns: 0,
            steps: Vec::new(),
            settings: Vec::new(),
            hindered: Vec::new(),
        };
        let record = RunRecord {
            expectations: vec![loses_at_most(1), unmet.clone()],
            expectations_between_clusters: vec![unmet.id.clone()],
            accounts: vec![account],
            why: Some(Explanation {
                chains: vec![Chain::default(), chain_of(unmet)],
                ..Explanation::default()
            }),
            ..RunRecord::default()
        };

        assert_ne!(stored(&record), record);
        assert_eq!(stored(&record).with_typed_facts(&stored(&record.typed_facts())), record);
    }

    #[test]
    fn a_chain_is_found_by_id_unless_one_side_was_stored() {
        let chain = chain_of(loses_at_most(0));
        for (max, is_explained) in [(0, true), (1, false)] {
            let named = loses_at_most(max).named();
            assert_eq!(stored(&named).is_explained_by(&chain), is_explained);
            assert_eq!(named.is_explained_by(&stored(&chain)), is_explained);

            let reworded = NamedExpectation { what: "other words".to_owned(), ..named };
            assert_eq!(reworded.is_explained_by(&chain), is_explained);
        }
    }
}
