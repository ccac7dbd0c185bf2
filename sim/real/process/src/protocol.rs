//! The messages between Trial and a keeper, on a socket that is the keeper's stdin.
//!
//! Trial sends a [`Launch`], and later perhaps [`TERMINATE`]. The end of its stream means "kill". The launch does
//! not travel as arguments or variables, because those would show in `ps` or affect the keeper itself.

use std::ffi::{OsStr, OsString};
use std::io::{self, Read, Write};
use std::os::unix::ffi::{OsStrExt, OsStringExt};

use crate::{Exit, Launch};

pub(crate) const TERMINATE: u8 = b'T';

/// The command's stdin.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Input {
    /// Open but silent, so that a program that waits for Enter keeps running.
    Silent,
    /// At its end, so that a program that reads it finishes.
    Empty,
}

/// A message from the keeper.
pub(crate) enum Notice {
    Started {
        pid: i32,
    },
    Failed {
        errno: i32,
    },
    /// The whole tree is gone.
    Ended(Exit),
}

impl Notice {
    pub(crate) fn write(&self, mut to: impl Write) -> io::Result<()> {
        let (tag, number) = match *self {
            Notice::Started { pid } => (b'S', pid),
            Notice::Failed { errno } => (b'F', errno),
            Notice::Ended(Exit::Code(code)) => (b'C', code),
            Notice::Ended(Exit::Signal(signal)) => (b'K', signal),
        };
        let [a, b, c, d] = number.to_ne_bytes();
        to.write_all(&[tag, a, b, c, d])
    }

    pub(crate) fn read(from: impl Read) -> io::Result<Notice> {
        let [tag, number @ ..] = read_array::<5>(from)?;
        let number = i32::from_ne_bytes(number);
        match tag {
            b'S' => Ok(Notice::Started { pid: number }),
            b'F' => Ok(Notice::Failed { errno: number }),
            b'C' => Ok(Notice::Ended(Exit::Code(number))),
            b'K' => Ok(Notice::Ended(Exit::Signal(number))),
            _ => Err(io::ErrorKind::InvalidData.into()),
        }
    }
}

pub(crate) fn write_launch(mut to: impl Write, launch: &Launch, input: Input) -> io::Result<()> {
    let mut bytes = vec![u8::from(input == Input::Silent)];
    put_text(&mut bytes, &launch.program);
    put_text(&mut bytes, launch.folder.as_ref().map_or(OsStr::new(""), |folder| folder.as_os_str()));

    bytes.extend(launch.args.len().to_ne_bytes());
    for arg in &launch.args {
        put_text(&mut bytes, arg);
    }

    bytes.extend(launch.env.len().to_ne_bytes());
    for (name, value) in &launch.env {
        put_text(&mut bytes, name);
        put_text(&mut bytes, value);
    }
    to.write_all(&bytes)
}

pub(crate) fn read_launch(mut from: impl Read + Copy) -> io::Result<(Launch, Input)> {
    let input = if read_array(&mut from)? == [1] { Input::Silent } else { Input::Empty };
    let program = read_text(from)?;
    let folder = Some(read_text(from)?).filter(|folder| !folder.is_empty()).map(Into::into);

    let args = (0..read_count(from)?).map(|_| read_text(from)).collect::<io::Result<_>>()?;
    let env = (0..read_count(from)?).map(|_| Ok((read_text(from)?, read_text(from)?)));
    Ok((Launch { program, args, env: env.collect::<io::Result<_>>()?, folder }, input))
}

fn put_text(bytes: &mut Vec<u8>, text: &OsStr) {
    bytes.extend(text.len().to_ne_bytes());
    bytes.extend(text.as_bytes());
}

fn read_text(from: impl Read + Copy) -> io::Result<OsString> {
    let length = read_count(from)?;
    let mut bytes = Vec::new();
    if from.take(length as u64).read_to_end(&mut bytes)? < length {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    Ok(OsString::from_vec(bytes))
}

fn read_count(from: impl Read) -> io::Result<usize> {
    read_array(from).map(usize::from_ne_bytes)
}

fn read_array<const N: usize>(mut from: impl Read) -> io::Result<[u8; N]> {
    let mut bytes = [0; N];
    from.read_exact(&mut bytes)?;
    Ok(bytes)
}
