package shop;

import static org.assertj.core.api.Assertions.assertThat;

import kraft.test.spring.EmbeddedKafka;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;

class MistakesTest {
    @EmbeddedKafka(brokerProperties = {"auto.offset.reset=earliest", "num.partition=3"})
    static class UnknownKeys extends PortsTest.Probe {}

    @Test
    void unknownKeysAreOnlyWarnings() {
        assertThat(Runs.errorOutput(() -> Runs.pass(UnknownKeys.class))).contains("'auto.offset.reset'", "'num.partition'");
    }

    @EmbeddedKafka
    static class Enclosing {
        @Nested
        @EmbeddedKafka(strict = true)
        class Inside {
            @Test
            void runs() {}
        }
    }

    @Test
    void anAnnotationWithoutEffectIsAWarning() {
        assertThat(Runs.errorOutput(() -> Runs.pass(Enclosing.class))).containsOnlyOnce("has no effect").contains("$Inside");
    }

    @EmbeddedKafka(brokerProperties = "num.partitions=many")
    static class WrongValue extends PortsTest.Probe {}

    @EmbeddedKafka(count = 2, ports = 9392)
    static class TooFewPorts extends PortsTest.Probe {}

    @EmbeddedKafka(brokerProperties = "listeners=PLAINTEXT://localhost:${unset}")
    static class NoNumber extends PortsTest.Probe {}

    @EmbeddedKafka(brokerProperties = "listeners=SASL_PLAINTEXT://localhost:9392")
    static class Logins extends PortsTest.Probe {}

    @EmbeddedKafka(brokerPropertiesLocation = "absent.properties")
    static class NoFile extends PortsTest.Probe {}

    @EmbeddedKafka(allow = "week-acks")
    static class UnknownKind extends PortsTest.Probe {}

    @Test
    void anErrorNamesTheMistake() {
        assertThat(Runs.failure(UnknownKind.class)).contains("invalid value 'week-acks'");
        assertThat(Runs.failure(WrongValue.class)).contains("num.partitions=many");
        assertThat(Runs.failure(TooFewPorts.class)).contains("one for each broker");
        assertThat(Runs.failure(NoNumber.class)).contains("${unset}: the port is no number");
        assertThat(Runs.failure(Logins.class)).contains("--secure");
        assertThat(Runs.failure(NoFile.class)).contains("absent.properties");
    }
}
