use super::*;

#[test]
fn finds_the_end_of_each_kind_of_body() {
    let chunked = "Transfer-Encoding: Chunked\r\n\r\n2;a\r\nab\r\n0\r\nSum: 1\r\n\r\n";
    play(
        Protocol::Http,
        &[
            Commit("POST / HTTP/1.1\r\nContent-Length: 2\r\nExpect: 100-continue\r\n\r\nab".into()),
            Answer(format!("HTTP/1.1 200 OK\r\n{chunked}").into()),
            Commit(format!("PUT / HTTP/1.1\r\n{chunked}").into()),
            Answer("HTTP/1.1 103 Hints\r\n\r\nHTTP/1.1 204 None\r\n\r\n".into()),
            Commit("HEAD / HTTP/1.1\r\n\r\n".into()),
            Answer("HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n".into()),
            Commit("GET / HTTP/1.1\r\n\r\n".into()),
            Answer("HTTP/1.1 101 Switching\r\n\r\n".into()),
            Tell("\x16 any bytes".into()),
        ],
    );
}
