//! Finds the cheapest cluster that carries a load, or the headroom of a given one, by running it.
//!
//! ```text
//! Question -> lanes: every machine, volume and setting that the pins allow
//!    -> search: cheapest first, until one passes bounds (arithmetic), screens (shared runs) and exam (its own)
//!    -> capacity, limits, interruption, restore, alternatives: more runs of that one -> SizeRecord
//! ```
//!
//! Architecture invariant: threads only compute runs ahead of time. Every decision is made in sequence, so the
//! answer does not depend on the number of cores.
//!
//! Architecture invariant: a candidate's verdict does not depend on the pins or on other candidates, so a search
//! with more freedom never gives a dearer answer.
//!
//! # Method
//!
//! 1. **Candidates.** A candidate is a machine, a number of brokers, a volume and its speed, tiering or none,
//!    and settings. The settings are eight pairs of `batch.size` and `linger.ms` (0 to 100), reads from the
//!    leader or the nearest replica, the codec, and Kafka's defaults. With `--keyed`, fewer partitions are
//!    tried too. Volumes get up to the speed of the machine's link or, with a latency goal, of its bursts,
//!    which end a stall sooner. Candidates are judged cheapest first.
//! 2. **Bounds and screens.** Arithmetic rules out those with too little network, disk, cores or space. A
//!    failed run of a stronger cluster rules out many more at once, such as all with two cores if an ideal
//!    machine with two cores pauses too long.
//! 3. **Exam.** With burst credits spent and logs full, a candidate must meet the goal healthy and in each
//!    failure up to `--survive`, also with the `--headroom`. The broker or zone with the most replicas fails.
//!    The slowest runs are repeated with two more seeds, and the highest p99 plus the range of the three must
//!    be within the goal. So must a run of up to 30 s in which stalls come by themselves; if that is too
//!    slow, it goes on for up to four times as long. Returning replicas must catch up. If broker threads are
//!    saturated, Trial adds threads. A run that is far from the goal and from every limit, and whose latencies
//!    lie close together, is measured for a quarter of the time.
//! 4. **Headroom.** The load rises until the goal fails, to within 12 %.
//! 5. **Limits.** The failing run is repeated with one suspect raised at a time, the busiest first. If that
//!    is rented hardware, faster volumes, larger machines and more brokers are run, and the advice names the
//!    cheapest that holds. A next limit may be extrapolated, and is marked so.
//! 6. **Interruption.** Machines lose power under a light load, with the answer's timeouts and with shorter
//!    ones.
//! 7. **Restoring.** Brokers return at the peak load with cold caches and about 6 MB to copy per replica.
//!    Their speed is extrapolated to an outage of ten minutes and to empty disks. If p99 misses the goal
//!    meanwhile, the run is repeated with a replication throttle, which is shown only if it lowers p99. That
//!    p99 does not rule a cluster out, but the first lines say if it misses the goal.
//! 8. **Recommending.** If a stronger cluster costs little more, it goes through steps 3 to 7 too.
//!
//! For a list of topics (`workload`), bytes and disk space are worked out per topic (`packing`, `space`), and like
//! topics run as one load (`kinds`). Above 50 topics, fewer values of `linger.ms` are tried.
//!
//! A value between the search's steps can save a little; `scripts/soak sizing` allows 2 %. Restoring leaves
//! out that, after an outage shorter than `replica.lag.time.max.ms`, producers wait until the returning
//! broker has caught up.

mod alternatives;
mod answer;
mod basis;
mod bounds;
mod candidate;
mod capacity;
mod chance;
mod check;
mod conclusion;
mod easing;
mod error;
mod exam;
mod existing;
mod interruption;
mod kinds;
mod lab;
mod lanes;
mod limits;
mod measure;
mod memo;
mod order;
mod packing;
mod placement;
mod planning;
mod price;
mod purchase;
mod question;
mod recommendation;
mod record_size;
mod remarks;
mod remedy;
mod restore;
mod rig;
mod screens;
mod search;
mod settings;
mod slice;
mod space;
mod stalls;
#[cfg(test)]
mod tests;
mod topic_costs;
mod tuning;
mod workload;

pub use answer::answer;
pub use error::SizeError;
pub use existing::Existing;
pub use lab::Supervisor;
pub use planning::{Planning, PriceList, YearlyGrowth};
pub use question::{ConfigsByOwner, Demand, Goal, HEADROOM, HardwareChanges, Pins, SizeQuestion, Sweep};
pub use workload::Workload;
