//! Session file entries and their binary encoding.

use bytes::{Buf, BufMut, Bytes};
use trial_node::{ConnId, Time};

use crate::command::{ControlCommand, FaultId};

/// An entry in a session file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SessionEntry {
    /// The cluster description, supplied by the caller.
    Header(String),
    /// A client connected.
    Connect {
        /// The virtual time.
        at: Time,
        /// The simulated connection id.
        conn: ConnId,
        /// The zero-based broker index. The ports of services follow the last broker.
        broker: u32,
        /// The broker's simulated port.
        port: u16,
    },
    /// A client sent a request.
    Request {
        /// The virtual time.
        at: Time,
        /// The connection.
        conn: ConnId,
        /// The frame, without its length prefix, or a whole HTTP request.
        frame: Bytes,
    },
    /// A client closed or lost its connection.
    Close {
        /// The virtual time.
        at: Time,
        /// The connection.
        conn: ConnId,
    },
    /// An operator command was executed.
    ControlCommand {
        /// The virtual time.
        at: Time,
        /// The command.
        order: ControlCommand,
    },
    /// A trace hash checkpoint.
    Checkpoint(RecordedCheckpoint),
    /// The server stopped and disconnected all clients.
    End {
        /// The virtual time.
        at: Time,
    },
    /// The result of the run.
    Outcome(SessionOutcome),
}

/// The trace hash after a given number of events.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecordedCheckpoint {
    /// Number of events hashed.
    pub event: u64,
    /// Time of the last event.
    pub at: Time,
    /// The hash.
    pub hash: u128,
}

/// The result of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SessionOutcome {
    /// Number of events hashed.
    pub events: u64,
    /// The final trace hash.
    pub hash: u128,
    /// True if every invariant and expectation held.
    pub passed: bool,
}

const HEADER: u8 = 1;
const CONNECT: u8 = 2;
const REQUEST: u8 = 3;
const CLOSE: u8 = 4;
const ORDER: u8 = 5;
const CHECKPOINT: u8 = 6;
const END: u8 = 7;
const OUTCOME: u8 = 8;

const FAULT: u8 = 1;
const HEAL: u8 = 2;
const HEAL_ALL: u8 = 3;
const CANCEL_MANUAL_FAULTS: u8 = 4;
const APP_EXITED: u8 = 5;
const RESTART_APP: u8 = 6;
const END_SESSION: u8 = 7;

impl SessionEntry {
    /// The time at which the entry applies to the cluster; `None` for bookkeeping entries.
    pub fn at(&self) -> Option<Time> {
        match self {
            SessionEntry::Connect { at, .. }
            | SessionEntry::Request { at, .. }
            | SessionEntry::Close { at, .. }
            | SessionEntry::ControlCommand { at, .. }
            | SessionEntry::End { at } => Some(*at),
            SessionEntry::Header(_) | SessionEntry::Checkpoint(_) | SessionEntry::Outcome(_) => None,
        }
    }

    /// Appends the payload to `out`. A request's frame is returned instead of copied, and must be written
    /// next.
    pub(super) fn encode(self, out: &mut Vec<u8>) -> Bytes {
        match self {
            SessionEntry::Header(text) => {
                out.put_u8(HEADER);
                out.put_slice(text.as_bytes());
            }
            SessionEntry::Connect { at, conn, broker, port } => {
                out.put_u8(CONNECT);
                out.put_u64(at.0);
                out.put_u64(conn.0);
                out.put_u32(broker);
                out.put_u16(port);
            }
            SessionEntry::Request { at, conn, frame } => {
                out.put_u8(REQUEST);
                out.put_u64(at.0);
                out.put_u64(conn.0);
                return frame;
            }
            SessionEntry::Close { at, conn } => {
                out.put_u8(CLOSE);
                out.put_u64(at.0);
                out.put_u64(conn.0);
            }
            SessionEntry::ControlCommand { at, order } => {
                out.put_u8(ORDER);
                out.put_u64(at.0);
                match order {
                    ControlCommand::Fault(fault) => {
                        out.put_u8(FAULT);
                        out.put_slice(fault.as_bytes());
                    }
                    ControlCommand::Heal(FaultId(id)) => {
                        out.put_u8(HEAL);
                        out.put_u64(id);
                    }
                    ControlCommand::HealAll => out.put_u8(HEAL_ALL),
                    ControlCommand::CancelManualFaults => out.put_u8(CANCEL_MANUAL_FAULTS),
                    ControlCommand::EndSession => out.put_u8(END_SESSION),
                    ControlCommand::AppExited(instance) => {
                        out.put_u8(APP_EXITED);
                        out.put_u32(instance);
                    }
                    ControlCommand::RestartApp(instance) => {
                        out.put_u8(RESTART_APP);
                        out.put_u32(instance);
                    }
                }
            }
            SessionEntry::Checkpoint(RecordedCheckpoint { event, at, hash }) => {
                out.put_u8(CHECKPOINT);
                out.put_u64(event);
                out.put_u64(at.0);
                out.put_u128(hash);
            }
            SessionEntry::End { at } => {
                out.put_u8(END);
                out.put_u64(at.0);
            }
            SessionEntry::Outcome(SessionOutcome { events, hash, passed }) => {
                out.put_u8(OUTCOME);
                out.put_u64(events);
                out.put_u128(hash);
                out.put_u8(u8::from(passed));
            }
        }
        Bytes::new()
    }

    /// Decodes a payload. Returns `None` if it is malformed.
    pub(super) fn decode(mut payload: Bytes) -> Option<SessionEntry> {
        let entry = SessionEntry::decode_fields(&mut payload).ok()??;
        payload.is_empty().then_some(entry)
    }

    fn decode_fields(payload: &mut Bytes) -> Result<Option<SessionEntry>, bytes::TryGetError> {
        let rest = |payload: &mut Bytes| payload.split_off(0);
        let text = |payload: &mut Bytes| String::from_utf8(payload.split_off(0).into()).ok();
        let conn = |payload: &mut Bytes| payload.try_get_u64().map(ConnId);
        let at = |payload: &mut Bytes| payload.try_get_u64().map(Time);

        Ok(Some(match payload.try_get_u8()? {
            HEADER => match text(payload) {
                Some(text) => SessionEntry::Header(text),
                None => return Ok(None),
            },
            CONNECT => SessionEntry::Connect {
                at: at(payload)?,
                conn: conn(payload)?,
                broker: payload.try_get_u32()?,
                port: payload.try_get_u16()?,
            },
            REQUEST => SessionEntry::Request { at: at(payload)?, conn: conn(payload)?, frame: rest(payload) },
            CLOSE => SessionEntry::Close { at: at(payload)?, conn: conn(payload)? },
            ORDER => {
                let at = at(payload)?;
                let order = match payload.try_get_u8()? {
                    FAULT => text(payload).map(ControlCommand::Fault),
                    HEAL => Some(ControlCommand::Heal(FaultId(payload.try_get_u64()?))),
                    HEAL_ALL => Some(ControlCommand::HealAll),
                    CANCEL_MANUAL_FAULTS => Some(ControlCommand::CancelManualFaults),
                    END_SESSION => Some(ControlCommand::EndSession),
                    APP_EXITED => Some(ControlCommand::AppExited(payload.try_get_u32()?)),
                    RESTART_APP => Some(ControlCommand::RestartApp(payload.try_get_u32()?)),
                    _ => None,
                };
                match order {
                    Some(order) => SessionEntry::ControlCommand { at, order },
                    None => return Ok(None),
                }
            }
            CHECKPOINT => SessionEntry::Checkpoint(RecordedCheckpoint {
                event: payload.try_get_u64()?,
                at: at(payload)?,
                hash: payload.try_get_u128()?,
            }),
            END => SessionEntry::End { at: at(payload)? },
            OUTCOME => SessionEntry::Outcome(SessionOutcome {
                events: payload.try_get_u64()?,
                hash: payload.try_get_u128()?,
                passed: match payload.try_get_u8()? {
                    0 => false,
                    1 => true,
                    _ => return Ok(None),
                },
            }),
            _ => return Ok(None),
        }))
    }
}
