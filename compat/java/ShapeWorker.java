import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** The share consumer of clients/shapes. */
public final class ShapeWorker {
  public static void main(String[] args) {
    Thread.setDefaultUncaughtExceptionHandler((thread, e) -> System.out.println("failed " + thread.getName() + " " + e));
    for (int i = 1; i < args.length; i++) {
      String[] start = args[i].split(":");
      new Thread(() -> work(args[0], start[0]), start[0]).start();
    }
  }

  private static void work(String broker, String topic) {
    Map<String, Object> config = Map.of("bootstrap.servers", broker, "group.id", topic);
    var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(topic));
    while (true) {
      consumer.poll(Duration.ofSeconds(1)).forEach(r -> System.out.println("record " + topic + " " + r.offset()));
    }
  }
}
