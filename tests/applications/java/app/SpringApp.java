package app;

import static recipe.Recipe.*;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import org.apache.kafka.clients.admin.NewTopic;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.actuate.health.HealthEndpoint;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.kafka.annotation.*;
import org.springframework.kafka.config.TopicBuilder;
import org.springframework.kafka.core.*;
import org.springframework.retry.annotation.Backoff;
import org.springframework.stereotype.Component;

/** KafkaAdmin, transactions with rollbacks, retry topics, a binding of Spring Cloud Stream and its health indicator. */
@SpringBootApplication
public class SpringApp {
    static final Set<String> FAILED = ConcurrentHashMap.newKeySet(), COPIED = ConcurrentHashMap.newKeySet();
    static final Set<String> DEAD = ConcurrentHashMap.newKeySet(), BOUND = ConcurrentHashMap.newKeySet();

    @Bean
    NewTopic in() {
        return TopicBuilder.name("in").partitions(3).build();
    }

    @Bean
    Consumer<String> bound() {
        return BOUND::add;
    }

    @Component
    static class Listeners {
        final KafkaTemplate<String, String> template;

        Listeners(KafkaTemplate<String, String> template) {
            this.template = template;
        }

        @KafkaListener(id = "copy", topics = "in")
        void copy(String value) {
            template.send("out", value);
            if (value.endsWith("50") && FAILED.add(value)) throw new IllegalStateException("on purpose");
        }

        @KafkaListener(id = "read", topics = "out")
        void read(String value) {
            COPIED.add(value);
        }
    }

    @Component
    static class Retried {
        @RetryableTopic(attempts = "3", backoff = @Backoff(delay = 300, multiplier = 2), kafkaTemplate = "kafkaTemplate")
        @KafkaListener(id = "retry", topics = "bad")
        void refuse(String value) {
            throw new IllegalStateException("on purpose");
        }

        @DltHandler
        void dead(String value) {
            DEAD.add(value);
        }
    }

    public static void main(String[] arguments) {
        judge(() -> {
            var context = SpringApplication.run(SpringApp.class);
            var admin = context.getBean(KafkaAdmin.class);
            admin.createOrModifyTopics(TopicBuilder.name("in").partitions(4).config("retention.ms", "7200000").build());
            eventually("partitions", 4, () -> admin.describeTopics("in").get("in").partitions().size());
            var template = context.getBean(Listeners.class).template;
            for (int number = 0; number < 200; number++) {
                int it = number;
                template.executeInTransaction(transaction -> transaction.send("in", it % 3, "k", "" + it));
                if (it < 3) template.executeInTransaction(transaction -> transaction.send("bad", "" + it));
                if (it == 100) kill("--coordinator", "copy");
            }
            eventually("copied", 200, COPIED::size);
            expect("rollbacks", Set.of("50", "150"), FAILED);
            eventually("bound", 200, BOUND::size);
            eventually("dead letters", 3, DEAD::size);
            var health = context.getBean(HealthEndpoint.class);
            eventually("health", "UP", () -> health.healthForPath("binders").getStatus().getCode());
            context.close();
        });
    }
}
