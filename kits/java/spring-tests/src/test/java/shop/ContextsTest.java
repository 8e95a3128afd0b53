package shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;
import kraft.test.Kafka;
import kraft.test.spring.EmbeddedKafka;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.DisposableBean;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.core.annotation.AliasFor;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

class ContextsTest {
    private static final List<String> SEEN = new ArrayList<>();

    ContextsTest() {
        SEEN.clear();
    }

    @SpringJUnitConfig(Object.class)
    @EmbeddedKafka(topics = "cached")
    static class Cached {
        @Autowired EmbeddedKafkaBroker broker;

        @Test
        void note(@Value("${spring.kafka.bootstrap-servers}") String address) {
            assertThat(address).isEqualTo(broker.getBrokersAsString());
            assertThat(System.getProperty("spring.embedded.kafka.brokers")).isEqualTo(address);
            SEEN.add(address);
        }
    }

    static class Heir extends Cached {
        @Nested
        class Inside {
            @Test
            void note(@Autowired EmbeddedKafkaBroker inner) {
                SEEN.add(inner.getBrokersAsString());
            }
        }
    }

    @Retention(RetentionPolicy.RUNTIME)
    @EmbeddedKafka
    @interface ShopTest {
        @AliasFor(annotation = EmbeddedKafka.class, attribute = "value")
        int brokers();
    }

    @ShopTest(brokers = 2)
    static class Composed extends Cached {}

    @Test
    void equalAnnotationsShareAClusterAndKeepItsAddress() {
        Runs.pass(Cached.class, Composed.class, Heir.class);
        assertThat(SEEN.remove(1).split(",")).hasSize(2);
        assertThat(SEEN).hasSize(3).containsOnly(SEEN.get(0));
    }

    static class Farewell implements DisposableBean {
        @Value("${spring.embedded.kafka.brokers}") String address;

        @Override
        public void destroy() throws IOException {
            connect(address);
            SEEN.add(address);
        }
    }

    @SpringJUnitConfig(Farewell.class)
    @EmbeddedKafka
    @DirtiesContext(classMode = DirtiesContext.ClassMode.AFTER_EACH_TEST_METHOD)
    static class Dirty {
        @RepeatedTest(2)
        void findsAnEmptyCluster(@Autowired Kafka kafka) {
            kafka.run("topics", "create", "once");
        }
    }

    @Test
    void aDirtyContextEndsItsClusterAfterItsBeans() {
        Runs.pass(Dirty.class);
        assertThat(SEEN).hasSize(2).allSatisfy(ended -> assertThatThrownBy(() -> connect(ended)).isInstanceOf(IOException.class));
        assertThat(System.getProperty("spring.kafka.bootstrap-servers")).isNull();
    }

    private static void connect(String address) throws IOException {
        new Socket("127.0.0.1", Integer.parseInt(address.split(":")[1])).close();
    }
}
