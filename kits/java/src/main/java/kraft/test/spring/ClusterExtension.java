package kraft.test.spring;

import java.lang.reflect.Field;
import java.util.function.UnaryOperator;
import kraft.test.Kafka;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.jupiter.api.extension.TestInstanceFactoryContext;
import org.junit.jupiter.api.extension.TestInstancePreConstructCallback;
import org.junit.platform.commons.support.AnnotationSupport;
import org.springframework.context.ApplicationContext;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.kafka.test.condition.EmbeddedKafkaCondition;
import org.springframework.test.context.junit.jupiter.SpringExtension;
import org.springframework.util.ReflectionUtils;

/** Runs the cluster of a JUnit class that has no Spring context. Its nested classes share it. */
final class ClusterExtension
    implements BeforeAllCallback, TestInstancePreConstructCallback, ParameterResolver, AfterEachCallback, AfterAllCallback {
    private static final Namespace CLUSTERS = Namespace.create(ClusterExtension.class);

    @Override
    public void beforeAll(ExtensionContext test) {
        start(test);
        if (cluster(test) != null && !hasSpringContext(test)) {
            cluster(test).shareWith(test.getRequiredTestClass(), annotation(test));
        }
    }

    private static EmbeddedKafka annotation(ExtensionContext test) {
        return AnnotatedElementUtils.findMergedAnnotation(test.getRequiredTestClass(), EmbeddedKafka.class);
    }

    private static void start(ExtensionContext test) {
        if (cluster(test) != null || hasSpringContext(test)) {
            return;
        }
        EmbeddedKafka wanted = annotation(test);
        if (wanted != null) {
            Cluster cluster = new Cluster(wanted, UnaryOperator.identity());
            test.getStore(CLUSTERS).put(Cluster.class, cluster);
            currentBroker().set(cluster.broker(EmbeddedKafkaBroker.class));
        }
    }

    /** With Lifecycle.PER_CLASS the instance is made before beforeAll. */
    @Override
    public void preConstructTestInstance(TestInstanceFactoryContext factory, ExtensionContext test) {
        start(test);
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext test) {
        Class<?> type = parameter.getParameter().getType();
        return cluster(test) != null && (type == Kafka.class || EmbeddedKafkaBroker.class.isAssignableFrom(type));
    }

    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext test) {
        Class<?> type = parameter.getParameter().getType();
        return type == Kafka.class ? cluster(test).lend() : cluster(test).broker(type);
    }

    @Override
    public void afterEach(ExtensionContext test) {
        if (cluster(test) != null) {
            cluster(test).afterTest(test.getExecutionException().orElse(null));
        } else if (hasSpringContext(test) && !ClusterListener.SERVED.contains(test.getRequiredTestClass())) {
            checkInPlaceOfListener(test);
        }
    }

    private static void checkInPlaceOfListener(ExtensionContext test) {
        ApplicationContext context = SpringExtension.getApplicationContext(test);
        if (!context.containsBean(ClusterBeans.CLUSTER)) {
            return;
        }
        Cluster cluster = context.getBean(ClusterBeans.CLUSTER, Cluster.class);
        cluster.afterTest(test.getExecutionException().orElse(null));
        if (cluster.isForOneClass()) {
            throw new IllegalStateException("strict and chaos get no verdict: give @TestExecutionListeners mergeMode = MERGE_WITH_DEFAULTS");
        }
    }

    @Override
    public void afterAll(ExtensionContext test) {
        // Unlike get, remove does not look in the stores of enclosing classes.
        Cluster cluster = test.getStore(CLUSTERS).remove(Cluster.class, Cluster.class);
        if (cluster != null) {
            currentBroker().remove();
            cluster.end();
            cluster.throwVerdict();
        }
    }

    private static Cluster cluster(ExtensionContext test) {
        return test.getStore(CLUSTERS).get(Cluster.class, Cluster.class);
    }

    private static boolean hasSpringContext(ExtensionContext test) {
        for (ExtendWith extensions : AnnotationSupport.findRepeatableAnnotations(test.getTestClass(), ExtendWith.class)) {
            for (Class<?> extension : extensions.value()) {
                if (SpringExtension.class.isAssignableFrom(extension)) {
                    return true;
                }
            }
        }
        return test.getParent().filter(ClusterExtension::hasSpringContext).isPresent();
    }

    /** What EmbeddedKafkaCondition.getBroker() returns. It has no setter. Should Spring rename it, only that method is lost. */
    @SuppressWarnings("unchecked")
    private static ThreadLocal<Object> currentBroker() {
        Field field = ReflectionUtils.findField(EmbeddedKafkaCondition.class, "BROKERS", ThreadLocal.class);
        if (field == null) {
            return new ThreadLocal<>();
        }
        ReflectionUtils.makeAccessible(field);
        return (ThreadLocal<Object>) ReflectionUtils.getField(field, null);
    }
}
