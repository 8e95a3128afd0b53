package shop;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Method;
import kraft.test.Kafka;
import kraft.test.spring.EmbeddedKafka;
import org.junit.jupiter.api.Test;
import org.junit.platform.launcher.core.LauncherFactory;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.core.env.Environment;
import org.springframework.kafka.config.KafkaListenerEndpointRegistry;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.utils.ContainerTestUtils;
import org.springframework.test.annotation.DirtiesContext;

@SpringBootTest(properties = {"topic=orders", "largest=123456", "file=broker", "default=4",
    "spring.kafka.bootstrap-servers=${spring.embedded.kafka.brokers}"})
@EmbeddedKafka(topics = "${topic}", partitions = 3, bootstrapServersProperty = "shop.brokers",
    brokerProperties = {"num.partitions: ${default}", ""}, brokerPropertiesLocation = "classpath:${file}.properties",
    fixture = "src/test/resources/fixture", schemas = "notes-value=src/test/resources/order.avsc",
    schemaRegistryProperty = "shop.registry", apply = "src/test/resources/kafka.yaml")
@DirtiesContext
class AttributesTest {
    @Autowired EmbeddedKafkaBroker broker;
    @Autowired Kafka kafka;

    @Test
    void eachAttributeOfSpringIsThereWithItsDefault() throws NoSuchMethodException {
        for (Method theirs : org.springframework.kafka.test.context.EmbeddedKafka.class.getDeclaredMethods()) {
            Method ours = EmbeddedKafka.class.getMethod(theirs.getName());
            // Spring has changed this default between its versions.
            if (!ours.getName().equals("kraft")) {
                assertThat(ours.getDefaultValue()).as(ours.getName()).isEqualTo(theirs.getDefaultValue());
            }
        }
    }

    @Test
    void theVersionOfJUnitIsThatOfBoot() {
        // The launcher is no dependency of the kit. Before JUnit 6 its major version is 1.
        String ofBoot = LauncherFactory.class.getPackage().getImplementationVersion().replaceFirst("^1", "5");
        assertThat(Test.class.getPackage().getImplementationVersion()).isEqualTo(ofBoot);
    }

    @Test
    void aListenerGetsAllPartitions(@Autowired KafkaListenerEndpointRegistry listeners) {
        assertThat(broker.getTopics()).containsExactly("orders");
        ContainerTestUtils.waitForAssignment(listeners.getListenerContainer("shop"), broker.getPartitionsPerTopic());
    }

    @Test
    void propertiesNameTheCluster(@Autowired Environment environment) {
        assertThat(environment.getProperty("shop.brokers")).isEqualTo(kafka.bootstrapServers());
        assertThat(environment.getProperty("shop.registry")).isEqualTo(kafka.schemaRegistryUrl());
        assertThat(System.getProperty("spring.embedded.kafka.brokers")).isEqualTo(kafka.bootstrapServers());
    }

    @Test
    void theAnnotationsKeysWinOverThoseOfTheFile() {
        assertThat(kafka.run("configs", "describe", "broker", "1"))
            .containsPattern("num.partitions\\W+4").containsPattern("message.max.bytes\\W+123456");
    }

    @Test
    void theFixtureAndTheSchemasAreLoaded() {
        assertThat(kafka.run("consume", "orders", "--from-beginning", "--exit-at-end")).contains("saved");
        assertThat(kafka.run("schemas", "list")).contains("notes-value");
    }

    @Test
    void theFileOfTopicsIsApplied() {
        assertThat(kafka.run("export", "--topics", "invoices")).contains("partitions: 5", "replication_factor: 1");
    }
}
