//! Runs admin requests with retries, optionally on a background thread so that clients keep running.

use std::sync::mpsc::{Receiver, TryRecvError, channel};
use std::thread;
use std::time::{Duration, Instant};

use trial_node::Endpoint;
use trial_remote::{ClusterAdmin, ClusterError, Security};

/// The delay between retries.
const RETRY_BACKOFF: Duration = Duration::from_millis(500);

/// A cluster's bootstrap servers and security settings.
#[derive(Clone)]
pub(crate) struct Address {
    pub bootstrap: Vec<Endpoint>,
    pub security: Security,
}

impl Address {
    /// Runs `ask` on a new connection, retrying transient errors until `timeout` expires.
    pub fn ask<T>(
        &self,
        timeout: Duration,
        ask: impl Fn(&mut ClusterAdmin) -> Result<T, ClusterError>,
    ) -> Result<T, ClusterError> {
        let deadline = Instant::now() + timeout;
        loop {
            let answer =
                ClusterAdmin::connect(&self.bootstrap, &self.security).and_then(|mut admin| ask(&mut admin));
            match &answer {
                Err(error) if is_retriable(error) && Instant::now() < deadline => {
                    thread::sleep(RETRY_BACKOFF)
                }
                _ => return answer,
            }
        }
    }
}

fn is_retriable(error: &ClusterError) -> bool {
    match error {
        ClusterError::Refused { code, .. } => code.is_some_and(|code| code.is_retriable()),
        // A failed broker will either come back or drop out of the metadata.
        _ => true,
    }
}

/// An admin request running on a background thread.
pub(crate) struct AdminTask<T>(Receiver<Result<T, ClusterError>>);

impl<T: Send + 'static> AdminTask<T> {
    /// Runs [`Address::ask`] on a new thread.
    pub fn send(
        address: &Address,
        timeout: Duration,
        ask: impl Fn(&mut ClusterAdmin) -> Result<T, ClusterError> + Send + 'static,
    ) -> AdminTask<T> {
        let (tell, told) = channel();
        let address = address.clone();
        // The receiver may have been dropped.
        thread::spawn(move || drop(tell.send(address.ask(timeout, ask))));
        AdminTask(told)
    }

    /// Returns the result if it is ready.
    pub fn answer(&self) -> Option<Result<T, ClusterError>> {
        match self.0.try_recv() {
            Ok(answer) => Some(answer),
            Err(TryRecvError::Empty) => None,
            Err(TryRecvError::Disconnected) => {
                Some(Err(ClusterError::Io("the admin thread exited without a result".to_owned())))
            }
        }
    }
}
