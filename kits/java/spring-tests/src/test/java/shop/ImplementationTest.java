package shop;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import kraft.test.spring.EmbeddedKafka;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.kafka.test.EmbeddedKafkaKraftBroker;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

@SpringJUnitConfig(Object.class)
@EmbeddedKafka
class ImplementationTest {
    @Autowired EmbeddedKafkaKraftBroker broker;

    @Test
    void springsClassCanBeInjectedButHasNoServers() {
        broker.doWithAdmin(admin -> assertThat(admin.describeCluster().nodes().toCompletionStage().toCompletableFuture().join())
            .hasSize(1));
        assertThatThrownBy(broker::getCluster).hasMessageContaining("Inject kraft.test.Kafka");
    }
}
