// Prints kafka-4.4-variables.jsonl with what Kafka makes of each variable, on the way that its image takes:
//   java -cp 'KAFKA/libs/*' RecordVariables.java kafka-4.4-variables.jsonl
import module java.base;

import com.fasterxml.jackson.databind.ObjectMapper;
import kafka.docker.KafkaDockerWrapper$;
import kafka.server.KafkaConfig;
import org.apache.kafka.common.config.types.Password;
import org.apache.kafka.common.utils.Utils;
import scala.jdk.javaapi.CollectionConverters;

void main(String[] args) throws Exception {
  var json = new ObjectMapper();
  for (var line : Files.readAllLines(Path.of(args[0]))) {
    var row = json.readTree(line);
    var variable = row.get(0).asText();
    var text = row.get(1).asText();
    IO.println(json.writeValueAsString(Arrays.asList(variable, text, read(variable, text))));
  }
}

// Returns the setting's value, or null if Kafka refuses it.
String read(String variable, String text) throws IOException {
  var environment = new HashMap<>(Map.of("KAFKA_NODE_ID", "1", "KAFKA_PROCESS_ROLES", "broker,controller",
      "KAFKA_LISTENERS", "PLAINTEXT://:9092,CONTROLLER://:9093", "KAFKA_CONTROLLER_LISTENER_NAMES", "CONTROLLER",
      "KAFKA_CONTROLLER_QUORUM_VOTERS", "1@localhost:9093"));
  environment.remove(variable);
  var file = Files.createTempFile("server", ".properties");
  try {
    var own = lines(Map.of(variable, text));
    Files.writeString(file, lines(environment) + "\n" + own);
    var config = KafkaConfig.fromProps(Utils.loadProps(file.toString()), false);
    var name = own.split("=")[0];
    return switch (config.values().getOrDefault(name, null)) {
      case List<?> items -> items.stream().map(Object::toString).collect(Collectors.joining(","));
      case Password password -> password.value();
      case null -> config.originals().get(name).toString();
      case Object other -> other.toString();
    };
  } catch (RuntimeException refusal) {
    System.err.println(variable + ": " + refusal);
    return null;
  } finally {
    Files.delete(file);
  }
}

String lines(Map<String, String> environment) {
  var immutable = scala.collection.immutable.Map.from(CollectionConverters.asScala(environment));
  return KafkaDockerWrapper$.MODULE$.getServerConfigsFromEnv(immutable).mkString("\n");
}
