//! The settings of a topic, under Kafka's names.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::RangeInclusive;
use std::sync::LazyLock;

use loglog_ingress::rights::Right;
use serde::{Deserialize, Serialize};

use crate::error::{Code, Refusal, Verdict, require};
use crate::limits::{BATCH_BYTES_MAX, REPLICAS_MAX};

/// More than any sensible value needs.
const VALUE_BYTES_MAX: usize = 128;
const NO_LIMIT: &str = "9223372036854775807";
/// Kafka compacts only closed segments. Below these limits it closes a topic's first one soon.
const SHORT_SEGMENT_MS: u64 = 600_000;
const SMALL_SEGMENT_BYTES: u64 = 16 << 20;

const POLICY: &str = "cleanup.policy";
const RETENTION_MS: &str = "retention.ms";
const RETENTION_BYTES: &str = "retention.bytes";
const BATCH_BYTES: &str = "max.message.bytes";
const COMPACTION_LAG_MS: &str = "min.compaction.lag.ms";
const COMPACTION_LAG_MAX_MS: &str = "max.compaction.lag.ms";
const DIRTY_RATIO: &str = "min.cleanable.dirty.ratio";
const TOMBSTONE_MS: &str = "delete.retention.ms";
const TIER: &str = "remote.storage.enable";
const LOCAL_MS: &str = "local.retention.ms";
const LOCAL_BYTES: &str = "local.retention.bytes";
const TIME_TYPE: &str = "message.timestamp.type";
const TIME_AFTER_MS: &str = "message.timestamp.after.max.ms";
const TIME_BEFORE_MS: &str = "message.timestamp.before.max.ms";
/// Kafka 3 has it for whichever of the two before is not set.
const TIME_DIFFERENCE_MS: &str = "message.timestamp.difference.max.ms";
const APPEND_TIME: &str = "LogAppendTime";
/// It is stored among the settings, but only operators see and change it as one.
pub(crate) const REPLICAS: &str = "replicas";
/// It is stored among the settings of the topics that have today's defaults, and nobody sees it.
/// Gateways of earlier releases store it, too, and compact such a topic later.
const NEW_DEFAULTS: &str = "defaults.2";
/// The default of all other topics. An upgrade must not let their records go earlier.
const OLD_COMPACTION_LAG_MS: &str = "3600000";

#[derive(Clone, Copy)]
enum Allowed {
    /// A whole number of at least this.
    From(i64),
    Policies,
    TimeTypes,
    /// The setting has no meaning here, or has its default if the value is malformed.
    Anything,
}

/// Each setting with its default.
const KNOWN: [(&str, &str, Allowed); 35] = [
    (POLICY, "delete", Allowed::Policies),
    // Not -1: a tool that copies a topic's settings would make the copy outlive the nodes'
    // retention.
    (RETENTION_MS, NO_LIMIT, Allowed::From(-1)),
    (RETENTION_BYTES, "-1", Allowed::From(-1)),
    (BATCH_BYTES, "1048588", Allowed::From(0)),
    (COMPACTION_LAG_MS, "0", Allowed::From(0)),
    (TOMBSTONE_MS, "86400000", Allowed::From(0)),
    (TIME_TYPE, "CreateTime", Allowed::TimeTypes),
    (TIME_AFTER_MS, NO_LIMIT, Allowed::From(0)),
    (TIME_BEFORE_MS, NO_LIMIT, Allowed::From(0)),
    (TIME_DIFFERENCE_MS, NO_LIMIT, Allowed::From(0)),
    ("compression.type", "producer", Allowed::Anything),
    ("compression.gzip.level", "-1", Allowed::Anything),
    ("compression.lz4.level", "9", Allowed::Anything),
    ("compression.zstd.level", "3", Allowed::Anything),
    ("file.delete.delay.ms", "60000", Allowed::Anything),
    ("flush.messages", "1", Allowed::Anything),
    ("flush.ms", "0", Allowed::Anything),
    ("follower.replication.throttled.replicas", "", Allowed::Anything),
    ("index.interval.bytes", "4096", Allowed::Anything),
    ("leader.replication.throttled.replicas", "", Allowed::Anything),
    (LOCAL_BYTES, "-2", Allowed::Anything),
    (LOCAL_MS, "-2", Allowed::Anything),
    (COMPACTION_LAG_MAX_MS, NO_LIMIT, Allowed::Anything),
    ("message.downconversion.enable", "false", Allowed::Anything),
    ("message.format.version", "3.0-IV1", Allowed::Anything),
    (DIRTY_RATIO, "0.5", Allowed::Anything),
    ("min.insync.replicas", "1", Allowed::Anything),
    ("preallocate", "false", Allowed::Anything),
    ("remote.log.copy.disable", "false", Allowed::Anything),
    (TIER, "false", Allowed::Anything),
    ("segment.bytes", "1073741824", Allowed::Anything),
    ("segment.index.bytes", "10485760", Allowed::Anything),
    ("segment.jitter.ms", "0", Allowed::Anything),
    ("segment.ms", "604800000", Allowed::Anything),
    ("unclean.leader.election.enable", "false", Allowed::Anything),
];

/// Kafka 4 has added these. They have no meaning here, and are shown only if they are set.
const NEWER: [&str; 5] = [
    "errors.deadletterqueue.group.enable",
    "max.decompressed.message.bytes",
    "remote.copy.lag.bytes",
    "remote.copy.lag.ms",
    "remote.log.delete.on.disable",
];

/// What was set for a topic. All else has its default.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Settings(BTreeMap<String, String>);

impl fmt::Display for Settings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let shown = self.0.iter().filter(|(name, _)| *name != NEW_DEFAULTS);
        let each = shown.map(|(name, value)| format!("{name}={}", value.escape_debug()));
        f.write_str(&each.collect::<Vec<_>>().join(" "))
    }
}

fn items(list: &str) -> impl Iterator<Item = &str> {
    list.split(',').map(str::trim)
}

fn default_of(name: &str) -> &'static str {
    KNOWN.iter().find(|known| known.0 == name).map_or("", |known| known.1)
}

impl Settings {
    pub(crate) fn of_new_topic() -> Self {
        Self([(NEW_DEFAULTS.to_owned(), String::new())].into())
    }

    /// `None` brings the default back.
    pub(crate) fn set(&mut self, name: &str, value: Option<&str>) -> Verdict {
        let unknown = || format!("topics have no setting '{name:.100}': check its spelling");
        let newer = NEWER.map(|name| (name, "", Allowed::Anything));
        let known = KNOWN.iter().chain(&newer).find(|known| known.0 == name);
        let (_, default, allowed) =
            known.ok_or_else(|| Refusal::new(Code::InvalidConfig, unknown()))?;
        let Some(value) = value.map(str::trim) else {
            self.0.remove(name);
            return Ok(());
        };
        require!(
            value.len() <= VALUE_BYTES_MAX,
            InvalidConfig,
            "{name} may have at most {VALUE_BYTES_MAX} bytes"
        );
        match *allowed {
            Allowed::From(least) => require!(
                value.parse().is_ok_and(|number: i64| number >= least),
                InvalidConfig,
                "{name} is '{value}', but must be a whole number of at least {least}"
            ),
            Allowed::Policies => require!(
                items(value).all(|policy| ["compact", "delete"].contains(&policy)),
                InvalidConfig,
                "{name} is '{value}', but must be 'delete', 'compact' or 'compact,delete'"
            ),
            Allowed::TimeTypes => require!(
                [*default, APPEND_TIME].contains(&value),
                InvalidConfig,
                "{name} is '{value}', but must be '{default}' or '{APPEND_TIME}'"
            ),
            Allowed::Anything => {}
        }
        self.0.insert(name.to_owned(), value.to_owned());
        Ok(())
    }

    /// Brings all defaults back.
    pub(crate) fn reset(&mut self) {
        self.0.retain(|name, _| name == REPLICAS || name == NEW_DEFAULTS);
    }

    /// A number below 1 changes nothing.
    pub(crate) fn set_replicas(&mut self, count: i64) -> Verdict {
        require!(
            count <= REPLICAS_MAX.into(),
            InvalidReplicationFactor,
            "ask for at most {REPLICAS_MAX} replicas: every node has every record anyway"
        );
        match count {
            ..1 => None,
            1 => self.0.remove(REPLICAS),
            2.. => self.0.insert(REPLICAS.to_owned(), count.to_string()),
        };
        Ok(())
    }

    /// How many each partition shows. It changes nothing else.
    pub(crate) fn replicas(&self) -> u8 {
        self.get(REPLICAS).parse().unwrap_or(1).clamp(1, REPLICAS_MAX)
    }

    /// Takes `name=value`. Without a value, it brings the default back.
    pub(crate) fn assign(&mut self, text: &str) -> Verdict {
        let wrong = || format!("write a setting as name=value, and not as '{text:.100}'");
        let (name, value) =
            text.split_once('=').ok_or_else(|| Refusal::new(Code::InvalidConfig, wrong()))?;
        match (name.trim(), Some(value.trim()).filter(|it| !it.is_empty())) {
            (REPLICAS, value) => {
                let count = value.unwrap_or("1").parse().ok().filter(|it| *it > 0);
                let wrong =
                    || Refusal::new(Code::InvalidConfig, "replicas must be a number from 1 on");
                self.set_replicas(count.ok_or_else(wrong)?)
            }
            (name, value) => self.set(name, value),
        }
    }

    /// Adds the items of `change` to a setting that is a list, or removes them.
    pub(crate) fn edit_list(&mut self, name: &str, change: &str, adds: bool) -> Verdict {
        let is_list = name == POLICY || name.ends_with(".throttled.replicas");
        require!(is_list, InvalidConfig, "'{name:.100}' is not a list: set its whole value");
        let has = |list, item: &str| items(list).any(|it| it == item);
        let old = self.get(name);
        let stays = items(old).filter(|it| !it.is_empty() && (adds || !has(change, it)));
        let list: Vec<_> = stays.chain(items(change).filter(|it| adds && !has(old, it))).collect();
        self.set(name, Some(&list.join(",")))
    }

    /// Each setting's name and value, and whether it was set.
    pub(crate) fn all(&self) -> impl Iterator<Item = (&'static str, &str, bool)> {
        let newer = NEWER.into_iter().filter(|name| self.0.contains_key(*name));
        let names = KNOWN.iter().map(|known| known.0).chain(newer);
        names.map(|name| (name, self.get(name), self.0.contains_key(name)))
    }

    /// The value in effect. Programs set `max.message.bytes` far above what they send, so a value
    /// that cannot be kept is lowered and not refused.
    fn get(&self, name: &str) -> &str {
        static LARGEST: LazyLock<String> = LazyLock::new(|| BATCH_BYTES_MAX.to_string());
        if name == COMPACTION_LAG_MS {
            return self.compaction_lag();
        }
        let value = self.0.get(name).map_or_else(|| default_of(name), String::as_str);
        let is_too_large =
            name == BATCH_BYTES && value.parse().is_ok_and(|it: usize| it > BATCH_BYTES_MAX);
        if is_too_large { &LARGEST } else { value }
    }

    /// No default exceeds the topic's own maximum.
    fn compaction_lag(&self) -> &str {
        match self.0.get(COMPACTION_LAG_MS) {
            Some(own) => own,
            None if self.0.contains_key(NEW_DEFAULTS) => default_of(COMPACTION_LAG_MS),
            None if self.exceeds_lag_max(OLD_COMPACTION_LAG_MS) => self.get(COMPACTION_LAG_MAX_MS),
            None => OLD_COMPACTION_LAG_MS,
        }
    }

    fn exceeds_lag_max(&self, lag: &str) -> bool {
        self.max_compaction_lag_ms().is_some_and(|max| Some(max) < lag.parse().ok())
    }

    /// For a new topic: lowers the lag that it has from the gateway's `defaults` to its maximum.
    pub(crate) fn fit_default_lag(&mut self, defaults: &Self) {
        let lag = defaults.compaction_lag();
        if lag == self.compaction_lag() && self.exceeds_lag_max(lag) {
            let max = self.get(COMPACTION_LAG_MAX_MS).to_owned();
            self.0.insert(COMPACTION_LAG_MS.to_owned(), max);
        }
    }

    /// `None` if the value means that there is no limit.
    fn limit(&self, name: &str) -> Option<u64> {
        Some(self.get(name)).filter(|value| *value != NO_LIMIT)?.parse().ok()
    }

    fn has_policy(&self, wanted: &str) -> bool {
        items(self.get(POLICY)).any(|policy| policy == wanted)
    }

    pub(crate) fn is_compacted(&self) -> bool {
        self.has_policy("compact")
    }

    /// Whether it is compacted or endless. Such records outlive the nodes' retention.
    pub(crate) fn is_kept(&self) -> bool {
        self.is_compacted() || self.get(RETENTION_MS).parse() == Ok(-1)
    }

    pub(crate) fn retention_ms(&self) -> Option<u64> {
        self.limit(RETENTION_MS).filter(|_| self.has_policy("delete"))
    }

    pub(crate) fn retention_bytes(&self) -> Option<u64> {
        self.limit(RETENTION_BYTES).filter(|_| self.has_policy("delete"))
    }

    pub(crate) fn batch_bytes_max(&self) -> u64 {
        self.limit(BATCH_BYTES).unwrap_or(u64::MAX)
    }

    /// Whether the gateway's time takes the place of the producer's.
    pub(crate) fn has_append_time(&self) -> bool {
        self.0.get(TIME_TYPE).is_some_and(|it| it == APPEND_TIME)
    }

    /// Whether it stamps or refuses records by their time, which gateways of version 1 do not.
    pub(crate) fn rules_times(&self) -> bool {
        self.has_append_time() || self.timestamps(0) != (i64::MIN..=i64::MAX)
    }

    /// The timestamps that a producer may give its records at the time `now`.
    pub(crate) fn timestamps(&self, now: i64) -> RangeInclusive<i64> {
        let limit = |name| {
            let set = self.0.get(name).or_else(|| self.0.get(TIME_DIFFERENCE_MS));
            set.filter(|it| *it != NO_LIMIT && !self.has_append_time())?.parse::<i64>().ok()
        };
        let first = limit(TIME_BEFORE_MS).map_or(i64::MIN, |it| now.saturating_sub(it));
        first..=limit(TIME_AFTER_MS).map_or(i64::MAX, |it| now.saturating_add(it))
    }

    /// Whether nothing but the nodes' retention limits the topic.
    pub(crate) fn sets_no_retention(&self) -> bool {
        !self.is_kept() && self.retention_ms().is_none() && self.retention_bytes().is_none()
    }

    /// Whether the archive's copy is enough for records that are beyond the nodes' retention.
    pub(crate) fn is_archivable(&self) -> bool {
        !self.is_kept() || self.is_tiered()
    }

    /// Whether it asks for its older records to lie in the archive alone.
    pub(crate) fn is_tiered(&self) -> bool {
        self.get(TIER).eq_ignore_ascii_case("true")
    }

    /// The age from which on records may lie in the archive alone.
    pub(crate) fn local_ms(&self) -> Option<u64> {
        self.limit(LOCAL_MS).filter(|_| self.is_tiered())
    }

    /// How many of a partition's newest bytes must stay on the nodes.
    pub(crate) fn local_bytes(&self) -> Option<u64> {
        self.limit(LOCAL_BYTES).filter(|_| self.is_tiered())
    }

    pub(crate) fn min_compaction_lag_ms(&self) -> u64 {
        self.limit(COMPACTION_LAG_MS).unwrap_or(u64::MAX)
    }

    pub(crate) fn max_compaction_lag_ms(&self) -> Option<u64> {
        self.limit(COMPACTION_LAG_MAX_MS)
    }

    /// Whether it has a setting with which Kafka may compact a new topic soon.
    pub(crate) fn tunes_compaction(&self) -> bool {
        let is_below = |name, max| self.limit(name).is_some_and(|it| it < max);
        let lags_or_ratio = [COMPACTION_LAG_MS, COMPACTION_LAG_MAX_MS, DIRTY_RATIO];
        lags_or_ratio.into_iter().any(|name| self.0.contains_key(name))
            || is_below("segment.ms", SHORT_SEGMENT_MS)
            || is_below("segment.bytes", SMALL_SEGMENT_BYTES)
    }

    pub(crate) fn delete_retention_ms(&self) -> u64 {
        self.limit(TOMBSTONE_MS).unwrap_or(u64::MAX)
    }

    /// Version 1 took any text for it.
    pub(crate) fn dirty_ratio(&self) -> f64 {
        let ratio = self.get(DIRTY_RATIO).parse().ok();
        ratio.filter(|it| (0.0..=1.0).contains(it)).unwrap_or(0.5)
    }

    /// In version 1: the age from which a record may be compacted.
    pub(crate) fn compaction_lag_ms(&self) -> u64 {
        self.at_least(COMPACTION_LAG_MS, OLD_COMPACTION_LAG_MS)
    }

    /// The same when kept topics run short of room: only what was set for the topic counts.
    pub(crate) fn urgent_compaction_lag_ms(&self) -> u64 {
        self.0.get(COMPACTION_LAG_MS).and_then(|it| it.parse().ok()).unwrap_or(0)
    }

    /// In version 1: the age from which a tombstone may go. The value that it deletes stays until
    /// the tombstone can be compacted, and whoever has read that value must still find the
    /// tombstone.
    pub(crate) fn tombstone_ms(&self) -> u64 {
        self.at_least(TOMBSTONE_MS, default_of(TOMBSTONE_MS))
            .saturating_add(self.compaction_lag_ms())
    }

    fn at_least(&self, name: &str, least: &str) -> u64 {
        self.limit(name).unwrap_or(u64::MAX).max(least.parse().unwrap_or_default())
    }

    /// Whether records may go earlier than with the `old` settings.
    pub(crate) fn shortens(&self, old: &Self) -> bool {
        let limits = |it: &Self| {
            let compaction = |age| it.is_compacted().then_some(age);
            let (lag, tombstones) =
                (compaction(it.urgent_compaction_lag_ms()), compaction(it.tombstone_ms()));
            [it.retention_ms(), it.retention_bytes(), lag, tombstones]
                .map(|it| it.unwrap_or(u64::MAX))
        };
        (old.is_kept() && !self.is_kept())
            || limits(self).into_iter().zip(limits(old)).any(|(new, old)| new < old)
    }

    /// The permissions that a change from the `old` settings needs.
    pub(crate) fn rights_to_replace(&self, old: &Self) -> impl Iterator<Item = Right> + use<> {
        let trim = self.shortens(old).then_some(Right::Trim);
        trim.into_iter().chain((!self.only_shortens(old)).then_some(Right::Manage))
    }

    /// Whether each setting that differs from the `old` ones lets records go earlier.
    pub(crate) fn only_shortens(&self, old: &Self) -> bool {
        let mut changes = self.all().filter(|(name, value, _)| *value != old.get(name));
        self.shortens(old)
            && self.replicas() == old.replicas()
            && changes.all(|(name, value, _)| {
                let mut single = old.clone();
                single.set(name, Some(value)).is_ok() && single.shortens(old)
            })
    }
}
