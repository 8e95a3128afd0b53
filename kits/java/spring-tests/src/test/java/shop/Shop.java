package shop;

import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.kafka.annotation.KafkaListener;

/** The application under test. */
@SpringBootConfiguration
@EnableAutoConfiguration
class Shop {
    private final BlockingQueue<String> orders = new LinkedBlockingQueue<>();

    @KafkaListener(id = "shop", topics = "orders")
    void receive(String order) {
        orders.add(order);
    }

    BlockingQueue<String> orders() {
        return orders;
    }
}
