import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerConfig;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Makes the calls of ../storm/remote.py with transactional producers of Kafka's own client.
 *
 * <p>A line of input is a call, a producer's number and the arguments. It is answered with "done",
 * or with "retriable", "abortable" or "fatal" and the exception's name. Lines with "acknowledged",
 * a key and an offset come at any time. The program's argument divides all default timeouts.
 */
public final class RemoteProducers {
    private final Map<String, Object> timeouts = new HashMap<>();
    private final List<KafkaProducer<String, byte[]>> producers = new ArrayList<>();

    private RemoteProducers(int scale) {
        ProducerConfig.configDef().defaultValues().forEach((name, value) -> {
            if (name.endsWith(".ms") && value instanceof Number ms && ms.longValue() > 1000) {
                timeouts.put(name, Long.toString(ms.longValue() / scale));
            }
        });
    }

    public static void main(String[] arguments) throws IOException {
        var remote = new RemoteProducers(Integer.parseInt(arguments[0]));
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line; (line = input.readLine()) != null; ) {
            System.out.println(remote.answer(line.split(" ")));
        }
    }

    private String answer(String[] words) {
        try {
            call(words);
            return "done";
        } catch (KafkaException error) {
            Throwable cause = error;
            while (cause.getCause() != null) {
                cause = cause.getCause();
            }
            System.err.println(words[0] + " failed: " + cause);
            // By the client's contract, a producer that cannot abort must be replaced.
            var kind = Set.of("init", "abort").contains(words[0]) ? "fatal " : "abortable ";
            return (error instanceof TimeoutException ? "retriable " : kind)
                + cause.getClass().getSimpleName();
        }
    }

    private void call(String[] words) {
        if (words[0].equals("new")) {
            var settings = new HashMap<>(timeouts);
            for (int at = 2; at < words.length; at += 2) {
                settings.put(words[at], words[at + 1]);
            }
            producers.add(
                new KafkaProducer<>(settings, new StringSerializer(), new ByteArraySerializer()));
            return;
        }
        var producer = producers.get(Integer.parseInt(words[1]));
        switch (words[0]) {
            case "init" -> producer.initTransactions();
            case "begin" -> producer.beginTransaction();
            case "send" -> send(producer, words[2], Integer.parseInt(words[3]), words[4], words[5]);
            case "commit" -> producer.commitTransaction();
            case "abort" -> producer.abortTransaction();
            default -> throw new IllegalArgumentException("no call is named " + words[0]);
        }
    }

    private static void send(
        KafkaProducer<String, byte[]> producer, String topic, int index, String key, String hex
    ) {
        var record = new ProducerRecord<>(topic, index, key, HexFormat.of().parseHex(hex));
        producer.send(record, (place, error) -> {
            if (error == null && place.hasOffset()) {
                System.out.println("acknowledged " + key + " " + place.offset());
            }
        });
    }
}
