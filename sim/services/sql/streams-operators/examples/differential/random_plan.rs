//! Draws a plan and out-of-order input from a seed. The result of every step goes to a topic of its own.

use trial_streams_operators::serdes::{long, string};
use trial_streams_operators::{
    Consumed, Emitted, JoinKind, JoinWindows, KStream, KTable, Plan, Produced, Record, StreamsBuilder,
    TopologyDriver, Value, WindowKind, Windows,
};
use xxhash_rust::xxh3::xxh3_64_with_seed;

use super::functions::{Functions, KEYS};

const INPUTS_MAX: usize = 40;
/// Ends the input early if joins multiply it.
const OUTPUTS_MAX: usize = 1500;

pub struct Case {
    pub plan: Plan,
    /// The plan as text: an operator and its `name=number` arguments per step. The last of a name counts.
    pub steps: Vec<String>,
    pub cache_bytes: usize,
    pub inputs: Vec<Input>,
}

pub struct Input {
    pub topic: String,
    pub key: Option<&'static str>,
    pub value: Option<i64>,
    pub timestamp: i64,
}

impl Input {
    pub fn pipe(&self, driver: &mut TopologyDriver) -> Vec<Emitted> {
        let value = self.value.map(i64::to_be_bytes);
        let (key, value) = (self.key.map(str::as_bytes), value.as_ref().map(|bytes| &bytes[..]));
        driver.pipe(&self.topic, key, value, self.timestamp).expect("the input is valid");
        driver.take_output()
    }
}

impl Case {
    /// Draws a case. The plan's windows stay open `grace_error_ms` longer than its text says, to test the judge.
    pub fn draw(seed: u64, grace_error_ms: i64) -> Self {
        let builder = StreamsBuilder::new("app");
        let mut dice = Dice { seed, throws: 0 };
        let (cached, length) = (dice.below(3) == 0, 4 + dice.below(6) as usize);
        let mut generator = Generator {
            builder: &builder,
            dice,
            cached,
            grace_error_ms,
            results: Vec::new(),
            steps: Vec::new(),
            topics: Vec::new(),
            arguments: String::new(),
        };
        while generator.steps.len() < length {
            generator.try_step();
        }
        let Generator { steps, topics, mut dice, .. } = generator;
        let plan = builder.build().expect("the plan is valid");
        let inputs = dice.inputs(&plan, &topics);
        Self { plan, steps, cache_bytes: if cached { 10 << 20 } else { 0 }, inputs }
    }
}

struct Dice {
    seed: u64,
    throws: u64,
}

impl Dice {
    fn below(&mut self, limit: i64) -> i64 {
        self.throws += 1;
        (xxh3_64_with_seed(&self.throws.to_le_bytes(), self.seed) % limit as u64) as i64
    }

    fn pick<T: Clone>(&mut self, items: &[T]) -> T {
        items[self.below(items.len() as i64) as usize].clone()
    }

    fn inputs(&mut self, plan: &Plan, topics: &[String]) -> Vec<Input> {
        let (mut now, pace) = (self.pick(&[0, 1_700_000_000_000]), self.pick(&[2, 4, 9]));
        let keys = &KEYS[..self.pick(&[1, 3, 4])];
        let (mut driver, mut inputs, mut outputs) = (TopologyDriver::new(plan), Vec::new(), 0);
        while inputs.len() < INPUTS_MAX && outputs < OUTPUTS_MAX {
            now += self.below(pace);
            let delay_max = self.pick(&[1, 1, 6, 30]);
            let input = Input {
                topic: self.pick(topics),
                key: (self.below(15) > 0).then(|| self.pick(keys)),
                value: (self.below(8) > 0).then(|| self.below(12)),
                timestamp: (now - self.below(delay_max)).max(0),
            };
            outputs += input.pipe(&mut driver).len();
            inputs.push(input);
        }
        inputs
    }
}

#[derive(Clone)]
enum Handle<'a> {
    Stream(KStream<'a>),
    Table(KTable<'a>),
}
use Handle::{Stream, Table};

/// The result of a step, with the operator's name and the window in its keys.
type Outcome<'a> = (&'static str, Handle<'a>, Option<WindowKind>);

struct Generator<'a> {
    builder: &'a StreamsBuilder,
    dice: Dice,
    cached: bool,
    grace_error_ms: i64,
    results: Vec<Outcome<'a>>,
    steps: Vec<String>,
    topics: Vec<String>,
    /// The arguments drawn for the current step.
    arguments: String,
}

impl<'a> Generator<'a> {
    /// Adds a step, unless the drawn operator does not fit the drawn inputs.
    fn try_step(&mut self) -> Option<()> {
        self.arguments.clear();
        let index = self.steps.len();
        let (operator, result, window) =
            if index < 2 || self.dice.below(15) == 0 { self.source() } else { self.operator()? };
        let stream = match &result {
            Stream(stream) => stream.clone(),
            Table(table) => {
                // A named view of windows expires here and not in Kafka.
                let can_be_named =
                    operator != "suppress" && (window.is_none() || operator.ends_with("Windows"));
                if can_be_named && self.draw("named", 0, 3) == 1 {
                    table.materialized(format!("store-{index}"));
                }
                table.to_stream()
            }
        };
        stream.to(&format!("out-{index}"), Produced::with(string(), long()));
        self.steps.push(format!("{operator}{}", self.arguments));
        self.results.push((operator, result, window));
        Some(())
    }

    fn draw(&mut self, name: &str, min: i64, max: i64) -> i64 {
        let number = min + self.dice.below(max - min + 1);
        self.arguments += &format!(" {name}={number}");
        number
    }

    fn kind(&mut self, widest: JoinKind) -> JoinKind {
        [JoinKind::Inner, JoinKind::Left, JoinKind::Outer][self.draw("kind", 0, widest as i64) as usize]
    }

    fn source(&mut self) -> Outcome<'a> {
        let topic = format!("in-{}", self.steps.len());
        self.topics.push(topic.clone());

        let consumed = Consumed::with(string(), long());
        match self.dice.below(3) {
            0 => ("table", Table(self.builder.table(&topic, consumed)), None),
            _ => ("stream", Stream(self.builder.stream(&topic, consumed)), None),
        }
    }

    fn operator(&mut self) -> Option<Outcome<'a>> {
        let last = self.steps.len() as i64 - 1;
        let functions = Functions(self.draw("salt", 0, 999));
        let from = self.draw("from", (last - 2).max(0), last);
        let (_, input, window) = self.results[from as usize].clone();
        match (self.dice.below(5), input) {
            (0 | 1, left) => {
                let other = self.draw("with", 0, last);
                let (_, right, right_window) = self.results[other as usize].clone();
                (window == right_window).then(|| self.join(left, right, window, functions))?
            }
            (2 | 3, Stream(stream)) if window.is_none() => Some(self.aggregate(&stream, functions)),
            (_, Stream(stream)) => Some(self.on_stream(&stream, window, functions)),
            (_, Table(table)) => Some(self.on_table(&table, window, functions)),
        }
    }

    fn on_stream(&mut self, stream: &KStream<'a>, window: Option<WindowKind>, f: Functions) -> Outcome<'a> {
        let (operator, result, window) = match self.dice.below(8) {
            0 => ("filter", stream.filter(move |record| f.test(record)), window),
            1 => ("mapValues", stream.map_values(move |record| f.value(record)), window),
            2 => (
                "flatMapValues",
                stream.flat_map_values(move |record| f.several(record, Functions::value)),
                window,
            ),
            3 => ("selectKey", stream.select_key(string(), move |record| f.key(record)), None),
            4 => ("map", stream.map(string(), move |record| f.pair(record)), None),
            5 => {
                ("flatMap", stream.flat_map(string(), move |record| f.several(record, Functions::pair)), None)
            }
            6 => ("repartition", stream.repartition(format!("step-{}", self.steps.len()), string()), window),
            _ => return ("toTable", Table(stream.to_table()), window),
        };
        (operator, Stream(result), window)
    }

    fn on_table(&mut self, table: &KTable<'a>, window: Option<WindowKind>, f: Functions) -> Outcome<'a> {
        let (operator, result, window) = match self.dice.below(6) {
            0 => ("filterTable", table.filter(move |row| f.test(row)), window),
            1 => ("mapTable", table.map_values(move |row| f.value(row)), window),
            2 => (
                "aggregateTable",
                table.group_by(string(), move |row| f.pair(row)).aggregate(f.aggregation()),
                None,
            ),
            3 | 4 if window.is_some() => ("suppress", table.suppress(), window),
            _ => return ("toStream", Stream(table.to_stream()), window),
        };
        (operator, Table(result), window)
    }

    fn aggregate(&mut self, stream: &KStream<'a>, f: Functions) -> Outcome<'a> {
        let (operator, windows) = self.windows().unzip();
        // Kafka can throw a NullPointerException if a cached sliding window's aggregate becomes null.
        let avoids_null = self.cached && operator == Some("slidingWindows");
        let f = if avoids_null { Functions(self.draw("salt", -999, -1)) } else { f };
        let grouped = match self.draw("rekey", 0, 2) {
            1 => stream.select_key(string(), move |record| f.key(record)).group_by_key(),
            _ => stream.group_by_key(),
        };
        let grouped = windows.map(|windows| grouped.windowed_by(windows)).unwrap_or(grouped);
        let table = match self.draw("fold", 0, 2) {
            0 => grouped.count(),
            _ => grouped.aggregate(f.aggregation()),
        };
        (operator.unwrap_or("aggregate"), Table(table), windows.map(Windows::kind))
    }

    fn windows(&mut self) -> Option<(&'static str, Windows)> {
        let size = self.draw("size", 1, 12);
        let (operator, windows) = match self.dice.below(5) {
            0 => ("tumblingWindows", Windows::tumbling(size)),
            1 => ("hoppingWindows", Windows::hopping(size, self.draw("advance", (size + 3) / 4, size))),
            2 => ("slidingWindows", Windows::sliding(size)),
            3 => ("sessionWindows", Windows::session(size)),
            _ => return None,
        };
        let grace_max = self.dice.pick(&[0, 4, 15]);
        let windows = windows.grace(self.draw("grace", 0, grace_max) + self.grace_error_ms);
        // Kafka's cache still returns windows that its store has expired, so none may expire.
        let retention = if self.cached {
            Some(1000)
        } else {
            self.dice.pick(&[None, None, Some(2 * size + grace_max + 1)])
        };
        Some((
            operator,
            retention.map_or(windows, |ms| windows.retention(self.draw("retention", ms, ms + 5))),
        ))
    }

    fn join(
        &mut self,
        left: Handle<'a>,
        right: Handle<'a>,
        window: Option<WindowKind>,
        f: Functions,
    ) -> Option<Outcome<'a>> {
        let (operator, result) = match (left, right, self.dice.below(4)) {
            (Stream(left), Stream(right), _) => {
                let (before_ms, after_ms) = (self.draw("before", 0, 8), self.draw("after", 0, 8));
                let grace_ms =
                    (self.dice.below(5) > 0).then(|| self.draw("grace", 0, 6) + self.grace_error_ms);
                let windows = JoinWindows { before_ms, after_ms, grace_ms };
                ("joinStreams", Stream(left.join(&right, self.kind(JoinKind::Outer), windows, joiner(f))))
            }
            (Stream(left), Table(right), _) => {
                ("joinTable", Stream(left.join_table(&right, self.kind(JoinKind::Left), joiner(f))))
            }
            (Table(left), Table(right), 0 | 1) if window.is_none() => {
                let kind = self.kind(JoinKind::Left);
                (
                    "joinForeignKey",
                    Table(left.join_foreign_key(&right, kind, move |row| f.key(row), joiner(f))),
                )
            }
            (Table(left), Table(right), _) => {
                ("joinTables", Table(left.join(&right, self.kind(JoinKind::Outer), joiner(f))))
            }
            (Table(_), Stream(_), _) => return None,
        };
        Some((operator, result, window))
    }
}

fn joiner(functions: Functions) -> impl Fn(&Record, &Value) -> Value {
    move |left, right| functions.combine(&left.value, right)
}
