//! Replays an excerpt of a session inside a campaign's worker.

use std::io;
use std::path::Path;

use serde::Deserialize;
use trial_campaign::{Breakdown, Job, TopicShape, with_causes};
use trial_runner::spec::Build;
use trial_runner::{Finished, PreparedRun, Run};

use super::{
    Journal, Password, Recorded, SessionEntry, SessionFile, SessionHeader, SessionOutcome, replay_excerpt,
};
use crate::{ServedCluster, ServedRun};

/// The part for the campaigns' [`SESSION_JOBS`](trial_campaign::SESSION_JOBS).
///
/// # Errors
/// [`Breakdown`].
pub fn replay_job(
    job: &Job,
    session: &Path,
    prepared: PreparedRun,
    build: &Build,
    progress: &mut dyn FnMut(),
) -> Result<(Finished, Vec<TopicShape>), Breakdown> {
    let session = SessionFile::open(session).map_err(|error| Breakdown::Refused(with_causes(&error)))?;
    match &job.excerpt.record_to {
        None => replay(job, session, prepared, progress),
        Some(file) => Ok((record(job, session, prepared, build, file, progress)?, Vec::new())),
    }
}

fn replay(
    job: &Job,
    session: SessionFile,
    prepared: PreparedRun,
    progress: &mut dyn FnMut(),
) -> Result<(Finished, Vec<TopicShape>), Breakdown> {
    let mut served = ServedRun::new(prepared, session.header.wall_start_ms)?;
    let brokers = served.run.destinations();

    replay_excerpt(session.entries, &job.excerpt.inputs, &mut served, &brokers, progress)?;
    served.cancel_manual_faults().map_err(Breakdown::Refused)?;

    let topics = topics(&served.run);
    Ok((served.run.finish(&mut |_| progress())?, topics))
}

/// Replays the excerpt, and writes it to `file` as a session of its own.
fn record(
    job: &Job,
    session: SessionFile,
    prepared: PreparedRun,
    build: &Build,
    file: &Path,
    progress: &mut dyn FnMut(),
) -> Result<Finished, Breakdown> {
    let unwritten =
        |error: io::Error| Breakdown::Refused(format!("{}: cannot be written: {error}", file.display()));
    // The session already has stand-ins for its passwords.
    let users = Password::pair(&prepared.scenario.cluster.users, &prepared.scenario.cluster.users);
    let header = SessionHeader::new(&job.spec, build, session.header.wall_start_ms);
    let served = ServedRun::new(prepared, header.wall_start_ms)?;
    let brokers = served.run.destinations();
    let journal = Journal::create(file, header.to_json()).map_err(unwritten)?;

    let mut recorded = Recorded::new(served, journal, brokers.clone(), users);
    replay_excerpt(session.entries, &job.excerpt.inputs, &mut recorded, &brokers, progress)
        .map_err(|error| Breakdown::Refused(with_causes(&error)))?;
    recorded.cancel_manual_faults().map_err(Breakdown::Refused)?;

    let (served, journal) = recorded.end();
    let finished = served.run.finish(&mut |_| progress())?;
    // `close` reports any write error.
    let _written = journal.put(vec![SessionEntry::Outcome(SessionOutcome::of(&finished.record))]);
    journal.close().map_err(unwritten)?;
    Ok(finished)
}

fn topics(run: &Run) -> Vec<TopicShape> {
    #[derive(Deserialize)]
    struct Partition {
        topic: String,
        replicas: Vec<i32>,
    }

    let partitions: Vec<Partition> =
        serde_json::from_value(run.state()["partitions"].take()).expect("a run's state lists its partitions");
    let shape = |partitions: &[Partition]| TopicShape {
        name: partitions[0].topic.clone(),
        replicas: partitions.iter().map(|partition| partition.replicas.clone()).collect(),
    };
    partitions.chunk_by(|a, b| a.topic == b.topic).map(shape).collect()
}
