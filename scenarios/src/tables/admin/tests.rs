use super::*;

const BASE: &str = r#"
    name = "moves"
    about = "Partitions move."
    duration = "60s"
    [cluster]
    nodes = 4
    [[topic]]
    name = "orders"
    partitions = 2
    replication_factor = 2
    assignments = [["broker-1", "broker-2"], ["broker-2", "broker-1"]]
"#;

fn scenario(admin: &str) -> Result<Scenario, String> {
    let text = format!("{BASE}\n{admin}");
    Scenario::from_toml("moves.toml", &text).map_err(|error| error.what)
}

#[test]
fn where_partitions_end_up() {
    let placed = |admin: &str| {
        let assignments = assignments(&scenario(admin).unwrap());
        let show = |(tp, wanted): (TopicPartition, Vec<Vec<NodeId>>)| {
            let wanted = wanted.iter().map(|ids| ids.iter().map(|id| id.0).collect::<Vec<_>>());
            (tp.to_string(), wanted.collect::<Vec<_>>())
        };
        assignments.into_iter().map(show).collect::<Vec<_>>()
    };
    assert_eq!(placed(""), [], "what nobody moves may be moved by others");
    let moved = r#"
        [[admin]]
        at = "20s"
        reassign = { "orders-0" = ["broker-4", "broker-1"] }
        [[admin]]
        at = "10s"
        reassign = { "orders-0" = ["broker-3"], "orders-1" = ["broker-4", "broker-3"] }
    "#;
    let expected = [("orders-0".to_owned(), vec![vec![4, 1]]), ("orders-1".to_owned(), vec![vec![4, 3]])];
    assert_eq!(placed(moved), expected);
    let cancelled = format!("{moved}\n[[admin]]\nat = \"30s\"\ncancel_reassignment = [\"orders-1\"]");
    let expected = [
        ("orders-0".to_owned(), vec![vec![4, 1]]),
        // The cancellation may arrive too late.
        ("orders-1".to_owned(), vec![vec![4, 3], vec![2, 1]]),
    ];
    assert_eq!(placed(&cancelled), expected);
}

#[test]
fn operations_of_one_entry_run_in_a_fixed_order() {
    let entry = r#"
        [[admin]]
        at = "10s"
        via = "broker-3"
        unregister_broker = "broker-2"
        elect_unclean = ["orders-0"]
        delete_records = { "orders-2" = 100 }
        add_partitions = { orders = 3, __consumer_offsets = 60 }
        create_topics = ["orders"]
        delete_topics = ["orders"]
    "#;
    let calls = calls(&scenario(entry).unwrap());
    let apis: Vec<_> = calls
        .iter()
        .filter_map(|scheduled| match &scheduled.call {
            Operation::Call(call) => Some(call.api()),
            Operation::ResetOffsets(_) => None,
        })
        .collect();
    assert_eq!(
        format!("{apis:?}"),
        "[DeleteTopics, CreateTopics, CreatePartitions, DeleteRecords, ElectLeaders, UnregisterBroker]"
    );
    assert_eq!(
        (&calls[5].call, calls[5].via),
        (&Operation::Call(AdminCall::UnregisterBroker(NodeId(2))), Some(NodeId(3)))
    );
}

#[test]
fn rejects_invalid_admin_entries() {
    let wrong = |entry: &str| scenario(&format!("[[admin]]\nat = \"10s\"\n{entry}")).unwrap_err();
    assert!(wrong("").contains("no operation given"));
    assert!(wrong("add_partitions = { orders = 2 }").contains("at least 3"));
    assert!(wrong("delete_records = { orders-0 = -2 }").contains("not an offset"));
    assert!(wrong(r#"create_topics = ["new"]"#).contains("in a [[topic]]"));
    assert!(wrong(r#"unregister_broker = "broker-5""#).contains("there is no broker"));
    assert_eq!(
        wrong(r#"reassign = { "orders-0" = ["broker-5"] }"#),
        "admin: there is no broker \"broker-5\"; did you mean \"broker-1\"?"
    );
    assert_eq!(
        wrong(r#"reassign = { "orders-2" = ["broker-1"] }"#),
        "admin: there is no partition orders-2: orders has 2, numbered from 0"
    );
    assert_eq!(
        wrong(r#"reassign = { "orders-1" = ["broker-1", "broker-1"] }"#),
        "admin: broker \"broker-1\" is listed twice"
    );
    assert_eq!(
        wrong(r#"topic_config = { odrers = { "retention.ms" = 1 } }"#),
        "admin: there is no topic \"odrers\"; did you mean \"orders\"?"
    );
    assert_eq!(
        wrong(r#"client_quota = { "<default>" = { producer_byte_rat = 20000 } }"#),
        "admin: there is no quota \"producer_byte_rat\", only producer_byte_rate, consumer_byte_rate, \
         controller_mutation_rate; did you mean \"producer_byte_rate\"?"
    );
    let late = scenario("[[admin]]\nat = \"60s\"\ncancel_reassignment = [\"orders-0\"]").unwrap_err();
    assert!(late.contains("before the load ends"), "{late}");
}

#[test]
fn steps_and_roles_may_name_internal_topics() {
    let steps = r#"
        [[admin]]
        at = "10s"
        elect_unclean = ["__consumer_offsets", "__transaction_state-3"]
        reassign = { "__consumer_offsets-49" = ["broker-4"] }
        topic_config = { __consumer_offsets = { "segment.ms" = 1000 } }
        [[fault]]
        at = "9s"
        kill = { leader_of = "__consumer_offsets-0" }
    "#;
    let last = calls(&scenario(steps).unwrap()).pop().unwrap().call;
    let Operation::Call(AdminCall::ElectLeaders(_, Some(partitions))) = last else { panic!("{last:?}") };
    assert_eq!(partitions.len(), 51);

    let wrong = |entry: &str| scenario(&format!("[[admin]]\nat = \"10s\"\n{entry}")).unwrap_err();
    assert!(wrong("elect_unclean = '__consumer_offsets-50'").contains("has 50, numbered from 0"));
    assert!(wrong("delete_records = { __consumer_offsets-1 = 5 }").contains("Kafka refuses"));
}

#[test]
fn a_topic_may_be_named_like_a_partition() {
    let text = "duration = '20s'\ncluster.nodes = 3\n\
                [[topic]]\nname = 'a'\npartitions = 2\nreplication_factor = 3\n\
                [[topic]]\nname = 'a-2024'\npartitions = 1\nreplication_factor = 3\n";
    let both = Scenario::to_serve("s.toml", text).unwrap();
    let subjects = Subjects::of(&both);
    assert_eq!(subjects.partitions_at("a-2024", Span::ZERO), [TopicPartition::new("a-2024", 0)]);
    assert_eq!(subjects.partitions_at("a-1", Span::ZERO), [TopicPartition::new("a", 1)]);
}
