import static org.apache.kafka.clients.consumer.AcknowledgeType.*;
import static recipe.Recipe.*;

import java.time.Duration;
import java.util.*;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;

/** KafkaShareConsumer, and Admin's methods for share groups. Each part has a topic and a group of its name. */
public class QueuesApp {
    static Admin admin;
    static Producer<String, String> producer;

    public static void main(String[] arguments) {
        judge(() -> {
            admin = Admin.create(client());
            producer = new KafkaProducer<>(client("linger.ms", 1000), new StringSerializer(), new StringSerializer());
            verdicts();
            locks();
            transactions();
            starts();
            administration();
        });
    }

    static void verdicts() throws Exception {
        prepare("verdicts", "share.delivery.count.limit", "3");
        write("verdicts", "ACCEPT", "RELEASE", "REJECT");
        try (var consumer = member("verdicts")) {
            take(consumer, it -> AcknowledgeType.valueOf(it.value()), "ACCEPT 1", "RELEASE 1", "REJECT 1", "RELEASE 2", "RELEASE 3");
            eventually("the lag after a drop", Optional.of(0L), () -> offset("verdicts").lag());
        }
    }

    static void locks() throws Exception {
        prepare("locks", "share.record.lock.duration.ms", "15000");
        write("locks", "a", "b");
        try (var slow = member("locks", "share.acquire.mode", "record_limit", "max.poll.records", 1); var other = member("locks")) {
            take(slow, it -> RENEW, "a 1");
            expect("the lock's duration", Optional.of(15_000), slow.acquisitionLockTimeoutMs());
            take(other, it -> ACCEPT, "b 1", "a 2");
        }
    }

    static void transactions() throws Exception {
        prepare("committed", "share.isolation.level", "read_committed");
        try (var writer = new KafkaProducer<>(client("transactional.id", "w"), new StringSerializer(), new StringSerializer())) {
            writer.initTransactions();
            for (var value : List.of("one", "aborted", "two", "aborted", "three")) {
                writer.beginTransaction();
                writer.send(new ProducerRecord<>("committed", value)).get();
                if (value.equals("aborted")) writer.abortTransaction();
                else writer.commitTransaction();
            }
        }
        try (var consumer = member("committed")) {
            take(consumer, it -> ACCEPT, "one 1", "two 1", "three 1");
        }
    }

    static void starts() throws Exception {
        prepare("recent", "share.auto.offset.reset", "by_duration:PT1H");
        producer.send(new ProducerRecord<>("recent", 0, System.currentTimeMillis() - 7_200_000, null, "old"));
        write("recent", "new");
        try (var consumer = member("recent")) {
            take(consumer, it -> ACCEPT, "new 1");
        }
        write("recent", "deleted");
        write("recent", "kept");
        admin.deleteRecords(Map.of(new TopicPartition("recent", 0), RecordsToDelete.beforeOffset(3))).all().get();
        try (var consumer = member("recent")) {
            take(consumer, it -> ACCEPT, "kept 1");
        }
    }

    static void administration() throws Exception {
        var names = List.of("managed");
        var reset = Map.of(new TopicPartition("managed", 0), 1L);
        prepare("managed", "share.renew.acknowledge.enable", "false");
        write("managed", "a", "b", "c");
        try (var consumer = member("managed")) {
            take(consumer, it -> ACCEPT, "a 1", "b 1", "c 1");
            var members = admin.describeShareGroups(names).all().get().get("managed").members();
            expect("assignments", List.of(reset.keySet()), members.stream().map(it -> it.assignment().topicPartitions()).toList());
            expect("a reset with members", "GroupNotEmptyException", failure(admin.alterShareGroupOffsets("managed", reset).all()));
            expect("a deletion with members", "GroupNotEmptyException", failure(admin.deleteShareGroups(names).all()));
        }
        admin.alterShareGroupOffsets("managed", reset).all().get();
        expect("the lag after a reset", Optional.of(2L), offset("managed").lag());
        try (var consumer = member("managed")) {
            take(consumer, it -> ACCEPT, "b 1", "c 1");
        }
        admin.deleteShareGroupOffsets("managed", Set.copyOf(names)).all().get();
        expect("the offset after its deletion", null, offset("managed"));
        admin.deleteShareGroups(names).all().get();
        var listed = admin.listGroups(ListGroupsOptions.forShareGroups()).all().get().stream().map(GroupListing::groupId);
        expect("share groups", List.of("committed", "locks", "recent", "verdicts"), listed.sorted().toList());
    }

    static void prepare(String name, String key, String value) throws Exception {
        var values = new HashMap<>(Map.of("share.auto.offset.reset", "earliest"));
        values.put(key, value);
        var changes = new ArrayList<AlterConfigOp>();
        values.forEach((it, text) -> changes.add(new AlterConfigOp(new ConfigEntry(it, text), AlterConfigOp.OpType.SET)));
        admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, name), changes)).all().get();
        admin.createTopics(List.of(new NewTopic(name, Optional.of(1), Optional.empty()))).all().get();
    }

    static void write(String topic, String... values) {
        for (var value : values) producer.send(new ProducerRecord<>(topic, value));
        producer.flush();
    }

    static ShareConsumer<String, String> member(String name, Object... more) throws Exception {
        var properties = client(more);
        properties.putAll(Map.of("group.id", name, "share.acknowledgement.mode", "explicit"));
        var consumer = new KafkaShareConsumer<>(properties, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(name));
        return consumer;
    }

    /** Expects these values, each with its delivery count. */
    static void take(ShareConsumer<String, String> consumer, Function<ConsumerRecord<String, String>, AcknowledgeType> verdict,
            String... expected) {
        var found = new ArrayList<String>();
        for (int polls = 0; found.size() < expected.length && polls < 60; polls++) {
            for (var record : consumer.poll(Duration.ofSeconds(1))) {
                found.add(record.value() + " " + record.deliveryCount().orElseThrow());
                consumer.acknowledge(record, verdict.apply(record));
            }
            consumer.commitSync().values().forEach(error -> error.ifPresent(it -> fail(it)));
        }
        expect("deliveries", List.of(expected), found);
    }

    static SharePartitionOffsetInfo offset(String name) throws Exception {
        var all = admin.listShareGroupOffsets(Map.of(name, new ListShareGroupOffsetsSpec())).all().get();
        return all.get(name).get(new TopicPartition(name, 0));
    }

    static String failure(KafkaFuture<Void> result) throws InterruptedException {
        try {
            result.get();
            return "none";
        } catch (ExecutionException error) {
            return error.getCause().getClass().getSimpleName();
        }
    }
}
