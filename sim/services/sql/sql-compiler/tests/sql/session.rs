//! Carries out statements in memory.

use trial_sorted::SortedMap;
use trial_sql_compiler::{Catalog, Listing, PushQuery, SourceKind, SqlError, Statement};
use trial_streams_operators::{Codec, Context, Plan, RowColumn, TopicKind, TopologyDriver, Value};

pub const SHOP: &str = "
CREATE STREAM orders (id INT KEY, customer STRING, amount INT, tags ARRAY<STRING>)
  WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON', PARTITIONS=2);
CREATE STREAM payments (id INT KEY, paid INT) WITH (KAFKA_TOPIC='payments', FORMAT='DELIMITED', PARTITIONS=2);
CREATE TABLE customers (name STRING PRIMARY KEY, city STRING)
  WITH (KAFKA_TOPIC='customers', VALUE_FORMAT='JSON', PARTITIONS=2);
CREATE TABLE cities (city STRING PRIMARY KEY, country STRING)
  WITH (KAFKA_TOPIC='cities', VALUE_FORMAT='KAFKA', PARTITIONS=1);";

pub const SALES: &str = "
INSERT INTO cities VALUES ('Oslo', 'NO');
INSERT INTO customers VALUES ('ada', 'Oslo');
INSERT INTO orders (ROWTIME, id, customer, amount, tags) VALUES (1000, 1, 'ada', 10, ARRAY['a', 'b']);
INSERT INTO orders (ROWTIME, id, customer, amount, tags) VALUES (2000, 2, 'bob', 5, ARRAY['b']);
INSERT INTO payments (ROWTIME, id, paid) VALUES (3000, 1, 10);
INSERT INTO orders (ROWTIME, id, customer, amount, tags) VALUES (40000, 3, 'ada', 30, ARRAY['c']);
INSERT INTO payments (ROWTIME, id, paid) VALUES (41000, 2, 5);
INSERT INTO customers (ROWTIME, name, city) VALUES (50000, 'ada', 'Rome');";

type Entry = (String, [Option<bytes::Bytes>; 2], i64);

#[derive(Clone, Default)]
pub struct Session {
    pub catalog: Catalog,
    /// The records of all topics, in order.
    log: Vec<Entry>,
}

impl Session {
    pub fn shop() -> Session {
        let mut session = Session::default();
        session.run(&[SHOP, SALES].concat()).unwrap();
        session
    }

    /// Returns the lines that the statements print. Each query processes the records before it.
    pub fn run(&mut self, script: &str) -> Result<Vec<String>, SqlError> {
        Ok(self
            .catalog
            .execute_script(script)?
            .into_iter()
            .flat_map(|statement| self.carry_out(statement))
            .collect())
    }

    fn carry_out(&mut self, statement: Statement) -> Vec<String> {
        match statement {
            Statement::Insert(insert) => {
                self.log.push((insert.topic, [insert.key, insert.value], insert.timestamp.unwrap_or(0)))
            }
            Statement::Persistent { query, .. } => {
                let output = self.replay(&query.plan).take_output().into_iter();
                let results = output.filter(|out| query.plan.topic(out.topic).kind == TopicKind::External);
                self.log.extend(
                    results.map(|out| (query.sink.topic.clone(), [out.key, out.value], out.timestamp)),
                );
            }
            Statement::Push(mut push) if push.until_end => {
                let mut rows = SortedMap::new();
                for (index, out) in self.replay(&push.plan).read(PushQuery::TOPIC).into_iter().enumerate() {
                    let place = if push.kind == SourceKind::Table { (0, out.key) } else { (index, None) };
                    rows.insert(place, Codec::INTERNAL.decode(out.value.as_deref()).unwrap());
                }
                rows.into_values().filter(|row| !row.is_null()).for_each(|row| push.ranking.push(row));
                return push.ranking.finish().map(|row| line(&row, &push.columns)).collect();
            }
            Statement::Push(push) => {
                let records = self.replay(&push.plan).read(PushQuery::TOPIC);
                return records
                    .iter()
                    .map(|out| {
                        line(Codec::INTERNAL.decode(out.value.as_deref()).unwrap().items(), &push.columns)
                    })
                    .collect();
            }
            Statement::Pull(pull) => {
                let query = self.catalog.queries().find(|query| query.id == pull.query).unwrap();
                let mut entries = self.replay(&query.plan).scan(&pull.store);
                entries.retain(|entry| pull.keys.as_ref().is_none_or(|keys| keys.contains(&entry.key)));
                return pull
                    .rows(entries, &Context::default())
                    .iter()
                    .map(|row| line(row, &pull.columns))
                    .collect();
            }
            Statement::Show(Listing { rows, .. })
            | Statement::Describe { columns: Listing { rows, .. }, .. } => {
                return rows.iter().map(|row| row.join(" ")).collect();
            }
            _ => {}
        }
        Vec::new()
    }

    fn replay(&self, plan: &Plan) -> TopologyDriver {
        let mut driver = TopologyDriver::new(plan);
        for (topic, [key, value], timestamp) in &self.log {
            // The plan skips the topics that it does not read.
            driver.pipe(topic, key.as_deref(), value.as_deref(), *timestamp).ok();
        }
        driver
    }
}

fn line(row: &[Value], columns: &[RowColumn]) -> String {
    let cells: Vec<_> = row.iter().zip(columns).map(|(value, column)| value.to_text(&column.ty)).collect();
    if cells.is_empty() { "deleted".into() } else { cells.join(" ") }
}
