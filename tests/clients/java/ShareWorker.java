package clients;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** ShareWorker BOOTSTRAP GROUP TOPIC: a share consumer; see ../share/README.md. */
public final class ShareWorker {
    private static short count(ConsumerRecord<String, String> record) {
        return record.deliveryCount().orElseThrow();
    }

    private static AcknowledgeType decide(ConsumerRecord<String, String> record) {
        String kind = record.value().split(" ")[0];
        if (kind.equals("poison") || (kind.equals("flaky") && count(record) == 1)) return AcknowledgeType.RELEASE;
        return kind.equals("bad") ? AcknowledgeType.REJECT : AcknowledgeType.ACCEPT;
    }

    public static void main(String[] args) {
        Map<String, Object> settings = Map.of("bootstrap.servers", args[0], "group.id", args[1], "share.acknowledgement.mode", "explicit");
        try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of(args[2]));
            while (true) {
                List<ConsumerRecord<String, String>> ended = new ArrayList<>();
                for (var record : consumer.poll(Duration.ofMillis(200))) {
                    System.out.println("got " + count(record) + " " + record.value());
                    consumer.acknowledge(record, decide(record));
                    if (decide(record) != AcknowledgeType.RELEASE) ended.add(record);
                }
                Set<Integer> confirmed = consumer.commitSync().entrySet().stream().filter(result -> result.getValue().isEmpty())
                    .map(result -> result.getKey().partition()).collect(Collectors.toSet());
                for (var record : ended) {
                    if (confirmed.contains(record.partition())) System.out.println("done " + count(record) + " " + record.value());
                }
            }
        }
    }
}
