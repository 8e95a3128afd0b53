package kraft.test;

import java.lang.annotation.ElementType;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * A test with a cluster of its own, which it gets as a parameter of type {@link Kafka}. The test fails if the cluster
 * has lost an acknowledged record.
 */
@Test
@Target(ElementType.METHOD)
@Retention(RetentionPolicy.RUNTIME)
@ExtendWith(KafkaExtension.class)
public @interface KafkaTest {
    /** Names, or "NAME:PARTITIONS". */
    String[] topics() default {};

    /** The number of nodes, each broker and controller. */
    int combined() default 3;

    /** Keys of every node's configuration, as "KEY=VALUE". */
    String[] config() default {};

    /** The path of a file of {@link Kafka#save}, or of a directory of TOPIC.jsonl files. */
    String fixture() default "";

    /** Files that are registered at the start, as "SUBJECT=FILE". */
    String[] schemas() default {};

    /** Observe the clients, for {@link Kafka#findings}. */
    boolean report() default false;

    /** Break the cluster where the clients work. */
    boolean chaos() default false;

    /** Fail at the end if the report has a finding other than a note. */
    boolean strict() default false;
}
