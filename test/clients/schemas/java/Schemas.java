import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.Callable;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.avro.AvroSchema;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.CachedSchemaRegistryClient;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.SchemaMetadata;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.SchemaRegistryClient;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.rest.entities.Metadata;
import org.apache.flink.avro.registry.confluent.shaded.io.confluent.kafka.schemaregistry.client.rest.exceptions.RestClientException;
import org.apache.flink.avro.shaded.org.apache.avro.Schema;
import org.apache.flink.avro.shaded.org.apache.avro.generic.GenericDatumReader;
import org.apache.flink.avro.shaded.org.apache.avro.generic.GenericDatumWriter;
import org.apache.flink.avro.shaded.org.apache.avro.io.DecoderFactory;
import org.apache.flink.avro.shaded.org.apache.avro.io.EncoderFactory;
import org.apache.flink.formats.avro.registry.confluent.ConfluentSchemaRegistryCoder;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/** Confluent's Java client with Flink's Avro coder, and Kafka's producer. test/interop/schemas/clients.go lists the commands. */
public final class Schemas {
    private static final HexFormat HEX = HexFormat.of();
    private static final Map<String, Callable<?>> CHECKS = Map.of(
        "registers, evolves, lists and deletes", Schemas::evolves,
        "imports with ids into a context", Schemas::imports);

    private static List<String> urls;
    private static KafkaProducer<byte[], byte[]> producer;

    public static void main(String[] args) throws Exception {
        urls = List.of(args[0].split(","));
        producer = new KafkaProducer<>(Map.of("bootstrap.servers", args[1]), new ByteArraySerializer(), new ByteArraySerializer());
        var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        var out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        for (String line; (line = in.readLine()) != null; ) {
            try {
                out.println("ok " + run(line.split("\t")));
            } catch (Exception e) {
                out.println(("failed " + e + " " + Arrays.toString(e.getStackTrace())).replace('\n', ' '));
            }
        }
    }

    private static Object run(String[] words) throws Exception {
        return switch (words[0]) {
            case "encode" -> encode(words[2] + "-value", words[3], words[4]);
            case "decode" -> decode(value(words[3]));
            case "send" -> producer.send(new ProducerRecord<>(words[1], value(words[2]))).get();
            case "register" -> client().register(words[1], new AvroSchema(words[2]));
            case "checks" -> String.join("\t", CHECKS.keySet());
            case "check" -> CHECKS.get(words[1]).call();
            default -> throw new IllegalArgumentException(words[0]);
        };
    }

    /** Returns a client with empty caches. */
    private static SchemaRegistryClient client() {
        return new CachedSchemaRegistryClient(urls, 100);
    }

    private static byte[] value(String record) {
        return HEX.parseHex(record.split(",")[0]);
    }

    /** Flink registers the schema with its references resolved, which makes another version. */
    private static String encode(String subject, String way, String json) throws Exception {
        int latest = client().getLatestSchemaMetadata(subject).getId();
        Schema schema = ((AvroSchema) client().getSchemaById(latest)).rawSchema();
        var data = new ByteArrayOutputStream();
        if (way.equals("auto")) {
            new ConfluentSchemaRegistryCoder(subject, client()).writeSchema(schema, data);
        } else {
            data.write(ByteBuffer.allocate(5).putInt(1, latest).array());
        }
        Object order = new GenericDatumReader<>(schema).read(null, DecoderFactory.get().jsonDecoder(schema, json));
        new GenericDatumWriter<>(schema).write(order, EncoderFactory.get().directBinaryEncoder(data, null));
        return HEX.formatHex(data.toByteArray()) + ",";
    }

    private static Object decode(byte[] value) throws Exception {
        var data = new ByteArrayInputStream(value);
        Schema schema = new ConfluentSchemaRegistryCoder(client()).readSchema(data);
        return new GenericDatumReader<>(schema).read(null, DecoderFactory.get().binaryDecoder(data, null));
    }

    private static AvroSchema symbols(String list) {
        return new AvroSchema("{\"type\":\"enum\",\"name\":\"java.E\",\"symbols\":[" + list.replaceAll("\\w", "\"$0\"") + "]}");
    }

    private static Object evolves() throws Exception {
        String subject = "java/a b";
        int id = client().register(subject, symbols("A"), true);
        equal(client().getId(subject, symbols("A")), id);
        equal(client().getSchemaBySubjectAndId(subject, id), symbols("A"));
        equal(client().getAllSubjectsById(id), List.of(subject));
        equal(client().getAllVersionsById(id).iterator().next().getVersion(), 1);
        equal(client().testCompatibility(subject, symbols("A,B")), true);
        equal(client().testCompatibilityVerbose(subject, symbols("B")).isEmpty(), false);
        refused(409, () -> client().register(subject, symbols("B")));
        Metadata metadata = new Metadata(Map.of("E", Set.of("PII")), Map.of("owner", "Zo\u00eb"), Set.of());
        client().register(subject, symbols("A,B").copy(metadata, null));
        SchemaMetadata found = client().getLatestWithMetadata(subject, Map.of("owner", "Zo\u00eb"), false);
        equal(List.of(found.getVersion(), found.getMetadata()), List.of(2, metadata));
        equal(client().getSchemas("java/", false, true).size(), 1);
        equal(client().getAllSubjectsByPrefix("java/"), List.of(subject));
        equal(client().updateCompatibility(subject, "FULL"), "FULL");
        equal(client().getCompatibility(subject), "FULL");
        client().deleteCompatibility(subject);
        equal(client().deleteSchemaVersion(subject, "1"), 1);
        equal(client().getAllVersions(subject), List.of(2));
        equal(client().deleteSubject(subject), List.of(2));
        refused(40401, () -> client().getLatestSchemaMetadata(subject));
        return "";
    }

    private static Object imports() throws Exception {
        String subject = ":.java:moved";
        refused(42205, () -> client().register(subject, symbols("I"), 7, 4711));
        equal(client().setMode("IMPORT", subject), "IMPORT");
        equal(client().register(subject, symbols("I"), 7, 4711), 4711);
        refused(42205, () -> client().register(subject, symbols("J"), 8, 4711));
        client().deleteMode(subject);
        equal(client().register(subject, symbols("I,J")), 4712);
        equal(client().getVersion(subject, symbols("I,J")), 8);
        equal(client().getMode(), "READWRITE");
        return "";
    }

    private static void equal(Object got, Object want) {
        if (!Objects.equals(got, want)) {
            throw new IllegalStateException("got " + got + ", want " + want);
        }
    }

    private static void refused(int code, Callable<?> call) throws Exception {
        try {
            throw new IllegalStateException("got " + call.call() + ", want the error " + code);
        } catch (RestClientException e) {
            equal(e.getErrorCode(), code);
        }
    }
}
