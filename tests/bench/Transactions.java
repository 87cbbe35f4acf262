import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.CyclicBarrier;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.Executors;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.logging.log4j.Level;
import org.apache.logging.log4j.core.config.Configurator;

/** The load of tests/bench/transactions, which describes input and output, with Apache's client. */
public final class Transactions {
    private record Load(String bootstrap, String topic, int partitions, int producers, int records, int bytes, Duration warmUp, Duration time) {}

    private static String produce(Load load, int number, CyclicBarrier start) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", load.bootstrap, "transactional.id", load.topic + "-" + number);
        try (var producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer())) {
            producer.initTransactions();
            producer.partitionsFor(load.topic);
            byte[] value = new byte[load.bytes];
            List<Long> commits = new ArrayList<>();
            long total = 0, elapsed = 0;
            start.await();
            long warm = System.nanoTime() + load.warmUp.toNanos();
            for (long began = System.nanoTime(); elapsed < load.time.toNanos(); total++) {
                producer.beginTransaction();
                for (int i = 0; i < load.records; i++)
                    producer.send(new ProducerRecord<>(load.topic, (int) ((number + total + i) % load.partitions), null, value));
                long sent = System.nanoTime();
                producer.commitTransaction();
                long ended = System.nanoTime();
                if (began >= warm) {
                    commits.add(ended - sent);
                    elapsed += ended - began;
                }
                began = ended;
            }
            return "{\"total\": " + total + ", \"elapsed_ns\": " + elapsed + ", \"commits_ns\": " + commits + "}";
        }
    }

    public static void main(String[] arguments) throws Exception {
        Configurator.setRootLevel(Level.ERROR); // The client warns of every retry.
        var pool = new ExecutorCompletionService<String>(Executors.newCachedThreadPool(task -> {
            Thread thread = new Thread(task);
            thread.setDaemon(true); // The first failure ends the program.
            return thread;
        }));
        for (Scanner in = new Scanner(System.in); in.hasNext(); ) {
            Load load = new Load(in.next(), in.next(), in.nextInt(), in.nextInt(), in.nextInt(), in.nextInt(),
                Duration.ofMillis(in.nextInt()), Duration.ofMillis(in.nextInt()));
            CyclicBarrier start = new CyclicBarrier(load.producers);
            String[] results = new String[load.producers];
            for (int i = 0; i < load.producers; i++) {
                int number = i;
                pool.submit(() -> results[number] = produce(load, number, start));
            }
            for (int i = 0; i < load.producers; i++)
                pool.take().get();
            System.out.println(List.of(results));
        }
    }
}
