import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;

/** The jobs of ../load.py with Kafka's own client. */
public final class Load implements Runnable {
    private static volatile boolean isGoing = true;

    private final JsonNode job;
    private final String bootstrap;
    private final long pauseMs;
    private final String name;
    private final String topic;
    private long next;

    private Load(JsonNode order, JsonNode job) {
        this.job = job;
        bootstrap = order.get("bootstrap").asText();
        pauseMs = order.get("pause_ms").asLong();
        name = job.get("name").asText();
        topic = job.get("topic").asText();
    }

    public static void main(String[] arguments) throws IOException {
        var order = new ObjectMapper().readTree(arguments[0]);
        for (var job : order.get("jobs")) {
            new Thread(new Load(order, job)).start();
        }
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        input.lines().forEach(line -> isGoing = line.equals("go"));
        System.exit(0);
    }

    @Override
    public void run() {
        try {
            switch (job.get("role").asText()) {
                case "produce" -> produce();
                case "consume" -> consume();
                case "transact" -> transact();
                default -> throw new IllegalArgumentException("no role is " + job.get("role"));
            }
        } catch (InterruptedException | RuntimeException error) {
            say("error", "the job has ended: " + error);
            error.printStackTrace();
        }
    }

    private void say(String event, Object detail) {
        System.out.println(name + " " + event + " " + detail.toString().replaceAll("\\s+", " "));
    }

    private void answer(long number, Exception error) {
        say(error == null ? "done" : "failed", number);
        if (error != null) {
            say("error", error);
        }
    }

    private long nextNumber() throws InterruptedException {
        do {
            Thread.sleep(pauseMs);
        } while (!isGoing);
        say("sent", next);
        return next++;
    }

    private Map<String, String> settings(String key, String value) {
        var all = new HashMap<>(Map.of(key, value));
        for (var setting : job.get("settings").properties()) {
            all.put(setting.getKey(), setting.getValue().asText());
        }
        return all;
    }

    private ProducerRecord<String, String> record(long number) {
        return new ProducerRecord<>(topic, Long.toString(number), Long.toString(number));
    }

    private void produce() throws InterruptedException {
        var producer = Steps.producer(bootstrap, settings("enable.idempotence", "true"));
        while (true) {
            long number = nextNumber();
            try {
                producer.send(record(number), (stored, error) -> answer(number, error));
            } catch (KafkaException error) {
                answer(number, error);
            }
        }
    }

    private void consume() throws InterruptedException {
        var consumer = Steps.consumer(bootstrap, settings("group.id", job.get("group").asText()));
        consumer.subscribe(List.of(topic));
        while (true) {
            try {
                consumer.poll(Duration.ofSeconds(1)).forEach(it -> say("done", it.value()));
            } catch (KafkaException error) {
                say("error", error);
                Thread.sleep(pauseMs);
            }
        }
    }

    private void transact() throws InterruptedException {
        ConsumerGroupMetadata group;
        try (var consumer = Steps.consumer(bootstrap, Map.of("group.id", name))) {
            group = consumer.groupMetadata();
        }
        KafkaProducer<String, String> producer = null;
        while (true) {
            long number = nextNumber();
            try {
                if (producer == null) {
                    producer = Steps.producer(bootstrap, settings("transactional.id", name));
                    producer.initTransactions();
                }
                producer.beginTransaction();
                producer.send(record(number));
                var offsets = Map.of(new TopicPartition(topic, 0), new OffsetAndMetadata(number));
                producer.sendOffsetsToTransaction(offsets, group);
                producer.commitTransaction();
                answer(number, null);
            } catch (KafkaException error) {
                answer(number, error);
                try {
                    producer.abortTransaction();
                } catch (KafkaException | IllegalStateException fatal) {
                    say("error", "new producer after " + fatal);
                    producer.close(Duration.ZERO);
                    producer = null;
                }
            }
        }
    }
}
