import java.time.Duration;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.JoinWindows;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.TimeWindows;

/**
 * A program of Kafka Streams. It joins each order's customer with its payment's amount, and adds up
 * each customer's amounts by the minute. Its arguments are the brokers and a folder for its state.
 */
public final class Totals {
    private static final Duration GRACE = Duration.ofHours(1);

    private Totals() {}

    private static String add(String first, String second) {
        return Long.toString(Long.parseLong(first) + Long.parseLong(second));
    }

    public static void main(String[] arguments) {
        StreamsBuilder builder = new StreamsBuilder();
        KStream<String, String> paid = builder.<String, String>stream("orders").join(
            builder.<String, String>stream("payments"),
            (customer, amount) -> customer + " " + amount,
            JoinWindows.ofTimeDifferenceAndGrace(Duration.ofSeconds(1), GRACE));
        paid.to("paid");
        paid.map((order, both) -> KeyValue.pair(both.split(" ")[0], both.split(" ")[1]))
            .groupByKey()
            .windowedBy(TimeWindows.ofSizeAndGrace(Duration.ofMinutes(1), GRACE))
            .reduce(Totals::add)
            .toStream((windowed, total) -> windowed.key() + " " + windowed.window().start())
            .to("totals");

        Properties settings = new Properties();
        settings.put("application.id", "totals");
        settings.put("bootstrap.servers", arguments[0]);
        settings.put("state.dir", arguments[1]);
        settings.put("processing.guarantee", "exactly_once_v2");
        settings.put("default.key.serde", Serdes.StringSerde.class);
        settings.put("default.value.serde", Serdes.StringSerde.class);
        new KafkaStreams(builder.build(), settings).start();
    }
}
