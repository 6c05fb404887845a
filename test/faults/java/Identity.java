import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * A transactional id, and its current client. Each transaction is a line of the history, with the
 * outcome that the client saw. Belongs to one thread.
 */
final class Identity {
    /** How long a call of the client may block before it times out. */
    private static final int ANSWER_MS = 8_000;
    /** The transaction timeout. */
    private static final int TIMEOUT_MS = 12_000;
    /** The longest delay before a client is closed in the middle of a commit. */
    private static final long LOST_MAX_NS = 20_000_000;

    /** How a transaction is to end. */
    enum End {
        COMMIT, ABORT,
        /** The client dies while it commits, and nobody knows the outcome. */
        LOST,
        /** Another client fences this one, which continues anyway. None of its records may become visible. */
        TAKEN
    }

    /** What is written in a transaction. */
    interface Body {
        void write();
    }

    private final String name;
    private final Map<String, Object> settings;
    private KafkaProducer<byte[], byte[]> producer;
    private long transactions;
    private int records;
    private StringBuilder writes;

    Identity(String bootstrap, String name) {
        this.name = name;
        settings = Map.of("bootstrap.servers", bootstrap, "transactional.id", name, "transaction.timeout.ms", TIMEOUT_MS,
            "delivery.timeout.ms", ANSWER_MS, "request.timeout.ms", ANSWER_MS / 2, "max.block.ms", ANSWER_MS);
    }

    /** One transaction. When this returns it has ended, whatever went wrong. Returns whether it was committed. */
    boolean transaction(Body body, End end) {
        if (producer == null) {
            renew();
        }
        long began = Load.now();
        transactions++;
        records = 0;
        writes = new StringBuilder();
        String outcome;
        String note = "";
        boolean asked = false;
        try {
            producer.beginTransaction();
            body.write();
            switch (end) {
                case COMMIT -> {
                    asked = true;
                    commit();
                    outcome = "acked";
                }
                case ABORT -> {
                    producer.abortTransaction();
                    outcome = "aborted";
                }
                case LOST -> {
                    asked = true;
                    outcome = lost();
                }
                default -> {
                    producer.flush();
                    outcome = takenOver();
                }
            }
        } catch (KafkaException e) {
            note = Load.note(e);
            outcome = abort(e) || !asked ? "aborted" : "unknown";
        }
        Load.write(began, name, "transaction", 0, ",\"sequence\":" + transactions + ",\"outcome\":\"" + outcome + "\",\"writes\":[" + writes + "]" + note);
        return outcome.equals("acked");
    }

    /** Sends one record in the transaction; of is what it is a copy of, or null. */
    void send(String topic, int partition, String of) {
        String value = name + "." + transactions + "." + records++;
        if (of != null) {
            value += "=" + of;
        }
        writes.append(writes.isEmpty() ? "" : ",").append("{\"t\":\"").append(topic).append("\",\"p\":").append(partition).append(",\"v\":\"").append(value).append("\"}");
        byte[] payload = (value + " " + ".".repeat(ThreadLocalRandom.current().nextInt(400))).getBytes(StandardCharsets.UTF_8);
        producer.send(new ProducerRecord<>(topic, partition, null, payload));
    }

    void sendOffsets(Map<TopicPartition, OffsetAndMetadata> offsets, ConsumerGroupMetadata group) {
        producer.sendOffsetsToTransaction(offsets, group);
    }

    /** Retries until there is a result, or at times stops as a killed process would. */
    private void commit() {
        awaitRecords();
        while (true) {
            try {
                producer.commitTransaction();
                return;
            } catch (TimeoutException e) {
                if (ThreadLocalRandom.current().nextBoolean()) {
                    throw e;
                }
            }
        }
    }

    /**
     * Comes before each commit. The client's sender thread asks whether batches are pending, and then takes the next request. If it is
     * descheduled in between, EndTxn overtakes records, and these are never sent (kafka-clients 4.4, also with Apache Kafka).
     */
    private void awaitRecords() {
        producer.flush();
    }

    /** Commits with a client that dies meanwhile, and another takes its place. */
    private String lost() {
        awaitRecords();
        KafkaProducer<byte[], byte[]> dying = producer;
        CompletableFuture<Void> end = CompletableFuture.runAsync(() -> {
            LockSupport.parkNanos(ThreadLocalRandom.current().nextLong(LOST_MAX_NS));
            dying.close(Duration.ZERO);
        });
        String outcome = "unknown";
        try {
            dying.commitTransaction();
            outcome = "acked";
        } catch (KafkaException | IllegalStateException e) {
            // It was closed before there was an answer.
        }
        end.join();
        renew();
        return outcome;
    }

    /** Makes sure that a failed transaction has ended. Returns whether its abort was confirmed. */
    private boolean abort(KafkaException why) {
        try {
            if (!(why instanceof TimeoutException)) { // or its commit may be under way
                producer.abortTransaction();
                return true;
            }
        } catch (KafkaException | IllegalStateException e) {
            // The client is unusable.
        }
        producer.close(Duration.ZERO);
        renew();
        return false;
    }

    /** Fences this client with another, and then continues to use it. */
    private String takenOver() {
        KafkaProducer<byte[], byte[]> old = producer;
        renew();
        KafkaProducer<byte[], byte[]> current = producer;
        producer = old;
        try {
            send(Load.SOURCE, 0, null);
            old.commitTransaction();
            return "acked"; // the checker will report this as a violation
        } catch (KafkaException e) {
            return "aborted";
        } finally {
            producer = current;
            old.close(Duration.ZERO);
        }
    }

    /** Creates a new client, which gets the id once all earlier transactions have ended. */
    private void renew() {
        while (true) {
            producer = new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer());
            try {
                producer.initTransactions();
                return;
            } catch (KafkaException e) {
                Load.write(Load.now(), name, "trouble", 0, Load.note(e));
                producer.close(Duration.ZERO);
            }
        }
    }

    void close() {
        if (producer != null) {
            producer.close(Duration.ZERO);
        }
    }
}
