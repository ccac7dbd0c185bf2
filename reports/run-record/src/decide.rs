//! Derives a run's verdict from its findings.
//!
//! Architecture invariant: nothing else assigns [`RunRecord::verdict`]. Judges and excuses change violations and
//! expectations, and then call [`RunRecord::decide`], so their order does not matter. Reading a record decides nothing,
//! so one that an earlier release stored keeps its verdict.

use crate::{RunRecord, Verdict};

impl RunRecord {
    /// Sets the verdict of the run, and that of each cluster, from the present findings.
    pub fn decide(&mut self) {
        self.verdict = self.derived_verdict();
        for cluster in &mut self.clusters {
            cluster.record.decide();
        }
    }

    /// Returns true if the run reached its end and nothing failed. It may still have tested too little to pass.
    pub fn has_held(&self) -> bool {
        self.verdict != Verdict::Fail && self.stopped.is_none()
    }

    /// Returns true if [`RunRecord::decide`] would change nothing.
    pub fn is_decided(&self) -> bool {
        self.with_clusters().all(|record| record.verdict == record.derived_verdict())
    }

    /// A finding between clusters does not count against the cluster whose record holds it. The record of the whole
    /// run has a copy without that mark.
    fn derived_verdict(&self) -> Verdict {
        let is_violated = self
            .violations
            .iter()
            .any(|violation| !violation.expected && !self.between_clusters.contains(&violation.property));
        let is_unmet = self.expectations.iter().any(|expectation| {
            !expectation.met && !self.expectations_between_clusters.contains(&expectation.id)
        });

        // An expectation is about a whole run, so only a violation can fail one that was stopped.
        if self.stopped.is_some() && !is_violated {
            return Verdict::Inconclusive;
        }
        self.tolerance.verdict(is_violated || is_unmet, &self.reservations)
    }
}

#[cfg(test)]
mod tests {
    use self::Finding::*;
    use crate::Verdict::{Fail, Inconclusive, Pass};
    use crate::{
        ClusterRecord, Expectation, ExpectationId, ReservationKind, RunRecord, Subject, Verdict,
        ViolationRecord,
    };

    #[derive(Clone, Copy, Debug)]
    enum Finding {
        Violation,
        ExpectedViolation,
        ViolationBetweenClusters,
        Met,
        Unmet,
        UnmetBetweenClusters,
        Reservation,
        Stopped,
    }

    fn violation(property: &str, expected: bool) -> ViolationRecord {
        ViolationRecord {
            property: property.to_owned(),
            at_ns: 0,
            evidence: Vec::new(),
            trace: Vec::new(),
            expected,
            cause: None,
            facts: Default::default(),
        }
    }

    fn expectation(key: &str, met: bool) -> Expectation {
        let id = ExpectationId::key(key);
        Expectation { id, what: key.to_owned(), met, found: String::new(), subject: Subject::Other }
    }

    fn record(findings: &[Finding]) -> RunRecord {
        let mut record = RunRecord::default();
        for finding in findings {
            match finding {
                Violation => record.violations.push(violation("lost-write", false)),
                ExpectedViolation => record.violations.push(violation("lost-write", true)),
                ViolationBetweenClusters => {
                    record.violations.push(violation("failover", false));
                    record.between_clusters.push("failover".to_owned());
                }
                Met => record.expectations.push(expectation("lost_max", true)),
                Unmet => record.expectations.push(expectation("lost_max", false)),
                UnmetBetweenClusters => {
                    record.expectations.push(expectation("failovers.lost_max", false));
                    record.expectations_between_clusters.push(ExpectationId::key("failovers.lost_max"));
                }
                Reservation => {
                    record.reservations.push(ReservationKind::NotJudged.because("a stage".to_owned()))
                }
                Stopped => record.stopped = Some("out of memory".to_owned()),
            }
        }
        record
    }

    fn two_clusters(first: &[Finding], second: &[Finding]) -> RunRecord {
        let clusters = [("A", first), ("B", second)].map(|(name, findings)| ClusterRecord {
            name: name.to_owned(),
            regions: Vec::new(),
            lost_at_ns: None,
            record: record(findings),
        });
        RunRecord::of_clusters(clusters.into())
    }

    fn verdicts(record: &RunRecord) -> Vec<Verdict> {
        record.with_clusters().map(|record| record.verdict).collect()
    }

    #[test]
    fn the_findings_alone_decide() {
        let table: [(&[Finding], Verdict); 12] = [
            (&[], Pass),
            (&[Met], Pass),
            (&[ExpectedViolation, Met], Pass),
            (&[Reservation], Inconclusive),
            (&[Reservation, Violation], Fail),
            (&[Violation, Stopped], Fail),
            (&[Violation], Fail),
            (&[ExpectedViolation, Violation, Met], Fail),
            (&[Met, Unmet], Fail),
            (&[ExpectedViolation, Unmet], Fail),
            (&[Stopped], Inconclusive),
            // A real run that says nothing about the brokers has its violations excused.
            (&[ExpectedViolation, Met, Stopped], Inconclusive),
        ];
        for (findings, wanted) in table {
            for earlier in [Pass, Fail] {
                let mut record = RunRecord { verdict: earlier, ..record(findings) };
                assert_eq!(record.is_decided(), earlier == wanted, "{findings:?}");
                record.decide();
                assert_eq!(record.verdict, wanted, "{findings:?}");
            }
        }
    }

    #[test]
    fn a_run_fails_with_any_cluster_and_with_any_finding_between_them() {
        // The verdicts are those of the run, of the first cluster and of the second.
        let table: [(&[Finding], &[Finding], [Verdict; 3]); 10] = [
            (&[Met], &[ExpectedViolation, Met], [Pass, Pass, Pass]),
            (&[Violation], &[], [Fail, Fail, Pass]),
            (&[], &[Violation], [Fail, Pass, Fail]),
            (&[Met], &[Unmet], [Fail, Pass, Fail]),
            (&[Unmet], &[Met], [Fail, Fail, Pass]),
            (&[ViolationBetweenClusters], &[], [Fail, Pass, Pass]),
            (&[UnmetBetweenClusters], &[], [Fail, Pass, Pass]),
            (&[ViolationBetweenClusters, Unmet], &[], [Fail, Fail, Pass]),
            (&[Stopped], &[Stopped], [Inconclusive; 3]),
            (&[], &[Reservation], [Inconclusive, Pass, Inconclusive]),
        ];
        for (first, second, wanted) in table {
            assert_eq!(verdicts(&two_clusters(first, second)), wanted, "{first:?}, {second:?}");
        }
    }

    #[test]
    fn a_later_excuse_reaches_the_clusters() {
        let mut whole = two_clusters(&[], &[Violation]);
        whole.violations[0].expected = true;
        whole.clusters[1].record.violations[0].expected = true;
        whole.decide();
        assert_eq!(verdicts(&whole), [Pass, Pass, Pass]);
    }

    #[test]
    fn a_stored_record_keeps_its_verdict() {
        for (findings, verdict) in [([Violation], Pass), ([Met], Fail)] {
            let stored = serde_json::to_string(&RunRecord { verdict, ..record(&findings) }).unwrap();
            assert_eq!(serde_json::from_str::<RunRecord>(&stored).unwrap().verdict, verdict);
        }
    }
}
