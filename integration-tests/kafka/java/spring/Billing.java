import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.kafka.clients.admin.NewTopic;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.config.TopicBuilder;
import org.springframework.kafka.core.KafkaTemplate;

/**
 * A Spring Boot program that writes an invoice for each order, in a transaction with its offset.
 * The first attempt at an order that ends in 0 fails after its invoice has reached the broker.
 */
@EnableAutoConfiguration
public class Billing {
    private final Set<String> failed = ConcurrentHashMap.newKeySet();
    @Autowired private KafkaTemplate<String, String> template;

    @Bean
    NewTopic orders() {
        return TopicBuilder.name("orders").partitions(3).replicas(3).build();
    }

    @Bean
    NewTopic invoices() {
        return TopicBuilder.name("invoices").config("retention.ms", "86400000").build();
    }

    @KafkaListener(id = "billing", topics = "orders")
    void bill(String order) {
        template.send("invoices", order, order).join();
        if (order.endsWith("0") && failed.add(order)) {
            throw new IllegalStateException("the first attempt at " + order);
        }
    }

    public static void main(String[] arguments) {
        SpringApplication.run(Billing.class, arguments);
    }
}
