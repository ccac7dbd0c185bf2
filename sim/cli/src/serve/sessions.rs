//! Reads and replays recorded sessions for the commands that take any past run.

use std::path::Path;

use anyhow::{Context, Result};
use trial_commands::input::session::Sessions;
use trial_commands::memory;
use trial_commands::out::complain;
use trial_commands::rerun::of_session;
use trial_commands::version::BUILD;
use trial_runner::spec::Changes;
use trial_runner::{Finished, PreparedRun, RunSpec};
use trial_serve::ServedRun;
use trial_serve::session::{SessionEnding, SessionFile, list_inputs};

pub const SESSIONS: Sessions = Sessions {
    spec: |file| Ok(SessionFile::open(file)?.spec()?),
    inputs: |file| Ok(list_inputs(SessionFile::open(file)?.entries)),
    replay,
};

fn replay(spec: &RunSpec, file: &Path, prepared: PreparedRun) -> Result<Finished> {
    let name = file.display();
    let mut session = SessionFile::open(file)?;
    let mut served = ServedRun::new(prepared, session.header.wall_start_ms)?;
    super::swap::enable(&mut served, None);
    let replayed = session.replay(&mut served, &BUILD).with_context(|| name.to_string())?;

    let (removed, kept) = served.run.removed_faults();
    Changes::check_removed(removed, kept)?;
    let (_, hash_at_end) = served.run.position();
    let finished = memory::whole(served.run.finish(&mut |_| ())?)?;

    let recorded = of_session(file, &session.spec()?)?;
    let is_as_recorded = spec.seed == recorded.seed && spec.source == recorded.source;
    match replayed.ending {
        _ if !is_as_recorded => {}
        // The memory budget stopped the session here.
        SessionEnding::Whole(outcome) if outcome.hash == hash_at_end => {}
        SessionEnding::Whole(outcome) if format!("{:032x}", outcome.hash) == finished.record.trace_hash => {}
        SessionEnding::Whole(_) => {
            complain!("note: {name}: this build does not repeat the session exactly");
            if let Some(refusals) = replayed.writes.refused_in(&finished.record) {
                complain!("note: {name}: today's brokers {refusals}");
            }
        }
        _ => complain!("note: {name}: only the first {} inputs can be read", replayed.inputs),
    }
    Ok(finished)
}
