package kraft.test.spring;

import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.springframework.core.Ordered;
import org.springframework.test.annotation.DirtiesContext.HierarchyMode;
import org.springframework.test.context.TestContext;
import org.springframework.test.context.TestExecutionListener;

/** Tells the cluster of a context when tests end. Spring makes one listener for each test class. */
final class ClusterListener implements TestExecutionListener, Ordered {
    /** A class with TestExecutionListeners of its own may be missing here. */
    static final Set<Class<?>> SERVED = ConcurrentHashMap.newKeySet();

    /** With DirtiesContext a class has several. */
    private final Set<Cluster> used = ConcurrentHashMap.newKeySet();

    /** After a test the last listener is the first, so this one comes before DirtiesContext. */
    @Override
    public int getOrder() {
        return LOWEST_PRECEDENCE;
    }

    @Override
    public void prepareTestInstance(TestContext test) {
        SERVED.add(test.getTestClass());
        cluster(test).ifPresent(Cluster::publish);
    }

    @Override
    public void afterTestMethod(TestContext test) {
        cluster(test).ifPresent(cluster -> {
            used.add(cluster);
            cluster.afterTest(test.getTestException());
        });
    }

    @Override
    public void afterTestClass(TestContext test) {
        if (used.stream().anyMatch(Cluster::isForOneClass)) {
            test.markApplicationContextDirty(HierarchyMode.EXHAUSTIVE);
        }
        // Spring only logs what a context throws while it closes.
        used.forEach(Cluster::throwVerdict);
    }

    private static Optional<Cluster> cluster(TestContext test) {
        if (!test.hasApplicationContext() || !test.getApplicationContext().containsBean(ClusterBeans.CLUSTER)) {
            return Optional.empty();
        }
        return Optional.of(test.getApplicationContext().getBean(ClusterBeans.CLUSTER, Cluster.class));
    }
}
