package kraft.test.spring;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.core.annotation.AliasFor;
import org.springframework.test.context.aot.DisabledInAotMode;

/**
 * Replaces the annotation of this name in spring-kafka-test, which stays a dependency: change the import.
 *
 * <p>A Spring context gets a cluster that lives as long as it does, with an {@code EmbeddedKafkaBroker} and a
 * {@link kraft.test.Kafka} as beans. A JUnit class without a context gets these as parameters. With a context, all texts
 * may contain its placeholders.
 */
@Documented
@Inherited
@DisabledInAotMode
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@ExtendWith(ClusterExtension.class)
public @interface EmbeddedKafka {
    /** The same as {@link #count}. */
    @AliasFor("count")
    int value() default 1;

    /** The number of brokers, at most 7, and of each topic's replicas. The brokers' ids begin with 1. */
    @AliasFor("value")
    int count() default 1;

    /** Topics that exist at the start. */
    String[] topics() default {};

    /** The partitions of these topics, and the default of {@code num.partitions}. */
    int partitions() default 2;

    /** Consecutive ports, one for each broker. 0 means any free ones. */
    int[] ports() default {0};

    /** Keys of every broker's configuration, as lines of a properties file. */
    String[] brokerProperties() default {};

    /** A resource with further keys, such as "classpath:broker.properties". {@link #brokerProperties} wins over it. */
    String brokerPropertiesLocation() default "";

    /** The property that gets the brokers' addresses, beside {@code spring.embedded.kafka.brokers}. */
    String bootstrapServersProperty() default Cluster.BOOT_PROPERTY;

    /** The default of {@code controlled.shutdown.enable}. */
    boolean controlledShutdown() default false;

    /** The seconds that {@code addTopics} waits. */
    int adminTimeout() default 10;

    /** Has no effect: there is never a ZooKeeper. */
    boolean kraft() default true;

    /** Has no effect. */
    int zookeeperPort() default 0;

    /** Has no effect. */
    int zkConnectionTimeout() default 18_000;

    /** Has no effect. */
    int zkSessionTimeout() default 18_000;

    /** The path of a file of {@link kraft.test.Kafka#save}, or of a directory of TOPIC.jsonl files. */
    String fixture() default "";

    /** The path of a file of {@code kraft export}, with topics, ACLs and quotas. */
    String apply() default "";

    /** Files that are registered at the start, as "SUBJECT=FILE". */
    String[] schemas() default {};

    /** A property that gets the schema registry's URL, such as "spring.kafka.properties.schema.registry.url". */
    String schemaRegistryProperty() default "";

    /** Observe the clients, for {@link kraft.test.Kafka#findings}. */
    boolean report() default false;

    /** Break the cluster where the clients work. The context ends with the class. */
    boolean chaos() default false;

    /** Chooses the order of the faults of {@link #chaos}. -1 means a random one. */
    long seed() default -1;

    /** Fail the class if the report has a finding other than a note. The context ends with the class. */
    boolean strict() default false;

    /** Kinds of findings that {@link #strict} accepts, such as "weak-acks". With "acknowledged-loss" the test may lose records. */
    String[] allow() default {};
}
