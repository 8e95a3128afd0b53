package kraft.test.spring;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import kraft.test.Kafka;
import org.opentest4j.TestAbortedException;

/** The cluster of one {@link EmbeddedKafka}, from its start to its verdict. */
final class Cluster {
    static final String BOOT_PROPERTY = "spring.kafka.bootstrap-servers";
    private static final String BROKERS_PROPERTY = "spring.embedded.kafka.brokers";
    /** The fixed ports of the clusters that run for this JVM. */
    private static final Set<Integer> HELD_PORTS = ConcurrentHashMap.newKeySet();

    private final EmbeddedKafka wanted;
    private final int port;
    private final Kafka kafka;
    private final BrokerProxy broker;
    private final Map<String, Object> properties = new HashMap<>();
    private volatile boolean isLent;
    private boolean hasEnded;
    private AssertionError verdict;

    Cluster(EmbeddedKafka wanted, UnaryOperator<String> placeholders) {
        this.wanted = wanted;
        Settings settings = new Settings(wanted, placeholders);
        port = hold(settings.port());
        try {
            kafka = start(settings);
        } catch (RuntimeException error) {
            HELD_PORTS.remove(port);
            throw error;
        }
        if (!settings.replicatesToAll()) {
            settings.topics().forEach(this::create);
        }
        broker = new BrokerProxy(new Broker(kafka, wanted, settings.topics(), this::end));
        String named = placeholders.apply(wanted.bootstrapServersProperty());
        for (String name : List.of(BROKERS_PROPERTY, named.isBlank() ? BOOT_PROPERTY : named,
            System.getProperty(BROKERS_PROPERTY + ".property", BROKERS_PROPERTY))) {
            properties.put(name, kafka.bootstrapServers());
        }
        if (!wanted.schemaRegistryProperty().isBlank()) {
            properties.put(placeholders.apply(wanted.schemaRegistryProperty()), kafka.schemaRegistryUrl());
        }
        publish();
    }

    private void create(String topic) {
        try {
            kafka.run("topics", "create", topic, "--if-not-exists", "--partitions=" + wanted.partitions(),
                "--replication-factor=" + wanted.count());
        } catch (AssertionError refusal) {
            end();
            throw new IllegalStateException(refusal.getMessage());
        }
    }

    /** Sets the system properties, which the cluster of another class may have replaced or removed. */
    synchronized void publish() {
        if (!hasEnded) {
            System.getProperties().putAll(properties);
        }
    }

    /** As with Spring's broker, a nested class without a context gets this cluster, whatever it asks for. */
    void shareWith(Class<?> nested, EmbeddedKafka own) {
        if (own != null && !own.equals(wanted)) {
            warn("@EmbeddedKafka on " + nested.getName() + " has no effect, because it shares the cluster of its enclosing class."
                + " Make it a top-level class");
        }
    }

    /** Spring's broker in KRaft mode ignores fixed ports, so working projects have several cached contexts with the same one. */
    private static int hold(int port) {
        if (port == 0 || HELD_PORTS.add(port)) {
            return port;
        }
        warn("the cluster of another test class still has port " + port + ", so this one gets a free port."
            + " If the application needs that very port, add @DirtiesContext to the classes that name it");
        return 0;
    }

    /** Kafka ignores unknown keys, and annotations often have some of clients. Only kraft knows which ones it refuses. */
    private Kafka start(Settings settings) {
        try {
            return Kafka.up(settings.arguments(port));
        } catch (IllegalStateException refusal) {
            Matcher unknown = Pattern.compile("neither Kafka nor kraft has a key '([^']*)'.*").matcher(refusal.toString());
            if (!unknown.find() || !settings.remove(unknown.group(1))) {
                throw refusal;
            }
            warn("a broker property is ignored: " + unknown.group());
            return start(settings);
        }
    }

    Map<String, Object> properties() {
        return properties;
    }

    /** The type is EmbeddedKafkaBroker, or one of its implementations. */
    Object broker(Class<?> type) {
        return broker.as(type);
    }

    /** From now on tests can break the cluster. Until then they need not pay for its repair. */
    Kafka lend() {
        isLent = true;
        return kafka;
    }

    /** Whether the verdict is about one class, so that no other may share the cluster. */
    boolean isForOneClass() {
        return wanted.chaos() || wanted.strict();
    }

    /** Explains the test's failure, which may be null, and repairs the cluster for the next test. */
    synchronized void afterTest(Throwable failure) {
        if (hasEnded) {
            return;
        }
        if (failure != null && !(failure instanceof TestAbortedException)) {
            System.err.println(kafka.diagnosis());
        }
        if (isLent && isForOneClass()) {
            kafka.restore();
        } else if (isLent) {
            kafka.conclude();
        }
    }

    synchronized void end() {
        if (hasEnded) {
            return;
        }
        hasEnded = true;
        try {
            if (isLent || isForOneClass()) {
                kafka.close();
            } else {
                // No test could break it.
                kafka.stop();
            }
        } catch (AssertionError error) {
            verdict = error;
            // A cached context ends with the JVM, when there is no test left to fail.
            warn(error.getMessage());
        } finally {
            properties.forEach(System.getProperties()::remove);
            HELD_PORTS.remove(port);
        }
    }

    /** Fails if the cluster has ended with a lost record, or with a finding under strict. */
    synchronized void throwVerdict() {
        if (verdict != null) {
            throw verdict;
        }
    }

    private static void warn(String text) {
        System.err.println("kraft: " + text);
    }
}
