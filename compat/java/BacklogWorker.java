import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * A worker of the queue "jobs". BacklogWorker BROKER KEY=VALUE... It prints each job, and accepts it once it has read a
 * line from standard input.
 */
public final class BacklogWorker {
  public static void main(String[] args) throws Exception {
    Properties config = new Properties();
    config.put("bootstrap.servers", args[0]);
    config.put("group.id", "workers");
    for (String setting : List.of(args).subList(1, args.length)) {
      String[] pair = setting.split("=");
      config.put(pair[0], pair[1]);
    }
    try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of("jobs"));
      while (true) {
        for (var job : consumer.poll(Duration.ofSeconds(1))) {
          System.out.println("working on " + job.value());
          if (System.in.read() < 0) {
            return;
          }
          consumer.acknowledge(job);
        }
        consumer.commitSync();
      }
    }
  }
}
