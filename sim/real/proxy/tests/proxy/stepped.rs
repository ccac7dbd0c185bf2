//! Serves an application that takes turns. A thread plays the server.

use std::io::{Read, Write};
use std::os::unix::net::{UnixListener, UnixStream};
use std::sync::mpsc;
use std::time::Duration;

use trial_proxy::{Call, Proxy, Stepper, Waits};

use crate::sockets::{expect, open, send};

const REQUEST: &[u8] = b"POST /pay HTTP/1.1\r\n\r\n";
const ANSWER: &[u8] = b"HTTP/1.1 200 OK\r\nDate: now\r\nContent-Length: 2\r\n\r\nok";
const LONG: Duration = Duration::from_secs(60);

/// Returns an application that has sent its request. The server answers once it gets a message.
fn called() -> (Proxy, Stepper, UnixStream, mpsc::Sender<()>) {
    let (proxy, server) = open("http");
    let folder = tempfile::tempdir().unwrap();
    let listener = UnixListener::bind(folder.path().join("port")).unwrap();
    listener.set_nonblocking(true).unwrap();
    let mut application = UnixStream::connect(folder.path().join("port")).unwrap();
    application.write_all(REQUEST).unwrap();
    application.set_nonblocking(true).unwrap();

    let (release, released) = mpsc::channel();
    std::thread::spawn(move || {
        let socket = server.accept().unwrap().0;
        expect(&socket, REQUEST);
        while released.recv().is_ok() {
            for byte in ANSWER {
                std::thread::sleep(Duration::from_millis(1));
                send(&socket, &[*byte]);
            }
        }
    });
    let stepper = proxy.stepper(listener);
    (proxy, stepper, application, release)
}

fn step(stepper: &mut Stepper, fresh: Duration, overdue: Duration) -> bool {
    stepper.step(Waits { fresh, contended: fresh, overdue }, &|| false)
}

fn received(mut application: &UnixStream) -> Vec<u8> {
    let mut bytes = Vec::new();
    application.read_to_end(&mut bytes).ok();
    bytes
}

#[test]
fn one_step_brings_the_whole_answer_and_notes_the_call_without_the_date() {
    let (proxy, mut stepper, application, release) = called();
    release.send(()).unwrap();

    assert!(step(&mut stepper, LONG, Duration::ZERO));
    assert_eq!(received(&application), ANSWER);
    let call = Call {
        statement: "POST /pay HTTP/1.1".to_owned(),
        request: REQUEST.into(),
        answer: "HTTP/1.1 200 OKok".into(),
    };
    assert_eq!((stepper.take_calls(), proxy.commits()), (vec![call], 1));
    assert!(!step(&mut stepper, LONG, LONG), "nothing has changed");
}

#[test]
fn an_overdue_call_holds_no_step_up_and_is_answered_in_a_later_one() {
    let (_proxy, mut stepper, application, release) = called();
    step(&mut stepper, Duration::ZERO, Duration::ZERO);
    assert!(!step(&mut stepper, LONG, Duration::ZERO));
    assert!(stepper.overdue().is_some() && stepper.take_calls().is_empty());

    release.send(()).unwrap();
    assert!(step(&mut stepper, Duration::ZERO, LONG));
    assert_eq!((received(&application), stepper.overdue()), (ANSWER.to_vec(), None));
}
