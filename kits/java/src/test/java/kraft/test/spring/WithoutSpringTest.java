package kraft.test.spring;

import static org.junit.jupiter.api.Assertions.assertThrows;

import kraft.test.Kafka;
import kraft.test.KafkaTest;

class WithoutSpringTest {
    @KafkaTest(combined = 1)
    void theKitWorksWithoutSpring(Kafka kafka) {
        assertThrows(ClassNotFoundException.class, () -> Class.forName("org.springframework.core.SpringVersion"));
        kafka.awaitInSync();
    }
}
