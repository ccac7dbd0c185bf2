//! The relation of an imported scenario to the user's files, for a campaign that answers in their words.

use trial_import_inputs::first_few;
use trial_run_record::Reservation;
use trial_sorted::SortedSet;
use trial_text::format::counted;

use crate::description::Description;
use crate::layout::Layout;
use crate::{Defect, Origins};

/// The parts of an import that a verdict needs.
#[derive(Clone, Debug, Default)]
pub struct Design {
    /// The phrases for all that Trial had to make up. Each can follow "assumed".
    pub made_up: Vec<String>,
    /// All that Trial skipped or guessed, and that could decide the guarantee. The scenario has it as `[[unknown]]`.
    pub unknown: Vec<Reservation>,
    /// A sentence on the profiles of each set of applications.
    pub profiles: Vec<String>,
    /// The mistakes with which a part cannot start. The scenario has that part in a form that can.
    pub defects: Vec<Defect>,
    /// A line for each client, with the sources of the settings that decide.
    pub sources: Vec<String>,
    /// The text of the file that describes the clients, if the tests have just run.
    pub description: Option<String>,
    /// The number of brokers, if the files describe them.
    pub brokers: Option<usize>,
    /// The sources of the settings.
    pub origins: Origins,
}

impl Design {
    /// Takes the clients out of a cluster whose load has been written, and gives it their notes.
    pub(crate) fn take_from(
        cluster: &mut Description,
        layout: &Layout,
        not_obeyed: &mut SortedSet<String>,
    ) -> Design {
        let mut clients = std::mem::take(&mut cluster.clients);
        let mut servers = std::mem::take(&mut cluster.server_files);
        servers.is_assumed = cluster.is_assumed;
        servers.brokers = layout.brokers.len();
        servers.config.clone_from(&layout.config);
        for (path, text) in &clients.scripts {
            servers.add_script(path, text);
        }

        not_obeyed.extend(clients.not_obeyed);
        for (what, gap) in clients.made_up {
            cluster.assume(gap, what);
        }
        let first = clients.defects.iter().map(|it| it.what.clone()).chain(clients.profiles.clone());
        clients.notes.harmless().splice(..0, first);
        clients.notes.append(std::mem::take(&mut cluster.notes));
        cluster.notes = clients.notes;

        let origins = Origins {
            clients: clients.all,
            declared: clients.topics,
            topics: cluster.topics.clone(),
            made_up_topics: cluster.made_up_topics.clone(),
            held_back: cluster
                .oversized
                .iter()
                .map(|(name, _)| name)
                .chain(&cluster.made_up_topics)
                .cloned()
                .collect(),
            servers,
        };
        let mut defects = Vec::from_iter(oversized(cluster, layout, &origins));
        for defect in clients.defects {
            defects.extend((!defects.contains(&defect)).then_some(defect));
        }
        // The scenario has these parts in a form that starts, so its pass must not stand for the files.
        not_obeyed.extend(
            defects
                .iter()
                .filter(|it| !it.comes_last)
                .map(|it| format!("a part that cannot start ({})", it.what.trim_end_matches('.'))),
        );
        Design {
            made_up: cluster.made_up.clone(),
            unknown: cluster.notes.unknown().to_vec(),
            profiles: clients.profiles,
            sources: clients.sources,
            description: clients.description,
            defects,
            brokers: (!cluster.is_assumed).then_some(layout.brokers.len()),
            origins,
        }
    }
}

/// Returns the defect of topics that need more brokers than there are.
fn oversized(cluster: &Description, layout: &Layout, origins: &Origins) -> Option<Defect> {
    let most = cluster.oversized.iter().map(|(_, replicas)| *replicas).max()?;
    let names = first_few(&Vec::from_iter(cluster.oversized.iter().map(|(name, _)| name.clone())));
    let brokers = counted(layout.brokers.len() as u64, "broker");
    Some(Defect {
        what: format!(
            "Kafka refuses to create {names}: a replication factor of {most} needs more than {brokers}."
        ),
        changes: Vec::from_iter(origins.servers.resize("nodes", &most.to_string())),
        comes_last: false,
    })
}
