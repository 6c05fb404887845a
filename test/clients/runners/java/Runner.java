import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** Four applications that run without a break and report what they do; test/interop/adoption/clients.go describes them. */
public final class Runner {
    private static final int PARTITIONS = 3;
    private static final int PATIENCE_MS = 900_000;

    private final String name;
    private final Map<String, Object> login;
    private volatile boolean stopped;

    private Runner(String servers, String user, String name) {
        this.name = name;
        login = Map.of("bootstrap.servers", servers, "security.protocol", "SASL_PLAINTEXT", "sasl.mechanism", "SCRAM-SHA-512",
            "socket.connection.setup.timeout.ms", 60_000, "socket.connection.setup.timeout.max.ms", 60_000,
            "sasl.jaas.config", "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"%s\" password=\"%s-secret\";"
                .formatted(user, user));
    }

    public static void main(String[] args) throws Exception {
        Runner runner = new Runner(args[0], args[1], args[2]);
        Thread.setDefaultUncaughtExceptionHandler((thread, e) -> {
            e.printStackTrace();
            System.out.println("failed " + e.toString().replace('\n', ' '));
        });
        for (Runnable application : List.<Runnable>of(runner::count, runner::transact, runner::copy, () -> runner.read(args[3]))) {
            new Thread(application).start();
        }
        while (System.in.read() >= 0) {
            runner.stopped = true;
        }
        System.exit(0);
    }

    private KafkaProducer<String, String> producer(Map<String, Object> more) {
        Map<String, Object> settings = new HashMap<>(login);
        settings.putAll(Map.of("max.block.ms", PATIENCE_MS, "delivery.timeout.ms", PATIENCE_MS));
        settings.putAll(more);
        return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    }

    private KafkaProducer<String, String> transactional(String id) {
        KafkaProducer<String, String> producer = producer(Map.of("transactional.id", id, "transaction.timeout.ms", PATIENCE_MS));
        producer.initTransactions();
        return producer;
    }

    private KafkaConsumer<String, String> consumer(String group, String protocol, String... topics) {
        Map<String, Object> settings = new HashMap<>(login);
        settings.putAll(Map.of("group.id", group, "group.protocol", protocol, "isolation.level", "read_committed", "enable.auto.commit", false,
            "auto.offset.reset", "earliest", "default.api.timeout.ms", PATIENCE_MS, "max.poll.interval.ms", PATIENCE_MS));
        KafkaConsumer<String, String> consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topics));
        return consumer;
    }

    private static void rest() {
        LockSupport.parkNanos(Duration.ofMillis(50).toNanos());
    }

    private void count() {
        KafkaProducer<String, String> producer = producer(Map.of());
        int n = 0;
        for (; !stopped; rest()) {
            String value = Integer.toString(++n);
            producer.send(new ProducerRecord<>(name + "-plain", n % PARTITIONS, null, value),
                (written, e) -> System.out.println(e == null ? "acked " + value : "failed " + e));
        }
        producer.flush();
        System.out.println("counted " + n);
    }

    private void transact() {
        KafkaProducer<String, String> producer = transactional(name + "-txn");
        for (int n = 1; !stopped; n++, rest()) {
            producer.beginTransaction();
            try {
                for (int p = 0; p < PARTITIONS; p++) {
                    producer.send(new ProducerRecord<>(name + "-txn", p, null, Integer.toString(n)));
                }
                producer.flush();
                if (n % 5 != 0) {
                    producer.commitTransaction();
                    System.out.println("committed " + n);
                    continue;
                }
            } catch (KafkaException e) {
                System.out.println("recovered " + e); // or the abort fails too
            }
            producer.abortTransaction();
            System.out.println("aborted " + n);
        }
        System.out.println("transacted");
    }

    private void copy() {
        KafkaProducer<String, String> producer = transactional(name + "-copy");
        KafkaConsumer<String, String> consumer = consumer(name + "-copy", "classic", name + "-plain");
        for (;; rest()) {
            ConsumerRecords<String, String> records = consumer.poll(Duration.ofSeconds(1));
            if (records.isEmpty()) {
                continue;
            }
            producer.beginTransaction();
            try {
                for (ConsumerRecord<String, String> record : records) {
                    producer.send(new ProducerRecord<>(name + "-copy", record.partition(), null, record.value()));
                }
                producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
                producer.commitTransaction();
            } catch (KafkaException e) {
                System.out.println("recovered " + e);
                producer.abortTransaction();
                records.partitions().forEach(p -> consumer.seek(p, records.records(p).get(0).offset()));
            }
        }
    }

    private void read(String protocol) {
        KafkaConsumer<String, String> consumer = consumer(name + "-read", protocol, name + "-txn", name + "-copy");
        while (true) {
            ConsumerRecords<String, String> records = consumer.poll(Duration.ofSeconds(1));
            if (records.isEmpty()) {
                continue;
            }
            records.forEach(r -> System.out.println("read " + r.topic() + " " + r.partition() + " " + r.offset() + " " + r.value()));
            try {
                consumer.commitSync(records.nextOffsets());
                System.out.println("stored");
            } catch (CommitFailedException | RebalanceInProgressException e) {
                System.out.println("unstored " + e);
            }
            rest();
        }
    }
}
