//! Turns the cluster's limits into the times at which a growing load reaches them.

use trial_size_report::{Growth, Milestone, SizeRecord};
use trial_sorted::Sort;

use crate::candidate::Candidate;
use crate::question::SizeQuestion;

/// A load that grows by the same factor every year.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct YearlyGrowth {
    /// The growth in a year, as a share of the load; above 0.
    pub per_year: f64,
    /// The years from today until the load is that of the question.
    pub horizon_years: f64,
}

impl YearlyGrowth {
    /// The load at the horizon, as a multiple of today's.
    pub fn factor(self) -> f64 {
        (1.0 + self.per_year).powf(self.horizon_years)
    }
}

pub(super) fn outlook(
    growth: YearlyGrowth,
    question: &SizeQuestion,
    chosen: &Candidate,
    record: &SizeRecord,
) -> Growth {
    let YearlyGrowth { per_year, horizon_years } = growth;
    let outlook =
        Growth { per_year, horizon_years, rate_today: record.rate / growth.factor(), milestones: Vec::new() };
    let weakest = record.curves.iter().map(|curve| curve.capacity).min_by(f64::total_cmp);
    let limit = record.limits.iter().find(|limit| limit.key != "disk_space");
    let goal = limit.map_or("the goal no longer holds".to_owned(), |limit| {
        format!("the goal no longer holds; the limit is {}", limit.what)
    });

    let space = chosen.space_capacity(question);
    let mut unreserved = question.clone();
    unreserved.goal.disk_fill = 1.0;
    let limits = [
        (goal, weakest.map(|rate| rate * question.throughput_factor())),
        (
            "the disks are as full as --disk-fill allows".to_owned(),
            space.filter(|_| question.goal.disk_fill < 1.0),
        ),
        ("the disks are full".to_owned(), chosen.space_capacity(&unreserved)),
        (
            "the consumers fall behind".to_owned(),
            record.consumers.as_ref().map(|plan| record.rate / plan.busy),
        ),
    ];

    let known =
        limits.into_iter().filter_map(|(what, rate)| Some((what, rate.filter(|rate| rate.is_finite())?)));
    let mut milestones: Vec<_> = known
        .map(|(what, rate)| Milestone { what, rate, extrapolated_years: outlook.years_until(rate) })
        .collect();
    milestones.stable_sort_by(|a, b| a.rate.total_cmp(&b.rate));
    Growth { milestones, ..outlook }
}
