//! Measures a cluster over real sockets: alone, as the leader of several parts, or as one of its followers.

use std::time::SystemTime;

use anyhow::{Result, ensure};
use trial_bench::plan::BenchPlan;
use trial_bench::question::BenchAnswer;
use trial_bench::session::{LoadPart, ProgressListener, Timing};
use trial_bench_real::split::{Conductor, Follower, PartLinks, Parts, Rendezvous, fingerprint};
use trial_bench_real::{ASSUMED_BYTES_PER_S, BenchCluster, DiskGuard, STEM, Usage, client_notes, probed};
use trial_commands::bench::split::{follower_index, producers};
use trial_commands::bench::{Bench, REAL, TerminalProgress, Tool, measurement_notes, record, timing};
use trial_commands::flags::remote::RemoteArgs;
use trial_commands::out::complain;
use trial_commands::version::{self, Clients};
use trial_node::Span;
use trial_reports::{BenchRecord, ReservationKind, TargetKind};

/// Warm-up time assumed when estimating disk space.
const WARM_UP: Span = Span::from_secs(10);
const DISKS_FULL: &str = "Trial stopped the load, which had used most of the brokers' free disk space. Give a --rate, or a \
                          shorter --duration and --warmup.";

/// Connects to the cluster under test.
pub fn cluster(remote: &RemoteArgs) -> Result<BenchCluster> {
    Ok(BenchCluster::new(
        crate::remote::connect(remote)?,
        |note| complain!("note: {note}"),
        crate::remote::warn_of,
    ))
}

/// Describes the benchmark's use of a real cluster.
pub fn usage(bench: &Bench) -> Usage<'_> {
    Usage {
        topic: bench.topic.as_deref(),
        share_groups: bench.jobs.queue,
        is_split: bench.lone_share().is_some(),
    }
}

/// Fits the plan's names, login and replicas to a cluster. `prefix` is unique to the benchmark.
pub fn fit(bench: &Bench, plan: &mut BenchPlan, cluster: &BenchCluster, prefix: &str) -> Result<()> {
    // Parts without a leader have no other way to agree on their consumer groups.
    plan.rename(if bench.lone_share().is_some() { STEM } else { prefix }, bench.topic.as_deref(), prefix);

    let unsupported = plan.connect(&cluster.remote.address().client_configs, &cluster.login())?;
    if !unsupported.is_empty() {
        complain!("note: --command-config: ignoring unsupported configs: {}", unsupported.join(", "));
    }
    if bench.replication_factor.is_none() {
        for topic in plan.loads.iter_mut().flat_map(|load| &mut load.topics) {
            topic.replication_factor = topic.replication_factor.min(cluster.brokers());
        }
    }
    Ok(())
}

/// Runs the benchmark. A follower gets no record. `job` is the name of the Job that this is a pod of.
pub fn measure(
    bench: &Bench,
    plan: &mut BenchPlan,
    remote: &RemoteArgs,
    job: Option<&str>,
    progress: &mut TerminalProgress,
) -> Result<Option<BenchRecord>> {
    crate::huge_pages::disable();
    let timing = timing(bench, plan, REAL);
    let mut cluster = cluster(remote)?;
    let bench = &without_missing_topic(bench, plan, &cluster);
    let rendezvous = bench.leader.clone().zip(bench.led_parts()).map(|(address, parts)| Rendezvous {
        address,
        parts,
        fingerprint: fingerprint(&plan.loads, timing, bench.topic.as_deref(), &cluster.remote),
        timeout: bench.kubernetes.part_timeout,
    });

    if let Some((rendezvous, index)) = rendezvous.as_ref().zip(follower_index(bench)) {
        let (follower, prefix) = Follower::join(rendezvous, index, progress)?;
        fit(bench, plan, &cluster, &prefix)?;
        bench.topic.iter().try_for_each(|topic| cluster.adopt_topic(topic, &mut plan.loads))?;
        follower.run(cluster.remote.address(), &plan.loads, timing)?;
        progress.done();
        return Ok(None);
    }

    let prefix = trial_bench_real::prefix(job.unwrap_or(STEM));
    fit(bench, plan, &cluster, &prefix)?;
    let links = match rendezvous {
        Some(rendezvous) => Some(PartLinks::gather(rendezvous, &prefix, progress)?),
        None => bench.led_parts().map(|parts| PartLinks::local(parts.min(producers(plan)))),
    };

    // Only now have the followers left the groups of an earlier leader.
    if let Some(job) = job {
        cluster.clean_up_after(job);
    }

    let started = humantime::format_rfc3339_seconds(SystemTime::now()).to_string();
    progress.say("creating topics");
    let writing_time = plan.writing_time(timing.measured + WARM_UP, ASSUMED_BYTES_PER_S);
    cluster.prepare(&usage(bench), &mut plan.loads, writing_time)?;
    let (answer, of_parts) = match links {
        Some(links) => lead(bench, plan, &mut cluster, timing, links, progress)?,
        None => measure_alone(bench, plan, &cluster, timing, progress)?,
    };
    progress.done();

    let target = cluster.target(if bench.serve { TargetKind::Served } else { TargetKind::Real });
    let mut notes = client_notes(&plan.question, &answer);
    notes.extend(measurement_notes([cluster.notes.clone(), of_parts].concat()));
    notes.push(ReservationKind::Build.because(version::note(version::PROFILE, Clients::Kafka)));
    Ok(Some(BenchRecord { started: Some(started), ..record(bench, plan, target, answer, notes) }))
}

/// Kafka's producer tool has a missing topic created, as a rule with one partition. Trial uses a temporary one.
fn without_missing_topic(bench: &Bench, plan: &mut BenchPlan, cluster: &BenchCluster) -> Bench {
    let mut bench = bench.clone();
    let is_tool = bench.perf_test.tool == Some(Tool::Producer);
    let is_missing = |name: &mut String| cluster.remote.info().topics.iter().all(|topic| topic.name != *name);
    if let Some(name) = bench.topic.take_if(|name| is_tool && is_missing(name)) {
        plan.loads.iter_mut().flat_map(|load| &mut load.topics).for_each(|topic| topic.partitions = 1);
        plan.notes.push(ReservationKind::LoadAdapted.because(format!(
            "The cluster has no topic {name}, so the records went to a temporary one with one partition. Create it to keep them."
        )));
    }
    bench
}

/// Conducts the parts. Also returns the notes on them.
fn lead(
    bench: &Bench,
    plan: &BenchPlan,
    cluster: &mut BenchCluster,
    timing: Timing,
    mut links: PartLinks,
    progress: &mut TerminalProgress,
) -> Result<(BenchAnswer, Vec<String>)> {
    links.start_own(cluster, &plan.loads, timing)?;
    let address = cluster.remote.address().clone();
    let ask_room = &mut || cluster.room(&plan.loads);
    let mut guard = DiskGuard::new(progress, &plan.loads, ask_room);
    let mut conductor = Conductor::new(&mut links, &plan.loads, timing);
    let answer = probed(&address, &mut guard, |progress| {
        plan.answer(|question| conductor.ask(question, !bench.no_reuse, progress))
    })?;
    drop(conductor);

    let is_full = guard.is_full();
    ensure!(!is_full || answer.runs.iter().any(|run| run.measured_ns > 0), DISKS_FULL);

    // An evicted leader gets a successor, which needs its followers.
    if !progress.is_interrupted() {
        links.dismiss();
    }

    let parts = links.count();
    let mut notes = Vec::from_iter(is_full.then(|| DISKS_FULL.to_owned()));
    notes.extend(links.into_notes());
    if parts > 1 && plan.loads.iter().any(|load| !load.groups.is_empty()) {
        notes.push(format!(
            "The load ran in {parts} parts. End-to-end latency covers only the records that one part both wrote and \
             read, so its high percentiles need a longer --duration."
        ));
    }
    Ok((answer, notes))
}

/// Runs all clients on this thread. Also returns a note if other machines do the same.
fn measure_alone(
    bench: &Bench,
    plan: &BenchPlan,
    cluster: &BenchCluster,
    timing: Timing,
    progress: &mut TerminalProgress,
) -> Result<(BenchAnswer, Vec<String>)> {
    let part = bench
        .lone_share()
        .map_or(LoadPart::Whole, |(number, count)| LoadPart::Copied { index: number - 1, count });
    let answer = cluster.measure(&plan.loads, timing, part, |session| {
        probed(cluster.remote.address(), progress, |progress| {
            plan.answer(|question| trial_bench_real::ask(session, question, !bench.no_reuse, progress))
        })
    })?;

    let groups = plan.loads.iter().flat_map(|load| &load.groups).filter_map(|group| group.id.clone());
    let groups = Vec::from_iter(groups).join(", ");
    let note = format!(
        "Other parts may still use the consumer groups; delete them when all parts have finished: {groups}."
    );
    Ok((answer, Vec::from_iter((part != LoadPart::Whole).then_some(note))))
}
