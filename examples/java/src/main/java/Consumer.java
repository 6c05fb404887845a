import java.io.IOException;
import java.time.Duration;
import java.util.List;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Prints orders until Ctrl+C. */
public final class Consumer {
    private Consumer() {}

    public static void main(String[] args) throws IOException {
        var settings = Connection.settings();
        settings.put("group.id", "shop");
        settings.put("auto.offset.reset", "earliest");
        settings.put("enable.auto.commit", "false");
        var shutdown = new Shutdown();
        try (var consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("orders"));
            while (!shutdown.requested()) {
                var records = consumer.poll(Duration.ofMillis(500));
                for (var record : records) {
                    System.out.println(record.key() + " " + record.value());
                }
                consumer.commitSync(records.nextOffsets());
            }
        }
    }
}
