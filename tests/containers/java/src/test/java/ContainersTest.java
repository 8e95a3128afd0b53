import static org.junit.jupiter.api.Assertions.assertEquals;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.kafka.ConfluentKafkaContainer;
import org.testcontainers.kafka.KafkaContainer;
import org.testcontainers.redpanda.RedpandaContainer;
import org.testcontainers.utility.DockerImageName;

/** Testcontainers' own modules, with the names of the real images. */
class ContainersTest {
    /** The first also loads the classes, so the second has the time of a start. */
    @RepeatedTest(2)
    void takesThePlaceOfApachesImage() {
        try (KafkaContainer kafka = new KafkaContainer("apache/kafka:4.1.0")) {
            start(kafka);
            producesAndConsumes(kafka.getBootstrapServers());
        }
    }

    @Test
    void takesThePlaceOfConfluentsImage() {
        DockerImageName image = DockerImageName.parse("confluentinc/cp-kafka:7.6.0");
        try (ConfluentKafkaContainer kafka = new ConfluentKafkaContainer(image)) {
            start(kafka);
            producesAndConsumes(kafka.getBootstrapServers());
        }
    }

    @Test
    @SuppressWarnings("deprecation")
    void takesThePlaceOfConfluentsImageWithZooKeeper() {
        DockerImageName image = DockerImageName.parse("confluentinc/cp-kafka:7.6.0");
        try (var kafka = new org.testcontainers.containers.KafkaContainer(image)) {
            start(kafka);
            producesAndConsumes(kafka.getBootstrapServers());
        }
    }

    @Test
    void takesThePlaceOfRedpandasImage() {
        try (RedpandaContainer redpanda = new RedpandaContainer("redpandadata/redpanda:v25.2.4")) {
            start(redpanda);
            producesAndConsumes(redpanda.getBootstrapServers());
        }
    }

    private static void start(GenericContainer<?> kafka) {
        long began = System.nanoTime();
        kafka.start();
        System.out.printf("Java: ready after %d ms%n", (System.nanoTime() - began) / 1_000_000);
    }

    private static void producesAndConsumes(String bootstrap) {
        StringSerializer text = new StringSerializer();
        List<String> sent = new ArrayList<>();
        try (KafkaProducer<String, String> producer =
                new KafkaProducer<>(Map.of("bootstrap.servers", bootstrap), text, text)) {
            for (int number = 0; number < 100; number++) {
                sent.add("order " + number);
                producer.send(new ProducerRecord<>("orders", sent.get(number)));
            }
        }
        Map<String, Object> settings =
            Map.of("bootstrap.servers", bootstrap, "group.id", "readers", "auto.offset.reset", "earliest");
        StringDeserializer back = new StringDeserializer();
        List<String> received = new ArrayList<>();
        try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(settings, back, back)) {
            consumer.subscribe(List.of("orders"));
            long deadline = System.nanoTime() + Duration.ofSeconds(30).toNanos();
            while (received.size() < sent.size() && System.nanoTime() < deadline) {
                consumer.poll(Duration.ofSeconds(1)).forEach(record -> received.add(record.value()));
            }
        }
        assertEquals(sent, received);
    }
}
