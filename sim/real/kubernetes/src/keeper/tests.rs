use std::net::TcpListener;
use std::path::Path;

use super::{Courier, Store};

fn serve(folder: &Path) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap().to_string();
    Store::serve(folder, "key", listener).unwrap();
    address
}

fn kept(folder: &Path) -> Vec<String> {
    let mut bytes = Vec::new();
    Store::read(folder, 0, &mut bytes).unwrap();
    String::from_utf8(bytes).unwrap().split_whitespace().map(str::to_owned).collect()
}

#[test]
fn a_new_keeper_gets_the_lines_that_its_folder_lacks() {
    let [volume, empty] = [(); 2].map(|()| tempfile::tempdir().unwrap());
    let mut courier = Courier::new(serve(volume.path()), "key".to_owned(), tempfile::tempfile().unwrap());
    courier.hold("one\n").unwrap();
    courier.deliver().unwrap();

    // The keeper crashes in the middle of the second line.
    std::fs::write(volume.path().join("parts.log"), "one\ntw").unwrap();
    courier.hold("two\n").unwrap();
    courier.address = serve(volume.path());
    courier.deliver().unwrap();
    assert_eq!(kept(volume.path()), ["one", "tw", "two"]);

    courier.address = serve(empty.path());
    courier.deliver().unwrap();
    assert_eq!(kept(empty.path()), ["one", "two"]);
}

#[test]
fn a_part_of_another_job_is_refused() {
    let volume = tempfile::tempdir().unwrap();
    let mut courier = Courier::new(serve(volume.path()), "not".to_owned(), tempfile::tempfile().unwrap());
    courier.hold("one\n").unwrap();
    assert!(courier.deliver().is_err());
    assert!(kept(volume.path()).is_empty());
}
