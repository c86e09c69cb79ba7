import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;

/** The consumer of clients/shapes, from 0.9 on. It finds the end by its position, as Kafka Streams and Connect do. */
public final class ShapeReader {
  public static void main(String[] args) {
    Thread.setDefaultUncaughtExceptionHandler((thread, e) -> System.out.println("failed " + thread.getName() + " " + e));
    for (int i = 1; i < args.length; i++) {
      String[] start = args[i].split(":");
      new Thread(() -> read(args[0], start[0], Long.parseLong(start[1])), start[0]).start();
    }
  }

  private static void read(String broker, String topic, long from) {
    Properties config = new Properties();
    config.put("bootstrap.servers", broker);
    config.put("group.id", topic);
    var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
    var partition = new TopicPartition(topic, 0);
    consumer.assign(List.of(partition));
    consumer.seek(partition, from);
    var ends = (Map<?, ?>) call(consumer, "endOffsets", Collection.class, List.of(partition));
    long end = ends == null ? Long.MAX_VALUE : (Long) ends.get(partition);
    while (true) {
      Object records = call(consumer, "poll", Duration.class, Duration.ofMillis(200));
      if (records == null) {
        records = call(consumer, "poll", long.class, 200L);
      }
      for (ConsumerRecord<?, ?> r : (ConsumerRecords<?, ?>) records) {
        System.out.println("record " + topic + " " + r.offset());
      }
      if (consumer.position(partition) >= end) {
        System.out.println("end " + topic);
        end = Long.MAX_VALUE;
      }
    }
  }

  /** Returns null if this version lacks the method. */
  private static Object call(Object consumer, String method, Class<?> type, Object argument) {
    try {
      return KafkaConsumer.class.getMethod(method, type).invoke(consumer, argument);
    } catch (NoSuchMethodException e) {
      return null;
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException(e.getCause());
    }
  }
}
