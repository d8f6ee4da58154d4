//! The layers of the configuration, and mistakes in them.

use std::io::Write as _;
use std::path::PathBuf;
use std::time::Duration;

use config::Map;
use loglog_proto::Length;

use super::*;

const DEFAULT_TOML: &str = include_str!("../../configs/default.toml");

/// Loads a configuration from the text of a file, environment variables and `--set`.
fn load(file: &str, environment: &[(&str, &str)], set: &[&str]) -> Result<Effective, ConfigError> {
    let mut on_disk = tempfile::NamedTempFile::new().unwrap();
    on_disk.write_all(file.as_bytes()).unwrap();
    let environment: Map<String, String> =
        environment.iter().map(|(k, v)| ((*k).to_owned(), (*v).to_owned())).collect();
    let set = set.iter().map(|s| (*s).to_owned()).collect();
    Sources { file: Some(on_disk.path().to_owned()), environment: Some(environment), set }.load()
}

fn message(file: &str, environment: &[(&str, &str)], set: &[&str]) -> String {
    load(file, environment, set).unwrap_err().to_string()
}

#[test]
fn nothing_at_all_gives_the_defaults() {
    assert_eq!(load("", &[], &[]).unwrap(), Effective::default());
    assert_eq!(Effective::default().summary(), "all defaults");
}

#[test]
fn default_toml_says_exactly_the_defaults_and_names_every_key() {
    let effective = load(DEFAULT_TOML, &[], &[]).unwrap();
    assert_eq!(effective.config, NodeConfig::default());
    for (name, _, layer) in effective.entries() {
        assert_ne!(*layer, Layer::Default, "{name} is not described");
    }
}

#[test]
fn default_toml_writes_values_as_they_are_printed() {
    for (name, value, _) in Effective::default().entries() {
        let (_, key) = name.split_once('.').unwrap();
        assert!(DEFAULT_TOML.contains(&format!("\n{key} = {value}\n")), "{name} = {value}");
    }
}

#[test]
fn a_service_of_the_daemons_name_in_kubernetes_is_no_configuration() {
    for service in ["LOGLOGD", "LOGLOGD_0"] {
        let variables = [
            ("_SERVICE_HOST", "10.0.171.239"),
            ("_SERVICE_PORT", "19194"),
            ("_SERVICE_PORT_CLIENT", "19194"),
            ("_PORT", "tcp://10.0.171.239:19194"),
            ("_PORT_19194_TCP", "tcp://10.0.171.239:19194"),
            ("_PORT_19194_TCP_PROTO", "tcp"),
            ("_PORT_19194_TCP_PORT", "19194"),
            ("_PORT_19194_TCP_ADDR", "10.0.171.239"),
        ];
        let names = variables.map(|(name, value)| (format!("{service}{name}"), value));
        let variables: Vec<(&str, &str)> =
            names.iter().map(|(name, value)| (name.as_str(), *value)).collect();
        assert_eq!(load("", &variables, &[]).unwrap(), Effective::default());
    }
    assert!(load("", &[("LOGLOGD_PORT", "19194")], &[]).is_err(), "somebody meant listen.client");
}

#[test]
fn a_later_layer_wins_and_is_remembered() {
    let file = "[data]\ndir = \"/file\"\nfree_min = \"1 GiB\"\n[raft]\ntick = \"50 ms\"";
    let environment = [
        ("LOGLOGD_DATA__DIR", "/env"),
        ("LOGLOGD_DATA__FREE_MIN", "2 GiB"),
        ("LOGLOG_ENDPOINTS", "x"),
    ];
    let effective = load(file, &environment, &["data.dir=/one", "data.dir=/two"]).unwrap();
    assert_eq!(effective.config.settings.data.dir, PathBuf::from("/two"));
    assert_eq!(effective.config.settings.data.free_min, Length::new(2 << 30));
    assert_eq!(effective.config.settings.raft.tick, Duration::from_millis(50));
    let layer_of = |name| effective.entries().find(|(n, _, _)| *n == name).unwrap().2.clone();
    assert_eq!(layer_of("data.dir"), Layer::Flag);
    assert_eq!(layer_of("data.free_min"), Layer::Variable("LOGLOGD_DATA__FREE_MIN".to_owned()));
    assert!(matches!(layer_of("raft.tick"), Layer::File(_)));
    assert_eq!(layer_of("node.id"), Layer::Default);
    assert_eq!(
        effective.summary(),
        "data.dir = \"/two\", data.free_min = \"2 GiB\", raft.tick = \"50 ms\""
    );
}

#[test]
fn every_key_can_be_set_by_every_layer() {
    for (name, value, _) in Effective::default().entries() {
        let text = value.trim_matches('"');
        let variable = format!("LOGLOGD_{}", name.to_uppercase().replace('.', "__"));
        assert_eq!(
            load("", &[(&variable, text)], &[]).unwrap().config,
            NodeConfig::default(),
            "{variable}"
        );
        assert_eq!(
            load("", &[], &[&format!("{name}={text}")]).unwrap().config,
            NodeConfig::default()
        );
        assert_eq!(
            load(&format!("{name} = {value}"), &[], &[]).unwrap().config,
            NodeConfig::default()
        );
    }
}

#[test]
fn what_is_printed_is_a_file_that_says_the_same() {
    let nodes =
        r#"cluster.nodes=[{id=1,peer="a:1",client="b:2"},{id=7,peer="c:3",client="[::1]:4"}]"#;
    let odd = "data.dir=/a \"quoted\" \\ path\u{7f}\n";
    let set = [
        "cluster.id=ab",
        nodes,
        odd,
        "node.id=7",
        "raft.tick=1.5 s",
        "log.level=warning,raft=debug",
    ];
    let effective = load("", &[], &set).unwrap();
    assert_eq!(effective.config.settings.cluster.nodes.len(), 2);
    let printed = effective.to_toml();
    assert_eq!(load(&printed, &[], &[]).unwrap().config, effective.config, "{printed}");
}

#[test]
fn an_unknown_key_is_an_error_in_every_layer_and_the_nearest_is_named() {
    let said = message("[data]\ndri = \"/x\"", &[], &[]);
    assert!(said.starts_with("unknown key 'data.dri' in file /"), "{said}");
    assert!(said.ends_with("did you mean 'data.dir'?"), "{said}");
    let said = message("", &[("LOGLOGD_DATA_DIR", "/x")], &[]);
    assert_eq!(
        said,
        "unknown key 'data_dir' in variable LOGLOGD_DATA_DIR; did you mean LOGLOGD_DATA__DIR?"
    );
    let said = message("", &[], &["listen.clint=1.2.3.4:5"]);
    assert_eq!(said, "unknown key 'listen.clint' in flag --set; did you mean 'listen.client'?");
    let said = message("", &[], &["colour=blue"]);
    assert!(said.ends_with("`loglogd --print-config` lists all keys"), "{said}");
    assert!(message("", &[("LOGLOGD_SERVICE", "x")], &[]).contains("are the daemon's"));
}

#[test]
fn a_section_is_no_key_and_a_key_no_section() {
    assert!(
        message("data = 5", &[], &[]).contains("section of data.dir, data.create, data.free_min")
    );
    assert!(message("[data.dir]\nx = 1", &[], &[]).contains("for 'data.dir'"));
    assert!(message("[nonsense]", &[], &[]).contains("unknown key 'nonsense'"));
    assert!(load("[data]", &[], &[]).is_ok());
}

#[test]
fn a_bad_value_names_key_value_layer_and_what_is_expected() {
    let said = message("", &[("LOGLOGD_DATA__FREE_MIN", "67108864")], &[]);
    assert_eq!(
        said,
        "bad value \"67108864\" for 'data.free_min' in variable LOGLOGD_DATA__FREE_MIN: a unit is \
         missing: write \"67108864 B\" or \"64 MiB\""
    );
    let said = message("raft.tick = 5", &[], &[]);
    assert!(said.starts_with("bad value 5 for 'raft.tick' in file "), "{said}");
    assert!(said.ends_with("a unit is missing, as in \"5 s\""), "{said}");
    for (set, expected) in [
        ("segment.bytes_max=1 KiB", "expected from 64 KiB to 1 GiB"),
        ("segment.bytes_max=2 GiB", "expected from 64 KiB to 1 GiB"),
        ("connection.bytes_max=1 MiB", "expected from 16 MiB to 1 TiB"),
        ("connection.max=0", "expected a whole number from 1 to 1000000"),
        ("connection.max=many", "expected a whole number"),
        ("connection.busy_poll=11 ms", "expected from"),
        ("peers.bulk_bytes_per_second=5", "a unit is missing"),
        ("node.id=0", "an id that is not zero"),
        ("data.accept_loss=yes", "expected true or false"),
        ("data.dir=", "expected the path of a directory"),
        ("listen.client=localhost", "such as 127.0.0.1:19194"),
        ("listen.client=19194", "or \"\" for nowhere"),
        ("listen.unix_mode=rw", "octal"),
        ("listen.unix_mode=1777", "octal"),
        ("listen.admin=localhost", "or \"\" for nowhere"),
        ("cluster.id=xyz", "hex digits"),
        ("cluster.nodes=[1]", "expected a list"),
        ("cluster.nodes=[{id=1}]", "missing field `peer`"),
        ("cluster.nodes=[{id=1,peer=\"a\",client=\"b:1\"}]", "write host:port"),
        ("cluster.nodes=[{id=1,peer=\"a:1\",client=\"b:1\",x=1}]", "unknown field `x`"),
        ("cluster.nodes=[]\nx=1", "expected a list"),
        ("cluster.join=yes", "expected true or false"),
        ("advertise.client=host", "write host:port"),
        ("advertise.peer=host:0", "write host:port"),
        ("advertise.peer=0.0.0.0:19195", "nobody can connect to 0.0.0.0"),
        ("log.level=loud", "info"),
        ("log.format=xml", "`auto`, `terminal`, `json`"),
        ("raft.tick=1 ms", "expected from 10 ms to 10 s"),
    ] {
        let said = message("", &[], &[set]);
        assert!(said.starts_with("bad value ") && said.contains(expected), "{set}: {said}");
    }
    assert!(message("cluster.id = 12", &[], &[]).contains("write it in quotes"));
}

#[test]
fn a_mistake_is_found_even_where_a_later_layer_covers_it() {
    assert!(load("raft.tick = 5", &[], &["raft.tick=100 ms"]).is_err());
}

#[test]
fn values_that_cannot_both_be_are_refused() {
    let said = message("", &[], &["listen.peer=127.0.0.1:19194"]);
    assert!(said.contains("'listen.peer'") && said.contains("also 'listen.client'"), "{said}");
    assert!(load("", &[], &["listen.peer=127.0.0.1:0", "listen.client=127.0.0.1:0"]).is_ok());
    // Nobody needs to reach a single node, but others must reach a member of a cluster.
    assert!(load("", &[], &["listen.peer=", "listen.client=", "listen.admin="]).is_ok());
    for key in ["listen.peer", "listen.client"] {
        let said = message("", &[], &["cluster.join=true", "cluster.id=1", &format!("{key}=")]);
        assert!(said.contains(key) && said.contains("must reach"), "{said}");
    }
    let said = message(
        "node.id = 2\ncluster.nodes = [{ id = 1, peer = \"a:1\", client = \"a:2\" }]",
        &[],
        &[],
    );
    assert!(said.contains("not among the ids"), "{said}");
    let said = message("[cluster]\njoin = true", &[], &[]);
    assert!(said.starts_with("'cluster.join' (from file "), "{said}");
    assert!(said.contains("set 'cluster.id'"), "{said}");
    let twice = r#"cluster.nodes=[{id=1,peer="a:1",client="a:2"},{id=1,peer="b:1",client="b:2"}]"#;
    assert!(message("", &[], &[twice]).contains("id 1 is there twice"));
    let others = r#"cluster.nodes=[{id=2,peer="a:1",client="a:2"}]"#;
    assert!(
        load("", &[], &["cluster.join=true", "cluster.id=ab", others])
            .unwrap()
            .config
            .settings
            .cluster
            .join
    );
}

#[test]
fn the_admin_endpoint_can_be_turned_off() {
    let off = load("", &[], &["listen.admin="]).unwrap();
    assert_eq!(off.config.settings.listen.admin, None);
    assert!(off.entries().any(|(name, value, _)| name == "listen.admin" && value == "\"\""));
    assert_eq!(load(&off.to_toml(), &[], &[]).unwrap().config, off.config);
    let said = message("", &[], &["listen.admin=127.0.0.1:19194"]);
    assert!(said.contains("'listen.admin'") && said.contains("also 'listen.client'"), "{said}");
}

#[test]
fn an_advertised_address_may_be_a_name() {
    let set = ["advertise.client=log-1.example:19194", "advertise.peer=[::1]:19195"];
    let config = load("", &[], &set).unwrap().config.settings;
    assert_eq!(config.advertise.client.as_deref(), Some("log-1.example:19194"));
    assert_eq!(config.advertise.peer.as_deref(), Some("[::1]:19195"));
    assert_eq!(load("", &[], &["advertise.peer="]).unwrap().config.settings.advertise.peer, None);
}

#[test]
fn a_file_that_is_missing_or_no_toml_is_named() {
    let sources = Sources {
        file: Some("/nowhere/x.toml".into()),
        environment: Some(Map::new()),
        set: vec![],
    };
    assert!(sources.load().unwrap_err().to_string().contains("/nowhere/x.toml: No such file"));
    let said = message("[data\n", &[], &[]);
    assert!(said.contains("is not TOML") && said.contains("line 1"), "{said}");
    assert!(message("", &[], &["data.dir"]).contains("key=value"));
}

#[test]
fn a_file_without_end_is_refused() {
    let sources = Sources { file: Some("/dev/zero".into()), ..Sources::default() };
    let message = sources.load().unwrap_err().to_string();
    assert!(
        message.contains("/dev/zero") && message.contains("more than 1048576 bytes"),
        "{message}"
    );
}

#[test]
fn the_flags_are_sound() {
    use clap::{CommandFactory as _, Parser as _};
    DaemonArgs::command().debug_assert();
    let args = DaemonArgs::parse_from(["loglogd", "--set", "node.id=3", "--set", "data.dir=/x"]);
    assert_eq!(args.set.len(), 2);
}

#[test]
fn blanks_quotes_and_carriage_returns_are_no_part_of_a_value() {
    let clean = ["data.dir=/x", "listen.unix=/s", "listen.client=[::1]:1", "keep.age_max=30 d"];
    let clean = load("", &[], &clean).unwrap().config;
    let typed = [
        "data.dir = /x",
        "listen.unix = \"/s\"",
        "listen.client = [::1]:1",
        "keep.age_max='30 days'",
        "keep.bytes_max = \"\"",
    ];
    assert_eq!(load("", &[], &typed).unwrap().config, clean);
    let saved = [
        ("LOGLOGD_DATA__DIR", "/x\r"),
        ("LOGLOGD_LISTEN__UNIX", "/s\r"),
        ("LOGLOGD_LISTEN__CLIENT", "[::1]:1\r"),
        ("LOGLOGD_KEEP__AGE_MAX", "30 d\r"),
        ("LOGLOGD_TLS__DIR", "\r"),
        ("LOGLOGD_ACCESS__FILE", "\r"),
    ];
    assert_eq!(load("", &saved, &[]).unwrap().config, clean);
}

#[test]
fn a_file_may_be_saved_as_windows_does() {
    let text = format!("\u{feff}{}", DEFAULT_TOML.replace('\n', " \r\n"));
    let utf16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    for bytes in [text.as_bytes(), &utf16] {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, bytes).unwrap();
        let sources =
            Sources { file: Some(file.path().into()), environment: Some(Map::new()), set: vec![] };
        assert_eq!(sources.load().unwrap().config, NodeConfig::default());
    }
}

#[test]
fn octal_and_hex_numbers_keep_their_digits() {
    let quoted = load("", &[], &["cluster.id=1234", "listen.unix_mode=660"]).unwrap().config;
    let file = "cluster.id = 0x1234\n[listen]\nunix_mode = 0o660";
    assert_eq!(load(file, &[], &[]).unwrap().config, quoted);
    let flags = ["cluster.id=0x1234", "listen.unix_mode=0o660"];
    assert_eq!(load("", &[], &flags).unwrap().config, quoted);
}

#[test]
fn the_advice_for_a_number_without_its_unit_works_and_removes_nothing_early() {
    for (key, written, advice) in [
        ("keep.age_max", "90", "90 d"),
        ("keep.age_max", "86400", "86400 s"),
        ("keep.age_max", "6m", "6 months"),
        ("keep.age_max", "0", ""),
        ("keep.never_before", "7", "7 d"),
        ("keep.bytes_max", "0", ""),
        ("keep.bytes_max", "0 GiB", ""),
        ("keep.bytes_max", "100", ""),
        ("raft.tick", "100", "100 ms"),
        ("connection.busy_poll", "100", "100 us"),
    ] {
        let said = message("", &[], &[&format!("{key}={written}")]);
        // The first text in quotes is what was written.
        assert_eq!(said.split('"').nth(3), Some(advice), "{said}");
        load("", &[], &[&format!("{key}=\"{advice}\"")]).unwrap();
    }
}

#[test]
fn a_listener_without_tls_needs_an_access_file_or_an_open_node() {
    let file = "tls.dir = '/tls'\n[kafka]\nlisten = '10.0.0.1:9092'\n\
        more_listeners = [{ listen = '10.0.0.1:9093', tls = false }]";
    assert!(message(file, &[], &[]).contains("give it TLS or access.file"));
    for cure in ["access.file=/access", "access.open=true"] {
        load(file, &[], &[cure]).unwrap();
    }
    assert!(message("kafka.listen = '10.0.0.1:9092'", &[], &[]).contains("set tls.dir"));
}

#[test]
fn only_a_single_node_serves_records_from_a_folder() {
    let file = "archive = { url = '/archive', serve = true }";
    load(file, &[], &[]).unwrap();
    let cluster = format!(
        "{file}\n[cluster]\nnodes = [\
         {{ id = 1, peer = '127.0.0.1:1', client = '127.0.0.1:2' }},\
         {{ id = 2, peer = '127.0.0.1:3', client = '127.0.0.1:4' }}]"
    );
    assert!(message(&cluster, &[], &[]).contains("object store"));
    load(&cluster, &[], &["archive.url=s3://a/b"]).unwrap();
    let guarded = ["archive.url=s3://a/b", "access.file=/access"];
    assert!(message(&cluster, &[], &guarded).contains("set tls.dir"));
}
