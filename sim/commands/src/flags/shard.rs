//! Parses `--shard`, which can take its numbers from the system that started this process.
//!
//! Shard 3 of 10 runs the third of every ten seeds. A total that differs from Slurm's `SLURM_ARRAY_TASK_COUNT` is
//! refused, so tasks that are submitted again need their numbers. In a user's own Indexed Job, exit code 1 is a
//! finding, and no reason to retry.

use trial_campaign::campaign::Shard;

/// The variables in which a system numbers its parallel jobs.
struct Numbering {
    index: &'static str,
    first: u32,
    count: Option<&'static str>,
}

/// CI comes first, because its runners may themselves be pods or tasks.
const SYSTEMS: [Numbering; 5] = [
    Numbering { index: "CI_NODE_INDEX", first: 1, count: Some("CI_NODE_TOTAL") },
    Numbering { index: "BUILDKITE_PARALLEL_JOB", first: 0, count: Some("BUILDKITE_PARALLEL_JOB_COUNT") },
    Numbering { index: SLURM_ARRAY, first: 0, count: Some("SLURM_ARRAY_TASK_COUNT") },
    Numbering { index: "SLURM_PROCID", first: 0, count: Some("SLURM_NTASKS") },
    Numbering { index: "JOB_COMPLETION_INDEX", first: 0, count: None },
];
const SLURM_ARRAY: &str = "SLURM_ARRAY_TASK_ID";

/// Parses `K/N`, `auto` or `auto/N`.
pub fn shard(text: &str) -> Result<Shard, String> {
    shard_in(text, &|name| Some(std::env::var_os(name)?.to_string_lossy().into_owned()))
}

fn shard_in(text: &str, variable: &dyn Fn(&str) -> Option<String>) -> Result<Shard, String> {
    let (part, given) = text.split_once('/').map_or((text, None), |(part, count)| (part, Some(count)));
    if !part.trim().eq_ignore_ascii_case("auto") {
        return Ok(text.parse()?);
    }

    let set = |name: &str| variable(name).filter(|value| !value.trim().is_empty());
    let number = |name: &str| {
        let parse = |value: String| {
            value.trim().parse::<u32>().map_err(|_| format!("{name} is {value:?}, not a number"))
        };
        set(name).map(parse).transpose()
    };
    let system = SYSTEMS.iter().find(|system| set(system.index).is_some()).ok_or(
        "this is no parallel job of Kubernetes, GitLab, Buildkite or Slurm; give the numbers, as in 3/10",
    )?;

    let index = number(system.index)?.unwrap_or_default();
    let (first, step) = match system.index {
        SLURM_ARRAY => (number("SLURM_ARRAY_TASK_MIN")?, number("SLURM_ARRAY_TASK_STEP")?),
        _ => (None, None),
    };
    let position = index
        .checked_sub(first.unwrap_or(system.first))
        .and_then(|after| after.checked_div(step.unwrap_or(1)));

    // Slurm describes only the present submission, in which a task that runs again has another place.
    if system.index == SLURM_ARRAY
        && let Some(tasks) = number("SLURM_ARRAY_TASK_COUNT")?
    {
        let total = given.and_then(|total| total.trim().parse::<u32>().ok());
        if total.map_or(tasks == 1 && index > 1, |total| total != tasks) {
            return Err(format!(
                "SLURM_ARRAY_TASK_COUNT is {tasks}, so this array does not tell which shard task {index} is; give the numbers, as in 3/10"
            ));
        }
    }

    let count = given.map(str::to_owned).or_else(|| set(system.count?));
    let count = count.ok_or_else(|| {
        format!("{} does not tell how many shards there are; add that, as in auto/10", system.index)
    })?;
    let shard = position.and_then(|position| format!("{}/{count}", u64::from(position) + 1).parse().ok());
    shard.ok_or_else(|| {
        format!(
            "{} is {index}, which is not one of {count} jobs in a row; give the numbers, as in 3/10",
            system.index
        )
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn each_system_numbers_its_jobs_in_its_own_way() {
        for (flag, variables, expected) in [
            ("auto", "CI_NODE_INDEX=4 CI_NODE_TOTAL=4 JOB_COMPLETION_INDEX=0", "4-of-4"),
            ("AUTO", "CI_NODE_INDEX= BUILDKITE_PARALLEL_JOB=0 BUILDKITE_PARALLEL_JOB_COUNT=3", "1-of-3"),
            (
                "auto",
                "SLURM_PROCID=0 SLURM_ARRAY_TASK_ID=14 SLURM_ARRAY_TASK_MIN=10 SLURM_ARRAY_TASK_STEP=2 SLURM_ARRAY_TASK_COUNT=5",
                "3-of-5",
            ),
            ("auto/4", "SLURM_ARRAY_TASK_ID=3 SLURM_ARRAY_TASK_MIN=1 SLURM_ARRAY_TASK_COUNT=4", "3-of-4"),
            ("auto/4", "SLURM_ARRAY_TASK_ID=3 SLURM_ARRAY_TASK_MIN=2 SLURM_ARRAY_TASK_COUNT=2", "COUNT is 2"),
            ("auto", "SLURM_ARRAY_TASK_ID=3 SLURM_ARRAY_TASK_MIN=3 SLURM_ARRAY_TASK_COUNT=1", "COUNT is 1"),
            ("auto", "SLURM_PROCID=1 SLURM_NTASKS=2", "2-of-2"),
            ("auto/50", "JOB_COMPLETION_INDEX=49", "50-of-50"),
            ("2/3", "JOB_COMPLETION_INDEX=0", "2-of-3"),
            ("auto", "JOB_COMPLETION_INDEX=1", "as in auto/10"),
            ("auto/4", "JOB_COMPLETION_INDEX=4", "is 4, which is not one of 4 jobs"),
            ("auto", "CI_NODE_INDEX=0 CI_NODE_TOTAL=4", "is 0, which is not one of 4 jobs"),
            ("auto", "CI_NODE_INDEX=x", "not a number"),
            ("auto", "CI_NODE_TOTAL=1", "no parallel job"),
        ] {
            let variable = |name: &str| {
                variables.split(' ').find_map(|it| Some(it.strip_prefix(name)?.strip_prefix('=')?.to_owned()))
            };
            let found =
                super::shard_in(flag, &variable).map_or_else(|error| error, |shard| shard.to_string());
            assert!(found.contains(expected), "{variables}: {found}");
        }
    }
}
