//! The folder that `loglog setup` has made for the cluster whose log is restored or recovered.
//!
//! The new cluster keeps its certificate authority, its clients' certificates, the access file and
//! the settings. They come from this folder, so that no secret need lie in the archive.

use std::fs;
use std::path::{Path, PathBuf};

use loglog_cli_common::exit::{Exit, Outcome, Stop};
use loglog_platform::text;
use loglog_platform::tls::{Certificate, pem};
use loglog_proto::certificates::is_of_a_node;
use loglog_proto::{ClusterId, NodeId};
use toml::{Table, Value};

use super::failed;
use crate::certs::{self, CLUSTER_FILE};

/// As much as a node reads of its access file.
const FILE_BYTES_MAX: usize = 16 << 20;
/// The keys that belong to the new cluster or to a host's address, and not to the old settings.
const NEW_KEYS: [(&str, &str); 8] = [
    ("cluster", "id"),
    ("cluster", "nodes"),
    ("cluster", "join"),
    ("node", "id"),
    ("data", "dir"),
    ("advertise", "client"),
    ("advertise", "peer"),
    ("archive", "url"),
];

pub(super) struct Earlier {
    dir: PathBuf,
    /// By the ids of their nodes.
    hosts: Vec<Host>,
    /// For each new host, the index of the old one whose place it takes.
    places: Vec<Option<usize>>,
}

pub(super) struct Host {
    dir: PathBuf,
    settings: Table,
    pub(super) access: String,
}

fn value<'a>(settings: &'a Table, section: &str, key: &str) -> Option<&'a Value> {
    settings.get(section)?.get(key)
}

impl Host {
    fn read(dir: PathBuf) -> Outcome<Self> {
        let read = |name| {
            text::read(&dir.join(name), FILE_BYTES_MAX).map_err(|it| Stop::failed(it.to_string()))
        };
        let (settings, access) = (read("loglogd.toml")?, read("access.toml")?);
        let malformed =
            |error| Stop::failed(format!("{}: {error}", dir.join("loglogd.toml").display()));
        let settings = settings.parse().map_err(malformed)?;
        Ok(Self { dir, settings, access })
    }

    /// Whether this is the folder of the host with this name.
    fn is_of(&self, host: &str) -> bool {
        self.dir.ends_with(host) || self.dir.ends_with(format!("{host}-second"))
    }

    pub(super) fn data_dir(&self) -> Option<&str> {
        value(&self.settings, "data", "dir")?.as_str()
    }

    /// The names and addresses under which clients have reached it.
    pub(super) fn names(&self) -> Vec<String> {
        let all = pem::certificates(&self.dir.join("tls/tls.crt")).unwrap_or_default();
        let Some(Ok(own)) = all.first().map(|it| Certificate::read(it)) else { return Vec::new() };
        let names = own.names.into_iter().filter(|it| !is_of_a_node(it));
        names.chain(own.addresses.iter().map(ToString::to_string)).collect()
    }

    /// Its settings, with the new cluster's keys from `new`. Other keys of `new` only fill gaps. For
    /// a further host, it leaves out the address that it has told Kafka's clients.
    pub(super) fn configuration(&self, new: &str, is_further: bool) -> String {
        let (mut settings, new) =
            (self.settings.clone(), new.parse::<Table>().expect("setup wrote it"));
        for (section, key) in
            NEW_KEYS.into_iter().chain(is_further.then_some(("kafka", "advertise")))
        {
            settings.get_mut(section).and_then(Value::as_table_mut).and_then(|it| it.remove(key));
        }
        for (name, keys) in
            new.into_iter().filter_map(|(name, it)| Some((name, it.as_table()?.clone())))
        {
            let section = settings.entry(&name).or_insert_with(|| Table::new().into());
            let Some(section) = section.as_table_mut() else { continue };
            for (key, value) in keys {
                section.entry(key).or_insert(value);
            }
        }
        format!("# /usr/share/doc/loglog/default.toml explains every key.\n\n{settings}")
    }
}

impl Earlier {
    pub(super) fn cluster(&self) -> Outcome<ClusterId> {
        certs::cluster_of(&self.dir.join("certs"))
    }

    /// `old` is the cluster whose log is restored or recovered.
    pub(super) fn check(&self, old: ClusterId) -> Outcome {
        let own = self.cluster()?;
        let message = format!(
            "{} has the files of cluster {own}, and the log is of cluster {old}: give --like \
             that cluster's folder",
            self.dir.display()
        );
        let is_same = own == old || own.is_related_to(old);
        is_same.then_some(()).ok_or_else(|| Stop::new(Exit::Usage, message))
    }

    pub(super) fn read(dir: &Path, new_hosts: &[String]) -> Outcome<Self> {
        let folders =
            fs::read_dir(dir).map_err(|it| failed(dir, &it))?.flatten().map(|it| it.path());
        let folders = folders.filter(|it| it.join("loglogd.toml").exists());
        let mut hosts = folders.map(Host::read).collect::<Outcome<Vec<_>>>()?;
        hosts.sort_by_key(|it| value(&it.settings, "node", "id").and_then(Value::as_integer));
        let message = format!(
            "{} has no host's folder: give --like the --dir of the first setup",
            dir.display()
        );
        // A host that stays keeps its own names and settings. The others follow in their order.
        let own: Vec<_> =
            new_hosts.iter().map(|new| hosts.iter().position(|old| old.is_of(new))).collect();
        let mut free = (0..hosts.len()).filter(|index| !own.contains(&Some(*index)));
        let places = own.iter().map(|index| index.or_else(|| free.next())).collect();
        let earlier = Self { dir: dir.to_owned(), hosts, places };
        if earlier.hosts.is_empty() { Err(Stop::new(Exit::Usage, message)) } else { Ok(earlier) }
    }

    /// The old host in the place of this node, or the first one if the new cluster is larger.
    pub(super) fn host(&self, node: NodeId) -> &Host {
        &self.hosts[self.places[node.get() as usize - 1].unwrap_or(0)]
    }

    pub(super) fn has_place_of(&self, node: NodeId) -> bool {
        self.places[node.get() as usize - 1].is_some()
    }

    /// The path of this file of the first host, if it has one.
    pub(super) fn file(&self, name: &str) -> Option<PathBuf> {
        Some(self.hosts[0].dir.join(name)).filter(|it| it.exists())
    }

    pub(super) fn archive(&self) -> Option<&str> {
        value(&self.hosts[0].settings, "archive", "url")?.as_str().filter(|it| !it.is_empty())
    }

    pub(super) fn serves_from_archive(&self) -> bool {
        value(&self.hosts[0].settings, "archive", "serve").and_then(Value::as_bool) == Some(true)
    }

    /// Copies the authority and the clients' folders into `to`, where it then signs for `cluster`.
    pub(super) fn copy_certs(&self, to: &Path, cluster: ClusterId) -> Outcome {
        copy(&self.dir.join("certs"), to)?;
        certs::write(&to.join(CLUSTER_FILE), &format!("{cluster}\n"), 0o644)
    }

    /// Copies what a host trusts, since that may include other authorities and a revocation list.
    pub(super) fn copy_trust(&self, node: NodeId, to: &Path) -> Outcome {
        let from = self.host(node).dir.join("tls");
        if from.exists() { copy(&from, to) } else { Ok(()) }
    }
}

/// Leaves out the folders of nodes, whose certificates name the old cluster.
fn copy(from: &Path, to: &Path) -> Outcome {
    fs::create_dir_all(to).map_err(|it| failed(to, &it))?;
    for file in fs::read_dir(from).map_err(|it| failed(from, &it))? {
        let file = file.map_err(|it| failed(from, &it))?;
        let (path, target) = (file.path(), to.join(file.file_name()));
        if !path.is_dir() {
            fs::copy(&path, &target).map_err(|it| failed(&path, &it))?;
        } else if !file.file_name().to_string_lossy().starts_with("node-") {
            copy(&path, &target)?;
        }
    }
    Ok(())
}
