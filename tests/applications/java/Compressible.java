import java.util.*;
import java.util.concurrent.Future;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.serialization.StringSerializer;

/** Records that compress very well: one of 6 MB, and many that repeat a schema. Arguments: BOOTSTRAP TOPIC. */
public class Compressible {
    public static void main(String[] arguments) throws Exception {
        Map<String, Object> properties = Map.of("bootstrap.servers", arguments[0], "compression.type", "zstd",
            "max.request.size", 20_000_000, "batch.size", 1_000_000, "linger.ms", 2000, "buffer.memory", 100_000_000);
        String row = "{\"sensor\":\"a\",\"value\":0,\"state\":\"idle\"},";
        try (var producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer())) {
            var sent = new ArrayList<Future<RecordMetadata>>();
            sent.add(producer.send(new ProducerRecord<>(arguments[1], 0, null, row.repeat(150_000))));
            for (int count = 0; count < 3000; count++) {
                // The producer learns how well the records compress, and then makes larger batches.
                if (count < 200) producer.flush();
                sent.add(producer.send(new ProducerRecord<>(arguments[1], 0, null, row.repeat(200) + count)));
            }
            producer.flush();
            for (var record : sent) record.get();
            System.out.println(sent.size() + " records are acknowledged");
        }
    }
}
