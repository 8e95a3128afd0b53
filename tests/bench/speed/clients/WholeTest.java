import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * One whole test with Kafka's Java client. It prints the milliseconds of each phase.
 * With the argument `cluster` it uses the topic `orders` of KAFKA_BOOTSTRAP_SERVERS, and with `nothing` it only starts the JVM.
 */
public final class WholeTest {
    private static final String TOPIC = "orders";
    private static final int RECORDS = 100;
    private static final Duration PATIENCE = Duration.ofSeconds(60);
    private static long phaseBegan = System.nanoTime();

    private WholeTest() {}

    public static void main(String[] arguments) throws Exception {
        switch (String.join(" ", arguments)) {
            case "cluster" -> {
                String bootstrap = System.getenv("KAFKA_BOOTSTRAP_SERVERS");
                produce(bootstrap);
                done("close the producer");
                consume(bootstrap);
                done("close the consumer");
            }
            case "nothing" -> { }
            default -> throw new IllegalArgumentException("usage: WholeTest cluster|nothing");
        }
    }

    private static void produce(String bootstrap) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap);
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            done("create the producer");
            List<Future<RecordMetadata>> writes = new ArrayList<>();
            for (int number = 0; number < RECORDS; number++) {
                writes.add(producer.send(new ProducerRecord<>(TOPIC, Integer.toString(number))));
            }
            producer.flush();
            for (var write : writes) {
                write.get();
            }
            done("produce");
        }
    }

    private static void consume(String bootstrap) {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", "g",
            "auto.offset.reset", "earliest", "enable.auto.commit", false, "fetch.max.wait.ms", 10);
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            done("create the consumer");
            consumer.subscribe(List.of(TOPIC));
            for (int read = 0; read < RECORDS; read += consumer.poll(Duration.ofMillis(100)).count()) {
                if (System.nanoTime() - phaseBegan > PATIENCE.toNanos()) {
                    throw new IllegalStateException("only " + read + " records have arrived");
                }
            }
            done("join and read");
            consumer.commitSync();
            done("commit");
        }
    }

    private static void done(String phase) {
        long now = System.nanoTime();
        System.out.printf("%7.1f ms  %s%n", (now - phaseBegan) / 1e6, phase);
        phaseBegan = now;
    }
}
