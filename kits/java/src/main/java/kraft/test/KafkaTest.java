package kraft.test;

import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * A test with a cluster of its own, which it gets as a parameter of type {@link Kafka}. The test fails if the cluster
 * has lost an acknowledged record.
 *
 * <p>On a class, all its tests share one cluster. It is restored after each test, and concluded after the last one.
 */
@Test
@Inherited
@Target({ElementType.METHOD, ElementType.TYPE})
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

    /** The path of a file of {@code kraft export}, with topics, ACLs and quotas. */
    String apply() default "";

    /** Files that are registered at the start, as "SUBJECT=FILE". */
    String[] schemas() default {};

    /** Observe the clients, for {@link Kafka#findings}. */
    boolean report() default false;

    /** Break the cluster where the clients work. */
    boolean chaos() default false;

    /** Fail at the end if the report has a finding other than a note. */
    boolean strict() default false;

    /** Chooses the order of the faults of {@link #chaos}. The default is a random one. */
    long seed() default -1;

    /** Kinds of findings that become notes, such as "weak-acks". With "acknowledged-loss" the test may lose records. */
    String[] allow() default {};

    /** TLS and logins. Clients connect with {@link Kafka#properties}. */
    boolean secure() default false;

    /** More arguments of {@code kraft up}. */
    String[] arguments() default {};

    /** Share the cluster with all tests of this JVM whose annotation is equal. */
    boolean wholeRun() default false;
}
