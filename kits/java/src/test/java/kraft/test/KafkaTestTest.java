package kraft.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class KafkaTestTest {
    @KafkaTest(topics = "orders:3", schemas = "orders-value=src/test/order.avsc")
    void recordsSurviveTheDeathOfTheirLeader(Kafka kafka) throws Exception {
        Map<String, Object> address = Map.of("bootstrap.servers", kafka.bootstrapServers());
        try (var producer = new KafkaProducer<>(address, new StringSerializer(), new StringSerializer())) {
            for (int number = 0; number < 100; number++) {
                producer.send(new ProducerRecord<>("orders", String.valueOf(number))).get();
                if (number == 50) {
                    kafka.killLeader("orders/0");
                }
            }
        }
        var read = new TreeSet<Integer>();
        Map<String, Object> group = Map.of("bootstrap.servers", kafka.bootstrapServers(), "group.id", "test",
            "auto.offset.reset", "earliest");
        try (var consumer = new KafkaConsumer<>(group, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("orders"));
            while (read.size() < 100) {
                consumer.poll(Duration.ofSeconds(1)).forEach(record -> read.add(Integer.valueOf(record.value())));
            }
        }
        assertEquals(IntStream.range(0, 100).boxed().collect(Collectors.toSet()), read);
        try (var subjects = URI.create(kafka.schemaRegistryUrl() + "/subjects").toURL().openStream()) {
            assertEquals("[\"orders-value\"]", new String(subjects.readAllBytes(), StandardCharsets.UTF_8));
        }
    }

    @KafkaTest(topics = "orders:1")
    void aProducerSurvivesErrorsAndASlowNetwork(Kafka kafka) throws Exception {
        kafka.cut(2, 3);
        kafka.heal();
        kafka.slow(1, Duration.ofMillis(50));
        kafka.answer("produce", "orders/0", "NOT_LEADER_OR_FOLLOWER", 2);
        Map<String, Object> address = Map.of("bootstrap.servers", kafka.bootstrapServers());
        try (var producer = new KafkaProducer<>(address, new StringSerializer(), new StringSerializer())) {
            assertEquals(0, producer.send(new ProducerRecord<>("orders", "one")).get().offset());
        }
    }

    @Test
    void aWrongSettingIsAnErrorWithItsReason() {
        var error = assertThrows(IllegalStateException.class,
            () -> Kafka.start(1, new String[0], new String[] {"num.partitions=four"}));
        assertTrue(error.getMessage().contains("num.partitions"), error.getMessage());
    }

    @KafkaTest(topics = "t:1", combined = 1)
    void aTransactionTimesOut(Kafka kafka) throws Exception {
        try (var producer = producer(kafka, Map.of("transactional.id", "slow"))) {
            producer.initTransactions();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>("t", "aborted")).get();
            send(kafka, "later");
            kafka.advance(Duration.ofMinutes(2));
            assertEquals("later\n", stored(kafka, "--isolation-level", "read_committed"));
            assertThrows(ProducerFencedException.class, producer::commitTransaction);
        }
    }

    @KafkaTest(fixture = "src/test/fixture", combined = 1)
    void aClusterStartsFromLinesOrFromASavedFixture(Kafka kafka, @TempDir Path dir) {
        kafka.save(dir.resolve("saved"));
        try (var copy = Kafka.start(1, new String[0], new String[0], dir.resolve("saved"), false)) {
            assertEquals("b\n", stored(copy));
        }
    }

    @KafkaTest(topics = "t:1", combined = 1, report = true)
    void weakAcksAreAFindingWhateverTheClientsName(Kafka kafka) throws Exception {
        assertEquals(List.of(), kafka.findings());
        String name = "\"count\": 7}] $1 é\n\1\\n\\";
        try (var producer = producer(kafka, Map.of("acks", "1", "client.id", name))) {
            producer.send(new ProducerRecord<>("t", "one")).get();
        }
        var found = kafka.findings().stream().filter(it -> it.kind().equals("weak-acks")).findFirst().orElseThrow();
        assertEquals(List.of(Kafka.Level.AT_RISK, name, 1L), List.of(found.level(), found.client(), found.count()));
    }

    @Test
    void aStrictClusterFailsAtItsEndUnderChaos() throws Exception {
        var kafka = Kafka.start(3, new String[] {"t:1"}, new String[0], null, false, true, true);
        try (var producer = producer(kafka, Map.of("acks", "1"))) {
            producer.send(new ProducerRecord<>("t", "one")).get();
        }
        String said = assertThrows(AssertionError.class, kafka::close).getMessage();
        assertTrue(said.contains("set acks=all") && said.contains("--chaos --seed"), said);
    }

    @Nested
    @KafkaTest(combined = 1)
    class OnAClass {
        private static Kafka shared;

        @BeforeAll
        static void remember(Kafka kafka) {
            shared = kafka;
        }

        @Test
        void aTestGetsTheClusterOfBeforeAll(Kafka kafka) {
            assertEquals(shared, kafka);
        }

        @KafkaTest(combined = 1)
        void anAnnotatedTestGetsItsOwn(Kafka kafka) {
            assertNotEquals(shared, kafka);
        }
    }

    private static KafkaProducer<String, String> producer(Kafka kafka, Map<String, Object> settings) {
        var config = new HashMap<>(settings);
        config.put("bootstrap.servers", kafka.bootstrapServers());
        return new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    }

    private static void send(Kafka kafka, String value) throws Exception {
        try (var producer = producer(kafka, Map.of())) {
            producer.send(new ProducerRecord<>("t", "k", value)).get();
        }
    }

    private static String stored(Kafka kafka, String... options) {
        var command = new ArrayList<>(List.of("consume", "t", "--from-beginning", "--exit-at-end"));
        command.addAll(List.of(options));
        return kafka.run(command.toArray(String[]::new));
    }
}
