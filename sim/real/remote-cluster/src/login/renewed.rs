//! Keeps expiring credentials fresh. One thread fetches them for all connections, so traffic never waits for
//! a provider while the old ones are valid.

use std::time::{Duration, SystemTime};

use tokio::select;
use tokio::sync::watch;
use tokio::time::sleep;
use trial_sockets::engine::outbound::Reactor;

/// The shortest pause between fetches, and the first pause after a failure.
const PAUSE_MIN: Duration = Duration::from_secs(1);
/// The longest pause after a failure, as in Java.
const RETRY_MAX: Duration = Duration::from_secs(10);

/// Credentials with their expiry, if it is known.
#[derive(Clone)]
pub(super) struct Lease<T> {
    pub value: T,
    pub expires: Option<SystemTime>,
}

/// The times at which to fetch again.
#[derive(Clone, Copy)]
pub(super) struct Schedule {
    /// The share of the remaining life to let pass.
    pub share: f64,
    /// The pause if the expiry is unknown.
    pub otherwise: Duration,
}

struct State<T> {
    lease: Option<Lease<T>>,
    /// The reason, if the latest fetch failed.
    failure: Option<String>,
}

impl<T> State<T> {
    fn valid(&self) -> Option<&T> {
        let lease = self.lease.as_ref()?;
        lease.expires.is_none_or(|expires| SystemTime::now() < expires).then_some(&lease.value)
    }
}

/// The latest credentials. Dropping it ends the thread.
pub(super) struct Renewed<T>(watch::Receiver<State<T>>);

impl<T: Clone + Send + Sync + 'static> Renewed<T> {
    /// Starts to fetch.
    pub fn start(
        schedule: Schedule,
        fetch: impl AsyncFn() -> Result<Lease<T>, String> + Send + 'static,
    ) -> Renewed<T> {
        let (sender, receiver) = watch::channel(State { lease: None, failure: None });
        let run = move || {
            let Ok(reactor) = Reactor::new() else { return };
            reactor.block_on(async {
                select! {
                    () = sender.closed() => {}
                    () = keep_fresh(&sender, schedule, fetch) => {}
                }
            });
        };
        // If the thread does not start, the sender is dropped and `get` says so.
        drop(std::thread::Builder::new().name("credentials".to_owned()).spawn(run));
        Renewed(receiver)
    }

    /// Returns valid credentials. Waits only if there are none and no fetch has failed.
    pub async fn get(&self) -> Result<T, String> {
        let mut receiver = self.0.clone();
        let mut outcome = None;
        let settled = receiver.wait_for(|state| {
            outcome = state.valid().cloned().map(Ok).or_else(|| state.failure.clone().map(Err));
            outcome.is_some()
        });
        drop(settled.await);
        outcome.unwrap_or_else(|| Err("cannot start a thread".to_owned()))
    }

    /// The last credentials that were fetched, valid or not.
    pub fn latest(&self) -> Option<T> {
        self.0.borrow().lease.as_ref().map(|lease| lease.value.clone())
    }
}

async fn keep_fresh<T>(
    state: &watch::Sender<State<T>>,
    schedule: Schedule,
    fetch: impl AsyncFn() -> Result<Lease<T>, String>,
) {
    let mut retry = PAUSE_MIN;
    loop {
        tracing::debug!("fetching credentials");
        let fetched = fetch().await.and_then(|lease| Ok((pause(&lease, schedule)?, lease)));
        let pause = match fetched {
            Ok((pause, lease)) => {
                tracing::debug!("got credentials; renewing them in {} s", pause.as_secs());
                state.send_replace(State { lease: Some(lease), failure: None });
                retry = PAUSE_MIN;
                pause
            }
            Err(why) => {
                tracing::debug!("got no credentials: {why}");
                state.send_modify(|state| state.failure = Some(why));
                let pause = retry;
                retry = RETRY_MAX.min(retry * 2);
                pause
            }
        };

        // Timers stop while a laptop sleeps, and tokens do not, so watch the wall clock.
        let began = SystemTime::now();
        while let Some(left) = began.elapsed().ok().and_then(|passed| pause.checked_sub(passed)) {
            sleep(left.min(PAUSE_MIN)).await;
        }
    }
}

/// The time until a lease should be replaced. Fails if it has already expired.
fn pause<T>(lease: &Lease<T>, schedule: Schedule) -> Result<Duration, String> {
    let Some(expires) = lease.expires else { return Ok(schedule.otherwise) };
    match expires.duration_since(SystemTime::now()) {
        Ok(left) => Ok(left.mul_f64(schedule.share).max(PAUSE_MIN)),
        Err(past) => Err(format!(
            "the newest one expired {} s ago; renew it, or check this machine's clock",
            past.duration().as_secs()
        )),
    }
}
