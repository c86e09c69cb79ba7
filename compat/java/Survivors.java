import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Consumed;

/**
 * Runs one client of each kind on a topic, and never replaces one. Survivors BROKER TOPIC STATE-DIR. It prints
 * "ROLE wrote VALUE" and "ROLE read VALUE", and "ROLE failed ERROR" when a client ends.
 */
public final class Survivors {
  private static final Duration POLL = Duration.ofMillis(200);
  private static String broker;
  private static String topic;

  private interface Client {
    void run(String role) throws Exception;
  }

  public static void main(String[] args) throws Exception {
    broker = args[0];
    topic = args[1];
    start("idempotent", Survivors::produce);
    start("transactional", Survivors::transact);
    for (String role : List.of("classic", "consumer", "alone")) {
      start(role, Survivors::consume);
    }
    start("share", Survivors::share);
    start("streams", role -> stream(role, args[2]));
    System.in.readAllBytes();
    Runtime.getRuntime().halt(0);
  }

  private static void start(String role, Client client) {
    new Thread(() -> {
      try {
        client.run(role);
      } catch (Throwable e) {
        fail(role, e);
      }
    }).start();
  }

  private static void fail(String role, Throwable e) {
    while (e.getCause() != null) {
      e = e.getCause();
    }
    System.out.println(role + " failed " + e.getClass().getSimpleName() + " " + e.getMessage());
  }

  private static Properties properties(String... pairs) {
    Properties all = new Properties();
    all.put("bootstrap.servers", broker);
    for (int i = 0; i < pairs.length; i += 2) {
      all.put(pairs[i], pairs[i + 1]);
    }
    return all;
  }

  private static void produce(String role) throws Exception {
    var producer = new KafkaProducer<>(properties(), new StringSerializer(), new StringSerializer());
    for (int n = 0; ; n++) {
      producer.send(new ProducerRecord<>(topic, role + n)).get();
      System.out.println(role + " wrote " + role + n);
      Thread.sleep(100);
    }
  }

  /** Nearly always has an open transaction. */
  private static void transact(String role) throws Exception {
    var producer = new KafkaProducer<>(properties("transactional.id", topic), new StringSerializer(), new StringSerializer());
    producer.initTransactions();
    for (int n = 0; ; n++) {
      producer.beginTransaction();
      producer.send(new ProducerRecord<>(topic, role + n)).get();
      Thread.sleep(300);
      producer.commitTransaction();
      System.out.println(role + " wrote " + role + n);
    }
  }

  private static void consume(String role) {
    Properties settings = properties("auto.offset.reset", "earliest", "isolation.level", "read_committed");
    if (!role.equals("alone")) {
      settings.putAll(properties("group.id", topic + "-" + role, "group.protocol", role, "auto.commit.interval.ms", "500"));
    }
    var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    if (role.equals("alone")) {
      consumer.assign(List.of(new TopicPartition(topic, 0)));
    } else {
      consumer.subscribe(List.of(topic));
    }
    while (true) {
      consumer.poll(POLL).forEach(r -> System.out.println(role + " read " + r.value()));
    }
  }

  private static void share(String role) {
    var consumer = new KafkaShareConsumer<>(properties("group.id", topic + "-" + role), new StringDeserializer(),
        new StringDeserializer());
    consumer.subscribe(List.of(topic));
    while (true) {
      consumer.poll(POLL).forEach(r -> System.out.println(role + " read " + r.value()));
    }
  }

  private static void stream(String role, String stateDir) {
    StreamsBuilder builder = new StreamsBuilder();
    builder.stream(topic, Consumed.with(Serdes.String(), Serdes.String()))
        .foreach((key, value) -> System.out.println(role + " read " + value));
    KafkaStreams streams = new KafkaStreams(builder.build(), properties("application.id", topic + "-" + role,
        "group.protocol", "streams", "state.dir", stateDir, "commit.interval.ms", "500"));
    streams.setUncaughtExceptionHandler(e -> {
      fail(role, e);
      return StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
    });
    streams.start();
  }
}
