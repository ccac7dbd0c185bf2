//! Weighted least squares with lower bounds.

pub(super) const TERMS: usize = 5;
pub(super) type Terms = [f64; TERMS];

/// Normal equations, each with its right side last.
#[derive(Clone, Copy, Default)]
pub(super) struct LeastSquares([[f64; TERMS + 1]; TERMS]);

impl LeastSquares {
    /// Asks that the `terms`, each times its factor, add up to `target`.
    pub fn add(&mut self, terms: &Terms, target: f64, weight: f64) {
        for (equation, own) in self.0.iter_mut().zip(terms) {
            for (sum, other) in equation.iter_mut().zip(terms) {
                *sum += weight * own * other;
            }
            equation[TERMS] += weight * own * target;
        }
    }

    /// Returns the factors. It pins the one that is furthest below its bound and solves again, until none is.
    pub fn solve(mut self, bounds: &Terms) -> Terms {
        for _ in 0..TERMS {
            let factors = self.eliminate();
            let slack = |index: &usize| factors[*index] - bounds[*index];
            let below = (0..TERMS).filter(|index| slack(index) < 0.0);
            let Some(lowest) = below.min_by(|a, b| slack(a).total_cmp(&slack(b))) else { break };

            self.0[lowest] = [0.0; TERMS + 1];
            self.0[lowest][lowest] = 1.0;
            self.0[lowest][TERMS] = bounds[lowest];
        }
        let factors = self.eliminate();
        std::array::from_fn(|index| factors[index].max(bounds[index]))
    }

    /// The equations are positive definite, so they need no search for pivots.
    fn eliminate(mut self) -> Terms {
        for index in 0..TERMS {
            let pivot = self.0[index].map(|sum| sum / self.0[index][index]);
            self.0 =
                self.0.map(|equation| std::array::from_fn(|at| equation[at] - equation[index] * pivot[at]));
            self.0[index] = pivot;
        }
        self.0.map(|equation| equation[TERMS])
    }
}

pub(super) fn dot(terms: &Terms, factors: &Terms) -> f64 {
    terms.iter().zip(factors).map(|(term, factor)| term * factor).sum()
}
