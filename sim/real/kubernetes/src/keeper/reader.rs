//! Reads a keeper's results through `kubectl exec`.

use std::sync::mpsc;

use serde_json::Value;

use super::{FOLDER, STALE, is_keeper};
use crate::log::Line;
use crate::manifest::CONTAINER;
use crate::obstacle::{Pod, of_kind};
use crate::tail::{Reading, TailEvent};
use crate::{Kubectl, KubernetesError};

/// The position in the store of one pod. Its successor may have another store.
#[derive(Default)]
pub struct Reader {
    pod: String,
    offset: u64,
}

impl Reader {
    /// Passes on the lines since the last call. The keeper's pod is among `objects`.
    pub fn read(
        &mut self,
        kubectl: &Kubectl,
        objects: &Value,
        take: &mut dyn FnMut(Line) -> Result<(), KubernetesError>,
    ) -> Result<(), KubernetesError> {
        let failure = |why: &str| KubernetesError::Kubectl("read the keeper's results", why.to_owned());
        let mut pods = of_kind(objects, "Pod").filter(|pod| is_keeper(pod)).map(Pod);
        let pod = pods.find(|pod| pod.is_running()).ok_or_else(|| failure("its pod is not running"))?.name();
        if pod != self.pod {
            *self = Reader { pod: pod.to_owned(), offset: 0 };
        }

        let offset = self.offset.to_string();
        let args = ["exec", pod, "--container", CONTAINER, "--", "trial", "pod", "read", FOLDER, &offset];
        // The bound keeps gigabytes from piling up in memory.
        let (sender, events) = mpsc::sync_channel(16);
        let reading = Reading::start(kubectl, &args, Box::new(move |event| drop(sender.send(event))))
            .map_err(KubernetesError::NoKubectl)?;

        loop {
            match events.recv_timeout(STALE).map_err(|_| failure("the connection has stalled"))? {
                TailEvent::Line(text) => {
                    // A torn line was not confirmed, so its part has sent it again.
                    if let Some(Ok(line)) = Line::parse(&text) {
                        take(line)?;
                    }
                    self.offset += text.len() as u64 + 1;
                }
                TailEvent::Closed(error) => {
                    return reading.succeeded().then_some(()).ok_or_else(|| failure(&error));
                }
            }
        }
    }
}
