//! Tests of [`Connection`] on loopback sockets, with both ends on one thread.

use futures_lite::future::{block_on, yield_now, zip};

use super::*;
use crate::tls::tests::Authority;

/// A [`Wait`] may return early, so this one only lets the other end run.
fn wait(_: RawFd, _: Direction) -> BoxedLocal<()> {
    Box::pin(yield_now())
}

fn any_listener() -> TcpListener {
    listener("127.0.0.1:0".parse().unwrap()).unwrap()
}

/// The dialing and the accepting end of a new connection.
async fn pair(listener: &TcpListener) -> (Connection, Connection) {
    let options = SocketOptions::default();
    let dialed = Connection::connect(listener.local_addr().unwrap(), &options, wait).await.unwrap();
    let accepted = Connection::accept(listener, &options, wait).await.unwrap();
    (dialed, accepted)
}

#[test]
fn bytes_go_both_ways_and_a_half_close_is_seen() {
    let listener = any_listener();
    let address = listener.local_addr().unwrap();
    let (dialed, accepted) = block_on(pair(&listener));
    assert_eq!(dialed.peer_address().unwrap(), address);
    assert_eq!(dialed.local_address().unwrap().ip(), address.ip());
    let sent: Vec<u8> = (0..100_000u32).map(|byte| byte as u8).collect();

    let echo = async {
        let mut buffer = ReceiveBuffer::new();
        while accepted.read_some(&mut buffer, 7).await.unwrap() > 0 {}
        accepted.write_all(buffer.filled()).await.unwrap();
        accepted.close();
    };
    let client = async {
        let first = dialed.try_write(&sent).unwrap();
        dialed.write_all(&sent[first..]).await.unwrap();
        dialed.half_close();
        let mut buffer = ReceiveBuffer::new();
        while dialed.read_some(&mut buffer, 10_000).await.unwrap() > 0 {}
        buffer
    };

    let ((), echoed) = block_on(zip(echo, client));
    assert_eq!(echoed.filled(), &sent[..]);
}

#[test]
fn what_a_socket_took_in_part_arrives_once_and_in_order_in_tls_too() {
    let authority = Authority::new("connection");
    let (dialed, accepted) = block_on(pair(&any_listener()));
    let sent: Vec<u8> = (0..3_000_000u32).flat_map(u32::to_le_bytes).collect();
    let was_full = Cell::new(false);

    let server = async {
        let mut buffer = ReceiveBuffer::new();
        accepted.secure(Session::accepting(&authority.node(2)).unwrap(), &mut buffer).await.unwrap();
        assert!(accepted.proven().unwrap().is_node([7; 16], 1));
        while accepted.read_some(&mut buffer, 7).await.unwrap() > 0 {}
        accepted.write_all(b"all").await.unwrap();
        accepted.close();
        buffer
    };
    let client = async {
        let mut answer = ReceiveBuffer::new();
        dialed.secure(Session::dialing(&authority.node(1).into(), Some(2)).unwrap(), &mut answer).await.unwrap();

        // The server runs only while this task waits, so the socket fills.
        let mut written = 0;
        while written < sent.len() {
            let count = dialed.try_write(&sent[written..]).unwrap();
            written += count;
            if count == 0 {
                let more = sent.len().min(written + 1_500_000); // more than is already encrypted
                dialed.write_all(&sent[written..more]).await.unwrap();
                written = more;
                was_full.set(true);
            }
        }

        dialed.half_close();
        while dialed.read_some(&mut answer, 10).await.unwrap() > 0 {}
        answer
    };

    let (received, answer) = block_on(zip(server, client));
    assert!(was_full.get());
    assert_eq!(answer.filled(), b"all");
    assert!(received.filled() == sent);
}

#[test]
fn a_reader_takes_what_is_there_or_waits_once() {
    block_on(async {
        let (dialed, accepted) = pair(&any_listener()).await;
        let mut buffer = ReceiveBuffer::new();
        assert_eq!(accepted.read_now(&mut buffer, 10).unwrap(), None, "nothing came");

        dialed.write_all(b"first").await.unwrap();
        let mut count = 0;
        while count < 5 {
            count += accepted.read_some(&mut buffer, 10).await.unwrap();
        }
        dialed.write_all(b" second").await.unwrap();
        while count < 12 {
            count += accepted.read_now(&mut buffer, 10).unwrap().unwrap_or(0);
        }
        assert_eq!(buffer.filled(), b"first second");

        dialed.close();
        assert_eq!(accepted.read_some(&mut buffer, 10).await.unwrap(), 0);
        assert_eq!(accepted.read_now(&mut buffer, 10).unwrap(), Some(0));
    });
}

#[test]
fn an_address_is_listened_on_once() {
    let first = any_listener();
    let address = first.local_addr().unwrap();
    assert_eq!(listener(address).unwrap_err().kind(), io::ErrorKind::AddrInUse);

    // Listening again works even while old connections are in TIME_WAIT.
    let (dialed, accepted) = block_on(pair(&first));
    accepted.close();
    drop((first, dialed));
    listener(address).unwrap();
}

#[test]
fn a_refused_connection_is_an_error() {
    let address = any_listener().local_addr().unwrap();
    let error = block_on(Connection::connect(address, &SocketOptions::default(), wait)).unwrap_err();
    assert_eq!(error.kind(), io::ErrorKind::ConnectionRefused);
}
