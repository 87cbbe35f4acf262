// MetricsClaims.java BOOTSTRAP -- kafka-client-metrics manages a subscription, and a producer's metrics arrive in /metrics (KIP-714).

package clients;

import java.io.ByteArrayOutputStream;
import java.io.InputStream;
import java.io.PrintStream;
import java.net.Proxy;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.internals.Exit;
import org.apache.kafka.tools.ClientMetricsCommand;

public final class MetricsClaims {
    private static final int HTTP_PORTS = 301; // A broker's, above its port.
    private static final int RECORDS = 25;
    private final Claims claims = new Claims();
    private final String bootstrap;

    private MetricsClaims(String bootstrap) {
        this.bootstrap = bootstrap;
    }

    public static void main(String[] args) {
        MetricsClaims all = new MetricsClaims(args[0]);
        all.claims.about("kafka-client-metrics", all::subscribe);
        all.claims.about("a producer", all::produce);
        all.claims.about("kafka-client-metrics", all::delete);
    }

    /** Returns what the tool prints. It runs in this JVM, because starting one is slow. */
    private String tool(String... words) throws Exception {
        List<String> all = new ArrayList<>(List.of(words));
        all.addAll(List.of("--bootstrap-server", bootstrap));
        List<Integer> statuses = new ArrayList<>();
        Exit.setExitProcedure((status, message) -> statuses.add(status));
        PrintStream before = System.out;
        ByteArrayOutputStream printed = new ByteArrayOutputStream();
        System.setOut(new PrintStream(printed, true));
        try {
            ClientMetricsCommand.main(all.toArray(new String[0]));
        } finally {
            System.setOut(before);
        }
        if (statuses.get(0) != 0) throw new IllegalStateException(all + " has failed: " + printed);
        return Claims.settled(printed.toString());
    }

    private String scrape() throws Exception {
        StringBuilder text = new StringBuilder();
        for (String server : bootstrap.split(",")) {
            String[] parts = server.split(":");
            URI uri = URI.create("http://" + parts[0] + ":" + (Integer.parseInt(parts[1]) + HTTP_PORTS) + "/metrics");
            try (InputStream in = uri.toURL().openConnection(Proxy.NO_PROXY).getInputStream()) {
                text.append(new String(in.readAllBytes(), StandardCharsets.UTF_8));
            }
        }
        return text.toString();
    }

    private void expect(String claim, String regex) throws Exception {
        Pattern line = Pattern.compile("^" + regex + "$", Pattern.MULTILINE);
        long end = System.nanoTime() + Duration.ofSeconds(60).toNanos();
        boolean isFound;
        while (!(isFound = line.matcher(scrape()).find()) && System.nanoTime() < end) Thread.sleep(200);
        claims.holds(claim, isFound, "no line that matches " + regex);
    }

    private void subscribe() throws Exception {
        tool("--alter", "--name", "java", "--metrics", "org.apache.kafka.producer.,x.", "--interval", "200", "--match", "client_id=measured");
        claims.equal("--list shows the subscription", "java", tool("--list").strip());
        String printed = tool("--describe", "--name", "java");
        claims.holds("--describe shows its values", printed.contains("interval.ms=200") && printed.contains("match=client_id=measured")
            && printed.contains("metrics=org.apache.kafka.producer.,x."), printed);
    }

    private void produce() throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "client.id", "measured");
        try (KafkaProducer<String, String> producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            String id = "client_instance_id=\"" + producer.clientInstanceId(Duration.ofSeconds(60)) + "\"";
            String sent = "jackdaw_client_producer_topic_record_send_total\\{client_id=\"measured\"," + id + ",topic=\"measured\"\\} ";
            for (int round = 1; round <= 2; round++) {
                for (int i = 0; i < RECORDS; i++) producer.send(new ProducerRecord<>("measured", "x"));
                producer.flush();
                expect("its counter has all " + round * RECORDS + " records", sent + round * RECORDS);
            }
            expect("its software is known", "jackdaw_broker_client_info\\{" + id + ".*software_name=\"apache-kafka-java\".*");
        }
        claims.equal("no value is dropped", false, Pattern.compile("client_series_dropped_total [1-9]").matcher(scrape()).find());
    }

    private void delete() throws Exception {
        tool("--delete", "--name", "java");
        claims.equal("--delete removes it", "", tool("--list").strip());
    }
}
