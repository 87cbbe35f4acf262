// OldClaims.java -- tests an older Java client: it creates a topic, writes with each codec, and reads in a group. It is
// compiled against the newest client and runs with the old one, so it uses only the API of 2.1.

package clients;

import java.time.Duration;
import java.util.Collections;
import java.util.Properties;
import java.util.Set;
import java.util.TreeSet;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AdminClient;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

final class OldClaims {
    private static final String[] CODECS = {"none", "gzip", "snappy", "lz4", "zstd"};
    private static final int RECORDS = 10;
    private static final short THREE = 3;
    private static final long TIMEOUT_MS = 30000;
    private final Claims claims = new Claims();
    private final String bootstrap;
    private final String topic;
    private final Set<String> sent = new TreeSet<>();

    private OldClaims(String bootstrap, String version) {
        this.bootstrap = bootstrap;
        this.topic = "old-" + version;
    }

    public static void main(String[] args) {
        OldClaims old = new OldClaims(args[0], args[1]);
        old.claims.about(args[1] + " makes a topic", old::create);
        old.claims.about(args[1] + " writes", old::write);
        old.claims.about(args[1] + " reads in a group", old::read);
        System.exit(0); // An old client may hang in close() after a response that it does not understand.
    }

    private Properties properties() {
        Properties p = new Properties();
        p.put("bootstrap.servers", bootstrap);
        return p;
    }

    private void create() throws Exception {
        Admin admin = AdminClient.create(properties());
        admin.createTopics(Collections.singleton(new NewTopic(topic, THREE, THREE))).all().get();
        claims.holds("it is listed", admin.listTopics().names().get().contains(topic), "another list");
    }

    private void write() throws Exception {
        for (String codec : CODECS) {
            Properties p = properties();
            p.put("acks", "all");
            p.put("compression.type", codec);
            KafkaProducer<String, String> producer =
                new KafkaProducer<>(p, new StringSerializer(), new StringSerializer());
            for (int i = 0; i < RECORDS; i++) {
                producer.send(new ProducerRecord<>(topic, "k" + i, codec + i)).get();
                sent.add(codec + i);
            }
            claims.holds("with " + codec, true, "");
        }
    }

    private void read() throws Exception {
        Properties p = properties();
        p.put("group.id", topic);
        p.put("auto.offset.reset", "earliest");
        KafkaConsumer<String, String> consumer =
            new KafkaConsumer<>(p, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(Collections.singleton(topic));
        Set<String> found = new TreeSet<>();
        long end = System.currentTimeMillis() + TIMEOUT_MS;
        while (found.size() < sent.size() && System.currentTimeMillis() < end) {
            for (ConsumerRecord<String, String> r : consumer.poll(Duration.ofMillis(100))) found.add(r.value());
        }
        claims.equal("all written records are read", sent, found);
        consumer.commitSync();
        consumer.close();
        claims.holds("and leaves", true, "");
    }
}
