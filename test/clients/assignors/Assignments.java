import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.StringJoiner;

import org.apache.kafka.common.Uuid;
import org.apache.kafka.coordinator.group.api.assignor.MemberAssignment;
import org.apache.kafka.coordinator.group.api.assignor.PartitionAssignor;
import org.apache.kafka.coordinator.group.api.assignor.SubscribedTopicDescriber;
import org.apache.kafka.coordinator.group.api.assignor.SubscriptionType;
import org.apache.kafka.coordinator.group.assignor.RangeAssignor;
import org.apache.kafka.coordinator.group.assignor.SimpleAssignor;
import org.apache.kafka.coordinator.group.assignor.UniformAssignor;
import org.apache.kafka.coordinator.group.modern.Assignment;
import org.apache.kafka.coordinator.group.modern.GroupSpecImpl;
import org.apache.kafka.coordinator.group.modern.MemberSubscriptionAndAssignmentImpl;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;

/**
 * Has one of Kafka's assignors assign the group in each line of its input, and answers with a line.
 * Both are JSON; test/interop/decisions/assignors.go has their form.
 */
public final class Assignments {
    private static final Map<String, PartitionAssignor> ASSIGNORS =
            Map.of("uniform", new UniformAssignor(), "range", new RangeAssignor(), "simple", new SimpleAssignor());

    private record Topics(JsonNode all) implements SubscribedTopicDescriber {
        @Override
        public int numPartitions(Uuid topic) {
            return all.get(number(topic)).get("Partitions").asInt();
        }

        @Override
        public Set<String> racksForPartition(Uuid topic, int partition) {
            Set<String> racks = new HashSet<>();
            all.get(number(topic)).path("Racks").path(partition).forEach(rack -> racks.add(rack.asText()));
            return racks;
        }
    }

    public static void main(String[] args) throws IOException {
        var json = new ObjectMapper();
        var input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            System.out.println(assign(json.readTree(line)));
        }
    }

    private static List<StringJoiner> assign(JsonNode group) {
        Map<String, MemberSubscriptionAndAssignmentImpl> members = new LinkedHashMap<>();
        Map<Uuid, Map<Integer, String>> owners = new HashMap<>();
        Set<Set<Uuid>> subscriptions = new HashSet<>();
        for (JsonNode member : group.get("Members")) {
            String name = member.get("ID").asText();
            Set<Uuid> topics = new HashSet<>();
            member.get("Topics").forEach(topic -> topics.add(id(topic)));
            subscriptions.add(topics);
            Map<Uuid, Set<Integer>> current = new HashMap<>();
            for (JsonNode partition : member.get("Current")) {
                Uuid topic = id(partition.get("Topic").get(0));
                int index = partition.get("Index").asInt();
                current.computeIfAbsent(topic, t -> new HashSet<>()).add(index);
                owners.computeIfAbsent(topic, t -> new HashMap<>()).put(index, name);
            }
            members.put(name, new MemberSubscriptionAndAssignmentImpl(
                    optional(member.get("Rack")), optional(member.get("Instance")), topics, new Assignment(current)));
        }
        var type = subscriptions.size() == 1 ? SubscriptionType.HOMOGENEOUS : SubscriptionType.HETEROGENEOUS;
        Map<String, MemberAssignment> assigned = ASSIGNORS.get(group.get("Assignor").asText())
                .assign(new GroupSpecImpl(members, type, owners), new Topics(group.get("Topics"))).members();

        List<StringJoiner> answer = new ArrayList<>();
        for (String name : members.keySet()) {
            var list = new StringJoiner(",", "[", "]");
            assigned.getOrDefault(name, Assignment.EMPTY).partitions().forEach((topic, indexes) ->
                    indexes.forEach(index -> list.add("{\"Topic\":[" + number(topic) + "],\"Index\":" + index + "}")));
            answer.add(list);
        }
        return answer;
    }

    private static Uuid id(JsonNode number) {
        return new Uuid(1, number.asInt());
    }

    private static int number(Uuid topic) {
        return (int) topic.getLeastSignificantBits();
    }

    private static Optional<String> optional(JsonNode text) {
        return Optional.of(text.asText()).filter(t -> !t.isEmpty());
    }
}
