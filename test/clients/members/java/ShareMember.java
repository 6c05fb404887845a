import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** A share consumer, which does with each record what its value says. */
final class ShareMember extends Member {
    private final String topics = take("topics");
    private final boolean explicit = "explicit".equals(settings.get("share.acknowledgement.mode"));
    /** What a stalled member does with its records: renew, release, or hold them until it closes. Null: it acknowledges late. */
    private final String meanwhile = take("meanwhile");

    ShareMember(String[] words) throws IOException {
        super(words);
        stalled = take("stalled") != null;
    }

    @Override
    void work() throws InterruptedException {
        var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        try {
            consumer.subscribe(List.of(topics.split(",")));
            while (!leaving) {
                Map<ConsumerRecord<String, String>, String> verdicts = new LinkedHashMap<>();
                for (var record : consumer.poll(TURN)) {
                    int delivery = record.deliveryCount().orElseThrow();
                    note("delivered " + place(record) + " " + delivery);
                    String[] steps = record.value().split(",");
                    verdicts.put(record, meanwhile != null && stalled ? meanwhile : steps[Math.min(delivery, steps.length) - 1]);
                }
                if (verdicts.containsValue("hold")) {
                    awaitResume();
                    return;
                }
                if (explicit && !verdicts.isEmpty()) {
                    acknowledge(consumer, verdicts);
                }
            }
        } finally {
            consumer.close(Duration.ofSeconds(leaving ? 30 : 0)); // One that was refused would wait in vain.
        }
    }

    private void acknowledge(KafkaShareConsumer<String, String> consumer, Map<ConsumerRecord<String, String>, String> verdicts) throws InterruptedException {
        if (meanwhile == null) {
            awaitResume();
        } else if (meanwhile.equals("renew")) {
            sleep(TURN.toMillis());
        }
        verdicts.forEach((record, verdict) -> consumer.acknowledge(record, AcknowledgeType.valueOf(verdict.toUpperCase(Locale.ROOT))));
        consumer.commitSync().forEach((partition, error) -> verdicts.forEach((record, verdict) -> {
            if (record.topic().equals(partition.topic()) && record.partition() == partition.partition()) {
                note(error.map(e -> "refused " + place(record) + " " + e.getClass().getSimpleName()).orElse(verdict + " " + place(record)));
            }
        }));
    }
}
