import java.nio.charset.StandardCharsets;
import java.util.HashMap;
import java.util.Map;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.java.tuple.Tuple2;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.kafka.clients.producer.ProducerRecord;

/**
 * Reads words with Flink, and writes each word with its count so far, exactly once. The arguments are the bootstrap
 * servers, the input topic, the output topic, the folder for checkpoints and, optionally, a checkpoint to resume from.
 */
public final class FlinkWordCount {
  public static void main(String[] args) throws Exception {
    Map<String, String> settings = new HashMap<>();
    settings.put("execution.checkpointing.interval", "500 ms");
    settings.put("execution.checkpointing.dir", "file://" + args[3]);
    settings.put("execution.checkpointing.externalized-checkpoint-retention", "RETAIN_ON_CANCELLATION");
    // By default Flink listens on all interfaces.
    settings.put("rest.bind-address", "127.0.0.1");
    settings.put("jobmanager.bind-host", "127.0.0.1");
    settings.put("taskmanager.bind-host", "127.0.0.1");
    if (args.length > 4) {
      settings.put("execution.state-recovery.path", "file://" + args[4]);
    }

    StreamExecutionEnvironment flink =
        StreamExecutionEnvironment.createLocalEnvironment(2, Configuration.fromMap(settings));
    flink.fromSource(source(args[0], args[1]), WatermarkStrategy.noWatermarks(), "words")
        .map(word -> Tuple2.of(word, 1L))
        .returns(Types.TUPLE(Types.STRING, Types.LONG))
        .keyBy(count -> count.f0)
        .sum(1)
        .sinkTo(sink(args[0], args[2]));
    flink.execute();
  }

  private static KafkaSource<String> source(String bootstrap, String topic) {
    return KafkaSource.<String>builder()
        .setBootstrapServers(bootstrap)
        .setTopics(topic)
        .setGroupId("flink-word-count")
        .setStartingOffsets(OffsetsInitializer.earliest())
        .setProperty("isolation.level", "read_committed")
        .setValueOnlyDeserializer(new SimpleStringSchema())
        .build();
  }

  private static KafkaSink<Tuple2<String, Long>> sink(String bootstrap, String topic) {
    KafkaRecordSerializationSchema<Tuple2<String, Long>> records =
        (count, context, timestamp) -> new ProducerRecord<>(topic, bytes(count.f0), bytes(count.f1));
    return KafkaSink.<Tuple2<String, Long>>builder()
        .setBootstrapServers(bootstrap)
        .setRecordSerializer(records)
        .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
        .setTransactionalIdPrefix("flink-word-count")
        // Flink asks for an hour, and transaction.max.timeout.ms allows 15 minutes by default, as in Kafka.
        .setProperty("transaction.timeout.ms", "900000")
        .build();
  }

  private static byte[] bytes(Object value) {
    return value.toString().getBytes(StandardCharsets.UTF_8);
  }
}
