//! Runs an admin request on a background thread, so that clients keep running.

use std::sync::mpsc::{Receiver, TryRecvError, channel};
use std::thread;
use std::time::Duration;

use trial_remote_cluster::{ClusterAddress, ClusterAdmin, ClusterError};

/// An admin request running on a background thread.
pub(crate) struct AdminTask<T>(Receiver<Result<T, ClusterError>>);

impl<T: Send + 'static> AdminTask<T> {
    /// Runs [`ClusterAddress::ask`] on a new thread.
    pub fn send(
        address: &ClusterAddress,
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
