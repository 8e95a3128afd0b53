package shop;

import static org.assertj.core.api.Assertions.assertThat;

import kraft.test.Kafka;
import org.junit.jupiter.api.Test;
import org.springframework.context.ApplicationContext;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

/** spring.sh also runs this without the jars of spring-kafka and Kafka. */
@SpringJUnitConfig(Object.class)
class WithoutKafkaTest {
    @Test
    void aContextWithoutTheAnnotationHasNoCluster(ApplicationContext context) {
        assertThat(context.getBeanNamesForType(Kafka.class)).isEmpty();
    }
}
