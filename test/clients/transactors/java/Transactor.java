import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** A transactional client that does what the lines of its input say; test/interop/harness/clientproc/process.go has the list. */
public final class Transactor {
    private static final int RECORDS = 10; // the maximum per transaction of copy

    private final BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
    private final String broker;
    private KafkaProducer<String, String> producer;

    private Transactor(String broker) {
        this.broker = broker;
    }

    public static void main(String[] args) throws Exception {
        new Transactor(args[0]).run();
        System.exit(0); // whatever threads clients have left
    }

    private void run() throws IOException {
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            System.out.println(answer(line.split(" ")));
        }
    }

    private String answer(String[] words) {
        try {
            return "ok " + act(words);
        } catch (Exception e) {
            e.printStackTrace();
            Throwable why = e instanceof ExecutionException ? e.getCause() : e;
            return (why instanceof ProducerFencedException ? "fenced " : "failed ") + why.toString().replace('\n', ' ');
        }
    }

    private String act(String[] words) throws Exception {
        switch (words[0]) {
            case "open" -> open(words[1], Integer.parseInt(words[2]));
            case "begin" -> producer.beginTransaction();
            case "send" -> send(words[1], Integer.parseInt(words[2]), Integer.parseInt(words[3]), Integer.parseInt(words[4]));
            case "commit" -> producer.commitTransaction();
            case "abort" -> producer.abortTransaction();
            case "copy" -> copy(words[1], words[2], words[3], Integer.parseInt(words[4]));
            case "read" -> {
                return read(words[1], Integer.parseInt(words[2]));
            }
            default -> throw new IllegalArgumentException(words[0]);
        }
        return "";
    }

    private void open(String id, int timeoutMillis) {
        if (producer != null) {
            producer.close(Duration.ZERO);
        }
        producer = new KafkaProducer<>(Map.of("bootstrap.servers", broker, "transactional.id", id, "transaction.timeout.ms", timeoutMillis),
            new StringSerializer(), new StringSerializer());
        producer.initTransactions();
    }

    private void send(String topic, int partition, int first, int last) throws Exception {
        List<Future<?>> sent = new ArrayList<>();
        for (int n = first; n <= last; n++) {
            sent.add(producer.send(new ProducerRecord<>(topic, partition, null, Integer.toString(n))));
        }
        for (Future<?> one : sent) {
            one.get();
        }
    }

    private KafkaConsumer<String, String> consumer(Map<String, Object> more) {
        Map<String, Object> settings = new HashMap<>(Map.of("bootstrap.servers", broker, "isolation.level", "read_committed",
            "auto.offset.reset", "earliest", "enable.auto.commit", false));
        settings.putAll(more);
        return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    }

    private void copy(String group, String from, String to, int standStillAt) throws Exception {
        try (KafkaConsumer<String, String> consumer = consumer(Map.of("group.id", group, "max.poll.records", RECORDS, "session.timeout.ms", 6000))) {
            consumer.subscribe(List.of(from));
            for (int transaction = 1; !in.ready();) {
                ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(100));
                if (records.isEmpty()) {
                    continue;
                }
                producer.beginTransaction();
                Map<TopicPartition, OffsetAndMetadata> next = new HashMap<>();
                for (ConsumerRecord<String, String> record : records) {
                    producer.send(new ProducerRecord<>(to, record.partition(), null, record.value()));
                    next.put(new TopicPartition(from, record.partition()), new OffsetAndMetadata(record.offset() + 1));
                }
                producer.sendOffsetsToTransaction(next, consumer.groupMetadata());
                if (transaction == standStillAt) {
                    producer.flush();
                    System.out.println("ok");
                    Thread.sleep(Long.MAX_VALUE);
                }
                if (transaction++ % 3 == 0) {
                    producer.abortTransaction();
                    rewind(consumer);
                } else {
                    producer.commitTransaction();
                }
            }
        }
        in.readLine();
    }

    /** Goes back to what is committed. */
    private static void rewind(KafkaConsumer<String, String> consumer) {
        Map<TopicPartition, OffsetAndMetadata> committed = consumer.committed(consumer.assignment());
        for (TopicPartition partition : consumer.assignment()) {
            OffsetAndMetadata offset = committed.get(partition);
            consumer.seek(partition, offset == null ? 0 : offset.offset());
        }
    }

    private String read(String topic, int partitions) {
        List<StringBuilder> values = IntStream.range(0, partitions).mapToObj(p -> new StringBuilder()).toList();
        try (KafkaConsumer<String, String> consumer = consumer(Map.of())) {
            List<TopicPartition> all = IntStream.range(0, partitions).mapToObj(p -> new TopicPartition(topic, p)).toList();
            consumer.assign(all);
            consumer.seekToBeginning(all);
            for (int open = partitions; open > 0;) {
                for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(100))) {
                    values.get(record.partition()).append(record.value()).append(',');
                    open -= record.value().equals("0") ? 1 : 0;
                }
            }
        }
        return String.join(" ", values);
    }
}
