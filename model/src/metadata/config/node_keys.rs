//! The keys of a node's configuration, without the defaults of topics: Kafka's, then kraft's own.

use super::{Change, Kind, NodeKey};

const ANY: i64 = i64::MAX;
const INT: i64 = i32::MAX as i64;
const SHORT: i64 = i16::MAX as i64;

const fn unset(name: &'static str, kind: Kind, doc: &'static str) -> NodeKey {
    NodeKey { name, kind, default: None, change: Change::Refused, unused: None, doc }
}

const fn key(name: &'static str, kind: Kind, default: &'static str, doc: &'static str) -> NodeKey {
    NodeKey { name, kind, default: Some(default), change: Change::Refused, unused: None, doc }
}

/// A key that operators can change in Kafka while brokers run, and that kraft reads only at the
/// start.
const fn stored(
    name: &'static str,
    kind: Kind,
    default: &'static str,
    doc: &'static str,
) -> NodeKey {
    NodeKey { name, kind, default: Some(default), change: Change::Stored, unused: None, doc }
}

/// A key that operators can change while brokers run.
const fn live(name: &'static str, kind: Kind, default: &'static str, doc: &'static str) -> NodeKey {
    NodeKey { name, kind, default: Some(default), change: Change::Live, unused: None, doc }
}

const ROLES: &[&str] = &["broker", "controller"];
const PROTOCOLS: &[&str] = &["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"];
const FLUSHES: &[&str] = &["page-cache", "before-ack"];
const CLIENT_AUTHS: &[&str] = &["none", "requested", "required"];
const PEER_MODES: &[&str] = &["required", "optional"];
const MIGRATIONS: &[&str] = &["bidirectional", "upgrade", "downgrade", "disabled"];

#[rustfmt::skip]
pub const NODE_KEYS: &[NodeKey] = &[
    // Identity.
    unset("process.roles", Kind::ListOf(ROLES), "The roles of this process: broker, controller, or both."),
    unset("node.id", Kind::Int(0, INT), "The id of this node. No other broker or controller of the cluster can have it."),
    unset("broker.id", Kind::Int(0, INT), "The older name of node.id."),
    unset("broker.rack", Kind::Text, "The node's rack. The replicas of a partition are spread over racks. 'kraft durability' also reads that of a controller."),
    key("config.providers", Kind::List, "", "The providers whose placeholders the node replaces in its other keys: env, file and directory."),

    // Directories.
    unset("log.dirs", Kind::List, "The directories of the partitions' logs, comma-separated."),
    unset("log.dir", Kind::List, "The directories of the partitions' logs if log.dirs is not set."),
    unset("metadata.log.dir", Kind::Text, "The directory of the metadata log. By default the first of log.dirs."),

    // Listeners.
    key("listeners", Kind::List, "PLAINTEXT://:9092", "The addresses on which the node listens: NAME://host:port, comma-separated. Port 0 is any free port."),
    unset("advertised.listeners", Kind::List, "The addresses to which clients and brokers connect. By default the same as listeners."),
    key("listener.security.protocol.map", Kind::Text, "SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT", "The protocol of each listener name: NAME:PROTOCOL, comma-separated."),
    unset("inter.broker.listener.name", Kind::Text, "The listener for connections between brokers. By default that of security.inter.broker.protocol."),
    key("security.inter.broker.protocol", Kind::OneOf(PROTOCOLS), "PLAINTEXT", "The name of the listener for connections between brokers if inter.broker.listener.name is not set."),
    unset("controller.listener.names", Kind::List, "The listeners of the controllers. Brokers connect to the first."),

    // Permissions.
    key("authorizer.class.name", Kind::Text, "", "With org.apache.kafka.metadata.authorizer.StandardAuthorizer, clients may do only what ACLs allow. If it is unset, they may do everything."),
    unset("super.users", Kind::Text, "The users who may do everything, such as User:admin, separated by semicolons."),
    key("allow.everyone.if.no.acl.found", Kind::Bool, "false", "Whether clients may do everything with a resource that no ACL is about."),

    // Quotas.
    key("quota.window.num", Kind::Int(1, INT), "11", "After a pause a client can use its quota of this many windows, less one, at once."),
    key("quota.window.size.seconds", Kind::Int(1, INT), "1", "The length of such a window, and the longest wait that request_percentage causes."),
    key("controller.quota.window.num", Kind::Int(1, INT), "11", "After a pause a client can use its controller_mutation_rate of this many windows at once."),
    key("controller.quota.window.size.seconds", Kind::Int(1, INT), "1", "The length of a window of controller_mutation_rate."),
    live("max.connection.creation.rate", Kind::Int(0, INT), "2147483647", "The most new connections of clients per second. Further ones wait."),

    // TLS. Each key can have the prefix listener.name.NAME., and then counts for this listener only.
    unset("ssl.keystore.location", Kind::Text, "The file with the node's key and its certificates, in PEM, PKCS#12 or JKS, for listeners with SSL or SASL_SSL."),
    unset("ssl.keystore.password", Kind::Secret, "The password of ssl.keystore.location in PKCS#12 or JKS."),
    unset("ssl.key.password", Kind::Secret, "The password of an encrypted key in PEM, or of a key in JKS if it is not that of the file."),
    unset("ssl.keystore.key", Kind::Secret, "The node's key itself in PEM, instead of ssl.keystore.location."),
    unset("ssl.keystore.certificate.chain", Kind::Secret, "The certificates for ssl.keystore.key in PEM."),
    unset("ssl.truststore.location", Kind::Text, "The file with the authorities that issue the certificates of clients and other nodes, in PEM, PKCS#12 or JKS."),
    unset("ssl.truststore.password", Kind::Secret, "The password of ssl.truststore.location in PKCS#12 or JKS."),
    unset("ssl.truststore.certificates", Kind::Secret, "These authorities themselves in PEM, instead of ssl.truststore.location."),
    key("ssl.client.auth", Kind::OneOf(CLIENT_AUTHS), "none", "Whether clients need a certificate. For a listener with SASL_SSL only the key with its prefix counts."),
    key("ssl.endpoint.identification.algorithm", Kind::Text, "https", "If empty, a node that dials another one does not compare the host with the names in its certificate."),
    key("ssl.enabled.protocols", Kind::List, "TLSv1.2,TLSv1.3", "The versions of TLS. Older ones are not supported."),
    key("ssl.cipher.suites", Kind::List, "", "The cipher suites by their names in Java. By default all safe ones."),
    key("ssl.principal.mapping.rules", Kind::Text, "DEFAULT", "How the user follows from the subject of a client's certificate: RULE:pattern/replacement/[LU] or DEFAULT, comma-separated. The first match counts."),
    key("ssl.allow.dn.changes", Kind::Bool, "false", "Whether a renewed certificate can be for another subject."),
    key("ssl.allow.san.changes", Kind::Bool, "false", "Whether a renewed certificate can lack host names of the earlier one."),

    // SASL. Each key can have the prefix listener.name.NAME., and then counts for this listener only.
    unset("sasl.enabled.mechanisms", Kind::List, "How clients log in at listeners with SASL_PLAINTEXT or SASL_SSL: PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER."),
    key("sasl.mechanism.inter.broker.protocol", Kind::Text, "GSSAPI", "How this broker logs in at other brokers. With GSSAPI, which kraft lacks: by the first enabled mechanism that has a username."),
    key("sasl.mechanism.controller.protocol", Kind::Text, "GSSAPI", "The same at controllers."),
    unset("sasl.jaas.config", Kind::Secret, "This node's username and password at other nodes, and users of PLAIN in addition to those of the cluster. It needs the prefix listener.name.NAME.MECHANISM., and has options such as user_alice=\"PASSWORD\"."),
    unset("java.security.auth.login.config", Kind::Text, "A JAAS file whose section KafkaServer, or NAME.KafkaServer for one listener, counts where sasl.jaas.config is not set. A container takes it from KAFKA_OPTS."),
    unset("sasl.oauthbearer.jwks.endpoint.url", Kind::Text, "The public keys that sign the tokens of OAUTHBEARER, as a JSON Web Key Set: file:PATH."),
    key("sasl.oauthbearer.expected.audience", Kind::List, "", "A token must have one of these in its claim aud. If unset, tokens with that claim are refused."),
    unset("sasl.oauthbearer.expected.issuer", Kind::Text, "A token must have this in its claim iss."),
    key("sasl.oauthbearer.sub.claim.name", Kind::Text, "sub", "The claim of a token with the name of its user."),
    key("sasl.oauthbearer.clock.skew.seconds", Kind::Int(0, INT), "30", "The time for which a token is accepted before its beginning and after its end."),
    key("connections.max.reauth.ms", Kind::Long(0, ANY), "0", "The time after which clients have to log in again on the same connection. 0: never."),
    key("connection.failed.authentication.delay.ms", Kind::Int(0, INT), "100", "The time until a client gets the answer to its failed login. It doubles with each further one from the same address, up to 16 times this value."),

    // The quorum.
    key("controller.quorum.voters", Kind::List, "", "The voters: id@host:port or id@host:port:directory-id, comma-separated."),
    key("controller.quorum.auto.join.enable", Kind::Bool, "false", "Whether a controller of a dynamic quorum makes itself a voter after its start, in place of one with its id and another disk."),
    key("controller.quorum.bootstrap.servers", Kind::List, "", "Some controllers, from which a node learns the others: host:port, comma-separated."),
    key("controller.quorum.election.timeout.ms", Kind::Int(1, INT), "1000", "The time after which an election without a result is repeated."),
    key("controller.quorum.fetch.timeout.ms", Kind::Int(1, INT), "2000", "The time without a fetch response after which a voter starts an election."),
    key("metadata.log.check.interval.ms", Kind::Long(1, ANY), "300000", "The time between two checks of a node's metadata log, snapshot, vote and meta.properties for damage."),
    key("controller.quorum.fetch.max.bytes", Kind::Int(1, INT), "1048576", "The bytes of the metadata log that a node reads at once, for a follower or for replay; at most 1 MiB. Batches that were appended together stay together."),
    key("metadata.log.max.record.bytes.between.snapshots", Kind::Long(1, ANY), "20971520", "The size of new metadata records, in bytes, after which a node writes a snapshot."),

    // Brokers and controllers.
    key("broker.session.timeout.ms", Kind::Int(1, INT), "9000", "The time without a heartbeat after which the controller fences a broker."),
    key("broker.heartbeat.interval.ms", Kind::Int(1, INT), "2000", "The time between two heartbeats of a broker."),
    key("controlled.shutdown.enable", Kind::Bool, "true", "Whether the leaderships of a broker move to other brokers before it stops."),
    key("auto.leader.rebalance.enable", Kind::Bool, "true", "Whether the controller makes preferred replicas the leaders again."),
    key("leader.imbalance.check.interval.seconds", Kind::Long(1, ANY), "300", "The time between two checks for preferred replicas that are not the leaders."),
    key("unclean.leader.election.interval.ms", Kind::Long(1, ANY), "300000", "The time between two checks for partitions that need an unclean election."),

    // Replication.
    key("replica.lag.time.max.ms", Kind::Long(1, ANY), "30000", "The time after which a follower that has not caught up leaves the ISR."),
    key("replica.fetch.wait.max.ms", Kind::Int(1, INT), "500", "How often a follower without new records repeats its fetch. At rest it waits a tenth of replica.lag.time.max.ms, if that is longer."),
    key("replica.fetch.max.bytes", Kind::Int(0, INT), "1048576", "The most bytes of one partition in the response to a follower. A larger batch is sent alone."),
    key("replica.fetch.response.max.bytes", Kind::Int(0, INT), "10485760", "The most bytes in the response to a follower. A larger batch is sent alone."),
    live("leader.replication.throttled.rate", Kind::Long(0, ANY), "9223372036854775807", "The bytes a second that a leader sends to followers outside the ISR, for replicas in leader.replication.throttled.replicas."),
    live("follower.replication.throttled.rate", Kind::Long(0, ANY), "9223372036854775807", "The bytes a second that a follower outside the ISR fetches, for replicas in follower.replication.throttled.replicas."),
    unset("replica.selector.class", Kind::Text, "The replica that consumers read: the leader or, with org.apache.kafka.common.replica.RackAwareReplicaSelector, one in their rack (client.rack)."),

    // Topics and their logs.
    key("auto.create.topics.enable", Kind::Bool, "true", "Whether a client's metadata request creates a missing topic, if the cluster has fewer than 10,000 topics."),
    key("delete.topic.enable", Kind::Bool, "true", "Whether topics can be deleted."),
    key("num.partitions", Kind::Int(1, INT), "1", "The number of partitions of a new topic if the request contains none."),
    key("default.replication.factor", Kind::Int(1, SHORT), "1", "The replication factor of a new topic if the request contains none. If the key is not set, a topic gets 3 replicas, or one on each broker if there are fewer."),
    key("log.retention.check.interval.ms", Kind::Long(1, ANY), "300000", "The time between two checks for segments that can be deleted."),
    key("replica.high.watermark.checkpoint.interval.ms", Kind::Long(1, ANY), "5000", "The time between two checkpoints of the high watermarks."),
    key("log.scrub.bytes.per.second", Kind::Long(0, ANY), "4194304", "The most bytes a second that the background scan for damaged records reads. 0: no scan; reads still check what they return."),
    key("log.scrub.interval.ms", Kind::Long(1, INT), "30000", "The shortest time from the beginning of one background scan of all logs to the next, and from the start to the first."),
    key("log.cleaner.enable", Kind::Bool, "true", "Whether the broker compacts logs whose cleanup.policy contains 'compact'."),
    stored("log.cleaner.threads", Kind::Int(0, INT), "1", "The number of logs that are compacted at a time. 0: none."),
    live("log.cleaner.dedupe.buffer.size", Kind::Long(i64::MIN, ANY), "134217728", "The memory for the keys of all logs that are being compacted, in bytes."),
    live("log.cleaner.io.max.bytes.per.second", Kind::Double(f64::MIN, f64::MAX), "1.7976931348623157E308", "The most bytes a second that the compaction of one log reads."),
    live("log.cleaner.backoff.ms", Kind::Long(0, ANY), "15000", "The time between two looks for logs to compact."),
    live("producer.id.expiration.ms", Kind::Int(1, INT), "86400000", "The time without a batch after which a broker forgets an idempotent producer."),

    // Consumer groups.
    key("group.min.session.timeout.ms", Kind::Int(0, INT), "6000", "The shortest session timeout that members of a group can request."),
    key("group.max.session.timeout.ms", Kind::Int(0, INT), "1800000", "The longest session timeout that members of a group can request."),
    key("group.max.size", Kind::Int(1, INT), "2147483647", "The most members of a group."),
    key("group.initial.rebalance.delay.ms", Kind::Int(0, INT), "3000", "The longest time that the first members of a group wait for others."),
    key("group.consumer.session.timeout.ms", Kind::Int(1, INT), "45000", "The time without a heartbeat after which a member of the consumer protocol is removed."),
    key("group.consumer.min.session.timeout.ms", Kind::Int(1, INT), "45000", "The least that a group's own consumer.session.timeout.ms can be."),
    key("group.consumer.max.session.timeout.ms", Kind::Int(1, INT), "60000", "The most that a group's own consumer.session.timeout.ms can be."),
    key("group.consumer.max.heartbeat.interval.ms", Kind::Int(1, INT), "15000", "The most that a group's own consumer.heartbeat.interval.ms can be."),
    key("group.consumer.heartbeat.interval.ms", Kind::Int(1, INT), "5000", "The longest time between two heartbeats of the consumer protocol. Small groups send more."),
    key("group.consumer.min.heartbeat.interval.ms", Kind::Int(1, INT), "200", "The shortest time between two heartbeats of the consumer protocol. librdkafka gives up a heartbeat that takes longer than this time, so raise it for brokers that are slow at times. Also the least that a group's own consumer.heartbeat.interval.ms can be, for which the default is Kafka's 5000."),
    key("group.consumer.max.size", Kind::Int(1, INT), "2147483647", "The most members of a group of the consumer protocol."),
    key("group.consumer.migration.policy", Kind::OneOf(MIGRATIONS), "bidirectional", "In which direction a group with members can change its protocol: upgrade is to the consumer protocol."),
    key("group.share.delivery.count.limit", Kind::Int(2, 25), "5", "How often a share group delivers a record before it drops it."),
    key("group.share.min.delivery.count.limit", Kind::Int(2, 25), "2", "The least that a group's own share.delivery.count.limit can be."),
    key("group.share.max.delivery.count.limit", Kind::Int(2, 25), "10", "The most that a group's own share.delivery.count.limit can be."),
    key("group.share.heartbeat.interval.ms", Kind::Int(1, INT), "5000", "The longest time between two heartbeats of a share group's members."),
    key("group.share.min.heartbeat.interval.ms", Kind::Int(1, INT), "5000", "The least that a group's own share.heartbeat.interval.ms can be."),
    key("group.share.max.heartbeat.interval.ms", Kind::Int(1, INT), "15000", "The most that a group's own share.heartbeat.interval.ms can be."),
    key("group.share.partition.max.record.locks", Kind::Int(100, 10_000), "2000", "How many records of a partition a share group hands out, counted from its oldest unfinished one."),
    key("group.share.min.partition.max.record.locks", Kind::Int(100, 10_000), "100", "The least that a group's own share.partition.max.record.locks can be."),
    key("group.share.max.partition.max.record.locks", Kind::Int(100, 10_000), "4000", "The most that a group's own share.partition.max.record.locks can be."),
    key("group.share.record.lock.duration.ms", Kind::Int(100, 3_600_000), "30000", "How long a member of a share group has a record before another one gets it."),
    key("group.share.min.record.lock.duration.ms", Kind::Int(100, 3_600_000), "15000", "The least that a group's own share.record.lock.duration.ms can be."),
    key("group.share.max.record.lock.duration.ms", Kind::Int(100, 3_600_000), "60000", "The most that a group's own share.record.lock.duration.ms can be."),
    key("group.share.session.timeout.ms", Kind::Int(1, INT), "45000", "The time without a heartbeat after which a member of a share group is removed."),
    key("group.share.min.session.timeout.ms", Kind::Int(1, INT), "45000", "The least that a group's own share.session.timeout.ms can be."),
    key("group.share.max.session.timeout.ms", Kind::Int(1, INT), "60000", "The most that a group's own share.session.timeout.ms can be."),
    key("group.share.max.size", Kind::Int(1, 1_000), "200", "The most members of a share group."),
    key("group.share.max.share.sessions", Kind::Int(1, INT), "2000", "The most members of share groups that fetch from a broker. A user with a login gets three quarters of them."),
    key("group.streams.heartbeat.interval.ms", Kind::Int(1, INT), "5000", "The longest time between two heartbeats of a streams group's members."),
    key("group.streams.min.heartbeat.interval.ms", Kind::Int(1, INT), "5000", "The least that a group's own streams.heartbeat.interval.ms can be."),
    key("group.streams.max.heartbeat.interval.ms", Kind::Int(1, INT), "15000", "The most that a group's own streams.heartbeat.interval.ms can be."),
    key("group.streams.num.standby.replicas", Kind::Int(0, INT), "0", "The copies of each task's state that other instances of a Kafka Streams application keep."),
    key("group.streams.max.standby.replicas", Kind::Int(0, INT), "2", "The most that a group's own streams.num.standby.replicas can be."),
    key("group.streams.session.timeout.ms", Kind::Int(1, INT), "45000", "The time without a heartbeat after which a member of a streams group is removed."),
    key("group.streams.min.session.timeout.ms", Kind::Int(1, INT), "45000", "The least that a group's own streams.session.timeout.ms can be."),
    key("group.streams.max.session.timeout.ms", Kind::Int(1, INT), "60000", "The most that a group's own streams.session.timeout.ms can be."),
    key("group.streams.max.size", Kind::Int(1, INT), "2147483647", "The most members of a streams group."),
    key("offset.metadata.max.bytes", Kind::Int(0, INT), "4096", "The most characters of the text that a client can store with an offset."),
    key("offsets.commit.timeout.ms", Kind::Int(1, INT), "5000", "The longest time that a request to a group's coordinator waits for the replicas."),
    key("offsets.retention.minutes", Kind::Int(1, INT), "10080", "The time after which the offsets of an unused group are deleted."),
    key("offsets.retention.check.interval.ms", Kind::Long(1, INT), "600000", "The time between two checks for offsets that can be deleted."),
    key("offsets.topic.num.partitions", Kind::Int(1, INT), "50", "The number of partitions of __consumer_offsets, which the first group creates."),
    key("offsets.topic.replication.factor", Kind::Short(1, SHORT), "3", "The replication factor of __consumer_offsets. Groups must wait until there are so many brokers."),
    key("offsets.topic.segment.bytes", Kind::Int(1_048_576, INT), "104857600", "The size in bytes at which the next segment of __consumer_offsets begins."),

    // Transactions.
    key("transaction.max.timeout.ms", Kind::Int(1, INT), "900000", "The longest time that a producer can request for its transactions."),
    key("transactional.id.expiration.ms", Kind::Int(1, INT), "604800000", "The time after which an unused transactional id is forgotten."),
    key("transaction.state.log.num.partitions", Kind::Int(1, INT), "50", "The number of partitions of __transaction_state, which the first transactional producer creates."),
    key("transaction.state.log.replication.factor", Kind::Short(1, SHORT), "3", "The replication factor of __transaction_state. Transactional producers must wait until there are so many brokers."),
    key("transaction.state.log.min.isr", Kind::Int(1, INT), "2", "The value of min.insync.replicas for __transaction_state."),
    key("transaction.state.log.segment.bytes", Kind::Int(1_048_576, INT), "104857600", "The size in bytes at which the next segment of __transaction_state begins."),

    // Clients and resources.
    key("socket.request.max.bytes", Kind::Int(1, INT), "104857600", "The size of the largest request in bytes."),
    key("connections.max.idle.ms", Kind::Long(-1, ANY), "600000", "The time without a request after which a client's connection is closed. -1: never."),
    key("fetch.max.bytes", Kind::Int(1024, INT), "57671680", "The most bytes in the response to one fetch."),
    live("max.connections", Kind::Int(0, INT), "2147483647", "The most connections of clients at a time. The limit of file descriptors also applies."),
    live("max.connections.per.ip", Kind::Int(0, INT), "2147483647", "The most connections from one address at a time. A limit of kraft also applies."),
    stored("num.io.threads", Kind::Int(0, 1024), "0", "The number of threads for partitions and clients. 0: one for each core. (Kafka's default is 8.)"),

    // Only in kraft.
    key("log.flush", Kind::OneOf(FLUSHES), "before-ack", "When a replica acknowledges records. before-ack: when they are on its disk. page-cache: at once, so that a power failure of all replicas loses them."),
    key("log.journal.bytes", Kind::Long(131_072, 1 << 32), "268435456", "The most that the write-ahead journal of a log directory takes. A smaller one makes logs sync their segments more often."),
    unset("log.min.free.bytes", Kind::Long(0, ANY), "The free space of a log directory below which the broker refuses producers. If it is unset: 5% of the disk, but at least 16 MiB (a quarter of a disk below 64 MiB) and at most 1 GiB."),
    live("auto.balance.enable", Kind::Bool, "false", "Whether the controller moves replicas by itself: off dead brokers and full disks, and to new brokers."),
    live("auto.balance.delay.ms", Kind::Long(0, ANY), "900000", "How long this balancer waits for a broker that is down, and after an operator's reassignment."),
    live("auto.balance.max.disk.percent", Kind::Int(1, 100), "80", "The use of a disk up to which the balancer fills it, and above which it moves replicas away. It also leaves twice log.min.free.bytes."),
    live("auto.balance.throttled.rate", Kind::Long(1, ANY), "50000000", "The bytes a second that a broker sends, and that it receives, for the balancer's moves."),
    key("auto.balance.interval.ms", Kind::Int(100, INT), "10000", "The time between two checks of the balancer. Brokers report their disks twice as often."),
    live("auto.balance.moves", Kind::Text, "", "Written by the balancer: its running moves, each as topic id, partition, target replicas and reason."),
    live("auto.balance.known.brokers", Kind::Text, "", "Written by the balancer: the brokers that it does not fill, because they are not new."),
    live("maintenance.brokers", Kind::List, "", "Written by 'kraft brokers maintenance': the brokers that lead only if no other replica can."),
    live("drained.brokers", Kind::List, "", "Written by 'kraft brokers drain': the brokers that get no new replicas."),
    live("suspected.brokers", Kind::List, "", "Written by the controller: the brokers that hold up writes, each with silent, links or disk as the reason."),
    key("message.max.decompressed.bytes", Kind::Int(0, 100_000_000), "100000000", "The most bytes that a batch may decompress to. The default is the largest value, because librdkafka's consumers accept no more. Below it, 30 times the topic's max.message.bytes, and 4 MiB, are always allowed."),
    key(super::LEGACY_CLIENTS, Kind::Bool, "false", "Whether brokers serve the request versions, and controllers accept the topic keys, that Kafka 4 has removed. Clients of Kafka 2 and 3 may need them."),
    key("coordinator.id.max.bytes", Kind::Int(1, SHORT), "4096", "The most bytes of a group's id or a transactional id. Each committed offset is stored with the id."),
    key("allow.plaintext", Kind::Bool, "false", "Whether listeners without encryption can accept connections from other hosts."),
    unset("peer.tls.ca", Kind::Text, "The file with the authority that issues the certificates of nodes, in PEM. Nodes then accept only each other's certificates."),
    unset("peer.tls.certificate", Kind::Text, "The file with this node's certificate for other nodes, in PEM."),
    unset("peer.tls.key", Kind::Text, "The file with the key of peer.tls.certificate, in PEM."),
    key("peer.tls.mode", Kind::OneOf(PEER_MODES), "required", "Whether nodes without certificates are refused. With 'optional' a running cluster changes to certificates, node by node."),
    key("controller.quorum.fetch.max.wait.ms", Kind::Int(1, INT), "500", "The longest time that a fetch waits for new metadata records at the leader."),
    key("controlled.shutdown.timeout.ms", Kind::Long(0, ANY), "300000", "The longest time that a stopping broker waits for new leaders of its partitions."),
    unset("metrics.listener", Kind::Text, "The address of the metrics and health endpoint: host:port."),
    unset("schema.registry.listener", Kind::Text, "The address at which a broker serves the schema registry: host:port."),
    unset("schema.registry.security.listener.name", Kind::Text, "The listener whose TLS and logins the schema registry uses. By default the first with SASL, or else the first with TLS."),
    unset("schema.registry.allowed.hosts", Kind::List, "Further host names under which the schema registry answers, or * for all. If it is unset, only a registry at a loopback address or of a local cluster checks the name."),
    key("schema.worker.max.cpu.ms", Kind::Int(1, INT), "8000", "The most processor time for parsing one schema, comparing two, or validating one key or value."),
    key("schema.worker.max.memory.bytes", Kind::Long(33_554_432, ANY), "268435456", "The most memory of each process that works on schemas for a broker. There are at most four, and a fifth for --report."),
    unset("audit.log.dir", Kind::Text, "The directory for a broker's audit log of logins, denials and changes. If it is unset, there is none."),
    key("audit.log.all", Kind::Bool, "false", "Whether the audit log also contains the allowed operations that read, write or describe."),
    key("audit.log.segment.bytes", Kind::Long(4096, ANY), "67108864", "The size of the audit log, in bytes, after which a new file begins. Nine older files are kept."),
    unset("trace.dir", Kind::Text, "The directory for traces, which 'kraft trace' can replay. If it is unset, nothing is recorded."),
    key("trace.segment.bytes", Kind::Long(4096, ANY), "67108864", "The size of a trace file, in bytes, after which the next one begins."),
    key("trace.max.bytes", Kind::Long(4096, ANY), "4294967296", "The size of a thread's trace, in bytes, after which recording ends with a warning."),
    key("open.files", Kind::Int(16, INT), "4096", "The most log files that are open at a time."),
];
