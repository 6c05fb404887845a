import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The Java client's program in the client matrix. ../README.md describes its commands. */
public final class Program {
    /** How long a poll blocks, and so how soon a consumer notices "leave". */
    private static final Duration POLL = Duration.ofMillis(500);
    /** The wait after a failed poll, so that one that fails at once does not spin. */
    private static final long PAUSE_MILLIS = 250;

    private final Map<String, Object> producerSettings = new HashMap<>();
    private final Map<String, Object> consumerSettings = new HashMap<>();
    private final Map<String, Object> groupSettings = new HashMap<>();
    private final List<Thread> consumers = new ArrayList<>();
    private volatile boolean leaving;
    /** Null until a command needs it. */
    private KafkaProducer<String, String> producer;

    private Program(String[] args) {
        producerSettings.put("bootstrap.servers", args[0]);
        consumerSettings.put("bootstrap.servers", args[0]);
        consumerSettings.put("auto.offset.reset", "earliest");
        for (int i = 1; i < args.length; i++) {
            String[] option = args[i].split("=", 2);
            switch (option[0]) {
                case "rack" -> consumerSettings.put("client.rack", option[1]);
                case "idempotent" -> producerSettings.put("enable.idempotence", option[1]);
                case "transactional" -> producerSettings.put("transactional.id", option[1]);
                case "transaction.timeout.ms" -> producerSettings.put("transaction.timeout.ms", option[1]);
                case "isolation" -> consumerSettings.put("isolation.level", option[1]);
                case "protocol" -> groupSettings.put("group.protocol", option[1]);
                default -> throw new IllegalArgumentException("unknown option " + args[i]);
            }
        }
    }

    public static void main(String[] args) throws IOException, InterruptedException {
        Thread.currentThread().setUncaughtExceptionHandler(Program::crash);
        Program program = new Program(args);
        say("ready");
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            program.run(line.split(" "));
        }
        System.exit(0);
    }

    private void run(String[] words) throws InterruptedException {
        switch (words[0]) {
            case "send" -> send(new ProducerRecord<>(words[1], Integer.valueOf(words[2]), words[3], words[4]));
            case "consume" -> consume(words[1], words[2]);
            case "read" -> start(consumerSettings, c -> c.assign(List.of(new TopicPartition(words[1], Integer.parseInt(words[2])))));
            case "leave" -> leave();
            case "begin" -> transact("begin", KafkaProducer::beginTransaction);
            case "commit" -> transact("commit", KafkaProducer::commitTransaction);
            case "abort" -> transact("abort", KafkaProducer::abortTransaction);
            case "reopen" -> reopen();
            default -> throw new IllegalArgumentException("unknown command " + words[0]);
        }
    }

    private KafkaProducer<String, String> open() {
        if (producer == null) {
            KafkaProducer<String, String> fresh = new KafkaProducer<>(producerSettings, new StringSerializer(), new StringSerializer());
            if (producerSettings.containsKey("transactional.id")) {
                try {
                    fresh.initTransactions();
                } catch (KafkaException e) {
                    fresh.close(Duration.ZERO);
                    throw e;
                }
            }
            producer = fresh;
        }
        return producer;
    }

    private void send(ProducerRecord<String, String> record) {
        try {
            open().send(record, (metadata, failure) -> sent(record.value(), failure));
        } catch (KafkaException | IllegalStateException e) {
            sent(record.value(), e);
        }
    }

    private void transact(String name, Consumer<KafkaProducer<String, String>> step) {
        try {
            step.accept(open());
            say("done " + name);
        } catch (KafkaException | IllegalStateException e) {
            say("refused " + name + " " + describe(e));
        }
    }

    private void reopen() {
        if (producer != null) {
            attempt(producer::close);
            producer = null;
        }
        attempt(this::open);
        say("done reopen");
    }

    private void consume(String topic, String group) {
        Map<String, Object> settings = new HashMap<>(consumerSettings);
        settings.putAll(groupSettings);
        settings.put("group.id", group);
        start(settings, c -> c.subscribe(List.of(topic)));
    }

    private void start(Map<String, Object> settings, Consumer<KafkaConsumer<String, String>> choosePartitions) {
        Thread thread = new Thread(() -> {
            KafkaConsumer<String, String> consumer = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
            choosePartitions.accept(consumer);
            while (!leaving) {
                if (!attempt(() -> poll(consumer))) {
                    pause();
                }
            }
            attempt(consumer::close);
        });
        thread.setUncaughtExceptionHandler(Program::crash);
        thread.start();
        consumers.add(thread);
    }

    private static void poll(KafkaConsumer<String, String> consumer) {
        for (ConsumerRecord<String, String> record : consumer.poll(POLL)) {
            say("record " + record.partition() + " " + record.offset() + " " + (record.value() == null ? "" : record.value()));
        }
    }

    private void leave() throws InterruptedException {
        leaving = true;
        for (Thread consumer : consumers) {
            consumer.join();
        }
        consumers.clear();
        leaving = false;
        say("left");
    }

    /** Runs a step, and returns whether it has succeeded. The client's own exceptions are reported. */
    private static boolean attempt(Runnable step) {
        try {
            step.run();
            return true;
        } catch (KafkaException e) {
            say("error " + describe(e));
            return false;
        }
    }

    private static void pause() {
        try {
            Thread.sleep(PAUSE_MILLIS);
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Ends the process, which the other threads would keep alive. */
    private static void crash(Thread thread, Throwable cause) {
        cause.printStackTrace();
        System.exit(1);
    }

    private static void sent(String value, Exception failure) {
        say(failure == null ? "acked " + value : "failed " + value + " " + describe(failure));
    }

    private static String describe(Throwable failure) {
        return failure.getCause() == null ? failure.toString() : failure + ": " + describe(failure.getCause());
    }

    private static void say(String line) {
        System.out.println(line.replace('\n', ' ').strip());
    }
}
