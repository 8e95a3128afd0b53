package shop;

import java.util.Map;
import java.util.UUID;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.utils.KafkaTestUtils;

final class Clients {
    private Clients() {}

    static void send(EmbeddedKafkaBroker broker, String value, String acks) {
        Map<String, Object> keys = KafkaTestUtils.producerProps(broker);
        keys.put("acks", acks);
        try (KafkaProducer<Integer, String> producer = new KafkaProducer<>(keys)) {
            producer.send(new ProducerRecord<>("orders", value));
        }
    }

    static Consumer<String, String> consumer(EmbeddedKafkaBroker broker) {
        return new KafkaConsumer<>(Map.of("bootstrap.servers", broker.getBrokersAsString(), "group.id", "g" + UUID.randomUUID()),
            new StringDeserializer(), new StringDeserializer());
    }
}
