//! TLS tests, with certificates from a test authority.

use std::{
    fs,
    os::unix::fs::PermissionsExt,
    path::PathBuf,
    time::{Duration, SystemTime},
};

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, ExtendedKeyUsagePurpose, IsCa, KeyPair};

use super::*;
use crate::buffer::ReceiveBuffer;

const CLUSTER: [u8; 16] = [7; 16];
const DAY: Duration = Duration::from_secs(86_400);

pub(crate) struct Authority {
    dir: PathBuf,
    issuer: CertifiedIssuer<'static, KeyPair>,
}

impl Authority {
    pub(crate) fn new(name: &str) -> Self {
        let dir = std::env::temp_dir().join(format!("ringraft-tls-{name}-{}", std::process::id()));
        fs::create_dir_all(&dir).unwrap();
        let mut parameters = CertificateParams::new(Vec::<String>::new()).unwrap();
        parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        let issuer = CertifiedIssuer::self_signed(parameters, KeyPair::generate().unwrap()).unwrap();
        fs::write(dir.join("authority.pem"), issuer.pem()).unwrap();
        Self { dir, issuer }
    }

    fn files(&self, owner: &str, names: Vec<String>) -> Files {
        self.files_until(owner, names, SystemTime::now() + 30 * DAY)
    }

    fn files_until(&self, owner: &str, names: Vec<String>, end: SystemTime) -> Files {
        let key = KeyPair::generate().unwrap();
        let mut parameters = CertificateParams::new(names).unwrap();
        parameters.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
        parameters.not_after = end.into();
        let certificate = parameters.signed_by(&key, &self.issuer).unwrap();
        let path = |end: &str| self.dir.join(format!("{owner}.{end}"));
        fs::write(path("pem"), certificate.pem()).unwrap();
        fs::write(path("key"), key.serialize_pem()).unwrap();
        fs::set_permissions(path("key"), fs::Permissions::from_mode(0o600)).unwrap();
        Files { certificate: path("pem"), key: path("key"), authorities: self.dir.join("authority.pem") }
    }

    pub(crate) fn node(&self, node: u64) -> Keys {
        let names = vec![name(CLUSTER, Some(node)), name(CLUSTER, None)];
        Keys::read(CLUSTER, &self.files(&format!("node-{node}"), names)).unwrap()
    }
}

impl Drop for Authority {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.dir);
    }
}

/// Exchanges bytes between two sessions until both are idle. Returns the plaintext that each received.
fn talk(sides: &mut [Session; 2], said: [&[u8]; 2]) -> io::Result<[Vec<u8>; 2]> {
    let mut plain = [ReceiveBuffer::new(), ReceiveBuffer::new()];
    let mut has_said = [false; 2];
    for _ in 0..20 {
        for position in 0..2 {
            let mut sealed = Vec::new();
            sides[position].take_sealed(&mut sealed)?;
            if !sides[position].is_greeting() && !std::mem::replace(&mut has_said[position], true) {
                sides[position].seal(said[position], &mut sealed)?;
            }
            for piece in sealed.chunks(100) {
                let mut wire = ReceiveBuffer::new();
                wire.extend(piece);
                sides[1 - position].open(&mut wire, &mut plain[1 - position])?;
            }
        }
    }
    Ok(plain.map(|plain| plain.filled().to_vec()))
}

#[test]
fn both_sides_know_each_other_and_read_what_was_said() {
    let authority = Authority::new("both");
    let (one, two) = (authority.node(1), authority.node(2));
    assert!(one.is_of_node(1) && !one.is_of_node(2) && one.expires() > 1_700_000_000);
    let mut sides = [Session::dialing(&one.clone().into(), Some(2)).unwrap(), Session::accepting(&two).unwrap()];
    let long = vec![9; 100_000];
    let received = talk(&mut sides, [&long, b"hello"]).unwrap();
    assert!(received[0] == b"hello" && received[1] == long);
    let dialer = sides[1].proven().unwrap();
    assert!(dialer.is_node(CLUSTER, 1) && !dialer.is_node(CLUSTER, 2) && !dialer.is_node([8; 16], 1));
}

#[test]
fn who_is_not_whom_it_is_taken_for_is_left() {
    let (authority, stranger) = (Authority::new("ours"), Authority::new("strange"));
    let (one, two) = (authority.node(1), authority.node(2));
    let refused = |dialer: &Keys, whom, acceptor: &Keys| {
        let mut sides =
            [Session::dialing(&dialer.clone().into(), whom).unwrap(), Session::accepting(acceptor).unwrap()];
        talk(&mut sides, [b"", b""]).is_err()
    };
    assert!(!refused(&one, Some(2), &two) && !refused(&one, None, &two));
    assert!(refused(&one, Some(3), &two), "it dialed node 3");
    assert!(refused(&stranger.node(1), Some(2), &two), "nobody of the cluster has signed the dialer's certificate");
    assert!(refused(&one, Some(2), &stranger.node(2)), "nor that of whom it reached");
}

#[test]
fn files_that_cannot_be_used_are_named_with_the_remedy() {
    let (authority, stranger) = (Authority::new("files"), Authority::new("others"));
    let files = authority.files("node-1", vec![name(CLUSTER, None)]);
    let problem = |files: &Files| Keys::read(CLUSTER, files).unwrap_err().to_string();
    let other = stranger.files("node-1", vec![name(CLUSTER, None)]);
    assert!(problem(&Files { authorities: other.authorities.clone(), ..files.clone() }).contains("has signed it"));
    assert!(problem(&Files { key: other.key.clone(), ..files.clone() }).contains("node-1.pem"));
    assert!(problem(&Files { certificate: files.key.clone(), ..files.clone() }).contains("no certificate in it"));
    assert!(problem(&Files { key: authority.dir.join("none"), ..files.clone() }).contains("cannot read"));
    fs::set_permissions(&files.key, fs::Permissions::from_mode(0o644)).unwrap();
    assert!(problem(&files).contains("chmod 600"));
}

#[test]
fn nodes_go_on_for_a_while_after_their_certificates_have_ended() {
    let authority = Authority::new("grace");
    let keys = |owner: &str, names: Vec<String>, days: u32| {
        let end = SystemTime::now() - days * DAY;
        Keys::read(CLUSTER, &authority.files_until(owner, names, end)).unwrap()
    };
    let node = |id: u64, days| keys(&format!("node-{id}"), vec![name(CLUSTER, Some(id)), name(CLUSTER, None)], days);
    let meet = |dialer: &Keys, acceptor: &Keys| {
        let mut sides =
            [Session::dialing(&dialer.clone().into(), None).unwrap(), Session::accepting(acceptor).unwrap()];
        talk(&mut sides, [b"a", b"b"]).is_ok_and(|received| received == [b"b", b"a"])
    };
    let (good, late, too_late) = (authority.node(9), node(1, 6), node(2, 8));
    assert!(meet(&late, &late) && meet(&late, &good) && meet(&good, &late));
    assert!(!meet(&too_late, &good) && !meet(&good, &too_late));
    let user = keys("ada", vec![format!("user-ada.{}", name(CLUSTER, None))], 1);
    assert!(!meet(&user, &good), "a user gets a new one");
}

#[test]
fn an_old_and_a_new_authority_count_side_by_side() {
    let (old, new) = (Authority::new("old"), Authority::new("new"));
    let both = old.issuer.pem() + &new.issuer.pem();
    for authority in [&old, &new] {
        fs::write(authority.dir.join("authority.pem"), &both).unwrap();
    }
    let mut sides =
        [Session::dialing(&old.node(1).into(), Some(2)).unwrap(), Session::accepting(&new.node(2)).unwrap()];
    assert_eq!(talk(&mut sides, [b"a", b"b"]).unwrap(), [b"b", b"a"]);
}

#[test]
fn who_sends_many_certificates_is_refused_before_they_are_looked_at() {
    let authority = Authority::new("many");
    let files = authority.files("node-1", vec![name(CLUSTER, Some(1)), name(CLUSTER, None)]);
    let own = fs::read_to_string(&files.certificate).unwrap();
    let meet = |between: usize| {
        fs::write(&files.certificate, own.clone() + &authority.issuer.pem().repeat(between)).unwrap();
        let dialer = Keys::read(CLUSTER, &files).map_err(|error| error.to_string())?;
        let mut sides =
            [Session::dialing(&dialer.into(), None).unwrap(), Session::accepting(&authority.node(2)).unwrap()];
        talk(&mut sides, [b"a", b"b"]).map_err(|error| error.to_string())
    };
    assert!(meet(3).is_ok());
    assert!(meet(4).unwrap_err().contains("more than 4 certificates"));
}

#[test]
fn connections_without_it_are_counted_while_they_last() {
    let tls = Tls::default();
    let (one, two) = (tls.count_plain(), tls.clone().count_plain());
    assert_eq!(tls.plain(), (2, 2));
    drop((one, two));
    assert_eq!(tls.plain(), (0, 2));
}

#[test]
fn a_client_without_a_certificate_begins_with_its_token() {
    let authority = Authority::new("tokens");
    let (node, tls) = (authority.node(2), Tls::default());
    tls.set(Mode::Require, Some(node.clone()));
    let token = Token::create(u64::MAX).unwrap();
    let dialing = Dialing::with_token(CLUSTER, &authority.dir.join("authority.pem"), token.clone()).unwrap();
    let sides = || [Session::dialing(&dialing, None).unwrap(), Session::accepting(&node).unwrap()];
    let refused = talk(&mut sides(), [b"", b""]).unwrap_err().to_string();
    assert!(refused.contains("presented no certificate"), "{refused}");

    tls.take_tokens(true);
    let mut met = sides();
    let received = talk(&mut met, [b"hello", b""]).unwrap();
    let (proven, taken) = Token::first_of(&received[1], SystemTime::now()).unwrap().unwrap();
    assert_eq!((&received[1][taken..], met[1].proven()), (&b"hello"[..], None));
    assert_eq!(token_of_name(&proven.names()[0]), Some(token.hash().as_str()));
    // Tokens stay enabled after the certificates are replaced.
    tls.set(Mode::Require, Some(authority.node(3)));
    let mut met = [Session::dialing(&dialing, None).unwrap(), tls.accepting().unwrap().unwrap()];
    talk(&mut met, [b"", b""]).unwrap();
}

/// A company's chain: a root, an intermediate and a leaf with these usages, which end after these numbers of days.
fn of_company(dir: &Authority, usages: &[ExtendedKeyUsagePurpose], days: [u32; 3]) -> (Files, [u64; 3]) {
    let ends = days.map(|days| SystemTime::now() + days * DAY);
    let parameters = |position: usize| {
        let mut parameters = CertificateParams::new([name(CLUSTER, None)]).unwrap();
        parameters.distinguished_name.push(rcgen::DnType::CommonName, position.to_string());
        parameters.not_after = ends[position].into();
        match position {
            2 => parameters.extended_key_usages = usages.to_vec(),
            _ => parameters.is_ca = IsCa::Ca(BasicConstraints::Unconstrained),
        }
        parameters
    };
    let [root, between, key] = [(); 3].map(|()| KeyPair::generate().unwrap());
    let root = CertifiedIssuer::self_signed(parameters(0), root).unwrap();
    let between = CertifiedIssuer::signed_by(parameters(1), between, &root).unwrap();
    let files = dir.files("company", Vec::new());
    fs::write(&files.certificate, parameters(2).signed_by(&key, &between).unwrap().pem() + &between.pem()).unwrap();
    fs::write(&files.key, key.serialize_pem()).unwrap();
    fs::write(&files.authorities, dir.issuer.pem() + &root.pem()).unwrap();
    (files, ends.map(|end| end.duration_since(SystemTime::UNIX_EPOCH).unwrap().as_secs()))
}

#[test]
fn a_chain_ends_with_the_first_of_its_certificates() {
    let dir = Authority::new("ends");
    for days in [[30, 20, 10], [30, 10, 20], [10, 30, 20]] {
        let (files, [root, between, leaf]) = of_company(&dir, &[], days);
        let keys = Keys::read(CLUSTER, &files).unwrap();
        assert_eq!(keys.own_expires(), leaf);
        assert_eq!(
            (keys.expires(), keys.chain_expires()),
            (root.min(between).min(leaf), between.min(leaf)),
            "{days:?}"
        );
    }
}

#[test]
fn a_certificate_serves_the_usages_that_it_has_and_names_the_others() {
    use ExtendedKeyUsagePurpose::{ClientAuth, CodeSigning, ServerAuth};
    let dir = Authority::new("usages");
    let read = |usage| Keys::read(CLUSTER, &of_company(&dir, &[usage], [30, 10, 20]).0);
    let meet = |dialer: Keys| {
        talk(
            &mut [Session::dialing(&dialer.into(), None).unwrap(), Session::accepting(&dir.node(1)).unwrap()],
            [b"a", b"b"],
        )
    };
    let user = read(ClientAuth).unwrap();
    assert!(user.check_dialing().is_ok() && user.check_serving().unwrap_err().contains("lacks serverAuth"));
    assert_eq!(meet(user).unwrap(), [b"b", b"a"]);
    let server = read(ServerAuth).unwrap();
    assert!(server.check_serving().is_ok() && server.check_dialing().unwrap_err().contains("lacks clientAuth"));
    assert!(meet(server).unwrap_err().to_string().contains("clientAuth"));
    assert!(read(CodeSigning).unwrap_err().to_string().contains("neither clientAuth nor serverAuth"));
}

fn utf16(text: &str) -> Vec<u8> {
    format!("\u{feff}{text}").encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[test]
fn both_authorities_count_however_their_files_were_saved_and_joined() {
    let (old, new) = (Authority::new("saved-old"), Authority::new("saved-new"));
    let files = [&old, &new].map(|authority| authority.files("node-1", vec![name(CLUSTER, None)]));
    let ways: [fn(String) -> String; 5] = [
        |pem| pem,
        |pem| format!("\u{feff}{}", pem.replace('\n', "\r\n")),
        |pem| pem.replace('\n', "\r"),
        |pem| pem.trim_end().into(),
        |pem| format!("  {}", pem.replace('\n', " \n\t")),
    ];
    let authorities = old.dir.join("both.pem");
    for (first, second) in ways.iter().flat_map(|first| ways.iter().map(move |second| (first, second))) {
        let both = first(old.issuer.pem()) + &second(new.issuer.pem());
        for content in [utf16(&both), both.into()] {
            fs::write(&authorities, content).unwrap();
            for files in &files {
                Keys::read(CLUSTER, &Files { authorities: authorities.clone(), ..files.clone() }).unwrap();
            }
        }
    }
    let commented: String = new.issuer.pem().lines().map(|line| format!("# {line}\n")).collect();
    fs::write(&authorities, old.issuer.pem() + &commented).unwrap();
    let problem = Keys::read(CLUSTER, &Files { authorities, ..files[1].clone() }).unwrap_err().to_string();
    assert!(problem.contains("has signed it"), "an authority in a comment is not trusted: {problem}");
}

#[test]
fn a_file_of_another_kind_is_named_as_such() {
    let authority = Authority::new("kinds");
    let (files, _) = of_company(&authority, &[], [30, 20, 10]);
    let chain = fs::read_to_string(&files.certificate).unwrap();
    let (own, between) = chain.split_at(chain.rfind("-----BEGIN").unwrap());
    let block =
        |label: &str, head: &str| format!("-----BEGIN {label}-----\n{head}AAAA\n-----END {label}-----\n").into();
    let without_third_line = |pem: &str| pem.replacen(&format!("{}\n", pem.lines().nth(2).unwrap()), "", 1).into();
    let other = KeyPair::generate().unwrap();
    let cases: [(&PathBuf, Vec<u8>, &str); 19] = [
        (&files.authorities, [utf16(own), between.into()].concat(), "it begins as UTF-16 and goes on as UTF-8"),
        (&files.authorities, [own.into(), utf16(between)].concat(), "it has a NUL"),
        (&files.authorities, [b"f\xfcr\n", own.as_bytes()].concat(), "line 1: it is not valid UTF-8"),
        (&files.certificate, format!("{between}{own}").into(), "wrong order: the leaf certificate is number 2"),
        (&files.certificate, authority.issuer.der().to_vec(), "it is DER, not PEM; convert it with `openssl x509"),
        (&files.certificate, b"\x30\x82\x04\x00\x02\x01\x03".to_vec(), "it is PKCS #12"),
        (&files.certificate, block("CERTIFICATE REQUEST", ""), "line 1 has `BEGIN CERTIFICATE REQUEST`"),
        (&files.authorities, format!("\n{}{own}", &between[..100]).replace("-----B", "\n-----B").into(), "in line 3"),
        (&files.authorities, format!("{own}{}", between.replace('\n', " ")).into(), "has lost its line breaks"),
        (&files.authorities, [own.into(), block("TRUSTED CERTIFICATE", "")].concat(), "`BEGIN TRUSTED CERTIFICATE`"),
        (&files.key, other.serialize_pem().replace('\n', "\\n").into(), "has lost its line breaks"),
        (&files.key, without_third_line(&other.serialize_pem()), "PRIVATE KEY that begins in line 1 is damaged"),
        (&files.certificate, without_third_line(own), "CERTIFICATE that begins in line 1 is damaged"),
        (&files.authorities, b"\x30\x82\x04\x00\x06\x09".to_vec(), "`openssl pkcs7 -inform der"),
        (&files.key, block("ENCRYPTED PRIVATE KEY", ""), "the key in line 1 is encrypted"),
        (&files.key, block("EC PRIVATE KEY", "Proc-Type: 4,ENCRYPTED\n\n"), "the key in line 1 is encrypted"),
        (&files.key, other.serialize_der(), "it is DER, not PEM; convert it with `openssl pkey"),
        (&files.key, other.serialize_pem().into(), "the key belongs to another certificate"),
        (&files.key, vec![b'\n'; crate::text::FILE_BYTES_MAX + 1], "limit of 4194304 bytes"),
    ];
    for (path, content, says) in cases {
        let good = fs::read(path).unwrap();
        fs::write(path, content).unwrap();
        let problem = Keys::read(CLUSTER, &files).unwrap_err().to_string();
        assert!(problem.contains(says) && !problem.contains("MIG"), "{says}, and no key: {problem}");
        fs::write(path, good).unwrap();
    }
}

#[test]
fn a_certificate_that_cannot_be_read_is_left_out_with_a_warning() {
    let (authority, other) = (Authority::new("kept"), Authority::new("left-out"));
    let (files, _) = of_company(&authority, &[], [30, 20, 10]);
    let pem = other.issuer.pem();
    let unreadable = [
        (pem.replace("CERTIFICATE", "TRUSTED CERTIFICATE"), "`BEGIN TRUSTED CERTIFICATE`"),
        (pem.replace('\n', " ") + "\n", "has lost its line breaks"),
        (format!("{}\n", &pem[..100]), "incomplete"),
        (pem.replace(' ', "\u{a0}"), "is damaged"),
    ];
    for path in [&files.authorities, &files.certificate] {
        let good = fs::read_to_string(path).unwrap();
        for (bad, says) in &unreadable {
            for text in [format!("{bad}{good}"), format!("{good}{bad}")] {
                fs::write(path, text).unwrap();
                let keys = Keys::read(CLUSTER, &files).unwrap();
                assert!(matches!(keys.left_out(), [warning] if warning.contains(says)), "{:?}", keys.left_out());
                let of_other =
                    Files { authorities: files.authorities.clone(), ..of_company(&other, &[], [30, 20, 10]).0 };
                assert!(Keys::read(CLUSTER, &of_other).is_err(), "what is left out is not trusted");
            }
        }
        fs::write(path, good).unwrap();
    }
}
