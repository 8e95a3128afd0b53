import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The Java client's part in tests/interop/restarts.py. Arguments: bootstrap servers, a topic. */
record Worker(String bootstrap, String topic) {
    private static final Duration PAUSE = Duration.ofMillis(100);

    /** The work returns whether it has succeeded. An error that it throws ends the process, unless it is a passing one. */
    private static void repeat(String name, Callable<Boolean> work) {
        new Thread(() -> {
            while (true) {
                long began = System.currentTimeMillis();
                try {
                    Thread.sleep(PAUSE.toMillis());
                    if (work.call()) System.out.println(name + " " + began);
                } catch (RetriableException | ExecutionException | CommitFailedException | RebalanceInProgressException error) {
                    System.err.println(name + " " + error);
                } catch (Exception error) {
                    error.printStackTrace();
                    Runtime.getRuntime().halt(1);
                }
            }
        }).start();
    }

    private static void retried(Runnable call) {
        while (true) {
            try {
                call.run();
                return;
            } catch (TimeoutException error) {
                System.err.println(error);
            }
        }
    }

    private Map<String, Object> config(Map<String, Object> own) {
        var config = new HashMap<>(own);
        config.put("bootstrap.servers", bootstrap);
        config.put("reconnect.backoff.max.ms", 200);
        return config;
    }

    private KafkaProducer<String, String> producer(Map<String, Object> own) {
        return new KafkaProducer<>(config(own), new StringSerializer(), new StringSerializer());
    }

    private void produce() {
        var producer = producer(Map.of());
        repeat("produce", () -> {
            for (int partition = 0; partition < 3; partition++) {
                producer.send(new ProducerRecord<>(topic, partition, null, "plain")).get();
            }
            return true;
        });
    }

    private void transact() {
        var producer = producer(Map.of("transactional.id", topic));
        retried(producer::initTransactions);
        repeat("transaction", () -> {
            producer.beginTransaction();
            try {
                for (int partition = 0; partition < 3; partition++) {
                    producer.send(new ProducerRecord<>(topic, partition, null, "transactional"));
                }
                retried(producer::commitTransaction);
                return true;
            } catch (KafkaException error) {
                System.err.println("transaction " + error);
                // This throws if the error was fatal.
                retried(producer::abortTransaction);
                return false;
            }
        });
    }

    private void consume(String protocol) {
        var own = Map.<String, Object>of("group.id", topic + "-" + protocol, "group.protocol", protocol,
            "auto.offset.reset", "earliest", "enable.auto.commit", false);
        var consumer = new KafkaConsumer<>(config(own), new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
        repeat(protocol, () -> {
            if (consumer.poll(PAUSE).isEmpty()) return false;
            consumer.commitSync();
            return true;
        });
    }

    public static void main(String[] arguments) {
        var worker = new Worker(arguments[0], arguments[1]);
        worker.produce();
        worker.consume("classic");
        worker.consume("consumer");
        worker.transact();
    }
}
