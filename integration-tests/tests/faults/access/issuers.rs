//! Certificates and lists as openssl and public issuers make them, at nodes and gateways.

use std::fs;
use std::io::{BufRead as _, BufReader};
use std::path::Path;
use std::process::Command;
use std::time::SystemTime;

use loglog_integration_tests::until;

use crate::kit::access::certificates::assert_refused;
use crate::kit::access::{Certs, DAY, DEADLINE, assert_says, loglog_as, params, run, says};
use crate::kit::gateway::{self, Gateway};

/// Runs a line of shell in the authority's folder.
fn shell(certs: &Certs, line: &str) {
    gateway::run(Command::new("sh").current_dir(certs.0.path()).args(["-ec", line]));
}

/// Prepares `openssl ca -config ca.cnf`, which makes lists of version 1.
fn configure_openssl(certs: &Certs) {
    let config = "[ca]\ndefault_ca = own\n[own]\ndatabase = index\ncertificate = ca.crt\n\
                  private_key = ca.key\ndefault_md = sha256\ndefault_crl_days = 30\n";
    fs::write(certs.path("ca.cnf"), config).unwrap();
    fs::write(certs.path("index"), "").unwrap();
}

/// The body of the answer, and then its status.
fn curl(certs: &Certs, gateway: &Gateway, path: &str, options: &str) -> String {
    let mut curl = Command::new("curl");
    curl.current_dir(certs.0.path()).args(["-s", "--cacert", "ca.crt", "-w", "%{http_code}"]);
    curl.args(["--noproxy", "*"]);
    let output = curl.args(options.split_whitespace()).arg(gateway.url.clone() + path).output();
    String::from_utf8(output.unwrap().stdout).unwrap()
}

fn start(dir: &Path, endpoints: &str, options: &str) -> Gateway {
    Gateway::start(dir, endpoints, options).unwrap()
}

#[test]
fn a_list_that_openssl_appends_counts() {
    let certs = Certs::new();
    let (options, thief) = (certs.daemon(), certs.client("thief"));
    configure_openssl(&certs);
    // The first list is of version 1, and the message about that says how to go on.
    shell(
        &certs,
        "list() { openssl ca -config ca.cnf -gencrl >>node-1/ca.crl; }
         list; echo 01 >crlnumber; echo 'crlnumber = crlnumber' >>ca.cnf
         list; openssl ca -config ca.cnf -revoke thief/tls.crt; list",
    );
    assert_refused(&options.start(), &certs, &thief, "the certificate of 'thief' was revoked");
}

#[test]
fn a_gateway_keeps_its_files_if_a_list_cannot_be_used_and_says_why() {
    let certs = Certs::new();
    certs.make(&["client", "gateway", "127.0.0.1"]);
    let node = gateway::node(certs.0.path());
    let mut gateway = start(certs.0.path(), node.address(), "--serve-tls gateway");
    configure_openssl(&certs);
    shell(&certs, "openssl ca -config ca.cnf -gencrl -out list; mv list gateway/ca.crl");
    let why = "has no number, as lists of version 1";
    until("it says why", DEADLINE, || curl(&certs, &gateway, "/health/ready", "").contains(why));
    let own = "--cert gateway/tls.crt --key gateway/tls.key";
    assert_says(curl(&certs, &gateway, "/metrics", own), "loglog_streams_files_trouble 1");
    let mut said = BufReader::new(gateway.process.0.stderr.take().unwrap()).lines();
    assert!(said.any(|line| line.unwrap().contains(why)));
    assert_says(says(&run(loglog_as(node.address(), &certs.path("gateway")).arg("end"))), why);

    fs::remove_file(certs.path("gateway/ca.crl")).unwrap();
    until("all is well", DEADLINE, || {
        curl(&certs, &gateway, "/metrics", own).contains("loglog_streams_files_trouble 0")
    });
}

#[test]
fn a_gateway_without_authorities_serves_tokens_only_and_warns_of_its_end() {
    let certs = Certs::new();
    let mut public = params(&["*.example.test", "127.0.0.1"]);
    public.extended_key_usages = vec![rcgen::ExtendedKeyUsagePurpose::ServerAuth];
    public.not_before = (SystemTime::now() - 89 * DAY).into();
    fs::remove_file(certs.odd("site", &public).join("ca.crt")).unwrap();
    let node = gateway::node(certs.0.path());
    let refused = Gateway::start(certs.0.path(), node.address(), "--serve-tls site");
    assert_says(refused.err().unwrap(), "name an access file with --access");

    certs.rights(&format!("[web]\nmay = ['append']\n{}", certs.token("web")));
    certs.client("web");
    let gateway = start(certs.0.path(), node.address(), "--serve-tls site --access access.toml");
    let put = |who: &str| curl(&certs, &gateway, "/v1/stream/s", &format!("-X PUT -o body {who}"));
    assert_eq!(put("--cert web/tls.crt --key web/tls.key"), "401");
    let token = format!("--oauth2-bearer {}", fs::read_to_string(certs.path("web.token")).unwrap());
    assert_eq!(put(&token), "201");
    until("it warns", DEADLINE, || {
        let health = curl(&certs, &gateway, "/health/ready", "");
        health.contains("the gateway's certificate ends within a day") && health.ends_with("200")
    });
    let metrics = curl(&certs, &gateway, "/metrics", &token);
    assert_says(metrics, "\nloglog_streams_certificate_expires_unix_seconds ");
}

#[test]
fn the_command_in_a_message_converts_the_file() {
    let certs = Certs::new();
    let node = certs.daemon().start();
    let pkcs12 = "pkcs12 -export -in tls.crt -inkey tls.key -passout pass:secret";
    for (file, command, cause) in [
        ("ca.crt", "x509 -in ca.crt -outform DER", "DER"),
        ("tls.key", "pkey -in tls.key -outform DER", "DER"),
        ("tls.key", "pkey -in tls.key -aes256 -passout pass:secret", "passphrase"),
        ("tls.key", "ec -in tls.key -aes256 -passout pass:secret", "passphrase"),
        ("tls.crt", "crl2pkcs7 -nocrl -certfile tls.crt", "PKCS #7"),
        ("tls.crt", pkcs12, "PKCS #12"),
        ("tls.key", pkcs12, "PKCS #12"),
    ] {
        let folder = certs.path("my client");
        fs::rename(certs.client("orders"), &folder).unwrap();
        shell(&certs, &format!("cd 'my client'; openssl {command} -out odd; mv odd {file}"));
        let end = || run(loglog_as(node.address(), &folder).arg("end"));
        let said = says(&end());
        assert_says(&said, cause);
        // A person would type the passphrase.
        let asks = if command.contains("secret") { " -passin pass:secret &&" } else { " &&" };
        shell(&certs, &said.split('`').nth(1).unwrap().replace(" &&", asks));
        assert!(end().status.success(), "{said}");
        fs::remove_dir_all(folder).unwrap();
    }
}

#[test]
fn a_gateway_ends_the_live_read_of_a_certificate_that_is_revoked() {
    let certs = Certs::new();
    certs.make(&["client", "gateway", "127.0.0.1"]);
    certs.client("thief");
    let node = gateway::node(certs.0.path());
    let gateway = start(certs.0.path(), node.address(), "--serve-tls gateway");
    let thief = "--cert thief/tls.crt --key thief/tls.key";
    assert_eq!(curl(&certs, &gateway, "/v1/stream/a", &format!("{thief} -X PUT")), "201");
    let mut reader = Command::new("curl");
    reader.current_dir(certs.0.path()).args(["-sN", "--noproxy", "*", "--cacert", "ca.crt"]);
    reader.args(thief.split(' ')).arg(format!("{}/v1/stream/a?offset=-1&live=sse", gateway.url));
    let mut reader = gateway::Process(reader.stdout(std::process::Stdio::piped()).spawn().unwrap());
    let mut events = BufReader::new(reader.0.stdout.take().unwrap()).lines().map(Result::unwrap);
    assert!(events.any(|it| it.contains("upToDate")));

    configure_openssl(&certs);
    shell(
        &certs,
        "echo 01 >crlnumber; echo 'crlnumber = crlnumber' >>ca.cnf
         openssl ca -config ca.cnf -revoke thief/tls.crt
         openssl ca -config ca.cnf -gencrl -out list; mv list gateway/ca.crl",
    );
    until("the list counts", DEADLINE, || curl(&certs, &gateway, "/metrics", thief) == "000");
    let append = "--cert gateway/tls.crt --key gateway/tls.key -d secret \
                  -H content-type:application/octet-stream";
    assert_eq!(curl(&certs, &gateway, "/v1/stream/a", append), "204");
    assert!(!events.any(|it| it == "event: data"));
}
