use std::sync::mpsc;

use trial_wire::StrBytes;
use trial_wire::frame::encode_request_frame;
use trial_wire::messages::produce_request::{PartitionProduceData, TopicProduceData};
use trial_wire::messages::{
    FetchRequest, MetadataRequest, MetadataResponse, ProduceRequest, SaslAuthenticateRequest,
    SaslAuthenticateResponse, SaslHandshakeRequest,
};

use super::*;

struct Peer(u64, mpsc::Sender<(u64, SocketEvent)>);

impl SocketOwner for Peer {
    fn notify(&self, event: SocketEvent) -> bool {
        self.1.send((self.0, event)).is_ok()
    }

    fn translate(&self, _response: &mut ResponseKind) {}
}

fn incoming(peer: u64, events: mpsc::Sender<(u64, SocketEvent)>, queue: Arc<Semaphore>) -> RequestReader {
    let budget = Arc::new(Semaphore::new(IN_PROGRESS_MAX as usize));
    let owner = Arc::new(Peer(peer, events));
    let login = Arc::new(Login::new(false));
    RequestReader { owner, budget, queue, login, before_login: 0 }
}

/// Opens a connection and returns the client's end.
fn opened(before_login: Option<usize>, events: mpsc::Sender<(u64, SocketEvent)>) -> tokio::io::DuplexStream {
    let (client, socket) = tokio::io::duplex(1 << 10);
    open(Stream::Relayed(socket), Arc::new(Peer(1, events)), queue(), before_login, Box::new(()));
    client
}

fn frame(version: i16, body: &RequestKind) -> BytesMut {
    let mut frame = BytesMut::new();
    encode_request_frame(1, version, "", body, &mut frame).expect("it can be encoded");
    frame
}

fn records(count: usize, bytes: usize) -> RequestKind {
    let data = || PartitionProduceData::default().with_records(Some(Bytes::from(vec![0; bytes])));
    let topic = TopicProduceData::default().with_partition_data((0..count).map(|_| data()).collect());
    RequestKind::Produce(ProduceRequest::default().with_topic_data(vec![topic]))
}

#[test]
fn request_cost_covers_its_decoded_size() {
    let of = |version, body: &RequestKind| {
        let frame = frame(version, body).split_off(4).freeze();
        let request = edge::request(frame.clone()).expect("the input is valid");
        (frame.len(), expected(&frame), memory_max(&frame, &request))
    };
    let auth = SaslAuthenticateRequest::default().with_auth_bytes(Bytes::from(vec![0; 1000]));
    let (length, before, after) = of(2, &RequestKind::SaslAuthenticate(auth));
    assert_eq!((before, after), (128 * length, 128 * length));
    // Records count at their own size; only the surrounding fields expand.
    let (length, before, after) = of(9, &records(1, 1 << 20));
    assert_eq!((before, after), (length, (1 << 20) + 128 * (length - (1 << 20))));
    assert!(after < before + 8192, "{after}");
    let (length, before, after) = of(9, &records(10_000, 0));
    assert_eq!((before, after), (length, 128 * length));
    // A Fetch is small, and its response may be large.
    for (max_bytes, least) in [(1 << 20, 1 << 20), (i32::MAX, FETCH_MAX), (-1, 0)] {
        let fetch = FetchRequest::default().with_max_bytes(max_bytes);
        let (length, before, after) = of(11, &RequestKind::Fetch(fetch));
        assert_eq!((before, after), (128 * length, least.max(128 * length)));
    }
    assert_eq!(within(usize::MAX, COST_MIN, IN_PROGRESS_MAX), IN_PROGRESS_MAX);
    assert_eq!(within(1, COST_MIN, IN_PROGRESS_MAX), COST_MIN);
}

#[test]
fn oversized_request_waits_for_the_shared_queue_to_empty() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("it starts");
    let (events, taken) = mpsc::channel();
    let queue = queue();
    let client = |peer, bytes: BytesMut| {
        let incoming = incoming(peer, events.clone(), queue.clone());
        tokio::spawn(async move { incoming.read(&bytes[..]).await })
    };
    runtime.block_on(async {
        let small = || frame(9, &RequestKind::Metadata(MetadataRequest::default()));
        let auth = SaslAuthenticateRequest::default().with_auth_bytes(Bytes::from(vec![0; 5 << 20]));
        let large = || frame(2, &RequestKind::SaslAuthenticate(auth.clone()));
        let request = || match taken.try_recv() {
            Ok((peer, SocketEvent::Request { queued, .. })) => Some((peer, queued)),
            Ok(other) => panic!("{other:?}"),
            Err(_) => None,
        };
        for (peer, first, second) in [(1, small(), large()), (3, large(), small())] {
            let first = client(peer, first);
            assert!(first.await.expect("it does not panic").is_ok());
            let second = client(peer + 1, second);
            let (from, place) = request().expect("nobody else is there");
            assert_eq!(from, peer);
            for _ in 0..100 {
                tokio::task::yield_now().await;
            }
            assert!(request().is_none(), "{peer}");
            drop(place);
            assert!(second.await.expect("it does not panic").is_ok());
            assert_eq!(request().map(|(from, _)| from), Some(peer + 1));
        }
    });
}

#[test]
fn underestimated_request_delays_the_next() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("it starts");
    let (events, taken) = mpsc::channel();
    let incoming = incoming(1, events, queue());
    let budget = incoming.budget.clone();
    let many = frame(9, &records(1 << 18, 0));
    let length = u32::try_from(many.len() - 4).expect("it fits");
    let bytes = [&many[..], &many[..]].concat();
    let cost = || match taken.try_recv() {
        Ok((_, SocketEvent::Request { cost, .. })) => Some(cost),
        Ok(other) => panic!("{other:?}"),
        Err(_) => None,
    };
    runtime.block_on(async {
        let client = tokio::spawn(async move { incoming.read(&bytes[..]).await });
        for _ in 0..100 {
            tokio::task::yield_now().await;
        }
        assert_eq!((cost(), cost()), (Some(length), None));
        budget.add_permits(length as usize);
        assert!(client.await.expect("it does not panic").is_ok());
        assert_eq!(cost(), Some(IN_PROGRESS_MAX));
    });
}

#[test]
fn encode_error_closes_the_connection_and_is_reported() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("it starts");
    let (events, taken) = mpsc::channel();
    let respond = |handle: &SocketHandle, correlation_id, api_version| {
        let body = Box::new(ResponseKind::Metadata(MetadataResponse::default()));
        handle.respond(Response { correlation_id, api_version, body }, COST_MIN);
    };
    runtime.block_on(async {
        let mut client = opened(None, events);
        let Ok((_, SocketEvent::Opened { handle, .. })) = taken.try_recv() else {
            panic!("it is opened first")
        };
        respond(&handle, 1, 12);
        respond(&handle, 2, 99);
        let mut received = Vec::new();
        client.read_to_end(&mut received).await.expect("it is closed");
    });
    let Ok((_, SocketEvent::Unsent { why })) = taken.try_recv() else { panic!("it is told why") };
    assert!(why.starts_with("Metadata version 99"), "{why}");
    assert!(matches!(taken.try_recv(), Ok((_, SocketEvent::Closed { refused: None }))));
}

#[tokio::test]
async fn responses_are_flushed_through_tls() {
    let (mut client, socket) = tokio::io::duplex(1 << 10);
    let (responses, taken) = tasks::unbounded_channel();
    let writer = tokio::spawn(async move {
        let buffered = tokio::io::BufWriter::new(socket);
        write(buffered, taken, &Peer(1, mpsc::channel().0), &Semaphore::new(0)).await
    });
    let body = Box::new(ResponseKind::Metadata(MetadataResponse::default()));
    let response = Response { correlation_id: 1, api_version: 12, body };
    responses.send((response, COST_MIN)).expect("the writer runs");
    let turns = async {
        for _ in 0..100 {
            tokio::task::yield_now().await;
        }
    };
    tokio::select! {
        biased;
        read = client.read_u32() => assert!(read.expect("the socket is open") > 0),
        () = turns => panic!("the response is not there"),
    }
    drop(responses);
    assert!(writer.await.expect("it does not panic").is_ok());
}

#[test]
fn large_requests_are_rejected_before_login() {
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("it starts");
    let small = frame(9, &records(1, 100));
    let large = frame(9, &records(1, 1000));
    let sent = |mechanisms: &[&'static str], steps: &[i16]| {
        let (events, taken) = mpsc::channel();
        runtime.block_on(async {
            let mut client = opened(Some(500), events);
            let Ok((_, SocketEvent::Opened { handle, .. })) = taken.try_recv() else {
                panic!("it is opened first")
            };
            for mechanism in mechanisms {
                let mechanism = StrBytes::from_static_str(mechanism);
                let handshake = SaslHandshakeRequest::default().with_mechanism(mechanism);
                let handshake = frame(1, &RequestKind::SaslHandshake(handshake));
                client.write_all(&handshake).await.expect("somebody reads it");
                while !matches!(taken.try_recv(), Ok((_, SocketEvent::Request { .. }))) {
                    tokio::task::yield_now().await;
                }
            }
            for &error_code in steps {
                let body = SaslAuthenticateResponse::default().with_error_code(error_code);
                let body = Box::new(ResponseKind::SaslAuthenticate(body));
                handle.respond(Response { correlation_id: 1, api_version: 2, body }, COST_MIN);
            }
            for bytes in [&small, &large] {
                // The server may close the socket during the second write.
                drop(client.write_all(bytes).await);
            }
            drop(client);
            tokio::task::yield_now().await;
        });
        let mut requests = 0;
        loop {
            match taken.try_recv() {
                Ok((_, SocketEvent::Request { .. })) => requests += 1,
                Ok((_, SocketEvent::Closed { refused, .. })) => {
                    return (requests, refused.map(|it| it.to_string()));
                }
                other => panic!("{other:?}"),
            }
        }
    };
    let refused = format!("frame size {} is outside the allowed range of 0 to 500 bytes", large.len() - 4);
    let cases: [(&[&str], &[i16], bool); 8] = [
        (&[], &[], false),
        (&["PLAIN"], &[], false),
        (&["PLAIN"], &[58], false),
        (&["PLAIN"], &[0], true),
        // SCRAM's first step names the user; the second proves their identity.
        (&["SCRAM-SHA-256"], &[0], false),
        (&["SCRAM-SHA-512"], &[0, 58], false),
        (&["SCRAM-SHA-512"], &[0, 0], true),
        (&["SCRAM-SHA-256", "PLAIN"], &[0], false),
    ];
    for (mechanisms, steps, may) in cases {
        let expected = if may { (2, None) } else { (1, Some(refused.clone())) };
        assert_eq!(sent(mechanisms, steps), expected, "{mechanisms:?} {steps:?}");
    }
}

#[test]
fn small_frames_share_a_buffer_and_a_large_one_has_its_own() {
    let mut received = BytesMut::with_capacity(READ);
    let room = received.capacity();
    received.extend_from_slice(&[0; 100]);
    make_room(&mut received);
    assert_eq!(received.capacity(), room);
    received.extend_from_slice(&vec![0; room - 200]);
    make_room(&mut received);
    assert!(received.capacity() >= received.len() + READ);
    for (promised, room) in [(100_000, 100_004), (REQUEST_MAX, PREALLOCATE_MAX)] {
        let length = u32::try_from(promised).expect("it fits").to_be_bytes();
        let mut received = BytesMut::from(&length[..]);
        make_room(&mut received);
        assert!((room..room + READ).contains(&received.capacity()), "{}", received.capacity());
        assert_eq!(received[..], length);
    }
    // The buffer grows to twice the data received.
    let length = u32::try_from(REQUEST_MAX).expect("it fits").to_be_bytes();
    let mut received = BytesMut::from(&length[..]);
    received.resize(3 << 20, 0);
    make_room(&mut received);
    assert!(received.capacity() >= 6 << 20);
}
