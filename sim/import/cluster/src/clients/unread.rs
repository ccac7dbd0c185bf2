//! Tells by words alone whether a file that no reader takes may have a client, a client's settings or a cluster.

use std::path::Path;

use trial_import_inputs::files::extension;
use trial_text::folded;

use super::environments::is_before_production;
use super::values::names_setting;

const OF_JVM: [&str; 3] = ["java", "kt", "scala"];
/// The endings of code that Trial does not read.
pub(super) const OTHER_CODE: &str = "bal c cc clj cljc cpp cr csx cts cxx dart erl ex exs fs fsx gleam groovy h hpp hs \
    ipynb jl ksql lua ml nim php pl pm pyw pyx r rake rb sc sql swift vb zig";
/// The libraries whose names lack `kafka`, as words in lower case.
const OTHER_NAMES: &str = "brod deliveryboy ekaf erlkaf faust goka jackdaw kaffe ketu kinsky milena phobos quixstreams \
    racecar waterdrop wolff";
/// The clauses with which SQL reads or writes a topic, as [`folded`] gives them.
const OF_SQL: [&str; 5] =
    ["'connector'='kafka", "'connector'='upsertkafka", "engine=kafka", "(kafkatopic=", "fromkafkaconnection"];

/// Returns true for a text that may describe brokers or topics, as far as they keep records.
pub(crate) fn shows_cluster(text: &str) -> bool {
    let text = folded(text);
    let words = "mininsyncreplicas uncleanleaderelection processroles zookeeperconnect aws::msk awsmsk \
        kind:kafka\n kind:kafkatopic";
    words.split(' ').any(|it| text.contains(it))
        || (text.contains("kafka") && text.contains("replicationfactor"))
}

/// Returns true for code in any language that may have a client.
pub(super) fn shows_client(path: &Path, code: &str) -> bool {
    let code = if extension(path) == "ipynb" { code_cells(code) } else { code.to_owned() };
    let code = Vec::from_iter(code.lines().filter(|line| !is_comment(line))).join("\n").to_lowercase();
    // The tables of an outbox have all the usual words.
    if extension(path).ends_with("sql") {
        let code = folded(&code).replace(char::is_whitespace, "");
        return OF_SQL.iter().any(|it| code.contains(it));
    }

    let has = |words: &str| words.split(' ').any(|it| code.contains(it));
    let has_traffic = has("produce consume publish subscribe deliver listener template writestream");
    let has_other_name = code.lines().any(names_other_library);
    (has("kafka karafka sarama franz-go") && has_traffic) || (has_other_name && (has_traffic || has("topic")))
}

/// Returns true if a line imports or calls one of [`OTHER_NAMES`]. Several of those are also the names of people.
fn names_other_library(line: &str) -> bool {
    let words = Vec::from_iter(line.split(|it: char| !it.is_alphanumeric()));
    let imports = words.iter().any(|word| ["from", "import", "require", "use"].contains(word));
    let is_called = |name: &str| line.contains(&format!("{name}.")) || line.contains(&format!("{name}:"));
    OTHER_NAMES.split_whitespace().any(|name| words.contains(&name) && (imports || is_called(name)))
}

/// Returns the code of a notebook, without its prose and its output. One that cannot be parsed counts as a whole.
fn code_cells(text: &str) -> String {
    let notebook: serde_json::Value = serde_json::from_str(text).unwrap_or_default();
    let Some(cells) = notebook["cells"].as_array() else { return text.to_owned() };

    let mut code = String::new();
    for cell in cells.iter().filter(|it| it["cell_type"] == "code") {
        let source = &cell["source"];
        let parts = source.as_array().map_or(std::slice::from_ref(source), Vec::as_slice);
        code.extend(parts.iter().filter_map(|it| it.as_str()));
        code.push('\n');
    }
    code
}

/// Returns the letters and digits of a name, in lower case.
pub(super) fn letters(name: &str) -> String {
    name.to_lowercase().replace(|it: char| !it.is_alphanumeric(), "")
}

/// Returns true for a file of settings that may configure a client.
pub(super) fn shows_settings(path: &Path, text: &str) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let bare = folded(text);
    let is_applications = ["application", "appsettings"].iter().any(|it| name.starts_with(it));
    let has_client = bare.contains("bootstrapservers") && bare.contains("groupid");
    let concerns_kafka = bare.contains("kafka") || bare.contains("bootstrapservers");
    concerns_kafka && (is_applications || has_client || names_setting(text))
}

pub(super) fn is_comment(line: &str) -> bool {
    let line = line.trim_start();
    ["# ", "//", "/*", "* ", ";", "<!--", "-- "].iter().any(|it| line.starts_with(it))
        || (line.starts_with('#') && !line.starts_with("#include"))
}

/// Returns the part of a file that may set up production's clients, and that no other reader answers for.
///
/// Its lines keep their numbers.
pub(super) fn clients_part(inner_path: &Path, text: &str) -> String {
    let ending = extension(inner_path);
    let is_other_xml = ending == "xml" && !text.contains("<beans");
    let is_mirror = ending == "properties" && text.lines().any(is_flow);
    // A package may be called `dev` or `local`.
    let is_package = OF_JVM.contains(&ending.as_str());
    if is_mirror || is_other_xml || (!is_package && is_before_production(inner_path)) {
        return String::new();
    }

    // One file may deploy both a connector and an application, in two documents, blocks or paragraphs.
    let is_border = |line: &str| match ending.as_str() {
        "yaml" | "yml" | "tpl" => line.starts_with("---"),
        "hcl" | "tf" | "tfvars" => line.starts_with('}'),
        "cfg" | "conf" | "config" | "ini" | "json" | "properties" | "toml" => false,
        _ => line.trim().is_empty(),
    };
    let lines: Vec<&str> = text.lines().collect();
    let mut kept = String::new();
    for part in lines.split_inclusive(|line| is_border(line)) {
        let is_own = !part.iter().any(|line| is_of_other_reader(line));
        for line in part {
            if is_own {
                kept.push_str(line);
            }
            kept.push('\n');
        }
    }
    kept
}

/// Returns true for a line that shows a connector, a mirror, or one of Trial's own files.
fn is_of_other_reader(line: &str) -> bool {
    let signs = [
        "connector.class",
        "key.converter",
        "kind: KafkaConnect",
        "kind: KafkaMirrorMaker",
        "[[workload]]",
        "\"reservations\"",
    ];
    !is_comment(line) && signs.iter().any(|it| line.contains(it))
}

/// Returns true for a property of a mirror's flow, such as `a->b.enabled`.
fn is_flow(line: &str) -> bool {
    let key = line.trim_start().split(['=', ':', ' ', '\t']).next().unwrap_or_default();
    !is_comment(line) && key.split_once("->").is_some_and(|(from, to)| !from.is_empty() && !to.is_empty())
}
