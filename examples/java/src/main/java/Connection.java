import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import java.util.Properties;

/** The clients' settings, taken from the environment. */
final class Connection {
    private Connection() {}

    /** Returns the address of the cluster, and a certificate or a password if there is one. */
    static Properties settings() throws IOException {
        var env = System.getenv();
        var settings = new Properties();
        var brokers = "localhost:9092";
        if (env.containsKey("EXAMPLE_USER_DIR")) {
            try (var file = Files.newInputStream(Path.of(env.get("EXAMPLE_USER_DIR"), "client.properties"))) {
                settings.load(file);
            }
        } else if (env.containsKey("EXAMPLE_USER")) {
            brokers = "localhost:9292"; // The port for passwords
            settings.put("security.protocol", "SASL_SSL");
            settings.put("ssl.truststore.type", "PEM");
            settings.put("ssl.truststore.location", required("EXAMPLE_CA_FILE"));
            settings.put("sasl.mechanism", "SCRAM-SHA-512");
            settings.put("sasl.jaas.config", "org.apache.kafka.common.security.scram.ScramLoginModule required"
                    + " username=" + quoted(required("EXAMPLE_USER"))
                    + " password=" + quoted(required("EXAMPLE_PASSWORD")) + ";");
        }
        settings.put("bootstrap.servers", env.getOrDefault("EXAMPLE_BROKERS", brokers));
        return settings;
    }

    private static String required(String variable) {
        return Objects.requireNonNull(System.getenv(variable), variable + " is not set");
    }

    private static String quoted(String text) {
        return '"' + text.replace("\\", "\\\\").replace("\"", "\\\"") + '"';
    }
}
