import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * One member of a share group. ShareWorker BROKER GROUP TOPIC. Values are numbers: one that ends in 3 is released at its
 * first delivery, one that ends in 07 is rejected, and all others are accepted. It prints one line for each event:
 * "delivered P OFFSET COUNT" for every record, "record P OFFSET VALUE" unless it is released, "settled P OFFSET COUNT"
 * once the broker has confirmed that it is accepted or rejected, and "failed TEXT". It leaves the group and ends when
 * standard input does.
 */
public final class ShareWorker {
  private static final PrintStream OUT = new PrintStream(System.out, true);
  private static volatile boolean stopped;

  public static void main(String[] args) {
    Map<String, Object> config = Map.of(
        "bootstrap.servers", args[0], "group.id", args[1], "share.acknowledgement.mode", "explicit",
        "fetch.max.wait.ms", 200, "retry.backoff.ms", 50);
    Thread input = new Thread(ShareWorker::waitForEnd);
    input.setDaemon(true);
    input.start();
    try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(args[2]));
      while (!stopped) {
        try {
          work(consumer);
        } catch (KafkaException e) {
          OUT.println("failed " + e);
        }
      }
    }
    System.exit(0);
  }

  private static void waitForEnd() {
    try {
      System.in.transferTo(OutputStream.nullOutputStream());
    } catch (IOException e) {
      OUT.println("failed " + e);
    }
    stopped = true;
  }

  private static void work(KafkaShareConsumer<String, String> consumer) {
    List<ConsumerRecord<String, String>> processed = new ArrayList<>();
    for (ConsumerRecord<String, String> r : consumer.poll(Duration.ofMillis(200))) {
      int value = Integer.parseInt(r.value());
      short count = r.deliveryCount().orElseThrow();
      say("delivered", r, count);
      if (value % 10 == 3 && count == 1) {
        consumer.acknowledge(r, AcknowledgeType.RELEASE);
        continue;
      }
      say("record", r, value);
      consumer.acknowledge(r, value % 100 == 7 ? AcknowledgeType.REJECT : AcknowledgeType.ACCEPT);
      processed.add(r);
    }
    consumer.commitSync().forEach((partition, error) -> report(partition.partition(), error, processed));
  }

  private static void report(int partition, Optional<KafkaException> error, List<ConsumerRecord<String, String>> processed) {
    if (error.isPresent()) {
      OUT.println("failed " + error.get());
      return;
    }
    for (ConsumerRecord<String, String> r : processed) {
      if (r.partition() == partition) {
        say("settled", r, r.deliveryCount().orElseThrow());
      }
    }
  }

  private static void say(String word, ConsumerRecord<String, String> r, int detail) {
    OUT.println(word + " " + r.partition() + " " + r.offset() + " " + detail);
  }
}
