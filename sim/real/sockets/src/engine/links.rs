//! Tracks the faults that are active on links between hosts.

use trial_node::Span;

/// The combined effect of all faults on a link.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Link {
    /// Blocked directions: lower host id to higher, then the reverse.
    pub cut: [bool; 2],
    /// Minimum added latency.
    pub delay: Span,
    /// Maximum random latency on top of `delay`.
    pub jitter: Span,
}

impl Link {
    /// Returns true if either direction is blocked.
    pub fn is_cut(self) -> bool {
        self.cut[0] || self.cut[1]
    }
}

/// The active faults on one link. They may overlap.
#[derive(Clone, Debug, Default)]
struct LinkFaults {
    cuts: [u32; 2],
    delays: Vec<(Span, Span)>,
}

impl LinkFaults {
    fn link(&self) -> Link {
        Link {
            cut: self.cuts.map(|cuts| cuts > 0),
            delay: self.delays.iter().fold(Span::ZERO, |all, (delay, _)| all + *delay),
            jitter: self.delays.iter().fold(Span::ZERO, |all, (_, jitter)| all + *jitter),
        }
    }
}

/// Every link between two different hosts.
#[derive(Clone, Debug, Default)]
pub struct LinkTable {
    /// Indexed by the higher host id, then the lower.
    faults: Vec<Vec<LinkFaults>>,
}

impl LinkTable {
    /// Adds the links for a new host.
    pub fn add_host(&mut self) {
        self.faults.push(vec![LinkFaults::default(); self.faults.len()]);
    }

    /// Adds or removes a cut in one direction. Returns both hosts, lower id first, and the new link state.
    pub fn cut(&mut self, from: u32, to: u32, more: bool) -> (u32, u32, Link) {
        let cuts = &mut self.faults_mut(from, to).cuts[usize::from(from > to)];
        *cuts = if more { *cuts + 1 } else { cuts.saturating_sub(1) };
        self.link(from, to)
    }

    /// Adds a delay in both directions. Returns the same as [`LinkTable::cut`].
    pub fn delay(&mut self, a: u32, b: u32, delay: Span, jitter: Span) -> (u32, u32, Link) {
        self.faults_mut(a, b).delays.push((delay, jitter));
        self.link(a, b)
    }

    /// Removes a delay. Returns the same as [`LinkTable::cut`].
    pub fn end_delay(&mut self, a: u32, b: u32, delay: Span, jitter: Span) -> (u32, u32, Link) {
        let delays = &mut self.faults_mut(a, b).delays;
        if let Some(index) = delays.iter().position(|d| *d == (delay, jitter)) {
            delays.swap_remove(index);
        }
        self.link(a, b)
    }

    fn link(&mut self, a: u32, b: u32) -> (u32, u32, Link) {
        (a.min(b), a.max(b), self.faults_mut(a, b).link())
    }

    fn faults_mut(&mut self, a: u32, b: u32) -> &mut LinkFaults {
        &mut self.faults[a.max(b) as usize][a.min(b) as usize]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn faults_on_one_link_add_up_and_end_one_by_one() {
        let mut links = LinkTable::default();
        (0..3).for_each(|_| links.add_host());
        assert_eq!(links.cut(2, 0, true), (0, 2, Link { cut: [false, true], ..Link::default() }));
        links.cut(0, 2, true);
        links.cut(2, 0, true);
        assert_eq!(links.cut(2, 0, false).2.cut, [true, true]);
        assert_eq!(links.cut(2, 0, false).2.cut, [true, false]);
        links.delay(0, 2, Span(5), Span(1));
        let (_, _, link) = links.delay(2, 0, Span(7), Span(0));
        assert_eq!(link, Link { cut: [true, false], delay: Span(12), jitter: Span(1) });
        assert_eq!(links.end_delay(0, 2, Span(5), Span(1)).2.delay, Span(7));
        assert_eq!(links.cut(1, 2, false).2, Link::default());
    }
}
