//! Drafts a scenario of mirrored clusters, with a load on one of them and its loss.

use trial_connect_api::Settings;
use trial_import_inputs::first_few;
use trial_mirror_maker::FlowSettings;
use trial_node::Span;
use trial_scenarios::server_properties::LeftOut;
use trial_scenarios::write::{DraftSection, FaultTarget};
use trial_sorted::Sort;
use trial_text::format::counted;

use super::{Flow, Mirroring, clusters};
use crate::connect::ConnectSetup;
use crate::description::{Description, Group, Topic};
use crate::layout::Layout;
use crate::notes::Gap;
use crate::sources::Sources;
use crate::write::{self, Outline};
use crate::{FailingPart, ImportError, ImportOptions, Imported, examples, sections, topics};

/// One way, as between the coasts of a continent.
const LATENCY: Span = Span::from_millis(35);
/// The time until somebody moves the clients.
const NOTICE: Span = Span::from_secs(30);
/// The time for which the load goes on after the loss.
const AFTERMATH: Span = Span::from_secs(120);
/// The longest wait for a flow's steady state.
const WAIT_MAX: Span = Span::from_secs(3_600);

pub(crate) fn scenario(
    mirroring: Mirroring,
    connect: &ConnectSetup,
    sources: &Sources,
    options: &ImportOptions,
) -> Result<Imported, ImportError> {
    let main = main_flow(&mirroring, options)?;
    let settings = settings_of(main).map_err(|what| ImportError::new(main.name(), what))?;
    let summary = format!(
        "{}, mirrored {}",
        counted(mirroring.sites.len() as u64, "cluster"),
        first_few(&mirroring.flow_names())
    );
    let mut outline = Outline::new(sources.origin(), summary);
    outline.notes.extend(mirroring.notes.iter().cloned());
    outline.not_obeyed.clone_from(&mirroring.not_obeyed);

    let mut left_out = LeftOut::default();
    let mut entries = Vec::new();
    let mut moved_topics = Vec::new();
    let mut sites = Vec::from_iter(&mirroring.sites);
    sites.stable_sort_by_key(|site| site.alias != main.from);

    for site in sites {
        let is_loaded = site.alias == main.from;
        let mut cluster = clusters::describe(site, sources, options)?;
        cluster.note_release();
        left_out.kafka = cluster.kafka().unwrap_or_default();
        if is_loaded {
            cluster.leave_out(Gap::Harmless, "import Connect apart from the mirrors", &connect.names());
            add_examples(&mut cluster, main, &settings, options)?;
        } else {
            // Producers that move need their topics there, unless the mirror creates them under the same names.
            let takes_over = site.alias == main.to && !settings.policy.keeps_names;
            let stand_ins = if takes_over { moved_topics.clone() } else { Vec::new() };
            let own = std::mem::replace(&mut cluster.topics, stand_ins).into_iter().map(|topic| topic.name);
            let why = format!("the topics of {} and their configs, since it has no load", site.alias);
            cluster.leave_out(Gap::Harmless, &why, &Vec::from_iter(own));
        }

        let own_options = ImportOptions { no_load: true, topics: Vec::new(), ..options.clone() };
        let options = if is_loaded { options } else { &own_options };
        let layout = Layout::new(&mut cluster, options, &mut left_out)?;
        topics::fit(&mut cluster, &layout, options, &mut left_out)?;
        outline.sections.push(write::cluster_table(&cluster, &layout).named(&site.alias));

        let mut own = Vec::from_iter(cluster.topics.iter().map(|topic| write::topic_table(topic, &layout)));
        if is_loaded {
            moved_topics.clone_from(&cluster.topics);
            own.extend(failure(&mut outline, (main, &settings), (&cluster, &layout), options)?);
        }
        if !options.no_load {
            own.extend(write::workloads(&mut cluster, &layout, &[("auto.offset.reset", "latest")]));
        }
        entries.extend(own.into_iter().map(|entry| entry.in_cluster(&site.alias)));
        outline.notes.extend_from_slice(cluster.notes.lines());
        if is_loaded && !options.no_load {
            outline.design.unknown = cluster.notes.unknown().to_vec();
        }
    }

    add_flows(&mut outline, &mirroring);
    outline.sections.extend(entries);
    if let Some(FailingPart::Region(_)) = options.failure {
        add_failover(&mut outline, main, &settings, options);
    }
    Ok(outline.finish(&left_out))
}

/// Picks the flow whose source gets the load and the failure.
fn main_flow<'a>(mirroring: &'a Mirroring, options: &ImportOptions) -> Result<&'a Flow, ImportError> {
    let Some(FailingPart::Region(Some(wanted))) = &options.failure else { return Ok(&mirroring.flows[0]) };
    mirroring.flows.iter().find(|flow| flow.from.eq_ignore_ascii_case(wanted)).ok_or_else(|| {
        let flows = first_few(&mirroring.flow_names());
        ImportError::new("--fail", format!("no mirror copies from {wanted}; the files have {flows}"))
    })
}

fn settings_of(flow: &Flow) -> Result<FlowSettings, String> {
    let mut config = flow.config.clone();
    config.insert("source.cluster.alias".to_owned(), flow.from.clone());
    config.insert("target.cluster.alias".to_owned(), flow.to.clone());
    Settings::parse(&config, FlowSettings::read).map_err(|error| error.to_string())
}

/// Leaves the cluster with topics and groups that the flow copies: its own, or else some that fit the patterns.
fn add_examples(
    cluster: &mut Description,
    flow: &Flow,
    settings: &FlowSettings,
    options: &ImportOptions,
) -> Result<(), ImportError> {
    let uncopied = cluster.topics.extract_if(.., |topic| !settings.copies(&topic.name));
    let uncopied = Vec::from_iter(uncopied.map(|topic| topic.name));
    cluster.leave_out(
        Gap::Harmless,
        &format!("{} does not copy them, so a loss takes all their records", flow.name()),
        &uncopied,
    );

    if cluster.topics.is_empty() {
        let names = match &options.topics[..] {
            [] => examples::names(flow.config.get("topics"), "sample", |name| settings.copies(name)),
            given => given.iter().filter(|name| settings.copies(name)).cloned().collect(),
        };
        if names.is_empty() {
            let what = "found no topic that it copies; name one that fits its `topics` with --topic";
            return Err(ImportError::new(flow.name(), what));
        }
        cluster
            .notes
            .harmless()
            .push(format!("assumed these topics, each with 3 partitions: {}", first_few(&names)));
        cluster.topics.extend(names.into_iter().map(|name| Topic {
            name,
            partitions: Some(3),
            ..Topic::default()
        }));
    }

    let names = examples::names(flow.config.get("groups"), "readers", |name| settings.copies_group(name));
    if names.is_empty() {
        cluster
            .notes
            .harmless()
            .push(format!("{} translates the offsets of none of the scenario's groups", flow.name()));
    }
    let read = names.into_iter().zip(&cluster.topics);
    let groups =
        read.map(|(id, topic)| Group { id, topics: [topic.name.clone()].into(), ..Group::default() });
    cluster.groups = groups.collect();
    Ok(())
}

/// Sets the duration, and returns the fault. It strikes once the flow has found the groups and translated their offsets.
fn failure(
    outline: &mut Outline,
    (flow, settings): (&Flow, &FlowSettings),
    (cluster, layout): (&Description, &Layout),
    options: &ImportOptions,
) -> Result<Option<DraftSection>, ImportError> {
    let at = steady_at(settings);
    outline.duration = at + AFTERMATH;

    Ok(match &options.failure {
        None => {
            outline.notes.push(format!("nothing fails; to lose {}, import with --fail region", flow.from));
            None
        }
        Some(FailingPart::Region(_)) => {
            outline.about += &format!(" {} is lost for good.", flow.from);
            Some(DraftSection::loss(at, FaultTarget::Region(flow.from.clone())))
        }
        Some(part) => Some(write::power_off(outline, at, part, cluster, layout)?),
    })
}

fn steady_at(settings: &FlowSettings) -> Span {
    let steps = [settings.refresh_groups, settings.emit_checkpoints, settings.sync_group_offsets];
    let steps = steps.into_iter().flatten().filter(|_| settings.emit_checkpoints.is_some());
    steps.fold(Span::from_secs(60), |sum, step| (sum + step.min(WAIT_MAX)).min(WAIT_MAX))
}

fn add_flows(outline: &mut Outline, mirroring: &Mirroring) {
    for (index, first) in mirroring.sites.iter().enumerate() {
        let others = mirroring.sites[index + 1..].iter();
        outline
            .sections
            .extend(others.map(|second| DraftSection::link([&first.alias, &second.alias], LATENCY)));
    }
    outline.notes.push(format!(
        "assumed a region for each cluster, {} ms apart and with unlimited bandwidth; edit [[link]]",
        LATENCY.as_millis()
    ));

    let mirror = |flow: &Flow| sections::mirror(&flow.from, &flow.to, flow.workers, &flow.config);
    outline.sections.extend(mirroring.flows.iter().map(mirror));
}

fn add_failover(outline: &mut Outline, flow: &Flow, settings: &FlowSettings, options: &ImportOptions) {
    if options.no_load {
        return;
    }
    outline.sections.push(sections::failover(steady_at(settings), &flow.from, &flow.to, NOTICE));
    outline.notes.push(format!(
        "assumed that clients move to {} {} s after the loss; edit `notice` in [[failover]]",
        flow.to,
        NOTICE.as_millis() / 1_000
    ));

    if settings.sync_group_offsets.is_none() {
        outline.notes.push(format!(
            "sync.group.offsets.enabled is off, so groups start on {} by auto.offset.reset, which is latest as in Kafka; \
             if yours translate checkpoints themselves, set offsets = \"checkpoints\" in [[failover]]",
            flow.to
        ));
    }
}
