//! Plays conversations to the followers, split at every byte.

mod http;
mod mysql;
mod postgres;
mod sql;

use super::*;
use Step::*;

#[derive(Clone, Debug)]
enum Step {
    /// A request that the server must answer.
    Ask(Vec<u8>),
    Commit(Vec<u8>),
    /// A request without an answer.
    Tell(Vec<u8>),
    /// A whole answer: the wait ends with its last byte.
    Answer(Vec<u8>),
}

/// Returns the forwarded bytes, and the number of commits.
fn drain(
    follower: &mut dyn Follower,
    input: &mut BytesMut,
    is_answer: bool,
) -> Result<(Vec<u8>, u32), Cause> {
    let mut output = Vec::new();
    let mut commits = 0;
    while is_answer && let Some(bytes) = follower.response(input)? {
        output.extend_from_slice(&bytes);
    }
    while !is_answer && let Some(request) = follower.request(input)? {
        commits += u32::from(matches!(request, Request::Commit(_)));
        if let Request::Plain(bytes) | Request::Commit(bytes) = request {
            output.extend_from_slice(&bytes);
        }
    }
    Ok((output, commits))
}

fn play(protocol: Protocol, steps: &[Step]) {
    for size in [1, 2, 7, usize::MAX] {
        let mut follower = follower(protocol);
        for (number, step) in steps.iter().enumerate() {
            let (Ask(bytes) | Commit(bytes) | Tell(bytes) | Answer(bytes)) = step;
            let is_answer = matches!(step, Answer(_));

            let mut input = BytesMut::new();
            let mut output = Vec::new();
            let mut commits = 0;
            for piece in bytes.chunks(size) {
                assert_eq!(follower.is_waiting(), is_answer, "within step {number}");
                input.extend_from_slice(piece);
                let (forwarded, count) = drain(&mut *follower, &mut input, is_answer).unwrap();
                output.extend(forwarded);
                commits += count;
            }

            assert_eq!(&output, bytes, "step {number}");
            assert_eq!(commits, u32::from(matches!(step, Commit(_))), "commits of step {number}");
            assert_eq!(follower.is_waiting(), matches!(step, Ask(_) | Commit(_)), "after step {number}");
        }
    }

    damage_each_byte(protocol, steps);
}

/// A damaged conversation may end in an error, but it never gains bytes.
fn damage_each_byte(protocol: Protocol, steps: &[Step]) {
    for (number, Ask(bytes) | Commit(bytes) | Tell(bytes) | Answer(bytes)) in steps.iter().enumerate() {
        for (at, value) in (0..bytes.len()).flat_map(|at| [(at, 0), (at, 4), (at, 0xfe)]) {
            let mut damaged = steps[..=number].to_vec();
            let (Ask(last) | Commit(last) | Tell(last) | Answer(last)) = &mut damaged[number];
            last[at] = value;
            assert!(last_output(protocol, &damaged).unwrap_or_default().len() <= bytes.len());
        }
    }
}

fn last_output(protocol: Protocol, steps: &[Step]) -> Result<Vec<u8>, Cause> {
    let mut follower = follower(protocol);
    steps.iter().try_fold(Vec::new(), |_, step| {
        let (Ask(bytes) | Commit(bytes) | Tell(bytes) | Answer(bytes)) = step;
        drain(&mut *follower, &mut bytes[..].into(), matches!(step, Answer(_))).map(|(output, _)| output)
    })
}
