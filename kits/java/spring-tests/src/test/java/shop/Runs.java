package shop;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import org.junit.platform.engine.discovery.DiscoverySelectors;
import org.junit.platform.launcher.core.LauncherDiscoveryRequestBuilder;
import org.junit.platform.launcher.core.LauncherFactory;
import org.junit.platform.launcher.listeners.SummaryGeneratingListener;
import org.junit.platform.launcher.listeners.TestExecutionSummary;
import org.springframework.core.NestedExceptionUtils;

/** Runs test classes inside a test, to see what happens between and after them. */
final class Runs {
    private Runs() {}

    static void pass(Class<?>... classes) {
        for (Class<?> test : classes) {
            TestExecutionSummary summary = run(test);
            assertThat(summary.getFailures()).extracting(TestExecutionSummary.Failure::getException).isEmpty();
            assertThat(summary.getTestsSucceededCount()).isPositive();
        }
    }

    static String failure(Class<?> test) {
        TestExecutionSummary summary = run(test);
        assertThat(summary.getFailures()).hasSize(1);
        return NestedExceptionUtils.getMostSpecificCause(summary.getFailures().get(0).getException()).getMessage();
    }

    static String errorOutput(Runnable work) {
        PrintStream before = System.err;
        ByteArrayOutputStream output = new ByteArrayOutputStream();
        System.setErr(new PrintStream(output));
        try {
            work.run();
        } finally {
            System.setErr(before);
        }
        return output.toString();
    }

    private static TestExecutionSummary run(Class<?> test) {
        SummaryGeneratingListener listener = new SummaryGeneratingListener();
        LauncherFactory.create().execute(
            LauncherDiscoveryRequestBuilder.request().selectors(DiscoverySelectors.selectClass(test)).build(), listener);
        return listener.getSummary();
    }
}
