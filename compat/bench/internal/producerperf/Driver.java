// The methods that are used here are not public.
package org.apache.kafka.tools;

import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.util.Properties;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.clients.producer.KafkaProducer;

/**
 * Runs ProducerPerformance again and again. A line of arguments, separated by tabs, starts a run. The next line stops
 * it, and is answered with "stopped" or with the reason why the run had failed.
 */
public final class Driver extends ProducerPerformance {
    private final CompletableFuture<KafkaProducer<byte[], byte[]>> producer = new CompletableFuture<>();
    private volatile Throwable failure;

    @Override
    KafkaProducer<byte[], byte[]> createKafkaProducer(Properties properties) {
        producer.complete(super.createKafkaProducer(properties));
        return producer.join();
    }

    private void run(String[] arguments) {
        try {
            start(arguments);
        } catch (Throwable e) {
            failure = e;
        }
        producer.complete(null);
    }

    public static void main(String[] unused) throws Exception {
        PrintStream replies = System.out;
        System.setOut(System.err);
        BufferedReader commands = new BufferedReader(new InputStreamReader(System.in, "UTF-8"));
        replies.println("ready");
        for (String line; (line = commands.readLine()) != null; ) {
            Driver driver = new Driver();
            String[] arguments = line.split("\t");
            Thread sender = new Thread(() -> driver.run(arguments));
            sender.start();
            if (commands.readLine() == null) {
                break;
            }
            KafkaProducer<byte[], byte[]> producer = driver.producer.join();
            Throwable early = driver.failure;
            if (producer != null) {
                producer.close(); // the tool's next send fails, which ends its loop
            }
            sender.join();
            replies.println(early == null ? "stopped" : early.toString().replace('\n', ' '));
        }
        Runtime.getRuntime().halt(0);
    }
}
