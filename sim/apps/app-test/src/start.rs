//! Starts the application in a try, and says what is wrong if it does not get to work.

use trial_process::Exit;
use trial_text::format::listed;

use crate::obstacle::Halt;
use crate::reading::has_fetched;
use crate::rig::{self, Oddity, Patience, Rig};
use crate::words::{self, seconds};

/// The idle time after which the user hears that a start is slow.
const QUICK_START: Patience = Patience::of(0, 0, 8_000);
/// The time in which a consumer must begin to read.
const FIRST_FETCH: Patience = Patience::of(70, 15, 4_000);
/// The time in which it is taken to put the rows that it has fetched into its tables.
const TABLES_STORED: Patience = Patience::of(3, 2, 50);
/// The time in which it has then flushed them. Kafka Streams does so every 30 s.
const TABLES_FLUSHED: Patience = Patience::of(35, 35, 50);

/// Starts all instances, and waits until they are ready for input. If `is_renumbered`, the members of a group count from 1.
pub(crate) fn start_all(rig: &mut Rig<'_>, is_renumbered: bool) -> Result<(), Halt> {
    let (plan, began, waited) = (rig.plan, rig.mark(), rig.waited());
    start_instances(rig, is_renumbered)?;
    for (index, app) in plan.apps.iter().enumerate() {
        app.reads.iter().try_for_each(|topic| wait_for_reading(rig, index, topic))?;
    }
    wait_for_tables(rig)?;
    rig.seen.start_took = rig.mark().fair - began.fair;
    rig.seen.start_waited = rig.waited() - waited;
    Ok(())
}

/// Starts all instances, and waits only until they are up.
pub(crate) fn start_instances(rig: &mut Rig<'_>, is_renumbered: bool) -> Result<(), Halt> {
    if rig.rows().is_ok_and(|rows| !rows.is_empty()) {
        return Err(Halt::because(
            "the command of --result prints rows before the application has run; empty the database with --reset \
             COMMAND, or keep it in $TRIAL_DIR, which is new for each test case",
        ));
    }

    let plan = rig.plan;
    // The others may call a mock at once.
    for are_mocks in [true, false] {
        let apps = (0..plan.apps.len()).filter(|app| plan.apps[*app].is_mock == are_mocks);
        for app in apps.clone() {
            // Without a group, the number may decide which partitions an instance reads.
            let is_member = rig.baseline.is_some_and(|baseline| baseline.conducts[app].join.is_some());
            for (number, instance) in (u32::from(is_renumbered && is_member)..).zip(plan.instances_of(app)) {
                rig.start(instance, number)?;
            }
        }
        apps.flat_map(|app| plan.instances_of(app))
            .try_for_each(|instance| wait_until_ready(rig, instance))?;
    }

    Ok(())
}

/// Starts one more instance of the target. Returns false if it does not come up, as when its port is taken.
pub(crate) fn start_spare(rig: &mut Rig<'_>, number: u32) -> Result<bool, Halt> {
    let spare = rig.plan.instances();
    rig.start(spare, number)?;

    // It may wait for a lock for ever, which is no mistake.
    let patience = Patience { fair: QUICK_START.fair + rig.usual_start() * 2, ..QUICK_START };
    rig.wait(patience, |rig| rig.is_up(spare) || !rig.is_running(spare))?;
    let is_up = rig.seen.come_up.contains_key(&spare);
    if !is_up {
        rig.seen.lacks_spare = true;
        rig.discard(spare)?;
    }
    Ok(is_up)
}

/// Waits for up to the user's limit, and tells them if that takes long.
fn wait_for_start(rig: &mut Rig<'_>, is_over: &dyn Fn(&Rig<'_>) -> bool) -> Result<(), Halt> {
    let began = rig.mark();
    rig.wait(rig.start_patience(), |rig| {
        if rig.is_over(QUICK_START, began) {
            rig.notice(Oddity::StartsSlowly);
        }
        is_over(rig)
    })
    .map(drop)
}

fn wait_until_ready(rig: &mut Rig<'_>, instance: u32) -> Result<(), Halt> {
    let app = rig.app_of(instance);
    let exit = |rig: &Rig<'_>| rig.seen.exits.iter().find(|(of, _)| *of == instance).map(|(_, exit)| *exit);
    let floods = |rig: &Rig<'_>| rig.seen.oddities.contains(&Oddity::Floods);
    // A producer may have ended already.
    let is_ready = |rig: &Rig<'_>| {
        if app.listens { rig.is_ready(instance) } else { rig.seen.come_up.contains_key(&instance) }
    };
    wait_for_start(rig, &|rig| is_ready(rig) || exit(rig).is_some() || floods(rig))?;
    if is_ready(rig) {
        return Ok(());
    }

    let (to_do, done, advice) = match app.listens {
        true if rig.plan.has_fixed_address() => {
            ("open its port", "opened its port", "listen on the port of --http")
        }
        true => (
            "open its port",
            "opened its port",
            "take its port from PORT, or from {port} in its arguments or in --env",
        ),
        false => (
            "connect to Kafka",
            "connected to Kafka",
            "take the brokers' address from KAFKA_BOOTSTRAP_SERVERS, or from {bootstrap} in its arguments or in --env",
        ),
    };
    let who = if rig.plan.apps.len() > 1 { &app.name } else { "the application" };
    let who = format!("{who}, as INSTANCE {},", rig.number_of(instance));

    let what = match words::exit(&rig.seen, &format!("before it {done}")) {
        // It has got this far in the first run, so it knows the addresses.
        Some(ended) if rig.baseline.is_some() => format!("{ended}{}", words::leftover_state(rig.plan)),
        Some(ended) if rig.seen.last_words.as_deref().is_some_and(|words| !may_lack_address(words)) => ended,
        Some(ended) => format!("{ended}; it must {advice}"),
        None if floods(rig) => format!("floods its output and has not {done}; it must {advice}"),
        None => format!(
            "did not {to_do} within {} (if it is only slow, raise --start-timeout); it must {advice}",
            seconds(rig.plan.timing.start_timeout)
        ),
    };
    Err(Halt::because(format!("{who} {what}")))
}

/// Returns true if the message of a process that has died may be about the brokers' address or its own port.
fn may_lack_address(message: &str) -> bool {
    let message = message.to_lowercase();
    let names = ["bootstrap", "broker", "kafka", "9092", "usage", "port", "address"];
    let mut words = message.split(|c: char| !c.is_alphanumeric());
    let names_address =
        words.any(|word| names.iter().any(|name| word.starts_with(name))) || message.contains("nobrokers");
    // The name of a missing library often has "kafka" in it.
    let missing_code = ["importerror", "modulenotfound", "classnotfound", "noclassdef", "cannot find module"];
    names_address && !missing_code.iter().any(|it| message.contains(it))
}

fn wait_for_tables(rig: &mut Rig<'_>) -> Result<(), Halt> {
    if rig.table_ends.is_empty() {
        return Ok(());
    }

    // One that loads a table once stops at its last record, and never asks for the next.
    rig.wait(Patience::of(15, 5, 200), |rig| has_fetched(rig.conducts(), &rig.table_ends))?;
    let unread = |rig: &Rig<'_>| {
        let mut topics = rig.table_ends.keys().map(|(topic, _)| topic);
        topics.find(|topic| !rig.conducts().iter().any(|it| it.fetches(topic))).cloned()
    };
    rig.wait(FIRST_FETCH, |rig| unread(rig).is_none())?;
    if let Some(topic) = unread(rig) {
        return Err(Halt::because(format!("the application does not read `{topic}`; check --table")));
    }
    if rig.baseline.is_some() {
        return rig.wait(TABLES_STORED, |_| false).map(drop);
    }

    // What it writes only for the tables, such as their changelogs, never comes again, so no try may wait for it.
    rig.wait(TABLES_FLUSHED, |_| false)?;
    rig.forget_writes();
    Ok(())
}

fn wait_for_reading(rig: &mut Rig<'_>, app: usize, topic: &String) -> Result<(), Halt> {
    let partitions = rig::partitions(rig.plan, topic);

    // An application may start at the end of the log, so no input is sent before it has a position.
    let positions = |rig: &Rig<'_>| {
        let conduct = &rig.conducts()[app];
        let shared = conduct.is_in_share_group().then(|| rig.committed_by(conduct));
        shared.as_ref().unwrap_or(&conduct.positions).keys().filter(|(own, _)| own == topic).count()
    };
    let is_over = |rig: &Rig<'_>| positions(rig) >= partitions || rig.seen.exits.len() >= 2;

    // One that works in micro-batches asks for the end offsets, and fetches only once those have moved.
    let polls = |rig: &Rig<'_>| rig.conducts()[app].resumptions.polls(topic, partitions);
    if rig.baseline.is_some_and(|baseline| baseline.waiting_for_input.contains(topic)) {
        wait_for_start(rig, &|rig| is_over(rig) || polls(rig) > 1)?;
    } else {
        // It may connect early, to create its topics, and start its consumer much later.
        wait_for_start(rig, &|rig| is_over(rig) || rig.conducts()[app].has_consumer || polls(rig) > 2)?;
        rig.wait(FIRST_FETCH, |rig| is_over(rig))?;
    }

    let read = positions(rig);
    if read >= partitions {
        return Ok(());
    }
    if polls(rig) > 0 && !is_over(rig) && read == 0 {
        rig.seen.waiting_for_input.insert(topic.clone());
        return Ok(());
    }

    let conduct = &rig.conducts()[app];
    let who = rig.plan.name_among_others(app).unwrap_or("the application");
    let others = conduct.named_topics.iter().filter(|name| *name != topic && !name.is_empty());
    let others = Vec::from_iter(others.map(|name| format!("`{name}`")));
    let has_crashed = rig.seen.exits.last().is_some_and(|(_, exit)| *exit != Exit::Code(0));
    Err(Halt::because(match words::exit(&rig.seen, &format!("before it read `{topic}`")) {
        _ if read > 0 => format!(
            "{who} reads only {read} of the {partitions} partitions of `{topic}`; set --partitions or --instances"
        ),
        Some(ended) if has_crashed => format!("{who} {ended}{}", words::leftover_state(rig.plan)),
        _ if !conduct.wants_only_others(topic)
            && let Some(why) = rig.lack_of_brokers() =>
        {
            format!("{who} does not read `{topic}`: {why}")
        }
        // The hint itself follows every obstacle.
        _ if !rig.version_hints().is_empty() => {
            format!("{who} does not read `{topic}`, and seems to need another version of Kafka")
        }
        _ if others.is_empty() => {
            format!("{who} connected, but does not read `{topic}`; check --in, or raise --start-timeout")
        }
        _ if !conduct.subscribed.is_empty() && !conduct.subscribed.contains(topic) => {
            let subscribed = Vec::from_iter(conduct.subscribed.iter().map(|name| format!("`{name}`")));
            format!("{who} does not read `{topic}`, but asks for {}; check --in", listed(&subscribed, 5))
        }
        _ => format!(
            "{who} does not read `{topic}`, but asks for {}; check --in. If those must exist first, name them with --topic",
            listed(&others, 5)
        ),
    }))
}
