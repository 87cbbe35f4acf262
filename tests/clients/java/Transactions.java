// Transactions.java -- the agent's transactional requests (see lib/agent.py). Also runs with clients from 2.8 on.

package clients;

import com.fasterxml.jackson.databind.JsonNode;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

final class Transactions {
    private static final Duration QUIET = Duration.ofMillis(200);
    private final String bootstrap;
    private KafkaProducer<String, String> producer;

    Transactions(String bootstrap) {
        this.bootstrap = bootstrap;
    }

    /** Returns the values that the request has read. */
    List<String> handle(JsonNode request) throws ExecutionException, InterruptedException {
        switch (request.get("op").asText()) {
            case "init": init(request.get("id").asText()); break;
            case "begin": producer.beginTransaction(); break;
            case "send": send(request.get("topic").asText(), request.get("value").asText()); break;
            case "commit": producer.commitTransaction(); break;
            case "abort": producer.abortTransaction(); break;
            case "read": return read(request);
            case "copy": return copy(request);
            default: throw new IllegalArgumentException("no such operation");
        }
        return List.of();
    }

    private void init(String id) {
        if (producer != null) producer.close(Duration.ZERO);
        producer = new KafkaProducer<>(
            Map.of("bootstrap.servers", bootstrap, "transactional.id", id, "transaction.timeout.ms", 600000),
            new StringSerializer(), new StringSerializer());
        producer.initTransactions();
    }

    private void send(String topic, String value) throws ExecutionException, InterruptedException {
        producer.send(new ProducerRecord<>(topic, value)).get();
    }

    private KafkaConsumer<String, String> consumer(Map<String, Object> more) {
        Map<String, Object> settings = new HashMap<>(more);
        settings.putAll(Map.of("bootstrap.servers", bootstrap, "auto.offset.reset", "earliest",
            "enable.auto.commit", false, "fetch.max.wait.ms", 50));
        return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    }

    private static List<String> take(KafkaConsumer<String, String> consumer, int count) {
        List<String> values = new ArrayList<>();
        int before;
        do {
            before = values.size();
            consumer.poll(QUIET).forEach(r -> values.add(r.value()));
        } while (values.size() < count || values.size() > before);
        return values;
    }

    private List<String> read(JsonNode request) {
        try (KafkaConsumer<String, String> consumer = consumer(Map.of("isolation.level", request.get("isolation").asText()))) {
            consumer.assign(List.of(new TopicPartition(request.get("topic").asText(), 0)));
            return take(consumer, request.get("count").asInt());
        }
    }

    private List<String> copy(JsonNode request) throws ExecutionException, InterruptedException {
        TopicPartition source = new TopicPartition(request.get("topic").asText(), 0);
        try (KafkaConsumer<String, String> consumer = consumer(Map.of("isolation.level", "read_committed",
                 "group.id", request.get("group").asText(), "group.protocol", request.get("protocol").asText()))) {
            consumer.subscribe(List.of(source.topic()));
            List<String> values = take(consumer, request.get("count").asInt());
            producer.beginTransaction();
            for (String value : values) send(request.get("to").asText(), value);
            producer.sendOffsetsToTransaction(
                Map.of(source, new OffsetAndMetadata(consumer.position(source))), consumer.groupMetadata());
            if (request.get("commit").asBoolean()) {
                producer.commitTransaction();
            } else {
                producer.abortTransaction();
            }
            return values;
        }
    }
}
