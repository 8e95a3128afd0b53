//! The metrics of partitions: those of the cluster, and a broker's own.

use std::sync::atomic::{AtomicI64, AtomicU64, Ordering};

use kraft_broker::shard;
use kraft_broker::stalls::Stalls;
use kraft_model::metadata::config::MIRROR_SOURCE;
use kraft_model::metadata::{Image, Partition};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::{ConstGauge, Gauge};
use prometheus_client::registry::Registry;

/// Adds what the metadata says about all partitions of the cluster.
pub(super) fn register_cluster(registry: &mut Registry, image: &Image) {
    let count =
        |holds: fn(&Partition) -> bool| image.partitions().filter(|(_, it)| holds(it)).count();
    let gauges = [
        (
            "partitions_without_leader",
            "Partitions of the cluster without a leader",
            count(|it| it.leader.is_none()),
        ),
        (
            "partitions_moving",
            "Partitions of the cluster that are being reassigned",
            count(Partition::is_reassigning),
        ),
        (
            "partitions_lacking_replicas",
            "Partitions of the cluster with a smaller ISR than their replication factor",
            count(|it| it.isr.len() + it.adding.len() < it.replicas.len()),
        ),
        (
            "partitions_loading",
            "Partitions of the cluster that refuse producers until the load of their fixture ends",
            loading(image),
        ),
    ];
    for (name, help, value) in gauges {
        registry.register(name, help, ConstGauge::new(value as i64));
    }
}

/// M1
fn loading(image: &Image) -> usize {
    let mirrors = image.configs.iter().filter(|(_, keys)| keys.contains_key(MIRROR_SOURCE.name));
    let topics = mirrors.filter_map(|((_, name), _)| image.topic_named(name));
    topics.map(|topic| topic.partitions.len()).sum()
}

fn register_stalls(registry: &mut Registry, stalls: &Stalls) {
    let help = "Partitions whose coordinator on this broker cannot read its records";
    registry.register(
        "partitions_unloadable",
        help,
        ConstGauge::new(stalls.unloadable().len() as i64),
    );
    let help = "Led partitions with a transaction that no coordinator ends";
    registry.register("partitions_hanging", help, ConstGauge::new(stalls.hanging().len() as i64));
}

/// Adds the present values of the shards' metrics.
pub(super) fn register_partitions(registry: &mut Registry, partitions: &shard::Metrics) {
    let gauges: [(&str, &str, &AtomicI64); _] = [
        ("partitions_hosted", "Replicas on this broker", &partitions.replicas),
        ("partitions_led", "Partitions that this broker leads", &partitions.leaders),
        (
            "partitions_under_replicated",
            "Led partitions whose ISR lacks a replica",
            &partitions.under_replicated,
        ),
        (
            "partitions_under_min_isr",
            "Led partitions that refuse acks=all",
            &partitions.under_min_isr,
        ),
        ("fetches_waiting", "Fetches that wait for records", &partitions.fetches_waiting),
        ("partitions_offline", "Replicas in a log directory that has failed", &partitions.offline),
        (
            "partitions_damaged",
            "Replicas with damaged records that wait for their repair",
            &partitions.damaged,
        ),
    ];
    for (name, help, value) in gauges {
        let gauge: Gauge = Gauge::default();
        gauge.set(value.load(Ordering::Relaxed));
        registry.register(name, help, gauge);
    }
    register_stalls(registry, &partitions.stalls);
    let counters: [(&str, &str, &AtomicU64); _] = [
        (
            "share_records_delivered",
            "Records that members of share groups have acquired",
            &partitions.share_delivered,
        ),
        (
            "share_records_redelivered",
            "Records that share groups have delivered again",
            &partitions.share_redelivered,
        ),
        (
            "share_records_dropped",
            "Records that have reached a share group's delivery limit",
            &partitions.share_dropped,
        ),
        ("group_rebalances", "Assignments that groups have stored", &partitions.rebalances),
        ("compactions", "Compactions of a log", &partitions.compactions),
        (
            "compaction_removed_bytes",
            "Bytes that compactions have removed",
            &partitions.compacted_bytes,
        ),
        ("compaction_failures", "Compactions that have failed", &partitions.compaction_failures),
        ("bytes_in", "Bytes of record batches that producers appended", &partitions.bytes_in),
        ("bytes_out", "Bytes of record batches that consumers read", &partitions.bytes_out),
        ("bytes_read", "Bytes read from logs for consumers", &partitions.bytes_read),
        ("batches_in", "Record batches that producers appended", &partitions.batches_in),
        ("replication_bytes_in", "Bytes fetched from leaders", &partitions.replication_bytes_in),
        ("replication_bytes_out", "Bytes sent to followers", &partitions.replication_bytes_out),
        ("isr_shrinks", "ISRs that lost a member", &partitions.isr_shrinks),
        ("isr_expands", "ISRs that gained a member", &partitions.isr_expands),
        ("peer_messages", "Messages to other brokers", &partitions.peer_messages),
        (
            "log_bytes_scrubbed",
            "Bytes of logs that were checked for damage",
            &partitions.bytes_scrubbed,
        ),
        (
            "log_damage_found",
            "Damaged ranges of records, and damaged indexes of aborted transactions",
            &partitions.damage_found,
        ),
        ("log_repairs", "Logs that were made whole again", &partitions.repairs),
        (
            "log_bytes_repaired",
            "Bytes fetched from other replicas for repairs",
            &partitions.bytes_repaired,
        ),
        (
            "log_records_given_up",
            "Committed records that the leader's log has replaced",
            &partitions.records_given_up,
        ),
    ];
    for (name, help, value) in counters {
        let counter: Counter = Counter::default();
        counter.inc_by(value.load(Ordering::Relaxed));
        registry.register(name, help, counter);
    }
    let syncs: Counter = Counter::default();
    syncs.inc_by(kraft_storage::fs::syncs());
    registry.register("disk_syncs", "Syncs of logs, journals and checkpoints", syncs);
}
