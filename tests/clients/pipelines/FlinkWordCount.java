// FlinkWordCount.java -- counts words from one topic into another, exactly once, on a Flink mini cluster.
//
// Arguments: BOOTSTRAP INPUT OUTPUT NAMING_STRATEGY CHECKPOINT_DIRECTORY [CHECKPOINT_TO_RESTORE]

package pipelines;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SerializationSchema;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.java.tuple.Tuple2;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.sink.TransactionNamingStrategy;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.util.Collector;

final class FlinkWordCount {
    private static final int PARALLELISM = 2;

    private FlinkWordCount() {}

    public static void main(String[] args) throws Exception {
        Configuration settings = settings(args[4]);
        if (args.length > 5) {
            System.out.println("restoring from " + args[5]);
            settings.setString("execution.state-recovery.path", args[5]);
        }
        StreamExecutionEnvironment job = StreamExecutionEnvironment.createLocalEnvironment(PARALLELISM, settings);
        job.fromSource(source(args[0], args[1]), WatermarkStrategy.noWatermarks(), "lines")
            .flatMap(FlinkWordCount::split).returns(Types.TUPLE(Types.STRING, Types.LONG))
            .keyBy(count -> count.f0, Types.STRING)
            .sum(1)
            .sinkTo(sink(args[0], args[2], TransactionNamingStrategy.valueOf(args[3])));
        job.execute("word count");
    }

    private static Configuration settings(String checkpoints) {
        Configuration settings = new Configuration();
        settings.setString("execution.checkpointing.interval", "1 s");
        settings.setString("execution.checkpointing.mode", "EXACTLY_ONCE");
        settings.setString("execution.checkpointing.dir", checkpoints);
        settings.setString("restart-strategy.type", "none"); // A killed broker must not fail the job.
        settings.setString("rest.bind-address", "127.0.0.1");
        settings.setString("jobmanager.bind-host", "127.0.0.1");
        return settings;
    }

    private static void split(String line, Collector<Tuple2<String, Long>> out) {
        for (String word : line.split(" ")) out.collect(Tuple2.of(word, 1L));
    }

    private static KafkaSource<String> source(String bootstrap, String topic) {
        return KafkaSource.<String>builder()
            .setBootstrapServers(bootstrap)
            .setTopics(topic)
            .setGroupId("flink")
            .setProperty("isolation.level", "read_committed")
            .setValueOnlyDeserializer(new SimpleStringSchema())
            .build();
    }

    /** Flink cannot infer the type of a lambda here. */
    private static final class CountSchema implements SerializationSchema<Tuple2<String, Long>> {
        private static final long serialVersionUID = 1;

        @Override
        public byte[] serialize(Tuple2<String, Long> count) {
            return ByteBuffer.allocate(Long.BYTES).putLong(count.f1).array();
        }
    }

    private static KafkaSink<Tuple2<String, Long>> sink(String bootstrap, String topic, TransactionNamingStrategy naming) {
        return KafkaSink.<Tuple2<String, Long>>builder()
            .setBootstrapServers(bootstrap)
            .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
            .setTransactionalIdPrefix("flink")
            .setTransactionNamingStrategy(naming)
            .setProperty("transaction.timeout.ms", "900000") // Flink's default exceeds transaction.max.timeout.ms.
            .setRecordSerializer(KafkaRecordSerializationSchema.<Tuple2<String, Long>>builder()
                .setTopic(topic)
                .setKeySerializationSchema(count -> count.f0.getBytes(StandardCharsets.UTF_8))
                .setValueSerializationSchema(new CountSchema())
                .build())
            .build();
    }
}
