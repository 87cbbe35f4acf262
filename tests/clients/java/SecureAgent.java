// SecureAgent.java -- the requests of lib/agent.py that have a login. It also runs command line tools, which saves a JVM for each.

package clients;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.lang.reflect.InvocationTargetException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.internals.Exit;
import org.slf4j.LoggerFactory;

final class SecureAgent {
    private static final ObjectMapper JSON = new ObjectMapper();

    private static final class Exited extends Error {
        private static final long serialVersionUID = 1;
    }

    public static void main(String[] args) throws IOException {
        LoggerFactory.getLogger(SecureAgent.class); // Binds the log to standard error before a tool's output is captured.
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            JsonNode request = JSON.readTree(line);
            ObjectNode response = JSON.createObjectNode();
            try {
                switch (request.get("op").asText()) {
                    case "secure_send" -> send(request);
                    case "secure_read" -> read(request, response.putArray("values"));
                    case "tool" -> tool(request, response);
                    default -> throw new IllegalArgumentException("no such operation");
                }
            } catch (Exception e) {
                e.printStackTrace();
                response.put("error", e + (e.getCause() == null ? "" : ": " + e.getCause()));
            }
            System.out.println(response);
        }
    }

    private static Properties properties(JsonNode login) {
        Properties all = JSON.convertValue(login.get("properties"), Properties.class);
        all.put("bootstrap.servers", login.get("bootstrap").asText());
        String url = all.getProperty("sasl.oauthbearer.token.endpoint.url");
        if (url != null) System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", url);
        if (login.has("krb5_conf")) System.setProperty("java.security.krb5.conf", login.get("krb5_conf").asText());
        return all;
    }

    private static void send(JsonNode request) throws Exception {
        try (var producer = new KafkaProducer<>(properties(request.get("login")), new StringSerializer(), new StringSerializer())) {
            JsonNode values = request.get("values");
            for (int i = 0; i < values.size(); i++) {
                if (i > 0) Thread.sleep(request.get("pause_ms").asLong());
                producer.send(new ProducerRecord<>(request.get("topic").asText(), i % 3, null, values.get(i).asText())).get();
            }
        }
    }

    private static void read(JsonNode request, ArrayNode values) {
        Properties all = properties(request.get("login"));
        all.put("group.id", request.get("group").asText());
        all.put("auto.offset.reset", "earliest");
        all.put("enable.auto.commit", "false");
        all.put("fetch.max.wait.ms", "50");
        try (var consumer = new KafkaConsumer<>(all, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(request.get("topic").asText()));
            while (values.size() < request.get("count").asInt()) {
                consumer.poll(Duration.ofMillis(100)).forEach(record -> values.add(record.value()));
            }
            consumer.commitSync();
        }
    }

    /** The first exit counts, because a tool may catch Exited and exit again. */
    private static void tool(JsonNode request, ObjectNode response) throws ReflectiveOperationException {
        PrintStream out = System.out, err = System.err;
        ByteArrayOutputStream output = new ByteArrayOutputStream();
        Exit.setExitProcedure((status, message) -> {
            if (!response.has("status")) response.put("status", status).put("output", output.toString(StandardCharsets.UTF_8));
            throw new Exited();
        });
        System.setOut(new PrintStream(output, true, StandardCharsets.UTF_8));
        System.setErr(System.out);
        try {
            Object args = JSON.convertValue(request.get("args"), String[].class);
            Class.forName(request.get("name").asText()).getMethod("main", String[].class).invoke(null, args);
        } catch (InvocationTargetException e) {
            if (!(e.getCause() instanceof Exited)) throw e;
        } finally {
            System.setOut(out);
            System.setErr(err);
        }
        if (!response.has("status")) response.put("status", 0).put("output", output.toString(StandardCharsets.UTF_8));
    }
}
