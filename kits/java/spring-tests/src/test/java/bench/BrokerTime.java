package bench;

import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.admin.Admin;
import org.springframework.test.annotation.DirtiesContext.HierarchyMode;
import org.springframework.test.context.ContextConfiguration;
import org.springframework.test.context.TestContext;
import org.springframework.test.context.TestContextManager;

/** For tests/bench/spring.py: prints the seconds to open and close a context that has only a broker, twice. */
public final class BrokerTime {
    @ContextConfiguration(classes = Object.class)
    static class Empty {}

    @kraft.test.spring.EmbeddedKafka(topics = {"orders", "payments"})
    static class Kraft extends Empty {}

    @org.springframework.kafka.test.context.EmbeddedKafka(topics = {"orders", "payments"})
    static class Spring extends Empty {}

    private BrokerTime() {}

    public static void main(String[] arguments) throws Exception {
        // Loading Spring itself is not the broker's part.
        new TestContextManager(Empty.class).getTestContext().getApplicationContext();
        Class<?> test = Map.of("kraft", Kraft.class, "spring", Spring.class).get(arguments[0]);
        System.out.println("seconds " + seconds(test) + " " + seconds(test));
        // Apache Kafka may leave threads behind.
        System.exit(0);
    }

    private static double seconds(Class<?> test) throws Exception {
        TestContext context = new TestContextManager(test).getTestContext();
        long began = System.nanoTime();
        String brokers = context.getApplicationContext().getEnvironment().getProperty("spring.embedded.kafka.brokers");
        long start = System.nanoTime() - began;
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", brokers))) {
            admin.describeTopics(Set.of("orders", "payments")).allTopicNames().get();
        }
        began = System.nanoTime();
        context.markApplicationContextDirty(HierarchyMode.EXHAUSTIVE);
        return (start + System.nanoTime() - began) / 1e9;
    }
}
