//! Terraform's files for Amazon MSK.

use expect_test::expect;

use crate::{assert_has, outline};

const CLUSTER: &str = r#"
variable "brokers" { default = 3 }
variable "isr" {}
variable "password" { default = "hunter2" }
locals { settings = { "num.partitions" = var.brokers * 2, "ssl.key.password" = var.password } }

resource "aws_subnet" "private" { count = 3 }

resource "aws_msk_configuration" "unused" { server_properties = "log.roll.hours=1" }

resource "aws_msk_configuration" "own" {
  server_properties = <<-END
    min.insync.replicas = ${var.isr}
    %{ for name, value in local.settings ~}
    ${name}=${value}
    %{ endfor ~}
  END
}

resource "aws_msk_cluster" "main" {
  kafka_version          = "3.9.x.kraft"
  number_of_broker_nodes = var.brokers
  broker_node_group_info {
    instance_type  = "kafka.m5.large"
    client_subnets = aws_subnet.private[*].id
    storage_info {
      ebs_storage_info { volume_size = 200 }
    }
  }
  dynamic "configuration_info" {
    for_each = var.brokers > 1 ? [1] : []
    content { arn = aws_msk_configuration.own.arn }
  }
}
"#;

#[test]
fn a_folder_gives_its_cluster_with_msks_defaults() {
    let topics = r#"
resource "kafka_topic" "all" {
  for_each           = { orders = 4, carts = 2 }
  name               = "shop.${each.key}"
  partitions         = each.value
  replication_factor = 3
  config             = { "cleanup.policy" = "compact" }
}"#;
    let files = [
        ("main.tf", CLUSTER),
        ("topics.tf", topics),
        ("terraform.tfvars", "brokers = 6"),
        ("big.tfvars", "brokers = 9\nisr = 3"),
    ];
    expect![[r#"
        # took MSK's defaults for the configs that the files do not set
        # server_properties depend on var.isr, so your configs may differ; `trial import --bootstrap` shows them
        # left out (the value is not known, so MSK's default applies): min.insync.replicas
        # assumed 3 controllers in 3 zones, which MSK manages and does not show
        # assumed gp3 volumes for kafka.m5.large
        # left out ./big.tfvars; name it to apply it
        # left out (security settings and secrets are never copied): ssl.key.password
        [cluster] kafka = 3.9 nodes = 6 controllers = 3 racks = [zone-1, zone-2, zone-3, zone-1, zone-2, zone-3] controller_racks = [zone-1, zone-2, zone-3]
        [cluster.config] auto.create.topics.enable = false default.replication.factor = 3 min.insync.replicas = 2 num.network.threads = 5 num.partitions = 12 num.replica.fetchers = 2 unclean.leader.election.enable = true
        [machine] type = m5.large volume = gp3 volume_size = 200GiB
        [[topic]] name = shop.carts partitions = 2 replication_factor = 3 config = { cleanup.policy = compact }
        [[topic]] name = shop.orders partitions = 4 replication_factor = 3 config = { cleanup.policy = compact }
    "#]].assert_eq(&outline(&files, &[]));
    assert_has(
        &outline(&files, &["main.tf", "big.tfvars"]),
        &["nodes = 9", "replicas = 3", "partitions = 18", "shop.carts"],
    );
}

#[test]
fn express_brokers_get_threads_by_their_size() {
    let of_type = |kind| outline(&[("main.tf", &CLUSTER.replace("kafka.m5.large", kind))], &[]);
    assert_has(
        &of_type("express.m7g.large"),
        &["network.threads = 8", "!fetchers", "election.enable = false"],
    );
    assert_has(&of_type("express.m7g.4xlarge"), &["io.threads = 32", "network.threads = 16"]);
}

#[test]
fn two_brokers_of_msk_are_not_called_unusable() {
    let two = CLUSTER.replace("= 3 }", "= 2 }");
    assert_has(
        &outline(&[("main.tf", &two)], &[]),
        &["lowered to 2 (Kafka's defaults need", "!could not use"],
    );
}

#[test]
fn modules_are_followed_or_known() {
    let local = "module \"kafka\" {\n source = \"../msk\"\n brokers = 6\n isr = 1\n}";
    assert_has(
        &outline(&[("prod/main.tf", local), ("msk/main.tf", CLUSTER)], &[]),
        &["nodes = 6", "replicas = 1", "!other clusters"],
    );

    for (source, inputs, wanted) in [
        (
            "terraform-aws-modules/msk-kafka-cluster/aws",
            "number_of_broker_nodes = 4\nbroker_node_client_subnets = [a.b.id, a.c.id]\nstorage_mode = \"TIERED\"\n\
             configuration_server_properties = { \"num.partitions\" = 5 }",
            &[
                "nodes = 4",
                "default.replication.factor = 2",
                "replicas = 1",
                "partitions = 5",
                "election.enable = false",
            ][..],
        ),
        (
            "cloudposse/msk-apache-kafka-cluster/aws",
            "broker_per_zone = 2\nsubnet_ids = slice(data.a.b.ids, 0, 3)\nkafka_version = \"3.4.0\"",
            &["nodes = 6", "replaced ZooKeeper", "election.enable = true"],
        ),
        (
            "cloudposse/msk-apache-kafka-cluster/aws",
            "subnet_ids = data.a.b.ids",
            &["depends on data.a.b", "--brokers"],
        ),
        (
            "git::https://ann:hunter2@example.test/msk.git",
            "",
            &["module.kafka, whose source is not on this disk"],
        ),
    ] {
        assert_has(
            &outline(&[("a.tf", &format!("module \"kafka\" {{\nsource = \"{source}\"\n{inputs}\n}}"))], &[]),
            wanted,
        );
    }
}

#[test]
fn unusable_files_get_their_cause() {
    let doubling: String =
        (1..60).map(|n| format!("a{n} = concat(local.a{0}, local.a{0})\n", n - 1)).collect();
    let counted = |count: &str| CLUSTER.replace("nodes = var.brokers", &format!("nodes = {count}"));
    for (text, wanted) in [
        ("resource \"aws_msk_serverless_cluster\" \"a\" {}".to_owned(), "an MSK Serverless cluster"),
        ("locals { password = \"hunter2 }".to_owned(), "a.tf:1:10: invalid HCL"),
        (format!("{CLUSTER}variable \"isr\" {{}}"), "var.isr is also defined"),
        (counted("var.isr"), "depends on var.isr"),
        (counted("local.a") + "locals { a = local.a }", "depends on local.a"),
        (counted("length(local.a20)") + &format!("locals {{\na0 = [1]\n{doubling}}}"), "too large"),
        (counted("length(local.a59)") + &format!("locals {{\na0 = [1]\n{doubling}}}"), "too complex"),
    ] {
        assert_has(&outline(&[("a.tf", &text)], &[]), &[wanted]);
    }
}
