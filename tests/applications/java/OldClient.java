import static recipe.Recipe.*;

import java.util.*;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.UnsupportedVersionException;
import org.apache.kafka.common.serialization.*;

/** What clients since 0.11 can do: topics, configs, codecs, transactions, groups, offsets by time. Argument: the version. */
public class OldClient {
    public static void main(String[] arguments) {
        String name = arguments[0];
        judge(() -> {
            AdminClient admin = AdminClient.create(client());
            admin.createTopics(List.of(new NewTopic(name, 1, (short) 3))).all().get();
            produce(name);
            configure(admin, name);
            consume(name);
        });
    }

    static Producer<String, String> producer(Object... pairs) throws Exception {
        return new KafkaProducer<>(client(pairs), new StringSerializer(), new StringSerializer());
    }

    /** Writes 40 records, and four transactions of which two are committed. */
    static void produce(String name) throws Exception {
        for (String codec : List.of("none", "gzip", "snappy", "lz4")) {
            try (var producer = producer("compression.type", codec, "acks", "all", "retries", "9")) {
                for (int count = 0; count < 10; count++) producer.send(new ProducerRecord<>(name, "k", codec)).get();
            }
        }
        try (var producer = producer("transactional.id", name)) {
            producer.initTransactions();
            for (int count = 0; count < 4; count++) {
                producer.beginTransaction();
                producer.send(new ProducerRecord<>(name, "k", count % 2 == 0 ? "aborted" : "committed")).get();
                var offsets = Map.of(new TopicPartition(name, 0), new OffsetAndMetadata(count));
                producer.sendOffsetsToTransaction(offsets, name + "-txn");
                if (count % 2 == 0) producer.abortTransaction();
                else producer.commitTransaction();
            }
        }
    }

    static void configure(AdminClient admin, String name) throws Exception {
        var topic = new ConfigResource(ConfigResource.Type.TOPIC, name);
        admin.alterConfigs(Map.of(topic, new Config(List.of(new ConfigEntry("retention.ms", "7200000"))))).all().get();
        // 0.11 has only version 0 of DescribeConfigs, which Kafka 4 has removed.
        eventually(name + ": retention.ms", name.startsWith("0.11") ? "unsupported" : "7200000", () -> {
            try {
                return admin.describeConfigs(List.of(topic)).all().get().get(topic).get("retention.ms").value();
            } catch (ExecutionException failure) {
                if (failure.getCause() instanceof UnsupportedVersionException) return "unsupported";
                throw failure;
            }
        });
    }

    static void consume(String name) throws Exception {
        var partition = new TopicPartition(name, 0);
        var properties = client("group.id", name, "auto.offset.reset", "earliest", "isolation.level", "read_committed");
        try (var consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(name));
            var counts = new TreeMap<String, Integer>();
            eventually(name + ": records", Map.of("none", 10, "gzip", 10, "snappy", 10, "lz4", 10, "committed", 2), () -> {
                consumer.poll(1000).forEach(record -> counts.merge(record.value(), 1, Integer::sum));
                return counts;
            });
            consumer.commitSync(Map.of(partition, new OffsetAndMetadata(42)));
            expect(name + ": the committed offset", 42L, consumer.committed(partition).offset());
            expect(name + ": the offset for a time", 0L, consumer.offsetsForTimes(Map.of(partition, 1L)).get(partition).offset());
        }
    }
}
