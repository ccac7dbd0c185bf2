//! Chooses the writes to a database, a file or an HTTP service at which tries strike.
//!
//! An application repeats the same steps for each record and for each batch. So the writes of a wave's first record and
//! the last ones of that wave have every gap between them.
//!
//! A kill follows each of the first record's writes, up to 16, and each of the last two. Each of a record's first four
//! commits or calls behind a proxy gets a try in which it fails. If no write is seen and there is a `--result`, 24
//! kills are spread over a batch instead.

use trial_process::{WriteAim, WriteKind};
use trial_sorted::SortedSet;

/// The most writes at the start of a wave after which a try kills, by kind. Most files are logs.
const FIRST_MAX: [u32; 3] = [16, 8, 4];
/// The writes that may come before those of the first record, such as `BEGIN` and a lookup.
const PRELUDE: u32 = 2;
/// The most writes at which a zombie is made. It must get past a lookup to race with its replacement.
const ZOMBIES_MAX: u32 = 3;

/// The numbers of an application's writes without faults, by kind. They are rounded up.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct WriteRates {
    per_record: [u32; 3],
    per_wave: [u32; 3],
}

impl WriteRates {
    /// Takes the counts after the first wave, after `waves` more with `records`, and at the end of the run.
    pub fn of([warm, fed, last]: [[u32; 3]; 3], waves: usize, records: usize) -> WriteRates {
        let per = |units: usize| {
            std::array::from_fn(|kind| match fed[kind] - warm[kind] {
                // It writes on a timer, as for a checkpoint.
                0 => (last[kind] - fed[kind]).min(PRELUDE + 1),
                count => count.div_ceil(units.max(1) as u32),
            })
        };
        WriteRates { per_record: per(records), per_wave: per(waves) }
    }

    pub fn has(&self, kind: WriteKind) -> bool {
        self.per_wave[kind as usize] > 0
    }

    pub fn per_record(&self, kind: WriteKind) -> u32 {
        self.per_record[kind as usize]
    }

    pub fn is_empty(&self) -> bool {
        self.kinds().next().is_none()
    }

    /// Returns true if a record has more writes to a database or a service than get a kill.
    pub fn is_cut_short(&self) -> bool {
        self.kinds()
            .any(|kind| kind != WriteKind::File && self.per_record[kind as usize] > FIRST_MAX[kind as usize])
    }

    /// A kill before a later write is the same as one after its predecessor, or after a request to Kafka.
    pub(super) fn for_kills(&self) -> Vec<WriteAim> {
        let of_kind = |kind: WriteKind| {
            let whole = self.per_wave[kind as usize];
            let first = (self.per_record[kind as usize] + PRELUDE).min(whole).min(FIRST_MAX[kind as usize]);
            let numbers = SortedSet::from_iter((1..=first).chain([(whole - 1).max(1), whole]));
            let after = numbers.into_iter().map(move |nth| WriteAim { kind, nth, is_after: true });
            [WriteAim { kind, nth: 1, is_after: false }].into_iter().chain(after)
        };
        self.kinds().flat_map(of_kind).collect()
    }

    pub(super) fn for_pauses(&self) -> Vec<WriteAim> {
        self.kinds()
            .flat_map(|kind| [false, true].map(|is_after| WriteAim { kind, nth: 1, is_after }))
            .collect()
    }

    pub(super) fn for_zombies(&self) -> Vec<WriteAim> {
        let of_kind = |kind: WriteKind| {
            let most = if kind == WriteKind::File { 1 } else { ZOMBIES_MAX };
            (1..=self.per_wave[kind as usize].min(most)).map(move |nth| WriteAim {
                kind,
                nth,
                is_after: false,
            })
        };
        self.kinds().flat_map(of_kind).collect()
    }

    fn kinds(&self) -> impl Iterator<Item = WriteKind> {
        WriteKind::ALL.into_iter().filter(|kind| self.has(*kind))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kills_cover_the_first_record_and_the_end_of_a_wave() {
        let after = |fed: u32, last: u32| {
            let rates = WriteRates::of([[7, 0, 9], [7 + fed, 0, 9], [7 + last, 0, 9]], 9, 108);
            Vec::from_iter(rates.for_kills().iter().filter(|aim| aim.is_after).map(|aim| aim.nth))
        };
        assert_eq!(after(216, 216), [1, 2, 3, 4, 23, 24], "two writes for each record");
        assert_eq!(after(9, 9), [1], "one for each batch");
        assert_eq!(after(0, 2), [1, 2], "two on a timer");
        assert_eq!(after(0, 0), [0; 0], "only at its start");
    }
}
