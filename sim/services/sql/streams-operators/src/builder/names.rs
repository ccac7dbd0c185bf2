//! Generates names such as `KSTREAM-AGGREGATE-STATE-STORE-0000000003`.
//!
//! Numbers are drawn in the order in which Kafka Streams draws them, so the same program has the same internal topics.

/// A name whose number is not final until the plan is built.
#[derive(Clone, PartialEq, Eq)]
pub(super) struct Name {
    pub stem: String,
    pub number: Option<usize>,
    pub suffix: &'static str,
}

impl Name {
    pub fn given(name: impl Into<String>) -> Self {
        Self { stem: name.into(), number: None, suffix: "" }
    }

    pub fn with_suffix(&self, suffix: &'static str) -> Self {
        Self { suffix, ..self.clone() }
    }

    pub fn repartition_topic(&self) -> Self {
        self.with_suffix(if self.stem.ends_with("-repartition") { "" } else { "-repartition" })
    }
}

#[derive(Default)]
pub(super) struct Names {
    drawn: usize,
    released: Vec<usize>,
}

impl Names {
    pub fn generate(&mut self, stem: &str) -> Name {
        self.drawn += 1;
        Name { number: Some(self.drawn - 1), ..Name::given(stem) }
    }

    pub fn store(&mut self, stem: &str) -> Name {
        self.generate(&format!("{stem}-STATE-STORE"))
    }

    /// Skips the numbers of processors that Kafka has and this plan does without.
    pub fn skip(&mut self, count: usize) {
        self.drawn += count;
    }

    /// Takes back the number of a store that was named afterwards. In Kafka, it never draws one.
    pub fn release(&mut self, name: &Name) {
        self.released.extend(name.number);
    }

    pub fn resolve(&self, Name { stem, number, suffix }: &Name) -> String {
        let Some(number) = number else { return format!("{stem}{suffix}") };
        let number = number - self.released.iter().filter(|&released| released < number).count();
        format!("{stem}-{number:010}{suffix}")
    }
}
