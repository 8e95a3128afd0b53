package kraft.test;

import java.nio.file.Path;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ExtensionContext.Namespace;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/** Starts the cluster of a {@link KafkaTest}, and ends it after the test. */
final class KafkaExtension implements ParameterResolver, AfterEachCallback {
    private static final Namespace CLUSTERS = Namespace.create(KafkaExtension.class);

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext test) {
        return parameter.getParameter().getType() == Kafka.class;
    }

    @Override
    public Kafka resolveParameter(ParameterContext parameter, ExtensionContext test) {
        KafkaTest wanted = test.getRequiredTestMethod().getAnnotation(KafkaTest.class);
        Path fixture = wanted.fixture().isEmpty() ? null : Path.of(wanted.fixture());
        return test.getStore(CLUSTERS).getOrComputeIfAbsent(test.getUniqueId(),
            id -> Kafka.start(wanted.combined(), wanted.topics(), wanted.config(), fixture, wanted.report(), wanted.chaos(),
                wanted.strict(), wanted.schemas()), Kafka.class);
    }

    @Override
    public void afterEach(ExtensionContext test) {
        Kafka kafka = test.getStore(CLUSTERS).remove(test.getUniqueId(), Kafka.class);
        if (kafka != null) {
            kafka.close();
        }
    }
}
