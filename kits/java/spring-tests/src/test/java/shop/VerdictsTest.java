package shop;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import kraft.test.Kafka;
import kraft.test.spring.EmbeddedKafka;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.TestExecutionListeners;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;
import org.springframework.test.context.support.DependencyInjectionTestExecutionListener;

class VerdictsTest {
    @SpringJUnitConfig(Object.class)
    @EmbeddedKafka(topics = "orders")
    static class Outage {
        @RepeatedTest(2)
        void endsWithoutABroker(@Autowired Kafka kafka) {
            assertThat(kafka.run("topics", "list")).contains("orders");
            kafka.run("kill", "1", "--stay-down");
        }
    }

    @EmbeddedKafka(topics = "orders", strict = true, allow = "weak-acks", count = 3)
    static class Forgiven extends CarelessInContext {
        @RepeatedTest(2)
        void endsWithoutBrokers(@Autowired Kafka kafka) {
            assertThat(kafka.run("topics", "list")).contains("orders");
            kafka.run("kill", "1", "2", "3", "--stay-down");
        }
    }

    @Test
    void aStrictClassMayHaveAllowedFindingsAndOutages() {
        Runs.pass(Forgiven.class);
    }

    @Test
    void theClusterIsRepairedBetweenTests() {
        Runs.pass(Outage.class);
    }

    @EmbeddedKafka(count = 3, topics = "orders", strict = true)
    static class Careless {
        @Test
        void sends(@Autowired EmbeddedKafkaBroker broker) {
            Clients.send(broker, "order", "1");
        }
    }

    @SpringJUnitConfig(Object.class)
    static class CarelessInContext extends Careless {}

    @DirtiesContext(classMode = DirtiesContext.ClassMode.AFTER_EACH_TEST_METHOD)
    static class CarelessAndDirty extends CarelessInContext {}

    @Test
    void aFindingFailsAStrictClass() {
        for (Class<?> test : List.of(Careless.class, CarelessInContext.class, CarelessAndDirty.class)) {
            assertThat(Runs.failure(test)).contains("weak-acks");
        }
    }

    @TestExecutionListeners(DependencyInjectionTestExecutionListener.class)
    static class CarelessWithOwnListeners extends CarelessInContext {}

    @Test
    void ownListenersDoNotSwitchStrictOff() {
        assertThat(Runs.failure(CarelessWithOwnListeners.class)).contains("MERGE_WITH_DEFAULTS");
    }

    @SpringJUnitConfig(Object.class)
    @EmbeddedKafka(count = 3, topics = "orders", report = true)
    @DirtiesContext
    static class Failing {
        @Test
        void fails(@Autowired EmbeddedKafkaBroker broker) {
            Clients.send(broker, "order", "1");
            throw new AssertionError("its own");
        }
    }

    @EmbeddedKafka(count = 3, topics = "orders", chaos = true, seed = 424242)
    static class FailingInChaos extends Failing {}

    @Test
    void aFailedTestShowsTheSeedOfItsChaos() {
        assertThat(Runs.errorOutput(() -> Runs.failure(FailingInChaos.class))).contains("424242");
    }

    @Test
    void aFailedTestShowsTheFindings() {
        assertThat(Runs.errorOutput(() -> assertThat(Runs.failure(Failing.class)).isEqualTo("its own"))).contains("weak-acks");
    }
}
