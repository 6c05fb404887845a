import com.fasterxml.jackson.databind.ObjectMapper;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.InvalidReplicationFactorException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.test.KafkaClusterTestKit;
import org.apache.kafka.common.test.TestKitNodes;

/**
 * Times a new test cluster's first record: FirstRecord SERVER WARM_UP_MS RUNS SYSTEM:NODES...
 *
 * <p>SYSTEM is kafka, memory or disk; the last two are chronik. After the warm-up, each cluster prints a line: its argument, and the
 * milliseconds until the record was acknowledged and until it was read.
 */
public final class FirstRecord {
    private static final TopicPartition ORDERS = new TopicPartition("orders", 0);

    private record Times(double acknowledged, double read) {}

    public static void main(String[] args) throws Exception {
        var results = System.out;
        System.setOut(System.err); // the kit prints how it formats
        var clusters = List.of(args).subList(3, args.length);
        for (long began = System.nanoTime(); millisSince(began) < Long.parseLong(args[1]); ) {
            for (var cluster : clusters) {
                measure(args[0], cluster);
            }
        }
        for (int run = 0; run < Integer.parseInt(args[2]); run++) {
            for (var cluster : clusters) {
                var times = measure(args[0], cluster);
                results.println(cluster + " " + times.acknowledged() + " " + times.read());
            }
        }
    }

    private static Times measure(String server, String cluster) throws Exception {
        var words = cluster.split(":");
        int nodes = Integer.parseInt(words[1]);
        return words[0].equals("kafka") ? kafka(nodes) : chronik(server, nodes, words[0].equals("disk"));
    }

    @SuppressWarnings("try") // the kit's close is declared to throw Exception
    private static Times kafka(int nodes) throws Exception {
        long began = System.nanoTime();
        // One controller starts soonest, since it needs no election.
        var layout = new TestKitNodes.Builder().setCombined(true).setNumControllerNodes(1).setNumBrokerNodes(nodes).build();
        try (var kit = new KafkaClusterTestKit.Builder(layout).build()) {
            kit.format();
            kit.startup();
            return firstRecord(kit.bootstrapServers(), nodes, began);
        }
    }

    private static Times chronik(String server, int nodes, boolean onDisk) throws Exception {
        var json = new ObjectMapper();
        long began = System.nanoTime();
        var process = new ProcessBuilder(server, "dev", "--test", "--nodes=" + nodes, "--on-disk=" + onDisk)
                .redirectError(ProcessBuilder.Redirect.INHERIT).start();
        try {
            return firstRecord(json.readTree(process.inputReader().readLine()).get("bootstrap").asText(), nodes, began);
        } finally {
            process.getOutputStream().close();
            process.waitFor();
        }
    }

    private static Times firstRecord(String bootstrap, int nodes, long began) throws Exception {
        Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "retry.backoff.ms", 10, "reconnect.backoff.ms", 10);
        try (var admin = Admin.create(settings)) {
            createTopic(admin, nodes);
            try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
                producer.send(new ProducerRecord<>(ORDERS.topic(), "paid")).get();
                return new Times(millisSince(began), readBack(settings, began));
            }
        }
    }

    /** Repeats the request until all brokers count as alive. The kit's own wait for that looks less often. */
    private static void createTopic(Admin admin, int nodes) throws Exception {
        while (true) {
            try {
                admin.createTopics(List.of(new NewTopic(ORDERS.topic(), 1, (short) nodes))).all().get();
                return;
            } catch (ExecutionException e) {
                if (!(e.getCause() instanceof InvalidReplicationFactorException)) {
                    throw e;
                }
                Thread.sleep(10);
            }
        }
    }

    private static double readBack(Map<String, Object> settings, long began) {
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.assign(List.of(ORDERS));
            consumer.seek(ORDERS, 0);
            var values = new ArrayList<String>();
            consumer.poll(Duration.ofMinutes(1)).forEach(record -> values.add(record.value()));
            if (!values.equals(List.of("paid"))) {
                throw new IllegalStateException("read " + values);
            }
            return millisSince(began);
        }
    }

    private static double millisSince(long began) {
        return (System.nanoTime() - began) / 1e6;
    }
}
