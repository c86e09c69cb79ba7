import kafka.api.FetchRequestBuilder;
import kafka.common.ErrorMapping;
import kafka.javaapi.consumer.SimpleConsumer;
import kafka.message.MessageAndOffset;

/** The consumer of clients/shapes for 0.8. SimpleConsumer does not wait by default, so it gets the wait of later versions. */
public final class ShapeReader {
  public static void main(String[] args) {
    Thread.setDefaultUncaughtExceptionHandler((thread, e) -> System.out.println("failed " + thread.getName() + " " + e));
    for (int i = 1; i < args.length; i++) {
      String[] start = args[i].split(":");
      new Thread(() -> read(args[0], start[0], Long.parseLong(start[1])), start[0]).start();
    }
  }

  private static void read(String broker, String topic, long next) {
    String[] at = broker.split(":");
    var consumer = new SimpleConsumer(at[0], Integer.parseInt(at[1]), 30_000, 64 << 10, topic);
    while (true) {
      var response = consumer.fetch(new FetchRequestBuilder().addFetch(topic, 0, next, 1 << 20).maxWait(500).minBytes(1).build());
      ErrorMapping.maybeThrowException(response.errorCode(topic, 0));
      for (MessageAndOffset m : response.messageSet(topic, 0)) {
        System.out.println("record " + topic + " " + m.offset());
        next = m.nextOffset();
      }
    }
  }
}
