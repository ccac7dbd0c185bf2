//! Plans joins. A joined row is the left row followed by the right one.

use trial_streams_operators::{Codec, Format, JoinKind, JoinWindows, Record, RowColumn, Value};

use super::join_rules::{JoinSide, JoinStep, Method};
use super::{Flow, Planner, RowLayout, serde};
use crate::catalog::internal_key_codec;
use crate::expr::Expr;
use crate::syntax::JoinType;

impl<'a> Planner<'a> {
    pub(super) fn join_all(&mut self) -> Flow<'a> {
        let joins = &self.query.joins;
        self.state.joins = joins.clone();
        // ksqlDB names each join after its path from the last one.
        let prefix = |input: usize| "L_".repeat(joins.len() - input);
        let first = self.read(0, &format!("{}Left", prefix(1)));
        joins.iter().zip(1..).fold(first, |left, (step, input)| self.join(left, step, input, &prefix(input)))
    }

    fn read(&self, input: usize, name: &str) -> Flow<'a> {
        self.layout.of_input(input).read(
            self.builder,
            &self.query.inputs[input].source,
            &format!("KafkaTopic_{name}-Reduce"),
        )
    }

    fn join(&mut self, mut left: Flow<'a>, step: &JoinStep, input: usize, prefix: &str) -> Flow<'a> {
        let mut right = self.read(input, &format!("{prefix}Right"));
        let right_layout = self.layout.of_input(input);
        if step.method != Method::ForeignKey {
            let left_codec = self.key_codec.clone();
            let right_codec = &self.query.inputs[input].source.key_codec;
            self.key_codec = shared_codec(step, &left_codec, right_codec);
            left =
                self.copartition(left, &step.left, &self.layout, &left_codec, format!("{prefix}Join-left"));
            right = self.copartition(
                right,
                &step.right,
                &right_layout,
                right_codec,
                format!("{prefix}Join-right"),
            );
        } else if self.query.inputs[input].source.key_codec.format().has_schema() {
            // Subscriptions find their row by the hash of its key.
            right = repartition(right, None, &own_codec(step, Format::Json), format!("{prefix}Join-right"));
        }

        let left_width = self.layout.packed().partition_point(|id| id.input < input);
        let right_width = right_layout.packed().len();
        // A right join is a left join with the sides swapped.
        let swap = step.ty == JoinType::Right;
        let joiner = move |this: &Record, other: &Value| {
            let (left, right) = swapped(swap, &this.value, other);
            Value::row(
                (0..left_width)
                    .map(|index| left.field(index))
                    .chain((0..right_width).map(|index| right.field(index)))
                    .cloned(),
            )
        };

        let kind = match step.ty {
            JoinType::Inner => JoinKind::Inner,
            JoinType::Left | JoinType::Right => JoinKind::Left,
            JoinType::Full => JoinKind::Outer,
        };
        match (swapped(swap, left, right), step.method) {
            ((Flow::Stream(this), Flow::Stream(other)), Method::Streams(windows)) => {
                let (before_ms, after_ms) = swapped(swap, windows.before_ms, windows.after_ms);
                Flow::Stream(this.join(&other, kind, JoinWindows { before_ms, after_ms, ..windows }, joiner))
            }
            ((Flow::Stream(this), Flow::Table(other)), _) => {
                Flow::Stream(this.join_table(&other, kind, joiner))
            }
            ((Flow::Table(this), Flow::Table(other)), Method::ForeignKey) => {
                let key = self.layout.place(&step.left.on);
                Flow::Table(this.join_foreign_key(&other, kind, move |record| key.eval(record), joiner))
            }
            ((Flow::Table(this), Flow::Table(other)), _) => Flow::Table(this.join(&other, kind, joiner)),
            _ => unreachable!("the analysis refuses other joins"),
        }
    }

    /// Repartitions one side, unless it already has the join's key in the join's encoding.
    fn copartition(
        &self,
        flow: Flow<'a>,
        side: &JoinSide,
        layout: &RowLayout,
        codec: &Codec,
        name: String,
    ) -> Flow<'a> {
        if side.is_key && *codec == self.key_codec {
            return flow;
        }
        repartition(flow, (!side.is_key).then(|| layout.place(&side.on)), &self.key_codec, name)
    }
}

/// Sends a side through an internal topic, by a new key or else by its own.
fn repartition<'a>(flow: Flow<'a>, new_key: Option<Expr>, codec: &Codec, name: String) -> Flow<'a> {
    let is_table = matches!(flow, Flow::Table(_));
    let mut stream = flow.into_stream();
    if let Some(key) = new_key {
        stream = stream.select_key(serde(codec), move |record| key.eval(record));
    }
    let stream = stream.repartition(name, serde(codec));
    if is_table { Flow::Table(stream.to_table()) } else { Flow::Stream(stream) }
}

/// Chooses the encoding of the join's key, so that a table, or else some side, needs no repartitioning.
/// A side whose keys have a schema always needs it, since its partitions depend on the schema and its id.
fn shared_codec(step: &JoinStep, left: &Codec, right: &Codec) -> Codec {
    if step.left.is_key && step.method != Method::Lookup && !left.format().has_schema() {
        left.clone()
    } else if step.right.is_key && !right.format().has_schema() {
        right.clone()
    } else {
        own_codec(step, left.format())
    }
}

fn own_codec(step: &JoinStep, preferred: Format) -> Codec {
    internal_key_codec(preferred, &[RowColumn::new("ROWKEY", step.left.on.ty.clone())])
}

fn swapped<T>(swap: bool, a: T, b: T) -> (T, T) {
    if swap { (b, a) } else { (a, b) }
}
