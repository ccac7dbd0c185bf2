//! No command loses a file of the user's.

use std::fs;
use std::path::{Path, PathBuf};

use trial_sorted::{SortedMap, SortedSet};

use crate::harness::{Cluster, text, trial_in};
use crate::real_brokers::{SERVE, prepare};

const LEDGER: &str = ".trial-files";

/// Makes `small.toml` red, also on the stand-in for real brokers.
const DUPLICATES: &str = "fault = [{ when = { after = 'Produce', nth = 3 }, close_connection = true }]\nexpect = { duplicated_max = 0 }";

const GREEN: &str = "warmup = '2s'\nduration = '3s'\ncluster = { nodes = 1 }\n\
topic = { name = 'a', partitions = 1, replication_factor = 1 }\nworkload = { kind = 'produce', topic = 'a', rate = '20/s' }\n";

const SQL_TEST: &str = "--@test: a\nCREATE STREAM a (n INT) WITH (kafka_topic='a', value_format='JSON', partitions=1);\n\
CREATE STREAM b AS SELECT n FROM a;\nINSERT INTO a VALUES (1);\nASSERT VALUES b (n) VALUES (1);\n";

/// Every command that writes results, apart from `upgrade --real`, which needs Kafka. Each file that a flag names starts with `named`.
const COMMANDS: [&str; 18] = [
    "run ../green.toml --report . --junit named.xml --history named.edn --metrics named.txt",
    "run ../green.toml --nemesis --no-reruns --report .",
    "run ../green.toml --real --broker ../broker.toml --report .",
    "confirm ../small.toml --broker ../broker.toml --no-fix --report .",
    "why ../green.toml --report .",
    "serve ../node.toml --listen 127.0.0.1:0 --exit-after 100ms --record named.trial --report .",
    "replay ../session.trial --report .",
    "shrink ../small.toml --shrink-runs 1 --report .",
    "campaign ../small.toml --promise exactly-once --seeds 3 --shrink-runs 1 --fresh --report .",
    "campaign merge ../shard --no-shrink --no-reruns --junit named.xml --report .",
    "test --in a --out b --report . --junit named.xml -- false",
    "bench --rate 100/s --duration 200ms --warmup 200ms --allow too-short --report .",
    "bench --queue --duration 1s --report .",
    "size --rate 10kB/s --brokers 3 --machine m6i.large --managed none --kubernetes --report .",
    "compare ../report ../report --html named.html",
    "import ../server.properties -o named.toml",
    "sql --test ../test.sql --junit named.xml",
    "manual pages .",
];

type Files = SortedMap<String, Vec<u8>>;

fn inputs(test: &str) -> PathBuf {
    let folder = prepare(test, DUPLICATES, SERVE);
    for (name, text) in
        [("green.toml", GREEN), ("test.sql", SQL_TEST), ("server.properties", "num.partitions=2\n")]
    {
        write(&folder, name, text);
    }
    folder
}

fn write(folder: &Path, name: &str, text: &str) {
    fs::create_dir_all(folder.join(name).parent().unwrap()).unwrap();
    fs::write(folder.join(name), text).unwrap();
}

/// Returns the exit code and standard error.
fn trial(folder: &Path, line: &str) -> (i32, String) {
    fs::create_dir_all(folder).unwrap();
    let output = trial_in(folder).args(line.split(' ')).output().unwrap();
    (output.status.code().unwrap(), text(&output.stderr))
}

fn files(folder: &Path) -> Files {
    let mut found = Files::new();
    for entry in folder.read_dir().unwrap().flatten() {
        let name = entry.file_name().into_string().unwrap();
        if entry.path().is_dir() {
            found.extend(
                files(&entry.path()).into_iter().map(|(inner, bytes)| (format!("{name}/{inner}"), bytes)),
            );
        } else {
            found.insert(name, fs::read(entry.path()).unwrap());
        }
    }
    found
}

/// Runs a command twice among a user's files, which stay as they are unless it names them. Returns both outcomes.
fn twice_among(folder: &Path, names: &[&String], line: &str) -> [(i32, String); 2] {
    names.iter().for_each(|name| write(folder, name, "mine"));
    let outcomes = [(); 2].map(|()| trial(folder, line));

    let after = files(folder);
    for name in names.iter().filter(|name| !line.split(' ').any(|word| word == **name)) {
        assert!(after.get(*name).is_some_and(|bytes| bytes == b"mine"), "{line}: {name} is lost");
    }
    outcomes
}

#[test]
fn every_command_leaves_the_users_files_and_refuses_only_a_name_that_it_needs() {
    let root = inputs("users-files");
    trial(&root, "serve node.toml --listen 127.0.0.1:0 --exit-after 100ms --record session.trial");
    trial(&root, "campaign green.toml --seeds 1 --no-shrink --no-reruns --report shard");
    trial(&root, "run green.toml --report report");

    // The commands themselves tell the names, so that a new output is covered at once.
    let alone = Vec::from_iter(COMMANDS.iter().enumerate().map(|(index, line)| {
        let folder = root.join(format!("alone-{index}"));
        let (code, said) = trial(&folder, line);
        let mut own = files(&folder);
        // The application of this test ends at once, so the test records a try, but never comes to its report.
        if said.contains("before it connected") {
            own.extend(
                ["test.json", "trial-summary.md", "report.html"].map(|name| (name.to_owned(), Vec::new())),
            );
        } else {
            assert!(code < 2, "{line}: {said}");
        }
        (code, own)
    }));
    let all = SortedSet::from_iter(
        alone.iter().flat_map(|(_, files)| files.keys()).filter(|name| !name.ends_with(LEDGER)),
    );
    for start in ["brokers/", "tries/", "try-1/", "plans/", "failures/", "hlog/", "node-pools"] {
        assert!(all.iter().any(|name| name.starts_with(start)), "no command has written {start}");
    }

    for (index, (line, (code, own))) in COMMANDS.iter().zip(&alone).enumerate() {
        let works = |(again, said): (i32, String)| {
            assert!(again == *code && (again < 2 || !said.contains("is in the way")), "{line}: {said}")
        };
        let can_avoid = |name: &str| {
            ["named", "plans/", "failures/", "trial-report/"].iter().any(|it| name.starts_with(it))
        };
        let (others, needed): (Vec<_>, Vec<_>) =
            all.iter().partition(|name| !own.contains_key(**name) || can_avoid(name));
        twice_among(&root.join(format!("beside-{index}")), &others, line).into_iter().for_each(works);

        if !needed.is_empty() {
            for (code, said) in
                twice_among(&root.join(format!("against-{index}")), &[others, needed].concat(), line)
            {
                assert!(code == 2 && said.contains("is in the way"), "{line}: {said}");
            }
        }

        // Earlier releases wrote the same files, but no ledger.
        let folder = root.join(format!("alone-{index}"));
        own.keys()
            .filter(|name| name.ends_with(LEDGER))
            .for_each(|name| fs::remove_file(folder.join(name)).unwrap());
        works(trial(&folder, line));
        assert!(files(&folder).keys().all(|name| !name.contains("-v2")), "{line}");
    }
}

#[test]
fn json_may_be_redirected_to_the_record_in_the_report() {
    let root = inputs("redirect");
    trial(&root, "serve node.toml --listen 127.0.0.1:0 --exit-after 100ms --record session.trial");
    trial(&root, "campaign green.toml --seeds 1 --no-shrink --no-reruns --report shard");

    let commands = [
        ("run ../green.toml", "record.json"),
        ("why ../green.toml", "record.json"),
        ("replay ../session.trial", "record.json"),
        ("shrink ../small.toml --shrink-runs 1", "record.json"),
        ("campaign ../green.toml --seeds 1 --no-shrink --no-reruns", "campaign.json"),
        ("campaign merge ../shard --no-shrink --no-reruns", "campaign.json"),
        ("bench --rate 100/s --duration 200ms --warmup 200ms --allow too-short", "bench.json"),
        ("bench --queue --duration 1s", "queue.json"),
        ("size --rate 10kB/s --brokers 3 --machine m6i.large --managed none --simulate none", "size.json"),
    ];
    for (index, (line, record)) in commands.into_iter().enumerate() {
        let folder = root.join(format!("redirect-{index}"));
        write(&folder, "notes.txt", "mine");

        // The second round finds the report of the first.
        for _ in 0..2 {
            let stdout = fs::File::create(folder.join(record)).unwrap();
            let arguments = line.split(' ').chain(["--json", "--report", "."]);
            let output = trial_in(&folder).args(arguments).stdout(stdout).output().unwrap();
            assert!(output.status.success(), "{line}: {}", text(&output.stderr));

            let after = files(&folder);
            assert!(serde_json::from_slice::<serde_json::Value>(&after[record]).is_ok(), "{line}");
            assert_eq!(after["notes.txt"], b"mine");
        }
    }
}

/// Unlike a result, a file of `init` is the user's at once, so a second call is refused.
#[test]
fn init_replaces_no_file() {
    let root = inputs("users-init");
    for (index, (name, line, codes)) in [
        ("sql.toml", "init sql", [2, 2]),
        ("sql.toml", "init sql --ci", [0, 2]),
        ("trial.schema.json", "init sql", [0, 2]),
        (".github/workflows/trial-sql.yml", "init sql --ci", [2, 2]),
    ]
    .into_iter()
    .enumerate()
    {
        let folder = root.join(index.to_string());
        write(&folder, ".git", "");
        let outcomes = twice_among(&folder, &[&name.to_owned()], line);
        assert_eq!(outcomes.map(|(code, _)| code), codes, "{line} beside {name}");
    }
}

#[test]
fn calibrate_keeps_a_file_of_its_default_name() {
    let root = inputs("users-calibration");
    let cluster = Cluster::single(&root);
    let line = format!("calibrate --bootstrap {} --duration 1s", cluster.bootstrap);
    for (code, said) in twice_among(&root.join("mine"), &[&"calibrated.csv".to_owned()], &line) {
        assert!(code == 2 && said.contains("exists already"), "{said}");
    }
}

#[test]
fn a_refused_command_touches_nothing() {
    let folder = inputs("users-refused");
    write(&folder, "nested.toml", &GREEN.replace("nodes = 1", "nodes = 1, properties = 'server.properties'"));
    write(&folder, "app.toml", "[[app]]\ncommand = 'sh app.sh'\nin = 'a'\nout = 'b'");
    write(&folder, "app.sh", "exit 1");
    write(&folder, "pom.xml", "<?xml version='1.0'?><project/>");
    write(&folder, "configs/server.properties", "num.partitions=2\n");
    std::os::unix::fs::symlink("green.toml", folder.join("link")).unwrap();
    trial(&folder, "run green.toml --report run --history kept.edn");
    trial(&folder, "campaign green.toml --seeds 1 --no-shrink --no-reruns --report shard");
    trial(&folder, "bench --rate 100/s --duration 200ms --warmup 200ms --allow too-short --report bench");
    trial(&folder, "test --in a --out b --report test -- false");

    let before = files(&folder);
    for (line, why) in [
        ("run green.toml --junit green.toml --report run", "an input"),
        ("run green.toml --junit link", "an input"),
        ("run green.toml --report run --junit run/report.html", "would both write"),
        ("run green.toml --junit kept.edn --history ./kept.edn", "would both write"),
        ("run nested.toml --metrics server.properties --history kept.edn", "an input"),
        ("run green.toml --real --broker broker.toml --junit broker.toml", "an input"),
        ("campaign green.toml --fresh --report shard --junit green.toml", "an input"),
        ("campaign green.toml --junit green.toml", "an input"),
        ("campaign merge shard --junit shard/runs.ndjson", "an input"),
        ("serve node.toml --listen 127.0.0.1:0 --exit-after 1s --record node.toml --report run", "an input"),
        ("test app.toml --junit app.sh --report test", "an input"),
        ("sql --test test.sql --junit test.sql", "--junit"),
        ("compare bench bench --html bench/bench.json", "an input"),
        ("import configs -o configs/server.properties", "an input"),
        ("run missing.toml --report run --junit pom.xml", "missing.toml"),
        ("run green.toml --sead 1 --junit pom.xml", "--sead"),
        ("run slow-disk --engine turmoil --report run --history kept.edn", "not supported"),
        ("replay missing.trial --report run", "missing.trial"),
        ("bench missing.csv --report bench", "missing.csv"),
        ("test --in a --report test -- true", "--out"),
    ] {
        let (code, said) = trial(&folder, line);
        assert!(code == 2 && said.contains(why), "{line}: {said}");
        assert!(files(&folder) == before, "{line}");
    }
}

#[test]
fn an_edited_result_is_the_users_with_or_without_a_ledger() {
    let root = inputs("users-edits");
    for has_ledger in [true, false] {
        for (index, (line, name)) in [
            ("shrink ../small.toml --shrink-runs 1 --report .", "scenario.toml"),
            ("run ../green.toml --nemesis --no-reruns --report .", "scenario.toml"),
            ("run ../small.toml --no-reruns --report .", "fault-plan.toml"),
        ]
        .into_iter()
        .enumerate()
        {
            let folder = root.join(format!("{has_ledger}-{index}"));
            trial(&folder, line);
            let edited =
                fs::read_to_string(folder.join(name)).unwrap() + "[[fault]]\nat = '3s'\nkill = 'broker-1'\n";
            write(&folder, name, &edited);
            if !has_ledger {
                fs::remove_file(folder.join(LEDGER)).unwrap();
            }

            assert!(trial(&folder, line).1.contains(&format!("{name} is in the way")), "{line}");
            assert_eq!(fs::read_to_string(folder.join(name)).unwrap(), edited);
        }
    }
}

#[test]
fn trials_own_earlier_results_go() {
    let folder = inputs("users-earlier");
    let count = |start: &str| files(&folder).keys().filter(|name| name.starts_with(start)).count();

    trial(
        &folder,
        "bench --rate 100/s --duration 200ms --warmup 200ms --allow too-short --sweep linger.ms=1,2 --report .",
    );
    assert_eq!(count("hlog/run-2"), 2);
    trial(&folder, "bench --rate 100/s --duration 200ms --warmup 200ms --allow too-short --report .");
    assert_eq!(count("hlog/run-2"), 0);

    trial(&folder, "campaign small.toml --promise exactly-once --seeds 3 --shrink-runs 1 --report .");
    assert!(count("failures/") > 0);
    trial(&folder, "campaign green.toml --seeds 1 --no-shrink --no-reruns --fresh --report .");
    assert_eq!((count("failures/"), count("plans/")), (0, 1));
}

#[test]
fn the_folders_of_release_0_3_are_reused_even_over_a_later_ledger() {
    let folder = inputs("users-released");
    let archive = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/reports-0.3.0.tar.xz");
    for _ in 0..2 {
        assert!(
            std::process::Command::new("tar")
                .args(["-xf", archive])
                .current_dir(&folder)
                .status()
                .unwrap()
                .success()
        );
        let copy = folder.join("campaign/plans/seed-1-fixed.toml");
        fs::copy(folder.join("campaign/plans/seed-1.toml"), &copy).unwrap();

        for line in [
            "run green.toml --nemesis --seed 2 --no-reruns --report run",
            "shrink small.toml --shrink-runs 1 --report shrunk",
            "bench --rate 50/s --duration 200ms --warmup 200ms --allow too-short --report bench",
            "campaign green.toml --seeds 1 --no-shrink --no-reruns --fresh --report campaign",
        ] {
            let (code, said) = trial(&folder, line);
            assert!(code < 2, "{line}: {said}");
        }
        assert!(copy.exists());
    }
}
