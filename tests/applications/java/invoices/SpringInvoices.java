package invoices;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.listener.DefaultErrorHandler;
import org.springframework.util.backoff.FixedBackOff;

/** For `kraft crash-test`: a listener that stores an invoice for each order in PostgreSQL. It has no mistake. */
@SpringBootApplication
public class SpringInvoices {
    private static final String INSERT = """
        insert into invoices select id, amount from json_to_record(?::json) as given (id int, amount int)
        on conflict do nothing""";

    private final JdbcTemplate database;

    SpringInvoices(JdbcTemplate database) {
        this.database = database;
    }

    public static void main(String[] arguments) {
        SpringApplication.run(SpringInvoices.class, arguments);
    }

    /** Spring's own handler would skip a record after ten failures. */
    @Bean
    static DefaultErrorHandler retryForEver() {
        return new DefaultErrorHandler(new FixedBackOff(200, FixedBackOff.UNLIMITED_ATTEMPTS));
    }

    @KafkaListener(topics = "in", groupId = "invoices")
    void store(String order) {
        database.update(INSERT, order);
    }
}
