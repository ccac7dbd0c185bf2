//! Mistakes in the settings that all connectors have.

use trial_connect_worker::task::{validate, validate_worker};

use super::rig::{properties, settings};

#[test]
fn each_mistake_is_reported_at_its_setting() {
    let cases = [
        ("", "connector.class=com.acme.S3", "connector.class", "available connectors are: source, sink"),
        ("", "name=", "name", "String may not be empty"),
        ("", "tasks.max=0", "tasks.max", "Value must be at least 1"),
        ("", "errors.tolerance=some", "errors.tolerance", "none, all"),
        ("", "producer.override.acks=2", "producer.override.acks", "is not one of"),
        ("", "exactly.once.support=required", "exactly.once.support", "This worker does not have"),
        ("", "transaction.boundary=connector", "transaction.boundary", "does not define"),
        ("", "topic.creation.groups=g", "topic.creation.default.partitions", "Missing required"),
        ("", "connector.class=sink", "topics", "Must configure one of"),
        ("", "connector.class=sink topics=a topics.regex=a", "topics", "mutually exclusive"),
        (
            "",
            "connector.class=sink topics.regex=.* errors.deadletterqueue.topic.name=d",
            "topics.regex",
            "DLQ",
        ),
        (
            "connector.client.config.override.policy=None",
            "admin.override.retries=1",
            "admin.override.retries",
            "'None'",
        ),
    ];
    for (worker, config, setting, expected) in cases {
        let errors =
            validate(&properties(&format!("name=n connector.class=source {config}")), &settings(worker))
                .errors;
        assert!(
            errors.get(setting).is_some_and(|errors| errors[0].contains(expected)),
            "{config}: {errors:?}"
        );
    }
    assert!(
        validate_worker(&properties("consumer.max.poll.records=0"))
            .errors
            .contains_key("consumer.max.poll.records")
    );
}

#[test]
fn a_converters_settings_need_its_class_beside_them() {
    let config = properties("name=n connector.class=source key.converter.schemas.enable=false tasks.max=2");
    let validation = validate(&config, &settings(""));
    assert_eq!(
        (validation.errors.len(), validation.left_out(&config)),
        (0, vec!["key.converter.schemas.enable"])
    );
}
