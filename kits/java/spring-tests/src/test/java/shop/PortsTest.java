package shop;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import kraft.test.spring.EmbeddedKafka;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.test.context.TestPropertySource;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

/** Not on 9092, where a developer's own cluster may run. */
class PortsTest {
    private static String brokers;

    abstract static class Probe {
        @Test
        void note(@Autowired EmbeddedKafkaBroker broker) {
            brokers = broker.getBrokersAsString();
        }
    }

    private static String brokersOf(Class<? extends Probe> test) {
        Runs.pass(test);
        return brokers;
    }

    @EmbeddedKafka(count = 2, ports = {9392, 9393})
    static class Attribute extends Probe {}

    @EmbeddedKafka(brokerProperties = {"listeners=PLAINTEXT://localhost:9392", "port=9399", "log.dir=target/kafka", "broker.id=0"})
    static class Listener extends Probe {}

    @EmbeddedKafka(brokerProperties = {"listeners=OUT://:9392, CONTROLLER://:9393",
        "listener.security.protocol.map=OUT:PLAINTEXT,CONTROLLER:PLAINTEXT"})
    static class NamedListener extends Probe {}

    @EmbeddedKafka(brokerProperties = "port=9392")
    static class OldKey extends Probe {}

    @Test
    void eachWayToFixAPortWorks() {
        assertThat(brokersOf(Attribute.class)).isEqualTo("127.0.0.1:9392,127.0.0.1:9393");
        assertThat(brokersOf(Listener.class)).isEqualTo("127.0.0.1:9392");
        assertThat(brokersOf(NamedListener.class)).isEqualTo("127.0.0.1:9392");
        assertThat(brokersOf(OldKey.class)).isEqualTo("127.0.0.1:9392");
    }

    @Test
    void thePortOfAnotherProgramIsAnError() throws IOException {
        try (ServerSocket other = new ServerSocket(9392, 1, InetAddress.getByName("127.0.0.1"))) {
            assertThat(Runs.failure(OldKey.class)).contains("port " + other.getLocalPort() + " is in use");
        }
        assertThat(brokersOf(OldKey.class)).isEqualTo("127.0.0.1:9392");
    }

    @EmbeddedKafka(brokerProperties = "metrics.listener=127.0.0.1:9392")
    static class Metrics extends Probe {}

    @Test
    @Timeout(value = 180, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void aTakenPortInAnotherKeyIsNotTriedForEver() throws IOException {
        try (ServerSocket other = new ServerSocket(9392, 1, InetAddress.getByName("127.0.0.1"))) {
            assertThat(Runs.failure(Metrics.class)).contains(":" + other.getLocalPort(), "in use");
        }
    }

    @SpringJUnitConfig(Object.class)
    @EmbeddedKafka(ports = 9395)
    static class Cached extends Probe {}

    @TestPropertySource(properties = "another=context")
    static class Rival extends Cached {}

    @Test
    void thePortOfACachedContextIsReplaced() {
        assertThat(brokersOf(Cached.class)).endsWith(":9395");
        assertThat(Runs.errorOutput(() -> assertThat(brokersOf(Rival.class)).doesNotEndWith(":9395"))).contains("@DirtiesContext");
    }
}
