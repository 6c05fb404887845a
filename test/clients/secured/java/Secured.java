import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.Metric;
import org.apache.kafka.common.MetricName;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.common.utils.Utils;

/**
 * The Java client with a login: TASK SETTINGS-FILE TOPIC GROUP COUNT. test/interop/security/clients.go says what
 * produce and consume do.
 */
public final class Secured {
    private static final Duration POLL = Duration.ofMillis(100);

    private final long deadline = System.nanoTime() + Duration.ofSeconds(60).toNanos();
    private final Properties settings;
    private final String topic;
    private final String group;
    private final int count;

    private Secured(String[] args) throws Exception {
        settings = Utils.loadProps(args[1]);
        topic = args[2];
        group = args[3];
        count = Integer.parseInt(args[4]);
    }

    public static void main(String[] args) throws Exception {
        Secured client = new Secured(args);
        switch (args[0]) {
            case "produce" -> client.produce();
            case "consume" -> client.consume();
            case "copy" -> client.copy();
            case "reauthenticate" -> client.reauthenticate();
            case "throttle" -> client.throttle();
            default -> throw new IllegalArgumentException("no task " + args[0]);
        }
    }

    private void produce() throws Exception {
        try (var producer = producer()) {
            send(producer, "");
        }
    }

    private void consume() {
        try (var consumer = consumer()) {
            consumer.subscribe(List.of(topic));
            read(consumer).forEach(value -> System.out.println("record " + value));
            consumer.commitSync();
        }
    }

    /** Copies TOPIC to TOPIC-copy in transactions with their offsets, after one that it aborts. The id is GROUP. */
    private void copy() throws Exception {
        settings.put("transactional.id", group);
        try (var producer = producer(); var consumer = consumer()) {
            producer.initTransactions();
            producer.beginTransaction();
            producer.send(new ProducerRecord<>(topic + "-copy", "aborted")).get();
            producer.abortTransaction();
            consumer.subscribe(List.of(topic));
            for (int copied = 0; copied < count; ) {
                ConsumerRecords<String, String> records = poll(consumer);
                producer.beginTransaction();
                records.forEach(record -> producer.send(new ProducerRecord<>(topic + "-copy", record.value())));
                producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
                producer.commitTransaction();
                copied += records.count();
            }
        }
    }

    /** Writes and reads until both clients have authenticated anew as often as they have connections. */
    private void reauthenticate() throws Exception {
        settings.put("batch.size", "100"); // Several requests are then under way when a session ends.
        try (var producer = producer(); var consumer = consumer()) {
            consumer.subscribe(List.of(topic));
            for (int round = 0; round == 0 || !renewed(producer.metrics()) || !renewed(consumer.metrics()); round++) {
                List<String> sent = send(producer, "-" + round);
                List<String> got = read(consumer);
                if (got.size() != sent.size() || !got.containsAll(sent)) {
                    throw new AssertionError("sent " + sent + ", read " + got);
                }
                consumer.commitSync();
            }
            print("producer", producer.metrics(), "failed-reauthentication-total", "successful-reauthentication-total");
            print("consumer", consumer.metrics(), "failed-reauthentication-total", "successful-reauthentication-total");
        }
    }

    private static boolean renewed(Map<MetricName, ? extends Metric> metrics) {
        return metric(metrics, "successful-reauthentication-total") >= metric(metrics, "connection-count");
    }

    /** Writes COUNT kilobytes to a topic of one partition, reads them, and prints how long each client was held back. */
    private void throttle() throws Exception {
        settings.put("max.partition.fetch.bytes", "16384");
        try (var producer = producer(); var consumer = consumer()) {
            send(producer, "x".repeat(1000));
            print("producer", producer.metrics(), "produce-throttle-time-max");
            consumer.assign(List.of(new TopicPartition(topic, 0)));
            read(consumer);
            print("consumer", consumer.metrics(), "fetch-throttle-time-max");
        }
    }

    private KafkaProducer<String, String> producer() {
        return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    }

    private KafkaConsumer<String, String> consumer() {
        settings.putAll(Map.of("group.id", group, "auto.offset.reset", "earliest", "enable.auto.commit", "false",
            "isolation.level", "read_committed", "fetch.max.wait.ms", "50"));
        return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    }

    private List<String> send(KafkaProducer<String, String> producer, String suffix) throws Exception {
        producer.partitionsFor(topic); // A refused login fails here once, and not for each record.
        List<String> values = new ArrayList<>();
        List<Future<RecordMetadata>> sent = new ArrayList<>();
        for (int n = 1; n <= count; n++) {
            values.add(n + suffix);
            sent.add(producer.send(new ProducerRecord<>(topic, "key-" + n, n + suffix)));
        }
        for (Future<RecordMetadata> future : sent) {
            future.get();
        }
        return values;
    }

    private List<String> read(KafkaConsumer<String, String> consumer) {
        List<String> values = new ArrayList<>();
        while (values.size() < count) {
            for (ConsumerRecord<String, String> record : poll(consumer)) {
                values.add(record.value());
            }
        }
        return values;
    }

    private ConsumerRecords<String, String> poll(KafkaConsumer<String, String> consumer) {
        while (System.nanoTime() < deadline) {
            ConsumerRecords<String, String> records = consumer.poll(POLL);
            if (!records.isEmpty()) {
                return records;
            }
        }
        throw new AssertionError("not done within a minute");
    }

    private static void print(String client, Map<MetricName, ? extends Metric> metrics, String... names) {
        for (String name : names) {
            System.out.println(client + " " + name + " " + metric(metrics, name));
        }
    }

    private static long metric(Map<MetricName, ? extends Metric> metrics, String name) {
        Metric found = metrics.values().stream().filter(m -> m.metricName().name().equals(name)).findAny().orElseThrow();
        return ((Number) found.metricValue()).longValue();
    }
}
