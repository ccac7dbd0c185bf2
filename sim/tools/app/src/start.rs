//! Starts the application in a try, and says what is wrong if it does not get to work.

use trial_process::Exit;
use trial_text::format::listed;

use crate::feed::committed;
use crate::obstacle::Halt;
use crate::rig::{self, Oddity, Patience, Rig};

/// The idle time in which a process must send its first request.
const CONNECT: Patience = Patience::of(0, 0, 8_000);
/// The time in which it must then begin to read.
const FIRST_FETCH: Patience = Patience::of(70, 15, 4_000);

/// Starts all instances, numbered from `first_number`, and waits until they read the input.
pub(crate) fn start_all(rig: &mut Rig<'_>, first_number: u32) -> Result<(), Halt> {
    if rig.rows().is_ok_and(|rows| !rows.is_empty()) {
        return Err(Halt::because(
            "the command of --result prints rows before the application has run; empty the database with --reset \
             COMMAND, or keep it in $TRIAL_DIR, which is new for each try",
        ));
    }

    let instances = 0..rig.plan.app.instances;
    for instance in instances.clone() {
        rig.start(instance, first_number + instance)?;
    }
    for instance in instances {
        wait_for_connection(rig, instance)?;
    }
    wait_for_reading(rig)
}

/// Waits for an instance's first request.
pub(crate) fn wait_for_connection(rig: &mut Rig<'_>, instance: u32) -> Result<(), Halt> {
    let exit = |rig: &Rig<'_>| rig.seen.exits.iter().find(|(of, _)| *of == instance).map(|(_, exit)| *exit);
    let floods = |rig: &Rig<'_>| rig.seen.oddities.contains(&Oddity::Floods);
    let has_spoken = |rig: &Rig<'_>| rig.seen.connected.contains(&instance);
    rig.wait(CONNECT, |rig| has_spoken(rig) || exit(rig).is_some() || floods(rig))?;
    if has_spoken(rig) {
        return Ok(());
    }

    let number = rig.number_of(instance);
    let what = match exit(rig) {
        Some(exit) => format!("{exit} before it connected to Kafka"),
        None if floods(rig) => "floods its output and has not connected to Kafka".to_owned(),
        None => "did not connect to Kafka".to_owned(),
    };
    Err(Halt::because(format!(
        "the application, as INSTANCE {number}, {what}; it must take the brokers' address from KAFKA_BOOTSTRAP_SERVERS, or from \
         {{bootstrap}} in its arguments or in --env"
    )))
}

fn wait_for_reading(rig: &mut Rig<'_>) -> Result<(), Halt> {
    let Some(topic) = &rig.plan.input_topic else { return Ok(()) };
    let partitions = rig::partitions(rig.plan, topic);

    // An application may start at the end of the log, so no input is sent before it has a position.
    let positions = |rig: &Rig<'_>| match rig.conduct().is_in_share_group() {
        true => committed(rig).len(),
        false => rig.conduct().positions.len(),
    };
    let reads_all = |rig: &Rig<'_>| positions(rig) >= partitions;
    rig.wait(FIRST_FETCH, |rig| reads_all(rig) || rig.seen.exits.len() >= 2)?;
    let read = positions(rig);
    if reads_all(rig) {
        return Ok(());
    }

    let others = rig.conduct().named_topics.iter().filter(|name| *name != topic && !name.is_empty());
    let others = Vec::from_iter(others.map(|name| format!("`{name}`")));
    // A consumer whose topic does not exist is as silent as one that lacks an API.
    let wants_only_others = !others.is_empty() && !rig.conduct().named_topics.contains(topic);
    Err(Halt::because(match rig.seen.exits.last() {
        _ if read > 0 => format!(
            "the application reads only {read} of the {partitions} partitions of `{topic}`; set --partitions or --instances"
        ),
        Some((_, exit)) if *exit != Exit::Code(0) => {
            format!("the application {exit} before it read `{topic}`")
        }
        // The hint itself follows every obstacle.
        _ if !wants_only_others && !rig.version_hints().is_empty() => {
            format!("the application does not read `{topic}`, and seems to need a later version of Kafka")
        }
        _ if others.is_empty() => {
            format!("the application connected, but does not read `{topic}`; check --in")
        }
        _ => format!(
            "the application does not read `{topic}`, but asks for {}; check --in",
            listed(&others, 5)
        ),
    }))
}
