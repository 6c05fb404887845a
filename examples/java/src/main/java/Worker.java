import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.apache.kafka.clients.consumer.AcknowledgeType;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/** Takes jobs from a queue until Ctrl+C. A job is the number of an invoice to write. Start as many as you like. */
public final class Worker {
    private Worker() {}

    public static void main(String[] args) throws IOException {
        var settings = Connection.settings();
        settings.put("group.id", "workers");
        settings.put("share.acknowledgement.mode", "explicit");
        var shutdown = new Shutdown();
        try (var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer())) {
            consumer.subscribe(List.of("jobs"));
            while (!shutdown.requested()) {
                for (var job : consumer.poll(Duration.ofMillis(500))) {
                    var verdict = work(job.value());
                    consumer.acknowledge(job, verdict);
                    System.out.println("job " + job.value() + ": " + verdict);
                }
                // Jobs whose acknowledgement has failed may come again.
                consumer.commitSync().forEach((partition, error) ->
                        error.ifPresent(e -> System.err.println("not acknowledged: " + e)));
            }
        }
    }

    private static AcknowledgeType work(String job) {
        try {
            int number = Integer.parseInt(job);
            Files.writeString(Path.of("invoice-" + number + ".txt"), "Invoice " + number + "\n");
            return AcknowledgeType.ACCEPT;
        } catch (NumberFormatException e) {
            return AcknowledgeType.REJECT; // It can never succeed.
        } catch (IOException e) {
            System.err.println(e);
            return AcknowledgeType.RELEASE; // It is delivered again, up to the group's limit.
        }
    }
}
