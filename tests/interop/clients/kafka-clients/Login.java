import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.errors.GroupAuthorizationException;
import org.apache.kafka.common.errors.SaslAuthenticationException;
import org.apache.kafka.common.errors.TopicAuthorizationException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Apache Kafka's Java client logs in. See logins.py. */
class Login {
    static KafkaProducer<String, String> producer(Map<String, Object> config) {
        return new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
    }

    /** Writes records, and reads them in a group. */
    static void use(Map<String, Object> config, String topic, String name) throws Exception {
        List<String> values = new ArrayList<>();
        try (var producer = producer(config)) {
            for (int number = 0; number < 10; number++) {
                values.add(name + " " + number);
                producer.send(new ProducerRecord<>(topic, name + " " + number)).get();
            }
        }
        config.putAll(Map.of("group.id", name, "auto.offset.reset", "earliest"));
        try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(topic));
            while (!values.isEmpty())
                consumer.poll(Duration.ofMillis(100)).forEach(record -> values.remove(record.value()));
        }
    }

    /** Writes on the same connections after their logins have expired. */
    static void stay(Map<String, Object> config, String topic, String name) throws Exception {
        try (var producer = producer(config)) {
            for (long until = System.nanoTime() + 5_000_000_000L; System.nanoTime() < until; ) {
                producer.send(new ProducerRecord<>(topic, name)).get();
                Thread.sleep(100);
            }
            Map<String, Object> counts = new HashMap<>();
            producer.metrics().forEach((metric, value) -> counts.put(metric.name(), value.metricValue()));
            double renewed = (double) counts.get("successful-reauthentication-total");
            double failed = (double) counts.get("failed-reauthentication-total");
            if (renewed == 0 || failed > 0) throw new AssertionError(renewed + " renewed, " + failed + " failed");
        }
    }

    static void usePassword(Map<String, Object> config) {
        String module = config.get("sasl.mechanism").equals("PLAIN") ? "plain.Plain" : "scram.Scram";
        config.put("sasl.jaas.config", String.format(
            "org.apache.kafka.common.security.%sLoginModule required username=\"%s\" password=\"%s\";",
            module, config.remove("sasl.username"), config.remove("sasl.password")));
    }

    static void useToken(Map<String, Object> config) throws Exception {
        Path directory = Path.of((String) config.get("ssl.ca.location")).getParent();
        Path file = Files.createTempFile(directory, "token", "");
        String url = "file:" + Files.writeString(file, (String) config.remove("sasl.password"));
        String classes = "org.apache.kafka.common.security.oauthbearer.OAuthBearerLogin";
        System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", url);
        System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.files", file.toString());
        config.put("sasl.oauthbearer.token.endpoint.url", url);
        config.put("sasl.jaas.config", classes + "Module required;");
        config.put("sasl.login.callback.handler.class", classes + "CallbackHandler");
    }

    static Map<String, Object> config(String[] words) throws Exception {
        Map<String, Object> config = new HashMap<>();
        for (int word = 3; word < words.length; word++) {
            String[] parts = words[word].split("=", 2);
            config.put(parts[0], parts[1]);
        }
        if (config.get("sasl.mechanism").equals("OAUTHBEARER")) useToken(config);
        else usePassword(config);
        config.put("ssl.truststore.type", "PEM");
        config.put("ssl.truststore.location", config.remove("ssl.ca.location"));
        return config;
    }

    public static void main(String[] arguments) throws Exception {
        for (var lines = new Scanner(System.in); lines.hasNextLine(); ) {
            String[] words = lines.nextLine().split("\t");
            try {
                if (words[0].equals("use")) use(config(words), words[1], words[2]);
                else stay(config(words), words[1], words[2]);
                System.out.println("ok");
            } catch (Exception failure) {
                Throwable cause = failure instanceof ExecutionException ? failure.getCause() : failure;
                if (cause instanceof SaslAuthenticationException) System.out.println("login refused");
                else if (cause instanceof TopicAuthorizationException) System.out.println("topic refused");
                else if (cause instanceof GroupAuthorizationException) System.out.println("group refused");
                else throw failure;
            }
        }
    }
}
