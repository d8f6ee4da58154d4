//! Folders and files as issuers, editors and shells leave them.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::time::{Duration, SystemTime};

use rcgen::{
    BasicConstraints, CertificateParams, CertificateRevocationListParams, CertifiedIssuer, DnType,
    ExtendedKeyUsagePurpose, IsCa, KeyIdMethod, KeyPair, RevokedCertParams,
};
use tempfile::TempDir;

use super::{CredentialsDir, Oldest, pem};
use crate::{FileError, read_token};

const DAY: Duration = Duration::from_secs(86_400);
const SERIAL: u64 = 42;

type Authority = CertifiedIssuer<'static, KeyPair>;

/// For a certificate that is valid for `days` from now on.
fn params(name: &str, days: u32) -> CertificateParams {
    let mut params = CertificateParams::new([name.to_owned()]).unwrap();
    params.distinguished_name.push(DnType::CommonName, name);
    params.not_before = (SystemTime::now() - Duration::from_secs(60)).into();
    params.not_after = (SystemTime::now() + DAY * days).into();
    params
}

fn authority_params(name: &str, days: u32) -> CertificateParams {
    let mut params = params(name, days);
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params
}

fn root(name: &str, days: u32) -> Authority {
    Authority::self_signed(authority_params(name, days), KeyPair::generate().unwrap()).unwrap()
}

fn list(issuer: &Authority, number: u64, revoked: &[u64]) -> String {
    let times = params("list", 1);
    let revoked = revoked.iter().map(|serial| RevokedCertParams {
        serial_number: (*serial).into(),
        revocation_time: times.not_before,
        reason_code: None,
        invalidity_date: None,
    });
    let list = CertificateRevocationListParams {
        this_update: times.not_before,
        next_update: times.not_after,
        crl_number: number.into(),
        issuing_distribution_point: None,
        revoked_certs: revoked.collect(),
        key_identifier_method: KeyIdMethod::Sha256,
    };
    list.signed_by(issuer).unwrap().pem().unwrap()
}

struct Folder(TempDir);

impl Folder {
    /// With a certificate of `issuer` for `name`, and with that issuer as its authority.
    fn new(issuer: &Authority, name: &str, days: u32) -> Self {
        let (folder, key) = (Self(tempfile::tempdir().unwrap()), KeyPair::generate().unwrap());
        let mut own = params(name, days);
        own.serial_number = Some(SERIAL.into());
        own.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
        folder.write("ca.crt", issuer.pem());
        folder.write("tls.crt", own.signed_by(&key, issuer).unwrap().pem());
        folder.write("tls.key", key.serialize_pem());
        folder
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) -> PathBuf {
        let path = self.0.path().join(name);
        fs::write(&path, content).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
        path
    }

    fn text(&self, name: &str) -> String {
        fs::read_to_string(self.0.path().join(name)).unwrap()
    }

    fn open(&self) -> CredentialsDir {
        CredentialsDir::open(self.0.path()).unwrap()
    }

    fn open_to_serve(&self) -> Result<CredentialsDir, FileError> {
        CredentialsDir::open_to_serve(self.0.path(), Oldest::Tls13)
    }

    #[track_caller]
    fn assert_refused(&self, words: &str) {
        for opened in [CredentialsDir::open(self.0.path()), self.open_to_serve()] {
            let why = opened.unwrap_err().to_string();
            assert!(why.contains(words), "'{words}' is not in: {why}");
        }
    }

    /// The warning so long from now, and whether it is fatal.
    fn ending(&self, after: Duration) -> Option<(String, bool)> {
        let ending = self.open().current().ends().ending("node", SystemTime::now() + after)?;
        Some((ending.why, ending.is_fatal))
    }
}

/// The text as editors save it.
fn variants(text: &str) -> Vec<Vec<u8>> {
    let windows = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    vec![
        windows.encode_utf16().flat_map(u16::to_le_bytes).collect(),
        windows.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        windows.into(),
        format!("\n\n{}", text.replace('\n', " \t\n\n")).into(),
        format!("  {}", text.replace('\n', "\n  ")).into(),
        text.trim_end().into(),
    ]
}

#[test]
fn files_give_the_same_however_they_were_saved_and_joined() {
    let (first, second) = (root("first", 9), root("second", 9));
    let folder = Folder::new(&first, "orders", 9);
    for name in ["ca.crt", "tls.crt", "tls.key"] {
        for variant in variants(&folder.text(name)) {
            folder.write(name, variant);
            folder.open().current().check_own().unwrap();
        }
    }
    for mut one in variants(&first.pem()) {
        one.splice(..0, *b"Aussteller: M\xfcller\n");
        for other in variants(&second.pem()) {
            let read = pem::certificates(&folder.write("both", [&one[..], &other].concat()));
            assert_eq!(read.unwrap(), [first.der().clone(), second.der().clone()]);
        }
    }
    for variant in variants("ll_orders_00\n") {
        assert_eq!(read_token(&folder.write("token", variant)).unwrap(), "ll_orders_00");
    }
}

#[test]
fn other_formats_are_named_with_their_cure() {
    let root = root("root", 9);
    let section = |label: &str, body: &str| {
        format!("-----BEGIN {label}-----\n{body}\n-----END {label}-----\n").into_bytes()
    };
    let cases: [(&str, Vec<u8>, &str); 9] = [
        ("ca.crt", root.der().to_vec(), "in DER, not in PEM: run `openssl x509 -inform DER -in"),
        ("tls.key", root.key().serialize_der(), "openssl pkey -inform DER"),
        ("tls.key", section("ENCRYPTED PRIVATE KEY", "AAAA"), "passphrase: run `openssl pkey"),
        ("tls.key", section("EC PRIVATE KEY", "Proc-Type: 4,ENCRYPTED\n\nAAAA"), "passphrase"),
        // The parameters of such a key, and nothing else.
        ("tls.key", section("EC PRIVATE KEY", "BgUrgQQAIw=="), "a P-521 key is not supported"),
        ("tls.crt", section("PKCS7", "AAAA"), "openssl pkcs7 -print_certs"),
        ("tls.crt", section("CERTIFICATE REQUEST", "AAAA"), "it is a certificate request"),
        ("tls.crt", root.pem()[..100].into(), "cut off"),
        ("tls.crt", Vec::new(), "it is empty"),
    ];
    for (name, content, words) in cases {
        let folder = Folder::new(&root, "orders", 9);
        folder.write(name, content);
        folder.assert_refused(words);
    }
}

#[test]
fn every_file_has_a_limit() {
    let root = root("root", 9);
    for (name, max) in
        [("ca.crt", 4 << 20), ("tls.crt", 4 << 20), ("tls.key", 4 << 20), ("ca.crl", 16 << 20)]
    {
        let folder = Folder::new(&root, "orders", 9);
        fs::File::create(folder.write(name, "")).unwrap().set_len(max + 1).unwrap();
        folder.assert_refused(&format!("{name}: it has more than {max} bytes"));
    }
    let folder = Folder::new(&root, "orders", 9);
    let why = read_token(&folder.write("token", "x".repeat(65_537))).unwrap_err().why;
    assert!(why.contains("more than 65536 bytes"), "{why}");
}

#[test]
fn a_secret_with_the_default_mode_of_kubernetes_gets_advice_that_works_there() {
    let folder = Folder::new(&root("root", 9), "orders", 9);
    let key = folder.0.path().join("tls.key");
    fs::set_permissions(key, fs::Permissions::from_mode(0o644)).unwrap();
    folder.assert_refused("`defaultMode: 0440` (288 in JSON), and the pod a `securityContext.fsG");
}

#[test]
fn the_own_certificate_may_stand_behind_its_issuer() {
    let root = root("root", 9);
    let folder = Folder::new(&root, "orders", 9);
    folder.write("tls.crt", root.pem() + &folder.text("tls.crt"));
    assert_eq!(folder.open().current().certificate().unwrap().names, ["orders"]);
}

#[test]
fn the_newest_list_of_each_authority_counts_wherever_it_stands() {
    let (root, other) = (root("root", 9), root("other", 9));
    let folder = Folder::new(&root, "orders", 9);
    let (old, new, newest) =
        (list(&root, 9, &[]), list(&root, 256, &[SERIAL]), list(&root, 257, &[]));
    let foreign = list(&other, 999, &[SERIAL]);
    for (lists, is_revoked) in [
        ([&old, &new, &foreign], true),
        ([&foreign, &new, &old], true),
        ([&new, &newest, &foreign], false),
    ] {
        folder.write("ca.crl", lists.map(String::as_str).concat());
        let why = folder.open().current().check_own().err().map(|it| it.to_string());
        assert_eq!(why.as_deref(), is_revoked.then_some("the certificate of 'orders' was revoked"));
    }
}

#[test]
fn the_list_of_a_root_counts_whatever_its_key_usage_says() {
    let key = KeyPair::generate().unwrap();
    let mut limited = authority_params("root", 9);
    limited.key_usages = vec![rcgen::KeyUsagePurpose::KeyCertSign];
    let limited = limited.self_signed(&key).unwrap();
    let root = Authority::self_signed(authority_params("root", 9), key).unwrap();
    let folder = Folder::new(&root, "orders", 9);
    folder.write("ca.crt", limited.pem());
    folder.write("ca.crl", list(&root, 1, &[SERIAL]));
    let why = folder.open().current().check_own().unwrap_err().to_string();
    assert_eq!(why, "the certificate of 'orders' was revoked");
}

#[test]
fn a_list_that_would_refuse_everybody_is_not_taken() {
    let folder = Folder::new(&root("root", 9), "orders", 9);
    let opened = folder.open();
    folder.write("ca.crl", list(&root("root", 9), 1, &[]));
    folder.assert_refused("ca.crl: the list of 'root' is not signed by the key of that authority");
    assert!(opened.reload(|_| Ok(())).is_err());
    opened.current().check_own().unwrap();
}

#[test]
fn only_a_web_server_does_without_authorities_and_without_a_dns_name() {
    let folder = Folder::new(&root("root", 9), "127.0.0.1", 9);
    let has_authorities = || folder.open_to_serve().unwrap().current().has_authorities();
    let why = || CredentialsDir::open(folder.0.path()).unwrap_err().to_string();
    assert!(has_authorities() && why().contains("no DNS name"), "{}", why());
    let file = folder.write("ca.crt", "");
    assert!(!has_authorities() && why().contains("ca.crt: it is empty"), "{}", why());
    fs::remove_file(file).unwrap();
    assert!(!has_authorities() && why().contains("ca.crt: "), "{}", why());
}

#[test]
fn the_warning_begins_at_30_days_or_a_quarter_of_the_lifetime() {
    let (root, hour) = (root("root", 3650), DAY / 24);
    for (days, warned) in [(365, DAY * 30), (30, DAY * 30 / 4), (1, DAY / 4)] {
        let folder = Folder::new(&root, "orders", days);
        assert_eq!(folder.ending(DAY * days - warned - hour), None);
        let (why, is_fatal) = folder.ending(DAY * days - warned + hour).unwrap();
        assert!(why.starts_with("the node's certificate ends within") && !is_fatal, "{why}");
    }
}

#[test]
fn the_ends_of_the_chain_and_of_the_authorities_count_by_name() {
    let (root, old) = (root("root", 3650), root("old", 4));
    let key = KeyPair::generate().unwrap();
    let issuing = Authority::signed_by(authority_params("issuing", 40), key, &root).unwrap();
    let folder = Folder::new(&issuing, "orders", 365);
    folder.write("tls.crt", folder.text("tls.crt") + &issuing.pem() + &root.pem());
    // The same root before it was renewed.
    let renewed = authority_params("root", 1).self_signed(root.key()).unwrap();
    folder.write("ca.crt", renewed.pem() + &root.pem());
    assert_eq!(folder.ending(DAY * 9), None);
    assert!(folder.ending(DAY * 11).is_some(), "the own certificate is not renewed in time");
    let (why, is_fatal) = folder.ending(DAY * 35 + DAY / 2).unwrap();
    assert!(why.contains("'issuing' in tls.crt ends within 5 days") && !is_fatal, "{why}");
    let earliest = folder.open().current().ends().earliest().unwrap();
    assert!(earliest <= SystemTime::now() + DAY * 40 && earliest > SystemTime::now() + DAY * 39);

    folder.write("ca.crt", old.pem() + &root.pem());
    let (why, is_fatal) = folder.ending(DAY * 5).unwrap();
    assert!(why.starts_with("the authority 'old' in ca.crt has ended") && !is_fatal, "{why}");
    let (why, is_fatal) = folder.ending(DAY * 41).unwrap();
    assert!(why.contains("'issuing' in tls.crt has ended") && is_fatal, "{why}");
}
