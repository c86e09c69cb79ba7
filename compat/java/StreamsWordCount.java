import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;

/**
 * Reads words with Kafka Streams, and writes each word with its count so far, exactly once. The arguments are the
 * bootstrap servers, the input topic, the output topic, the state directory, and any settings as key=value.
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
    for (int i = 4; i < args.length; i++) {
      String[] setting = args[i].split("=", 2);
      settings.put(setting[0], setting[1]);
    }

    StreamsBuilder builder = new StreamsBuilder();
    builder.<String, String>stream(args[1])
        .groupBy((key, word) -> word)
        .count()
        .toStream()
        .mapValues(count -> Long.toString(count))
        .to(args[2]);

    KafkaStreams streams = new KafkaStreams(builder.build(), settings);
    streams.setUncaughtExceptionHandler(StreamsWordCount::respondTo);
    Runtime.getRuntime().addShutdownHook(new Thread(streams::close));
    streams.start();
  }

  /**
   * Survives one race in the client: after a leader change, the consumer's background thread can mark a position for
   * validation while poll advances it. Any other exception still ends the application, and so fails the test.
   */
  private static StreamThreadExceptionResponse respondTo(Throwable error) {
    boolean race = error.toString().contains("Cannot set a new position without a valid current position");
    return race ? StreamThreadExceptionResponse.REPLACE_THREAD : StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
  }
}
