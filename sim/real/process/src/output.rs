//! Reads a command's stdout and stderr, and cuts them into lines.

use std::collections::VecDeque;
use std::io::{ErrorKind, PipeReader, Read};
use std::mem;
use std::ops::ControlFlow;
use std::os::unix::net::UnixStream;
use std::time::Instant;

use rustix::event::{PollFd, PollFlags, Timespec, poll};

const LINE_BYTES_MAX: usize = 8 << 10;
const BACKLOG_BYTES_MAX: usize = 16 << 20;

/// A line of output, without its line ending.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    /// True for stderr.
    pub is_error: bool,
    /// Invalid UTF-8 is replaced. A line is cut after 8 KiB, and then ends in `…`.
    pub text: String,
    /// False if the process ended before the line did.
    pub is_whole: bool,
}

/// The reading ends of a command's stdout and stderr.
pub(crate) struct Pipes {
    open: Vec<Pipe>,
    /// Becomes readable when the tree is gone. The pipes may never close, if they were passed to a daemon.
    keeper: UnixStream,
}

struct Pipe {
    reader: PipeReader,
    is_error: bool,
}

/// The reason why [`Pipes::pump`] returned.
pub(crate) enum Stop {
    Ended,
    Deadline,
    Refused,
}

impl Pipes {
    pub(crate) fn new([stdout, stderr]: [PipeReader; 2], keeper: UnixStream) -> Pipes {
        let open = vec![Pipe { reader: stdout, is_error: false }, Pipe { reader: stderr, is_error: true }];
        Pipes { open, keeper }
    }

    /// Passes output to `take`, with true for stderr, until the tree is gone and the pipes are empty.
    pub(crate) fn pump(
        mut self,
        deadline: Option<Instant>,
        mut take: impl FnMut(bool, &[u8]) -> ControlFlow<()>,
    ) -> Stop {
        let mut buffer = vec![0; 64 << 10];
        // Enough for the largest pipe, but an end to a writer outside the tree.
        let mut rounds_after_end = 64;

        loop {
            let left = deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
            let Some((has_ended, ready)) = self.wait(left.and_then(|left| left.try_into().ok())) else {
                continue;
            };

            for &index in ready.iter().rev() {
                let pipe = &mut self.open[index];
                match pipe.reader.read(&mut buffer) {
                    Err(error) if error.kind() == ErrorKind::Interrupted => {}
                    Ok(0) | Err(_) => drop(self.open.remove(index)),
                    Ok(length) if take(pipe.is_error, &buffer[..length]).is_break() => return Stop::Refused,
                    Ok(_) => {}
                }
            }

            if has_ended {
                rounds_after_end -= 1;
                if ready.is_empty() || rounds_after_end == 0 {
                    return Stop::Ended;
                }
            } else if left.is_some_and(|left| left.is_zero()) {
                return Stop::Deadline;
            }
        }
    }

    /// Returns whether the tree is gone, and the pipes that can be read; or nothing, if a signal interrupts.
    fn wait(&self, timeout: Option<Timespec>) -> Option<(bool, Vec<usize>)> {
        // The keeper comes first: once it is seen to have ended, all output is in the pipes.
        let mut sources = vec![PollFd::new(&self.keeper, PollFlags::IN)];
        sources.extend(self.open.iter().map(|pipe| PollFd::new(&pipe.reader, PollFlags::IN)));
        poll(&mut sources, timeout.as_ref()).ok()?;

        let is_ready = |index: usize| !sources[index].revents().is_empty();
        Some((is_ready(0), (0..self.open.len()).filter(|index| is_ready(index + 1)).collect()))
    }
}

/// Lines that nobody has taken yet. Drops the oldest when it is full.
#[derive(Default)]
pub(crate) struct Backlog {
    lines: VecDeque<Line>,
    size_bytes: usize,
    dropped: u64,
    /// The unfinished lines of stdout and stderr.
    partial: [Vec<u8>; 2],
}

impl Backlog {
    pub(crate) fn add(&mut self, is_error: bool, bytes: &[u8]) {
        for piece in bytes.split_inclusive(|&byte| byte == b'\n') {
            let text = piece.strip_suffix(b"\n");
            let partial = &mut self.partial[usize::from(is_error)];

            // One byte over the limit shows that the line was cut.
            let room = LINE_BYTES_MAX + 1 - partial.len();
            let kept = text.unwrap_or(piece);
            partial.extend_from_slice(&kept[..kept.len().min(room)]);

            if text.is_some() {
                self.end_line(is_error, true);
            }
        }
    }

    /// Ends the lines that lack a line ending.
    pub(crate) fn finish(&mut self) {
        for is_error in [false, true] {
            if !self.partial[usize::from(is_error)].is_empty() {
                self.end_line(is_error, false);
            }
        }
    }

    pub(crate) fn take(&mut self) -> Vec<Line> {
        let dropped = mem::take(&mut self.dropped);
        if dropped > 0 {
            self.lines.push_front(Line {
                is_error: true,
                text: format!("[Trial dropped {dropped} lines]"),
                is_whole: true,
            });
        }

        self.size_bytes = 0;
        mem::take(&mut self.lines).into()
    }

    fn end_line(&mut self, is_error: bool, is_whole: bool) {
        let partial = &mut self.partial[usize::from(is_error)];
        let text = if partial.len() > LINE_BYTES_MAX {
            format!("{}…", String::from_utf8_lossy(&partial[..LINE_BYTES_MAX]))
        } else {
            String::from_utf8_lossy(partial.strip_suffix(b"\r").unwrap_or(partial)).into_owned()
        };
        partial.clear();

        let size = |line: &Line| line.text.len() + 2 * size_of::<Line>();
        let line = Line { is_error, text, is_whole };
        self.size_bytes += size(&line);
        self.lines.push_back(line);

        while self.size_bytes > BACKLOG_BYTES_MAX
            && let Some(oldest) = self.lines.pop_front()
        {
            self.size_bytes -= size(&oldest);
            self.dropped += 1;
        }
    }
}
