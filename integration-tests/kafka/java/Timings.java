import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * For bench/run: the time from a producer to a consumer in µs, and transactions per second. Kafka's
 * own EndToEndLatency rounds to milliseconds. The arguments are a broker, a topic and a count.
 */
public final class Timings {
    private static final byte[] VALUE = new byte[100];

    private Timings() {}

    private static KafkaProducer<byte[], byte[]> producer(String broker, Map<String, Object> more) {
        Map<String, Object> settings = new HashMap<>(more);
        settings.putAll(Map.of("bootstrap.servers", broker, "linger.ms", 0));
        return new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
    }

    private static void trips(String broker, String topic, int count) {
        Map<String, Object> settings = Map.of("bootstrap.servers", broker);
        ByteArrayDeserializer bytes = new ByteArrayDeserializer();
        try (KafkaProducer<byte[], byte[]> producer = producer(broker, Map.of());
                KafkaConsumer<byte[], byte[]> consumer =
                    new KafkaConsumer<>(settings, bytes, bytes)) {
            TopicPartition partition = new TopicPartition(topic, 0);
            consumer.assign(List.of(partition));
            consumer.seekToEnd(List.of(partition));
            consumer.position(partition);
            long[] micros = new long[count];
            // The first pass warms this JVM up.
            for (int trip = -count; trip < count; trip++) {
                long began = System.nanoTime();
                producer.send(new ProducerRecord<>(topic, 0, null, VALUE));
                if (consumer.poll(Duration.ofSeconds(60)).count() != 1) {
                    throw new IllegalStateException("a record has not arrived exactly once");
                }
                micros[Math.floorMod(trip, count)] = (System.nanoTime() - began) / 1000;
            }
            Arrays.sort(micros);
            System.out.printf("p50 %d p99 %d%n", micros[count / 2], micros[count * 99 / 100]);
        }
    }

    /** One producer commits one after the other, each with a record in two partitions. */
    private static void transactions(String broker, String topic) {
        try (KafkaProducer<byte[], byte[]> producer =
                producer(broker, Map.of("transactional.id", topic))) {
            producer.initTransactions();
            long perSecond = 0;
            for (int pass = 0; pass < 2; pass++) {
                long began = System.nanoTime();
                long count = 0;
                for (; System.nanoTime() - began < 1_500_000_000L; count++) {
                    producer.beginTransaction();
                    producer.send(new ProducerRecord<>(topic, 0, null, VALUE));
                    producer.send(new ProducerRecord<>(topic, 1, null, VALUE));
                    producer.commitTransaction();
                }
                perSecond = count * 1_000_000_000L / (System.nanoTime() - began);
            }
            System.out.printf("transactions %d%n", perSecond);
        }
    }

    public static void main(String[] arguments) {
        trips(arguments[0], arguments[1], Integer.parseInt(arguments[2]));
        transactions(arguments[0], arguments[1]);
    }
}
