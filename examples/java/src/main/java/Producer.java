import java.io.IOException;
import java.util.List;
import java.util.concurrent.ExecutionException;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;

/** Writes three orders. */
public final class Producer {
    private Producer() {}

    public static void main(String[] args) throws IOException, InterruptedException, ExecutionException {
        var orders = List.of(
                new ProducerRecord<>("orders", "bob", "new"),
                new ProducerRecord<>("orders", "carol", "new"),
                new ProducerRecord<>("orders", "bob", "paid"));
        var settings = Connection.settings();
        try (var producer = new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer())) {
            for (var order : orders) {
                var stored = producer.send(order).get(); // For throughput, pass a callback and do not wait.
                System.out.printf("partition %d, offset %d%n", stored.partition(), stored.offset());
            }
        }
    }
}
