import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Does one step of ../clients.py with Kafka's own client. Input and output are JSON. */
public final class Steps {
    private final String bootstrap;
    private final long epoch;
    private final String topic;

    private Steps(JsonNode order) {
        bootstrap = order.get("bootstrap").asText();
        epoch = order.get("epoch").asLong();
        topic = order.get("values").get(0).asText();
    }

    public static void main(String[] arguments) throws Exception {
        var json = new ObjectMapper();
        var order = json.readTree(System.in);
        var steps = new Steps(order);
        var values = order.get("values");
        Object result = null;
        switch (order.get("step").asText()) {
            case "write" -> steps.write(values.get(1), values.path(2).asText("none"));
            case "read" -> result = steps.read(
                values.get(1).asText(),
                values.get(2).asInt(),
                values.path(3).asText("read_committed"));
            case "seek" -> result = steps.seek(values.get(1), values.get(2).asLong());
            case "search" -> result = steps.search(values.get(1).asLong());
            case "transact" -> steps.transact(values.get(1));
            default -> throw new IllegalArgumentException("no step is called " + order.get("step"));
        }
        System.out.write(json.writeValueAsBytes(result));
        System.out.flush();
    }

    static KafkaProducer<String, String> producer(String bootstrap, Map<String, String> more) {
        var settings = new HashMap<String, Object>(more);
        settings.put("bootstrap.servers", bootstrap);
        return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    }

    static KafkaConsumer<String, String> consumer(String bootstrap, Map<String, String> more) {
        var settings = new HashMap<String, Object>(more);
        settings.put("bootstrap.servers", bootstrap);
        settings.put("auto.offset.reset", "earliest");
        return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    }

    private void send(KafkaProducer<String, String> producer, JsonNode records)
            throws InterruptedException, ExecutionException {
        var sent = new ArrayList<Future<?>>();
        for (var record : records) {
            sent.add(producer.send(new ProducerRecord<>(
                topic,
                record.get(0).asInt(),
                epoch + 10L * sent.size(),
                record.get(1).asText(),
                record.get(2).asText())));
        }
        for (var future : sent) {
            future.get();
        }
    }

    private void write(JsonNode records, String codec)
            throws InterruptedException, ExecutionException {
        try (var producer = producer(bootstrap, Map.of("compression.type", codec))) {
            send(producer, records);
        }
    }

    private List<List<Object>> read(String group, int count, String isolation) {
        var found = new ArrayList<List<Object>>();
        var settings = Map.of("group.id", group, "isolation.level", isolation);
        try (var consumer = consumer(bootstrap, settings)) {
            consumer.subscribe(List.of(topic));
            while (found.size() < count) {
                for (var record : consumer.poll(Duration.ofSeconds(1))) {
                    found.add(List.of(record.partition(), record.key(), record.value()));
                }
            }
            consumer.commitSync();
        }
        return found;
    }

    /** The offsets that it reads from each start, up to the record at {@code last}. */
    private List<List<Long>> seek(JsonNode starts, long last) {
        var first = new TopicPartition(topic, 0);
        var reads = new ArrayList<List<Long>>();
        // Each seek waits for the Fetch that is open.
        try (var consumer = consumer(bootstrap, Map.of("fetch.max.wait.ms", "20"))) {
            consumer.assign(List.of(first));
            for (var start : starts) {
                var offsets = new ArrayList<Long>();
                consumer.seek(first, start.asLong());
                while (!offsets.contains(last)) {
                    consumer.poll(Duration.ofSeconds(1)).forEach(it -> offsets.add(it.offset()));
                }
                reads.add(offsets);
            }
        }
        return reads;
    }

    private Long search(long time) {
        var first = new TopicPartition(topic, 0);
        try (var consumer = consumer(bootstrap, Map.of())) {
            var found = consumer.offsetsForTimes(Map.of(first, time)).get(first);
            return found == null ? null : found.offset();
        }
    }

    private void transact(JsonNode transactions) throws InterruptedException, ExecutionException {
        try (var producer = producer(bootstrap, Map.of("transactional.id", topic));
                var consumer = consumer(bootstrap, Map.of("group.id", topic))) {
            producer.initTransactions();
            for (var transaction : transactions) {
                producer.beginTransaction();
                send(producer, transaction.get(2));
                var offset = new OffsetAndMetadata(transaction.get(1).asLong());
                var offsets = Map.of(new TopicPartition(topic, 0), offset);
                producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata());
                if (transaction.get(0).asBoolean()) {
                    producer.commitTransaction();
                } else {
                    producer.abortTransaction();
                }
            }
        }
    }
}
