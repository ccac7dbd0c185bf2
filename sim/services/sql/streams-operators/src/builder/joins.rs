//! Joins. A joiner gets the left record and the right value; the value of a missing side is null.

use std::sync::Arc;

use super::assert_same_builder;
use super::graph::Graph;
use super::names::Name;
use crate::plan::operator::{
    ForeignKeyStage, Function, Join, Joiner, NodeId, Operator, Side, SinkMode, StreamJoin,
};
use crate::store::Layout;
use crate::{JoinKind, JoinWindows, KStream, KTable, PlanError, Record, TopicId, TopicKind, Value};

impl<'a> KStream<'a> {
    /// Joins each record with the other stream's records that have the same key and are close in time.
    pub fn join(
        &self,
        other: &Self,
        kind: JoinKind,
        windows: JoinWindows,
        joiner: impl Fn(&Record, &Value) -> Value + Send + Sync + 'static,
    ) -> Self {
        assert_same_builder(self.graph, other.graph);
        let left = self.partitioned_by_key();
        let right = other.partitioned_by_key();
        let join = Join { left: left.node, right: right.node, kind, joiner: Arc::new(joiner) };
        Self { node: self.graph.borrow_mut().join_streams(join, windows), ..left }
    }

    /// Joins each record with the table's current row for its key.
    pub fn join_table(
        &self,
        table: &KTable<'a>,
        kind: JoinKind,
        joiner: impl Fn(&Record, &Value) -> Value + Send + Sync + 'static,
    ) -> Self {
        assert_same_builder(self.graph, table.graph);
        let stream = self.partitioned_by_key();
        let graph = &mut *self.graph.borrow_mut();
        graph.require(
            kind != JoinKind::Outer,
            PlanError::OuterJoin { join: "a join of a stream with a table" },
        );
        graph.enable_lookups(table.node);

        let stem = if kind == JoinKind::Inner { "KSTREAM-JOIN" } else { "KSTREAM-LEFTJOIN" };
        let join = Join { left: stream.node, right: table.node, kind, joiner: Arc::new(joiner) };
        let node = graph.add(stem, &[stream.node], Operator::LookupJoin(join));
        graph.copartition(stream.node, table.node);
        Self { node, ..stream }
    }

    fn partitioned_by_key(&self) -> Self {
        let graph = &mut *self.graph.borrow_mut();
        let node = if !self.rekeyed {
            self.node
        } else if let Some(&shared) = graph.join_inputs.get(&self.node) {
            // Kafka names a second sink, filter and source before it reuses the first.
            graph.names.skip(3);
            shared
        } else {
            let source = graph.repartition(self.node, &graph.node_names[self.node].clone());
            graph.join_inputs.insert(self.node, source);
            source
        };
        Self { node, rekeyed: false, ..*self }
    }
}

impl KTable<'_> {
    /// Joins the rows with equal keys. An update to either side updates the result.
    pub fn join(
        &self,
        other: &Self,
        kind: JoinKind,
        joiner: impl Fn(&Record, &Value) -> Value + Send + Sync + 'static,
    ) -> Self {
        let join = self.paired_with(other, kind, Arc::new(joiner));
        Self { node: self.graph.borrow_mut().join_tables(join), ..*self }
    }

    /// Joins each row with the other table's row whose key `foreign_key` returns. Partition counts may differ.
    pub fn join_foreign_key(
        &self,
        other: &Self,
        kind: JoinKind,
        foreign_key: impl Fn(&Record) -> Value + Send + Sync + 'static,
        joiner: impl Fn(&Record, &Value) -> Value + Send + Sync + 'static,
    ) -> Self {
        let join = self.paired_with(other, kind, Arc::new(joiner));
        Self { node: self.graph.borrow_mut().join_by_foreign_key(join, Arc::new(foreign_key)), ..*self }
    }

    fn paired_with(&self, other: &Self, kind: JoinKind, joiner: Joiner) -> Join {
        assert_same_builder(self.graph, other.graph);
        Join { left: self.node, right: other.node, kind, joiner }
    }
}

impl Graph {
    fn join_streams(&mut self, inputs: Join, windows: JoinWindows) -> NodeId {
        self.check(windows.check());
        self.copartition(inputs.left, inputs.right);
        // Kafka fills the two stores in processors of their own.
        self.names.skip(2);
        let [left, right, merge] = [0, 1, 2].map(|offset| self.nodes.len() + offset);
        let join = StreamJoin { join: Join { left, right, ..inputs.clone() }, windows, merge };
        for side in [Side::Left, Side::Right] {
            let kind = if inputs.keeps(side.other()) { "OUTER" } else { "JOIN" };
            let stem = format!("KSTREAM-{kind}{}", side.pick("THIS", "OTHER"));
            let node = self.add(&stem, &[inputs.node(side)], Operator::StreamJoin(side, join.clone()));
            let layout = Layout::JoinWindow { retention_ms: windows.retention_ms() };
            self.add_store(node, self.node_names[node].with_suffix("-store"), layout);
        }
        self.add("KSTREAM-MERGE", &[left, right], Operator::PassThrough);
        if inputs.kind != JoinKind::Inner && windows.grace_ms.is_some() {
            let name =
                Name { stem: "KSTREAM-OUTERSHARED".into(), ..self.node_names[left].with_suffix("-store") };
            self.add_store(merge, name, Layout::Unmatched);
        }
        merge
    }

    fn join_tables(&mut self, join: Join) -> NodeId {
        self.copartition(join.left, join.right);
        let name = self.names.generate("KTABLE-MERGE");
        let sides = [Side::Left, Side::Right].map(|side| {
            let table = join.node(side);
            self.enable_lookups(table);
            if join.keeps(side) {
                self.require_old_values(table);
            }
            self.add(
                side.pick("KTABLE-JOINTHIS", "KTABLE-JOINOTHER"),
                &[table],
                Operator::TableJoin(side, join.clone()),
            )
        });
        self.add_named(name, &sides, Operator::JoinedTable(join))
    }

    fn join_by_foreign_key(&mut self, join: Join, foreign_key: Function<Value>) -> NodeId {
        let Join { left, right, kind, .. } = join;
        self.require(kind != JoinKind::Outer, PlanError::OuterJoin { join: "a foreign-key join" });
        for table in [left, right] {
            self.require(self.key(table).window.is_none(), PlanError::WindowMismatch);
            self.require_old_values(table);
        }

        let topic = self.subscription_topic("REGISTRATION");
        let subscribe =
            self.add_stage("REGISTRATION", left, ForeignKeyStage::Subscribe { kind, foreign_key });
        let subscriptions = self.through(&[subscribe], topic, self.key(right), SinkMode::All);
        self.copartition(subscriptions, right);

        let store = self.names.store("KTABLE-FK-JOIN-SUBSCRIPTION");
        let register = self.add_stage("PROCESSOR", subscriptions, ForeignKeyStage::Register { right });
        self.nodes[register].key = self.key(left);
        self.add_store(register, store, Layout::Subscriptions);
        // Kafka answers in a processor of its own.
        self.names.skip(1);
        let notify = self.add_stage("PROCESSOR", right, ForeignKeyStage::Notify { register });

        let topic = self.subscription_topic("RESPONSE");
        let responses = self.through(&[register, notify], topic, self.key(left), SinkMode::ToSubscriber);
        self.copartition(responses, left);
        let resolve =
            self.add_stage("RESPONSE-RESOLVER-PROCESSOR", responses, ForeignKeyStage::Resolve(join));
        let name = self.names.generate("KTABLE-FK-JOIN-OUTPUT");
        let store = self.names.store("KTABLE-FK-JOIN-OUTPUT");
        self.add_table(name, resolve, store)
    }

    fn subscription_topic(&mut self, role: &str) -> TopicId {
        let name = self.names.generate(&format!("KTABLE-FK-JOIN-SUBSCRIPTION-{role}"));
        self.add_topic(name.with_suffix("-topic"), TopicKind::Repartition)
    }

    fn add_stage(&mut self, role: &str, parent: NodeId, stage: ForeignKeyStage) -> NodeId {
        self.add(&format!("KTABLE-FK-JOIN-SUBSCRIPTION-{role}"), &[parent], Operator::ForeignKey(stage))
    }
}
