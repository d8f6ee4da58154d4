//! `loglog setup`: writes a folder for each host of a new cluster, with all that its daemon needs.

use std::collections::BTreeSet;
use std::fs::{self, DirBuilder};
use std::net::{IpAddr, Ipv6Addr};
use std::ops::RangeInclusive;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};
use std::time::Duration;

use loglog_actors::settings::units::{format_bytes, format_duration, parse_age, parse_bytes};
use loglog_archive::Archive;
use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_cli_common::identity::{draw_identity, normal_url, sibling_url};
use loglog_cli_common::output::{Output, after_change};
use loglog_proto::{ClusterId, NodeId};

use self::earlier::Earlier;
use self::environment::Environment;
use crate::certs::{self, DAYS};

mod earlier;
mod environment;

const ACCESS: &str = "\
# Who may do what, at the node's port and at the gateways. A node reads it again when it changes.
[admin]
may = [\"read\", \"append\", \"trim\", \"manage\"]
";

/// Each restore and each drill takes one sibling of an archive, and each look costs requests.
const SIBLINGS_MAX: usize = 100;

const UNLIMITED: &str = "Topics have no limit unless they set one, so they can fill the disks. \
    For a default, add --retention 7d, or set kafka.topic_defaults.\n\n";

const KEPT: &str = "The hosts' loglogd.toml and access.toml come from the old folder. Repeat in them \
    what you have since changed on the old hosts alone, such as revoked permissions. Check any \
    address in [kafka].\n\n";

/// What a node accepts as `keep.bytes_max`.
const KEEP_BYTES: RangeInclusive<u64> = 64 << 10..=1024 << 40;
/// The same for `keep.age_max`.
const KEEP_AGES: RangeInclusive<Duration> =
    Duration::from_secs(1)..=Duration::from_hours(36_500 * 24);

#[derive(clap::Args)]
#[command(after_help = "\
The steps after it: docs/operations/cluster.md.
With --restore or --recover: docs/operations/recovery.md.")]
pub struct Args {
    /// The names or IP addresses by which clients and nodes reach each host: one, three or five
    #[arg(required = true, num_args = 1..=7)]
    hosts: Vec<String>,

    /// The folder to make
    #[arg(long, value_name = "DIR", default_value = "./cluster")]
    dir: PathBuf,

    /// Serve Kafka's clients at port 9092
    #[arg(long)]
    kafka: bool,

    /// How long new topics keep their records unless they set retention.ms, such as 7d
    #[arg(long, value_name = "AGE", requires = "kafka", value_parser = parse_retention)]
    retention: Option<u128>,

    /// Serve streams over HTTPS at port 4437
    #[arg(long)]
    streams: bool,

    /// Keep an archive there: s3://, gs:// or az:// and BUCKET/PREFIX, or a folder on the hosts
    #[arg(long, value_name = "URL")]
    archive: Option<String>,

    /// How long the nodes keep the data of new topics and of streams, such as 1d. The archive serves
    /// older data, and deletes what no restore within 7 days needs
    #[arg(long, value_name = "AGE", value_parser = parse_retention, requires = "archive")]
    tier: Option<u128>,

    /// How much of the log the nodes keep: a size such as 100GiB, or an age such as 7d. Your
    /// programs' older entries stay readable in the archive, which deletes what else no restore
    /// within 7 days needs
    #[arg(long, value_name = "SIZE|AGE", value_parser = parse_keep, requires = "archive")]
    keep: Option<Keep>,

    /// A file with lines such as AWS_ACCESS_KEY_ID=…, for the daemons' environment
    #[arg(long, value_name = "FILE")]
    environment: Option<PathBuf>,

    /// The cluster begins with the log in this archive, which the first host restores
    #[arg(long, value_name = "URL", group = "old_log")]
    restore: Option<String>,

    /// The cluster begins with the log that is left on the first host. Without --like, give the id
    /// of the old cluster
    #[arg(long, value_name = "ID", group = "old_log", require_equals = true)]
    #[expect(clippy::option_option, reason = "clap's type for a flag with an optional value")]
    recover: Option<Option<ClusterId>>,

    /// Keep the certificate authority, the access file and the settings of the old cluster, so that
    /// its clients need no change. Name the folder that `loglog setup` has made for it. Without
    /// --archive, the new archive lies beside the old one
    #[arg(long, value_name = "DIR", requires = "old_log")]
    #[arg(conflicts_with_all = ["retention", "tier", "keep", "second"])]
    like: Option<PathBuf>,

    /// Run beside another cluster on the same hosts, as loglogd-second, with all ports 10 higher
    #[arg(long)]
    second: bool,
}

/// In milliseconds.
fn parse_retention(text: &str) -> Result<u128, String> {
    let millis = parse_age(text)?.as_millis();
    let is_allowed = millis > 0 && i64::try_from(millis).is_ok();
    is_allowed.then_some(millis).ok_or_else(|| "write an age such as 7d".to_owned())
}

/// A limit in `[keep]`.
#[derive(Clone, Copy)]
enum Keep {
    Bytes(u64),
    Age(Duration),
}

fn parse_keep(text: &str) -> Result<Keep, String> {
    match (parse_bytes(text), parse_age(text)) {
        (Ok(bytes), _) if KEEP_BYTES.contains(&bytes) => Ok(Keep::Bytes(bytes)),
        (_, Ok(age)) if KEEP_AGES.contains(&age) => Ok(Keep::Age(age)),
        _ => Err("write a size from 64KiB to 1024TiB, or an age such as 7d".to_owned()),
    }
}

struct Ports {
    client: u16,
    peer: u16,
    admin: u16,
    kafka: u16,
    streams: u16,
}

pub async fn run(mut args: Args) -> Outcome {
    let hosts: Vec<String> = args.hosts.iter().map(|it| it.trim().to_owned()).collect();
    args.check(&hosts)?;
    let earlier = args.like.as_deref().map(|dir| Earlier::read(dir, &hosts)).transpose()?;
    if let Some(earlier) = &earlier {
        args.environment = args.environment.take().or_else(|| earlier.file("environment"));
        args.second |= earlier.file("second").is_some();
    }
    let environment = args.environment.as_deref().map(Environment::read).transpose()?;
    if let Some(environment) = environment.as_ref().filter(|_| args.has_old_log()) {
        environment.enter()?;
    }
    let old = args.old_cluster(earlier.as_ref()).await?;
    let cluster = match old {
        Some(old) => draw_identity(old).0,
        None => {
            std::iter::repeat_with(rand::random).find_map(ClusterId::new).expect("it is endless")
        }
    };
    if let Some(earlier) = &earlier {
        args.archive = args.next_archive(earlier).await?;
    }
    if let Some(parent) = args.dir.parent() {
        fs::create_dir_all(parent).map_err(|it| failed(parent, &it))?;
    }
    DirBuilder::new().mode(0o700).create(&args.dir).map_err(|error| {
        Stop::failed(format!("cannot make {} ({error}): name a new --dir", args.dir.display()))
    })?;
    let certs_dir = args.dir.join("certs");
    match &earlier {
        Some(earlier) => earlier.copy_certs(&certs_dir, cluster)?,
        None => drop(certs::new(&certs_dir, Some(cluster))?),
    }
    if !certs_dir.join("admin").exists() {
        certs::issue_client(&certs_dir, "admin", &[], DAYS)?;
    }
    for (node, host) in (1..).filter_map(NodeId::new).zip(&hosts) {
        let names = [host.as_str(), "localhost", "127.0.0.1"].map(str::to_owned);
        let replaced = earlier.as_ref().filter(|it| it.has_place_of(node));
        let names = names.into_iter().chain(replaced.iter().flat_map(|it| it.host(node).names()));
        let names: Vec<_> = BTreeSet::from_iter(names).into_iter().collect();
        certs::issue_node(&certs_dir, node, None, &names, DAYS)?;
        let (dir, own) =
            (args.dir.join(args.folder_of(host)), certs_dir.join(format!("node-{node}")));
        let (tls, mut configuration) = (dir.join("tls"), args.configuration(cluster, &hosts, node));
        fs::create_dir_all(&tls).map_err(|it| failed(&dir, &it))?;
        fs::copy(own.join("ca.crt"), tls.join("ca.crt")).map_err(|it| failed(&dir, &it))?;
        let mut access = ACCESS;
        if let Some(earlier) = &earlier {
            earlier.copy_trust(node, &tls)?;
            configuration = earlier.host(node).configuration(&configuration, replaced.is_none());
            access = &earlier.host(node).access;
        }
        for file in ["tls.crt", "tls.key"] {
            fs::copy(own.join(file), tls.join(file)).map_err(|it| failed(&dir, &it))?;
        }
        certs::write(&dir.join("loglogd.toml"), &configuration, 0o644)?;
        certs::write(&dir.join("access.toml"), access, 0o600)?;
        certs::write(&dir.join("install"), include_str!("install.sh"), 0o755)?;
        if args.second {
            certs::write(&dir.join("second"), "", 0o644)?;
        }
        if let Some(environment) = &environment {
            certs::write(&dir.join("environment"), &environment.text(), 0o600)?;
        }
        if let Some(folder) = args.archive.as_ref().filter(|it| it.starts_with('/')) {
            certs::write(&dir.join("archive-folder"), &format!("{folder}\n"), 0o644)?;
        }
        if let Some(url) = args.restore.as_ref().filter(|_| node.get() == 1) {
            certs::write(&dir.join("restore-from"), &format!("{}\n", normal_url(url)?), 0o644)?;
        }
        if let Some(old) = old.filter(|_| args.recover.is_some() && node.get() == 1) {
            let data = earlier.as_ref().and_then(|it| it.host(node).data_dir());
            let data = data.map_or_else(|| data_dir(old), str::to_owned);
            certs::write(&dir.join("recover-from"), &format!("{data}\n"), 0o644)?;
        }
    }
    let mut output = Output::new();
    let has_tier = args.serves_from_archive() || earlier.is_some_and(|it| it.serves_from_archive());
    after_change(
        output.line(args.next_steps(cluster, &hosts, has_tier)).and_then(|()| output.flush()),
    )
}

fn failed(path: &Path, error: &std::io::Error) -> Stop {
    Stop::failed(format!("{}: {error}", path.display()))
}

fn data_dir(cluster: ClusterId) -> String {
    format!("/var/lib/loglog/{cluster}")
}

/// As it stands before a port.
fn in_address(host: &str) -> String {
    if host.parse::<Ipv6Addr>().is_ok() { format!("[{host}]") } else { host.to_owned() }
}

impl Args {
    fn check(&self, hosts: &[String]) -> Outcome {
        let usage = |message: &str| Err(Stop::new(Exit::Usage, message));
        certs::check_hosts(hosts)?;
        let distinct: BTreeSet<_> = hosts.iter().map(|it| it.to_lowercase()).collect();
        if distinct.len() < hosts.len() || distinct.contains("certs") {
            return usage("name each host once, and none 'certs'");
        }
        if hosts.len().is_multiple_of(2) {
            return usage("name an odd number of hosts: one more survives no further failure");
        }
        if hosts.iter().any(|it| it.parse::<IpAddr>().is_ok_and(|it| it.is_unspecified())) {
            return usage("name the addresses at which others reach the hosts, not 0.0.0.0 or ::");
        }
        if self.tier.is_some() && !(self.kafka || self.streams) {
            return usage("--tier is for topics and streams: add --kafka or --streams");
        }
        let Some(url) = &self.archive else { return Ok(()) };
        let is_plain = |it: char| it.is_alphanumeric() || "/._-".contains(it);
        if !(url.contains("://") || url.starts_with('/') && url.chars().all(is_plain)) {
            return usage(
                "give --archive a URL such as s3://BUCKET/PREFIX, or the whole path of a folder on \
                 the hosts, with only letters, digits, dots, dashes and underscores in its names",
            );
        }
        if self.has_only_copies_in_archive() && hosts.len() > 1 && normal_url(url)?.starts_with('/')
        {
            return usage(
                "give --tier and --keep an object store: a new host's folder would lack old data",
            );
        }
        if Some(normal_url(url)?) == self.restore.as_deref().map(normal_url).transpose()? {
            return usage(
                "a restored log cannot continue the old archive: give --archive a new URL",
            );
        }
        Ok(())
    }

    const fn has_old_log(&self) -> bool {
        self.restore.is_some() || self.recover.is_some()
    }

    /// The cluster whose log the new one begins with.
    async fn old_cluster(&self, earlier: Option<&Earlier>) -> Outcome<Option<ClusterId>> {
        let old = match (&self.restore, self.recover, earlier) {
            (Some(url), ..) => Archive::open(url).await?.description().cluster,
            (None, None, _) => return Ok(None),
            (None, Some(Some(old)), _) => old,
            (None, Some(None), Some(earlier)) => earlier.cluster()?,
            (None, Some(None), None) => {
                let message = "add --like and the old cluster's folder, or write --recover=ID with \
                    the cluster.id in a host's /etc/loglog/loglogd.toml";
                return Err(Stop::new(Exit::Usage, message));
            }
        };
        if let Some(earlier) = earlier {
            earlier.check(old)?;
        }
        Ok(Some(old))
    }

    /// The archive of a cluster that follows `earlier`: the one of `--archive`, or else the first
    /// sibling of the old one that has no log.
    async fn next_archive(&self, earlier: &Earlier) -> Outcome<Option<String>> {
        let usage = |message: String| Err(Stop::new(Exit::Usage, message));
        let own = earlier.archive().map(normal_url).transpose()?;
        if let Some(url) = &self.archive {
            if Some(normal_url(url)?) == own {
                return usage(format!("{url} is the old archive: give --archive a new URL"));
            }
            return Ok(Some(url.clone()));
        }
        let Some(old) = own.or(self.restore.as_deref().map(normal_url).transpose()?) else {
            return Ok(None);
        };
        // The sibling of a folder may lie on another disk, so only the operator can choose it.
        if !old.starts_with('/') {
            let siblings = std::iter::successors(sibling_url(&old), |url| sibling_url(url));
            for url in siblings.take(SIBLINGS_MAX) {
                // If the store is away, the first host still refuses an archive that has a log.
                if Archive::open(&url).await.is_err() {
                    return Ok(Some(url));
                }
            }
        }
        usage(format!("a new cluster cannot continue {old}: give --archive an empty place"))
    }

    const fn has_only_copies_in_archive(&self) -> bool {
        self.tier.is_some() || self.keep.is_some()
    }

    /// Otherwise the gateways would copy all live data that `[keep]` reaches.
    const fn serves_from_archive(&self) -> bool {
        self.has_only_copies_in_archive() && (self.kafka || self.streams)
    }

    /// The folders of both clusters are copied to the same place on a host.
    fn folder_of(&self, host: &str) -> String {
        if self.second { format!("{host}-second") } else { host.to_owned() }
    }

    fn ports(&self) -> Ports {
        let [client, peer, admin, kafka, streams] =
            [19194, 19195, 19196, 9092, 4437].map(|it| if self.second { it + 10 } else { it });
        Ports { client, peer, admin, kafka, streams }
    }

    /// The files of two hosts differ only in `node.id`.
    fn configuration(&self, cluster: ClusterId, hosts: &[String], node: NodeId) -> String {
        let is_v6 = hosts.iter().any(|it| it.parse::<Ipv6Addr>().is_ok());
        let (all, joins) = (if is_v6 { "[::]" } else { "0.0.0.0" }, self.has_old_log());
        let Ports { client, peer, admin, kafka, streams } = self.ports();
        let etc = if self.second { "/etc/loglog/second" } else { "/etc/loglog" };
        let member = |(id, host): (u32, &String)| {
            let host = in_address(host);
            format!(
                "    {{ id = {id}, peer = \"{host}:{peer}\", client = \"{host}:{client}\" }},\n"
            )
        };
        let nodes: String = (1..).zip(hosts).map(member).collect();
        let data = data_dir(cluster);
        let mut text = format!(
            "# /usr/share/doc/loglog/default.toml explains every key.\n\n\
             [cluster]\nid = \"{cluster}\"\nnodes = [\n{nodes}]\njoin = {joins}\n\n\
             [node]\nid = {node}\n\n\
             [data]\ndir = \"{data}\"\ncreate = false\n\n\
             [listen]\nclient = \"{all}:{client}\"\npeer = \"{all}:{peer}\"\n\
             admin = \"{all}:{admin}\"\n\n\
             [tls]\ndir = \"{etc}/tls\"\n\n\
             [access]\nfile = \"{etc}/access.toml\"\n"
        );
        if let [host] = hosts {
            let host = in_address(host);
            text +=
                &format!("\n[advertise]\nclient = \"{host}:{client}\"\npeer = \"{host}:{peer}\"\n");
        }
        if self.kafka {
            text += &format!("\n[kafka]\nlisten = \"{all}:{kafka}\"\n");
        }
        let mut defaults = Vec::from_iter(self.retention.map(|it| format!("retention.ms={it}")));
        if let Some(millis) = self.tier.filter(|_| self.kafka) {
            defaults.push("remote.storage.enable=true".to_owned());
            defaults.push(format!("local.retention.ms={millis}"));
        }
        if !defaults.is_empty() {
            text += &format!("topic_defaults = {}\n", serde_json::json!(defaults));
        }
        if self.streams {
            text += &format!("\n[streams]\nlisten = \"{all}:{streams}\"\n");
        }
        if let Some(millis) = self.tier.filter(|_| self.streams) {
            let age = Duration::from_millis(u64::try_from(millis).unwrap_or(u64::MAX).max(1000));
            text += &format!("local_age = \"{}\"\n", format_duration(age));
        }
        if let Some(url) = &self.archive {
            // A string of JSON is one of TOML, too.
            text += &format!("\n[archive]\nurl = {}\n", serde_json::json!(url));
        }
        if self.serves_from_archive() {
            text += "serve = true\n";
        }
        if self.has_only_copies_in_archive() {
            text += "keep = \"7 d\"\n";
        }
        text += &match self.keep {
            Some(Keep::Bytes(max)) => format!("\n[keep]\nbytes_max = \"{}\"\n", format_bytes(max)),
            Some(Keep::Age(max)) => format!("\n[keep]\nage_max = \"{}\"\n", format_duration(max)),
            None => String::new(),
        };
        text
    }

    fn next_steps(&self, cluster: ClusterId, hosts: &[String], has_tier: bool) -> String {
        let dir = self.dir.display();
        let install = |host: &String| {
            let flag = match (self.has_old_log() && *host == hosts[0], has_tier) {
                (false, _) => "",
                (true, _) if self.recover.is_some() => " --recover",
                (true, false) => " --restore",
                (true, true) => " --restore --from hold",
            };
            let folder = self.folder_of(host);
            format!(
                "  scp -r {dir}/{folder} root@{}: && ssh root@{host} ./{folder}/install{flag}\n",
                in_address(host)
            )
        };
        let port = if self.second { format!(":{}", self.ports().client) } else { String::new() };
        let endpoints: Vec<_> = hosts.iter().map(|it| in_address(it) + &port).collect();
        let unlimited = match self.kafka && self.retention.or(self.tier).is_none() {
            true if self.like.is_none() => UNLIMITED,
            _ if self.like.is_some() => KEPT,
            _ => "",
        };
        let older = self
            .archive
            .as_ref()
            .filter(|_| self.keep.is_some())
            .map(|url| format!("Readers of older entries add {url} to their endpoints.\n\n"));
        let older = older.unwrap_or_default();
        let archive = match self.archive.as_ref().filter(|_| self.has_old_log()) {
            Some(url) => format!(
                "The new archive is {url}. Keep the old one until `loglog archive check {url}` \
                 says that it may go.\n\n"
            ),
            None => String::new(),
        };
        format!(
            "{dir} has the files of cluster {cluster}. Keep it, and keep it secret: it has the keys.\n\n\
             {unlimited}{older}{archive}Install the package on each host, and run:\n\n{}\n\
             Then check the cluster from here:\n\n  \
             export LOGLOG_ENDPOINTS={} LOGLOG_TLS={dir}/certs/admin\n  loglog status",
            hosts.iter().map(install).collect::<String>(),
            endpoints.join(",")
        )
    }
}
