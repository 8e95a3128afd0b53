package kraft.test;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Test;

class KafkaTestTest {
    @KafkaTest(topics = "orders:3")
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

    @KafkaTest(topics = "orders:2")
    void aNewBrokerReplacesAnOldOne(Kafka kafka) {
        String second = kafka.bootstrapServers().split(",")[1];
        assertEquals(4, kafka.add("broker"));
        kafka.balance();
        kafka.remove(1);
        assertTrue(kafka.bootstrapServers().startsWith(second), kafka.bootstrapServers());
    }

    @Test
    void aWrongSettingIsAnErrorWithItsReason() {
        var error = assertThrows(IllegalStateException.class,
            () -> Kafka.start(1, new String[0], new String[] {"num.partitions=four"}));
        assertTrue(error.getMessage().contains("num.partitions"), error.getMessage());
    }
}
