//! Samples a stream of values evenly within a memory limit.

use std::mem::size_of;

use bytes::Bytes;
use trial_node::Rng;
use trial_workloads::Corpus;

/// Fixed, so the same file always yields the same sample.
const SEED: u64 = 1;

/// Keeps every value until memory is full, then drops half and keeps one in two, one in four, and so on. The
/// value kept from each stride is picked at random, so periodic data does not bias the sample.
pub(super) struct Sample {
    memory_max: usize,
    /// The kept values, concatenated. `ends` holds the end offset of each.
    bytes: Vec<u8>,
    ends: Vec<usize>,
    /// One value in this many is kept. Always a power of two.
    stride: u64,
    /// The number of values seen in the current stride.
    passed: u64,
    /// Index of the value to keep in the current stride. If it is below `passed`, the rest of the stride is
    /// skipped.
    chosen: u64,
    seen: u64,
    rng: Rng,
}

impl Sample {
    pub fn new(memory_max: usize) -> Sample {
        Sample {
            memory_max,
            bytes: Vec::new(),
            ends: Vec::new(),
            stride: 1,
            passed: 0,
            chosen: 0,
            seen: 0,
            rng: Rng::named(SEED, "corpus sample"),
        }
    }

    /// Counts the next value. Returns true if the caller must pass it to [`Sample::keep`].
    pub fn wants_next(&mut self) -> bool {
        let wanted = self.passed == self.chosen;
        self.seen += 1;
        self.passed += 1;
        if self.passed == self.stride {
            self.begin_stride();
        }
        wanted
    }

    /// Keeps the value just counted. The memory limit can be overshot by a few values if sizes vary widely.
    pub fn keep(&mut self, value: &[u8]) {
        self.bytes.extend_from_slice(value);
        self.ends.push(self.bytes.len());
        // Halve once instead of looping: `halve` assumes the last value belongs to the current stride.
        if self.memory() > self.memory_max && self.ends.len() > 1 {
            self.halve();
        }
    }

    /// The number of values seen, kept or not.
    pub fn seen(&self) -> u64 {
        self.seen
    }

    pub fn kept(&self) -> u64 {
        self.ends.len() as u64
    }

    /// The total size of the kept values.
    pub fn bytes(&self) -> u64 {
        self.bytes.len() as u64
    }

    /// The kept values; `None` if there were none.
    pub fn into_corpus(mut self) -> Option<Corpus> {
        self.bytes.shrink_to_fit();
        let all = Bytes::from(self.bytes);
        let starts = std::iter::once(0).chain(self.ends.iter().copied());
        let values: Vec<Bytes> = starts.zip(&self.ends).map(|(start, end)| all.slice(start..*end)).collect();
        (!values.is_empty()).then(|| Corpus::new(values))
    }

    fn memory(&self) -> usize {
        self.bytes.len() + self.ends.len() * size_of::<Bytes>()
    }

    fn begin_stride(&mut self) {
        self.passed = 0;
        self.chosen = self.rng.below(self.stride);
    }

    /// Merges adjacent strides in pairs, keeping one value from each pair.
    fn halve(&mut self) {
        // The last value may have completed its stride.
        let passed = if self.passed == 0 { self.stride } else { self.passed };
        let count = self.ends.len();
        let mut kept = 0;
        let mut end = 0;
        for first in (0..count).step_by(2) {
            let stays = first + self.rng.below(2) as usize;
            if stays == count {
                // The last value is unpaired and lost the draw to its future neighbour.
                break;
            }
            let from = if stays == 0 { 0 } else { self.ends[stays - 1] };
            let to = self.ends[stays];
            self.bytes.copy_within(from..to, end);
            end += to - from;
            self.ends[kept] = end;
            kept += 1;
        }
        let has_neighbour = count.is_multiple_of(2);
        let makes_way = !has_neighbour && kept < count.div_ceil(2);
        self.ends.truncate(kept);
        self.bytes.truncate(end);
        self.passed = if has_neighbour { self.stride + passed } else { passed };
        self.chosen = if makes_way { self.stride + self.rng.below(self.stride) } else { 0 };
        self.stride *= 2;
        if self.passed == self.stride {
            self.begin_stride();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Samples the numbers below `n`, encoded as 8-byte values.
    fn sample(n: u64, memory_max: usize) -> Vec<u64> {
        let mut sample = Sample::new(memory_max);
        for number in 0..n {
            if sample.wants_next() {
                sample.keep(&number.to_be_bytes());
            }
            assert!(sample.memory() <= memory_max);
        }
        assert_eq!(sample.seen(), n);
        let corpus = sample.into_corpus().expect("there are numbers");
        let number = |i| u64::from_be_bytes(corpus.value(i).as_ref().try_into().expect("8 bytes"));
        (0..corpus.len() as u64).map(number).collect()
    }

    #[test]
    fn everything_is_kept_while_there_is_room() {
        assert_eq!(sample(100, 100 * 40), (0..100).collect::<Vec<_>>());
    }

    #[test]
    fn keeps_one_value_per_stride() {
        for n in [101, 102, 150, 1_000, 12_345, 100_000] {
            let kept = sample(n, 100 * 40);
            assert!((50..=100).contains(&kept.len()), "{n}: {}", kept.len());
            let stride = (1..).map(|i| 1 << i).find(|stride| n.div_ceil(*stride) <= 100).expect("some");
            let stretches: Vec<u64> = kept.iter().map(|number| number / stride).collect();
            let all: Vec<u64> = (0..stretches.len() as u64).collect();
            assert_eq!(stretches, all, "{n} numbers, one of {stride}");
            assert!(n / stride <= kept.len() as u64, "only the last stride can be without one");
        }
    }

    #[test]
    fn data_that_alternates_is_sampled_evenly() {
        let odd = sample(1_000_000, 4_000 * 40).iter().filter(|number| *number % 2 == 1).count();
        assert!((1_700..=2_300).contains(&odd), "{odd}");
    }

    #[test]
    fn a_value_above_the_limit_is_kept_alone() {
        let mut sample = Sample::new(10);
        for value in [[1; 100], [2; 100], [3; 100]] {
            if sample.wants_next() {
                sample.keep(&value);
            }
        }
        assert!(sample.kept() <= 1);
    }
}
