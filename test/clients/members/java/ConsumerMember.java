import java.io.IOException;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.CooperativeStickyAssignor;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.SubscriptionPattern;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** A consumer of either protocol. */
final class ConsumerMember extends Member implements ConsumerRebalanceListener {
    private final String topics = take("topics"), copy = take("copy");

    ConsumerMember(String[] words) throws IOException {
        super(words);
        settings.putAll(Map.of("auto.offset.reset", "earliest", "enable.auto.commit", copy == null, "auto.commit.interval.ms", 500));
        // The default is range.
        if ("cooperative-sticky".equals(take("partition.assignment.strategy"))) {
            settings.put("partition.assignment.strategy", CooperativeStickyAssignor.class.getName());
        }
    }

    @Override
    void work() throws InterruptedException {
        try (var producer = copy == null ? null : producer();
             var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            if (topics.startsWith("^")) {
                consumer.subscribe(new SubscriptionPattern(topics), this);
            } else {
                consumer.subscribe(List.of(topics.split(",")), this);
            }
            for (; !leaving; awaitResume()) {
                var records = consumer.poll(TURN);
                records.forEach(record -> note("read " + place(record)));
                if (producer != null && !records.isEmpty()) {
                    copy(records, consumer, producer);
                }
            }
        }
    }

    private KafkaProducer<String, String> producer() {
        var producer = new KafkaProducer<>(Map.of("bootstrap.servers", settings.get("bootstrap.servers"), "transactional.id", copy + getName()),
            new StringSerializer(), new StringSerializer());
        producer.initTransactions();
        return producer;
    }

    private void copy(ConsumerRecords<String, String> records, KafkaConsumer<String, String> consumer, KafkaProducer<String, String> producer) {
        producer.beginTransaction();
        try {
            records.forEach(record -> producer.send(new ProducerRecord<>(copy, record.partition(), null, Long.toString(record.offset()))));
            producer.sendOffsetsToTransaction(records.nextOffsets(), consumer.groupMetadata());
            producer.commitTransaction();
        } catch (KafkaException e) {
            e.printStackTrace();
            producer.abortTransaction();
            records.partitions().forEach(partition -> consumer.seek(partition, records.records(partition).get(0).offset()));
        }
    }

    @Override
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
        partitions.forEach(partition -> note("assigned " + partition));
    }

    @Override
    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
        partitions.forEach(partition -> note("revoked " + partition));
    }

    @Override
    public void onPartitionsLost(Collection<TopicPartition> partitions) {
        partitions.forEach(partition -> note("lost " + partition));
    }
}
