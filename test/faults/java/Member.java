import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;

/** A member of a consumer group that commits after each poll, and leaves now and then to come back as another. */
final class Member implements Runnable, ConsumerRebalanceListener {
    private static final Duration COMMIT_MAX = Duration.ofSeconds(5);

    private final Map<String, Object> settings = new HashMap<>();
    private final String name;
    private final String label;
    private final String topic;
    private final AtomicBoolean reading;
    private long session;

    Member(String bootstrap, String topic, String group, AtomicBoolean reading) {
        settings.putAll(Map.of("bootstrap.servers", bootstrap, "group.id", group, "auto.offset.reset", "earliest", "enable.auto.commit", "false",
            "request.timeout.ms", "6000", "default.api.timeout.ms", "10000"));
        if (group.equals(Load.CONSUMER)) {
            settings.put("group.protocol", "consumer");
            name = "consumer-java";
            label = Load.group(group);
        } else {
            settings.putAll(Map.of("session.timeout.ms", "6000", "heartbeat.interval.ms", "1000",
                "partition.assignment.strategy", "org.apache.kafka.clients.consumer.RangeAssignor"));
            name = "member-java";
            label = "";
        }
        this.topic = topic;
        this.reading = reading;
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
        // Everything was committed after the poll before.
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        session++;
    }

    @Override
    public void run() {
        while (reading.get()) {
            session++;
            long end = Load.endOfStay();
            try (KafkaConsumer<byte[], byte[]> consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
                consumer.subscribe(List.of(topic), this);
                while (reading.get() && System.nanoTime() < end) {
                    poll(consumer);
                }
            } catch (KafkaException e) {
                Load.write(Load.now(), name, "trouble", 0, Load.note(e)); // another takes its place
            }
        }
    }

    private void poll(KafkaConsumer<byte[], byte[]> consumer) {
        long began = Load.now();
        ConsumerRecords<byte[], byte[]> records = consumer.poll(Duration.ofMillis(500));
        for (TopicPartition partition : records.partitions()) {
            StringBuilder list = new StringBuilder();
            long next = 0;
            for (ConsumerRecord<byte[], byte[]> record : records.records(partition)) {
                list.append(list.isEmpty() ? "" : ",").append(Load.json(record));
                next = record.offset() + 1;
            }
            Load.write(began, name, "read", partition.partition(), ",\"session\":" + session + ",\"records\":[" + list + "]");
            commit(consumer, partition, next);
        }
    }

    private void commit(KafkaConsumer<byte[], byte[]> consumer, TopicPartition partition, long next) {
        long began = Load.now();
        try {
            consumer.commitSync(Map.of(partition, new OffsetAndMetadata(next)), COMMIT_MAX);
            Load.write(began, name, "commit", partition.partition(), label + ",\"offset\":" + next + ",\"outcome\":\"acked\"");
        } catch (KafkaException e) {
            Load.write(began, name, "commit", partition.partition(), label + ",\"offset\":" + next + ",\"outcome\":\"unknown\"" + Load.note(e));
        }
    }
}
