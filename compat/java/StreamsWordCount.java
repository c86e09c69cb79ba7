import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;

/**
 * Reads words with Kafka Streams, and writes each word with its count so far, exactly once. The arguments are the
 * bootstrap servers, the input topic, the output topic and the state directory.
 */
public final class StreamsWordCount {
  public static void main(String[] args) {
    Properties settings = new Properties();
    settings.put("application.id", "streams-word-count");
    settings.put("bootstrap.servers", args[0]);
    settings.put("state.dir", args[3]);
    settings.put("processing.guarantee", "exactly_once_v2");
    settings.put("default.key.serde", Serdes.StringSerde.class);
    settings.put("default.value.serde", Serdes.StringSerde.class);
    // Without a cache every count is written, and not only the last one before each commit.
    settings.put("statestore.cache.max.bytes", "0");
    // The next instance takes over at once, and does not wait for the session of this one to expire.
    settings.put("group.instance.id", "only");

    StreamsBuilder builder = new StreamsBuilder();
    builder.<String, String>stream(args[1])
        .groupBy((key, word) -> word)
        .count()
        .toStream()
        .mapValues(count -> Long.toString(count))
        .to(args[2]);

    KafkaStreams streams = new KafkaStreams(builder.build(), settings);
    Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
    streams.start();
  }
}
