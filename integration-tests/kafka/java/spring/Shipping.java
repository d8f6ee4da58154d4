import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.kafka.annotation.KafkaListener;
import org.springframework.kafka.annotation.RetryableTopic;
import org.springframework.kafka.core.KafkaTemplate;
import org.springframework.scheduling.annotation.EnableScheduling;

/**
 * A Spring Boot program with topics for retries and dead letters, which Spring creates. The parcel
 * `late` succeeds when it is retried, and `broken` never does.
 */
@EnableAutoConfiguration
@EnableScheduling
public class Shipping {
    @Autowired private KafkaTemplate<String, String> template;

    @RetryableTopic
    @KafkaListener(id = "shipping", topics = "parcels")
    void ship(ConsumerRecord<String, String> parcel) {
        boolean isFirstAttempt = parcel.topic().equals("parcels");
        if (parcel.value().equals("broken") || parcel.value().equals("late") && isFirstAttempt) {
            throw new IllegalStateException("cannot ship " + parcel.value());
        }
        template.send("shipped", parcel.value()).join();
    }

    public static void main(String[] arguments) {
        SpringApplication.run(Shipping.class, arguments);
    }
}
