import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Apache Kafka's Java client. Arguments: bootstrap servers, a name, a group protocol. */
@SuppressWarnings({"deprecation", "removal"}) // It also runs with version 3.9, which lacks the newer methods.
class Main {
    static String bootstrap, name, protocol, results;

    static List<String> produce(String batch, String codec) throws Exception {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "compression.type", codec);
        List<String> values = IntStream.range(0, 100).mapToObj(number -> batch + " " + number).toList();
        try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            List<Future<RecordMetadata>> sent = new ArrayList<>();
            for (String value : values) sent.add(producer.send(new ProducerRecord<>(name, value, value)));
            producer.flush();
            for (var record : sent) record.get();
        }
        return values;
    }

    static Consumer<String, String> subscribed() {
        return subscribed(Map.of());
    }

    static Consumer<String, String> subscribed(Map<String, Object> more) {
        Map<String, Object> config = new HashMap<>(Map.of("bootstrap.servers", bootstrap, "group.id", name,
            "group.protocol", protocol, "auto.offset.reset", "earliest"));
        config.putAll(more);
        if (protocol.equals("classic")) config.put("heartbeat.interval.ms", 200);
        var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(name));
        return consumer;
    }

    static List<String> poll(Consumer<String, String> member) {
        List<String> values = new ArrayList<>();
        member.poll(Duration.ofMillis(20)).forEach(record -> values.add(record.value()));
        return values;
    }

    static void read(List<String> expected, List<Consumer<String, String>> members) {
        List<String> found = new ArrayList<>();
        while (found.size() < expected.size()) for (var member : members) found.addAll(poll(member));
        same(found.stream().sorted().toList(), expected.stream().sorted().toList());
    }

    /** Lets the members poll until they have these numbers of partitions. There must be no records for them. */
    static void await(List<Integer> partitions, List<Consumer<String, String>> members) {
        while (!members.stream().map(it -> it.assignment().size()).sorted().toList().equals(partitions))
            for (var member : members) same(poll(member), List.of());
    }

    static KafkaProducer<String, String> transactional() {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "transactional.id", name);
        var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
        producer.initTransactions();
        return producer;
    }

    /** Begins a transaction with a record in each partition. */
    static List<String> begin(KafkaProducer<String, String> producer, String batch) {
        producer.beginTransaction();
        List<String> values = IntStream.range(0, 3).mapToObj(number -> batch + " " + number).toList();
        for (int number = 0; number < 3; number++)
            producer.send(new ProducerRecord<>(name, number, null, values.get(number)));
        producer.flush();
        return values;
    }

    /** Writes a result for each record, in a transaction with the record's offset. Every third one is aborted. */
    static List<String> process(KafkaProducer<String, String> producer, int count) {
        List<String> done = new ArrayList<>();
        try (var consumer = subscribed(
                Map.of("isolation.level", "read_committed", "enable.auto.commit", false, "max.poll.records", 1))) {
            for (int transactions = 0; done.size() < count; ) {
                for (var record : consumer.poll(Duration.ofMillis(20))) {
                    producer.beginTransaction();
                    producer.send(new ProducerRecord<>(results, record.value()));
                    var partition = new TopicPartition(name, record.partition());
                    var next = Map.of(partition, new OffsetAndMetadata(record.offset() + 1));
                    producer.sendOffsetsToTransaction(next, consumer.groupMetadata());
                    if (++transactions % 3 == 0) {
                        producer.flush();
                        producer.abortTransaction();
                        consumer.committed(consumer.assignment()).forEach(consumer::seek);
                    } else {
                        producer.commitTransaction();
                        done.add(record.value());
                    }
                }
            }
        }
        return done;
    }

    /** Another producer with the same transactional id aborts the transaction of this one, and fences it. */
    static void fence(KafkaProducer<String, String> producer) {
        producer.beginTransaction();
        producer.send(new ProducerRecord<>(results, "fenced"));
        producer.flush();
        try (var next = transactional()) {
            next.beginTransaction();
            next.send(new ProducerRecord<>(results, "last"));
            next.commitTransaction();
        }
        try {
            producer.commitTransaction();
            throw new AssertionError("two producers have the same transactional id");
        } catch (ProducerFencedException expected) {
            producer.close();
        }
    }

    /** All committed results, up to the last one. */
    static List<String> committedResults() {
        Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "isolation.level", "read_committed");
        List<String> found = new ArrayList<>();
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            var partition = List.of(new TopicPartition(results, 0));
            consumer.assign(partition);
            consumer.seekToBeginning(partition);
            while (!found.contains("last")) found.addAll(poll(consumer));
        }
        return found;
    }

    static void same(Object found, Object expected) {
        if (!found.equals(expected)) throw new AssertionError(found + " instead of " + expected);
    }

    public static void main(String[] arguments) throws Exception {
        bootstrap = arguments[0];
        name = arguments[1];
        protocol = arguments[2];
        results = name + "-results";
        List<String> one = List.of(name);
        try (var admin = Admin.create(Map.of("bootstrap.servers", bootstrap))) {
            admin.createTopics(List.of(new NewTopic(name, 3, (short) 3))).all().get();
            System.out.println("create topic");

            List<String> expected = new ArrayList<>();
            for (String codec : List.of("none", "gzip", "snappy", "lz4", "zstd")) expected.addAll(produce(codec, codec));
            System.out.println("produce: idempotent, gzip, snappy, lz4, zstd");

            var first = subscribed();
            read(expected, List.of(first));
            System.out.println("subscribe");

            var second = subscribed();
            await(List.of(1, 2), List.of(first, second));
            read(produce("shared", "none"), List.of(first, second));
            second.close();
            await(List.of(3), List.of(first));
            read(produce("alone", "none"), List.of(first));
            System.out.println("rebalance");

            first.commitSync();
            first.close();
            expected = produce("later", "none");
            var third = subscribed();
            read(expected, List.of(third));
            System.out.println("resume");

            same(admin.listConsumerGroups().all().get().stream().anyMatch(group -> group.groupId().equals(name)), true);
            var group = admin.describeConsumerGroups(one).all().get().get(name);
            same(Stream.of(group.state(), group.members().size()).map(Object::toString).toList(), List.of("Stable", "1"));
            third.commitSync();
            third.close();
            var offsets = admin.listConsumerGroupOffsets(name).partitionsToOffsetAndMetadata().get();
            same(offsets.values().stream().mapToLong(it -> it.offset()).sum(), 800L);
            System.out.println("describe group");

            admin.createTopics(List.of(new NewTopic(results, 1, (short) 3))).all().get();
            var producer = transactional();
            expected = new ArrayList<>(begin(producer, "committed"));
            producer.commitTransaction();
            begin(producer, "aborted");
            producer.abortTransaction();
            expected.addAll(begin(producer, "next"));
            producer.commitTransaction();
            var processed = process(producer, expected.size());
            same(processed.stream().sorted().toList(), expected.stream().sorted().toList());
            fence(producer);
            processed.add("last");
            same(committedResults(), processed);
            offsets = admin.listConsumerGroupOffsets(name).partitionsToOffsetAndMetadata().get();
            // In each partition: three records, and the markers between them.
            same(offsets.values().stream().mapToLong(it -> it.offset()).sum(), 815L);
            System.out.println("transactions");

            admin.deleteConsumerGroups(one).all().get();
            System.out.println("delete group");

            admin.deleteTopics(List.of(name, results)).all().get();
            while (admin.listTopics().names().get().contains(name));
            System.out.println("delete topic");
        }
    }
}
