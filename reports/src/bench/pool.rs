//! Pools the repetitions of each setting of a sweep, so that they count as one long run.

use super::{BenchInterval, BenchRecord, BenchRun, LoadResult, Pauses, RunCost, RunState};

impl BenchRecord {
    /// Returns the record with one run for each name. `best`, `tied` and the bands follow their runs.
    #[must_use]
    pub fn pooled(&self) -> BenchRecord {
        let runs = pooled(&self.runs);
        let place =
            |run: &usize| runs.iter().position(|it| Some(&it.name) == self.runs.get(*run).map(|it| &it.name));
        let best = self.best.as_ref().and_then(place);
        let tied = self.tied.iter().filter_map(place).collect();

        let mut target = self.target.clone();
        if let Some(bands) = &mut target.bands {
            let first = |run: &BenchRun| self.runs.iter().position(|it| it.name == run.name);
            bands.runs = runs.iter().filter_map(|run| bands.runs.get(first(run)?).cloned()).collect();
        }
        BenchRecord { target, runs, best, tied, ..self.clone() }
    }
}

/// Returns one run for each name, in the order of their first runs. An interrupted repetition counts only if it is alone.
pub fn pooled(runs: &[BenchRun]) -> Vec<BenchRun> {
    let mut pools: Vec<BenchRun> = Vec::new();
    for run in runs {
        match pools.iter_mut().find(|pool| pool.name == run.name) {
            Some(_) if run.state == RunState::Interrupted => {}
            Some(pool) => append(pool, run),
            None => pools.push(run.clone()),
        }
    }
    pools
}

fn append(pool: &mut BenchRun, run: &BenchRun) {
    let end_ns = pool.end_ns();
    for (all, load) in pool.loads.iter_mut().zip(&run.loads) {
        append_load(all, load, end_ns);
    }

    // A setting holds only if it held every time.
    let is_worse = match run.state {
        RunState::Failed => true,
        RunState::Overloaded => pool.state != RunState::Failed,
        _ => pool.state == RunState::Sustained,
    };
    if is_worse {
        pool.state = run.state;
    }
    add(&mut pool.measured_ns, run.measured_ns);
    pool.client_cpu_ns =
        pool.client_cpu_ns.zip(run.client_cpu_ns).map(|(all, more)| all.saturating_add(more));
    pool.throttled = pool.throttled.or(run.throttled);
    pool.probe = pool.probe.or(run.probe);
    pool.pauses = pool.pauses.into_iter().chain(run.pauses).reduce(Pauses::and);
    pool.cost = pool.cost.zip(run.cost).map(|(all, more)| RunCost {
        clients_cpu_ns: all.clients_cpu_ns.saturating_add(more.clients_cpu_ns),
        brokers_cpu_ns: all.brokers_cpu_ns.saturating_add(more.brokers_cpu_ns),
        stored_bytes: all.stored_bytes.saturating_add(more.stored_bytes),
        broker_cores: all.broker_cores,
    });
    for (all, part) in pool.parts.iter_mut().zip(&run.parts) {
        add(&mut all.acked_records, part.acked_records);
        add(&mut all.busy_ns, part.busy_ns);
    }
}

fn append_load(all: &mut LoadResult, load: &LoadResult, from_ns: u64) {
    add(&mut all.acked_records, load.acked_records);
    add(&mut all.acked_bytes, load.acked_bytes);
    add(&mut all.batches, load.batches);
    add(&mut all.batch_bytes, load.batch_bytes);
    add(&mut all.unread, load.unread);
    all.backlog = all.backlog.max(load.backlog);
    all.produce.merge(&load.produce);
    all.waiting.merge(&load.waiting);
    for (error, records) in &load.failed {
        add(all.failed.entry(error.clone()).or_default(), *records);
    }

    for (all, group) in all.groups.iter_mut().zip(&load.groups) {
        add(&mut all.read_records, group.read_records);
        add(&mut all.batch_bytes, group.batch_bytes);
        all.lag = all.lag.max(group.lag);
        all.end_to_end.merge(&group.end_to_end);
    }

    all.partitions = super::partitions::joined(all.partitions.iter().chain(&load.partitions));

    let later =
        |at: &BenchInterval| BenchInterval { from_ns: at.from_ns.saturating_add(from_ns), ..at.clone() };
    all.series.extend(load.series.iter().map(later));
}

/// Saturates, because a corrupt file can contain any number.
fn add(sum: &mut u64, more: u64) {
    *sum = sum.saturating_add(more);
}
