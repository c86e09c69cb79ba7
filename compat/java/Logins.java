import java.io.Reader;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.util.ArrayList;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Does the jobs of package security at once, with any Kafka version from 0.10.2 on. Each argument is a file with the
 * settings of a client and with job.topic, job.records and job.pause.ms. Prints "result", the topic, and "ok" or the error.
 */
public final class Logins {
  public static void main(String[] files) throws Exception {
    List<Thread> threads = new ArrayList<>();
    for (String file : files) {
      Properties job = new Properties();
      try (Reader in = Files.newBufferedReader(Paths.get(file))) {
        job.load(in);
      }
      String tokenServer = job.getProperty("sasl.oauthbearer.token.endpoint.url");
      if (tokenServer != null) {
        System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", tokenServer); // required since 4.0
      }
      threads.add(new Thread(() -> System.out.println("result\t" + job.get("job.topic") + "\t" + attempt(job))));
    }
    threads.forEach(Thread::start);
    for (Thread thread : threads) {
      thread.join();
    }
    System.exit(0);
  }

  private static String attempt(Properties job) {
    try {
      String topic = job.getProperty("job.topic");
      int records = Integer.parseInt(job.getProperty("job.records"));
      produce(job, topic, records);
      consume(job, topic, records);
      return "ok";
    } catch (Throwable e) {
      StringBuilder text = new StringBuilder();
      for (Throwable cause = e; cause != null; cause = cause.getCause()) {
        text.append(cause).append(' ');
      }
      return text.toString().replaceAll("\\s+", " ");
    }
  }

  private static String value(int n) {
    return (n + ",").repeat(10000);
  }

  private static void produce(Properties job, String topic, int records) throws Exception {
    job.put("acks", "all");
    job.put("retries", "100"); // 0 by default before 2.1
    job.put("reconnect.backoff.ms", "500"); // old versions repeat a refused login without backing off
    try (KafkaProducer<String, String> producer = new KafkaProducer<>(job, new StringSerializer(), new StringSerializer())) {
      for (int n = 0; n < records; n++) {
        producer.send(new ProducerRecord<>(topic, value(n))).get();
        Thread.sleep(Long.parseLong(job.getProperty("job.pause.ms")));
      }
    }
  }

  private static void consume(Properties job, String topic, int records) throws Exception {
    job.put("group.id", topic);
    job.put("enable.auto.commit", "false");
    try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(job, new StringDeserializer(), new StringDeserializer())) {
      TopicPartition partition = new TopicPartition(topic, 0);
      consumer.assign(List.of(partition));
      consumer.seek(partition, 0);
      for (int n = 0; n < records; ) {
        for (ConsumerRecord<?, ?> record : poll(consumer)) {
          if (!value(n++).equals(record.value())) {
            throw new IllegalStateException("another value at offset " + record.offset());
          }
        }
      }
    }
  }

  /** No poll method exists in all versions: that with a Duration came in 2.0, and that with a long went in 4.0. */
  private static ConsumerRecords<?, ?> poll(KafkaConsumer<?, ?> consumer) throws Exception {
    try {
      return (ConsumerRecords<?, ?>) KafkaConsumer.class.getMethod("poll", java.time.Duration.class).invoke(consumer, java.time.Duration.ofSeconds(1));
    } catch (NoSuchMethodException e) {
      return (ConsumerRecords<?, ?>) KafkaConsumer.class.getMethod("poll", long.class).invoke(consumer, 1000L);
    }
  }
}
