//! Reads Terraform's files for Amazon MSK, as far as `terraform plan` could without asking AWS.
//!
//! Terraform is read with the whole folder, its local modules, `terraform.tfvars`, `*.auto.tfvars`, `TF_VAR_`
//! and the `.tfvars` files that the user names. The MSK modules of terraform-aws-modules, cloudposse and
//! angelabad are known without their sources. MSK's defaults apply, among them unclean elections without
//! tiered storage. Three controllers in three zones are assumed. Data sources are unknown, and noted where
//! they matter.

mod expressions;
mod folder;
mod functions;
mod module;
mod msk;
mod plan;
mod value;

use std::path::{Path, PathBuf};
use std::rc::Rc;

use trial_import_inputs::files;
use trial_sorted::{Sort, SortedMap, SortedSet};

use crate::clients::is_before_production;
use crate::description::Description;
use crate::notes::Gap;
use crate::{ImportError, ImportOptions};
use folder::{Folder, files_in};
use module::{Evaluation, Module};
use plan::FoundResources;
use value::{Fields, Value};

/// A file of Terraform's.
#[derive(Clone)]
pub(crate) struct Source {
    pub path: PathBuf,
    pub text: String,
    /// False if it was found in a folder.
    pub is_named: bool,
}

pub(crate) fn is_terraform(path: &Path, text: &str) -> bool {
    let opens_block =
        |line: &str| ["resource \"", "module \"", "terraform {"].iter().any(|start| line.starts_with(start));
    match &*files::extension(path) {
        "tf" | "tfvars" => true,
        "json" | "yaml" | "yml" | "properties" => is_variables(path),
        _ => text.lines().any(opens_block),
    }
}

fn is_variables(path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    name.ends_with(".tfvars") || name.ends_with(".tfvars.json")
}

/// Adds one cluster and its topics. Clusters that cannot be read go to `foreign`.
pub(crate) fn read(
    sources: &[Source],
    options: &ImportOptions,
    cluster: &mut Description,
    foreign: &mut Vec<ImportError>,
) -> Result<(), ImportError> {
    let (variables, code): (Vec<&Source>, Vec<&Source>) =
        sources.iter().partition(|source| is_variables(&source.path));
    let mut folders: SortedMap<PathBuf, Vec<&Source>> = SortedMap::new();
    for source in &code {
        folders.entry(source.path.with_file_name("")).or_default().extend(source.is_named.then_some(*source));
    }
    if let Some(first) = variables.first().filter(|_| code.is_empty()) {
        folders.insert(first.path.with_file_name(""), Vec::new());
    }

    let mut plans = Vec::new();
    for (path, named) in &folders {
        plans.push((path, plan(path, named, &variables, options)?));
    }

    // A folder that another one calls is no root.
    let called: SortedSet<PathBuf> = plans.iter().flat_map(|(_, plan)| plan.called.clone()).collect();
    plans.retain(|(path, _)| {
        !Path::new(".").join(path).canonicalize().is_ok_and(|path| called.contains(&path))
    });
    foreign.extend(plans.iter_mut().flat_map(|(_, plan)| plan.foreign.drain(..)));

    let (with_clusters, others): (Vec<_>, Vec<_>) =
        plans.into_iter().partition(|(_, plan)| !plan.clusters.is_empty());
    let mut taken: Vec<&FoundResources> = others.iter().map(|(_, plan)| plan).collect();
    if let Some((plan, chosen)) = choose(&with_clusters, options, cluster)? {
        chosen.describe(options, cluster)?;
        taken.insert(0, plan);
        if plan.clusters.len() > 1 && !plan.topics.is_empty() {
            cluster.notes.harmless().push(format!("assumed that all topics are on {}", chosen.address));
        }
    } else if !foreign.is_empty() && cluster.clients.is_empty() {
        // Without clients, the import ends with the reason why it has no cluster.
        return Ok(());
    }

    for plan in taken {
        cluster.notes.append(plan.notes.clone());
        for topic in &plan.topics {
            msk::add_topic(topic, cluster);
        }
    }
    Ok(())
}

/// Picks a cluster by its name or its address. With several root modules, the folder comes first.
fn choose<'a>(
    plans: &'a [(&PathBuf, FoundResources)],
    options: &ImportOptions,
    cluster: &mut Description,
) -> Result<Option<(&'a FoundResources, &'a msk::MskCluster)>, ImportError> {
    let mut all = Vec::new();
    let mut names = Vec::new();
    for (folder, plan) in plans {
        for found in &plan.clusters {
            all.push((plan, found));
            names.push(if plans.len() > 1 {
                folder.join(&found.address).display().to_string()
            } else {
                found.address.clone()
            });
        }
    }

    let is_wanted = |(_, found): &&(&FoundResources, &msk::MskCluster)| {
        options.cluster.as_deref().is_some_and(|wanted| {
            found.name.as_deref() == Some(wanted) || found.address.rsplit('.').next() == Some(wanted)
        })
    };
    if all.is_empty() || all.iter().filter(is_wanted).count() == 1 {
        return Ok(all.iter().find(is_wanted).copied());
    }
    Ok(Some(all[cluster.choose(&names, options)?]))
}

fn plan(
    path: &Path,
    named: &[&Source],
    variables: &[&Source],
    options: &ImportOptions,
) -> Result<FoundResources, ImportError> {
    let session = Evaluation::default();
    let folder = Rc::new(Folder::read(path, named)?);
    let mut plan = FoundResources::default();
    let inputs =
        inputs(&Module::new(&session, path, folder.clone(), Fields::new()), variables, options, &mut plan)?;
    plan.add(&Module::new(&session, path, folder.clone(), inputs), "")?;

    // Someone who names the file of one cluster does not mean that of its neighbor.
    let is_named = |found: &msk::MskCluster| named.iter().any(|source| source.path == found.file);
    if plan.clusters.iter().any(is_named) {
        plan.clusters.retain(is_named);
    }
    if !named.is_empty()
        && plan
            .foreign
            .iter()
            .any(|error| named.iter().any(|source| files::shown(&source.path) == error.place))
        && !plan.clusters.iter().any(is_named)
    {
        plan.clusters.retain(|found| found.address.starts_with("module."));
    }
    for skipped in &folder.skipped {
        plan.notes.skip(skipped);
    }
    for file in &folder.invalid {
        plan.notes.add(Gap::Files, format!("left out {file}, which is not valid HCL"));
    }
    Ok(plan)
}

/// The values of a root module's variables: from the shell, from the files that Terraform loads, and from the named ones.
fn inputs<'a>(
    root: &'a Module<'a>,
    named: &[&Source],
    options: &ImportOptions,
    plan: &mut FoundResources,
) -> Result<Fields, ImportError> {
    let mut inputs = Fields::new();
    for (variable, text) in &options.variables {
        let Some(name) = variable.strip_prefix("TF_VAR_") else { continue };
        let collection = text.starts_with(['[', '{']).then(|| text.parse().ok()).flatten();
        inputs.insert(
            name.to_owned(),
            collection.map_or(Value::text_of(text), |value| root.scope().value(&value)),
        );
    }

    let stem = |path: &Path| {
        path.file_name().unwrap_or_default().to_string_lossy().trim_end_matches(".json").to_owned()
    };
    let found = files_in(root.root).inspect_err(|skipped| plan.notes.skip(skipped)).unwrap_or_default();
    let found = found.into_iter().filter(|path| is_variables(path));
    let (mut loaded, others): (Vec<_>, Vec<_>) =
        found.partition(|path| stem(path) == "terraform.tfvars" || stem(path).ends_with(".auto.tfvars"));
    loaded.stable_sort_by_key(|path| stem(path) != "terraform.tfvars");
    loaded.extend(named.iter().filter(|source| source.is_named).map(|source| source.path.clone()));
    if named.iter().all(|source| !source.is_named) {
        for path in &others {
            let gap =
                Gap::Files.only_if(!is_before_production(Path::new(path.file_name().unwrap_or_default())));
            plan.notes.add(gap, format!("left out {}; name it to apply it", files::shown(path)));
        }
    }

    for path in loaded {
        let text = files::read(&path)?;
        if files::extension(&path) == "json" {
            let entries = functions::decoded(&text).and_then(|values| values.entries());
            let entries =
                entries.ok_or_else(|| ImportError::new(files::shown(&path), "expected a JSON object"))?;
            inputs.extend(entries.into_iter().filter_map(|(name, value)| Some((name.text()?, value))));
        } else {
            let body = folder::parse(&path, &text)?;
            inputs.extend(
                body.attributes().map(|entry| (entry.key().to_owned(), root.scope().value(entry.expr()))),
            );
        }
    }
    Ok(inputs)
}
