package kraft.test.spring;

import java.util.List;
import kraft.test.Kafka;
import org.springframework.beans.factory.ObjectFactory;
import org.springframework.beans.factory.support.DefaultListableBeanFactory;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.MutablePropertySources;
import org.springframework.core.env.StandardEnvironment;
import org.springframework.kafka.test.EmbeddedKafkaBroker;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;
import org.springframework.test.context.TestContextAnnotationUtils;
import org.springframework.util.ClassUtils;

/** Puts a cluster into a test's context. Spring loads this class for all tests, also where spring-kafka-test is absent. */
final class ClusterBeans implements ContextCustomizerFactory {
    static final String CLUSTER = "kraftCluster";

    @Override
    public ContextCustomizer createContextCustomizer(Class<?> test, List<ContextConfigurationAttributes> attributes) {
        EmbeddedKafka wanted = TestContextAnnotationUtils.findMergedAnnotation(test, EmbeddedKafka.class);
        return wanted == null ? null : new Customizer(wanted);
    }

    /** It is part of the key in Spring's cache, so classes with equal annotations share a context. */
    private record Customizer(EmbeddedKafka wanted) implements ContextCustomizer {
        @Override
        public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration configuration) {
            Cluster cluster = new Cluster(wanted, context.getEnvironment()::resolvePlaceholders);
            register(cluster, (DefaultListableBeanFactory) context.getBeanFactory());
            // The system properties name the newest cluster, which may be that of another cached context.
            MapPropertySource own = new MapPropertySource(CLUSTER, cluster.properties());
            MutablePropertySources sources = context.getEnvironment().getPropertySources();
            if (sources.contains(StandardEnvironment.SYSTEM_PROPERTIES_PROPERTY_SOURCE_NAME)) {
                sources.addBefore(StandardEnvironment.SYSTEM_PROPERTIES_PROPERTY_SOURCE_NAME, own);
            } else {
                sources.addLast(own);
            }
        }

        private static void register(Cluster cluster, DefaultListableBeanFactory beans) {
            beans.registerSingleton(CLUSTER, cluster);
            // The first to be registered is the last to be destroyed: the application's clients close while brokers run.
            beans.registerDisposableBean(CLUSTER, cluster::end);
            beans.registerSingleton(EmbeddedKafkaBroker.BEAN_NAME, cluster.broker(EmbeddedKafkaBroker.class));
            for (String name : List.of("org.springframework.kafka.test.EmbeddedKafkaKraftBroker",
                "org.springframework.kafka.test.EmbeddedKafkaZKBroker")) {
                if (ClassUtils.isPresent(name, beans.getBeanClassLoader())) {
                    Class<?> type = ClassUtils.resolveClassName(name, beans.getBeanClassLoader());
                    beans.registerResolvableDependency(type, (ObjectFactory<?>) () -> cluster.broker(type));
                }
            }
            RootBeanDefinition kafka = new RootBeanDefinition(Kafka.class, cluster::lend);
            kafka.setLazyInit(true);
            // Spring would close it, before the application's clients.
            kafka.setDestroyMethodName("");
            beans.registerBeanDefinition("kraftKafka", kafka);
        }
    }
}
