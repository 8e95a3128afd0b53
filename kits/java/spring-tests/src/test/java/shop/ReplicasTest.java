package shop;

import static org.assertj.core.api.Assertions.assertThat;

import kraft.test.Kafka;
import kraft.test.spring.EmbeddedKafka;
import org.junit.jupiter.api.Test;

@EmbeddedKafka(count = 3, topics = "orders", brokerProperties = "default.replication.factor=1")
class ReplicasTest {
    @Test
    void onlyLaterTopicsHaveTheDefaultReplicationFactor(Kafka kafka) {
        kafka.run("topics", "create", "later");
        assertThat(kafka.run("topics", "list")).containsPattern("orders +2 +3 ").containsPattern("later +2 +1 ");
    }
}
