package shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.Map;
import kraft.test.Kafka;
import kraft.test.spring.EmbeddedKafka;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.Consumer;
import org.apache.kafka.common.errors.TopicExistsException;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.condition.EmbeddedKafkaCondition;
import org.springframework.kafka.test.utils.KafkaTestUtils;

@EmbeddedKafka(topics = "orders")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class WithoutContextTest {
    private final EmbeddedKafkaBroker broker = EmbeddedKafkaCondition.getBroker();

    @Test
    void aConsumerStartsAtTheBeginningOrAtTheEnd() {
        Clients.send(broker, "old", "all");
        try (Consumer<String, String> all = Clients.consumer(broker); Consumer<String, String> late = Clients.consumer(broker)) {
            broker.consumeFromAllEmbeddedTopics(all);
            assertThat(KafkaTestUtils.getSingleRecord(all, "orders").value()).isEqualTo("old");
            broker.consumeFromAnEmbeddedTopic(late, true, "orders");
            assertThat(late.assignment()).hasSize(2);
            Clients.send(broker, "new", "all");
            assertThat(KafkaTestUtils.getSingleRecord(late, "orders").value()).isEqualTo("new");
            assertThatThrownBy(() -> broker.consumeFromAnEmbeddedTopic(all, "other")).hasMessageContaining("addTopics");
        }
    }

    @Test
    void topicsAreAddedOnce() {
        broker.addTopics(new NewTopic("added", 5, (short) 1));
        Map<String, Exception> results = broker.addTopicsWithResults("added", "further");
        assertThat(results).containsEntry("further", null);
        assertThat(results.get("added")).hasCauseInstanceOf(TopicExistsException.class);
        assertThat(broker.getTopics()).containsExactlyInAnyOrder("orders", "added", "further");
        assertThatThrownBy(() -> broker.addTopics("added")).hasRootCauseInstanceOf(TopicExistsException.class);
        assertThatThrownBy(() -> broker.addTopics(new NewTopic("wide", 1, (short) 2))).hasMessageContaining("more replicas");
    }

    @Nested
    class Inside {
        @RepeatedTest(2)
        void sharesTheCluster(EmbeddedKafkaBroker same, Kafka kafka) {
            assertThat(same.getBrokersAsString()).isEqualTo(broker.getBrokersAsString()).isEqualTo(kafka.bootstrapServers());
        }
    }
}
