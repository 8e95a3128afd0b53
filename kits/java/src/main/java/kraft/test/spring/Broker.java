package kraft.test.spring;

import java.time.Duration;
import java.util.Arrays;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.function.Function;
import kraft.test.Kafka;
import org.apache.kafka.clients.admin.AdminClient;
import org.apache.kafka.clients.admin.CreateTopicsOptions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.springframework.kafka.test.core.BrokerAddress;

/** The methods of Spring's EmbeddedKafkaBroker. {@link BrokerProxy} finds the public ones by their signatures. */
final class Broker {
    /** Longer than a consumer's session, so that a member that an earlier test has left behind can expire. */
    private static final Duration ASSIGNMENT_LIMIT = Duration.ofMinutes(1);

    private final Kafka kafka;
    private final EmbeddedKafka wanted;
    private final Runnable end;
    private final Set<String> topics = ConcurrentHashMap.newKeySet();
    private volatile int adminTimeoutSeconds;

    Broker(Kafka kafka, EmbeddedKafka wanted, List<String> topics, Runnable end) {
        this.kafka = kafka;
        this.wanted = wanted;
        this.end = end;
        this.topics.addAll(topics);
        this.adminTimeoutSeconds = wanted.adminTimeout();
    }

    public String getBrokersAsString() {
        return kafka.bootstrapServers();
    }

    public BrokerAddress[] getBrokerAddresses() {
        return Arrays.stream(getBrokersAsString().split(",")).map(BrokerAddress::fromAddress).toArray(BrokerAddress[]::new);
    }

    public BrokerAddress getBrokerAddress(int index) {
        return getBrokerAddresses()[index];
    }

    public int getPartitionsPerTopic() {
        return wanted.partitions();
    }

    public Set<String> getTopics() {
        return new HashSet<>(topics);
    }

    public void destroy() {
        end.run();
    }

    public void adminTimeout(int seconds) {
        adminTimeoutSeconds = seconds;
    }

    public void setAdminTimeout(int seconds) {
        adminTimeout(seconds);
    }

    public <T> T doWithAdminFunction(Function<AdminClient, T> work) {
        try (AdminClient admin = AdminClient.create(Map.of("bootstrap.servers", getBrokersAsString()))) {
            return work.apply(admin);
        }
    }

    public void doWithAdmin(java.util.function.Consumer<AdminClient> work) {
        doWithAdminFunction(admin -> {
            work.accept(admin);
            return null;
        });
    }

    public void addTopics(String... names) {
        throwAny(addTopicsWithResults(names));
    }

    public void addTopics(NewTopic... added) {
        throwAny(addTopicsWithResults(added));
    }

    public Map<String, Exception> addTopicsWithResults(String... names) {
        return create(Arrays.stream(names).map(name -> new NewTopic(name, wanted.partitions(), (short) wanted.count())).toList());
    }

    public Map<String, Exception> addTopicsWithResults(NewTopic... added) {
        for (NewTopic topic : added) {
            if (topics.contains(topic.name()) || topic.replicationFactor() > wanted.count()) {
                throw new IllegalArgumentException("cannot add " + topic + ": "
                    + (topics.contains(topic.name()) ? "it exists already" : "it has more replicas than there are brokers"));
            }
        }
        return create(List.of(added));
    }

    /** Returns each topic's error, or null for it. */
    private Map<String, Exception> create(List<NewTopic> added) {
        CreateTopicsOptions options = new CreateTopicsOptions().timeoutMs(adminTimeoutSeconds * 1000);
        Map<String, Exception> errors = new HashMap<>();
        doWithAdmin(admin -> admin.createTopics(added, options).values().forEach((name, created) -> {
            // Also after an error: this is how a test gets to consume a topic that its application has created.
            topics.add(name);
            try {
                created.get();
                errors.put(name, null);
            } catch (ExecutionException error) {
                errors.put(name, error);
            } catch (InterruptedException error) {
                Thread.currentThread().interrupt();
                errors.put(name, error);
            }
        }));
        return errors;
    }

    private static void throwAny(Map<String, Exception> errors) {
        for (Exception error : errors.values()) {
            if (error != null) {
                throw new KafkaException(error);
            }
        }
    }

    public void consumeFromAllEmbeddedTopics(Consumer<?, ?> consumer) {
        consumeFromAllEmbeddedTopics(consumer, false);
    }

    public void consumeFromAllEmbeddedTopics(Consumer<?, ?> consumer, boolean fromEnd) {
        consumeFromEmbeddedTopics(consumer, fromEnd, topics.toArray(String[]::new));
    }

    public void consumeFromAnEmbeddedTopic(Consumer<?, ?> consumer, String name) {
        consumeFromEmbeddedTopics(consumer, false, name);
    }

    public void consumeFromAnEmbeddedTopic(Consumer<?, ?> consumer, boolean fromEnd, String name) {
        consumeFromEmbeddedTopics(consumer, fromEnd, name);
    }

    public void consumeFromEmbeddedTopics(Consumer<?, ?> consumer, String... names) {
        consumeFromEmbeddedTopics(consumer, false, names);
    }

    public void consumeFromEmbeddedTopics(Consumer<?, ?> consumer, boolean fromEnd, String... names) {
        if (!topics.containsAll(List.of(names))) {
            throw new IllegalStateException("cannot consume " + List.of(names) + ": the embedded topics are " + topics
                + ". Name the others in @EmbeddedKafka(topics = ...), or in addTopics");
        }
        Membership membership = new Membership();
        consumer.subscribe(List.of(names), membership);
        long began = System.nanoTime();
        while (!membership.hasJoined) {
            if (System.nanoTime() - began > ASSIGNMENT_LIMIT.toNanos()) {
                throw new IllegalStateException("the consumer of " + List.of(names) + " has not joined its group in a minute."
                    + " Close the group's earlier consumers, or use another group");
            }
            consumer.poll(Duration.ofMillis(20));
        }
        if (fromEnd) {
            consumer.seekToEnd(consumer.assignment());
            // Otherwise the next poll would look the end up, and miss what the test sends until then.
            consumer.assignment().forEach(consumer::position);
        } else {
            consumer.seekToBeginning(consumer.assignment());
        }
    }

    @Override
    public String toString() {
        return "kraft at " + getBrokersAsString();
    }

    /** The consumer's assignment cannot tell this: it may be empty, or that of an earlier subscription. */
    private static final class Membership implements ConsumerRebalanceListener {
        private boolean hasJoined;

        @Override
        public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
            hasJoined = true;
        }

        @Override
        public void onPartitionsRevoked(Collection<TopicPartition> partitions) {}
    }
}
