//! Kafka's keys without effect in kraft, from all releases of Kafka. A file with keys that only tune works, with a
//! warning for each, and those that can be changed while brokers run can still be changed. Keys that protect are refused.

use super::{DESCRIBED, Kind};

/// Keys with a common reason.
pub(super) struct Unused {
    /// The behaviour that applies instead.
    pub why: &'static str,
    /// Names. One that ends in a dot matches all names that begin with it.
    pub names: &'static [&'static str],
}

/// The reason why one of Kafka's keys has no effect in kraft. `None` if Kafka has no such key. The
/// defaults of topics have their reason in [`super::TOPIC_KEYS`].
pub fn why(name: &str) -> Option<&'static str> {
    let is_it = |known: &&str| *known == name || (known.ends_with('.') && name.starts_with(*known));
    let unused = PROTECTING.iter().chain(UNUSED).find(|unused| unused.names.iter().any(is_it));
    // Such a name is a slip for `ssl.client.auth`, without which a listener admits everybody.
    unused.filter(|_| !name.contains("ssl.client.")).map(|it| it.why)
}

/// Why a node does not take this value of a key without effect: it asks for a protection that kraft would not give.
pub fn refusal(name: &str, value: &str) -> Option<&'static str> {
    let of_listener = name.starts_with("listener.name.");
    let is_it = |known: &&str| match known.strip_prefix(ANY_LISTENER) {
        Some(ending) => of_listener && name.ends_with(ending),
        None => name == *known || of_listener && name.ends_with(&format!(".{known}")),
    };
    let protecting = PROTECTING.iter().find(|keys| keys.names.iter().any(is_it))?;
    let is_default =
        |key: &(&str, Kind, Option<&str>)| is_it(&key.0) && key.2 == Some(value.trim());
    (!value.trim().is_empty() && !DESCRIBED.iter().any(is_default)).then_some(protecting.why)
}

/// One of these keys that Kafka can change while brokers run.
#[derive(Clone, Copy, Debug)]
pub struct Alterable {
    pub name: &'static str,
    pub kind: Kind,
}

const fn alterable(name: &'static str, kind: Kind) -> Alterable {
    Alterable { name, kind }
}

const ANY_LISTENER: &str = "listener.name.NAME";

/// The classes that check logins are not here, because they count only for a mechanism that a listener uses.
#[rustfmt::skip]
pub(super) const PROTECTING: &[Unused] = &[
    Unused { why: "kraft runs no Java classes; ACLs limit who creates and changes topics", names: &[
        "alter.config.policy.class.name", "create.topic.policy.class.name",
    ] },
    Unused { why: "kraft runs no Java classes; ssl.principal.mapping.rules names the users of certificates", names: &["principal.builder.class"] },
    Unused { why: "kraft has its own implementation of TLS", names: &["security.providers", "ssl.engine.factory.class"] },
    Unused { why: "'kraft quotas' sets the quotas of clients", names: &["client.quota.callback.class", "quota.consumer.default", "quota.producer.default"] },
    Unused { why: "all addresses and listeners have the limits of the broker", names: &[
        "listener.name.NAME.max.connection.creation.rate", "listener.name.NAME.max.connections", "max.connections.per.ip.overrides",
    ] },
    Unused { why: "new replicas go to every directory of log.dirs", names: &["cordoned.log.dirs"] },
];

#[rustfmt::skip]
pub(super) const UNUSED: &[Unused] = &[
    Unused { why: "consumers choose the protocol and their assignor, and partitions are assigned at once", names: &["group.consumer.", "group.coordinator.rebalance.protocols"] },
    Unused { why: "each type of group has one assignor, which assigns at once", names: &["group.share.", "group.streams."] },
    Unused { why: "share groups store their progress in __consumer_offsets", names: &["share."] },
    Unused { why: "offsets are stored without compression", names: &["offsets.topic.compression.codec"] },
    Unused { why: "the coordinator answers a transaction's next request as soon as the last one has ended", names: &["add.partitions.to.txn."] },
    Unused { why: "each transactional batch is verified, and timeouts are checked each second", names: &["transaction."] },
    Unused { why: "the file with the keys is read every 10 seconds", names: &["sasl.oauthbearer.jwks.endpoint.refresh.ms", "sasl.oauthbearer.jwks.endpoint.retry."] },
    Unused { why: "kraft has its own implementation of PLAIN, SCRAM and OAUTHBEARER", names: &[
        "delegation.token.",
        "password.encoder.", "principal.builder.", "sasl.", "security.",
    ] },
    Unused { why: "kraft runs no Java classes", names: &["authorizer.zookeeper."] },
    Unused { why: "a broker serves clients once it has read the ACLs", names: &["early.start.listeners"] },
    Unused { why: "all listeners have the same value", names: &["listener.name."] },
    Unused { why: "kraft has its own implementation of TLS, and recognises the type of a file", names: &["ssl."] },
    Unused { why: "replicas do not move between the directories of a broker", names: &[
        "alter.log.dirs.replication.quota.", "replica.alter.log.dirs.io.max.bytes.per.second",
    ] },
    Unused { why: "throttled replication is not measured in windows", names: &["replication.quota."] },
    Unused { why: "'kraft quotas' sets the quotas of clients", names: &["client.quota."] },
    Unused { why: "there is no tiered storage", names: &["follower.fetch.last.tiered.offset.enable", "remote.", "rlmm.", "rsm."] },
    Unused { why: "only a node's own configuration has placeholders, and they may read any file or variable", names: &["config.providers."] },
    Unused { why: "kraft's metrics are at metrics.listener", names: &[
        "auto.include.jmx.reporter", "kafka.csv.metrics.", "kafka.metrics.", "metric.reporters", "metrics.", "telemetry.",
    ] },
    Unused { why: "snapshots keep the metadata log small", names: &[
        "internal.metadata.", "metadata.log.max.snapshot.interval.ms", "metadata.log.segment.",
        "metadata.max.idle.interval.ms", "metadata.max.retention.",
    ] },
    Unused { why: "a log directory is in use until it fails, and then offline at once", names: &["log.dir.failure.timeout.ms"] },
    Unused { why: "a log with a flush interval is synced before each acknowledgement", names: &["log.flush.scheduler.interval.ms"] },
    Unused { why: "kraft chooses its threads, buffers and delays itself", names: &[
        "background.threads", "controller.performance.", "controller.quorum.append.linger.ms",
        "controller.quorum.election.backoff.max.ms",
        "controller.quorum.fetch.snapshot.max.bytes", "controller.quorum.request.timeout.ms",
        "controller.quorum.retry.backoff.", "controller.socket.timeout.ms",
        "delete.records.purgatory.purge.interval.requests", "fetch.purgatory.purge.interval.requests", "group.coordinator.",
        "initial.broker.registration.timeout.ms", "log.cleaner.io.buffer.", "log.flush.offset.checkpoint.interval.ms",
        "log.flush.start.offset.checkpoint.interval.ms", "log.initial.task.delay.ms",
        "max.incremental.fetch.session.cache.slots", "max.request.partition.size.limit", "num.network.threads",
        "num.recovery.threads.per.data.dir", "num.replica.alter.log.dirs.threads", "num.replica.fetchers", "offsets.load.buffer.size",
        "producer.id.expiration.check.interval.ms", "producer.purgatory.purge.interval.requests",
        "queued.max.request.bytes", "queued.max.requests", "replica.fetch.backoff.ms", "replica.fetch.min.bytes",
        "replica.socket.", "request.timeout.ms", "server.max.startup.time.ms", "socket.connection.setup.timeout.",
        "socket.listen.backlog.size", "socket.receive.buffer.bytes", "socket.send.buffer.bytes",
    ] },
    Unused { why: "the features of kraft do not depend on it", names: &["eligible.leader.replicas.enable", "unstable."] },
    Unused { why: "the metadata is in the controllers, not in ZooKeeper", names: &[
        "broker.id.generation.enable", "control.plane.listener.name", "controller.message.queue.size",
        "reserved.broker.max.id", "zookeeper.",
    ] },
    Unused { why: "Kafka 4 does not have it either: use listeners and advertised.listeners", names: &[
        "advertised.host.name", "advertised.port", "host.name", "port",
    ] },
    Unused { why: "Kafka 4 does not have it either", names: &[
        "controlled.shutdown.max.retries", "controlled.shutdown.retry.backoff.ms", "inter.broker.protocol.version",
        "leader.imbalance.per.broker.percentage", "log.cleanup.interval.mins", "log.flush.interval.ms.per.topic",
        "log.max.id.map.snapshots", "log.message.downconversion.enable", "log.message.format.version",
        "log.message.timestamp.difference.max.ms", "log.retention.bytes.per.topic", "log.retention.hours.per.topic",
        "log.roll.hours.per.topic", "log.segment.bytes.per.topic", "offsets.commit.required.acks", "replica.lag.max.messages",
    ] },
    Unused { why: "it belongs to Confluent's distribution", names: &["confluent."] },
];

const ANY: i64 = i64::MAX;
const INT: i64 = i32::MAX as i64;

/// Keys for security are not among them: a change must fail visibly, because it would have no
/// effect. Those of Kerberos and of renewed logins are, because no listener here can depend on them.
#[rustfmt::skip]
pub const ALTERABLE: &[Alterable] = &[
    alterable("background.threads", Kind::Int(1, INT)),
    alterable("follower.fetch.last.tiered.offset.enable", Kind::Bool),
    alterable("group.consumer.assignment.interval.ms", Kind::Int(0, INT)),
    alterable("group.coordinator.cached.buffer.max.bytes", Kind::Int(524_288, INT)),
    alterable("group.share.assignment.interval.ms", Kind::Int(0, INT)),
    alterable("group.streams.assignment.interval.ms", Kind::Int(0, INT)),
    alterable("log.cleaner.io.buffer.load.factor", Kind::Double(f64::MIN, f64::MAX)),
    alterable("log.cleaner.io.buffer.size", Kind::Int(0, INT)),
    alterable("max.connections.per.ip.overrides", Kind::Text),
    alterable("metric.reporters", Kind::List),
    alterable("num.network.threads", Kind::Int(1, INT)),
    alterable("num.recovery.threads.per.data.dir", Kind::Int(1, INT)),
    alterable("num.replica.fetchers", Kind::Int(1, INT)),
    alterable("remote.fetch.max.wait.ms", Kind::Int(1, INT)),
    alterable("remote.list.offsets.request.timeout.ms", Kind::Long(1, ANY)),
    alterable("remote.log.index.file.cache.total.size.bytes", Kind::Long(1, ANY)),
    alterable("remote.log.manager.copier.thread.pool.size", Kind::Int(1, INT)),
    alterable("remote.log.manager.copy.max.bytes.per.second", Kind::Long(1, ANY)),
    alterable("remote.log.manager.expiration.thread.pool.size", Kind::Int(1, INT)),
    alterable("remote.log.manager.fetch.max.bytes.per.second", Kind::Long(1, ANY)),
    alterable("remote.log.manager.follower.thread.pool.size", Kind::Int(1, INT)),
    alterable("remote.log.reader.threads", Kind::Int(1, INT)),
    alterable("replica.alter.log.dirs.io.max.bytes.per.second", Kind::Long(0, ANY)),
    alterable("sasl.kerberos.kinit.cmd", Kind::Text),
    alterable("sasl.kerberos.min.time.before.relogin", Kind::Long(i64::MIN, ANY)),
    alterable("sasl.kerberos.principal.to.local.rules", Kind::List),
    alterable("sasl.kerberos.service.name", Kind::Text),
    alterable("sasl.kerberos.ticket.renew.jitter", Kind::Double(f64::MIN, f64::MAX)),
    alterable("sasl.kerberos.ticket.renew.window.factor", Kind::Double(f64::MIN, f64::MAX)),
    alterable("sasl.login.refresh.buffer.seconds", Kind::Short(0, i16::MAX as i64)),
    alterable("sasl.login.refresh.min.period.seconds", Kind::Short(0, i16::MAX as i64)),
    alterable("sasl.login.refresh.window.factor", Kind::Double(f64::MIN, f64::MAX)),
    alterable("sasl.login.refresh.window.jitter", Kind::Double(f64::MIN, f64::MAX)),
    alterable("share.coordinator.cached.buffer.max.bytes", Kind::Int(524_288, INT)),
    alterable("transaction.partition.verification.enable", Kind::Bool),
];

#[cfg(test)]
mod tests {
    use super::*;
    use crate::metadata::config::node_key;

    #[test]
    fn a_name_with_a_dot_at_its_end_stands_for_all_that_begin_with_it() {
        assert_eq!(why("ssl.provider"), why("ssl.keystore.type"));
        assert!(why("port").is_some() && why("ports").is_none() && why("ssl").is_none());
    }

    #[test]
    fn a_key_that_protects_is_refused_unless_it_has_kafkas_default() {
        let builder = "org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder";
        for name in ["principal.builder.class", "listener.name.a.b.principal.builder.class"] {
            assert!(refusal(name, "my.Builder").is_some(), "{name}");
            assert_eq!([refusal(name, builder), refusal(name, " ")], [None; 2], "{name}");
        }
        assert!(refusal("listener.name.outside.max.connections", "5").is_some());
        assert_eq!(refusal("listener.name.outside.num.network.threads", "5"), None);
        assert_eq!(refusal("max.connections", "5"), None);
    }

    #[test]
    fn every_alterable_key_without_effect_has_a_reason_and_no_other_row() {
        for Alterable { name, .. } in ALTERABLE {
            assert!(why(name).is_some() && node_key(name).is_none(), "{name}");
        }
        for (name, kind, default) in crate::metadata::config::DESCRIBED {
            assert!(why(name).is_some() && node_key(name).is_none(), "{name}");
            assert_eq!(default.map_or(Ok(()), |it| kind.check(it)), Ok(()), "{name}");
        }
        for name in UNUSED.iter().chain(PROTECTING).flat_map(|unused| unused.names) {
            assert!(node_key(name).is_none(), "{name} has an effect");
        }
    }
}
