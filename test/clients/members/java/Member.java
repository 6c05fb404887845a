import java.io.FileOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import org.apache.kafka.clients.consumer.ConsumerRecord;

/** A member of a group, which notes what happens to it in the group's journal. */
abstract class Member extends Thread {
    static final Duration TURN = Duration.ofMillis(100);

    final Map<String, Object> settings = new HashMap<>();
    volatile boolean stalled, leaving;
    private final FileOutputStream journal;

    Member(String[] words) throws IOException {
        super(words[2]);
        journal = new FileOutputStream(words[1], true);
        settings.put("client.id", words[2]);
        settings.put("metric.reporters", ""); // JMX refuses a second client with the same id
        for (int i = 3; i < words.length; i++) {
            String[] setting = words[i].split("=", 2);
            settings.put(setting[0], setting[1]);
        }
    }

    abstract void work() throws InterruptedException;

    @Override
    public void run() {
        try {
            work();
            note("left");
        } catch (InterruptedException | RuntimeException e) {
            e.printStackTrace();
            note("failed " + e.toString().replace('\n', ' '));
        }
    }

    /** Removes a setting that is not the client's. */
    String take(String name) {
        return (String) settings.remove(name);
    }

    void awaitResume() throws InterruptedException {
        while (stalled && !leaving) {
            sleep(TURN.toMillis());
        }
    }

    static String place(ConsumerRecord<?, ?> record) {
        return record.topic() + "-" + record.partition() + " " + record.offset();
    }

    void note(String event) {
        try {
            journal.write((getName() + " " + event + "\n").getBytes(StandardCharsets.UTF_8));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
