import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.RebalanceInProgressException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** An idempotent producer and a member of a group, which do what the lines of the input say; test/interop/mirroring/clients.go has the list. */
public final class Mover {
    private final String topic;
    private final KafkaProducer<String, String> producer;
    private final KafkaConsumer<String, String> consumer;
    private final List<Future<?>> sent = new ArrayList<>();

    private Mover(String servers, String topic) {
        this.topic = topic;
        producer = new KafkaProducer<>(Map.of("bootstrap.servers", servers), new StringSerializer(), new StringSerializer());
        consumer = new KafkaConsumer<>(Map.of("bootstrap.servers", servers, "group.id", topic, "auto.offset.reset", "earliest",
            "enable.auto.commit", false, "session.timeout.ms", 6000, "heartbeat.interval.ms", 500),
            new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(topic));
    }

    /** Arguments: bootstrap servers, and the name of topic and group. */
    public static void main(String[] args) throws Exception {
        Mover mover = new Mover(args[0], args[1]);
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = in.readLine()) != null;) {
            try {
                System.out.println("ok " + mover.act(line.split(" ")));
            } catch (Exception e) {
                System.out.println("failed " + e.toString().replace('\n', ' '));
            }
        }
        System.exit(0); // whatever threads clients have left
    }

    private String act(String[] words) throws Exception {
        switch (words[0]) {
            case "send" -> {
                for (int n = Integer.parseInt(words[1]); n <= Integer.parseInt(words[2]); n++) {
                    sent.add(producer.send(new ProducerRecord<>(topic, Integer.toString(n))));
                }
            }
            case "flush" -> {
                for (Future<?> one : sent) {
                    one.get();
                }
            }
            case "read" -> {
                return read(words[1]);
            }
            case "leave" -> consumer.close();
            default -> throw new IllegalArgumentException(words[0]);
        }
        return "";
    }

    private String read(String last) {
        StringBuilder values = new StringBuilder();
        OffsetAndMetadata next = null;
        while (true) {
            for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofMillis(100))) {
                values.append(record.value()).append(' ');
                next = record.value().equals(last) ? new OffsetAndMetadata(record.offset() + 1, record.leaderEpoch(), "") : null;
            }
            if (next != null) {
                try {
                    consumer.commitSync(Map.of(new TopicPartition(topic, 0), next));
                    return values.toString();
                } catch (CommitFailedException | RebalanceInProgressException e) {
                    System.err.println(e); // the next poll joins again
                }
            }
        }
    }
}
