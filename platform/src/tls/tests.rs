use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::task::Poll;
use std::time::{Duration, SystemTime};

use rcgen::{
    BasicConstraints, CertificateParams, CertifiedIssuer, ExtendedKeyUsagePurpose, IsCa, KeyPair,
};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpListener;

use super::*;

const PROTOCOL: &[u8] = b"test/1";
const SERVER: &str = "node.loglog";

type Authority = CertifiedIssuer<'static, KeyPair>;

fn authority() -> Authority {
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    CertifiedIssuer::self_signed(params, KeyPair::generate().unwrap()).unwrap()
}

/// Writes the three files for a holder of `names`, whose certificate is valid for `days` from
/// yesterday on.
fn issue(dir: &Path, authority: &Authority, trusted: &Authority, names: &[&str], days: i64) {
    let names: Vec<String> = names.iter().map(|name| (*name).to_owned()).collect();
    let mut params = CertificateParams::new(names).unwrap();
    params.not_before = time::OffsetDateTime::now_utc() - time::Duration::days(1);
    params.not_after = params.not_before + time::Duration::days(days);
    params.extended_key_usages =
        vec![ExtendedKeyUsagePurpose::ClientAuth, ExtendedKeyUsagePurpose::ServerAuth];
    let key = KeyPair::generate().unwrap();
    fs::write(dir.join("ca.crt"), trusted.pem()).unwrap();
    fs::write(dir.join("tls.crt"), params.signed_by(&key, authority).unwrap().pem()).unwrap();
    fs::write(dir.join("tls.key"), key.serialize_pem()).unwrap();
    fs::set_permissions(dir.join("tls.key"), fs::Permissions::from_mode(0o600)).unwrap();
}

fn set_modified(dir: &Path, time: SystemTime) {
    for file in fs::read_dir(dir).unwrap() {
        fs::File::open(file.unwrap().path()).unwrap().set_modified(time).unwrap();
    }
}

fn credentials(authority: &Authority, trusted: &Authority, names: &[&str]) -> Credentials {
    let dir = tempfile::tempdir().unwrap();
    issue(dir.path(), authority, trusted, names, 30);
    Credentials::read(dir.path()).unwrap()
}

/// What the two sides say of each other's connection.
async fn shake(
    server: &Credentials,
    client: &Credentials,
    spoken: &[u8],
) -> (io::Result<Socket>, io::Result<Socket>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap().to_string();
    tokio::join!(
        async {
            let socket: Socket = listener.accept().await.unwrap().0.into();
            assert!(begins(&socket).await.unwrap());
            server.accept(socket, PROTOCOL, ClientAuth::Required).await
        },
        async {
            let socket = crate::connect(&address).await.unwrap();
            client.connect(socket, spoken, SERVER).await
        }
    )
}

#[tokio::test]
async fn bytes_arrive_whole_and_in_order_whatever_the_socket_takes() {
    let authority = authority();
    let [server, client] =
        [SERVER, "orders"].map(|name| credentials(&authority, &authority, &[name]));
    let (server, client) = shake(&server, &client, PROTOCOL).await;
    let (server, client) = (server.unwrap(), client.unwrap().detach().unwrap().attach().unwrap());
    assert_eq!(server.certificate().unwrap().names, ["orders"]);
    assert_eq!(client.certificate().unwrap().names, [SERVER]);
    let sent: Vec<u8> = (0..20_000_000_u32).map(|it| (it % 251) as u8).collect();
    let (mut receive, send) = server.into_split();
    let (mut back, mut forth) = client.into_split();
    let pushing = async {
        let mut at = 0;
        while at < sent.len() {
            let (one, other) = sent[at..].split_at((sent.len() - at).min(7777));
            match send.try_write_vectored(&[io::IoSlice::new(one), io::IoSlice::new(other)]) {
                Ok(written) => at += written,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    send.writable().await.unwrap();
                }
                Err(error) => panic!("{error}"),
            }
        }
        drop(send);
    };
    let (mut received, mut echoed) = (Vec::new(), Vec::new());
    let ((), read, (), heard) = tokio::join!(
        pushing,
        back.read_to_end(&mut received),
        async {
            forth.write_all(&sent).await.unwrap();
            forth.shutdown().await.unwrap();
        },
        receive.read_to_end(&mut echoed)
    );
    assert_eq!((read.unwrap(), heard.unwrap()), (sent.len(), sent.len()));
    assert!(received == sent && echoed == sent);
}

/// Sends so many records of one byte, each after so many key updates. Returns what the other side
/// reads, and how often another task had its turn meanwhile.
async fn read_tiny_records(records: usize, updates: usize) -> (io::Result<usize>, usize) {
    let authority = authority();
    let [server, client] =
        [SERVER, "orders"].map(|name| credentials(&authority, &authority, &[name]));
    let (server, client) = shake(&server, &client, PROTOCOL).await;
    let (_back, mut send) = client.unwrap().into_split();
    for _ in 0..records {
        let crate::SendHalf::Tls(_, session) = &send else { panic!("it is encrypted") };
        (0..updates).for_each(|_| session.update_keys());
        send.write_all(b"x").await.unwrap();
    }
    drop(send);
    let (mut server, mut read, mut turns) = (server.unwrap(), [0; 100], 0);
    let mut reading = std::pin::pin!(async {
        let mut total = 0;
        while let count @ 1.. = server.read(&mut read).await? {
            total += count;
        }
        Ok(total)
    });
    let outcome = std::future::poll_fn(|task| {
        turns += 1;
        // A caller may poll many times in one turn.
        (0..20).map(|_| reading.as_mut().poll(task)).find(Poll::is_ready).unwrap_or(Poll::Pending)
    });
    (outcome.await, turns)
}

/// Regression: each stopped a node for seconds.
#[tokio::test]
async fn tiny_records_leave_others_their_turns_and_a_flood_of_key_updates_ends_the_session() {
    let (read, turns) = read_tiny_records(3000, 0).await;
    assert!(read.unwrap() == 3000 && turns >= 10, "{turns} turns");
    assert_eq!(read_tiny_records(20, 1).await.0.unwrap(), 20);
    let error = read_tiny_records(500, 1).await.0.unwrap_err().to_string();
    assert!(error.contains("too many TLS key updates"), "{error}");
}

#[tokio::test]
async fn a_long_chain_is_refused_before_it_is_searched() {
    let authority = authority();
    let dir = tempfile::tempdir().unwrap();
    issue(dir.path(), &authority, &authority, &["orders"], 30);
    let path = dir.path().join("tls.crt");
    let own = fs::read_to_string(&path).unwrap();
    let names: Vec<String> = (0..500).map(|it| format!("{it:030}")).collect();
    let large = rcgen::generate_simple_self_signed(names).unwrap().cert.pem();
    let server = credentials(&authority, &authority, &[SERVER]);
    for (chain, why) in [
        (authority.pem().repeat(5), "5 intermediate certificates were sent"),
        (large.repeat(3), "its handshake has more than"),
        (large, "bytes of certificates were sent"),
    ] {
        fs::write(&path, format!("{own}{chain}")).unwrap();
        let (refused, _) = shake(&server, &Credentials::read(dir.path()).unwrap(), PROTOCOL).await;
        let error = refused.unwrap_err().to_string();
        assert!(error.contains(why), "{error}");
    }
}

#[tokio::test]
async fn who_is_not_vouched_for_is_refused_in_words() {
    let (authority, other) = (authority(), authority());
    let server = credentials(&authority, &authority, &[SERVER]);
    let stranger = credentials(&other, &authority, &["orders"]);
    let (refused, _) = shake(&server, &stranger, PROTOCOL).await;
    let error = refused.unwrap_err().to_string();
    assert_eq!(error, "'orders' has a certificate that ca.crt does not vouch for");

    let client = credentials(&authority, &authority, &["orders"]);
    let impostor = credentials(&authority, &authority, &["reports"]);
    let (_, refused) = shake(&impostor, &client, PROTOCOL).await;
    assert!(refused.is_err(), "the name of no node");
    let (refused, _) = shake(&server, &client, b"other/1").await;
    assert!(refused.is_err(), "the protocol of another port");
}

#[test]
fn files_that_do_not_hold_together_are_refused_and_the_last_good_ones_stay() {
    let authority = authority();
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path();
    issue(path, &authority, &authority, &["orders"], 30);
    let opened = CredentialsDir::open(path).unwrap();
    let why = |path: &Path| CredentialsDir::open(path).unwrap_err().to_string();

    fs::set_permissions(path.join("tls.key"), fs::Permissions::from_mode(0o644)).unwrap();
    assert!(why(path).contains("tls.key: others may read"), "{}", why(path));
    fs::write(path.join("tls.key"), "root:x:0:0").unwrap();
    fs::set_permissions(path.join("tls.key"), fs::Permissions::from_mode(0o600)).unwrap();
    assert!(why(path).ends_with("tls.key: there is no private key in PEM in it"), "{}", why(path));
    fs::write(path.join("tls.key"), KeyPair::generate().unwrap().serialize_pem()).unwrap();
    assert!(why(path).contains("the key of another certificate"), "{}", why(path));
    assert!(opened.reload(|_| Ok(())).is_err());
    assert_eq!(opened.current().certificate().unwrap().names, ["orders"]);

    issue(path, &authority, &authority, &["reports"], 30);
    assert!(!opened.has_changed(), "they may still be written");
    let hour = Duration::from_secs(3600);
    for time in [SystemTime::now() - hour, SystemTime::now() + hour] {
        set_modified(path, time);
        assert!(opened.has_changed());
    }
    opened.reload(|_| Ok(())).unwrap();
    assert!(!opened.has_changed());
    let new = opened.current();
    assert_eq!(new.certificate().unwrap().names, ["reports"]);
    let left = new.certificate().unwrap().not_after.duration_since(SystemTime::now());
    assert!(left.unwrap() > Duration::from_secs(28 * 86_400));

    issue(path, &authority, &authority, &["orders"], 0);
    assert!(why(path).contains("the certificate of 'orders' ended on"), "{}", why(path));
}
