use expect_test::expect;

use super::*;
use crate::server_properties::Configs;
use crate::{Scenario, Services};

fn configs(name: &str, value: &str) -> Configs {
    Configs::from([(name.to_owned(), value.to_owned())])
}

#[test]
fn a_document_has_the_text_that_toml_gives_a_table() {
    for text in
        ["", "a = 1", "[a.b]\nc = 1", "z = 1\n[a]\nb = { c = 2 }\nd = 3\n[[e]]\n[[e]]\nf = [{ g = 4 }]\n[h]"]
    {
        let file: Table = text.parse().unwrap();
        assert_eq!(document(&file), file.to_string());
    }
}

fn draft(broker_config: Configs) -> Draft {
    let cluster = ClusterSpec {
        controllers: 1,
        racks: vec!["a".to_owned(), "b".to_owned()],
        features: [("group.version".to_owned(), 0)].into(),
        ..ClusterSpec::new(2, broker_config)
    };
    let replicas = vec![vec!["broker-2".to_owned(), "broker-1".to_owned()]];
    let quotas = [("my app".to_owned(), configs("producer_byte_rate", "1000"))].into();

    let mut draft = Draft::new("drafted", "Says \"hello\".", Span::from_secs(90));
    draft.notes.push("two\nlines".to_owned());
    draft.sections = vec![
        DraftSection::cluster(&cluster).commented("a pair"),
        DraftSection::machine("m6i.2xlarge", "gp3", Some(100)),
        DraftSection::topic("orders", 1, 2, &configs("cleanup.policy", "compact")).assigned(replicas),
        DraftSection::producer("orders", 200, 10),
        DraftSection::consumers("orders", Some("billing"), 2, configs("enable.auto.commit", "false")),
        DraftSection::power_off(
            Span::from_millis(7_500),
            FaultTarget::Rack("b".to_owned()),
            Span::from_secs(60),
        ),
        DraftSection::client_quotas(Span::from_secs(4), quotas),
    ];
    draft
}

#[test]
fn a_draft_means_what_its_file_means() {
    let draft = draft(configs("min.insync.replicas", "2"));
    let text = draft.to_string();
    expect![[r##"
        # two lines

        name = "drafted"
        about = "Says \"hello\"."
        duration = "90s"

        [cluster]
        nodes = 2    # a pair
        controllers = 1
        racks = ["a", "b"]
        features = { "group.version" = 0 }

        [cluster.config]
        "min.insync.replicas" = 2

        [machine]
        type = "m6i.2xlarge"
        volume = "gp3"
        volume_size = "100GiB"

        [[topic]]
        name = "orders"
        partitions = 1
        replication_factor = 2
        config = { "cleanup.policy" = "compact" }
        assignments = [
            ["broker-2", "broker-1"],
        ]

        [[workload]]
        kind = "produce"
        topic = "orders"
        rate = "200/s"
        keys = 10

        [[workload]]
        kind = "consume"
        topic = "orders"
        group = "billing"
        clients = 2
        config = { "enable.auto.commit" = false }

        [[fault]]
        at = "7500ms"
        power_off = { rack = "b" }
        for = "60s"

        [[admin]]
        at = "4s"
        client_quota."my app" = { "producer_byte_rate" = 1000 }
    "##]]
    .assert_eq(&text);

    let meaning = |scenario: Scenario| {
        let workloads = scenario.workloads.iter().map(|workload| {
            let config = workload.get_ref().consumer().map(|consumer| crate::properties(consumer.config));
            (workload.get_ref().clients(), workload.get_ref().rate().map(str::to_owned), config)
        });
        let calls = crate::admin::calls(&scenario);
        let topic = crate::admin::new_topic(&scenario, scenario.topics[0].get_ref());
        let brokers =
            (crate::plan::broker_properties(&scenario), &scenario.cluster.features, &scenario.machine);
        format!(
            "{:?}",
            (Vec::from_iter(workloads), calls, topic, brokers, scenario.plan(), scenario.duration)
        )
    };
    assert_eq!(
        meaning(Services::default().read_draft("draft", &draft).unwrap()),
        meaning(Scenario::from_toml("file", &text).unwrap())
    );
}

#[test]
fn the_problems_of_a_draft_have_no_line() {
    let error = Services::default()
        .read_draft("the cluster", &draft(configs("min.insync.replicas", "many")))
        .unwrap_err();
    expect![[r#"the cluster: cluster.config: config min.insync.replicas: invalid value "many": must be a 32-bit number of at least 1"#]].assert_eq(&error.to_string());
}
